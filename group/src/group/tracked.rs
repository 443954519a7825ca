//! [`Tracked`], which lets the group skip the work that no change has caused.
//!
//! The driver polls the group for outputs again and again: until one poll finds none, and once more whenever a layer
//! above has done something. Each poll could route events, flush the log and update the lease. But if Ben's member
//! acknowledges an entry, the first poll does all of that, and the others would only find it done.
//!
//! So the engine is kept behind a wrapper that knows its [`Progress`]. Any mutable use of the engine goes through
//! `DerefMut`, and counts as a change. A new command therefore cannot forget to say that it has changed something.
//! Debug builds, and so the simulator, run each skipped step anyway and check that it does nothing.

use std::ops::{Deref, DerefMut};

use super::engine::{Engine, Progress};
use super::output::Output;
use crate::service::Level;

/// An engine, together with the work that it has done since it last changed.
#[derive(Clone, Debug)]
pub(super) struct Tracked {
    engine: Engine,
    progress: Progress,
}

impl Tracked {
    pub(super) fn new(engine: Engine) -> Self {
        Self { engine, progress: Progress::Changed }
    }

    /// Propagates the effects of an input to all parts: see [`Engine::settle`].
    pub(super) fn settle(&mut self) {
        self.progress = self.engine.settle();
    }

    /// Takes something out of the engine. It counts as a change only if there was something to take.
    pub(super) fn take<T>(&mut self, take: impl FnOnce(&mut Engine) -> Option<T>) -> Option<T> {
        let taken = take(&mut self.engine);
        if taken.is_some() {
            self.progress = Progress::Changed;
        }
        taken
    }

    /// Returns the next output. Chat messages, roster edits and the log's I/O wait until the queue is empty, so that
    /// they are batched.
    pub(super) fn poll_output(&mut self) -> Option<Output> {
        if self.cx.outbox.is_empty() {
            if self.progress != Progress::Flushed {
                self.progress = self.engine.flush(self.progress);
            }
            let has_come_to_rest = self.progress == Progress::Flushed && self.cx.outbox.is_empty();
            debug_assert!(!has_come_to_rest || !self.engine.has_skipped_work(), "the group has skipped some work");
        }
        // No part reads the queue, so taking an output from it changes nothing for them.
        let output = self.engine.cx.outbox.pop();
        // A member is bound to a level, and refuses peers that do not understand it, as soon as it stores an entry of
        // that level, even an unconfirmed one. The entry may yet be confirmed, and a peer that does not understand it
        // would compute other results (decision 24).
        if let Some(Output::Write(write)) = &output
            && let Some(level) = write.ops.iter().map(Level::needed_for).max()
            && self.gate.upgrade.own().bound < level
        {
            self.gate.upgrade.bind(level);
        }
        output
    }

    #[cfg(test)]
    pub(super) fn progress(&self) -> Progress {
        self.progress
    }
}

impl Deref for Tracked {
    type Target = Engine;

    fn deref(&self) -> &Engine {
        &self.engine
    }
}

impl DerefMut for Tracked {
    fn deref_mut(&mut self) -> &mut Engine {
        self.progress = Progress::Changed;
        &mut self.engine
    }
}
