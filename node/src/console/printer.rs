//! The output for a person: plain lines through pipes, painted lines on a terminal.

use super::receipts;
use crate::command::text::paint::Paint;
use crate::command::text::shown::Shown;
use crate::display::clock::now;
use crate::stdio::stderr;
use crate::stdio::stdout::{Output, columns};

/// Moves the cursor to the top and erases the screen, but not the scrollback.
const CLEAR: &str = "\x1b[H\x1b[2J";

/// A printer for a person. Clones print to the same place.
#[derive(Clone)]
pub(super) struct Printer {
    output: Output,
    /// The look of the terminal. `None`: the printer shows plain lines.
    paint: Option<Paint>,
    /// True if complaints go to stderr, and not above the prompt like everything else.
    complains_on_stderr: bool,
}

impl Printer {
    /// Creates a printer for pipes, with complaints on stderr.
    pub(super) fn piped(output: Output) -> Self {
        Self { output, paint: None, complains_on_stderr: true }
    }

    /// Creates a printer for a terminal. Without a look it shows plain lines.
    pub(super) fn on_terminal(output: Output, paint: Option<Paint>) -> Self {
        Self { output, paint, complains_on_stderr: false }
    }

    /// Returns the number of bytes that are not written yet.
    pub(super) fn waiting(&self) -> usize {
        self.output.waiting()
    }

    /// Prints lines. If the output fails, the session sees it and ends.
    pub(super) fn show(&self, shown: &Shown) {
        let mut text = match &self.paint {
            Some(paint) => paint.lines(shown, columns(), now()),
            None => shown.to_string(),
        };
        if let Shown::Sent(said) = shown
            && let Some((column, label)) = self.paint.as_ref().and_then(|paint| paint.label(said, columns()))
        {
            text = receipts::encode(&said.body.text, column, &label, &text);
        }
        if self.complains_on_stderr && matches!(shown, Shown::Complaint(_)) {
            stderr::write(&text);
        } else {
            self.output.line(&text);
        }
    }

    pub(super) fn clear(&self) {
        if self.paint.is_some() {
            self.output.line(CLEAR);
        } else {
            self.complain("this terminal cannot clear its screen");
        }
    }

    /// Prints the answer to a question.
    pub(super) fn answer(&self, text: impl Into<String>) {
        self.show(&Shown::Answer(text.into()));
    }

    /// Prints a complaint about an error or a refused command.
    pub(super) fn complain(&self, text: impl ToString) {
        self.show(&Shown::Complaint(text.to_string()));
    }
}
