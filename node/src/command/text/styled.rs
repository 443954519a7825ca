//! The styles within a message on a terminal (pure).
//!
//! The text is laid out first, so styles cannot change where its rows end. The layout adds and drops only white space,
//! which lets each other character find its style by counting.

use std::iter::repeat_n;

use folkmoot::AlertState;

use super::emphasis::{self, Emphasis};
use super::layout::{Layout, printable};
use super::shown::{Body, badge};

pub(super) const BOLD: &str = "\x1b[1m";
pub(super) const PLAIN: &str = "\x1b[0m";
const ITALIC: &str = "\x1b[3m";
const BOLD_ITALIC: &str = "\x1b[1;3m";
const FIRING: &str = "\x1b[1;38;5;167m";
const RESOLVED: &str = "\x1b[38;5;28m";

struct Piece<'a> {
    text: &'a str,
    /// The sequence that begins its style, or nothing.
    style: &'static str,
}

/// Returns the rows of a message. Each begins and ends in the style `base`, and the head gets no other.
pub(super) fn rows(layout: Layout, head: &str, body: &Body, base: &str) -> Vec<String> {
    let pieces = pieces(body);
    let text: String = pieces.iter().map(|piece| piece.text).collect();
    let of_text = pieces.iter().flat_map(|piece| {
        let count = piece.text.lines().map(|line| count_visible(&printable(line))).sum();
        repeat_n(piece.style, count)
    });
    let mut styles = repeat_n("", count_visible(head)).chain(of_text);
    layout.rows(head, &text).iter().map(|row| apply(row, &mut styles, base)).collect()
}

fn pieces(body: &Body) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    if let Some(state) = body.state {
        pieces.push(Piece { text: badge(state), style: if state == AlertState::Resolved { RESOLVED } else { FIRING } });
    }
    if body.is_verbatim {
        pieces.push(Piece { text: &body.text, style: "" });
    } else {
        let runs = emphasis::runs(&body.text).into_iter();
        pieces.extend(runs.map(|run| Piece { text: run.text, style: style_of(run.emphasis) }));
    }
    pieces
}

fn style_of(emphasis: Emphasis) -> &'static str {
    match (emphasis.is_bold, emphasis.is_italic) {
        (true, true) => BOLD_ITALIC,
        (true, false) => BOLD,
        (false, true) => ITALIC,
        (false, false) => "",
    }
}

fn count_visible(text: &str) -> usize {
    text.chars().filter(|c| !c.is_whitespace()).count()
}

/// Gives each visible character of a row the next style.
fn apply(row: &str, styles: &mut impl Iterator<Item = &'static str>, base: &str) -> String {
    let mut painted = String::new();
    let mut current = "";
    let mut done = 0;
    for (at, visible) in row.match_indices(|c: char| !c.is_whitespace()) {
        let style = styles.next().unwrap_or_default();
        if style != current && !current.is_empty() {
            painted.extend([PLAIN, base]);
        }
        painted.extend([&row[done..at], if style == current { "" } else { style }, visible]);
        current = style;
        done = at + visible.len();
    }
    if !current.is_empty() {
        painted.extend([PLAIN, base]);
    }
    painted + &row[done..]
}

/// Renders any bytes as a message on a terminal.
///
/// # Panics
///
/// More than marks and white space is lost, the text controls the terminal, or a style outlasts its row.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    let body = Body::new(String::from_utf8_lossy(bytes));
    let layout = Layout { columns: 8 + bytes.len() % 73, margin: 0, indent: 2 };
    let mut seen = String::new();
    for row in rows(layout, "[al]", &body, "") {
        assert!(row.rfind('\x1b').is_none_or(|last| row[last..].starts_with(PLAIN)), "{row:?}");
        seen += &[BOLD, ITALIC, BOLD_ITALIC, PLAIN].iter().fold(row, |row, style| row.replace(style, ""));
    }
    assert!(!seen.contains(char::is_control), "{seen:?}");
    let content = |text: &str| text.replace(|c: char| c.is_whitespace() || "*_".contains(c), "");
    assert_eq!(content(&seen), content(&layout.rows("[al]", &body.text).concat()));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NARROW: Layout = Layout { columns: 14, margin: 0, indent: 2 };

    #[test]
    fn a_style_follows_its_words_across_rows_tabs_and_escapes() {
        let body = Body::new("\x07\r\n\t**one two** _漢_");
        let expected = [r"[al] \u{7}", "        \x1b[1mone\x1b[0m", "\x1b[1mtwo\x1b[0m \x1b[3m漢\x1b[0m"];
        assert_eq!(rows(NARROW, "[al]", &body, ""), expected);
    }

    #[test]
    fn a_call_stays_bold_after_italics_and_a_name_has_no_emphasis() {
        assert_eq!(rows(NARROW, "[_al_]", &Body::new("_a_ b"), BOLD), ["[_al_] \x1b[3ma\x1b[0m\x1b[1m b"]);
    }

    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("terminal", fuzz);
    }

    proptest! {
        #[test]
        fn only_marks_are_lost(text in "(http://|```|\\*\\*| _|[ a漢*_`.\n\r\t\x1b\u{a0}]){0,40}") {
            fuzz(text.as_bytes());
        }
    }
}
