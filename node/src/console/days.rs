//! The lines that say on which day the messages below them were written (pure).
//!
//! A message on a terminal shows only its time of day. So when yesterday's messages are followed by today's, a line
//! with the day goes between them.

use folkmoot::Timestamp;

use crate::command::text::shown::Shown;
use crate::display::clock::Clock;

pub(super) struct Days {
    clock: Clock,
    /// The day that a reader assumes for the next message.
    current: Option<String>,
}

impl Days {
    pub(super) fn new(clock: Clock, now: Timestamp) -> Self {
        Self { current: Some(clock.day(now)), clock }
    }

    /// Gives the next message a line, whatever its day.
    pub(super) fn forget(&mut self) {
        self.current = None;
    }

    /// Returns the line above a message, if its day differs from that of the last.
    pub(super) fn above(&mut self, sent_at: Timestamp) -> Option<Shown> {
        let day = self.clock.day(sent_at);
        let before = self.current.replace(day.clone());
        (before != self.current).then_some(Shown::Rule(day))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_begins_at_local_midnight_and_is_named_once() {
        let after_noon = |hours: u64| Timestamp::from_millis(1_769_860_800_000 + hours * 3_600_000);
        let mut days = Days::new(Clock::east(-3), after_noon(240));
        let lines = [0, 14, 15, 16].map(|hours| days.above(after_noon(hours)));
        let rule = |day: &str| Some(Shown::Rule(day.into()));
        assert_eq!(lines, [rule("Saturday, 31 January 2026"), None, rule("Sunday, 1 February 2026"), None]);
    }
}
