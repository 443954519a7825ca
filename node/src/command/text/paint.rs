//! The look of the conversation on a terminal (pure). Rows end between words. If the person wants them, there are
//! colours, times at the right edge, and a bell.
//!
//! The text of others is escaped, so every control character in a painted line comes from this module. Only a
//! real line begins in the first column, and the rows that continue it are indented. So a sender who knows the width
//! cannot forge a line.

use std::hash::Hasher as _;

use fnv::FnvHasher;
use folkmoot::{Name, Timestamp};

use super::layout::Layout;
use super::shown::{Body, Reference, Said, Shown};
use super::styled::{self, BOLD, PLAIN};
use super::wrap;
use crate::display::clock::Clock;

/// The indent of the rows that continue a line, in columns.
const INDENT: usize = 2;

/// The narrowest terminal, in columns, that has room for times.
const MIN_FOR_TIMES: usize = 40;

/// The colours for names, of the 256 that terminals share. Each has a contrast above 3.5 to both black and white.
const NAME_COLOURS: [u8; 10] = [167, 166, 100, 28, 30, 32, 63, 134, 164, 198];

const DIM: &str = "\x1b[2m";
const BELL: char = '\x07';

/// The look of a terminal.
#[derive(Clone, Debug)]
pub(crate) struct Paint {
    /// The clock for the times. Without one there are no colours, styles, times or bells.
    clock: Option<Clock>,
}

impl Paint {
    /// Creates a look with the times of `clock`. Without a clock, lines are plain.
    pub(crate) fn new(clock: Option<Clock>) -> Self {
        Self { clock }
    }

    /// Returns the rows on a terminal that is so many columns wide, with newlines between them.
    pub(crate) fn lines(&self, shown: &Shown, columns: usize, now: Timestamp) -> String {
        let text = shown.to_string();
        match (shown, &self.clock) {
            (Shown::Command(_), _) => text,
            (Shown::Said(said) | Shown::Sent(said), Some(clock)) => {
                Timed::new(columns, said.reference, clock.at(said.at)).said(said)
            }
            (Shown::Said(said) | Shown::Sent(said), None) => numbered(said, columns),
            (Shown::Messages(note, messages), _) => {
                let rows = messages.iter().map(|(head, body)| self.message(head, body, columns));
                note.map(String::from).into_iter().chain(rows).collect::<Vec<_>>().join("\n")
            }
            (Shown::News(_), Some(clock)) => Timed::new(columns, None, clock.at(now)).news(&text),
            (Shown::Heading(_) | Shown::Rule(_), Some(_)) => format!("{DIM}{text}{PLAIN}"),
            _ => text.lines().map(|line| untimed(line, columns)).collect::<Vec<_>>().join("\n"),
        }
    }

    /// Returns the column at which a message's number and time begin, and their painted text.
    pub(crate) fn label(&self, said: &Said, columns: usize) -> Option<(usize, String)> {
        let label = match &self.clock {
            Some(clock) => Timed::new(columns, said.reference, clock.at(said.at)).label?,
            None => said.reference?.to_string(),
        };
        let column = columns.checked_sub(label.len())? + 1;
        Some((column, if self.clock.is_some() { format!("{DIM}{label}{PLAIN}") } else { label }))
    }

    /// Returns a message in a table.
    fn message(&self, head: &str, body: &Body, columns: usize) -> String {
        let indent = indent_below(head, columns);
        let layout = Layout { columns, margin: 0, indent };
        let rows =
            if self.clock.is_some() { styled::rows(layout, head, body, "") } else { layout.rows(head, &body.plain()) };
        rows.join(&format!("\n{:indent$}", ""))
    }
}

/// Returns a plain line of the conversation, with its index or handle at the right edge.
fn numbered(said: &Said, columns: usize) -> String {
    let label = said
        .reference
        .map(|reference| format!(" {reference}"))
        .filter(|label| 2 * label.len() < columns)
        .unwrap_or_default();
    let mut rows = Layout { columns, margin: label.len(), indent: INDENT }.rows(&said.head(), &said.body.plain());
    if let Some(first) = rows.first_mut()
        && !label.is_empty()
    {
        let room = columns.saturating_sub(wrap::width(first));
        *first += &format!("{label:>room$}");
    }
    rows.join(&format!("\n{:INDENT$}", ""))
}

/// Returns the indent of the rows that continue a line. In a table they begin below its second column.
fn indent_below(line: &str, columns: usize) -> usize {
    let second = line.trim_start().split_once("  ").map_or(0, |(_, rest)| line.len() - rest.trim_start().len());
    let column = wrap::width(&line[..second]);
    if (INDENT..=columns / 2).contains(&column) { column } else { INDENT }
}

/// Returns the rows of a line without a time.
fn untimed(line: &str, columns: usize) -> String {
    let indent = indent_below(line, columns);
    wrap::rows(line, columns, columns.saturating_sub(indent), wrap::at_gap).join(&format!("\n{:indent$}", ""))
}

/// The layout of lines with their reference and time at the right edge.
struct Timed {
    columns: usize,
    /// The index or handle and the time, as far as the terminal has room for them.
    label: Option<String>,
}

impl Timed {
    fn new(columns: usize, reference: Option<Reference>, time: String) -> Self {
        let reference = reference.map(|reference| reference.to_string()).filter(|label| 2 * label.len() < columns);
        let parts = reference.into_iter().chain((columns >= MIN_FOR_TIMES).then_some(time));
        Self { columns, label: parts.reduce(|reference, time| format!("{reference} {time}")) }
    }

    /// Paints an announcement, or several.
    fn news(&self, text: &str) -> String {
        let line = |line| self.join(self.rows(line).into_iter().map(|row| format!("{DIM}{row}{PLAIN}")));
        text.lines().map(line).collect::<Vec<_>>().join("\n")
    }

    /// Paints a line of the conversation.
    fn said(&self, said: &Said) -> String {
        let head = said.head();
        let layout = Layout { columns: self.columns, margin: self.edge(), indent: INDENT };
        let rows = styled::rows(layout, &head, &said.body, if said.calls { BOLD } else { "" });
        let words = |text: &str| if said.calls { format!("{BOLD}{text}{PLAIN}") } else { text.to_owned() };
        // The row may end at the blank between the name and the words.
        let first = rows.first().and_then(|row| row.split_at_checked(head.len()));
        // On a terminal that is narrower than the name, there is no such row.
        let first = first.map(|(_, text)| format!("{}{}", coloured_head(said), words(text)));
        let whole = usize::from(first.is_some());
        let painted = self.join(first.into_iter().chain(rows.iter().skip(whole).map(|row| words(row))));
        if said.calls { format!("{painted}{BELL}") } else { painted }
    }

    fn edge(&self) -> usize {
        self.label.as_ref().map_or(0, |label| label.len().max(Clock::WIDTH) + 1)
    }

    fn rows<'a>(&self, line: &'a str) -> Vec<&'a str> {
        let edge = self.edge();
        wrap::rows(line, self.columns - edge, (self.columns - edge).saturating_sub(INDENT), wrap::at_blank)
    }

    /// Joins painted rows, and puts the label at the end of the first.
    fn join(&self, rows: impl Iterator<Item = String>) -> String {
        let mut joined = String::new();
        for (number, row) in rows.enumerate() {
            if number > 0 {
                joined.push_str(&format!("\n{:INDENT$}", ""));
            }
            joined.push_str(&row);
            if let (0, Some(label)) = (number, &self.label) {
                // This sequence names the column: a terminal may draw the row narrower than `wrap` measured it.
                let column = self.columns - label.len() + 1;
                joined.push_str(&format!("\x1b[{column}G{DIM}{label}{PLAIN}"));
            }
        }
        joined
    }
}

/// Returns the name in its brackets, in colour.
fn coloured_head(said: &Said) -> String {
    said.head_with(&format!("\x1b[38;5;{}m{}{PLAIN}", colour(&said.name), said.name))
}

/// Returns a name's colour, which is the same on every terminal.
fn colour(name: &str) -> u8 {
    let mut hasher = FnvHasher::default();
    hasher.write(Name::key_of(name).as_bytes());
    NAME_COLOURS[(hasher.finish() % NAME_COLOURS.len() as u64) as usize]
}

#[cfg(test)]
#[path = "paint_tests.rs"]
mod tests;
