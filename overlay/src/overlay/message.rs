//! The messages by which neighbours tell each other which links exist, as in link-state routing.
//!
//! Each peer numbers the versions of its list of neighbours. If host a loses its link to b, it sends only that
//! [`Change`], and a receiver that has missed an earlier one asks for the whole [`LinkState`]. Versions count within
//! one run of a peer's process, and a later run replaces an earlier one, so a peer that restarts need not remember its
//! last version.

use std::hash::Hasher as _;

use fnv::FnvHasher;
use serde::{Deserialize, Serialize};

use crate::event::Farewell;
use crate::peer::{Incarnation, MAX_PEER_NAME_BYTES, PeerId, PeerInfo};

/// The most peers in a table, including those that are only named as somebody's neighbours. It ignores further ones.
pub(super) const MAX_PEERS: usize = 4096;

/// A message between two linked neighbours.
///
/// ```text
///  X                        N                        W
///  |-- Greeting (a new link)>|                        |
///  |-- States (if they met)->|                        |
///  |-- Changes ------------->|-- Changes, unless ---->|
///  |                         |   X is linked to W     |
///  |<- Pull (a gap) ---------|                        |
///  |-- States -------------->|                        |
///  |-- Versions (tables ---->|                        |
///  |   differ for too long)  |                        |
///  |<- States, Pull ---------|                        |
/// ```
///
/// The order of the variants is part of the protocol between peers, and changes only with its version.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Message {
    /// The first message over a new link: the sender's own links, with the version that it announced last. The receiver
    /// does not pass it on, because the sender's change follows. If the sender was out of reach until then, the
    /// receiver passes on its whole state in place of that change.
    Greeting(LinkState),
    /// Whole states, as an answer or soon after a greeting. A neighbour that was out of reach gets those of all
    /// reachable peers without a link to it. Newer states replace older ones, and the receiver passes them on.
    States(Vec<LinkState>),
    /// Changes since a version that the receiver should have. The receiver passes them on if they are news. If it lacks
    /// the version that a change starts from, it answers with `Pull`.
    Changes(Vec<Change>),
    /// The versions of all states that the sender reaches, because the receiver's table has differed for too long. The
    /// receiver answers with `States` that the sender lacks, and with `Pull` for those that it lacks itself.
    Versions(Vec<Version>),
    /// A request for the whole states of these peers. The answer is `States`.
    Pull(Vec<PeerId>),
}

impl Message {
    /// Returns true if an honest neighbour could have sent this: it fits into a table, and can be passed on.
    pub(super) fn is_sound(&self) -> bool {
        match self {
            Self::Greeting(state) => state.is_sound(),
            Self::States(states) => states.len() <= MAX_PEERS && states.iter().all(LinkState::is_sound),
            Self::Changes(changes) => {
                let is_short = |change: &Change| change.links.len() <= MAX_PEERS && change.to < u64::MAX;
                changes.len() <= MAX_PEERS && changes.iter().all(is_short)
            }
            Self::Versions(versions) => versions.len() <= MAX_PEERS,
            Self::Pull(peers) => peers.len() <= MAX_PEERS,
        }
    }
}

impl LinkState {
    fn is_sound(&self) -> bool {
        self.peer.name.len() <= MAX_PEER_NAME_BYTES && self.neighbours.len() <= MAX_PEERS && self.version < u64::MAX
    }
}

/// The links of one peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LinkState {
    /// The peer, with its run.
    pub peer: PeerInfo,
    /// The number of the state within that run.
    pub version: u64,
    /// The peers to which it has a link that proves itself, as far as it knows.
    pub neighbours: Vec<PeerId>,
    /// The reason why this is the last state of that run, if it is.
    pub farewell: Option<Farewell>,
}

/// A change in one peer's links.
///
/// It turns any version from `from` on into version `to`, for it names every link that came or went since `from`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The peer whose links changed.
    pub peer: PeerId,
    /// The run of that peer.
    pub incarnation: Incarnation,
    /// The oldest version that the change applies to.
    pub from: u64,
    /// The version that results.
    pub to: u64,
    /// The other ends of the changed links, each with true if the link is up.
    pub links: Vec<(PeerId, bool)>,
}

/// The version of one peer's link state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Version {
    /// The peer.
    pub peer: PeerId,
    /// The run of that peer.
    pub incarnation: Incarnation,
    /// The number of the state within that run.
    pub version: u64,
}

impl Version {
    /// Returns the hash of this version for that of a table.
    pub(super) fn hash(self) -> u64 {
        let mut hasher = FnvHasher::default();
        hasher.write(self.peer.uuid().as_bytes());
        hasher.write(&self.incarnation.0.to_be_bytes());
        hasher.write(&self.version.to_be_bytes());
        hasher.finish()
    }
}

/// The header of a message that neighbours relay, because its sender has no link to its receiver.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Relay {
    /// The sender.
    pub from: PeerId,
    /// The run of the sender.
    pub incarnation: Incarnation,
    /// The receiver.
    pub to: PeerId,
    /// The number of links that the message may still cross.
    pub hops: u8,
}
