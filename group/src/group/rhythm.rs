//! Moves periodic gossip onto the leader's heartbeats, for which every member wakes anyway.
//!
//! What an idle member costs depends mostly on how often it wakes (decision 29 in `docs/decisions`). Once a second it
//! gossips: it compares its messages and its list of members with a peer's. Suppose that heartbeats come every 250 ms,
//! and b has just received one. If its gossip is due in 100 ms, b does it at once. If it is due in 200 ms, b puts it
//! off until the next heartbeat. Either way, the gossip needs no wake-up of its own.

use std::time::{Duration, Instant};

/// Gossip runs once a second. Heartbeats that are further apart than this would move it too far.
const MAX_INTERVAL: Duration = Duration::from_millis(600);

/// The pace of the leader's heartbeats, as this member sees it.
#[derive(Clone, Debug, Default)]
pub(super) struct Rhythm {
    /// The time of the last heartbeat that this member sent or received.
    last_heartbeat: Option<Instant>,
}

impl Rhythm {
    /// Notes a heartbeat, and returns a function that moves a deadline to this heartbeat or the next, whichever is
    /// nearer. A deadline well after the next heartbeat stays as it is.
    pub(super) fn handle_heartbeat(&mut self, now: Instant) -> impl Fn(Instant) -> Instant + Copy + use<> {
        // The next heartbeat is expected after the same interval as the last one.
        let previous = self.last_heartbeat.replace(now);
        let interval = previous.map(|previous| now - previous).filter(|interval| *interval <= MAX_INTERVAL);
        move |due| match interval {
            Some(interval) if due <= now + interval / 2 => due.min(now),
            // The extra eighth lets the next heartbeat arrive first, and pull the deadline to itself. So the timer
            // fires only if that heartbeat is late or missing.
            Some(interval) => due.max(now + interval * 9 / 8),
            None => due,
        }
    }
}
