//! The parser that finds the alerts in a hook's message, each with its identity and state.
//!
//! Older members carry only a message's text and key, so these must say everything. The key tells whether the sender has
//! named a *series*.
//!
//! | series | text | alerts |
//! | --- | --- | --- |
//! | yes | Alertmanager's Slack format | its title |
//! | yes | has [headers](super::layout) | each header |
//! | yes | any other | the series itself |
//! | no | has a title `[FIRING:n] NAME (VALUES)` | each such title |
//! | no | any other | each marked line outside code |
//!
//! `[RESOLVED] NAME` looks the same in several of these formats, so it ends what it would end in any of them.

use group::{Name, Timestamp};

use super::identity::{Identity, hash};
use super::instance::identifying_words;
use super::layout;
use super::mark::{self, AlertState, Line};

/// The most alerts that are read from one message. No receiver fits more headers with names into one.
const MAX_ALERTS: usize = 4096;

pub(super) struct Outline<'a> {
    pub(super) lines: Vec<Line<'a>>,
    pub(super) alerts: Vec<Found>,
    /// The alerts that end unless this post says that they fire.
    pub(super) superseded: Vec<Identity>,
    hook: &'a Name,
    series: Option<&'a [u8]>,
}

pub(super) struct Found {
    pub(super) line: usize,
    pub(super) state: AlertState,
    pub(super) subject: String,
    /// One for a firing alert, and one for each reading of a resolution.
    pub(super) identities: Vec<Identity>,
}

impl<'a> Outline<'a> {
    pub(super) fn parse(body: &'a str, hook: &'a Name, series: Option<&'a [u8]>) -> Self {
        let mut outline = Self { lines: mark::lines(body), alerts: Vec::new(), superseded: Vec::new(), hook, series };
        match series {
            None => outline.read_text(),
            Some(_) if outline.has(layout::is_receiver_link) => outline.read_slack(),
            Some(_) if outline.has(layout::is_header) => outline.read_group(),
            Some(_) => outline.read_single(),
        }
        outline
    }

    /// Returns the alert that gives the whole message its state.
    pub(super) fn main_alert(&self) -> Option<&Found> {
        self.alerts.iter().find(|alert| alert.state == AlertState::Firing).or(self.alerts.first())
    }

    /// Returns each alert with its lines, which last until the next alert.
    pub(super) fn sections(&self) -> impl Iterator<Item = (&Found, &[Line<'a>])> {
        let ends = self.alerts.iter().skip(1).map(|next| next.line).chain([self.lines.len()]);
        self.alerts.iter().zip(ends).map(|(found, end)| (found, &self.lines[found.line..end]))
    }

    /// Returns the time at which the outage in an alert's lines began. Only a post with a series says that.
    pub(super) fn start_in(&self, section: &[Line<'_>]) -> Option<Timestamp> {
        self.series?;
        section.iter().find_map(|line| layout::start_in(line.raw))
    }

    /// Returns the identity of a message that gives no state.
    pub(super) fn stateless_identity(&self) -> Identity {
        self.script_identity(&self.lines[0].text, &words_of(&self.lines[1..]))
    }

    fn read_group(&mut self) {
        let count = self.lines.iter().enumerate().find_map(|(at, line)| Some((at, layout::firing_count(line.raw)?)));
        let mut headers = self.positions(|line| layout::is_header(line.raw));
        // Grafana's title comes first, and may look like a header.
        match count {
            Some((heading, _)) => headers.retain(|at| heading < *at),
            None => headers = Vec::from_iter(headers.into_iter().max_by_key(|at| self.lines[*at].is_firing())),
        }
        if headers.is_empty() {
            return self.read_single();
        }
        let firing = headers.iter().filter(|at| self.lines[**at].is_firing()).count();
        let is_cut = count.is_some_and(|(_, announced)| firing < announced);
        let is_shortened = self.has(|line| line.starts_with(layout::SHORTENED));
        let scope = self.scope("series", "");
        for at in headers {
            let subject = layout::subject_of(self.lines[at].raw, is_shortened);
            self.add(at, vec![Identity::new(scope, [subject.as_str()])], subject);
        }
        if !is_cut && !self.has(|line| line.starts_with(layout::LEFT_OUT)) {
            self.superseded.push(Identity::new(scope, []));
        }
    }

    fn read_single(&mut self) {
        let marked = self.positions(|line| line.state.is_some());
        let Some(&at) = marked.iter().find(|at| self.lines[**at].is_firing()).or(marked.first()) else { return };
        let series = Identity::new(self.scope("series", ""), []);
        self.add(at, vec![series], self.lines[at].text.clone());
    }

    /// The default title is the first marked line or, behind a template's text, the last.
    fn read_slack(&mut self) {
        if let Some(&at) = self.positions(Line::is_counted).last() {
            return self.add_title(at);
        }
        let marked = self.positions(|line| line.mark == "resolved");
        let Some((&first, &last)) = marked.first().zip(marked.last()) else { return self.read_single() };
        let with_values = [first, last].into_iter().filter(|at| self.lines[*at].text.contains('('));
        let mut identities: Vec<_> = with_values.map(|at| self.title_identity(at)).collect();
        identities.dedup();
        if identities.is_empty() {
            identities.push(self.title_identity(first));
        }
        self.add(first, identities, self.lines[first].text.clone());
    }

    fn read_text(&mut self) {
        let titles = self.positions(|line| line.is_counted() && !line.is_code);
        if !titles.is_empty() {
            return titles.into_iter().for_each(|at| self.add_title(at));
        }
        let is_doubtful = self.lines[0].mark != "resolved"
            && self.lines.iter().any(|line| line.has_unknown_mark || line.is_code && line.is_firing());
        let marked = self.positions(|line| line.state.is_some() && !line.is_code);
        let shared = words_of(&self.lines[..marked.first().copied().unwrap_or_default()]);
        let ends = marked.iter().copied().skip(1).chain([self.lines.len()]);
        for (&at, end) in marked.iter().zip(ends) {
            let line = &self.lines[at];
            if is_doubtful && !line.is_firing() {
                continue;
            }
            // Monitoring tools identify an alert in its first line, whereas a script may name its host below.
            let has_labels = layout::is_header(line.raw) && line.raw.contains("** (") && line.raw.contains('=');
            let is_from_tool = has_labels || line.is_firing() && line.mark != "firing";
            let words = if is_from_tool { String::new() } else { shared.clone() + &words_of(&self.lines[at..end]) };
            let name = if line.monitor.is_empty() { &line.text } else { &line.monitor };
            let mut identities = vec![self.script_identity(name, &words)];
            if line.mark == "resolved" {
                identities.push(self.title_identity(at));
            }
            self.add(at, identities, line.text.clone());
        }
    }

    /// A title with another count is another alert, so that nobody is taken to have the outage that has joined it.
    fn add_title(&mut self, at: usize) {
        let title = self.title_identity(at);
        let count = self.lines[at].mark.split(',').next().unwrap_or_default();
        self.add(at, vec![title.variant(count)], self.lines[at].text.clone());
        self.superseded.push(title);
    }

    fn add(&mut self, line: usize, identities: Vec<Identity>, subject: String) {
        let state = self.lines[line].state.unwrap_or(AlertState::Firing);
        self.alerts.push(Found { line, state, subject, identities });
    }

    fn title_identity(&self, at: usize) -> Identity {
        // A template may put the name below the mark.
        let title = self.lines[at..].iter().map(|line| line.text.as_str()).find(|text| !text.is_empty());
        let title = title.unwrap_or_default().split(" | http").next().unwrap_or_default();
        let (name, values) = title.split_once('(').unwrap_or((title, ""));
        let scope = if self.series.is_some() { self.scope("series", "") } else { self.scope("title", name.trim()) };
        Identity::new(scope, values.split([' ', '(', ')']).filter(|value| !value.is_empty() && !value.starts_with('@')))
    }

    /// Mentions are left out, because a resolution often calls nobody.
    fn script_identity(&self, name: &str, words: &str) -> Identity {
        let name: Vec<_> = name.split_whitespace().filter(|word| !word.starts_with('@')).collect();
        let scope = self.scope("text", name.join(" ").trim_end_matches(','));
        Identity::new(scope, Some(words).filter(|words| !words.is_empty()))
    }

    fn scope(&self, format: &str, name: &str) -> u64 {
        hash(&[self.hook.as_str().as_bytes(), self.series.unwrap_or_default(), format.as_bytes(), name.as_bytes()])
    }

    fn has(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.lines.iter().any(|line| is_wanted(line.raw))
    }

    fn positions(&self, is_wanted: impl Fn(&Line<'a>) -> bool) -> Vec<usize> {
        (0..self.lines.len()).filter(|at| is_wanted(&self.lines[*at])).take(MAX_ALERTS).collect()
    }
}

/// Returns the identifying words of the lines without a state, each followed by a space.
pub(super) fn words_of(lines: &[Line<'_>]) -> String {
    let details = lines.iter().filter(|line| line.state.is_none() && layout::firing_count(line.raw).is_none());
    details.flat_map(|line| identifying_words(&line.text)).flat_map(|word| [word, " "]).collect()
}
