//! What a member wants sent, and whom it wants to be linked with.
//!
//! A *link* is an encrypted connection to another member. An *envelope* is a message of a layer above the group, whose
//! tag says which layer. The driver transfers files and snapshots by itself, so it also gets the envelopes that no part
//! of the member has taken, and hears which peers it can ask.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use group::Outgoing;
use group::layer::OutgoingEnvelope;
use group::service::Level;
use overlay::{Address, PeerId};

/// An action on the links to other members.
#[derive(Clone, Debug)]
pub enum NetAction {
    /// Send a message of the group to these peers.
    Send(Vec<PeerId>, Outgoing),
    /// Send an envelope.
    SendEnvelope(OutgoingEnvelope),
    /// Take an envelope that belongs to a transfer or to a guest's command.
    TakeEnvelope {
        /// Its sender.
        from: PeerId,
        /// Its tag.
        tag: u16,
        /// Its content.
        content: Bytes,
    },
    /// Note that this peer takes envelopes from now on.
    Contact(PeerId),
    /// Note that this peer is unreachable.
    Lost(PeerId),
    /// Keep a link to a member.
    Dial {
        /// The member.
        peer: PeerId,
        /// The address at which it listens.
        address: Address,
        /// True if this peer dials at once, instead of leaving it to the other.
        eager: bool,
    },
    /// Dial a peer at once, for this id only. If a stranger has taken its address, a link would merge two groups.
    Seek(PeerId, Address),
    /// Give no links to exactly these peers, which the group has removed. Each comes with the number of that decision.
    Bar(BTreeMap<PeerId, u64>),
    /// Give no links to exactly these peers, which have another history.
    Refuse(BTreeSet<PeerId>),
    /// Close the link to this peer. Either side may dial again at once.
    Disconnect(PeerId),
    /// Give no new links to peers that do not understand this level, because they would misread the log.
    Require(Level),
}
