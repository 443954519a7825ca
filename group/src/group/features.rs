//! The methods of [`Group`] that tell which version a peer runs, and which role it has.
//!
//! Members are upgraded one at a time, so old and new ones share a group. Each begins a contact with a *hello*, which
//! has its version and a bit for each feature and role. For example, before Ana's member asks the leader to remove
//! somebody by id, it calls [`Group::predates_identities`], because an old leader would not understand the request.
//!
//! Version 0.1.0 sends no hello, so a reachable peer counts as that version, without any feature, until its hello
//! arrives. The module `peer_view` has more questions of this kind.

use overlay::PeerId;

use super::Group;
use super::layers::VERSION;
use crate::envelope::{HEADLESS, IDENTITIES, PEOPLE};

impl Group {
    /// Returns true for a reachable peer of version 0.1.1 or before, which lacks removal by id and the chat's later
    /// kinds of *facts*, the changes that members pass to each other outside the replicated log.
    pub fn predates_identities(&self, peer: PeerId) -> bool {
        self.lacks(peer, IDENTITIES)
    }

    /// Returns true for a reachable peer of version 0.1.2 or before, which takes an account (a lasting identity for
    /// somebody who chats in a browser) for a plain guest, who has none.
    pub fn predates_accounts(&self, peer: PeerId) -> bool {
        self.lacks(peer, PEOPLE)
    }

    /// Returns true if this peer, or a reachable one, has [announced](Self::announce_headless) that no person sits at
    /// it.
    pub fn is_headless(&self, peer: PeerId) -> bool {
        let versions = &self.engine.layers.versions;
        if peer == self.me().id { versions.is_headless } else { versions.supports(peer, HEADLESS) }
    }

    /// Returns true if this peer or a reachable one is an [observer](crate::service::Service::is_observer), which keeps
    /// the history of a group with fixed voters but never becomes a voter, one of the members that confirm its entries.
    /// A member that is still a voter does not count as one.
    pub fn is_observer(&self, peer: PeerId) -> bool {
        self.engine.is_observer(peer)
    }

    /// Returns the version that this peer or a reachable one runs.
    pub fn version_of(&self, peer: PeerId) -> Option<&str> {
        if peer == self.me().id {
            Some(VERSION)
        } else if self.engine.members.peers().reaches(peer) {
            Some(self.engine.layers.versions.of(peer))
        } else {
            None
        }
    }

    /// Returns true if a peer is reachable and has not announced a feature. Of an unreachable peer nothing is known.
    pub(super) fn lacks(&self, peer: PeerId, feature: u64) -> bool {
        self.engine.members.peers().reaches(peer) && !self.engine.layers.versions.supports(peer, feature)
    }
}
