//! The members, the reachable ones among them, and the time since which they are reachable or lost.
//!
//! The leader adapts the set of voters to the members that come and go, but must not do so at every hiccup of a link.
//! So this module works out when a lost voter is due to be removed, and when a reachable member has been steady for
//! long enough to vote. The reason for a loss matters: a peer that has said good-bye is certainly gone, whereas a
//! silent one may be back in a moment.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::log::entry::Peer;
use crate::log::limits::{GONE_TIMEOUT, SILENT_TIMEOUT, SILENT_TIMEOUT_OF_TWO, STEADY, STEADY_OF_FEW};

/// The most lost peers on record, beside members. Strangers may come and go for weeks.
const MAX_LOST: usize = 4_096;

/// The reasons why a peer is no longer reachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Loss {
    /// The peer does not answer.
    Silent,
    /// The peer's process is known to have ended.
    Gone,
    /// The peer said good-bye.
    Left,
}

/// A request to give a voter's seat to a spare: see [`Log::swap_seat`](crate::Log::swap_seat).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Swap<P> {
    /// The member that gives up its seat.
    pub voter: P,
    /// The member that takes it.
    pub spare: P,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Members<P> {
    /// The members, the highest-ranked first.
    ranked: Vec<P>,
    reachable: BTreeMap<P, Instant>,
    lost: BTreeMap<P, (Instant, Loss)>,
    /// The reachable members that are about to leave.
    leaving: BTreeSet<P>,
    /// The last time at which a peer became reachable or was lost.
    changed_at: Instant,
}

impl<P: Peer> Members<P> {
    pub(crate) fn new(now: Instant) -> Self {
        let reachable = BTreeMap::new();
        let lost = BTreeMap::new();
        Self { ranked: Vec::new(), reachable, lost, leaving: BTreeSet::new(), changed_at: now }
    }

    /// Sets the ranked members. A lost voter that is no member any more keeps its record until it is no voter either.
    pub(crate) fn rank(&mut self, ranked: &[P], voters: &BTreeSet<P>) {
        self.ranked = ranked.to_vec();
        self.lost.retain(|peer, _| ranked.contains(peer) || voters.contains(peer));
    }

    pub(crate) fn reach(&mut self, peer: P, now: Instant) {
        if let Entry::Vacant(vacant) = self.reachable.entry(peer) {
            vacant.insert(now);
            self.changed_at = now;
        }
        self.lost.remove(&peer);
    }

    pub(crate) fn lose(&mut self, peer: P, loss: Loss, now: Instant) {
        if self.reachable.remove(&peer).is_some() {
            self.changed_at = now;
        }
        self.leaving.remove(&peer);
        if self.lost.len() >= MAX_LOST && !self.ranked.contains(&peer) {
            // Without a record, a voter counts as silent.
            return;
        }
        let lost = self.lost.entry(peer).or_insert((now, loss));
        if lost.1 < loss {
            *lost = (now, loss);
        }
    }

    /// Notes that a reachable peer wants to leave. Returns true if that is news.
    pub(crate) fn leave(&mut self, peer: P) -> bool {
        self.is_reachable(peer) && self.leaving.insert(peer)
    }

    pub(crate) fn is_leaving(&self, peer: P) -> bool {
        self.leaving.contains(&peer)
    }

    pub(crate) fn is_reachable(&self, peer: P) -> bool {
        self.reachable.contains_key(&peer)
    }

    /// Returns true if a peer is unreachable and its process is not known to have ended.
    pub(crate) fn may_come(&self, peer: P) -> bool {
        !self.is_reachable(peer) && self.lost.get(&peer).is_none_or(|(_, loss)| *loss == Loss::Silent)
    }

    pub(crate) fn reachable(&self) -> impl Iterator<Item = P> {
        self.reachable.keys().copied()
    }

    pub(crate) fn changed_at(&self) -> Instant {
        self.changed_at
    }

    pub(crate) fn ranked(&self) -> &[P] {
        &self.ranked
    }

    /// Returns the time at which to remove an unreachable voter, or `None` while it is reachable.
    pub(crate) fn remove_at(&self, voter: P, voters: usize, start: Instant) -> Option<Instant> {
        if self.is_reachable(voter) {
            return None;
        }
        let silent = if voters <= 2 { SILENT_TIMEOUT_OF_TWO } else { SILENT_TIMEOUT };
        // A voter that this peer never met counts as silent since `start`.
        let (since, loss) = self.lost.get(&voter).copied().unwrap_or((start, Loss::Silent));
        Some(match loss {
            Loss::Left => since,
            Loss::Gone => since + GONE_TIMEOUT,
            Loss::Silent => since.max(start) + silent,
        })
    }

    /// Returns the time at which a reachable member has been steady for long enough to become a voter.
    pub(crate) fn add_at(&self, member: P, voters: usize) -> Option<Instant> {
        let steady: Duration = if voters < 3 { STEADY_OF_FEW } else { STEADY };
        Some(*self.reachable.get(&member)? + steady)
    }

    /// Returns `voters` in the order of their ranks, the highest first and those without a rank last.
    pub(crate) fn in_rank(&self, voters: &[P]) -> Vec<P> {
        let ranked = self.ranked.iter().copied().filter(|peer| voters.contains(peer));
        let others = voters.iter().copied().filter(|peer| !self.ranked.contains(peer));
        ranked.chain(others).collect()
    }
}
