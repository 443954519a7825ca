//! Events: peers that come into reach or go out of it, with the reasons, and dials that fail.
//!
//! The election and the list of members need to know who can be reached, but not over which links. If Ana's link to Cy
//! breaks and Ben can relay between them, she gets only `Event::Path`. She gets `Event::Unreachable` when no path is
//! left, with a reason that tells a goodbye from a crash or a silence.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::peer::{Address, PeerId, PeerInfo};
use crate::refusal::DialError;

/// An event of one peer's overlay or of its dials. For another peer `Reachable` always comes before `Unreachable`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A peer came into reach: the two can exchange frames.
    Reachable {
        /// The peer's description of itself.
        peer: PeerInfo,
        /// True if the two have a link of their own.
        direct: bool,
    },
    /// The path to a reachable peer changed. Messages on their way over a link that ended may be lost.
    Path {
        /// The peer.
        peer: PeerId,
        /// True if the two have a link of their own.
        direct: bool,
    },
    /// A peer went out of reach.
    Unreachable {
        /// The peer.
        peer: PeerId,
        /// The reason.
        reason: Unreachable,
    },
    /// Another process has this peer's identity: one of the two must end.
    IdInUse,
    /// Another peer refuses this one, because the group has removed it.
    Barred {
        /// The id of the other peer, if it has proved that.
        by: Option<PeerId>,
        /// The number of the decision that has removed this peer, if the other has given it.
        ban: Option<u64>,
    },
    /// The dial of a seed failed. The next one follows, unless the address is this peer's own.
    SeedFailed {
        /// The address as it was given.
        address: Address,
        /// The reason.
        error: DialError,
    },
}

/// The reasons why a peer cannot be reached.
///
/// The order of the variants is part of the protocol between peers: members tell each other why somebody left.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Unreachable {
    /// The peer said goodbye.
    Left,
    /// The peer closed or reset the connection: most likely its process ended.
    Ended,
    /// The peer proved no life for the timeout: it hung, was cut off, or heard in one direction only.
    Silent,
    /// The peer took too little from a queue that was behind, for the timeout.
    Slow,
    /// A newer connection of the same peer replaced the link.
    Replaced,
    /// The peer sent bytes that no peer sends.
    Malformed,
    /// No path to the peer is left, although its own links may be well.
    CutOff,
    /// The peer has ended and started anew.
    Restarted,
    /// The link was made with a secret that the group has dropped since.
    Revoked,
    /// The peer's process is gone: after its end, its address refused, or another identity answered there.
    Gone,
    /// Somebody removed the peer from the group.
    Barred,
    /// This peer's list of allowed peers no longer has the peer.
    NotAllowed,
}

impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Left => "it left",
            Self::Ended => "its connection ended",
            Self::Silent => "it went silent",
            Self::Slow => "it took too little from its queue",
            Self::Replaced => "a newer connection took its place",
            Self::Malformed => "it sent a malformed frame",
            Self::CutOff => "no path to it is left",
            Self::Restarted => "it was started anew",
            Self::Revoked => "it lacks the group's new secret",
            Self::Gone => "its process is gone",
            Self::Barred => "somebody removed it from the group",
            Self::NotAllowed => "it is not on the list of allowed members",
        })
    }
}

/// The reasons why a peer says goodbye.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Farewell {
    /// The peer leaves the group.
    Left,
}
