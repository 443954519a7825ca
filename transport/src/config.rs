//! The settings of a mesh: where it listens, who it is, which group it belongs to, and how soon it gives a peer up.
//!
//! By default the link to each other member is pinged every 250 ms. If Ben's machine hangs, Ana's member takes the link
//! to it down after about a second. `heartbeat` and `supervisor` apply these two times.

use std::net::SocketAddr;
use std::time::Duration;

use overlay::{Address, Incarnation};
use secure::{Identity, Secret, Secrets};

use crate::error::ConfigError;
use crate::keys::KeptRoll;

/// The settings of one member's mesh.
#[derive(Clone, Debug)]
pub struct Config {
    /// The address to listen on. Port 0 takes any free one.
    pub listen: SocketAddr,
    /// The address that others dial; by default the one that this peer listens on. A peer that listens on
    /// `0.0.0.0` or `::` learns its addresses: see [`Mesh::addresses`](crate::Mesh::addresses).
    pub advertise: Option<Address>,
    /// The name of the group, 1 to 64 bytes. Peers of different groups refuse each other.
    pub group: String,
    /// The secrets of the group: peers without any of them are not let in. By default everybody is. Links are encrypted
    /// either way.
    pub secrets: Secrets,
    /// The roll of an earlier run, which limits whom one of those secrets admits.
    pub roll: Option<KeptRoll>,
    /// The identity of this peer, from which its id follows.
    pub identity: Identity,
    /// The number of this run, one life of the peer's process. Others prefer a later run to an earlier one.
    pub incarnation: Incarnation,
    /// The name with which this peer introduces itself.
    pub name: String,
    /// The priority of this peer; the transport only carries it.
    pub priority: u16,
    /// The interval between pings on a link. Halving it doubles the idle traffic; `timeout` should hold at least three.
    pub heartbeat: Duration,
    /// The longest time for a dial, or without a proof of life. A slow or lossy link gets up to ten times as long. A
    /// lower value finds a hung peer sooner, and takes down more links to peers that are merely busy.
    pub timeout: Duration,
}

impl Config {
    /// Returns the settings of a peer on loopback: a new identity, the group `default` without a secret, and the usual
    /// timing.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            advertise: None,
            group: "default".into(),
            secrets: Secrets::new(Secret::open()),
            roll: None,
            identity: Identity::random(),
            incarnation: Incarnation(1),
            name: name.into(),
            priority: 0,
            heartbeat: Duration::from_millis(250),
            timeout: Duration::from_secs(1),
        }
    }

    /// Checks the settings as far as possible without a start; [`Mesh::listen`](crate::Mesh::listen) does so too.
    ///
    /// # Errors
    ///
    /// A setting is invalid.
    pub fn validate(&self) -> Result<(), ConfigError> {
        // Timers have a resolution of a millisecond, and a heartbeat of zero would be a busy loop.
        if self.heartbeat < Duration::from_millis(1) {
            return Err(ConfigError::Heartbeat);
        }
        // With less room than this, a link would go down at the first late ping.
        if self.timeout < self.heartbeat * 2 {
            return Err(ConfigError::Timeout { heartbeat: self.heartbeat, timeout: self.timeout });
        }
        let group = &self.group;
        if group.is_empty() || group.len() > 64 || group.chars().any(char::is_control) {
            return Err(ConfigError::Group(group.clone()));
        }
        Ok(())
    }
}
