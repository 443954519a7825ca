//! Decides when the driver stops taking input, so that a fast sender waits for a slow receiver.
//!
//! Suppose that Ana's program says messages faster than Ben's program takes its events. Ben's queue of events is
//! bounded, and would discard the oldest. So Ben's driver stops reading its links for a while ([`ReaderWait`]). Then
//! the queue of Ana's link to Ben fills up, and her driver stops taking her messages ([`Pressure`]), so that `say`
//! waits.

use std::time::{Duration, Instant};

/// The driver's wait for one reader of events.
///
/// The driver does not read its links while the reader is behind, so that the reader misses nothing of a flood. The
/// wait has a limit, because a reader that hangs must not make the member lose its links.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct ReaderWait {
    /// The time since which the reader has been behind.
    behind_since: Option<Instant>,
    /// True if the wait has reached its limit. No other wait begins until the reader has caught up.
    is_over: bool,
}

impl ReaderWait {
    /// Notes whether the reader's queue `is_full`, and returns true if the driver waits for it. No wait lasts longer
    /// than `limit`.
    pub(super) fn waits(&mut self, is_full: bool, limit: Duration, now: Instant) -> bool {
        if !is_full {
            *self = Self::default();
            return false;
        }
        let since = *self.behind_since.get_or_insert(now);
        self.is_over = now.saturating_duration_since(since) >= limit;
        !self.is_over
    }

    /// Returns the beginning of the present wait, if there is one.
    pub(super) fn waits_since(&self) -> Option<Instant> {
        if self.is_over { None } else { self.behind_since }
    }
}

/// The state of everything that can hold up a new chat message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pressure {
    /// True while the queue of some link is full.
    pub(super) is_congested: bool,
    /// True if the backlog, which holds the messages that the group has not confirmed yet, can take another.
    pub(super) backlog_has_room: bool,
    /// True if enough voters are in reach to confirm messages.
    pub(super) has_quorum: bool,
}

impl Pressure {
    /// Returns true if the driver takes chat messages from their senders.
    pub(super) fn takes_messages(self) -> bool {
        if self.is_congested {
            return false;
        }
        // With a quorum, a full backlog soon drains, so the sender waits. Without one, nobody knows how long that would
        // take. The driver then takes the message anyway, so that the group refuses it and the sender gets an error.
        self.backlog_has_room || !self.has_quorum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_is_behind_holds_up_the_mesh_but_not_for_long() {
        let (start, limit) = (Instant::now(), Duration::from_millis(200));
        let mut wait = ReaderWait::default();
        assert!(!wait.waits(false, limit, start) && wait.waits_since().is_none());
        assert!(wait.waits(true, limit, start) && wait.waits(true, limit, start + limit / 2));
        assert_eq!(wait.waits_since(), Some(start));
        assert!(!wait.waits(true, limit, start + limit) && wait.waits_since().is_none());
        assert!(!wait.waits(false, limit, start + limit));
        assert!(wait.waits(true, limit, start + limit), "a new wait begins");
    }

    #[test]
    fn messages_wait_for_links_and_for_a_quorum_that_confirms_others() {
        let takes = |is_congested, backlog_has_room, has_quorum| {
            Pressure { is_congested, backlog_has_room, has_quorum }.takes_messages()
        };
        assert!(takes(false, true, true) && takes(false, false, false));
        assert!(!takes(true, true, true) && !takes(false, false, true) && !takes(true, false, false));
    }
}
