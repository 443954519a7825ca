//! This process: its limits, the signals that it gets, and what it tells systemd.
//!
//! A member runs from a terminal, under `nohup` or as a service, and inherits a different state from each.
//! [`prepare()`] sets what it relies on, such as a umask that keeps its files private. [`requests_to_end()`] turns
//! signals into a stream, so that the member can say goodbye to its group, and respects a SIGHUP that `nohup` has set
//! to be ignored.
//!
//! The crate has no unsafe code, and so cannot call `sigaction`. That explains the detours through `/proc` and
//! `/bin/sh`.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::time::Duration;

use async_signal::Signal;
use futures::stream::{BoxStream, Fuse, Stream, select};
use futures::{FutureExt as _, StreamExt as _};
use nix::sys::signal::{SIGCHLD, SIGINT, SIGXFSZ, SigSet};
use nix::unistd::{User, setgid, setuid};
use rustix::process::{Resource, Rlimit, setrlimit, umask};
use sd_notify::NotifyState;
use transport::runtime::spawn_thread;

/// Sets the umask, the limits and the signal mask. It must run before the first thread starts.
pub(crate) fn prepare() -> io::Result<()> {
    // The conversation is for the members' eyes only, whatever directory keeps it.
    umask(rustix::fs::Mode::from_raw_mode(0o077));
    // A core file would have the group's secret. A limit can always be lowered. It does not hold for dumps that the
    // system passes to a program.
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    // The usual soft limit of 1,024 descriptors is too low for a full page and gateway.
    store::platform::raise_file_limit();
    // A write beyond `ulimit -f` then fails like one to a full disk.
    Ok(SigSet::from(SIGXFSZ).thread_block()?)
}

/// Prepares a person's command line for the shell. It leads a process group, so that it can be ended with all it starts.
pub(crate) fn shell(line: &str) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", "--", line]).env_remove("NOTIFY_SOCKET").process_group(0);
    shell
}

/// Tells a service manager that the start is over, and what the member is doing. Without one, nobody hears it.
pub(crate) fn report_ready(status: &str) {
    let _ = sd_notify::notify(&[NotifyState::Ready, NotifyState::Status(status)]);
}

/// Replaces the status, which a service manager goes on showing after the end.
pub(crate) fn report_end(status: &str) {
    let _ = sd_notify::notify(&[NotifyState::Status(status)]);
}

/// Returns true if a service manager listens to this process's reports.
pub(crate) fn is_managed() -> bool {
    std::env::var_os("NOTIFY_SOCKET").is_some_and(|socket| !socket.is_empty())
}

/// Returns true if stderr is systemd's journal. The variable alone may be inherited past a redirection.
pub(crate) fn logs_to_journal() -> bool {
    let stderr = rustix::fs::fstat(io::stderr()).map(|found| format!("{}:{}", found.st_dev, found.st_ino));
    stderr.is_ok_and(|stderr| std::env::var("JOURNAL_STREAM") == Ok(stderr))
}

/// Gives up root's rights for those of a user, if that user exists.
pub(crate) fn become_if_root(name: &str) -> io::Result<()> {
    if let (true, Some(user)) = (rustix::process::geteuid().is_root(), User::from_name(name)?) {
        #[cfg(target_os = "linux")]
        nix::unistd::initgroups(&std::ffi::CString::new(name)?, user.gid)?;
        setgid(user.gid).and_then(|()| setuid(user.uid))?;
    }
    Ok(())
}

/// Returns the time after which a service manager ends a member that has not [reported](report_alive), if it does.
pub(crate) fn watchdog() -> Option<Duration> {
    sd_notify::watchdog_enabled()
}

pub(crate) fn report_alive() {
    let _ = sd_notify::notify(&[NotifyState::Watchdog]);
}

/// Undoes what a parent has done to SIGCHLD. If that is blocked, the end of a command goes unnoticed, and if it is ignored,
/// the system discards the exit code.
pub(super) fn heed_children() -> io::Result<()> {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    if ignored(&status).is_none_or(|mask| mask >> (SIGCHLD as u32 - 1) & 1 != 0) {
        // Only unsafe code could restore the default, but a handler does as well, and it outlives its stream.
        async_signal::Signals::new([Signal::Child])?;
    }
    Ok(SigSet::from(SIGCHLD).thread_unblock()?)
}

/// Catches SIGINT, SIGTERM and SIGQUIT from now on, and SIGHUP if it is heeded and not ignored. Yields their numbers.
pub(crate) fn requests_to_end(heeds_hangup: bool) -> io::Result<impl Stream<Item = i32> + Send> {
    heed_children()?;
    let hangup = if heeds_hangup && !ignores_hangup() { Some(Signal::Hup) } else { None };
    let caught = async_signal::Signals::new([Signal::Int, Signal::Term, Signal::Quit].into_iter().chain(hangup))?;
    let each = caught.filter_map(|signal| async move { signal.ok() });
    Ok(select(each, blocked_interrupts()?.map(|()| Signal::Int)).map(|signal| signal as i32))
}

/// Watches for SIGINT. If one has come when the returned function is called, this process dies of it, which is how a shell
/// knows to end a loop or a script.
pub(crate) fn defer_interrupt() -> io::Result<impl FnOnce()> {
    let mut interrupts = async_signal::Signals::new([Signal::Int])?;
    Ok(move || {
        if interrupts.next().now_or_never().is_some() {
            // Only unsafe code could remove the handler, but exec does that too.
            let _ = Command::new("/bin/sh").args(["-c", "kill -INT $$; exit 130"]).exec();
        }
    })
}

/// Returns a stream of SIGINT if it is blocked and so reaches no handler. Otherwise the stream is empty.
fn blocked_interrupts() -> io::Result<async_channel::Receiver<()>> {
    let (sender, interrupts) = async_channel::bounded(1);
    if SigSet::thread_get_mask()?.contains(SIGINT) {
        let forward = move || while SigSet::from(SIGINT).wait().is_ok() && sender.send_blocking(()).is_ok() {};
        spawn_thread("interrupts", forward)?;
    }
    Ok(interrupts)
}

/// Returns a stream of SIGHUP, which does not end the process from now on.
///
/// # Errors
///
/// The operating system refused.
pub(crate) fn hangups() -> io::Result<Fuse<BoxStream<'static, ()>>> {
    Ok(async_signal::Signals::new([Signal::Hup])?.map(drop).boxed().fuse())
}

/// Returns true if this process should outlive its terminal, as under `nohup`.
pub(super) fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    // Without /proc only unsafe code can ask the system, but a child inherits an ignored signal.
    let child_survives =
        || Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).status().is_ok_and(|end| end.success());
    ignored(&status).map_or_else(child_survives, |mask| mask & 1 != 0)
}

/// Returns the signals that a process ignores, the first in the lowest bit.
fn ignored(status: &str) -> Option<u64> {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?;
    u64::from_str_radix(mask.trim(), 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn which_signals_are_ignored_is_read_from_the_status_of_a_process() {
        assert_eq!(ignored("Name:\tnode\nSigIgn:\t0000000000001001\nSigCgt:\t0\n"), Some(0x1001));
        assert_eq!(ignored("Name:\tnode\n"), None);
    }
}
