//! The time, as the parts of a log count it.
//!
//! The log reads no clock: each input brings the time. Its parts get that time together with the intervals from which
//! they compute deadlines, such as when to repeat a request that has no answer.

use std::time::{Duration, Instant};

/// The time of the last input, and the interval of heartbeats. Most deadlines are a few heartbeats away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Clock {
    pub(crate) now: Instant,
    pub(crate) heartbeat: Duration,
    /// The time that an answer may take: four heartbeats, or more over slow links.
    pub(crate) timeout: Duration,
}

impl Clock {
    /// Returns what slow links add to the timeout.
    pub(crate) fn slack(self) -> Duration {
        self.timeout.saturating_sub(4 * self.heartbeat)
    }
}
