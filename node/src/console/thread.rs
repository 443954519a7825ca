//! What the console adds to plain events: quotes, files, retractions, and guests who move (pure).

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use folkmoot::{Event, Message, MessageId, Name, PeerId, Person, Update, text};

use crate::command::text::notices;
use crate::command::text::shown::Shown;

/// The number of messages that the console can quote, or report as retracted.
const MAX_REMEMBERED: usize = 1000;

/// How long a guest may take to move to another member before the console says that they are gone.
const MOVE_TIMEOUT: Duration = Duration::from_secs(15);

/// The time between two lines about a transfer.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct Thread {
    /// False for pipes, whose lines keep their form.
    is_for_a_person: bool,
    /// The last messages, each with its author, its beginning and its author's id.
    recent: VecDeque<(MessageId, Name, String, PeerId)>,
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
            Update::Annotated(mut message, annotation) => {
                self.remember(&message);
                let quote =
                    annotation.reply_to.filter(|_| self.is_for_a_person).map(|id| self.quote(id, &message.from));
                annotation.file.iter().for_each(|file| message.text = notices::with_fetch(&message.text, file.id));
                (quote, Some(Event::Message(message)))
            }
            Update::Moving(event @ Event::Left { id, .. }) => {
                self.moving.push_back((now + MOVE_TIMEOUT, Person::of(id), event));
                (None, None)
            }
            Update::Event(event) | Update::Moving(event) => (None, self.pass(event)),
            Update::Retracted(id) => {
                (self.forget(id).map(|author| Shown::News(format!("**{author} retracted a message**"))), None)
            }
            Update::TakenDown(id, by) => {
                (self.forget(id).map(|author| Shown::News(format!("**{by} took down a message from {author}**"))), None)
            }
            Update::Topic(topic) => (Some(Shown::News(notices::new_topic(&topic))), None),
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

    /// Returns true if an update is a live reply to a recent message of `me`.
    pub(super) fn answers(&self, update: &Update, me: PeerId) -> bool {
        let Update::Annotated(message, annotation) = update else { return false };
        let is_replied_to =
            |(id, .., author): &(MessageId, _, _, PeerId)| Some(*id) == annotation.reply_to && *author == me;
        !message.earlier && self.recent.iter().any(is_replied_to)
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
        match &event {
            Event::Message(message) => self.remember(message),
            Event::Joined { id, .. } => {
                if let Some(at) = self.moving.iter().position(|(_, person, _)| *person == Person::of(*id)) {
                    self.moving.remove(at);
                    return None;
                }
            }
            _ => {}
        }
        Some(event)
    }

    /// Forgets a message, and returns its author.
    fn forget(&mut self, id: MessageId) -> Option<Name> {
        let at = self.recent.iter().position(|(known, ..)| *known == id)?;
        self.recent.remove(at).map(|(_, author, ..)| author)
    }

    fn remember(&mut self, message: &Message) {
        let start = if self.is_for_a_person { text::quote(&message.text).into() } else { String::new() };
        self.recent.push_back((message.id, message.from.clone(), start, message.from_id));
        if self.recent.len() > MAX_REMEMBERED {
            self.recent.pop_front();
        }
    }

    fn quote(&self, id: MessageId, by: &Name) -> Shown {
        Shown::News(match self.recent.iter().rfind(|(known, ..)| *known == id) {
            Some((_, author, start, _)) => format!("**{by} replies to {author}: {start}**"),
            None => format!("**{by} replies to an earlier message**"),
        })
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::{Annotation, LeftReason, Timestamp, Token, Via};

    use super::*;

    fn message(number: u64, text: &str) -> Message {
        let (id, from) = (format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap(), "al".parse().unwrap());
        Message {
            id,
            from,
            from_id: PeerId::random(),
            text: text.into(),
            sent_at: Timestamp::default(),
            earlier: false,
        }
    }

    #[test]
    fn a_reply_quotes_its_message_unless_that_is_retracted() {
        let (mut thread, now) = (Thread::new(true), Instant::now());
        let (first, mut annotation) = (message(0, "hunter2"), Annotation::default());
        annotation.reply_to = Some(first.id);
        let reply = Update::Annotated(message(1, "oops"), annotation.into());
        let mut line = |update| thread.handle(update, now).0.map(|shown| shown.to_string()).unwrap_or_default();
        line(Event::Message(first.clone()).into());
        assert_eq!(line(reply.clone()), "**al replies to al: hunter2**");
        assert_eq!(line(Update::Retracted(first.id)), "**al retracted a message**");
        assert_eq!(line(reply), "**al replies to an earlier message**");
    }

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
