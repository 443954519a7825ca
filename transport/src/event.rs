//! What the mesh tells the application: who can be reached, and what they sent.
//!
//! A peer is reachable if this one has a direct link to it, or if other peers can relay between the two. Suppose that
//! host b starts, sends a message and stops. Host a then gets `Reachable`, `Frames` and `Unreachable`. If only the link
//! between them breaks while both still reach host c, a gets `Path`.

use bytes::Bytes;
use overlay::{Address, DialError, PeerId, PeerInfo, Unreachable};

/// An event of the mesh. For one peer the order is always `Reachable`, frames, `Unreachable`.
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
    /// A peer went out of reach. For a peer that already was, the event brings a more exact reason.
    Unreachable {
        /// The peer.
        peer: PeerId,
        /// The reason.
        reason: Unreachable,
    },
    /// Messages from a reachable peer, in the order sent within their class. They share one buffer: copy what you keep.
    Frames {
        /// The sender.
        from: PeerId,
        /// The messages, at least one.
        frames: Vec<Bytes>,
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
    /// The dial of a seed, an address through which to join, failed. The mesh tries again until it succeeds, unless the
    /// address is this peer's own.
    SeedFailed {
        /// The address as it was given.
        address: Address,
        /// The reason.
        error: DialError,
    },
}

impl From<overlay::Event> for Event {
    fn from(event: overlay::Event) -> Self {
        match event {
            overlay::Event::Reachable { peer, direct } => Self::Reachable { peer, direct },
            overlay::Event::Path { peer, direct } => Self::Path { peer, direct },
            overlay::Event::Unreachable { peer, reason } => Self::Unreachable { peer, reason },
            overlay::Event::IdInUse => Self::IdInUse,
            overlay::Event::Barred { by, ban } => Self::Barred { by, ban },
            overlay::Event::SeedFailed { address, error } => Self::SeedFailed { address, error },
        }
    }
}
