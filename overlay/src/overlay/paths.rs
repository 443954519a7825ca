//! The paths from this peer to all others that it can reach.
//!
//! If host a has no link to c, but both have one to b, then c is reachable, and b relays a's messages to it. Each peer
//! on the way decides the next step by itself, so only the first step of a path is kept. Peers appear here by their
//! numbers in the [`Table`] of link states.

use std::collections::BTreeMap;

use fixedbitset::FixedBitSet;

use super::table::{ME, Table};

/// The first step of the shortest path to each reachable peer.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Paths {
    /// The peers with an edge to this one.
    direct: FixedBitSet,
    /// The other reachable peers, each with the neighbour that relays to it.
    relayed: BTreeMap<usize, usize>,
    /// All reachable peers.
    reached: FixedBitSet,
}

impl Paths {
    /// Finds the paths by breadth-first search. The lowest first id breaks ties. A full mesh needs no search.
    /// No relayed path leads to or through the `excluded` peers.
    pub(super) fn find(table: &Table, excluded: &FixedBitSet) -> Self {
        let direct = table.edges(ME).clone();
        let mut rest = table.live().clone();
        rest.difference_with(&direct);
        rest.difference_with(excluded);
        rest.remove(ME);
        let mut relayed = BTreeMap::new();
        let mut frontier: Vec<(usize, usize)> = direct.ones().map(|number| (number, number)).collect();
        while !rest.is_clear() && !frontier.is_empty() {
            frontier.sort_unstable_by_key(|(_, through)| table.id(*through));
            let mut next = Vec::new();
            for (number, through) in frontier {
                let mut found = table.edges(number).clone();
                found.intersect_with(&rest);
                for further in found.ones() {
                    relayed.insert(further, through);
                    next.push((further, through));
                }
                rest.difference_with(&found);
            }
            frontier = next;
        }
        let mut reached = direct.clone();
        relayed.keys().for_each(|number| reached.grow_and_insert(*number));
        Self { direct, relayed, reached }
    }

    /// Returns the neighbour that relays to a peer, or the peer itself if it has an edge to this one.
    pub(super) fn first_step(&self, number: usize) -> Option<usize> {
        if self.direct.contains(number) { Some(number) } else { self.relayed.get(&number).copied() }
    }

    pub(super) fn is_direct(&self, number: usize) -> bool {
        self.direct.contains(number)
    }

    pub(super) fn reaches(&self, number: usize) -> bool {
        self.reached.contains(number)
    }

    /// Returns all reachable peers.
    pub(super) fn reached(&self) -> &FixedBitSet {
        &self.reached
    }

    /// Forgets a peer that has ended, until the next search finds it again.
    pub(super) fn forget(&mut self, number: usize) {
        if self.reached.contains(number) {
            self.reached.remove(number);
            if self.relayed.remove(&number).is_none() {
                self.direct.remove(number);
            }
        }
    }
}
