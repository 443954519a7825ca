//! What a driver passes in to create a [`Group`](super::Group): who the peer is, whom it joins, and what its disk has
//! kept.
//!
//! Ana starts with no `seeds`, and so founds a group. Ben starts with her address in `seeds`, and joins it. When either
//! restarts with a data directory, the driver reads [`Restored`] from it, and the member goes on from there. The group
//! itself opens no file and draws no random number, which is why all of this comes from outside.

use std::time::Duration;

use election::Epoch;
use history::{Durable, Index, LogRecord};
use overlay::{Address, PeerId, PeerInfo};

use super::retention::Memory;
use crate::name::Name;
use crate::register::Register;

/// The settings of a new group state machine.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This peer, as it describes itself to others when it connects.
    pub me: PeerInfo,
    /// The name that the peer asks for.
    pub name: Name,
    /// The addresses of members to join through, which the driver dials. A peer without any founds a group, unless one
    /// of the `fallbacks` lets it join.
    pub seeds: Vec<Address>,
    /// Members of the group that this peer, or the member at a seed, was in before. The peer has them dialled once
    /// every seed has failed, each for its id only.
    pub fallbacks: Vec<(PeerId, Address)>,
    /// The longest time that the peer tries to become a member.
    pub join_timeout: Duration,
    /// The interval at which a leader proves that it lives.
    pub heartbeat: Duration,
    /// The longest silence before a leader counts as lost.
    pub timeout: Duration,
    /// The seed of the random choices, which has nothing to do with `seeds`. Give each peer another one at each start,
    /// because numbers that must not repeat are derived from it.
    pub seed: u64,
    /// The part of the confirmed log that the member keeps in memory.
    pub memory: Memory,
    /// The state that the disk kept, or `None` without a disk. With one, the driver must serve
    /// [`Output::Write`](super::Output::Write) and [`Output::Read`](super::Output::Read).
    pub disk: Option<Restored>,
}

/// The state that a disk kept.
#[derive(Clone, Debug, Default)]
pub struct Restored {
    /// The log, from its last snapshot on.
    pub log: Durable<PeerId>,
    /// The messages that were still waiting to be confirmed.
    pub pool: Vec<LogRecord>,
    /// The last confirmed messages, each with its index in the log.
    pub recent: Vec<(Index, LogRecord)>,
    /// The newest epoch that the member had seen. Epochs number the leaders' terms, and go on from this one.
    pub epoch: Option<Epoch<PeerId>>,
    /// The group's record of removed peers and of who had each name. Without it, a removed peer could come back after
    /// all members have been off at once.
    pub register: Register,
}
