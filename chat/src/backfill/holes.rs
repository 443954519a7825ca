//! What a member's history lacks at present, so that a read can say so, or wait for it.
//!
//! A host that has just joined may have the messages from #91 on, and still be fetching #1 to #90. A read at that
//! moment must not pass its result off as complete. `Holes` combines such gaps before the log with what the log itself
//! has yet to catch up on.

use std::time::Instant;

use group::{Group, Hole, Name};
use history::Gaps;

use super::Backfill;

/// The confirmed messages that a member lacks, and expects to get.
#[derive(Clone, Copy, Debug)]
pub struct Holes<'a> {
    backfill: &'a Backfill,
    group: &'a Group,
}

impl Backfill {
    /// Returns what this member is yet to fetch.
    pub fn holes<'a>(&'a self, group: &'a Group) -> Holes<'a> {
        Holes { backfill: self, group }
    }
}

impl Holes<'_> {
    /// Returns the gaps before the log that other members can fill, and the hole in a log that is catching up.
    pub fn all(self, now: Instant) -> Vec<Hole> {
        let gaps = self.backfill();
        let before_log = gaps.ranges().iter().map(|gap| Hole { start: gap.start, end: Some(gap.end) });
        before_log.chain(self.group.hole(now)).collect()
    }

    /// Returns true while a read has reason to wait, because a member in reach can fill one of them.
    pub fn are_filling(self) -> bool {
        self.group.is_filling_hole() || !self.backfill().is_empty()
    }

    /// Returns the indexes before the log that are yet to be fetched.
    pub fn backfill(self) -> Gaps {
        self.backfill.expected(self.group)
    }

    /// Returns the members that have offered some of those, in alphabetical order.
    pub fn holders(self) -> Vec<Name> {
        let holders = self.backfill.holders(self.group).into_iter();
        let mut names: Vec<Name> = holders.map(|peer| self.group.name_of(peer)).collect();
        names.sort();
        names
    }
}
