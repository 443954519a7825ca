//! The line being typed as it appears on the screen, and how to print above it.
//!
//! rustyline can print above its line by itself, but up to version 18 it then stalls on keys that arrive together, as
//! they do over SSH. Version 19 fixes that and needs Rust 1.95; this module can go once the project requires that.

use rustyline::GraphemeClusterMode;
use unicode_segmentation::UnicodeSegmentation as _;

use crate::command::text::layout::TAB_STOP;

/// What the editor has drawn.
#[derive(Default, Debug)]
pub(super) struct Draft {
    pub(super) prompt: String,
    pub(super) text: String,
    /// The cursor's offset in `text`, in bytes.
    pub(super) cursor: usize,
}

impl Draft {
    /// Returns the output that erases the draft, prints whole `lines`, and draws the draft again below them.
    pub(super) fn below(&self, lines: &str, columns: usize) -> String {
        let Self { prompt, text, cursor } = self;
        let (row, column) = self.position(*cursor, columns);
        let (last_row, last_column) = self.position(text.len(), columns);
        // A terminal leaves the cursor on a row that is exactly full.
        let wrap = if last_row > 0 && last_column == 0 && !text.ends_with('\n') { "\n" } else { "" };
        let step = |count, direction| if count == 0 { String::new() } else { format!("\x1b[{count}{direction}") };
        let to_prompt = step(row, 'A');
        let up = step(last_row.saturating_sub(row), 'A');
        let right = step(column, 'C');
        format!("{to_prompt}\r\x1b[J{lines}{prompt}{text}{wrap}{up}\r{right}")
    }

    /// Returns the row and column of an offset in the text.
    pub(super) fn position(&self, offset: usize, columns: usize) -> (usize, usize) {
        // Terminals differ on the width of joined emoji. This is the editor's own guess.
        let mode = GraphemeClusterMode::from_env();
        let drawn = self.prompt.graphemes(true).chain(self.text[..offset].graphemes(true));
        let (row, column) = drawn.fold((0, 0), |(row, column), grapheme| {
            let width = match grapheme {
                "\n" => return (row + 1, 0),
                "\t" => TAB_STOP - column % TAB_STOP,
                _ => mode.width(grapheme).into(),
            };
            if column + width > columns { (row + 1, width) } else { (row, column + width) }
        });
        if column == columns { (row + 1, 0) } else { (row, column) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn print_above(text: &str, cursor: usize) -> String {
        Draft { prompt: "> ".into(), text: text.into(), cursor }.below("hi\n", 6)
    }

    #[test]
    fn the_cursor_returns_to_where_it_was() {
        assert_eq!(print_above("abc", 1), "\r\x1b[Jhi\n> abc\r\x1b[3C");
        assert_eq!(print_above("abcdef", 1), "\r\x1b[Jhi\n> abcdef\x1b[1A\r\x1b[3C");
    }

    #[test]
    fn every_row_of_a_long_draft_is_erased() {
        assert_eq!(print_above("abcd", 4), "\x1b[1A\r\x1b[Jhi\n> abcd\n\r");
        assert_eq!(print_above("a\nb\n", 4), "\x1b[2A\r\x1b[Jhi\n> a\nb\n\r");
        assert_eq!(print_above("abc漢", 6), "\x1b[1A\r\x1b[Jhi\n> abc漢\r\x1b[2C");
    }
}
