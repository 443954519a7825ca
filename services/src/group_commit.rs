//! When the waiting writes to a state machine or the keyspace are appended.
//!
//! Concurrent writers get their answers together, but come back one by one. If the first began a round at once, each
//! round would have a fraction of them, and a round costs every voter a commit. So writes wait, for a moment at most,
//! until as many have gathered as were under way during the last round. A single writer never waits.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::MessageId;

/// The longest time for which a write waits for others.
const MAX_WAIT: Duration = Duration::from_millis(2);

/// The number of writes that wait for no others. Beyond it, overlapping rounds gain more than fuller ones.
const FULL_BATCH: usize = 64;

#[derive(Clone, Debug, Default)]
pub(crate) struct GroupCommit {
    /// The latest unconfirmed writes, at most a full batch of them.
    sent: VecDeque<MessageId>,
    /// The most writes that were waiting or unconfirmed at once, since the last batch.
    expected: usize,
    due: Option<Instant>,
}

/// The writes that have yet to be appended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Waiting {
    pub(crate) count: usize,
    /// The time at which the oldest of them came.
    pub(crate) since: Instant,
}

impl GroupCommit {
    /// Returns true if the `waiting` writes should go on.
    pub(crate) fn is_due(&mut self, waiting: Waiting, is_confirmed: impl Fn(MessageId) -> bool, now: Instant) -> bool {
        self.sent.drain(..self.sent.partition_point(|id| is_confirmed(*id)));
        self.expected = self.expected.max(self.sent.len() + waiting.count).min(FULL_BATCH);
        self.due = Some(waiting.since + MAX_WAIT).filter(|due| now < *due && waiting.count < self.expected);
        self.due.is_none()
    }

    pub(crate) fn handle_sent(&mut self, id: MessageId) {
        if self.sent.len() == FULL_BATCH {
            self.sent.pop_front();
        }
        self.sent.push_back(id);
        self.expected = self.sent.len();
    }

    /// Returns the end of the wait, which matters only while there are writes.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }
}
