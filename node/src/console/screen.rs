//! The screen that the line editor and the printer share.
//!
//! Two threads write to one terminal: the editor draws the line that the person is typing, the draft, and the printer
//! writes the messages that arrive meanwhile. The editor records each draft here just before it draws it.
//! [`Screen::print()`] can then erase the draft, write its lines, and draw the draft again below them.
//!
//! Since all output passes through here, the screen also keeps count of which lines are still visible. From that the
//! console learns whether the person can have seen a private message.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

use super::draft::Draft;
use super::prompt::{Gate, Turn};
use super::viewport::{Size, Viewport};
use crate::command::text::shown::Watched;
use crate::platform::terminal::write;
use crate::stdio::stdout::{columns, rows};

/// How long the printer leaves the editor to finish drawing. The editor announces a change before it draws it, and does
/// not say when it is done.
const DRAWING: Duration = Duration::from_millis(10);

/// Prints lines without tearing the one being typed.
pub(super) struct Screen {
    pub(super) gate: Gate,
    /// The draft, and the time by which the editor will have drawn it.
    draft: Mutex<(Draft, Instant)>,
    /// Nobody holds this while writing, so the console can ask it even if the terminal is stuck.
    viewport: Mutex<Viewport>,
}

impl Screen {
    pub(super) fn new() -> Self {
        Self { gate: Gate::new(), draft: Mutex::new((Draft::default(), Instant::now())), viewport: Mutex::default() }
    }

    /// Records what the editor is about to draw.
    pub(super) fn draw(&self, draft: Draft) {
        let columns = columns();
        let (last_row, _) = draft.position(draft.text.len(), columns);
        self.viewport().handle_draft(last_row, columns);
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
        let columns = columns();
        let width_of = |line: &str| {
            let (row, column) = Draft { text: line.into(), ..Draft::default() }.position(line.len(), columns);
            row * columns + column
        };
        self.viewport().handle_entered(text, format!("{prompt}{text}").split('\n').map(width_of));
    }

    /// Notes that the editor may print rows of its own.
    pub(super) fn handle_scrolled(&self) {
        self.viewport().forget_entered();
    }

    /// Returns the text typed so far.
    pub(super) fn typed(&self) -> String {
        self.lock().0.text.clone()
    }

    /// Returns the watched lines that will be on the screen once `further_rows` more have been printed.
    pub(super) fn visible(&self, further_rows: usize) -> Vec<Watched> {
        self.viewport().visible(size(), further_rows)
    }

    pub(super) fn rows_above_prompt(&self) -> usize {
        self.viewport().rows_above_prompt(size())
    }

    /// Prints whole lines, above the draft if there is one.
    pub(super) fn print(&self, lines: &[u8]) -> io::Result<()> {
        let turn = self.gate.wait();
        let lines = self.viewport().print(&String::from_utf8_lossy(lines), size());
        if *turn == Turn::Printer {
            return write(lines.as_bytes());
        }
        // The lock keeps the editor from starting on another change.
        let (draft, drawn_by) = &*self.lock();
        thread::sleep(drawn_by.saturating_duration_since(Instant::now()));
        write(draft.below(&lines, columns()).as_bytes())
    }

    fn viewport(&self) -> MutexGuard<'_, Viewport> {
        self.viewport.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> MutexGuard<'_, (Draft, Instant)> {
        self.draft.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the present size of the terminal.
pub(super) fn size() -> Size {
    Size { columns: columns(), rows: rows() }
}
