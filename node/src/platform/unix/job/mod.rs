//! The processes of the commands that `folkmoot run` starts.

mod family;
mod supervisor;

use std::env;
use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, IsTerminal as _, Read as _};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use async_signal::{Signal, Signals};
use futures::StreamExt as _;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::{self, Pid};
use transport::runtime::block_on;

use self::family::Family;

/// The name by which the program knows that it is the supervisor. `pkill folkmoot` does not match it.
const SUPERVISOR: &CStr = c"job-supervisor";

/// The most bytes of a script's first line that the system reads.
const MAX_FIRST_LINE: u64 = 256;

/// Looks for a program as `execvp` does.
///
/// # Errors
///
/// There is none, or it is not executable.
pub(crate) fn find(program: &OsStr) -> io::Result<()> {
    let candidates: Vec<PathBuf> = if program.as_bytes().contains(&b'/') || program.is_empty() {
        vec![program.into()]
    } else {
        let path = env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
        env::split_paths(&path).map(|directory| directory.join(program)).collect()
    };
    let is_runnable = |path: &Path| path.is_file() && access(path, Access::EXEC_OK).is_ok();
    if let Some(path) = candidates.iter().find(|path| is_runnable(path)) {
        return check_first_line(path);
    }
    Err(if candidates.iter().any(|path| path.exists()) { Errno::ACCESS } else { Errno::NOENT }.into())
}

/// Refuses a script that was saved on Windows. The system would only say that there is no such file.
fn check_first_line(path: &Path) -> io::Result<()> {
    let mut line = Vec::new();
    // A program need not be readable.
    let _ = File::open(path).and_then(|file| BufReader::new(file.take(MAX_FIRST_LINE)).read_until(b'\n', &mut line));
    if line.starts_with(b"#!") && line.ends_with(b"\r\n") || line.starts_with("\u{feff}#!".as_bytes()) {
        return Err(io::Error::other("it has Windows line ends or a byte order mark: convert it, as dos2unix does"));
    }
    Ok(())
}

/// Starts this program again as a supervisor, and returns the connection to it.
pub(crate) fn start_supervisor() -> io::Result<UnixStream> {
    Family::adopt_orphans();
    let (ours, theirs) = UnixStream::pair()?;
    let mut command = Command::new(env::current_exe()?);
    command.arg0(OsStr::from_bytes(SUPERVISOR.to_bytes())).stdin(OwnedFd::from(theirs)).process_group(0);
    // The service manager listens to the member alone.
    command.env_remove("NOTIFY_SOCKET").env_remove("WATCHDOG_USEC").spawn().map(|_| ours)
}

/// Does the work of a supervisor, if this process was started as one.
pub(crate) fn supervise() -> Option<io::Result<()>> {
    (env::args_os().next()?.as_bytes() == SUPERVISOR.to_bytes()).then(supervisor::run)
}

/// Stops the processes of a job whose supervisor is gone. `head` is the first of them, if the supervisor lived long
/// enough to report it, and `kill_at` is an uptime.
pub(crate) async fn stop_orphans(head: Option<u32>, kill_at: Duration) {
    supervisor::stop(&mut Family::of(head), kill_at).await;
}

/// Runs a command in the foreground, and returns its exit code.
pub(crate) fn run_to_end(command: &mut Command) -> io::Result<u8> {
    let signals = Signals::new([Signal::Child, Signal::Hup, Signal::Int, Signal::Quit, Signal::Term])?;
    block_on(wait(command.spawn()?, signals))
}

/// Waits for the command, passes signals on to it, and returns its exit code in the shell's form.
async fn wait(mut child: Child, mut signals: Signals) -> io::Result<u8> {
    loop {
        if let Some(status) = child.try_wait()? {
            let code = status.code().or(status.signal().map(|signal| 128 + signal));
            return Ok(code.and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX));
        }
        let signal = match signals.next().await.transpose()? {
            Some(Signal::Child) | None => None,
            // A terminal sends these to the command as well.
            Some(Signal::Int | Signal::Quit) if io::stdin().is_terminal() => None,
            Some(signal) => process::Signal::from_named_raw(signal as i32),
        };
        signal.into_iter().for_each(|signal| _ = process::kill_process(Pid::from_child(&child), signal));
    }
}
