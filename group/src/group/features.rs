//! What each peer has said of itself in its hello: its version, and its role.

use overlay::PeerId;

use super::Group;
use super::layers::VERSION;
use crate::envelope::{HEADLESS, IDENTITIES, PEOPLE};

impl Group {
    /// Returns true for a reachable peer of version 0.1.1 or before, which lacks removal by id and the chat's later facts.
    pub fn predates_identities(&self, peer: PeerId) -> bool {
        self.lacks(peer, IDENTITIES)
    }

    /// Returns true for a reachable peer of version 0.1.2 or before, which takes an account for a plain guest.
    pub fn predates_accounts(&self, peer: PeerId) -> bool {
        self.lacks(peer, PEOPLE)
    }

    /// Returns true if this peer, or a reachable one, has [announced](Self::announce_headless) that no person sits at it.
    pub fn is_headless(&self, peer: PeerId) -> bool {
        let versions = &self.engine.layers.versions;
        if peer == self.me().id { versions.is_headless } else { versions.supports(peer, HEADLESS) }
    }

    /// Returns true if this peer or a reachable one is an [observer](crate::service::Service::is_observer) among fixed
    /// voters. A member that already has a seat is not.
    pub fn is_observer(&self, peer: PeerId) -> bool {
        self.engine.is_observer(peer)
    }

    /// Returns the version that this peer or a reachable one runs.
    pub fn version_of(&self, peer: PeerId) -> Option<&str> {
        let theirs = || self.engine.members.peers().reaches(peer).then(|| self.engine.layers.versions.of(peer));
        if peer == self.me().id { Some(VERSION) } else { theirs() }
    }

    pub(super) fn lacks(&self, peer: PeerId, feature: u64) -> bool {
        self.engine.members.peers().reaches(peer) && !self.engine.layers.versions.supports(peer, feature)
    }
}
