//! This process, and the one signal that it can get.
//!
//! This mirrors `unix/process.rs`, so that callers need no `cfg`. That signal is Ctrl-C. Windows has no hangup and no
//! systemd, so functions such as `report_ready` do nothing.

use std::io;
use std::os::windows::process::CommandExt as _;
use std::process::Command;
use std::time::Duration;

use async_signal::{Signal, Signals};
use futures::StreamExt as _;
use futures::stream::{self, BoxStream, Fuse, Stream};
use winapi_util::console::Console;

/// Makes a console understand the escape sequences for colours and the cursor.
pub(crate) fn prepare() -> io::Result<()> {
    for mut console in [Console::stdout(), Console::stderr()].into_iter().flatten() {
        let _ = console.set_virtual_terminal_processing(true);
    }
    Ok(())
}

/// Prepares a person's command line for the shell, which has its own rules for quotes.
pub(crate) fn shell(line: &str) -> Command {
    let mut shell = Command::new("cmd.exe");
    shell.args(["/D", "/S", "/C"]).raw_arg(format!("\"{line}\""));
    shell
}

/// No service manager listens.
pub(crate) fn report_ready(_: &str) {}

pub(crate) fn report_end(_: &str) {}

pub(crate) fn is_managed() -> bool {
    false
}

pub(crate) fn logs_to_journal() -> bool {
    false
}

/// There is no service, and so no user for it.
pub(crate) fn become_if_root(_: &str) -> io::Result<()> {
    Ok(())
}

pub(crate) fn watchdog() -> Option<Duration> {
    None
}

pub(crate) fn report_alive() {}

/// Catches Ctrl-C from now on. Yields the number of SIGINT.
pub(crate) fn requests_to_end(_heeds_hangup: bool) -> io::Result<impl Stream<Item = i32> + Send> {
    Ok(Signals::new([Signal::Int])?.map(|_| Signal::Int as i32))
}

pub(crate) fn hangups() -> io::Result<Fuse<BoxStream<'static, ()>>> {
    Ok(stream::pending().boxed().fuse())
}

pub(crate) fn defer_interrupt() -> io::Result<impl FnOnce()> {
    Ok(|| {})
}
