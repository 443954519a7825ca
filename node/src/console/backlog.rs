//! Holds back the burst of old messages at a terminal's start, so that only what is new is printed (pure).
//!
//! The member bounds the confirmed messages in it, but delivers every unconfirmed one, since programs need them all.
//! A person needs the unread ones, and a few that they have read to recall where the conversation was.

use std::time::{Duration, Instant};

use folkmoot::{Annotation, Event, Message, Timestamp, Update};

use super::reading::{LastVisit, MAX_SHOWN};

/// The most bytes of text in the unread messages that a start shows.
const MAX_SHOWN_BYTES: usize = 256 * 1024;

/// The most read messages that a start shows.
const MAX_CONTEXT: usize = 5;

/// The pause in the old messages that ends a burst.
const QUIET: Duration = Duration::from_millis(100);

/// The time after the first old message from which no unread one is held back.
const MAX_WAIT: Duration = Duration::from_secs(2);

pub(super) struct Backlog {
    started_at: Timestamp,
    /// `None` if no earlier run has left a record. Everything is unread then.
    last_visit: Option<LastVisit>,
    /// How many more read messages this start may show.
    context_left: usize,
    /// All updates since the burst began, so that they keep their order.
    held: Vec<Update>,
    release_at: Option<Instant>,
    ends_at: Option<Instant>,
}

/// A burst that has ended.
pub(super) struct Burst {
    pub(super) omitted: Vec<(Message, Annotation)>,
    pub(super) shown: Vec<Update>,
}

impl Backlog {
    pub(super) fn new(started_at: Timestamp, last_visit: Option<LastVisit>) -> Self {
        Self { started_at, last_visit, context_left: MAX_CONTEXT, held: Vec::new(), release_at: None, ends_at: None }
    }

    /// Takes an update, and returns it unless it has to wait.
    pub(super) fn handle(&mut self, update: Update, now: Instant) -> Option<Update> {
        if self.old_message(&update).is_some() {
            let ends_at = *self.ends_at.get_or_insert(now + MAX_WAIT);
            if now < ends_at {
                self.release_at = Some(ends_at.min(now + QUIET));
            } else if self.is_read(&update) {
                self.release_at.get_or_insert(now + QUIET);
            }
        }
        if self.release_at.is_none() {
            return Some(update);
        }
        self.held.push(update);
        None
    }

    /// Ends the burst, if there is one.
    pub(super) fn release(&mut self) -> Option<Burst> {
        self.release_at.take()?;
        let held = std::mem::take(&mut self.held);
        let mut is_shown: Vec<_> = held.iter().map(|update| self.old_message(update).is_none()).collect();

        // The latest unread messages are shown.
        let mut count = 0;
        let mut bytes = 0;
        let mut first_unread = held.len();
        for (position, update) in held.iter().enumerate().rev() {
            if let Some(message) = self.old_message(update)
                && !self.is_read(update)
            {
                count += 1;
                bytes += message.text.len();
                is_shown[position] = count <= MAX_SHOWN && bytes <= MAX_SHOWN_BYTES;
                first_unread = position;
            }
        }

        // So are the read ones just before them. Before unread messages that are left out, they would be no context.
        if is_shown.get(first_unread).is_none_or(|is_shown| *is_shown) {
            for position in (0..first_unread).rev() {
                if !is_shown[position] && self.context_left > 0 {
                    is_shown[position] = true;
                    self.context_left -= 1;
                }
            }
        }

        let mut burst = Burst { omitted: Vec::new(), shown: Vec::new() };
        for (update, is_shown) in held.into_iter().zip(is_shown) {
            match update {
                Update::Event(Event::Message(message)) if !is_shown => {
                    burst.omitted.push((message, Annotation::default()))
                }
                Update::Annotated(message, annotation) if !is_shown => burst.omitted.push((message, *annotation)),
                update => burst.shown.push(update),
            }
        }
        Some(burst)
    }

    /// Returns the time to [release](Self::release) the burst, if there is one.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.release_at
    }

    fn is_read(&self, update: &Update) -> bool {
        let Some(last_visit) = &self.last_visit else { return false };
        self.old_message(update).is_some_and(|message| last_visit.has_read(message))
    }

    fn old_message<'a>(&self, update: &'a Update) -> Option<&'a Message> {
        let (Update::Event(Event::Message(message)) | Update::Annotated(message, _)) = update else { return None };
        // The unconfirmed messages that this member lacked arrive as live ones.
        (message.earlier || message.sent_at < self.started_at).then_some(message)
    }
}
