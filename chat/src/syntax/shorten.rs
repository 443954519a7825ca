//! Cuts texts to the length that is shown of them.

/// Returns a text with at most so many characters. If it had more, the last is an ellipsis.
pub(super) fn shorten(text: &str, most: usize) -> String {
    if text.chars().nth(most).is_none() {
        return text.into();
    }
    text.chars().take(most - 1).chain(['…']).collect()
}
