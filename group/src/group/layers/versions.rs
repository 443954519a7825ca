//! The version and features of each reachable peer, from its hello.

use std::collections::BTreeMap;

use overlay::PeerId;

use crate::envelope::{
    CHAINED_NAMES, CLOCK_INQUIRIES, COMPACT_LEARN, DOUBTS, EXTENSIONS, Envelope, FITNESS, FIXED_TAKEOVERS, FLOW,
    HEADLESS, Hello, IDENTITIES, INQUIRIES, LASTING_RECORDS, NETWORKS, OBSERVER, PEOPLE, PLACEHOLDERS, RECOVERY,
    TAKEOVER_REQUESTS, UNANSWERED,
};
use crate::group::outbox::Outbox;
use crate::message::Message;
use crate::text;

/// The version of this member.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The only version that speaks this protocol and sends no hello.
const BASE_VERSION: &str = "0.1.0";

#[derive(Clone, Debug, Default)]
pub(crate) struct Versions {
    peers: BTreeMap<PeerId, Hello>,
    /// True if this member says that it is [`HEADLESS`].
    pub(crate) is_headless: bool,
    /// True if this member says that it is an [`OBSERVER`].
    pub(crate) is_observer: bool,
}

impl Versions {
    pub(super) fn greet(&self, peer: PeerId, outbox: &mut Outbox) {
        let of_layers =
            EXTENSIONS | TAKEOVER_REQUESTS | FIXED_TAKEOVERS | LASTING_RECORDS | INQUIRIES | CLOCK_INQUIRIES;
        let extensions = if outbox.has_extensions() { of_layers } else { 0 };
        let unanswered = if self.peers.contains_key(&peer) { 0 } else { UNANSWERED };
        let headless = if self.is_headless { HEADLESS } else { 0 };
        let observer = if self.is_observer { OBSERVER } else { 0 };
        let built_in = RECOVERY
            | NETWORKS
            | IDENTITIES
            | FITNESS
            | FLOW
            | DOUBTS
            | PEOPLE
            | COMPACT_LEARN
            | PLACEHOLDERS
            | CHAINED_NAMES;
        let features = built_in | extensions | unanswered | headless | observer;
        let hello = Hello { version: VERSION.into(), features };
        outbox.send(peer, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Greets a peer again whose hello has not arrived. A full queue may have lost it, or the peer is of version 0.1.0.
    pub(crate) fn remind(&self, peer: PeerId, outbox: &mut Outbox) {
        if !self.peers.contains_key(&peer) {
            self.greet(peer, outbox);
        }
    }

    /// Returns true if the hello needs an answer. The first one does, because a peer drops what arrives before it knows
    /// that it reaches the sender.
    pub(super) fn handle_hello(&mut self, peer: PeerId, hello: &Hello) -> bool {
        let version = text::quote(&hello.version).into_owned();
        self.peers.insert(peer, Hello { version, ..*hello }).is_none() || hello.features & UNANSWERED != 0
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.peers.remove(&peer);
    }

    pub(crate) fn of(&self, peer: PeerId) -> &str {
        self.peers.get(&peer).map_or(BASE_VERSION, |hello| &hello.version)
    }

    /// Unlike the negation of [`supports`](Self::supports), this is false until the peer's hello has arrived.
    pub(super) fn is_known_to_lack(&self, peer: PeerId, feature: u64) -> bool {
        self.peers.get(&peer).is_some_and(|hello| hello.features & feature == 0)
    }

    pub(crate) fn supports(&self, peer: PeerId, feature: u64) -> bool {
        self.peers.get(&peer).is_some_and(|hello| hello.features & feature != 0)
    }
}
