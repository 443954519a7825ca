//! Moves periodic gossip onto the leader's heartbeats, for which every member wakes anyway.

use std::time::{Duration, Instant};

/// Gossip runs once a second. Heartbeats that are further apart than this would move it too far.
const MAX_INTERVAL: Duration = Duration::from_millis(600);

/// The time of the last heartbeat that this member sent or received.
#[derive(Clone, Debug, Default)]
pub(super) struct Rhythm(Option<Instant>);

impl Rhythm {
    /// Notes a heartbeat, and returns a function that rounds a deadline to it or to the next one, if either is nearest.
    /// The latter gets some slack, so that its timer fires only if that heartbeat is missing.
    pub(super) fn handle_heartbeat(&mut self, now: Instant) -> impl Fn(Instant) -> Instant + Copy + use<> {
        let interval = self.0.replace(now).map(|last| now - last).filter(|interval| *interval <= MAX_INTERVAL);
        move |due| match interval {
            Some(interval) if due <= now + interval / 2 => due.min(now),
            Some(interval) => due.max(now + interval * 9 / 8),
            None => due,
        }
    }
}
