//! The errors of this crate, one enum for each operation: starting a mesh, checking its settings, and sending.
//!
//! Each says what has not happened, so that the caller knows that there is nothing to undo. A broken connection is not
//! among them. It happens in the background, and reaches the application as an event.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use overlay::wording::GROUP;
use thiserror::Error;

/// The reasons why a mesh did not start. Nothing listens then.
#[derive(Debug, Error)]
pub enum ListenError {
    /// The operating system refused the socket.
    #[error("cannot listen on {address}: {source}")]
    Bind {
        /// The address to listen on.
        address: SocketAddr,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A setting is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
}

impl ListenError {
    /// Returns the address if another socket listens there already.
    pub fn taken(&self) -> Option<SocketAddr> {
        match self {
            Self::Bind { address, source } if source.kind() == io::ErrorKind::AddrInUse => Some(*address),
            _ => None,
        }
    }

    /// Returns advice for the person who started the program. `port` and `address` are the names of the program's
    /// options for the two, which this crate does not know.
    pub fn remedy(&self, port: &str, address: &str) -> String {
        match self {
            Self::Bind { source, .. } if source.kind() == io::ErrorKind::AddrNotAvailable => {
                format!("this machine has no such address: choose another {address} (`ip address` lists them)")
            }
            _ => format!("choose another {port}, or 0 for any free one"),
        }
    }
}

/// The reasons why a setting is invalid.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ConfigError {
    /// The timeout is shorter than two heartbeats. Such a link would go down at the first late ping.
    #[error(
        "a timeout of {timeout:?} is too short for a heartbeat every {heartbeat:?}: it must be at least twice as long"
    )]
    Timeout {
        /// The interval between two pings on a link.
        heartbeat: Duration,
        /// The longest time without a proof of life.
        timeout: Duration,
    },
    /// The heartbeat is shorter than a millisecond. Zero would be a busy loop.
    #[error("the heartbeat must be at least one millisecond")]
    Heartbeat,
    /// The name of the group is not 1 to 64 bytes of text without control characters.
    #[error("`{}` is not the name of a {GROUP}: it has 1 to 64 bytes and no control characters", .0.escape_debug())]
    Group(String),
}

/// The reasons why a message was not queued. Nothing of it was sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum SendError {
    /// No link leads to that peer.
    #[error("the peer is not linked")]
    NotLinked,
    /// The link's queue is full; the message is lost to that peer.
    #[error("the queue to the peer is full")]
    Full,
    /// The message is too long.
    #[error("a message of {0} bytes is too long")]
    TooLong(usize),
}
