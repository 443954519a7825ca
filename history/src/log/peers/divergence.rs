//! The peers that have decided other entries in this peer's history, against invariant 1.
//!
//! That takes a voter which has lost its votes unnoticed. Either side may hold acknowledged writes, so the log only keeps
//! the two apart, and a person chooses.
//!
//! Invariant 1 says that any two members of a history agree on every index that both have decided. This log
//! disregards the promises of a peer that is listed here, and fetches nothing from it. That lasts until their hashes
//! agree, either moves to another history, or the peer is gone and has no vote.

use std::collections::BTreeMap;

use crate::{HistoryId, Peer};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Divergence<P> {
    history: Option<HistoryId<P>>,
    /// The least index at which each peer's running hash was seen to differ.
    peers: BTreeMap<P, u64>,
}

impl<P: Peer> Divergence<P> {
    pub(super) fn new() -> Self {
        Self { history: None, peers: BTreeMap::new() }
    }

    /// Returns true if the peer was not known to differ.
    pub(super) fn note_difference(&mut self, peer: P, index: u64, history: Option<HistoryId<P>>) -> bool {
        self.history = history;
        let least = self.peers.get(&peer).map_or(index, |known| index.min(*known));
        self.peers.insert(peer, least).is_none()
    }

    /// Notes that a peer has the same running hash at an index. Returns true if that ends a divergence.
    pub(crate) fn note_agreement(&mut self, peer: P, index: u64) -> bool {
        self.peers.get(&peer).is_some_and(|differed| *differed <= index) && self.peers.remove(&peer).is_some()
    }

    /// Forgets the peers that no longer matter, and all of them once this peer is in another history.
    pub(super) fn retain(&mut self, history: Option<HistoryId<P>>, matters: impl Fn(P) -> bool) {
        self.peers.retain(|peer, _| self.history == history && matters(*peer));
    }

    pub(crate) fn has(&self, peer: P) -> bool {
        self.peers.contains_key(&peer)
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = P> {
        self.peers.keys().copied()
    }
}
