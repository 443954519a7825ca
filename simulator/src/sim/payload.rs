//! What travels over a link.

use std::rc::Rc;

use bytes::Bytes;
use overlay::{Class, DialError, Farewell, LinkState, Message, PeerId, Relay};

/// The content of one transmission.
#[derive(Clone, Debug)]
pub(crate) enum Payload {
    /// The dialler's hello, with the member that it expects.
    Hello(Option<PeerId>),
    /// The acceptor's consent or refusal.
    Answer(Result<(), DialError>),
    /// The dialler's decision to use the connection as the link.
    Up,
    /// Link-state gossip.
    Links(Rc<Message>),
    /// A message from the other end.
    Frame(Frame),
    /// A message that is relayed between two other members.
    Relayed(Relay, Frame),
    /// A goodbye, with the sender's last link-state version.
    Bye(Farewell, u64),
    /// The end of the stream.
    End,
}

/// An encoded message of a `Group`.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    pub(super) kind: &'static str,
    pub(super) class: Class,
    pub(super) bytes: Bytes,
}

impl Payload {
    /// Returns true if it opens or closes a link.
    pub(super) fn is_control(&self) -> bool {
        matches!(self, Self::Up | Self::Bye(..) | Self::End)
    }

    /// Returns true if it may arrive before the link is up.
    pub(super) fn is_early(&self) -> bool {
        matches!(self, Self::Hello(_) | Self::Answer(_) | Self::Up | Self::End)
    }

    /// Returns true if it can change the receiver's view of the topology.
    pub(super) fn is_topology(&self) -> bool {
        self.is_control() || matches!(self, Self::Links(_))
    }

    /// Estimates its size in bytes.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Links(message) => gossip_size(message),
            Self::Frame(frame) | Self::Relayed(_, frame) => frame.bytes.len(),
            Self::Hello(_) | Self::Answer(_) | Self::Up | Self::Bye(..) | Self::End => 0,
        }
    }
}

pub(super) fn gossip_kind(message: &Message) -> &'static str {
    match message {
        Message::Greeting(_) => "LinkGreeting",
        Message::States(_) => "LinkStates",
        Message::Changes(_) => "LinkChanges",
        Message::Versions(_) => "LinkVersions",
        Message::Pull(_) => "LinkPull",
    }
}

/// Estimates the size of a link-state message in bytes.
pub(super) fn gossip_size(message: &Message) -> usize {
    let state = |state: &LinkState| 100 + 16 * state.neighbours.len();
    match message {
        Message::Greeting(own) => state(own),
        Message::States(states) => states.iter().map(state).sum(),
        Message::Changes(changes) => changes.iter().map(|change| 48 + 17 * change.links.len()).sum(),
        Message::Versions(versions) => 32 * versions.len(),
        Message::Pull(peers) => 16 * peers.len(),
    }
}
