//! Splits a webhook's message into lines, and finds the marks that say whether an alert is firing or resolved.
//!
//! Monitoring tools and scripts put the state in square brackets at the start of a line. Such a bracket is a *mark*.
//! This is the first step of parsing alerts: it looks at single lines, and leaves it to `outline` to decide which of
//! them begin an alert.
//!
//! | line | state | remaining text |
//! | --- | --- | --- |
//! | `**[FIRING:2] DiskFull** (db1)` | firing | `DiskFull (db1)` |
//! | `[shop] [✅ Up] 200` | resolved | `[shop] 200` |
//! | `[FAILED] upload` | none, but the mark casts doubt on an `[OK]` in the same message | `[FAILED] upload` |
//!
//! Every member parses stored messages for itself, so the result for a given text must never change.

use serde::Serialize;

/// Begins and ends a block of code.
const FENCE: &str = "```";

/// The mark with which a script reports success. Like all state marks, it may be in upper or lower case.
const OK_MARK: &str = "[ok]";

/// The marks that give a state. They are those of Alertmanager, Grafana and Uptime Kuma.
const STATE_MARKS: [(&str, AlertState); 6] = [
    ("firing", AlertState::Firing),
    ("alerting", AlertState::Firing),
    ("🔴 down", AlertState::Firing),
    ("resolved", AlertState::Resolved),
    ("ok", AlertState::Resolved),
    ("✅ up", AlertState::Resolved),
];

/// Marks of a script's log that say nothing against its success. `WARN` is missing on purpose, because an alert stays
/// open when in doubt.
const HARMLESS_MARKS: [&str; 7] = ["TRACE", "DEBUG", "INFO", "NOTICE", "DONE", "PASS", "SUCCESS"];

/// Whether an alert needs somebody.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AlertState {
    /// At least one of the message's alerts is firing.
    Firing,
    /// All of them are resolved.
    Resolved,
}

/// One line of a hook's message.
#[derive(Default)]
pub(super) struct Line<'a> {
    /// The line as it was written, without the white space around it.
    pub(super) raw: &'a str,
    /// The state that one of its marks gives.
    pub(super) state: Option<AlertState>,
    /// The mark that gives the state, in lower case and without its brackets, such as `firing:2`. Otherwise it is
    /// empty.
    pub(super) mark: String,
    /// If the line is from Uptime Kuma, the name of the monitor. Nothing else in the line stays the same on recovery.
    pub(super) monitor: String,
    /// The line without the mark that gives the state, and without the stars of a bold title.
    pub(super) text: String,
    /// True if the line has no state, but a mark in upper case such as `[FAILED]` or `[INFO]`.
    pub(super) has_unknown_mark: bool,
    /// True if it has an unknown mark that is not among the [`HARMLESS_MARKS`].
    has_worrying_mark: bool,
    /// True if the line is inside a block of code.
    pub(super) is_code: bool,
}

impl AlertState {
    /// Returns the mark with which Folkmoot itself writes this state.
    #[doc(hidden)]
    pub fn mark(self) -> &'static str {
        match self {
            Self::Firing => "[FIRING]",
            Self::Resolved => "[RESOLVED]",
        }
    }

    /// Returns the state that the marks of one line give.
    #[doc(hidden)]
    pub fn of_line(line: &str) -> Option<Self> {
        Line::parse(line.trim()).state
    }

    /// Returns the state that a word in brackets stands for.
    fn of_word(word: &str) -> Option<Self> {
        for (known, state) in STATE_MARKS {
            if known.eq_ignore_ascii_case(word) {
                return Some(state);
            }
        }
        None
    }
}

/// Returns a text with `[RESOLVED]` in place of its first `[OK]`, if only harmless marks keep that from resolving.
///
/// The parser does not trust an `[OK]` in a message that has any unknown mark, even `[INFO]`. That cannot change,
/// because released members and stored messages depend on it. So the member that receives a webhook calls this function
/// before it posts the text.
pub fn spell_out_ok(body: &str) -> Option<String> {
    let lines = lines(body);
    let begins_with_ok = lines[0].mark == "ok";
    let is_doubted = lines.iter().any(|line| line.has_unknown_mark);
    let may_have_failed = lines.iter().any(|line| line.has_worrying_mark || (line.is_code && line.is_firing()));
    if !begins_with_ok || !is_doubted || may_have_failed {
        return None;
    }
    // Changing the case of ASCII letters moves no byte, so the offset holds for the original too.
    let offset = body.to_ascii_lowercase().find(OK_MARK)?;
    let before = &body[..offset];
    let after = &body[offset + OK_MARK.len()..];
    Some(format!("{before}{}{after}", AlertState::Resolved.mark()))
}

/// Parses the lines of a message that say something. If there is none, it returns one empty line.
pub(super) fn lines(body: &str) -> Vec<Line<'_>> {
    let body = body.trim();
    let total_fences = body.matches(FENCE).count();
    // Scripts wrap their whole output in one block to keep its columns. Such a message is read as ordinary text.
    let is_wrapped = total_fences == 2 && body.starts_with(FENCE) && body.ends_with(FENCE);

    let mut fences_above = 0;
    let mut lines = Vec::new();
    for raw in body.lines() {
        let raw = raw.trim();
        let fences_before_text = if raw.starts_with(FENCE) { fences_above + 1 } else { fences_above };
        fences_above += raw.matches(FENCE).count();

        let is_blank = raw.trim_start_matches('`').is_empty();
        // Scripts print `[OK]` for each step that has worked, also in the report of a failure. So it counts only in the
        // first line.
        let is_successful_step = !lines.is_empty() && starts_with_ok(raw);
        if is_blank || is_successful_step {
            continue;
        }

        // After an odd number of fences a block is open. It counts only if a later fence closes it.
        let is_in_block = fences_before_text % 2 == 1 && fences_before_text < total_fences;
        let mut line = Line::parse(raw);
        line.is_code = is_in_block && !is_wrapped;
        lines.push(line);
    }
    if lines.is_empty() {
        lines.push(Line::default());
    }
    lines
}

impl<'a> Line<'a> {
    /// Looks for a state among the marks with which a line begins. The first one that gives a state counts.
    fn parse(raw: &'a str) -> Self {
        let plain = without_bold(raw.trim_start_matches(FENCE));
        let mut rest = plain.as_str();
        let mut has_unknown_mark = false;
        let mut has_worrying_mark = false;
        while let Some((mark, after)) = split_mark(rest) {
            let after = after.trim_start();
            // A count may follow the word, as in `[FIRING:2]`.
            let (word, _count) = mark.split_once(':').unwrap_or((mark, ""));
            if let Some(state) = AlertState::of_word(word) {
                let before = &plain[..plain.len() - rest.len()];
                // Only Uptime Kuma's marks have emoji. It writes the name of the monitor in front of them.
                let monitor = if word.is_ascii() { String::new() } else { before.into() };
                let text = format!("{before}{after}");
                return Self { raw, state: Some(state), mark: mark.to_lowercase(), monitor, text, ..Self::default() };
            }
            if is_upper_case_word(word.trim()) {
                has_unknown_mark = true;
                // A log level may share its brackets with a time, as in `[INFO 09:15]`.
                let level = word.trim_matches(|c: char| !c.is_alphabetic());
                if !HARMLESS_MARKS.contains(&level) {
                    has_worrying_mark = true;
                }
            }
            rest = after;
        }
        Self { raw, text: plain, has_unknown_mark, has_worrying_mark, ..Self::default() }
    }

    pub(super) fn is_firing(&self) -> bool {
        self.state == Some(AlertState::Firing)
    }

    /// Returns true if its mark has a count, like the `[FIRING:2]` with which Alertmanager and Grafana begin a title.
    pub(super) fn is_counted_title(&self) -> bool {
        self.mark.starts_with("firing:")
    }

    /// Returns true if its text has nothing but mentions such as `@ana @all`, or is empty.
    pub(super) fn has_only_mentions(&self) -> bool {
        self.text.split_whitespace().all(|word| word.starts_with('@'))
    }
}

/// Splits `[MARK]REST` into the mark and the rest.
fn split_mark(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix('[')?.split_once(']')
}

fn starts_with_ok(line: &str) -> bool {
    match line.get(..OK_MARK.len()) {
        Some(start) => start.eq_ignore_ascii_case(OK_MARK),
        None => false,
    }
}

/// Returns true for a mark that may report a failure, such as `FAILED` or `HTTP 500`, but not for a tag such as `prod`.
fn is_upper_case_word(word: &str) -> bool {
    // The `T` in a time such as `2026-01-01T09` is no word.
    let is_timestamp = word.starts_with(|c: char| c.is_ascii_digit());
    let is_upper_case = word.contains(char::is_uppercase) && !word.contains(char::is_lowercase);
    is_upper_case && !is_timestamp && word != "OK"
}

/// Removes the stars around the title with which a line begins. Markdown has two on each side, and Slack has one.
fn without_bold(line: &str) -> String {
    if let Some(after_stars) = line.strip_prefix("**")
        && let Some((title, rest)) = after_stars.split_once("**")
    {
        return format!("{title}{rest}");
    }
    // A single star may also be a bullet or a wildcard, as in `*.example.org`, so a mark or a letter must follow it.
    if let Some(after_star) = line.strip_prefix('*')
        && after_star.starts_with(|c: char| c == '[' || c.is_alphabetic())
        && let Some((title, rest)) = after_star.split_once('*')
    {
        return format!("{title}{rest}");
    }
    line.into()
}
