//! Which of the printed lines are still on the screen (pure).
//!
//! A terminal does not tell a program what it shows, so the thread that prints keeps count of the latest lines. The
//! console uses that count for two things:
//!
//! - It *watches* the lines that need the reader, such as a private message. They count as seen only if they are on the
//!   screen when a key is pressed.
//! - It puts the number of the person's own message beside the row in which they typed it, instead of repeating it.
//!
//! Both requests travel through the output between control characters, so that they keep their order with all other
//! lines. No message can imitate them, because control characters in messages are written out.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use crate::command::text::shown::Watched;
use crate::command::text::wrap;

/// Begins and ends a request, which stands at the start of a line.
const REQUEST: char = '\x1f';

/// Moves the cursor to the top and erases the screen, but not the scrollback.
pub(super) const CLEAR: &str = "\x1b[H\x1b[2J";

/// The most lines that are remembered. On a taller screen, the ones above count as gone.
const MAX_LINES: usize = 500;

/// The size of a screen, in characters.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    pub(super) columns: usize,
    pub(super) rows: usize,
}

/// What the console asks of the thread that prints.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// Watch this line.
    Watch(Watched),
    /// Put a label, which begins in a column counted from 1, beside the typed `text`. If that row is gone, print `whole`.
    Label { text: String, column: usize, label: String, whole: String },
}

#[derive(Default)]
pub(super) struct Viewport {
    /// The lines above the prompt, the oldest first.
    lines: VecDeque<Line>,
    /// The rows that the draft takes below the prompt's own.
    draft_rows: usize,
    /// The width of the screen on which the draft was drawn.
    draft_columns: usize,
}

/// One line of output. It takes several rows if it is wider than the screen.
#[derive(Default)]
struct Line {
    width: usize,
    watched: Option<Watched>,
    /// If it is the last line of what the person has entered, and has no label yet: all of that text.
    entered: Option<String>,
}

impl Request {
    /// Returns the text that takes this request through the output. It has no line break.
    pub(super) fn encode(&self) -> String {
        let json = serde_json::to_string(self).expect("a request is made of texts and numbers");
        format!("{REQUEST}{json}{REQUEST}")
    }

    /// Splits a line into its request, if it has one, and its text.
    fn decode(line: &str) -> (Option<Self>, &str) {
        match line.strip_prefix(REQUEST).and_then(|rest| rest.split_once(REQUEST)) {
            Some((json, text)) => (serde_json::from_str(json).ok(), text),
            None => (None, line),
        }
    }
}

impl Viewport {
    /// Takes whole lines of output, and returns what to write to the terminal.
    pub(super) fn print(&mut self, output: &str, size: Size) -> String {
        let mut written = String::new();
        for line in output.split_terminator('\n') {
            let (request, text) = Request::decode(line);
            match request {
                Some(Request::Label { text, column, label, whole }) => {
                    written += &self.label(&text, column, &label, size).unwrap_or_else(|| self.print(&whole, size));
                }
                Some(Request::Watch(watched)) => written += &self.add(text, Some(watched)),
                None => written += &self.add(text, None),
            }
        }
        written
    }

    /// Notes that the person has entered a text behind a prompt. `widths` has the columns that each of its lines takes.
    pub(super) fn handle_entered(&mut self, text: &str, widths: impl Iterator<Item = usize>) {
        for width in widths {
            // The editor goes on to the next row when it has filled one.
            self.push(Line { width: width + 1, ..Line::default() });
        }
        if let Some(last) = self.lines.back_mut() {
            last.entered = Some(text.into());
        }
        self.draft_rows = 0;
    }

    pub(super) fn handle_draft(&mut self, further_rows: usize, columns: usize) {
        // After a resize, the editor erases as many rows as the draft took before. If the terminal has rewrapped it, those
        // include lines above the prompt. So nothing counts as visible any more.
        if columns != self.draft_columns && (self.draft_rows > 0 || further_rows > 0) {
            self.lines.clear();
        }
        self.draft_columns = columns;
        self.draft_rows = further_rows;
    }

    /// Notes that the editor may print rows of its own, after which no earlier row can be found again.
    pub(super) fn forget_entered(&mut self) {
        self.lines.iter_mut().for_each(|line| line.entered = None);
    }

    /// Returns the watched lines that will be on the screen once `further_rows` more have been printed.
    pub(super) fn visible(&self, size: Size, further_rows: usize) -> Vec<Watched> {
        let mut room = self.rows_above_prompt(size).saturating_sub(further_rows);
        let mut visible = Vec::new();
        for line in self.lines.iter().rev() {
            let Some(left) = room.checked_sub(line.rows(size)) else { break };
            room = left;
            visible.extend(line.watched);
        }
        visible
    }

    pub(super) fn rows_above_prompt(&self, size: Size) -> usize {
        size.rows.saturating_sub(1 + self.draft_rows)
    }

    fn add(&mut self, text: &str, watched: Option<Watched>) -> String {
        if text.starts_with(CLEAR) {
            self.lines.clear();
        }
        self.push(Line { width: width_of(text), watched, entered: None });
        format!("{text}\n")
    }

    /// Returns the output that labels the oldest entered row with this text, unless there is no way to do that.
    fn label(&mut self, text: &str, column: usize, label: &str, size: Size) -> Option<String> {
        let position = self.lines.iter().position(|line| line.entered.as_deref() == Some(text))?;
        self.lines[position].entered = None;
        let rows_up = 1 + self.lines.range(position + 1..).map(|line| line.rows(size)).sum::<usize>();
        // Terminals differ on where the cursor is after a row that is exactly full, so such a row gets no label.
        let taken = (self.lines[position].width - 1) % size.columns;
        let has_room = 0 < taken && taken + 1 < column;
        if has_room && rows_up <= self.rows_above_prompt(size) {
            return Some(format!("\x1b[{rows_up}A\x1b[{column}G{label}{}", "\n".repeat(rows_up)));
        }
        // A full row that is still the last gets its label on the row below.
        (rows_up == 1).then(|| self.add(&format!("\x1b[{column}G{label}"), None))
    }

    fn push(&mut self, line: Line) {
        self.lines.push_back(line);
        if self.lines.len() > MAX_LINES {
            self.lines.pop_front();
        }
    }
}

impl Line {
    fn rows(&self, size: Size) -> usize {
        self.width.div_ceil(size.columns).max(1)
    }
}

/// Returns the rows that some lines take on a screen.
pub(super) fn rows_of(text: &str, size: Size) -> usize {
    text.split('\n').map(|line| Line { width: width_of(line), ..Line::default() }.rows(size)).sum()
}

/// Returns the columns that a line takes, without the sequences that colour it.
fn width_of(line: &str) -> usize {
    let mut parts = line.split("\x1b[");
    let mut width = wrap::width(parts.next().unwrap_or_default());
    for part in parts {
        let Some(end) = part.find(|c: char| c.is_ascii_alphabetic()) else { continue };
        // This sequence moves to a column, as it does for the time at the right edge.
        if let Some(Ok(column)) = part[..=end].strip_suffix('G').map(str::parse::<usize>) {
            width = column.saturating_sub(1);
        }
        width += wrap::width(part[end + 1..].trim_end_matches('\x07'));
    }
    width
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: Size = Size { columns: 20, rows: 5 };

    fn watched(viewport: &mut Viewport) -> String {
        viewport.print(&format!("{}psst\n", Request::Watch(Watched::Instruction).encode()), SIZE)
    }

    fn labelled(entered: &str, between: &str) -> String {
        let mut viewport = Viewport::default();
        viewport.handle_entered(entered, entered.split('\n').map(str::len));
        viewport.print(between, SIZE);
        let request =
            Request::Label { text: entered.into(), column: 19, label: "#7".into(), whole: "[Bob] ok\n".into() };
        viewport.print(&format!("{}\n", request.encode()), SIZE)
    }

    #[test]
    fn a_line_is_visible_until_later_rows_push_it_off_the_screen() {
        let mut viewport = Viewport::default();
        assert_eq!(watched(&mut viewport), "psst\n");
        viewport.print(&format!("\x1b[2ma\x1b[16G12:00\x1b[0m\x07\n{}\n", "b".repeat(21)), SIZE);
        assert_eq!(viewport.visible(SIZE, 0), [Watched::Instruction]);
        assert_eq!(viewport.visible(SIZE, 1), []);
        assert_eq!(viewport.visible(Size { columns: 10, ..SIZE }, 0), []);
        viewport.handle_draft(0, SIZE.columns);
        viewport.handle_draft(1, SIZE.columns);
        assert_eq!(viewport.visible(SIZE, 0), []);
    }

    #[test]
    fn a_resize_under_a_wrapped_draft_may_have_erased_any_line() {
        let mut viewport = Viewport::default();
        viewport.handle_draft(2, 10);
        watched(&mut viewport);
        assert_eq!(viewport.visible(SIZE, 0), [Watched::Instruction]);
        viewport.handle_draft(1, SIZE.columns);
        assert_eq!(viewport.visible(SIZE, 0), []);
    }

    #[test]
    fn a_cleared_screen_shows_nothing() {
        let mut viewport = Viewport::default();
        watched(&mut viewport);
        viewport.print(&format!("{CLEAR}\n"), SIZE);
        assert_eq!(viewport.visible(SIZE, 0), []);
    }

    #[test]
    fn a_number_goes_beside_or_below_its_own_row_while_that_is_on_the_screen() {
        assert_eq!(labelled("ok", ""), "\x1b[1A\x1b[19G#7\n");
        assert_eq!(labelled("two\nlines", "news\nmore\n"), "\x1b[3A\x1b[19G#7\n\n\n");
        assert_eq!(labelled(&"x".repeat(18), ""), "\x1b[19G#7\n");
        assert_eq!(labelled("ok", "1\n2\n3\n4\n"), "[Bob] ok\n");
    }
}
