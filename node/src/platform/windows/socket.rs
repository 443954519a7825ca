//! The refusal of the control socket.
//!
//! On Unix, commands such as `folkmoot status` reach a running member through a Unix socket. The Windows build has
//! none. This file has the same items as `unix/socket.rs`, so that callers need no `cfg`: no directory is ever found,
//! and binding or connecting returns an error.

use std::io;
/// A stand-in that is never created.
pub(crate) use std::net::TcpStream as UnixStream;
use std::path::{Path, PathBuf};

use transport::runtime::UnixListener;

/// What to do about a neighbour that cannot be reached.
pub(crate) const UNREACHABLE_ADVICE: &str = "look at its firewall";

/// Why there is no [`directory`], and the remedy.
pub(crate) const NO_DIRECTORY: &str =
    "Windows has no control socket: use the member's console, --json or --web instead";

pub(crate) fn directory() -> Option<PathBuf> {
    None
}

pub(crate) fn login_directory() -> Option<PathBuf> {
    None
}

pub(crate) fn fallback_directory() -> Option<PathBuf> {
    None
}

pub(crate) fn is_own(_: &Path) -> bool {
    false
}

/// Lets a UDP socket use a port beside those of other programs.
pub(crate) fn share_port(socket: &socket2::Socket) -> io::Result<()> {
    socket.set_reuse_address(true)
}

pub(crate) fn connect(_: &Path) -> io::Result<UnixStream> {
    Err(io::Error::new(io::ErrorKind::Unsupported, NO_DIRECTORY))
}

/// There is no such socket.
#[derive(Debug)]
pub(crate) enum Socket {}

impl Socket {
    pub(crate) fn bind(_: &Path) -> io::Result<Self> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "Windows has none"))
    }

    pub(crate) fn path(&self) -> &Path {
        match *self {}
    }

    pub(crate) fn restore(&mut self) -> io::Result<Option<UnixListener>> {
        match *self {}
    }

    pub(crate) fn listener(&self) -> io::Result<UnixListener> {
        match *self {}
    }
}

pub(crate) fn has_peer_exited(_: &transport::runtime::UnixStream) -> bool {
    false
}
