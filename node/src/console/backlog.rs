//! Holds back the burst of old messages at a terminal's start, so that only those that matter are printed (pure).
//!
//! When a member starts, it delivers the latest confirmed messages, and every unconfirmed one, since programs need them
//! all. That can be thousands. A person needs only the latest unread ones, and a few that they have read to recall where
//! the conversation was. Which those are is known only when the burst is over.
//!
//! So [`Backlog`] collects all updates from the first old message on, until the old messages pause. Suppose that Ben's
//! start brings 80 messages that he has read, and then 20 that he has not. The burst is then released with the last 5 of
//! the read ones and all 20 unread ones to show, and the other 75 to omit.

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
    /// When this terminal started. Messages that were written before that are *old*.
    started_at: Timestamp,
    /// `None` if no earlier run has left a record. Everything is unread then.
    last_visit: Option<LastVisit>,
    /// How many more read messages this start may show.
    context_left: usize,
    /// All updates since the burst began, so that they keep their order.
    held: Vec<Update>,
    /// When the burst ends, unless another old message comes. It is `None` while nothing is held back.
    release_at: Option<Instant>,
    /// The time from which unread messages begin or prolong no burst. The first old message sets it.
    deadline: Option<Instant>,
}

/// A burst that has ended.
pub(super) struct Burst {
    /// The old messages that get no line.
    pub(super) omitted: Vec<(Message, Annotation)>,
    /// All other updates, in the order of their arrival.
    pub(super) shown: Vec<Update>,
}

impl Backlog {
    pub(super) fn new(started_at: Timestamp, last_visit: Option<LastVisit>) -> Self {
        Self { started_at, last_visit, context_left: MAX_CONTEXT, held: Vec::new(), release_at: None, deadline: None }
    }

    /// Takes an update, and returns it unless it has to wait.
    pub(super) fn handle(&mut self, update: Update, now: Instant) -> Option<Update> {
        if self.old_message(&update).is_some() {
            let deadline = *self.deadline.get_or_insert(now + MAX_WAIT);
            if now < deadline {
                self.release_at = Some(deadline.min(now + QUIET));
            } else if self.is_read(&update) && self.release_at.is_none() {
                // Even after the deadline, read messages must not flood the screen. They are held in short bursts.
                self.release_at = Some(now + QUIET);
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
        // Without a time of release, nothing is held back.
        self.release_at?;
        self.release_at = None;
        let held = std::mem::take(&mut self.held);
        let is_shown = self.choose_shown(&held);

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

    /// Returns for each update of a burst whether to show it.
    fn choose_shown(&mut self, held: &[Update]) -> Vec<bool> {
        // Only old messages can be left out.
        let mut is_shown: Vec<_> = held.iter().map(|update| self.old_message(update).is_none()).collect();

        // The latest unread messages are shown, up to the limits.
        let mut count = 0;
        let mut bytes = 0;
        let mut first_unread = None;
        for (position, update) in held.iter().enumerate().rev() {
            if let Some(message) = self.old_message(update)
                && !self.is_read(update)
            {
                count += 1;
                bytes += message.text.len();
                is_shown[position] = count <= MAX_SHOWN && bytes <= MAX_SHOWN_BYTES;
                first_unread = Some(position);
            }
        }

        // A few read messages just before them are shown as context.
        let context_end = match first_unread {
            Some(position) if is_shown[position] => position,
            // The first unread messages are left out, so what came before them is no context for the shown ones.
            Some(_) => return is_shown,
            None => held.len(),
        };
        for position in (0..context_end).rev() {
            if !is_shown[position] && self.context_left > 0 {
                is_shown[position] = true;
                self.context_left -= 1;
            }
        }
        is_shown
    }

    /// Returns true for an old message that the person has read in an earlier run.
    fn is_read(&self, update: &Update) -> bool {
        let Some(last_visit) = &self.last_visit else { return false };
        let Some(message) = self.old_message(update) else { return false };
        last_visit.has_read(message)
    }

    /// Returns the message in an update, if it was written before this start.
    fn old_message<'a>(&self, update: &'a Update) -> Option<&'a Message> {
        let (Update::Event(Event::Message(message)) | Update::Annotated(message, _)) = update else { return None };
        // The unconfirmed messages that this member lacked arrive as live ones, so only their time shows that they are old.
        let is_old = message.earlier || message.sent_at < self.started_at;
        if is_old { Some(message) } else { None }
    }
}
