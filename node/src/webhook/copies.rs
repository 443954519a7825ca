//! The times of sending, in which the copies of one post differ.
//!
//! Grafana renders a post anew for each member that it sends to. Copies are recognised by a hash of their content, so
//! those times must not be part of it. Any other body is hashed as it came, so that all versions agree on its copies.

use serde_json::Value;

use super::slack;

/// The number of digits in a time in milliseconds, until the year 2286.
const TIME_DIGITS: usize = 13;

/// Returns the content of a body without its times of sending, if it has any.
pub(super) fn without_time_of_sending(json: &mut Value) -> Option<String> {
    let has_timestamps = slack::remove_timestamps(json);
    // Alertmanager sends equal copies. A link in one of its annotations may have a time, but that stays the same.
    let is_alertmanager = json["version"] == "4" || !slack::series(json).is_empty();
    if is_alertmanager && !has_timestamps {
        return None;
    }
    let content = json.to_string();
    if !is_alertmanager && let Some(timeless) = without_ends_of_ranges(&content) {
        return Some(timeless);
    }
    has_timestamps.then_some(content)
}

/// Removes the end of the range from each link to a dashboard, such as `/d/hosts?from=1798950000000&to=1798953630120`.
/// Returns `None` if there is no such link.
fn without_ends_of_ranges(content: &str) -> Option<String> {
    let mut timeless = String::new();
    for word in content.split_inclusive([' ', '"', '\\']) {
        if !word.contains("/d/") {
            timeless += word;
            continue;
        }
        // In Slack's format the separator is `&amp;`.
        for parameter in word.split_inclusive(['?', '&', ';']) {
            let value = parameter.strip_prefix("to=").unwrap_or_default();
            let is_time = value.bytes().take_while(u8::is_ascii_digit).count() == TIME_DIGITS;
            timeless += if is_time { &value[TIME_DIGITS..] } else { parameter };
        }
    }
    (timeless.len() < content.len()).then_some(timeless)
}
