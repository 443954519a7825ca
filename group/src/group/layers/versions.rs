//! Learns the version and the features of each reachable peer.
//!
//! During an upgrade, a group has members of several versions, and an older one silently drops messages that it does
//! not know. If host a measured its link to such a host b with pings, it would wait for the answers in vain. So each
//! contact opens with a *hello*, which has the sender's version and its *feature bits*. Each bit says that the sender
//! understands some messages, or what kind of member it is. `envelope.rs` defines the bits.
//!
//! Version 0.1.0 sends no hello, so a peer counts as that version, without any features, until its hello arrives.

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

/// The hellos of the reachable peers, and what this member says about itself in its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Versions {
    peers: BTreeMap<PeerId, Hello>,
    /// True if this member says that it is [`HEADLESS`]: no person sits at it.
    pub(crate) is_headless: bool,
    /// True if this member says that it is an [`OBSERVER`]: it does not want to count towards the quorum of a group
    /// with a fixed number of voters.
    pub(crate) is_observer: bool,
}

impl Versions {
    /// Sends a peer this member's hello.
    pub(super) fn greet(&self, peer: PeerId, outbox: &mut Outbox) {
        // The crates above this one provide these features. If the *driver*, the code that does this member's I/O, does
        // not run them, nobody here would answer.
        let provided = EXTENSIONS | TAKEOVER_REQUESTS | FIXED_TAKEOVERS | LASTING_RECORDS | INQUIRIES | CLOCK_INQUIRIES;
        let extensions = if outbox.has_extensions() { provided } else { 0 };
        // The peer's hello may have been lost, and this bit asks for another.
        let unanswered = if self.peers.contains_key(&peer) { 0 } else { UNANSWERED };
        let headless = if self.is_headless { HEADLESS } else { 0 };
        let observer = if self.is_observer { OBSERVER } else { 0 };
        let of_history = RECOVERY | FLOW | DOUBTS | COMPACT_LEARN | PLACEHOLDERS | CHAINED_NAMES;
        let of_members = NETWORKS | IDENTITIES | FITNESS | PEOPLE;
        let features = of_history | of_members | extensions | unanswered | headless | observer;
        let hello = Hello { version: VERSION.into(), features };
        outbox.send(peer, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Greets a peer again if its hello has not arrived. A full queue may have lost it, or the peer is of version
    /// 0.1.0.
    pub(crate) fn remind(&self, peer: PeerId, outbox: &mut Outbox) {
        if !self.peers.contains_key(&peer) {
            self.greet(peer, outbox);
        }
    }

    /// Records a peer's hello. Returns true if this member should answer with its own.
    pub(super) fn handle_hello(&mut self, peer: PeerId, hello: &Hello) -> bool {
        // The text comes from the network, and is shown to people.
        let version = text::quote(&hello.version).into_owned();
        let earlier = self.peers.insert(peer, Hello { version, ..*hello });
        // A peer drops what arrives before it knows that it reaches the sender, so it may have missed this member's
        // greeting. Later hellos are answered only on request, or the two would greet each other for ever.
        earlier.is_none() || hello.features & UNANSWERED != 0
    }

    /// Forgets a peer's hello, since it may come back with another version.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.peers.remove(&peer);
    }

    /// Returns the version of a reachable peer.
    pub(crate) fn of(&self, peer: PeerId) -> &str {
        self.peers.get(&peer).map_or(BASE_VERSION, |hello| &hello.version)
    }

    /// Returns true if a peer's hello has arrived, and lacks a feature bit.
    pub(super) fn is_known_to_lack(&self, peer: PeerId, feature: u64) -> bool {
        self.peers.get(&peer).is_some_and(|hello| hello.features & feature == 0)
    }

    /// Returns true if a peer's hello has arrived, and has a feature bit.
    pub(crate) fn supports(&self, peer: PeerId, feature: u64) -> bool {
        self.peers.get(&peer).is_some_and(|hello| hello.features & feature != 0)
    }
}
