//! Cuts a text to the length that is shown of it.
//!
//! The sender of an alert chooses how long its name and labels are, but a headline must fit a line. So long texts are
//! cut, and an ellipsis shows that: with a limit of 5, `DiskFull` becomes `Disk…`. The limit counts characters and not
//! bytes, so a cut never falls inside a character.

/// Returns a text with at most `max_chars` characters, which must be at least 1. If it had more, the last is an
/// ellipsis.
pub(super) fn shorten(text: &str, max_chars: usize) -> String {
    let fits = text.chars().nth(max_chars).is_none();
    if fits {
        return text.into();
    }
    text.chars().take(max_chars - 1).chain(['…']).collect()
}
