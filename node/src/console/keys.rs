//! Turns a key press into the receipt for the private messages on the screen.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use folkmoot::MessageId;

use crate::stdio::stdout::Output;

/// How long input still counts as part of a report from the terminal. The editor takes the tail of a long one for keys.
const REPORT_TIME: Duration = Duration::from_millis(100);

/// The most messages that await a key. Further ones are shown again at the next start, if the member has kept them.
const MAX_SHOWN: usize = 8192;

/// The private messages that were printed since the last key. Clones share them with the editor's thread.
#[derive(Clone)]
pub(super) struct Keys {
    output: Output,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    shown: Vec<MessageId>,
    mark_read: Option<Box<dyn Fn(MessageId) + Send>>,
    report_ends: Option<Instant>,
}

impl Keys {
    pub(super) fn new(output: Output) -> Self {
        Self { output, state: Arc::default() }
    }

    pub(super) fn on_read(&self, mark_read: Box<dyn Fn(MessageId) + Send>) {
        self.state().mark_read = Some(mark_read);
    }

    pub(super) fn handle_shown(&self, messages: impl Iterator<Item = MessageId>) {
        let mut state = self.state();
        state.shown.extend(messages);
        state.shown.truncate(MAX_SHOWN);
    }

    /// Notes input that the terminal itself has sent, such as the position of its cursor or a change of focus.
    pub(super) fn handle_report(&self, now: Instant) {
        self.state().report_ends = Some(now + REPORT_TIME);
    }

    pub(super) fn handle_key(&self, now: Instant) {
        let is_report = self.state().report_ends.is_some_and(|end| now < end);
        if !is_report {
            self.handle_presence();
        }
    }

    /// Notes that the owner is certainly at the keys.
    pub(super) fn handle_presence(&self) {
        let State { shown, mark_read, .. } = &mut *self.state();
        // A terminal that is behind may not have shown them yet.
        if let Some(mark_read) = mark_read.as_ref().filter(|_| self.output.waiting() == 0) {
            shown.drain(..).for_each(mark_read);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
