//! The private messages that the terminal's owner may not have read.
//!
//! Those from earlier runs are listed once the start has settled, so that the recent history does not scroll them away.

use std::time::{Duration, Instant};

use folkmoot::{Event, MessageId, Private, Update};

use super::keys::Keys;
use crate::command::text::shown::{Body, Shown};

/// The pause in the events after which the list is shown.
const QUIET: Duration = Duration::from_millis(300);

/// The longest wait for such a pause.
const MAX_WAIT: Duration = Duration::from_secs(2);

pub(super) struct Unread {
    keys: Keys,
    /// The messages for the list, until it is shown.
    listed: Vec<Private>,
    started_at: Instant,
    last_event_at: Instant,
    /// The messages whose lines are on their way to the screen.
    printing: Vec<MessageId>,
}

impl Unread {
    pub(super) fn new(earlier: Vec<Private>, keys: Keys, now: Instant) -> Self {
        Self { keys, listed: earlier, started_at: now, last_event_at: now, printing: Vec::new() }
    }

    /// Follows an update. Returns true for a private message that joins the list, since it must not overtake older ones.
    pub(super) fn holds_back(&mut self, update: &Update, now: Instant) -> bool {
        self.last_event_at = now;
        let Update::Event(Event::Private(private)) = update else { return false };
        if self.listed.is_empty() {
            self.printing.push(private.id);
            return false;
        }
        self.listed.push(private.clone());
        true
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        (!self.listed.is_empty()).then(|| (self.last_event_at + QUIET).min(self.started_at + MAX_WAIT))
    }

    /// Returns the messages to [`list`], if it is time.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<Vec<Private>> {
        self.poll_timeout().filter(|due| *due <= now)?;
        self.printing.extend(self.listed.iter().map(|private| private.id));
        Some(std::mem::take(&mut self.listed))
    }

    /// Notes that the console has printed all its lines so far.
    pub(super) fn handle_printed(&mut self) {
        if !self.printing.is_empty() {
            self.keys.handle_shown(self.printing.drain(..));
        }
    }
}

/// Formats messages below a heading, with their times as `@history` shows them.
pub(super) fn list(messages: &[Private]) -> Vec<Shown> {
    let plural = if messages.len() == 1 { "" } else { "s" };
    let heading = format!("**you may have missed {} private message{plural}:**", messages.len());
    let row = |private: &Private| {
        let time = private.sent_at.to_string().replace('T', " ");
        (format!("{time:.19}Z  [{} -> you]", private.from), Body::new(private.text.as_str()))
    };
    vec![Shown::Answer(heading), Shown::Messages(None, messages.iter().map(row).collect())]
}
