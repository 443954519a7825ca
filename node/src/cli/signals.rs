//! The signals that ask the program to end, as a stream.

use std::process::Command;
use std::{io, thread};

use async_signal::Signal;
use futures::StreamExt;
use futures::stream::{BoxStream, Fuse, Stream, select};
use nix::sys::signal::{SIGINT, SIGWINCH, SIGXFSZ, SigSet};

/// The requests to end: SIGINT, SIGTERM, SIGQUIT, and SIGHUP, which a closed terminal sends.
pub(crate) struct Signals(Fuse<BoxStream<'static, ()>>);

impl Signals {
    /// Catches the signals from now on. `heeds_hangup` is false if SIGHUP has another meaning for the member.
    ///
    /// # Errors
    ///
    /// The operating system refused.
    pub(crate) fn listen(heeds_hangup: bool) -> io::Result<Self> {
        let hangup = Some(Signal::Hup).filter(|_| heeds_hangup && !ignores_hangup());
        let caught = async_signal::Signals::new([Signal::Int, Signal::Term, Signal::Quit].into_iter().chain(hangup))?;
        let each = caught.filter_map(|signal| async move { signal.ok().map(|_| ()) });
        Ok(Self(select(each, blocked_interrupts()?).boxed().fuse()))
    }

    /// Returns signals that come from elsewhere, for a session whose end another task decides.
    pub(crate) fn of(requests: impl Stream<Item = ()> + Send + 'static) -> Self {
        Self(requests.boxed().fuse())
    }

    /// Resolves at the next signal.
    pub(crate) async fn next(&mut self) {
        self.0.select_next_some().await;
    }

    /// Returns the stream of signals, for a `select!`.
    pub(crate) fn stream(&mut self) -> &mut Fuse<BoxStream<'static, ()>> {
        &mut self.0
    }
}

/// Blocks SIGINT and SIGWINCH in this thread and in all that it starts, so it must run before the first of them.
///
/// The line editor installs its own handlers for both, but reacts only when they interrupt its own thread.
pub(crate) fn prepare_for_editor() -> io::Result<()> {
    Ok((SIGINT | SIGWINCH).thread_block()?)
}

/// Makes a write beyond `ulimit -f` fail like one to a full disk. It must run before the first thread starts.
pub(crate) fn survive_file_size_limit() -> io::Result<()> {
    Ok(SigSet::from(SIGXFSZ).thread_block()?)
}

/// Makes the calling thread the one that a resized terminal interrupts.
pub(crate) fn receive_resizes() {
    // Without the signal, the editor learns the width at its next prompt.
    let _ = SigSet::from(SIGWINCH).thread_unblock();
}

/// Returns a stream of SIGINT if it is blocked and so reaches no handler. Otherwise the stream is empty.
fn blocked_interrupts() -> io::Result<async_channel::Receiver<()>> {
    let (sender, interrupts) = async_channel::bounded(1);
    if SigSet::thread_get_mask()?.contains(SIGINT) {
        let forward = move || while SigSet::from(SIGINT).wait().is_ok() && sender.send_blocking(()).is_ok() {};
        thread::Builder::new().name("interrupts".into()).spawn(forward)?;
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
fn ignores_hangup() -> bool {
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
