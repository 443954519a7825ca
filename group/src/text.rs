//! Rules for the text of messages, and safe display: no text can forge a line or move the cursor of a terminal.
//!
//! Any member can send any text. If Ben's message held a newline and then `[ana] yes`, a terminal would show a message
//! that Ana never wrote. So [`check`] limits only a text's length, and whoever shows it calls [`escape`], which writes
//! such characters out, here as `\n`. The other classes of characters here serve names, in which those that cannot be
//! seen are refused.

use std::borrow::Cow;
use std::fmt::{Display, Write as _};

use serde::Serializer;
use thiserror::Error;

/// The longest text, in bytes of UTF-8.
pub const MAX_TEXT_BYTES: usize = 65_535;

/// The reasons why a text cannot be sent.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum TextError {
    /// The text is empty.
    #[error("there is nothing to say: the text is empty")]
    Empty,
    /// The text is longer than [`MAX_TEXT_BYTES`].
    #[error("a text of {0} bytes is too long: at most {MAX_TEXT_BYTES} can be said at once")]
    TooLong(usize),
}

/// Checks that a text can be sent.
///
/// # Errors
///
/// The text is empty or too long.
pub fn check(text: &str) -> Result<(), TextError> {
    match text.len() {
        0 => Err(TextError::Empty),
        1..=MAX_TEXT_BYTES => Ok(()),
        longer => Err(TextError::TooLong(longer)),
    }
}

/// Returns true if a character would control a terminal or reorder the characters around it, instead of being visible.
///
/// These are the control characters, line and paragraph separators, and characters that switch the direction of
/// writing.
pub fn acts_unseen(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// Returns true if a character is invisible in a name and no script needs it there. Two different names must not look
/// the same.
///
/// The set is Unicode 17's `Default_Ignorable_Code_Point` (`DerivedCoreProperties.txt`) without the [joiners](joins).
pub fn is_unseen(c: char) -> bool {
    let is_ignorable = matches!(
        c,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}'..='\u{1160}' | '\u{17b4}'..='\u{17b5}' | '\u{180b}'..='\u{180f}'
            | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fff8}' | '\u{1bca0}'..='\u{1bca3}'
            | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}'
    );
    is_ignorable && !joins(c)
}

/// Returns true if a character changes the look of its neighbours: a joiner or a variation selector. Some scripts and
/// emoji need them.
pub fn joins(c: char) -> bool {
    matches!(c, '\u{200c}' | '\u{200d}' | '\u{fe0e}' | '\u{fe0f}')
}

/// Returns true if a character looks like empty space: white space, and the braille pattern without a dot.
pub fn is_blank(c: char) -> bool {
    c.is_whitespace() || c == '\u{2800}'
}

/// Returns the text with every character that [`acts_unseen`] written out, such as `\n` or `\u{1b}`.
pub fn escape(text: &str) -> Cow<'_, str> {
    if !text.chars().any(acts_unseen) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        match c {
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            '\t' => escaped.push_str("\\t"),
            c if acts_unseen(c) => {
                let _ = write!(escaped, "{}", c.escape_unicode());
            }
            c => escaped.push(c),
        }
    }
    Cow::Owned(escaped)
}

/// Serializes a value as the text that it displays, for `#[serde(serialize_with)]`.
///
/// # Errors
///
/// The serializer refuses the text.
pub fn display<S: Serializer>(value: &impl Display, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

/// The most characters of a person's input that an error message repeats. No name is as long.
const MAX_QUOTED_CHARS: usize = 64;

/// Returns a person's input as an error message repeats it: [escaped](escape), and cut to a useful length.
pub fn quote(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(MAX_QUOTED_CHARS) {
        None => escape(text),
        Some((end, _)) => Cow::Owned(format!("{}…", escape(&text[..end]))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_would_move_a_cursor_or_forge_a_line_is_written_out() {
        assert_eq!(escape("a\x1b[2Jb\n[Bob] Hi\r\t"), "a\\u{1b}[2Jb\\n[Bob] Hi\\r\\t");
        assert_eq!(escape("left\u{202e}right"), "left\\u{202e}right");
        assert!(matches!(escape("plain, ä 漢 👩‍🚀"), Cow::Borrowed(_)));
    }

    #[test]
    fn what_is_told_back_is_no_longer_than_it_is_of_use() {
        assert_eq!(quote("Bob\n"), "Bob\\n");
        assert_eq!(quote(&"é".repeat(60_000)), format!("{}…", "é".repeat(64)));
    }

    #[test]
    fn a_text_has_1_to_65535_bytes() {
        assert_eq!(check(""), Err(TextError::Empty));
        assert_eq!(check(&"x".repeat(65_535)), Ok(()));
        assert_eq!(check(&"x".repeat(65_536)), Err(TextError::TooLong(65_536)));
    }
}
