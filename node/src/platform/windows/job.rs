//! The refusal of `folkmoot run`, whose promises rest on process groups and the control socket.

use std::ffi::OsStr;
use std::io;
use std::process::Command;
use std::time::Duration;

use super::socket::UnixStream;

fn refusal() -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "jobs need Linux or macOS, so run this on another member of the group")
}

pub(crate) fn find(_: &OsStr) -> io::Result<()> {
    Err(refusal())
}

pub(crate) fn start_supervisor() -> io::Result<UnixStream> {
    Err(refusal())
}

pub(crate) fn supervise() -> Option<io::Result<()>> {
    None
}

pub(crate) async fn stop_orphans(_: Option<u32>, _: Duration) {}

pub(crate) fn run_to_end(_: &mut Command) -> io::Result<u8> {
    Err(refusal())
}
