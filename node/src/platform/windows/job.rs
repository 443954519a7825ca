//! The refusal of `folkmoot run`, whose promises rest on process groups and the control socket.
//!
//! On Unix, a job that only the leader may run is stopped in time, with all its children, even if its member hangs.
//! This file has the same items as `unix/job`, so that callers need no `cfg`. Whatever would start a job or a health
//! check returns an error, and the rest does nothing.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::socket::UnixStream;
use crate::platform::orders::{Foreground, ForegroundOutcome, TerminalEvent};

pub(crate) enum Terminal {}

impl Terminal {
    pub(crate) fn open() -> Option<Self> {
        None
    }

    pub(crate) fn withholds_stdin() -> bool {
        false
    }

    pub(crate) fn handle_started(&mut self, _: u32) {}

    pub(crate) fn handle_event(&mut self, _: TerminalEvent) -> bool {
        match *self {}
    }

    pub(crate) fn reclaim(&mut self, _: bool) {}

    pub(crate) fn forward_interrupt(self, _: u8) {}
}

fn refusal() -> io::Error {
    io::Error::new(
        io::ErrorKind::Unsupported,
        "checks and jobs need Linux or macOS, so run this on another member of the group",
    )
}

pub(crate) fn find(_: &OsStr) -> io::Result<()> {
    Err(refusal())
}

pub(crate) fn start_supervisor(_: bool) -> io::Result<UnixStream> {
    Err(refusal())
}

pub(crate) fn supervise() -> Option<io::Result<()>> {
    None
}

pub(crate) fn start_reporter(_: &Path, _: &str) -> io::Result<()> {
    Err(refusal())
}

pub(crate) fn become_reporter() -> Option<(PathBuf, String)> {
    None
}

pub(crate) async fn stop_orphans(_: Option<u32>, _: Duration) -> bool {
    true
}

pub(crate) fn kill_group(_: u32) {}

pub(crate) fn run_check(_: &str, _: &[(&str, String)], _: Instant) -> io::Result<(Option<u8>, Vec<u8>)> {
    Err(refusal())
}

pub(crate) fn run_to_end(_: &OsStr, _: &[OsString], _: Foreground, _: impl FnOnce()) -> io::Result<ForegroundOutcome> {
    Err(refusal())
}
