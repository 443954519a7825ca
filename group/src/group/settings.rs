//! The settings of a new group state machine.

use std::time::Duration;

use election::Epoch;
use history::{Durable, Index, Say};
use overlay::{Address, PeerId, PeerInfo};

use super::retention::Memory;
use crate::name::Name;
use crate::register::Register;

/// The settings of a new group state machine.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This peer, as its hello describes it.
    pub me: PeerInfo,
    /// The name that the peer asks for.
    pub name: Name,
    /// The addresses to join through; none for a founder. The driver of the state machine dials them.
    pub seeds: Vec<Address>,
    /// The longest time that the peer tries to become a member.
    pub join_timeout: Duration,
    /// The interval at which a leader proves that it lives.
    pub heartbeat: Duration,
    /// The longest silence before a leader counts as lost.
    pub timeout: Duration,
    /// The seed of the random choices; give each peer another.
    pub seed: u64,
    /// The part of the confirmed log that the member keeps in memory.
    pub memory: Memory,
    /// The state that the disk kept, if there is one. Then serve [`Output::Write`](super::Output::Write) and
    /// [`Output::Read`](super::Output::Read).
    pub disk: Option<Restored>,
}

/// The state that a disk kept.
#[derive(Clone, Debug, Default)]
pub struct Restored {
    /// The log, from its last snapshot on.
    pub log: Durable<PeerId>,
    /// The lines that waited to be confirmed.
    pub pool: Vec<Say>,
    /// The last confirmed lines, by their places.
    pub recent: Vec<(Index, Say)>,
    /// The newest epoch that the member had seen.
    pub epoch: Option<Epoch<PeerId>>,
    /// The register of the group, which counts again if everybody was away.
    pub register: Register,
}
