//! The proof that a member is current: it has all that was confirmed anywhere when it was asked.

use std::time::{Duration, Instant};

use group::{Group, Now};

use crate::backfill::Backfill;

#[derive(Clone, Debug)]
pub(crate) struct ReadBarrier {
    barrier: u64,
    /// The index of that barrier, once it has passed.
    index: Option<u64>,
    pub(crate) deadline: Instant,
}

impl ReadBarrier {
    pub(crate) fn begin(limit: Duration, group: &mut Group, now: Now) -> Self {
        Self { barrier: group.request_barrier(now), index: None, deadline: now.instant + limit }
    }

    /// Returns the verdict once there is one: the index that a quorum has vouched for, if the member got there in time.
    pub(crate) fn poll(&mut self, group: &Group, now: Instant) -> Option<Option<u64>> {
        let passed = group.barrier().filter(|(number, _)| self.barrier <= *number);
        self.index = self.index.or(passed.map(|(_, index)| index));
        let reached = self.index.filter(|index| *index <= group.confirmed());
        (reached.is_some() || self.deadline <= now).then_some(reached)
    }

    /// Does the same, but the member must also have the older messages that the others offer.
    pub(crate) fn poll_whole(&mut self, backfill: &Backfill, group: &Group, now: Instant) -> Option<Option<u64>> {
        let verdict = self.poll(group, now)?;
        if backfill.expected(group).is_empty() {
            return Some(verdict);
        }
        if self.deadline <= now { Some(None) } else { None }
    }
}
