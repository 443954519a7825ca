//! Decides when a burst of messages is over, so that the search for missed calls can begin (pure).

use std::time::{Duration, Instant};

use folkmoot::MessageId;

/// The silence that ends a burst of messages. One search then covers all of them.
pub(super) const QUIET: Duration = Duration::from_secs(1);

/// The longest wait for that silence, and the pause after a search that has failed.
pub(super) const MAX_DELAY: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Schedule {
    due: Option<Instant>,
    deadline: Option<Instant>,
    /// The last message, until it is confirmed. A member that resumes first reads what was left in its sockets, and may
    /// get the confirmations and the rest of the burst only seconds later.
    unconfirmed: Option<MessageId>,
}

impl Schedule {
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
        self.unconfirmed = self.unconfirmed.filter(|last| *last != id);
    }

    /// Lets silence end the burst although its last message is unconfirmed.
    pub(super) fn expect_no_confirmation(&mut self) {
        self.unconfirmed = None;
    }

    /// Moves the search to the end of a burst that is still going on.
    pub(super) fn postpone(&mut self, now: Instant) {
        let deadline = *self.deadline.get_or_insert(now + MAX_DELAY);
        self.due = Some(if self.unconfirmed.is_some() { deadline } else { deadline.min(now + QUIET) });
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
