//! Finds and starts a person's command as `execvp` does, and says beforehand why that would fail.
//!
//! The command is what follows `--` in `folkmoot run` or `folkmoot lock`. To learn of a failure only at the start would
//! be too late: a host that lacks the program would already have claimed the key of `run --once`, which another host
//! could have used. So [`find()`] repeats the system's search without starting anything.
//!
//! It also reads a script's first line, because the system reports a missing interpreter or a Windows line end only as
//! "no such file", about a file that plainly exists.

use std::env;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use rustix::fs::{Access, access};
use rustix::io::Errno;

/// The most bytes of a script's first line that the system reads.
const MAX_FIRST_LINE: u64 = 256;

/// Checks that a program can be started.
///
/// # Errors
///
/// It or its interpreter does not exist, or is not executable.
pub(crate) fn find(program: &OsStr) -> io::Result<()> {
    let mut line = Vec::new();
    // A program need not be readable.
    let file = File::open(locate(program)?);
    let _ = file.and_then(|file| BufReader::new(file.take(MAX_FIRST_LINE)).read_until(b'\n', &mut line));
    // The system would only say that there is no such file.
    if line.starts_with(b"#!") && line.ends_with(b"\r\n") || line.starts_with("\u{feff}#!".as_bytes()) {
        return Err(io::Error::other("it has Windows line ends or a byte order mark: convert it, as dos2unix does"));
    }
    interpreters(&line).iter().try_for_each(|name| {
        let explain =
            |error: io::Error| io::Error::new(error.kind(), format!("its interpreter {}: {error}", name.display()));
        locate(name.as_os_str()).map(drop).map_err(explain)
    })
}

/// Starts a program. An executable file of no known format is a script for `/bin/sh`.
pub(super) fn spawn(program: &OsStr, arguments: &[OsString], prepare: impl Fn(&mut Command)) -> io::Result<Child> {
    let start = |command: &mut Command| {
        prepare(command.args(arguments));
        command.spawn()
    };
    match start(&mut Command::new(program)) {
        Err(error) if Errno::from_io_error(&error) == Some(Errno::NOEXEC) => {
            start(Command::new("/bin/sh").arg("--").arg(locate(program)?))
        }
        started => started,
    }
}

fn locate(program: &OsStr) -> io::Result<PathBuf> {
    let candidates: Vec<PathBuf> = if program.as_bytes().contains(&b'/') || program.is_empty() {
        vec![program.into()]
    } else {
        let path = env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
        env::split_paths(&path).map(|directory| directory.join(program)).collect()
    };
    let is_runnable = |path: &&PathBuf| path.is_file() && access(*path, Access::EXEC_OK).is_ok();
    let error = || if candidates.iter().any(|path| path.exists()) { Errno::ACCESS } else { Errno::NOENT };
    candidates.iter().find(is_runnable).cloned().ok_or_else(|| error().into())
}

/// Returns the interpreter in a script's first line and, if that is `env` with a plain name, what it would look up.
fn interpreters(line: &[u8]) -> Vec<PathBuf> {
    let words = line.strip_prefix(b"#!").unwrap_or_default().split(u8::is_ascii_whitespace);
    let mut words = words.filter(|word| !word.is_empty());
    let path = |word| PathBuf::from(OsStr::from_bytes(word));
    // The kernel does not search the path.
    let Some(first) = words.next().map(|word| Path::new(".").join(path(word))) else { return Vec::new() };
    let is_plain = |word: &&[u8]| word.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._+/-".contains(byte));
    let looked_up = words.find(|word| *word != b"-S").filter(|word| is_plain(word) && !word.starts_with(b"-"));
    let looked_up = if first.ends_with("env") { looked_up.map(path) } else { None };
    [first].into_iter().chain(looked_up).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_behind_env_is_checked_only_where_it_is_certain() {
        for (line, expected) in [
            ("#! /bin/sh -e\n", &["/bin/sh"][..]),
            ("#!/usr/bin/env python3\n", &["/usr/bin/env", "python3"]),
            ("#!/usr/bin/env -S uv run\n", &["/usr/bin/env", "uv"]),
            ("#!/usr/bin/env -S PATH=/opt uv\n", &["/usr/bin/env"]),
            ("#!/usr/bin/env -i sh\n", &["/usr/bin/env"]),
            ("#!python\n", &["./python"]),
            ("#!\n", &[]),
            ("\x7fELF", &[]),
        ] {
            assert_eq!(interpreters(line.as_bytes()), expected.iter().map(Path::new).collect::<Vec<_>>(), "{line}");
        }
    }
}
