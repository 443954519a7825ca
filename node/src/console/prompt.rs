//! The turns of the line editor and the printer on the terminal.
//!
//! While a person edits a line, the printer erases it, writes its text, and draws the line again. While
//! nobody edits, the printer writes straight to the terminal. Between the two it waits. Its text would otherwise stand
//! behind the line just typed, or in the place of the new prompt.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The current turn on the terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Turn {
    /// Nobody edits a line: the printer may write.
    Printer,
    /// The editor draws its prompt.
    Opening,
    /// A person edits a line.
    Editor,
    /// The editor ends its line.
    Closing,
}

/// The gate between the line editor and the printer: see the module.
pub(super) struct Gate {
    turn: Mutex<Turn>,
    changed: Condvar,
}

impl Gate {
    /// Creates the gate of a terminal without a prompt.
    pub(super) const fn new() -> Self {
        Self { turn: Mutex::new(Turn::Printer), changed: Condvar::new() }
    }

    /// Waits until the printer has finished, since the editor is about to draw its prompt.
    pub(super) fn opening(&self) {
        self.to(Turn::Opening);
    }

    /// Notes that the prompt is drawn. Does nothing if it was drawn before.
    pub(super) fn opened(&self) {
        if self.turn() == Turn::Opening {
            self.to(Turn::Editor);
        }
    }

    /// Notes that the person has accepted the line, which is about to end.
    pub(super) fn closing(&self) {
        if self.turn() == Turn::Editor {
            self.to(Turn::Closing);
        }
    }

    /// Notes that the line has ended, and the cursor stands at the beginning of the next.
    pub(super) fn closed(&self) {
        self.to(Turn::Printer);
    }

    /// Returns the current turn.
    pub(super) fn turn(&self) -> Turn {
        *self.lock()
    }

    /// Waits for a moment to print in, which lasts as long as the returned guard.
    pub(super) fn wait(&self) -> MutexGuard<'_, Turn> {
        let between = |turn: &mut Turn| matches!(turn, Turn::Opening | Turn::Closing);
        self.changed.wait_while(self.lock(), between).unwrap_or_else(PoisonError::into_inner)
    }

    fn to(&self, turn: Turn) {
        *self.lock() = turn;
        self.changed.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, Turn> {
        self.turn.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_edited_from_its_prompt_to_its_end() {
        let gate = Gate::new();
        gate.opened();
        gate.closing();
        assert_eq!(gate.turn(), Turn::Printer);
        gate.opening();
        gate.closing();
        assert_eq!(gate.turn(), Turn::Opening);
        gate.opened();
        assert_eq!(*gate.wait(), Turn::Editor);
        gate.closing();
        gate.opened();
        assert_eq!(gate.turn(), Turn::Closing);
        gate.closed();
        assert_eq!(*gate.wait(), Turn::Printer);
    }

    #[test]
    fn what_is_printed_waits_for_the_prompt() {
        let gate = Gate::new();
        gate.opening();
        std::thread::scope(|scope| {
            let printing = scope.spawn(|| *gate.wait() == Turn::Editor);
            gate.opened();
            assert!(printing.join().unwrap());
        });
    }
}
