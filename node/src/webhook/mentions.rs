//! `?mention=ben,ana`: the people whom every alert of a post calls.
//!
//! Other members get only the text, so the mentions become a line of it. That line goes where every version counts it for
//! all the alerts, and where it changes no identity.

use chat::alerting::layout;
use folkmoot::Name;
use folkmoot::text::quote;

use super::draft::Draft;

/// The most names in one URL. The alerts need room for mentions of their own.
const MAX_NAMES: usize = 16;

const FENCE: &str = "```";

/// The names that a sender has given.
#[derive(Default)]
pub(crate) struct Mentions {
    pub(crate) names: Vec<Name>,
    /// Those of them that nobody in the chat has. They are mentioned all the same, since the person may yet be added.
    pub(crate) unknown: Vec<Name>,
    /// The first word that could not be used.
    rejected: Option<String>,
}

impl Mentions {
    /// Reads names that are separated by commas or spaces, with or without `@`.
    pub(crate) fn parse(given: &str) -> Self {
        let mut mentions = Self::default();
        for word in given.split([',', ' ']).filter(|word| !word.is_empty()) {
            match word.trim_start_matches('@').parse::<Name>() {
                Ok(name) if mentions.names.contains(&name) => {}
                // A backtick could turn the other mentions into code.
                Ok(name) if !word.contains('`') && mentions.names.len() < MAX_NAMES => mentions.names.push(name),
                _ => _ = mentions.rejected.get_or_insert_with(|| word.into()),
            }
        }
        // The order in a URL must not decide whether two posts are copies.
        mentions.names.sort();
        mentions
    }

    /// Returns the mentions, each after a blank.
    pub(super) fn words(&self) -> String {
        self.names.iter().map(|name| format!(" @{name}")).collect()
    }

    /// Returns what the sender should correct, if anything.
    pub(super) fn complaint(&self) -> Option<String> {
        let mut complaints = Vec::new();
        if let Some(word) = &self.rejected {
            let word = quote(word).replace('`', " ");
            complaints
                .push(format!("`{word}` is not called: `mention` takes up to {MAX_NAMES} names, with commas between"));
        }
        if !self.unknown.is_empty() {
            let names: Vec<_> = self.unknown.iter().map(|name| format!("`{name}`")).collect();
            let names = names.join(" or ");
            complaints.push(format!("nobody in the chat has the name {names}: correct `mention` in the URL"));
        }
        if complaints.is_empty() { None } else { Some(complaints.join("; ")) }
    }
}

/// Adds a line of mentions that counts for every alert of a text.
pub(super) fn call_for_all(words: &str, series: &str, draft: &mut Draft) {
    let words = words.trim();
    if words.is_empty() || draft.is_empty() {
        return;
    }
    let report = draft.report(series);
    let has_state = report.alerts.iter().any(|alert| alert.state.is_some());
    let is_group = report.alerts.len() > 1;
    let text = draft.as_str().trim().to_owned();

    let count = draft.as_str().lines().position(|line| layout::firing_count(line.trim()).is_some());
    if is_group && let Some(count) = count {
        draft.insert_line(count + 1, words);
    } else if is_group && !report.superseded.is_empty() {
        // Several titles of Alertmanager's Slack format share only what stands above them.
        draft.insert_line(0, words);
    } else {
        // Marks count in a block of code only if that is the whole text, which it is about to stop being.
        let code = text.strip_prefix(FENCE).and_then(|rest| rest.strip_suffix(FENCE));
        if has_state && let Some(code) = code.filter(|code| !code.contains(FENCE)) {
            *draft = Draft::default();
            draft.line(code);
        }
        draft.line(words);
    }
}
