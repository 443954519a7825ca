//! The screen that the line editor and the printer share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use super::draft::Draft;
use super::prompt::{Gate, Turn};
use super::receipts::Receipts;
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
    receipts: Mutex<Receipts>,
}

impl Screen {
    pub(super) fn new() -> Self {
        Self { gate: Gate::new(), draft: Mutex::new((Draft::default(), Instant::now())), receipts: Mutex::default() }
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

    /// Notes that the person has entered a text behind a prompt.
    pub(super) fn handle_entered(&self, prompt: &str, text: &str) {
        let draft = Draft { prompt: prompt.into(), text: text.into(), cursor: text.len() };
        let (_, taken) = draft.position(draft.cursor, columns());
        self.receipts().handle_entered(draft.text, taken);
    }

    /// Notes that the editor may print rows of its own.
    pub(super) fn handle_scrolled(&self) {
        self.receipts().handle_scrolled();
    }

    /// Returns the text typed so far.
    pub(super) fn typed(&self) -> String {
        self.lock().0.text.clone()
    }

    /// Prints whole lines, above the draft if there is one.
    pub(super) fn print(&self, lines: &[u8]) -> io::Result<()> {
        let turn = self.gate.wait();
        let lines = self.receipts().resolve(&String::from_utf8_lossy(lines));
        if *turn == Turn::Printer {
            return write(lines.as_bytes());
        }
        // The lock keeps the editor from starting on another change.
        let (draft, drawn_by) = &*self.lock();
        thread::sleep(drawn_by.saturating_duration_since(Instant::now()));
        write(draft.below(&lines, columns()).as_bytes())
    }

    fn receipts(&self) -> MutexGuard<'_, Receipts> {
        self.receipts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, (Draft, Instant)> {
        self.draft.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
