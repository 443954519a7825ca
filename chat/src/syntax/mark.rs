//! The marks in brackets with which a line gives the state of an alert.

use serde::Serialize;

const FENCE: &str = "```";

/// The marks of Alertmanager, Grafana and Uptime Kuma.
const MARKS: [(&str, AlertState); 6] = [
    ("firing", AlertState::Firing),
    ("alerting", AlertState::Firing),
    ("🔴 down", AlertState::Firing),
    ("resolved", AlertState::Resolved),
    ("ok", AlertState::Resolved),
    ("✅ up", AlertState::Resolved),
];

/// Marks of a script's log that say nothing against its success. `WARN` is missing on purpose, because an alert stays open
/// when in doubt.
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
    pub(super) raw: &'a str,
    pub(super) state: Option<AlertState>,
    /// The mark that gives the state, in lower case and without its brackets.
    pub(super) mark: String,
    /// The name of Uptime Kuma's monitor. Nothing else in its line stays the same when that recovers.
    pub(super) monitor: String,
    /// The line without that mark.
    pub(super) text: String,
    /// True if it has no state, but a mark in upper case such as `[FAILED]`.
    pub(super) has_unknown_mark: bool,
    /// True if one of those marks is not known to be harmless.
    has_worrying_mark: bool,
    pub(super) is_code: bool,
}

impl AlertState {
    /// Returns the mark that a receiver writes.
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
        Line::read(line.trim()).state
    }
}

/// Returns a text with `[RESOLVED]` in place of its first `[OK]`, if only harmless marks keep that from resolving.
///
/// Released members doubt an `[OK]` beside any unknown mark, even `[INFO]`, and stored messages must go on reading as they
/// did. So the parser stays as it is, and the hook calls this before it posts the text.
pub fn spell_out_ok(body: &str) -> Option<String> {
    const OK: &str = "[ok]";
    let lines = lines(body);
    let is_doubted = lines.iter().any(|line| line.has_unknown_mark);
    let may_have_failed = lines.iter().any(|line| line.has_worrying_mark || (line.is_code && line.is_firing()));
    if lines[0].mark != "ok" || !is_doubted || may_have_failed {
        return None;
    }
    let at = body.to_ascii_lowercase().find(OK)?;
    Some(format!("{}{}{}", &body[..at], AlertState::Resolved.mark(), &body[at + OK.len()..]))
}

/// Returns the lines that say something, and at least one.
pub(super) fn lines(body: &str) -> Vec<Line<'_>> {
    let body = body.trim();
    let fences = body.matches(FENCE).count();
    // Scripts wrap their whole output in one block, to keep its columns.
    let is_wrapped = fences == 2 && body.starts_with(FENCE) && body.ends_with(FENCE);
    let mut passed = 0;
    let mut lines = Vec::new();
    for raw in body.lines().map(str::trim) {
        let before = passed + usize::from(raw.starts_with(FENCE));
        passed += raw.matches(FENCE).count();
        // Scripts print `[OK]` for each step that has worked, also in the report of a failure.
        let is_step = !lines.is_empty() && raw.get(..4).is_some_and(|mark| mark.eq_ignore_ascii_case("[ok]"));
        if !is_step && !raw.trim_start_matches('`').is_empty() {
            lines.push(Line { is_code: !is_wrapped && before % 2 == 1 && before < fences, ..Line::read(raw) });
        }
    }
    if lines.is_empty() { vec![Line::default()] } else { lines }
}

impl<'a> Line<'a> {
    /// Looks for a state among the marks with which a line begins.
    fn read(raw: &'a str) -> Self {
        let line = without_bold(raw.trim_start_matches(FENCE));
        let mut rest = line.as_str();
        let mut has_unknown_mark = false;
        let mut has_worrying_mark = false;
        while let Some((mark, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            let word = mark.split_once(':').map_or(mark, |(word, _count)| word);
            if let Some((_, state)) = MARKS.iter().find(|(known, _)| known.eq_ignore_ascii_case(word)) {
                let before = &line[..line.len() - rest.len()];
                // Only Uptime Kuma's marks have emoji.
                let monitor = if word.is_ascii() { String::new() } else { before.into() };
                let text = format!("{before}{}", after.trim_start());
                return Self { raw, state: Some(*state), mark: mark.to_lowercase(), monitor, text, ..Self::default() };
            }
            if is_upper_case_word(word.trim()) {
                has_unknown_mark = true;
                // A level may share its brackets with a time, as in `[INFO 09:15]`.
                has_worrying_mark |= !HARMLESS_MARKS.contains(&word.trim_matches(|c: char| !c.is_alphabetic()));
            }
            rest = after.trim_start();
        }
        Self { raw, text: line, has_unknown_mark, has_worrying_mark, ..Self::default() }
    }

    pub(super) fn is_firing(&self) -> bool {
        self.state == Some(AlertState::Firing)
    }

    /// Returns true for `[FIRING:2]`, with which Alertmanager and Grafana begin a title.
    pub(super) fn is_counted(&self) -> bool {
        self.mark.starts_with("firing:")
    }

    pub(super) fn only_calls(&self) -> bool {
        self.text.split_whitespace().all(|word| word.starts_with('@'))
    }
}

/// Tells `FAILED` and `HTTP 500` from `prod` and from a time such as `2026-01-01T09`.
fn is_upper_case_word(word: &str) -> bool {
    let is_timestamp = word.starts_with(|c: char| c.is_ascii_digit());
    word != "OK" && word.contains(char::is_uppercase) && !word.contains(char::is_lowercase) && !is_timestamp
}

/// Removes the stars around the title with which a line begins.
fn without_bold(line: &str) -> String {
    let is_title = |rest: &&str| rest.starts_with(|c: char| c == '[' || c.is_alphabetic());
    let title = line.strip_prefix("**").and_then(|rest| rest.split_once("**"));
    let title = title.or_else(|| line.strip_prefix('*').filter(is_title)?.split_once('*'));
    title.map_or_else(|| line.into(), |(title, rest)| format!("{title}{rest}"))
}
