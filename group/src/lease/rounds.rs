//! The numbered heartbeats of one leader, and the voters' answers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::ledger::Ledger;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Rounds {
    pub(super) last: u64,
    /// The latest round that majorities have answered.
    pub(super) carried: u64,
    /// The later rounds that can still give a lease, each with the end of that.
    open: VecDeque<(u64, Instant)>,
    granted: BTreeMap<PeerId, u64>,
    /// The voters that have answered a renewal, and so are not of version 0.1.0.
    pub(super) current: BTreeSet<PeerId>,
    pub(super) sent_at: Option<Instant>,
    /// The end of the lease that the answers give.
    pub(super) until: Option<Instant>,
}

impl Rounds {
    /// Begins the next round, which this member answers at once.
    pub(super) fn begin(&mut self, length: Duration, voters: &[PeerId], log: &impl Ledger, now: Instant) {
        (self.last, self.sent_at) = (self.last + 1, Some(now));
        self.open.retain(|(_, until)| now < *until);
        self.open.push_back((self.last, now + length));
        self.granted.retain(|peer, _| voters.contains(peer));
        self.current.retain(|peer| voters.contains(peer));
        self.grant(log.me(), self.last, log);
    }

    /// Counts a voter's answer, and extends the lease by the latest round that has its majorities.
    pub(super) fn grant(&mut self, voter: PeerId, round: u64, log: &impl Ledger) {
        let granted = self.granted.entry(voter).or_default();
        *granted = round.max(*granted);
        let is_carried = |round: &&u64| log.has_majorities(|voter| self.granted.get(&voter) >= Some(round));
        let carried = self.granted.values().filter(|round| self.carried < **round).filter(is_carried).max();
        self.carried = carried.copied().unwrap_or(self.carried);
        while let Some((_, until)) = self.open.front().copied().filter(|(round, _)| *round <= self.carried) {
            self.until = Some(until);
            self.open.pop_front();
        }
    }
}
