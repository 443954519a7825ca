//! Turns a key press into the receipt for the private messages and calls that are on the screen at that moment.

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
    /// Those that the console has not heard of yet. It asks after every line that it prints, so there are few.
    seen: BTreeSet<Watched>,
    mark_read: Option<Box<dyn Fn(MessageId) + Send>>,
    report_ends: Option<Instant>,
}

impl Keys {
    pub(super) fn new(output: Output, screen: Arc<Screen>) -> Self {
        Self { output, screen, state: Arc::default() }
    }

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

    pub(super) fn handle_key(&self, now: Instant) {
        let is_report = self.state().report_ends.is_some_and(|end| now < end);
        if !is_report {
            self.handle_presence();
        }
    }

    /// Notes that the owner is certainly at the keys.
    pub(super) fn handle_presence(&self) {
        // Nobody knows what a terminal shows that is behind.
        if self.output.waiting() > 0 {
            return;
        }
        let visible = self.screen.visible(0);
        let mut state = self.state();
        for watched in &visible {
            if let (Watched::Private(id), Some(mark_read)) = (watched, &state.mark_read)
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
