//! Learns the version and the roles of each reachable peer.
//!
//! Each contact opens with a *hello*, which has the sender's version and its *feature bits*. Some bits say what kind of
//! member the sender is, and `envelope.rs` defines them. A hello can be lost, so it is repeated until it is answered.

use std::collections::BTreeMap;

use overlay::PeerId;

use super::seats::SeatWish;
use crate::envelope::{Envelope, FEATURES, HEADLESS, Hello, JOINS_ONLY, OBSERVER, UNANSWERED};
use crate::group::outbox::Outbox;
use crate::message::Message;
use crate::service::Level;
use crate::text;

/// The version of this member.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The oldest release that can be in one group with this one.
const OLDEST_RELEASE: [u64; 3] = [0, 1, 6];

/// What to do about a member of an older release. It completes each sentence that refuses one.
pub(crate) const UPGRADE_ADVICE: &str =
    "this version works only beside 0.1.6 or later: upgrade that member, which keeps its data";

/// The first release that understands level 4.
const LEVEL_4_RELEASE: [u64; 3] = [0, 2, 0];

/// Returns true if a version is older than the [`OLDEST_RELEASE`].
pub(crate) fn is_outdated(version: &str) -> bool {
    is_before(version, OLDEST_RELEASE)
}

/// Returns the highest level that a version is sure to understand, unless it [is outdated](is_outdated).
pub(crate) fn level_of(version: &str) -> Level {
    if is_before(version, LEVEL_4_RELEASE) { Level::THREE } else { Level::FOUR }
}

/// Returns true if a version is older than a release. Anything unreadable is taken for a later one.
fn is_before(version: &str, release: [u64; 3]) -> bool {
    let numbers: Result<Vec<u64>, _> = version.split('.').map(str::parse).collect();
    numbers.is_ok_and(|numbers| numbers[..] < release[..])
}

/// The hellos of the reachable peers, and what this member says about itself in its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Versions {
    peers: BTreeMap<PeerId, Hello>,
    /// True if this member says that it is [`HEADLESS`]: no person sits at it.
    pub(crate) is_headless: bool,
    /// True if this member says that it is an [`OBSERVER`]: it does not want to count towards the quorum of a group
    /// with a fixed number of voters.
    pub(crate) is_observer: bool,
    /// True if this member says that it [`JOINS_ONLY`].
    pub(crate) joins_only: bool,
    /// What this member says about its seat among fixed voters.
    pub(super) seat_wish: Option<SeatWish>,
}

impl Versions {
    /// Sends a peer this member's hello.
    pub(super) fn greet(&self, peer: PeerId, outbox: &mut Outbox) {
        // The peer's hello may have been lost, and this bit asks for another.
        let unanswered = if self.has_hello(peer) { 0 } else { UNANSWERED };
        let headless = if self.is_headless { HEADLESS } else { 0 };
        let observer = if self.is_observer { OBSERVER } else { 0 };
        let joins_only = if self.joins_only { JOINS_ONLY } else { 0 };
        let seat_wish = self.seat_wish.map_or(0, SeatWish::bit);
        let features = FEATURES | unanswered | headless | observer | joins_only | seat_wish;
        let hello = Hello { version: VERSION.into(), features };
        outbox.send(peer, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Greets a peer again if its hello has not arrived. A full queue may have lost it.
    pub(crate) fn remind(&self, peer: PeerId, outbox: &mut Outbox) {
        if !self.has_hello(peer) {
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

    pub(crate) fn has_hello(&self, peer: PeerId) -> bool {
        self.peers.contains_key(&peer)
    }

    /// Returns the version of a reachable peer, once its hello has arrived.
    pub(crate) fn of(&self, peer: PeerId) -> Option<&str> {
        self.peers.get(&peer).map(|hello| hello.version.as_str())
    }

    /// Returns the highest level that a reachable peer understands, once its hello has arrived.
    pub(crate) fn understood_by(&self, peer: PeerId) -> Option<Level> {
        self.of(peer).map(level_of)
    }

    /// Returns true if a peer's hello has arrived, and has the bit of a role.
    pub(crate) fn has_role(&self, peer: PeerId, role: u64) -> bool {
        self.peers.get(&peer).is_some_and(|hello| hello.features & role != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_before_the_oldest_one_are_outdated() {
        assert!(["0.1.1", "0.1.5", "0.0.9"].into_iter().all(is_outdated));
        assert!(!["0.1.6", "0.1.10", VERSION, "1.0.0", "0.3.0-beta.1"].into_iter().any(is_outdated));
    }
}
