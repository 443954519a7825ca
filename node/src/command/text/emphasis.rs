//! Bold and italics, by the rules of the page's `emphasis.js` and in linear time (pure).
//!
//! A mark counts only at the edge of a word, and never in code or a link. That spares `snake_case`, `2*3*4` and
//! `/var/*/log`. Single asterisks stay visible: `rm *old*` may be a pattern, and unlike the page, a terminal cannot put
//! them back into a copy.

use std::ops::Range;

use chat::markup::{Span, spans};

const MARKS: [&str; 4] = ["*", "_", "**", "***"];

/// What cannot stand before an opening mark, besides letters and digits. After an `@`, the mark is part of a name.
const NOT_BEFORE_OPENING: &str = "/\\.=)]}|!%°'’′^-@";

/// What cannot stand after an opening mark, besides white space.
const NOT_AFTER_OPENING: &str = ".,/)";

/// Replaces each byte of code and links during the search, so that they count as words.
const MASK: &str = "x";

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Emphasis {
    pub(super) is_bold: bool,
    pub(super) is_italic: bool,
}

/// A part of a text with one emphasis.
#[derive(Debug)]
pub(super) struct Run<'a> {
    pub(super) text: &'a str,
    pub(super) emphasis: Emphasis,
}

struct Mark {
    bytes: Range<usize>,
    role: Role,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Unpaired,
    Opens,
    Closes,
}

/// Splits a text at its pairs of marks, and drops those that are not shown.
pub(super) fn runs(text: &str) -> Vec<Run<'_>> {
    let mut runs = Vec::new();
    let mut emphasis = Emphasis::default();
    let mut outer = Vec::new();
    let mut done = 0;
    for Mark { bytes, role } in marks(&masked(text)).into_iter().filter(|mark| mark.role != Role::Unpaired) {
        let mark = &text[bytes.clone()];
        let dropped = match (mark, role) {
            ("*", Role::Opens) => bytes.start..bytes.start,
            ("*", _) => bytes.end..bytes.end,
            _ => bytes,
        };
        runs.push(Run { text: &text[done..dropped.start], emphasis });
        done = dropped.end;
        if role == Role::Opens {
            outer.push(emphasis);
            emphasis.is_bold |= mark.starts_with("**");
            emphasis.is_italic |= mark != "**";
        } else {
            emphasis = outer.pop().unwrap_or_default();
        }
    }
    runs.push(Run { text: &text[done..], emphasis });
    runs
}

/// Finds the marks, and pairs those within one line. Pairs nest, and never overlap.
fn marks(text: &str) -> Vec<Mark> {
    let mut marks = Vec::<Mark>::new();
    // For each kind of mark, the position in `marks` of the one that is open.
    let mut open = [None::<usize>; MARKS.len()];
    let mut end = 0;
    for token in text.as_bytes().chunk_by(u8::eq) {
        let start = end;
        end += token.len();
        if token.starts_with(b"\n") {
            open.fill(None);
        }
        let Some(kind) = MARKS.iter().position(|mark| mark.as_bytes() == token) else { continue };
        let before = text[..start].chars().next_back().unwrap_or(' ');
        let after = text[end..].chars().next().unwrap_or(' ');
        if let Some(opening) = open[kind]
            && !before.is_whitespace()
            && !after.is_alphanumeric()
        {
            open = open.map(|other| other.filter(|other| *other < opening));
            marks[opening].role = Role::Opens;
            marks.push(Mark { bytes: start..end, role: Role::Closes });
        } else if can_open(before, after) {
            open[kind] = Some(marks.len());
            marks.push(Mark { bytes: start..end, role: Role::Unpaired });
        }
    }
    marks
}

fn can_open(before: char, after: char) -> bool {
    let continues_word = before.is_alphanumeric() || NOT_BEFORE_OPENING.contains(before);
    !continues_word && !after.is_whitespace() && !NOT_AFTER_OPENING.contains(after)
}

/// Returns a text of the same length, with a [`MASK`] over its code and links.
fn masked(text: &str) -> String {
    let mut masked = String::with_capacity(text.len());
    for span in spans(text) {
        let Span::Prose(mut prose) = span else { continue };
        // Spans are slices of the text.
        let start = prose.as_ptr().addr() - text.as_ptr().addr();
        masked += &MASK.repeat(start - masked.len());
        while let Some(link) = first_link(prose) {
            masked += &prose[..link.start];
            masked += &MASK.repeat(link.len());
            prose = &prose[link.end..];
        }
        masked += prose;
    }
    masked += &MASK.repeat(text.len() - masked.len());
    masked
}

/// Finds a URL, without the punctuation and emphasis around it.
fn first_link(prose: &str) -> Option<Range<usize>> {
    let is_link = |at: &usize| ["http://", "https://"].iter().any(|scheme| prose[*at..].starts_with(scheme));
    let start = prose.match_indices("http").map(|(at, _)| at).find(is_link)?;
    let opening = prose[..start].chars().next_back().filter(|c| "*_'".contains(*c));
    let is_outside = |c| ".,:;!?)]\"”’»".contains(c) || Some(c) == opening;
    let mut link = prose[start..].split(|c: char| c.is_whitespace() || "<>".contains(c)).next()?;
    loop {
        link = link.trim_end_matches(is_outside);
        let without_bold = link.trim_end_matches("**");
        if without_bold.len() == link.len() || without_bold.ends_with('*') {
            return Some(start..start + link.len());
        }
        link = without_bold;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Puts bold runs into braces, and italic ones into angle brackets.
    fn outlined(text: &str) -> String {
        let outline = |Run { text, emphasis }| {
            let text = if emphasis.is_italic { format!("<{text}>") } else { text.to_owned() };
            if emphasis.is_bold { format!("{{{text}}}") } else { text }
        };
        runs(text).into_iter().filter(|run| !run.text.is_empty()).map(outline).collect()
    }

    #[test]
    fn marks_at_the_edges_of_words_give_emphasis() {
        for (text, expected) in [
            ("**é**, _b c_ (***d***)", "{é}, <b c> ({<d>})"),
            ("**a _b_ c**", "{a }{<b>}{ c}"),
            ("**a _b** c_", "{a _b} c_"),
            ("**node_disk_io_now**", "{node_disk_io_now}"),
            ("**`a_`** _https://x.org/?_a_b_.", "{`a_`} <https://x.org/?_a_b>."),
            ("**see https://x.org**!", "{see https://x.org}!"),
            ("rm *old*", "rm <*old*>"),
        ] {
            assert_eq!(outlined(text), expected);
        }
    }

    #[test]
    fn names_patterns_code_and_links_stay_as_they_are() {
        for text in [
            "snake_case_ __name__ @_bob_",
            "2*3*4 2**8**2",
            "rm *.log *.tmp /var/*/log/* **/src/**",
            "*/5 * * * *",
            "f(*args, **kwargs)",
            "`**a**` ```\n_b_\n```",
            "https://x.org/?_a_&b=(*c*)",
            "**see https://x.org/***",
            "**a\nb**",
        ] {
            assert_eq!(outlined(text), text);
        }
    }

    #[test]
    fn the_longest_texts_are_parsed_quickly() {
        for unit in ["_a ", "http://", "http://a ", "`a` ", "*"] {
            assert_eq!(runs(&unit.repeat(1 << 17)).len(), 1);
        }
    }
}
