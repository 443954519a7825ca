//! The refusal of `folkmoot run`, whose promises rest on process groups and the control socket.

use std::ffi::{OsStr, OsString};
use std::io;
use std::time::{Duration, Instant};

use super::socket::UnixStream;
use crate::platform::orders::SignalScope;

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

pub(crate) async fn stop_orphans(_: Option<u32>, _: Duration) -> bool {
    true
}

pub(crate) fn kill_group(_: u32) {}

pub(crate) fn run_check(_: &str, _: &[(&str, String)], _: Instant) -> io::Result<(Option<u8>, Vec<u8>)> {
    Err(refusal())
}

pub(crate) fn run_to_end(_: &OsStr, _: &[OsString], _: SignalScope) -> io::Result<u8> {
    Err(refusal())
}
