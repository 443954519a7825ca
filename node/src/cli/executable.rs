//! The check that a command of `folkmoot run` can be started.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{env, io};

use rustix::fs::{Access, access};
use rustix::io::Errno;

use crate::cli::exit::Failure;

/// Looks for a program as `execvp` does.
///
/// # Errors
///
/// There is none, or it is not executable.
pub(crate) fn check(program: &OsStr) -> Result<(), Failure> {
    let candidates: Vec<PathBuf> = if program.as_encoded_bytes().contains(&b'/') || program.is_empty() {
        vec![program.into()]
    } else {
        let path = env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
        env::split_paths(&path).map(|directory| directory.join(program)).collect()
    };
    let is_runnable = |path: &Path| path.is_file() && access(path, Access::EXEC_OK).is_ok();
    if candidates.iter().any(|path| is_runnable(path)) {
        return Ok(());
    }
    let why = if candidates.iter().any(|path| path.exists()) { Errno::ACCESS } else { Errno::NOENT };
    Err(Failure::Command { program: program.into(), source: io::Error::from(why) })
}
