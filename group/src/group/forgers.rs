//! Warns the operator of *forgers*: peers that have sent something in the name of another.
//!
//! The id of a message derives from its author's id, so every member can tell if c sends a message that claims to be
//! Ben's. Other parts drop such a message, and report c here. A faulty peer may send thousands, so this module
//! remembers whom it has warned of, and logs one warning for each.

use std::collections::BTreeSet;

use overlay::PeerId;
use tracing::warn;

use super::peers::Peers;

/// The reachable peers of which this peer has warned.
#[derive(Clone, Debug, Default)]
pub(super) struct Forgers {
    pub(super) known: BTreeSet<PeerId>,
}

impl Forgers {
    /// Warns of a peer, unless that has happened since it became reachable.
    pub(super) fn report(&mut self, peer: PeerId, peers: &Peers) {
        let is_new = self.known.insert(peer);
        if is_new {
            warn!(by = %peers.name_of(peer), "ignored what this member sent in the name of another");
        }
    }

    /// Forgets a peer, so that the set never outgrows the reachable peers. If it forges again later, it is reported
    /// again.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.known.remove(&peer);
    }
}
