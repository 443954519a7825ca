//! Back-pressure (pure): when the driver reads the mesh, and when it takes messages.

use std::time::{Duration, Instant};

/// The patience with one reader of events. The driver does not read the mesh while the reader is behind, so that the
/// reader misses nothing of a flood. But a reader that hangs must not end the member's links.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Patience {
    /// The time since which the reader is behind.
    behind_since: Option<Instant>,
    is_over: bool,
}

impl Patience {
    /// Returns true if the driver waits for the reader, which it does for `limit` at most. `is_full` is true while too
    /// many events wait for the reader.
    pub(super) fn waits(&mut self, is_full: bool, limit: Duration, now: Instant) -> bool {
        self.behind_since = is_full.then(|| self.behind_since.unwrap_or(now));
        self.is_over = self.behind_since.is_some_and(|since| now.saturating_duration_since(since) >= limit);
        is_full && !self.is_over
    }

    /// Returns the beginning of the present wait.
    pub(super) fn waits_since(&self) -> Option<Instant> {
        self.behind_since.filter(|_| !self.is_over)
    }
}

/// The state of everything that a new message needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    /// True while the queue of some link is full.
    pub(super) is_congested: bool,
    /// True if the backlog of unconfirmed messages has room.
    pub(super) has_backlog: bool,
    pub(super) has_quorum: bool,
}

impl Room {
    /// Returns true if the driver takes messages. Without a quorum it takes them although the backlog is full. The group
    /// refuses them then, since nobody knows how long they would wait.
    pub(super) fn takes_messages(self) -> bool {
        !self.is_congested && (self.has_backlog || !self.has_quorum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_is_behind_holds_up_the_mesh_but_not_for_long() {
        let (start, limit) = (Instant::now(), Duration::from_millis(200));
        let mut patience = Patience::default();
        assert!(!patience.waits(false, limit, start) && patience.waits_since().is_none());
        assert!(patience.waits(true, limit, start) && patience.waits(true, limit, start + limit / 2));
        assert_eq!(patience.waits_since(), Some(start));
        assert!(!patience.waits(true, limit, start + limit) && patience.waits_since().is_none());
        assert!(!patience.waits(false, limit, start + limit));
        assert!(patience.waits(true, limit, start + limit), "a new wait begins");
    }

    #[test]
    fn messages_wait_for_links_and_for_a_quorum_that_confirms_others() {
        let takes =
            |is_congested, has_backlog, has_quorum| Room { is_congested, has_backlog, has_quorum }.takes_messages();
        assert!(takes(false, true, true) && takes(false, false, false));
        assert!(!takes(true, true, true) && !takes(false, false, true) && !takes(true, false, false));
    }
}
