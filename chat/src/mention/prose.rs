//! The words of a text in which a mention counts, and the way back to their places in the text.
//!
//! An `@ben` within code or a URL mentions nobody, but one that a script has printed in colour does. So the search runs
//! on a copy without colour codes, and skips code and links. A mention is reported as a range of the original text, so
//! `Plain` remembers how many bytes it has removed where.

use std::ops::Range;

use super::{WIDE_PUNCTUATION, is_part_of_a_name};
use crate::markup::{Span, spans, without_colours};

/// A text without a terminal's colours.
pub(super) struct Plain {
    text: String,
    cuts: Vec<Cut>,
}

/// A place where a colour was removed.
struct Cut {
    /// The offset in the plain text.
    at: usize,
    /// The bytes removed here and earlier.
    removed: usize,
}

/// A word of a plain text.
pub(super) struct Word<'a> {
    pub(super) start: usize,
    pub(super) text: &'a str,
}

impl Plain {
    pub(super) fn new(original: &str) -> Self {
        let mut text = String::new();
        let mut cuts = Vec::new();
        let mut removed = 0;
        // Only the beginning of each part can be a colour.
        for part in split_at_all(original, original.match_indices('\x1b').map(|(at, _)| at)) {
            let kept = without_colours(part);
            removed += part.len() - kept.len();
            cuts.push(Cut { at: text.len(), removed });
            text += &kept;
        }
        Self { text, cuts }
    }

    /// Returns the words outside code. Of a link, only what precedes its `://` is left.
    pub(super) fn words(&self) -> impl Iterator<Item = Word<'_>> {
        spans(&self.text)
            .into_iter()
            .filter_map(|span| if let Span::Prose(part) = span { Some(part) } else { None })
            .flat_map(str::split_whitespace)
            .flat_map(|word| {
                let signs = word.match_indices('@').map(|(at, _)| at);
                split_at_all(word, signs.filter(|at| word[..*at].ends_with(WIDE_PUNCTUATION)))
            })
            .filter_map(|word| word.split("://").next())
            // Every step above yields slices of the text.
            .map(|text| Word { start: text.as_ptr().addr() - self.text.as_ptr().addr(), text })
    }

    /// Returns true if an underscore begins a word.
    pub(super) fn has_italics(&self) -> bool {
        self.text.match_indices('_').any(|(at, _)| !self.text[..at].ends_with(is_part_of_a_name))
    }

    /// Returns where some bytes, at least one, stand in the original text. The colours around them stay outside.
    pub(super) fn in_original(&self, bytes: Range<usize>) -> Range<usize> {
        let original = |byte: usize| {
            let earlier = &self.cuts[..self.cuts.partition_point(|cut| cut.at <= byte)];
            byte + earlier.last().map_or(0, |cut| cut.removed)
        };
        original(bytes.start)..original(bytes.end - 1) + 1
    }
}

/// Returns a text without its colours, its code and its links. If it has italics, an [`upright`] copy follows.
pub(super) fn prose(text: &str) -> String {
    let plain = Plain::new(text);
    let prose = plain.words().map(|word| word.text).collect::<Vec<_>>().join(" ");
    if plain.has_italics() { format!("{prose} {}", upright(&prose)) } else { prose }
}

/// Replaces the marks of italics with spaces. Both forms count, since `_@bob_` calls `bob` while `bob_` is a name too.
pub(super) fn upright(text: &str) -> String {
    let is_inside = |at: usize| {
        text[..at].ends_with(is_part_of_a_name)
            && text[at + 1..].starts_with(|c: char| c == '@' || is_part_of_a_name(c))
    };
    text.char_indices().map(|(at, c)| if c == '_' && !is_inside(at) { ' ' } else { c }).collect()
}

/// Splits a text at ascending offsets.
fn split_at_all(text: &str, offsets: impl Iterator<Item = usize>) -> impl Iterator<Item = &str> {
    offsets.chain([text.len()]).scan(0, |start, end| Some(&text[std::mem::replace(start, end)..end]))
}
