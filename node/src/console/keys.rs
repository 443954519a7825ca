//! Decides that the reader has seen a private message or a mention: they have pressed a key while it was on the screen.
//!
//! Printing a line proves nothing, because the reader may be at lunch. Suppose that Ana's private message is on Ben's
//! screen when he comes back and begins to type. The line editor, which has its own thread, reports the key to [`Keys`].
//! That asks the screen which *watched* lines, those that need the reader, are visible. It marks the private messages
//! among them as read at once, and keeps the list until the console collects it with [`Keys::take_seen`].
//!
//! Terminals also send input of their own, such as the position of the cursor. That must not count as a key.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use folkmoot::MessageId;

use super::screen::Screen;
use crate::command::text::shown::Watched;
use crate::stdio::stdout::Output;

/// How long input still counts as part of a report from the terminal. The editor takes the tail of a long one for keys.
const REPORT_TIME: Duration = Duration::from_millis(100);

/// What the person has seen. Clones share that with the editor's thread.
#[derive(Clone)]
pub(super) struct Keys {
    output: Output,
    screen: Arc<Screen>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The watched lines that were on the screen at the last key. The next key need not report them again.
    at_last_key: Vec<Watched>,
    /// The seen lines that the console has not collected yet. It does so after every line that it prints, so there are few.
    seen: BTreeSet<Watched>,
    /// Tells the member that a private message is read.
    mark_read: Option<Box<dyn Fn(MessageId) + Send>>,
    /// Until this time, input counts as the rest of a report from the terminal.
    report_ends: Option<Instant>,
}

impl Keys {
    pub(super) fn new(output: Output, screen: Arc<Screen>) -> Self {
        Self { output, screen, state: Arc::default() }
    }

    /// Sets the function that is called for each private message that the person has seen.
    pub(super) fn on_read(&self, mark_read: Box<dyn Fn(MessageId) + Send>) {
        self.state().mark_read = Some(mark_read);
    }

    /// Returns what the person has seen since the last call.
    pub(super) fn take_seen(&self) -> BTreeSet<Watched> {
        std::mem::take(&mut self.state().seen)
    }

    /// Notes input that the terminal itself has sent, such as the position of its cursor or a change of focus.
    pub(super) fn handle_report(&self, now: Instant) {
        self.state().report_ends = Some(now + REPORT_TIME);
    }

    /// Notes input that looks like a key press.
    pub(super) fn handle_key(&self, now: Instant) {
        let is_report = self.state().report_ends.is_some_and(|end| now < end);
        if !is_report {
            self.handle_presence();
        }
    }

    /// Notes that the owner is certainly at the keys.
    pub(super) fn handle_presence(&self) {
        // While output still waits to be written, the terminal shows something else than the screen has recorded.
        if self.output.waiting() > 0 {
            return;
        }
        let visible = self.screen.visible(0);
        let mut state = self.state();
        for watched in &visible {
            if let Watched::Private(id) = watched
                && let Some(mark_read) = &state.mark_read
                && !state.at_last_key.contains(watched)
            {
                mark_read(*id);
            }
        }
        state.seen.extend(&visible);
        state.at_last_key = visible;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
