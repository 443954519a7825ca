//! What the console adds to plain events: topics, transfers, and guests who move (pure).
//!
//! A member reports more than the basic events of its group. [`Thread`] sorts each such update into a line to show, an
//! event for the rest of the console, or nothing.
//!
//! A guest in a browser moves to another member when theirs goes away, which arrives as a departure and then an
//! arrival. To the reader, that guest has never left. So the departure is held back for a while, and both are dropped
//! if the guest returns in time.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use folkmoot::{Event, Person, Update};

use crate::command::text::notices;
use crate::command::text::shown::Shown;

/// How long a guest may take to move to another member before the console says that they are gone.
const MOVE_TIMEOUT: Duration = Duration::from_secs(15);

/// The time between two lines about a transfer.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Thread {
    /// False for pipes, whose lines keep their form.
    is_for_a_person: bool,
    /// The departures that are held back.
    moving: VecDeque<(Instant, Person, Event)>,
    next_progress: Option<Instant>,
}

impl Thread {
    pub(super) fn new(is_for_a_person: bool) -> Self {
        Self { is_for_a_person, ..Self::default() }
    }

    /// Returns a line to show, and the event to show after it.
    pub(super) fn handle(&mut self, update: Update, now: Instant) -> (Option<Shown>, Option<Event>) {
        match update {
            Update::Annotated(message, _) => (None, Some(Event::Message(message))),
            Update::Moving(event @ Event::Left { id, .. }) => {
                self.moving.push_back((now + MOVE_TIMEOUT, Person::of(id), event));
                (None, None)
            }
            Update::Event(event) | Update::Moving(event) => (None, self.pass(event)),
            Update::Topic(topic) => (Some(Shown::News(notices::new_topic(&topic))), None),
            Update::Healed(voters) => (Some(Shown::News(format!("**{}**", notices::healed(&voters)))), None),
            Update::Omitted(count) => (Some(Shown::Complaint(notices::omitted(count))), None),
            Update::Kept(kept) => (Some(notices::kept(kept.to.as_str(), kept.state)), None),
            Update::Transfer(transfer) if self.is_for_a_person && self.next_progress <= Some(now) => {
                self.next_progress = Some(now + PROGRESS_INTERVAL);
                (Some(Shown::News(format!("**{}**", notices::transfer(&transfer)))), None)
            }
            Update::Report(report) => (Some(Shown::Complaint(report.to_string())), None),
            Update::Transfer(_) | Update::Guests | Update::Pages | Update::Lease { .. } => (None, None),
            _ => (None, None),
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.moving.front().map(|(due, ..)| *due)
    }

    /// Returns the departures of the guests who did not come back.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Vec<Event> {
        let overdue = self.moving.partition_point(|(due, ..)| *due <= now);
        self.moving.drain(..overdue).map(|(.., event)| event).collect()
    }

    fn pass(&mut self, event: Event) -> Option<Event> {
        if let Event::Joined { id, .. } = &event
            && let Some(at) = self.moving.iter().position(|(_, person, _)| *person == Person::of(*id))
        {
            self.moving.remove(at);
            return None;
        }
        Some(event)
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::{LeftReason, PeerId, Token, Via};

    use super::*;

    #[test]
    fn a_guest_who_moves_in_time_neither_leaves_nor_joins() {
        let (mut thread, now, name) = (Thread::default(), Instant::now(), || "dora".parse().unwrap());
        let id = || Token([1; 16]).person().user_id(PeerId::random(), 0);
        let left = Event::Left { id: id(), name: name(), reason: LeftReason::Failed, detail: String::new() };
        let joined =
            Event::Joined { id: id(), name: name(), address: "h:1".parse().unwrap(), via: Via::Gateway, known: true };
        for update in [Update::Moving(left.clone()), joined.into(), Update::Moving(left.clone())] {
            assert_eq!(thread.handle(update, now), (None, None));
        }
        assert_eq!(thread.handle_timeout(thread.poll_timeout().unwrap()), [left]);
    }
}
