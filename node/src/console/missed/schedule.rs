//! Decides when to search the history for missed mentions and replies (pure).
//!
//! When a laptop wakes up, hundreds of messages may arrive within seconds. A search after each would be wasteful, so it is
//! debounced: it begins once the last message is confirmed and nothing has arrived for [`QUIET`], but at most
//! [`MAX_DELAY`] after the burst began. For example, if confirmed messages arrive at 0, 0.5 and 1.2 seconds, one search
//! begins at 2.2 seconds. If they never stop, it begins at 10 seconds.

use std::time::{Duration, Instant};

use folkmoot::MessageId;

/// The silence that ends a burst of messages. One search then covers all of them.
pub(super) const QUIET: Duration = Duration::from_secs(1);

/// The longest wait for that silence, and the pause after a search that has failed.
pub(super) const MAX_DELAY: Duration = Duration::from_secs(10);

/// The time of the next search. The default is that none is planned.
#[derive(Default)]
pub(super) struct Schedule {
    /// When the search begins, unless it is postponed.
    due: Option<Instant>,
    /// The latest time to which it can be postponed.
    deadline: Option<Instant>,
    /// The last message, until it is confirmed. A member that resumes first reads what was left in its sockets, and may
    /// get the confirmations and the rest of the burst only seconds later.
    unconfirmed: Option<MessageId>,
}

impl Schedule {
    /// Plans a search for a time from which it cannot be postponed.
    pub(super) fn at(due: Instant) -> Self {
        Self { due: Some(due), deadline: Some(due), unconfirmed: None }
    }

    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    pub(super) fn handle_message(&mut self, id: MessageId) {
        self.unconfirmed = Some(id);
    }

    pub(super) fn handle_confirmation(&mut self, id: MessageId) {
        if self.unconfirmed == Some(id) {
            self.unconfirmed = None;
        }
    }

    /// Lets silence end the burst although its last message is unconfirmed.
    pub(super) fn expect_no_confirmation(&mut self) {
        self.unconfirmed = None;
    }

    /// Plans a search, or moves the planned one to the end of a burst that is still going on.
    pub(super) fn postpone(&mut self, now: Instant) {
        let deadline = *self.deadline.get_or_insert(now + MAX_DELAY);
        let due = match self.unconfirmed {
            // More is on its way, so silence does not mean that the burst is over.
            Some(_) => deadline,
            None => deadline.min(now + QUIET),
        };
        self.due = Some(due);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_ends_a_burst_only_after_its_last_message_is_confirmed() {
        let [first, last] = [1, 2].map(|number| format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap());
        let mut schedule = Schedule::default();
        let start = Instant::now();
        schedule.handle_message(first);
        schedule.handle_message(last);
        schedule.handle_confirmation(first);
        schedule.postpone(start);
        assert_eq!(schedule.due(), Some(start + MAX_DELAY));

        schedule.handle_confirmation(last);
        schedule.postpone(start + 2 * QUIET);
        assert_eq!(schedule.due(), Some(start + 3 * QUIET));

        schedule.postpone(start + MAX_DELAY);
        assert_eq!(schedule.due(), Some(start + MAX_DELAY));
    }
}
