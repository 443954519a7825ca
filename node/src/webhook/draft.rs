//! The text of an alert while it is put together.
//!
//! A monitoring system posts JSON to a webhook, and the code for its format adds the fields to a [`Draft`], line by
//! line. The result is one chat message. Each line is cleaned on the way in: colour codes and the passwords in URLs go,
//! and Slack's mentions become ours.
//!
//! A mention such as `@bob`, here named a call, may page somebody, so it must survive. Mentions within code do not
//! count, and so an unclosed code fence in one field must not pair up with that of another. If the text is too long for
//! a message, [`Draft::finish()`] cuts it, and repeats the mentions of the part that is lost.

use std::borrow::Cow;
use std::collections::BTreeSet;

use chat::alerting::Report;
use chat::alerting::layout::QUOTE;
use chat::markup::without_colours;
use folkmoot::mention::calling_words;

use super::calls::{find_calls, replace_calls};
use super::credentials::without_logins;

/// The most bytes that are kept of an alert. What is added to a shortened one fits into the rest of a message.
pub(super) const MAX_ALERT_BYTES: usize = 60_000;

/// The most calls that a shortened alert repeats from the part that it leaves out.
const MAX_REPEATED_CALLS: usize = 32;

/// How much of the latest text is searched for a line that would be repeated, in bytes.
const REPEAT_WINDOW: usize = 2000;

#[derive(Default)]
pub(super) struct Draft {
    text: String,
    /// The offset of a fence that its part of the alert has not closed.
    open_fence: Option<usize>,
}

impl Draft {
    pub(super) fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.text.len()
    }

    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    /// Adds a text on a line of its own, unless it is blank.
    pub(super) fn line(&mut self, text: &str) {
        let text = replace_calls(&without_logins(&without_colours(&with_line_feeds(text))));
        let text = text.trim_start_matches(['\r', '\n']).trim_end();
        if text.is_empty() {
            return;
        }
        self.text += if self.is_empty() { "" } else { "\n" };
        if let Some((number, (last, _))) = text.match_indices("```").enumerate().last() {
            // Fences of two parts would turn all between them into code, which calls nobody.
            if let Some(at) = self.open_fence {
                self.text.replace_range(at..at + 3, "'''");
            }
            self.open_fence = number.is_multiple_of(2).then_some(self.len() + last);
        }
        self.text += text;
    }

    /// Puts a line without fences in front of the one with this number, which counts from 0.
    pub(super) fn insert_line(&mut self, number: usize, line: &str) {
        let offset = self.text.split_inclusive('\n').take(number).map(str::len).sum();
        self.text.insert_str(offset, &format!("{line}\n"));
        self.open_fence = self.open_fence.and_then(|_| self.text.rfind("```"));
    }

    /// Returns what members would read from the text so far.
    pub(super) fn report(&self, series: &str) -> Report {
        let hook = "hook".parse().expect("it is a name");
        Report::parse(self.kept(), &hook, Some(series.as_bytes()).filter(|series| !series.is_empty()))
    }

    /// Adds a line unless the text has just said the same.
    pub(super) fn line_once(&mut self, text: &str) {
        if !self.has(text) {
            self.line(text);
        }
    }

    pub(super) fn has(&self, text: &str) -> bool {
        let start =
            (self.len().saturating_sub(REPEAT_WINDOW + text.len())..).find(|at| self.text.is_char_boundary(*at));
        let recent = &self.text[start.unwrap_or_default()..];
        recent.match_indices(text.trim()).any(|(at, found)| {
            !recent[..at].ends_with(char::is_alphanumeric)
                && !recent[at + found.len()..].starts_with(char::is_alphanumeric)
        })
    }

    pub(super) fn heading(&mut self, title: &str) {
        self.line(&bold(title));
    }

    /// Quotes the lines that `is_stray` picks, as far as a message has room for them.
    pub(super) fn quote(&mut self, mut is_stray: impl FnMut(&str) -> bool) {
        let mut quoted = String::new();
        for line in self.kept().split_inclusive('\n') {
            quoted.extend([if is_stray(line.trim()) { QUOTE } else { "" }, line]);
        }
        self.text.replace_range(..self.kept().len(), &quoted);
        self.open_fence = self.open_fence.and_then(|_| self.text.rfind("```"));
    }

    pub(super) fn last_line(&self) -> String {
        self.text.lines().next_back().unwrap_or_default().trim().into()
    }

    /// Returns the part of the text that fits a message.
    pub(super) fn kept(&self) -> &str {
        if self.len() <= MAX_ALERT_BYTES {
            return &self.text;
        }
        let end = (0..=MAX_ALERT_BYTES).rfind(|at| self.text.is_char_boundary(*at)).unwrap_or_default();
        &self.text[..self.text[..end].rfind('\n').filter(|at| *at > MAX_ALERT_BYTES / 2).unwrap_or(end)]
    }

    /// Returns the text, unless there is none. A long one is cut, says so, and still calls whom it called.
    pub(super) fn finish(self) -> Option<String> {
        let end = self.kept().len();
        let whole = self.text;
        if whole.len() <= MAX_ALERT_BYTES {
            return Some(whole).filter(|whole| !whole.is_empty());
        }
        let (kept, rest) = whole.split_at(end);
        let fence = if kept.matches("```").count() % 2 == 1 { "\n```" } else { "" };
        let calls = lost_calls(&whole, kept);
        Some(format!("{kept}{fence}\n… shortened: {} more bytes are not shown{calls}", rest.len()))
    }
}

/// Replaces each bare carriage return, which ends a line for its sender but not for the parser.
fn with_line_feeds(text: &str) -> Cow<'_, str> {
    if !text.contains('\r') {
        return text.into();
    }
    let lines: Vec<_> = text.split("\r\n").map(|line| line.replace('\r', "\n")).collect();
    lines.join("\r\n").into()
}

/// Returns the calls of a text that a shorter one lacks, each after a blank. Those of everyone come first.
pub(super) fn lost_calls(whole: &str, kept: &str) -> String {
    let kept = calling_words(kept);
    let mut lost = BTreeSet::new();
    for word in find_calls(whole).filter(|word| !kept.contains(word)) {
        let is_personal = !["@all", "@here", "@channel", "@everyone", "<!"].iter().any(|all| word.starts_with(all));
        lost.insert((is_personal, without_closing_parenthesis(&word).to_owned()));
        if lost.len() > MAX_REPEATED_CALLS {
            lost.pop_last();
        }
    }
    lost.iter().map(|(_, word)| format!(" {}", word.replace('`', ""))).collect()
}

/// Turns the `@bob).` of `(ask @bob).` into `@bob`. Names such as `bob(2)` and `bob:)` keep their parenthesis.
fn without_closing_parenthesis(word: &str) -> &str {
    for (at, _) in word.match_indices(')') {
        let (before, rest) = word.split_at(at);
        let is_unmatched = before.matches('(').count() <= before.matches(')').count();
        let follows_name = before.ends_with(|last: char| last.is_alphanumeric() || last == ')');
        let ends_word = !rest.contains(char::is_alphanumeric);
        if is_unmatched && follows_name && ends_word {
            return before;
        }
    }
    word
}

/// Returns true if a text has a word or a mention that another lacks.
pub(super) fn says_more(text: &str, other: &str) -> bool {
    let is_gap = |c: char| c.is_whitespace() || (c.is_ascii_punctuation() && c != '@');
    // `collect` would first list all words, including the repeated ones.
    let mut known = BTreeSet::new();
    known.extend(other.split(is_gap));
    text.split(is_gap).any(|word| !word.is_empty() && !known.contains(word))
}

/// Joins a label and a text, either of which may be empty.
pub(super) fn labelled(label: &str, text: &str) -> String {
    let colon = if label.is_empty() || text.is_empty() { "" } else { ": " };
    format!("{label}{colon}{text}")
}

pub(super) fn bold(text: &str) -> String {
    let text = text.trim();
    if text.is_empty() || text.contains(['*', '\n']) { text.into() } else { format!("**{text}**") }
}

/// Returns a URL that a browser may open, without the password that it may hold.
pub(super) fn web_url(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim().split_once("://")?;
    let authority = rest.split(['/', '?', '#', '\\']).next()?;
    let rest = &rest[authority.rfind('@').map_or(0, |at| at + 1)..];
    let is_web = ["http", "https"].contains(&&*scheme.to_ascii_lowercase()) && !rest.is_empty();
    let encoded = || {
        let codes = [(' ', "%20"), ('"', "%22"), ('<', "%3C"), ('>', "%3E"), ('`', "%60")];
        codes.iter().fold(rest.to_owned(), |url, (c, code)| url.replace(*c, code))
    };
    is_web.then(|| format!("{}://{}", scheme.to_ascii_lowercase(), encoded()))
}
