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
    pub(super) fn below(&self, lines: &str, columns: usize, rows: usize) -> String {
        let (row, column) = self.position(self.cursor, columns);
        let (last_row, _) = self.position(self.text.len(), columns);
        // tmux copies a screen to its scrollback if that is erased from the very top.
        let erase = if last_row + 1 < rows { "\x1b[J" } else { "\x1b[K\x1b[B\x1b[J\x1b[A" };
        let visible = self.visible(columns, rows);
        let wrap = if self.ends_in_full_row(columns) { "\n" } else { "" };
        let step = |count, direction| if count == 0 { String::new() } else { format!("\x1b[{count}{direction}") };
        let (to_prompt, up, right) = (step(row, 'A'), step(last_row.saturating_sub(row), 'A'), step(column, 'C'));
        format!("{to_prompt}\r{erase}{lines}{visible}{wrap}{up}\r{right}")
    }

    /// Returns as much of the prompt and the text as fits the screen. Rows that scroll off could not be erased again.
    ///
    /// These are the last rows, or those from the cursor's on if that is further up. The editor moves the cursor as if
    /// all were drawn, which comes out right because the terminal stops it at the top.
    pub(super) fn visible(&self, columns: usize, rows: usize) -> String {
        let (cursor_row, _) = self.position(self.cursor, columns);
        let (last_row, _) = self.position(self.text.len(), columns);
        let first = cursor_row.min((last_row + 1).saturating_sub(rows));
        let shown = first..first + rows - usize::from(self.ends_in_full_row(columns));
        self.layout(self.text.len(), columns)
            .filter(|&(grapheme, (row, _))| shown.contains(&row) && (row > first || grapheme != "\n"))
            .map(|(grapheme, _)| grapheme)
            .collect()
    }

    /// Returns the row and column of an offset in the text.
    pub(super) fn position(&self, offset: usize, columns: usize) -> (usize, usize) {
        let (_, (row, column)) = self.layout(offset, columns).last().unwrap_or_default();
        if column == columns { (row + 1, 0) } else { (row, column) }
    }

    /// A terminal leaves the cursor on a row that is exactly full, so a line break is drawn after it.
    fn ends_in_full_row(&self, columns: usize) -> bool {
        let (row, column) = self.position(self.text.len(), columns);
        row > 0 && column == 0 && !self.text.ends_with('\n')
    }

    /// Yields the graphemes up to an offset in the text, each with the row and column at which it ends.
    fn layout(&self, offset: usize, columns: usize) -> impl Iterator<Item = (&str, (usize, usize))> {
        // Terminals differ on the width of joined emoji. This is the editor's own guess.
        let mode = GraphemeClusterMode::from_env();
        let drawn = self.prompt.graphemes(true).chain(self.text[..offset].graphemes(true));
        drawn.scan((0, 0), move |end: &mut (usize, usize), grapheme| {
            let (row, column) = *end;
            let width = match grapheme {
                "\n" => 0,
                "\t" => TAB_STOP - column % TAB_STOP,
                _ => usize::from(mode.width(grapheme)),
            };
            *end = if grapheme == "\n" || column + width > columns { (row + 1, width) } else { (row, column + width) };
            Some((grapheme, *end))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn print_above(text: &str, cursor: usize) -> String {
        Draft { prompt: "> ".into(), text: text.into(), cursor }.below("hi\n", 6, 24)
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
