//! The background process that `run --once` leaves behind when its member is away.

use std::ffi::{CStr, OsStr, OsString};
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::{env, fs, io};

/// The name by which the program knows that it is that process.
const REPORTER: &CStr = c"run-reporter";

/// Starts this program again as a reporter.
pub(crate) fn start_reporter(arguments: &[OsString]) -> io::Result<()> {
    // The member may be away because an upgrade has replaced the program's file.
    let program = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { env::current_exe()? };
    let mut command = Command::new(program);
    command.arg0(OsStr::from_bytes(REPORTER.to_bytes())).args(arguments).current_dir("/").process_group(0);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
}

/// Returns the arguments, if this process was started as a reporter. It must not have opened any file yet.
pub(crate) fn become_reporter() -> Option<Vec<OsString>> {
    let mut arguments = env::args_os();
    arguments.next().filter(|name| name.as_bytes() == REPORTER.to_bytes())?;
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_name(REPORTER);
    // An inherited descriptor could hold a lock of flock(1), or keep a pipeline open.
    let listed = fs::read_dir("/dev/fd").into_iter().flatten().flatten();
    let open: Vec<RawFd> = listed.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    for descriptor in open.into_iter().filter(|descriptor| *descriptor > 2) {
        let _ = nix::unistd::close(descriptor);
    }
    Some(arguments.collect())
}
