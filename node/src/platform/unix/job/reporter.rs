//! The background process that `run --once` leaves behind when its member is away.
//!
//! Suppose that a nightly backup ends while the local member is down for an upgrade. Unless the group learns the exit
//! code, it lists the run as lost. So `run --once` starts this program again, detached, to deliver the result when the
//! member is back, and can itself exit.

use std::ffi::{CStr, OsStr};
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

/// The name by which the program knows that it is that process.
const REPORTER: &CStr = c"run-reporter";

/// The variable that holds its report. That may have a command's output, which other users could read in the arguments.
const REPORT: &str = "RUN_REPORT";

/// The longest wait for systemd to move it out of the caller's unit. After that it may end with the unit.
const MOVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The time between two looks at whether it has moved.
const MOVE_POLL: Duration = Duration::from_millis(10);

/// Starts this program again as a reporter, which is to deliver a report to the member at a socket.
pub(crate) fn start_reporter(socket: &Path, report: &str) -> io::Result<()> {
    // The member may be away because an upgrade has replaced the program's file.
    let program = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { env::current_exe()? };
    let mut command = Command::new(program);
    command.arg0(OsStr::from_bytes(REPORTER.to_bytes())).arg(socket).env(REPORT, report);
    command.current_dir("/").process_group(0);
    let reporter = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    if env::var_os("INVOCATION_ID").is_some() {
        move_to_own_scope(reporter.id())?;
    }
    Ok(())
}

/// Asks systemd, which ends a unit's remaining processes with it, to give a process a unit of its own.
///
/// Unlike `systemd-run`, this leaves the process running if systemd refuses.
fn move_to_own_scope(id: u32) -> io::Result<()> {
    let scope = format!("folkmoot-run-reporter-{id}.scope");
    let mut call = Command::new("busctl");
    call.arg(if rustix::process::geteuid().is_root() { "--system" } else { "--user" });
    call.args(["--allow-interactive-authorization=no", "call"]);
    call.args(["org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager"]);
    call.args(["StartTransientUnit", "ssa(sv)a(sa(sv))", scope.as_str(), "fail"]);
    // One property, which lists one process, and no auxiliary units.
    call.args(["1", "PIDs", "au", "1", id.to_string().as_str(), "0"]);
    let mut call = call.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    // systemd answers before it moves the process.
    let is_in_unit = || fs::read_to_string(format!("/proc/{id}/cgroup")).is_ok_and(|groups| !groups.contains(&scope));
    let began = Instant::now();
    while is_in_unit() && began.elapsed() < MOVE_TIMEOUT && call.try_wait()?.is_none_or(|status| status.success()) {
        thread::sleep(MOVE_POLL);
    }
    call.kill()?;
    call.wait().map(drop)
}

/// Returns the socket and the report, if this process was started as a reporter. It must not have opened any file yet.
pub(crate) fn become_reporter() -> Option<(PathBuf, String)> {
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
    Some((arguments.next().unwrap_or_default().into(), env::var(REPORT).unwrap_or_default()))
}
