//! The lines that structure a post with a series. The receiver writes them, and quotes a sender's lines that look alike.
//!
//! ```text
//! **1 firing, 1 resolved**                   the count, unless there is only one alert
//! The sender has left out 3 more.            the post ends no alert by omitting it
//! **[FIRING] DiskFull** (instance=db1)       a header: the state, the name and all labels
//! @ana db1 has 2% left
//! [firing: since 2027-01-03T05:20:00.000Z]   when the outage began, by the sender's clock
//! **[RESOLVED] DiskFull** (instance=db2)
//! ```

use group::Timestamp;

use super::mark::AlertState;

/// Begins the line which says that a group has more alerts than the post.
pub const LEFT_OUT: &str = "The sender has left out";

/// Begins the line after which each header is followed by prose on the same line.
pub const SHORTENED: &str = "Shortened to the first line of each alert.";

/// Takes the meaning from a line that begins with it.
pub const QUOTE: &str = "> ";

/// Returns true for the first line of an alert in a group.
pub fn is_header(line: &str) -> bool {
    line.starts_with("**[FIRING]") || line.starts_with("**[RESOLVED]")
}

/// Returns the number of firing alerts, if the line counts a group's.
pub fn firing_count(line: &str) -> Option<usize> {
    let counts = line.trim_end_matches('*').strip_suffix(" resolved").filter(|_| !line.starts_with(QUOTE))?;
    let (before, resolved) = counts.rsplit_once(" firing, ")?;
    resolved.parse::<usize>().ok()?;
    before.rsplit([' ', '*']).next()?.parse().ok()
}

/// Returns the line that says when the outage of an alert began.
///
/// It looks like a mark with nothing behind it. Version 0.1.4 reads only the headers of a group, so that changes no
/// identity there. It also never shows such a line as an alert's detail, as it would any other.
pub fn start_line(state: AlertState, start: Timestamp) -> String {
    let word = if state == AlertState::Firing { "firing" } else { "resolved" };
    format!("[{word}: since {start}]")
}

/// Returns the time in a [`start_line`].
pub fn start_in(line: &str) -> Option<Timestamp> {
    let rest = line.strip_prefix("[firing: since ").or_else(|| line.strip_prefix("[resolved: since "))?;
    Timestamp::parse(rest.strip_suffix(']')?)
}

/// Returns true for the link that Alertmanager's Slack receiver adds, alone or behind its title.
pub fn is_receiver_link(line: &str) -> bool {
    let link = line.rsplit(" | ").next().unwrap_or(line);
    link.starts_with("http")
        && link.contains("/#/alerts?receiver=")
        && !line.starts_with(QUOTE)
        && !line.starts_with("**")
}

/// Returns the start of a text up to the parenthesis that closes its first one.
pub fn through_parentheses(text: &str) -> Option<&str> {
    let mut depth = 0;
    for (at, parenthesis) in text.match_indices(['(', ')']) {
        depth += if parenthesis == "(" { 1 } else { -1 };
        if depth == 0 {
            return Some(&text[..=at]);
        }
    }
    None
}

/// Returns the name and the labels in a header.
pub(super) fn subject_of(header: &str, is_shortened: bool) -> String {
    let (_mark, rest) = header.split_once(']').unwrap_or_default();
    let (name, rest) = rest.split_once("**").unwrap_or((rest, ""));
    let labels = match rest {
        _ if !is_shortened => rest,
        _ if rest.starts_with(" (") => through_parentheses(rest).unwrap_or(rest),
        _ => "",
    };
    format!("{name}{labels}").trim().into()
}
