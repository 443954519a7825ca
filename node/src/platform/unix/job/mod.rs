//! The processes of the commands that `folkmoot run` starts, and of health checks.
//!
//! A job that only the leader may run must stop in time even if its member hangs or is killed. So this program starts
//! itself again as a supervisor, which owns the job.
//!
//! - `supervisor` is that process, `input` passes it the job's stdin, and `sentinel` kills the job if the supervisor
//!   dies.
//! - `program` finds and starts a command, `family` finds all that it has started, and `helpers` recognizes the
//!   background processes of OpenSSH, GnuPG and git among them.
//! - `foreground` runs the command of `run --once`. `relay` passes signals on to it, `canary` shows which have reached
//!   it already, `recorder` keeps the end of its stderr, and `reporter` delivers its result to a member that was away.
//! - `terminal` shares the terminal with the command of `folkmoot lock`, and `check` runs a health check.

mod canary;
mod check;
mod family;
mod foreground;
mod helpers;
mod input;
mod program;
mod recorder;
mod relay;
mod reporter;
mod sentinel;
mod supervisor;
mod terminal;

use std::env;
use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use rustix::process::{self, Pid};

pub(crate) use self::check::run_check;
use self::family::{Family, SUPERVISOR};
pub(crate) use self::foreground::run_to_end;
pub(crate) use self::program::find;
pub(crate) use self::reporter::{become_reporter, start_reporter};
pub(crate) use self::terminal::Terminal;
use super::process::heed_children;

/// Starts this program again as a supervisor, and returns the connection to it. The job reads this process's stdin if it
/// `passes_stdin`, and otherwise nothing.
pub(crate) fn start_supervisor(passes_stdin: bool) -> io::Result<UnixStream> {
    Family::adopt_orphans();
    let (ours, theirs) = UnixStream::pair()?;
    input::send(&ours, passes_stdin.then_some(io::stdin().as_fd()))?;
    let mut command = Command::new(env::current_exe()?);
    command.arg0(OsStr::from_bytes(SUPERVISOR.to_bytes())).stdin(OwnedFd::from(theirs)).process_group(0);
    // The service manager listens to the member alone.
    command.env_remove("NOTIFY_SOCKET").env_remove("WATCHDOG_USEC").spawn().map(|_| ours)
}

/// Does the work of a supervisor, if this process was started as one.
pub(crate) fn supervise() -> Option<io::Result<()>> {
    (env::args_os().next()?.as_bytes() == SUPERVISOR.to_bytes())
        .then(|| heed_children().and_then(|()| supervisor::run()))
}

/// Stops the processes of a job whose supervisor is gone. `head` is the first of them, if the supervisor lived long
/// enough to report it, and `kill_at` is an uptime. Returns false if one of them cannot be killed.
pub(crate) async fn stop_orphans(head: Option<u32>, kill_at: Duration) -> bool {
    supervisor::stop(&mut Family::of(head), kill_at, &mut futures::stream::pending::<()>()).await
}

/// Kills a job's process group, in case its supervisor is paused.
pub(crate) fn kill_group(head: u32) {
    let head = head.try_into().ok().and_then(Pid::from_raw);
    let _ = head.map(|head| process::kill_process_group(head, process::Signal::KILL));
}

fn shell_code(status: ExitStatus) -> u8 {
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    code.and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX)
}
