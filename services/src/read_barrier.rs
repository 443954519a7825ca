//! The proof that a member is current: it has all that was confirmed anywhere when it was asked.
//!
//! A member's log may lag without its knowing. Before it lists the runs of once-keys, for example, it therefore has a
//! quorum vouch for the confirmed index, and waits until its own log has reached that. This is Raft's read index, with
//! a deadline.

use std::time::{Duration, Instant};

use group::{Group, Now};

/// One wait until this member has all that was confirmed when the wait began.
#[derive(Clone, Debug)]
pub struct ReadBarrier {
    barrier: u64,
    /// The index of that barrier, once it has passed.
    index: Option<u64>,
    /// The time at which the wait fails. The owner must poll then.
    pub deadline: Instant,
}

impl ReadBarrier {
    /// Asks the group for a barrier, and begins a wait that lasts for `limit` at most.
    pub fn begin(limit: Duration, group: &mut Group, now: Now) -> Self {
        Self { barrier: group.request_barrier(now), index: None, deadline: now.instant + limit }
    }

    /// Returns the verdict once there is one: the index that a quorum has vouched for, if the member got there in time.
    pub fn poll(&mut self, group: &Group, now: Instant) -> Option<Option<u64>> {
        let passed = group.barrier().filter(|(number, _)| self.barrier <= *number);
        self.index = self.index.or(passed.map(|(_, index)| index));
        let reached = self.index.filter(|index| *index <= group.confirmed());
        (reached.is_some() || self.deadline <= now).then_some(reached)
    }
}
