//! Holds back the burst of old messages at a terminal's start, so that only its end is printed (pure).
//!
//! The member bounds the confirmed messages in it, but delivers every unconfirmed one, since programs need them all.

use std::time::{Duration, Instant};

use folkmoot::{Event, Message, Timestamp, Update};

/// The most old messages shown of a burst: as many as a newcomer gets of the confirmed history.
const MAX_SHOWN: usize = 100;

/// The same for the bytes of their texts.
const MAX_SHOWN_BYTES: usize = 256 * 1024;

/// The pause in the old messages that ends a burst.
const QUIET: Duration = Duration::from_millis(100);

/// The time after the first old message from which nothing is held back.
const MAX_WAIT: Duration = Duration::from_secs(2);

pub(super) struct Backlog {
    started_at: Timestamp,
    /// All updates since the burst began, so that they keep their order.
    held: Vec<Update>,
    release_at: Option<Instant>,
    ends_at: Option<Instant>,
}

/// A burst that has ended.
pub(super) struct Burst {
    pub(super) omitted: Vec<Message>,
    pub(super) shown: Vec<Update>,
}

impl Backlog {
    pub(super) fn new(started_at: Timestamp) -> Self {
        Self { started_at, held: Vec::new(), release_at: None, ends_at: None }
    }

    /// Takes an update, and returns it unless it has to wait.
    pub(super) fn handle(&mut self, update: Update, now: Instant) -> Option<Update> {
        if self.old_message(&update).is_some() {
            let ends_at = *self.ends_at.get_or_insert(now + MAX_WAIT);
            if now < ends_at {
                self.release_at = Some(ends_at.min(now + QUIET));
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
        let mut burst = Burst { omitted: Vec::new(), shown: Vec::new() };
        let mut count = 0;
        let mut bytes = 0;
        while let Some(update) = self.held.pop() {
            if let Some(message) = self.old_message(&update) {
                count += 1;
                bytes += message.text.len();
                if count > MAX_SHOWN || bytes > MAX_SHOWN_BYTES {
                    burst.omitted.push(message.clone());
                    continue;
                }
            }
            burst.shown.push(update);
        }
        burst.omitted.reverse();
        burst.shown.reverse();
        Some(burst)
    }

    /// Returns the time to [release](Self::release) the burst, if there is one.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.release_at
    }

    fn old_message<'a>(&self, update: &'a Update) -> Option<&'a Message> {
        let (Update::Event(Event::Message(message)) | Update::Annotated(message, _)) = update else { return None };
        // The unconfirmed messages that this member lacked arrive as live ones.
        (message.earlier || message.sent_at < self.started_at).then_some(message)
    }
}
