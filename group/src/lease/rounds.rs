//! Counts the answers to a leader's heartbeats, and works out how long its lease lasts.
//!
//! A majority of the voters must keep renewing the lease (`leasing.rs` has the whole argument). The leader numbers its
//! heartbeats, and each is called a *round*. A voter *grants* a round by answering it, which says that it has not yet
//! promised to follow another leader. A round is *carried* once a majority has granted it.
//!
//! Suppose that the lease is 5 s long, and that host a, one of three voters, sends round 7 at 12:00:00. If b's answer
//! arrives at 12:00:02, the round is carried, and the lease lasts until 12:00:05. It counts from the sending, because b
//! may have promised a successor right after it answered, and the successor's wait of 5 s may have begun then.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::ledger::Ledger;

/// The rounds of one leader under one ballot.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Rounds {
    /// The number of the last round that was begun. The first has the number 1.
    pub(super) last: u64,
    /// The number of the latest round that is carried.
    pub(super) carried: u64,
    /// The later rounds that can still give a lease, the oldest first.
    open: VecDeque<OpenRound>,
    /// The latest round that each voter has granted.
    granted: BTreeMap<PeerId, u64>,
    /// The time at which the last round was sent.
    pub(super) sent_at: Option<Instant>,
    /// The end of the lease that the carried rounds give.
    pub(super) until: Option<Instant>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct OpenRound {
    number: u64,
    /// The end of the lease if this round is carried.
    until: Instant,
}

impl Rounds {
    /// Begins the next round, for a lease of this `length`. The leader itself grants it at once.
    pub(super) fn begin(&mut self, length: Duration, voters: &[PeerId], log: &impl Ledger, now: Instant) {
        self.last += 1;
        self.sent_at = Some(now);
        // Without this, the queue would grow for as long as the leader is cut off.
        self.open.retain(|round| now < round.until);
        self.open.push_back(OpenRound { number: self.last, until: now + length });
        // The voters can change while one ballot lasts, and the answers of former ones count for nothing.
        self.granted.retain(|peer, _| voters.contains(peer));
        self.grant(log.me(), self.last, log);
    }

    /// Counts a voter's grant, and extends the lease by the latest round that is carried. The caller has checked that
    /// the grant is for this ballot, and for a round that has begun.
    pub(super) fn grant(&mut self, voter: PeerId, round: u64, log: &impl Ledger) {
        // An answer that arrives late takes nothing back.
        let granted = self.granted.entry(voter).or_default();
        *granted = round.max(*granted);

        // A grant also counts for all earlier rounds, since it was given after those were sent. While the voters are
        // being changed, the log demands a majority of each set that could establish a successor.
        for &candidate in self.granted.values() {
            let has_granted = |voter| self.granted.get(&voter).is_some_and(|latest| candidate <= *latest);
            if self.carried < candidate && log.has_majorities(has_granted) {
                self.carried = candidate;
            }
        }
        while let Some(oldest) = self.open.front()
            && oldest.number <= self.carried
        {
            self.until = Some(oldest.until);
            self.open.pop_front();
        }
    }
}
