//! The screen that the line editor and the printer share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use super::draft::Draft;
use super::prompt::{Gate, Turn};
use crate::platform::terminal::write;
use crate::stdio::stdout::columns;

/// How long the printer leaves the editor to finish drawing. The editor announces a change before it draws it, and does
/// not say when it is done.
const DRAWING: Duration = Duration::from_millis(10);

/// Prints lines without tearing the one being typed.
pub(super) struct Screen {
    pub(super) gate: Gate,
    /// The draft, and the time by which the editor will have drawn it.
    draft: Mutex<(Draft, Instant)>,
}

impl Screen {
    pub(super) fn new() -> Self {
        Self { gate: Gate::new(), draft: Mutex::new((Draft::default(), Instant::now())) }
    }

    /// Records what the editor is about to draw.
    pub(super) fn draw(&self, draft: Draft) {
        // Once the draft is recorded, the editor must not wait for the printer until it has drawn it.
        let is_first = self.gate.turn() == Turn::Opening;
        let mut drawn = self.lock();
        *drawn = (draft, Instant::now() + DRAWING);
        if is_first {
            self.gate.opened();
        }
    }

    /// Returns the text typed so far.
    pub(super) fn typed(&self) -> String {
        self.lock().0.text.clone()
    }

    /// Prints whole lines, above the draft if there is one.
    pub(super) fn print(&self, lines: &[u8]) -> io::Result<()> {
        let turn = self.gate.wait();
        if *turn == Turn::Printer {
            return write(lines);
        }
        // The lock keeps the editor from starting on another change.
        let (draft, drawn_by) = &*self.lock();
        thread::sleep(drawn_by.saturating_duration_since(Instant::now()));
        write(draft.below(&String::from_utf8_lossy(lines), columns()).as_bytes())
    }

    fn lock(&self) -> MutexGuard<'_, (Draft, Instant)> {
        self.draft.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
