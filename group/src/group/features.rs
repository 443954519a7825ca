//! The methods of [`Group`] that tell which version a peer runs, and which role it has.
//!
//! Each member begins a contact with a hello, which has its version and a bit for each role.

use overlay::PeerId;

use super::Group;
use super::layers::VERSION;
use crate::envelope::HEADLESS;
use crate::service::Foreigner;

impl Group {
    /// Returns true for this peer and the reachable ones.
    pub fn is_in_reach(&self, peer: PeerId) -> bool {
        peer == self.me().id || self.engine.members.peers().reaches(peer)
    }

    /// Returns true once a reachable peer's hello has arrived. Only then do the layers above greet it.
    pub fn has_hello_of(&self, peer: PeerId) -> bool {
        self.engine.layers.versions.has_hello(peer)
    }

    /// Returns true if this peer, or a reachable one, has [announced](Self::announce_headless) that no person sits at
    /// it.
    pub fn is_headless(&self, peer: PeerId) -> bool {
        let versions = &self.engine.layers.versions;
        if peer == self.me().id { versions.is_headless } else { versions.has_role(peer, HEADLESS) }
    }

    /// Returns true if this peer or a reachable one is an [observer](crate::service::Service::is_observer), which keeps
    /// the history of a group with fixed voters but never becomes a voter, one of the members that confirm its entries.
    /// A member that is still a voter does not count as one.
    pub fn is_observer(&self, peer: PeerId) -> bool {
        self.engine.is_observer(peer)
    }

    /// Returns true if anybody reads the private messages to this member: see [`set_attended`](Self::set_attended).
    pub fn is_attended(&self) -> bool {
        self.engine.direct.is_attended()
    }

    /// Returns true if a reachable peer has said that it runs version 0.1.6.
    pub fn runs_previous_release(&self, peer: PeerId) -> bool {
        self.engine.is_known_as_older(peer)
    }

    /// Returns the peers in reach that are refused because their release is too old.
    pub fn outdated_peers(&self) -> impl Iterator<Item = &Foreigner> {
        self.engine.gate.outdated()
    }

    /// Returns the version that this peer runs, or a reachable one whose hello has arrived.
    pub fn version_of(&self, peer: PeerId) -> Option<&str> {
        if peer == self.me().id { Some(VERSION) } else { self.engine.layers.versions.of(peer) }
    }
}
