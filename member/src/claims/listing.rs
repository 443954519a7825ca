//! A request for the runs on record. It waits until this member has all that was confirmed anywhere.

use std::time::{Duration, Instant};

use group::{Group, Now};

use super::misses::Misses;
use crate::verdict::RunList;

/// The wait for a quorum, after which a stale list is better than none.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(super) struct Listing {
    barrier: u64,
    /// The index of that barrier, once it has passed.
    index: Option<u64>,
    pub(super) deadline: Instant,
}

impl Listing {
    pub(super) fn begin(group: &mut Group, now: Now) -> Self {
        Self { barrier: group.request_barrier(now), index: None, deadline: now.instant + TIMEOUT }
    }

    pub(super) fn poll(&mut self, misses: &Misses, group: &Group, now: Now) -> Option<RunList> {
        let passed = group.barrier().filter(|(number, _)| self.barrier <= *number);
        self.index = self.index.or(passed.map(|(_, index)| index));
        let is_current = self.index.is_some_and(|index| index <= group.confirmed());
        (is_current || self.deadline <= now.instant).then(|| RunList {
            runs: group.runs(|_| true),
            is_current,
            missed: misses.list(group, now),
        })
    }
}
