//! The text format in which Folkmoot posts a group of alerts from Alertmanager or Grafana.
//!
//! A webhook brings JSON, but only a plain chat message reaches the other members. So the member that receives the
//! webhook renders the alerts as text, and every member parses that text again. Writer and parser share the definitions
//! in this file, so that they agree on which lines have a meaning:
//!
//! ```text
//! **1 firing, 1 resolved**                   the count, unless there is only one alert
//! The sender has left out 3 more.            the post ends no alert by omitting it
//! **[FIRING] DiskFull** (instance=db1)       a header: the state, the name and all labels
//! @ana db1 has 2% left                       the sender's own text
//! [firing: since 2027-01-03T05:20:00.000Z]   when the outage began, by the sender's clock
//! **[RESOLVED] DiskFull** (instance=db2)     the header of the next alert
//! http://alertmanager.example:9093           the sender's own address
//! ```
//!
//! If the sender's own text has a line that looks like one of these, the writer puts [`QUOTE`] in front of it. Stored
//! messages have this format, so it must not change.

use group::Timestamp;

use super::mark::AlertState;

/// Begins the line which says that a group has more alerts than the post.
pub const LEFT_OUT: &str = "The sender has left out";

/// Begins the line which says that each header has the alert's text behind it, on the same line.
pub const SHORTENED: &str = "Shortened to the first line of each alert.";

/// The label of the sender's address in a shortened post, which has it above the alerts.
pub const DETAILS: &str = "Details";

/// Begins each line that the hook adds at the end of a message, to say what was wrong with the post.
pub const NOTE: &str = "Note: ";

/// Makes a line ordinary text if it stands at its start, even if the rest looks like a header or a count.
pub const QUOTE: &str = "> ";

/// Returns true for the first line of an alert in a group.
pub fn is_header(line: &str) -> bool {
    line.starts_with("**[FIRING]") || line.starts_with("**[RESOLVED]")
}

/// Returns the number of firing alerts if the line is the count of a group: 2 for `**2 firing, 1 resolved**`.
pub fn firing_count(line: &str) -> Option<usize> {
    if line.starts_with(QUOTE) {
        return None;
    }
    // Other text may stand before the count, so the line is read from its end.
    let rest = line.trim_end_matches('*').strip_suffix(" resolved")?;
    let (rest, resolved) = rest.rsplit_once(" firing, ")?;
    if resolved.parse::<usize>().is_err() {
        return None;
    }
    let firing = rest.rsplit([' ', '*']).next()?;
    firing.parse().ok()
}

/// Returns the line that says when the outage of an alert began.
///
/// The line looks like a state mark with nothing behind it, which makes it harmless for version 0.1.4. That version
/// reads only the headers of a group, so no identity changes, and it never shows such a line as an alert's detail.
pub fn start_line(state: AlertState, start: Timestamp) -> String {
    let word = match state {
        AlertState::Firing => "firing",
        AlertState::Resolved => "resolved",
    };
    format!("[{word}: since {start}]")
}

/// Returns the time in a [`start_line`], or `None` for any other line.
pub fn start_in(line: &str) -> Option<Timestamp> {
    let rest = line.strip_prefix("[firing: since ").or_else(|| line.strip_prefix("[resolved: since "))?;
    let time = rest.strip_suffix(']')?;
    Timestamp::parse(time)
}

/// Returns the URL in a line that has nothing else, apart from the label [`DETAILS`] if the post `is_shortened`.
pub(super) fn address_in(line: &str, is_shortened: bool) -> Option<&str> {
    let url = if is_shortened { line.strip_prefix(DETAILS)?.strip_prefix(": ")? } else { line };
    let is_url = url.starts_with("http://") || url.starts_with("https://");
    if is_url && !url.contains(' ') { Some(url) } else { None }
}

/// Returns true for the link that Alertmanager's Slack receiver adds, either alone or as `TITLE | LINK`.
pub fn is_receiver_link(line: &str) -> bool {
    // A quoted line is ordinary text, and a bold one is a header or a title.
    if line.starts_with(QUOTE) || line.starts_with("**") {
        return false;
    }
    let link = line.rsplit(" | ").next().unwrap_or(line);
    link.starts_with("http") && link.contains("/#/alerts?receiver=")
}

/// Returns the start of a text up to the parenthesis that closes its first one: `(a (b))` for `(a (b)) c (d)`.
pub fn through_parentheses(text: &str) -> Option<&str> {
    let mut depth = 0;
    for (offset, parenthesis) in text.match_indices(['(', ')']) {
        if parenthesis == "(" {
            depth += 1;
        } else {
            depth -= 1;
        }
        if depth == 0 {
            return Some(&text[..=offset]);
        }
    }
    None
}

/// Returns the name and the labels in a header: `DiskFull (instance=db1)` for `**[FIRING] DiskFull** (instance=db1)`.
///
/// `is_shortened` says that the post has the line [`SHORTENED`].
pub(super) fn subject_of(header: &str, is_shortened: bool) -> String {
    let (_mark, after_mark) = header.split_once(']').unwrap_or_default();
    let (name, after_name) = after_mark.split_once("**").unwrap_or((after_mark, ""));
    // The subject identifies the alert, so the text that a shortened post has behind the labels must stay out of it.
    let labels = if !is_shortened {
        after_name
    } else if after_name.starts_with(" (") {
        through_parentheses(after_name).unwrap_or(after_name)
    } else {
        ""
    };
    format!("{name}{labels}").trim().into()
}
