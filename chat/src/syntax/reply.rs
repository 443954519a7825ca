//! The replies by which a person takes or closes one alert of a message, such as `[TAKEN] alert 0123456789abcdef`.
//!
//! Monitoring may report several alerts in one message. Somebody who works on only one of them names it by its id, so
//! that the others stay open.

use crate::id::AlertId;

/// The start of a reply that takes one alert.
pub const TAKEN: &str = "[TAKEN]";

/// The length of an alert's id in a reply.
const ID_DIGITS: usize = 16;

/// Reads the alert's id from the text that follows `[TAKEN]` or `[RESOLVED]`.
pub fn alert_named(rest: &str) -> Option<AlertId> {
    let word = rest.strip_prefix(" alert ")?.split(' ').next()?;
    if word.len() != ID_DIGITS {
        return None;
    }
    word.parse().ok()
}
