//! Lays out the text of a message on a terminal (pure).
//!
//! Line breaks, tabs and direction marks take effect, and other control characters are written out. The caller indents
//! every row but the first, so that no text can pass for another message.

use folkmoot::text::{acts_unseen, escape, is_unseen};

use super::wrap;

/// The distance between tab stops, in columns.
pub(crate) const TAB_STOP: usize = 8;

/// The space for a message, in columns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    /// The width of the terminal.
    pub(crate) columns: usize,
    /// What stays free on the right.
    pub(crate) margin: usize,
    /// What stays free on the left, after the first row.
    pub(crate) indent: usize,
}

impl Layout {
    /// Returns the rows of a text that follows `head`. A long URL gets a row of its own for the terminal to wrap, which
    /// keeps it in one piece for clicking and copying.
    pub(crate) fn rows(self, head: &str, text: &str) -> Vec<String> {
        let mut rows = Vec::new();
        for line in text.lines().map(printable) {
            let line = if rows.is_empty() { format!("{head} {line}") } else { line };
            let mut rest = line.as_str();
            while let Some(url) = rest.split(' ').find(|word| self.is_long_url(word))
                && let Some((before, after)) = rest.split_once(url)
            {
                if !before.trim().is_empty() {
                    self.wrap(before.trim_end(), &mut rows);
                }
                rows.push(url.into());
                rest = after.trim_start();
            }
            if !rest.is_empty() || line.is_empty() {
                self.wrap(rest, &mut rows);
            }
        }
        rows
    }

    fn wrap(self, line: &str, rows: &mut Vec<String>) {
        let first = if rows.is_empty() { self.columns - self.margin } else { self.room() };
        rows.extend(wrap::rows(line, first, self.room(), wrap::at_blank).into_iter().map(String::from));
    }

    fn room(self) -> usize {
        self.columns.saturating_sub(self.margin + self.indent)
    }

    /// Returns true for a URL that fits no row, unless the terminal would wrap it into the start of a message or notice.
    fn is_long_url(self, word: &str) -> bool {
        let may_begin_row = |(at, _): (usize, _)| !word.is_ascii() || (self.indent + at).is_multiple_of(self.columns);
        word.contains("://")
            && wrap::width(word) > self.room()
            && word.chars().all(|c| c.is_ascii() || c.is_alphanumeric() && !is_unseen(c))
            && !word.match_indices(['[', '*']).any(may_begin_row)
    }
}

/// Expands the tabs of a line, and writes out what could control the terminal or reverse the order of letters.
pub(super) fn printable(line: &str) -> String {
    let sets_direction =
        |c| matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202c}' | '\u{2066}'..='\u{2069}');
    let mut shown = String::new();
    let mut cell = 0;
    for c in line.chars() {
        if c == '\t' {
            shown.push_str(&" ".repeat(TAB_STOP - wrap::width(&shown[cell..]) % TAB_STOP));
            cell = shown.len();
        } else if acts_unseen(c) && !sets_direction(c) {
            shown.push_str(&escape(c.encode_utf8(&mut [0; 4])));
        } else {
            shown.push(c);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &str) -> Vec<String> {
        Layout { columns: 30, margin: 0, indent: 2 }.rows("[al]", text)
    }

    #[test]
    fn line_breaks_tabs_and_direction_marks_take_effect() {
        assert_eq!(rows("oops\r\n\tat\tx\n\nשלום\u{200f}!\n"), ["[al] oops", "        at      x", "", "שלום\u{200f}!"]);
    }

    #[test]
    fn other_control_characters_are_written_out() {
        assert_eq!(rows("\r\x1b[2J\u{202e}"), [r"[al] \r\u{1b}[2J\u{202e}"]);
    }

    #[test]
    fn a_long_url_stays_whole_unless_it_would_forge_a_message() {
        let url = "https://example.org/dashboard?hosts[]=a";
        assert_eq!(rows(&format!("see {url} now")), ["[al] see", url, "now"]);
        assert!(rows("https://example.org/12345678[bob]:I_resign").iter().all(|row| row.len() <= 30));
    }
}
