//! The output for a person: plain lines through pipes, painted lines on a terminal.
//!
//! The rest of the console hands a [`Printer`] lines such as a chat message or a complaint, and need not know where
//! they go. Nothing here blocks, since the text only enters a queue that another thread writes.
//!
//! Only that thread knows what is on the screen. So two requests travel to it within the text: to watch whether a line
//! such as a private message is still visible, and to put the number of the person's own message beside the row in
//! which they typed it.

use super::screen::size;
use super::viewport::{CLEAR, Request, rows_of};
use crate::command::text::paint::Paint;
use crate::command::text::shown::{Said, Shown, Watched};
use crate::display::clock::now;
use crate::stdio::stderr;
use crate::stdio::stdout::{Output, columns};

/// The rows that may stand below the watched part of a message that is taller than the screen.
const ROWS_BELOW_TALL: usize = 5;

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
        if let Shown::Said(Said { watched: Some(watched), .. }) = shown {
            return self.show_watched(std::slice::from_ref(shown), *watched);
        }
        let mut text = self.painted(shown);
        if let Shown::Sent(said) = shown
            && let Some((column, label)) = self.paint.as_ref().and_then(|paint| paint.label(said, columns()))
        {
            text = Request::Label { text: said.body.text.clone(), column, label, whole: text }.encode();
        }
        if self.complains_on_stderr && matches!(shown, Shown::Complaint(_)) {
            stderr::write(&text);
        } else {
            self.output.line(&text);
        }
    }

    /// Prints lines that need the reader on a terminal. They count as visible for as long as their first row is.
    pub(super) fn show_watched(&self, shown: &[Shown], watched: Watched) {
        let painted: Vec<_> = shown.iter().map(|shown| self.painted(shown)).collect();
        let mut lines: Vec<_> = painted.iter().flat_map(|text| text.split('\n')).map(String::from).collect();
        // A message that is taller than the screen could never be seen whole, so it counts while its end fills the screen.
        let size = size();
        let first_watched = lines.len().saturating_sub(size.rows.saturating_sub(ROWS_BELOW_TALL).max(1));
        if let Some(line) = lines.get_mut(first_watched) {
            line.insert_str(0, &Request::Watch(watched).encode());
        }
        self.output.line(&lines.join("\n"));
    }

    /// Returns the rows that some lines would take on the terminal.
    pub(super) fn rows_of(&self, shown: &Shown) -> usize {
        rows_of(&self.painted(shown), size())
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

    fn painted(&self, shown: &Shown) -> String {
        match &self.paint {
            Some(paint) => paint.lines(shown, columns(), now()),
            None => shown.to_string(),
        }
    }
}
