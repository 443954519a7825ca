//! Finds the alerts in a webhook's message, and gives each its state and its [`Identity`].
//!
//! Older members pass on only a message's text and key, so every member must work out from those which alerts the
//! message opens or ends. For example, this text has two alerts. It opens the first and ends the second:
//!
//! ```text
//! **1 firing, 1 resolved**
//! **[FIRING] DiskFull** (instance=db1)
//! **[RESOLVED] DiskFull** (instance=db2)
//! ```
//!
//! Senders have different formats, so [`Outline::parse`] first picks one. It goes by the text, and by whether the key
//! names a *series*: a sequence of posts that replace each other, such as those of one Alertmanager group.
//!
//! | series | text | alerts |
//! | --- | --- | --- |
//! | yes | Alertmanager's Slack format | one, for its title |
//! | yes | has [headers](super::layout), as in the example | one for each header |
//! | yes | any other | one, for the series itself |
//! | no | has a title `[FIRING:n] NAME (VALUES)` | one for each such title |
//! | no | any other, usually from a script | one for each line outside code that has a state |
//!
//! `[RESOLVED] NAME` looks the same in several of these formats, so it ends what it would end in any of them.
//!
//! The result for a given text must never change. Otherwise an alert that fires at one version would not end at
//! another.

use group::{Name, Timestamp};

use super::identity::{Identity, Source, hash};
use super::instance::identifying_words;
use super::layout;
use super::mark::{self, AlertState, Line};

/// The most alerts that are read from one message. No message has room for more headers with names.
const MAX_ALERTS: usize = 4096;

/// A parsed message: its lines, and the alerts in them.
pub(super) struct Outline<'a> {
    /// There is always at least one line.
    pub(super) lines: Vec<Line<'a>>,
    /// In the order of their lines. It is empty if the message gives no state.
    pub(super) alerts: Vec<ParsedAlert>,
    /// The earlier alerts that this post replaces. They end unless it says that they still fire.
    pub(super) superseded: Vec<Identity>,
    /// The sender, if the message is a group with headers.
    pub(super) source: Option<Source>,
    /// The name of the hook that has posted the message.
    hook: &'a Name,
    /// The hash of the series, if the sender has named one.
    series: Option<&'a [u8]>,
}

/// One alert in a message.
pub(super) struct ParsedAlert {
    /// The index of its first line in [`Outline::lines`].
    pub(super) line_index: usize,
    pub(super) state: AlertState,
    /// Its first line without the state, such as `DiskFull (instance=db1)`.
    pub(super) subject: String,
    /// A firing alert has exactly one. A resolution has one for each format that its text may be in.
    pub(super) identities: Vec<Identity>,
}

/// The line `2 firing, 1 resolved` above the alerts of a group.
struct CountLine {
    index: usize,
    firing: usize,
}

impl<'a> Outline<'a> {
    /// Parses the text of a message, without the label of its room.
    pub(super) fn parse(body: &'a str, hook: &'a Name, series: Option<&'a [u8]>) -> Self {
        let lines = mark::lines(body);
        let mut outline = Self { lines, alerts: Vec::new(), superseded: Vec::new(), source: None, hook, series };
        if series.is_none() {
            outline.parse_without_series();
        } else if outline.has_line(layout::is_receiver_link) {
            outline.parse_slack();
        } else if outline.has_line(layout::is_header) {
            outline.parse_group();
        } else {
            outline.parse_single();
        }
        outline
    }

    /// Returns the alert that gives the whole message its state: the first that fires, or else the first of all.
    pub(super) fn main_alert(&self) -> Option<&ParsedAlert> {
        let first_firing = self.alerts.iter().find(|alert| alert.state == AlertState::Firing);
        first_firing.or(self.alerts.first())
    }

    /// Returns each alert with its lines, which last until the next alert.
    pub(super) fn sections(&self) -> impl Iterator<Item = (&ParsedAlert, &[Line<'a>])> {
        self.alerts.iter().enumerate().map(|(position, alert)| {
            let end = match self.alerts.get(position + 1) {
                Some(next) => next.line_index,
                None => self.lines.len(),
            };
            (alert, &self.lines[alert.line_index..end])
        })
    }

    /// Returns the time at which the outage in an alert's lines began, if they say.
    pub(super) fn start_in(&self, section: &[Line<'_>]) -> Option<Timestamp> {
        // Only a post with a series has such lines. In any other, they would be the sender's own text.
        match self.series {
            Some(_) => section.iter().find_map(|line| layout::start_in(line.raw)),
            None => None,
        }
    }

    /// Returns the identity of a message that gives no state. Its first line counts as its name.
    pub(super) fn stateless_identity(&self) -> Identity {
        let name = &self.lines[0].text;
        self.script_identity(name, &words_of(&self.lines[1..]))
    }

    /// Parses a series in the format of [`layout`], where each header begins an alert.
    fn parse_group(&mut self) {
        let count_line = self.count_line();
        let headers = self.alert_headers(count_line.as_ref());
        if headers.is_empty() {
            self.parse_single();
            return;
        }

        let scope = self.series_scope();
        let is_shortened = self.has_line(|line| line.starts_with(layout::SHORTENED));
        // An annotation may be a bare URL too, but the sender's address comes after all of those.
        let address = self.lines.iter().rev().find_map(|line| layout::address_in(line.raw, is_shortened));
        self.source = Some(Source::new(address));

        let mut firing_headers = 0;
        for index in headers {
            let header = &self.lines[index];
            if header.is_firing() {
                firing_headers += 1;
            }
            let subject = layout::subject_of(header.raw, is_shortened);
            let identity = Identity::new(scope, [subject.as_str()]);
            self.add_alert(index, vec![identity], subject);
        }

        // A complete post lists all that fires in its group, so any other alert of the series is over. If the post was
        // cut, or the sender has left alerts out, a missing alert may still fire.
        let is_cut = count_line.is_some_and(|count| firing_headers < count.firing);
        let has_left_out = self.has_line(|line| line.starts_with(layout::LEFT_OUT));
        if !is_cut && !has_left_out {
            self.superseded.push(Identity::of_scope(scope));
        }
    }

    fn count_line(&self) -> Option<CountLine> {
        for (index, line) in self.lines.iter().enumerate() {
            if let Some(firing) = layout::firing_count(line.raw) {
                return Some(CountLine { index, firing });
            }
        }
        None
    }

    /// Returns the indexes of the headers that begin an alert. Grafana's title comes first, and may look like one.
    fn alert_headers(&self, count_line: Option<&CountLine>) -> Vec<usize> {
        let mut headers = self.indexes_where(|line| layout::is_header(line.raw));
        if let Some(count_line) = count_line {
            // The title stands above the count, and the alerts below it.
            headers.retain(|index| *index > count_line.index);
            return headers;
        }
        // Without a count there is only one alert, below any title. If the two disagree, the firing one counts.
        let last_firing = headers.iter().rfind(|index| self.lines[**index].is_firing());
        match last_firing.or(headers.last()) {
            Some(index) => vec![*index],
            None => Vec::new(),
        }
    }

    /// Parses a series that is one alert as a whole, such as a monitor of Uptime Kuma. It fires if any line says so.
    fn parse_single(&mut self) {
        let with_state = self.indexes_where(|line| line.state.is_some());
        let first_firing = with_state.iter().find(|index| self.lines[**index].is_firing());
        let Some(&index) = first_firing.or(with_state.first()) else { return };
        let whole_series = Identity::new(self.series_scope(), []);
        self.add_alert(index, vec![whole_series], self.lines[index].text.clone());
    }

    /// Parses a series from Alertmanager's Slack receiver, whose title stands for the whole group.
    ///
    /// The default title is the first line with a state or, if a template's text comes before it, the last.
    fn parse_slack(&mut self) {
        let firing_titles = self.indexes_where(Line::is_counted_title);
        if let Some(&index) = firing_titles.last() {
            self.add_firing_title(index);
            return;
        }

        let resolved = self.indexes_where(|line| line.mark == "resolved");
        let (Some(&first), Some(&last)) = (resolved.first(), resolved.last()) else {
            self.parse_single();
            return;
        };
        // A resolved title has no count by which to recognise it, so both candidates count. One without values in
        // parentheses would end the whole series, so that is only the last resort.
        let mut identities = Vec::new();
        for index in [first, last] {
            if self.lines[index].text.contains('(') {
                identities.push(self.title_identity(index));
            }
        }
        identities.dedup();
        if identities.is_empty() {
            identities.push(self.title_identity(first));
        }
        self.add_alert(first, identities, self.lines[first].text.clone());
    }

    /// Parses a message whose sender has named no series, so that the text alone must identify each alert.
    fn parse_without_series(&mut self) {
        let titles = self.indexes_where(|line| line.is_counted_title() && !line.is_code);
        if titles.is_empty() {
            self.parse_marked_lines();
            return;
        }
        for index in titles {
            self.add_firing_title(index);
        }
    }

    /// Takes each line outside code that has a state for an alert.
    fn parse_marked_lines(&mut self) {
        // `[OK] mount` resolves nothing if `[FAILED] upload` follows it. Only a message that begins with `[RESOLVED]`
        // is believed whatever else it says.
        let hints_at_failure =
            self.lines.iter().any(|line| line.has_unknown_mark || (line.is_code && line.is_firing()));
        let doubts_resolutions = hints_at_failure && self.lines[0].mark != "resolved";

        let starts = self.indexes_where(|line| line.state.is_some() && !line.is_code);
        let Some(&first_start) = starts.first() else { return };
        // The lines above the first alert, such as a host's name, belong to all alerts.
        let shared_words = words_of(&self.lines[..first_start]);

        for (position, &start) in starts.iter().enumerate() {
            let line = &self.lines[start];
            if doubts_resolutions && !line.is_firing() {
                continue;
            }
            // Monitoring tools identify an alert in its first line, whereas a script may name its host below.
            let words = if is_from_monitoring_tool(line) {
                String::new()
            } else {
                let end = starts.get(position + 1).copied().unwrap_or(self.lines.len());
                shared_words.clone() + &words_of(&self.lines[start..end])
            };
            let name = if line.monitor.is_empty() { &line.text } else { &line.monitor };
            let mut identities = vec![self.script_identity(name, &words)];
            // `[RESOLVED] NAME` is also how Alertmanager ends a title `[FIRING:n] NAME`.
            if line.mark == "resolved" {
                identities.push(self.title_identity(start));
            }
            self.add_alert(start, identities, line.text.clone());
        }
    }

    /// Adds the alert for a title such as `[FIRING:2] DiskFull (db)`.
    ///
    /// A title with another count is another alert, which replaces the earlier one. Otherwise a person who has taken
    /// `[FIRING:1]` would seem to have taken the second outage too, when that joins the group.
    fn add_firing_title(&mut self, index: usize) {
        let title = self.title_identity(index);
        let line = &self.lines[index];
        // Grafana writes `[FIRING:2, RESOLVED:1]`. Only the first count matters.
        let firing_count = line.mark.split(',').next().unwrap_or_default();
        self.add_alert(index, vec![title.variant(firing_count)], line.text.clone());
        self.superseded.push(title);
    }

    fn add_alert(&mut self, line_index: usize, identities: Vec<Identity>, subject: String) {
        let state = self.lines[line_index].state.unwrap_or(AlertState::Firing);
        self.alerts.push(ParsedAlert { line_index, state, subject, identities });
    }

    /// Returns the identity of the title `NAME (VALUES)` at a line. Each value is a trait.
    fn title_identity(&self, index: usize) -> Identity {
        // A template may put the name below the mark.
        let title_line = self.lines[index..].iter().find(|line| !line.text.is_empty());
        let text = title_line.map_or("", |line| line.text.as_str());
        let (title, _link) = text.split_once(" | http").unwrap_or((text, ""));
        let (name, values) = title.split_once('(').unwrap_or((title, ""));

        let scope = if self.series.is_some() { self.series_scope() } else { self.scope("title", name.trim()) };
        let traits = values.split([' ', '(', ')']).filter(|value| !value.is_empty() && !value.starts_with('@'));
        Identity::new(scope, traits)
    }

    /// Returns the identity of a script's alert, given its name and the [identifying words](words_of) around it.
    fn script_identity(&self, name: &str, words: &str) -> Identity {
        // Mentions are left out, because a resolution often calls nobody. So is the comma in `Disk full, @ana`.
        let name_words: Vec<_> = name.split_whitespace().filter(|word| !word.starts_with('@')).collect();
        let name = name_words.join(" ");
        let scope = self.scope("text", name.trim_end_matches(','));
        // All words together are one trait, so they must match exactly. Without any, every alert of this name matches.
        if words.is_empty() { Identity::new(scope, []) } else { Identity::new(scope, [words]) }
    }

    fn series_scope(&self) -> u64 {
        self.scope("series", "")
    }

    /// Returns the scope for a name in a format. Alerts of different hooks, series or formats never share one.
    fn scope(&self, format: &str, name: &str) -> u64 {
        hash(&[self.hook.as_str().as_bytes(), self.series.unwrap_or_default(), format.as_bytes(), name.as_bytes()])
    }

    fn has_line(&self, matches: impl Fn(&str) -> bool) -> bool {
        self.lines.iter().any(|line| matches(line.raw))
    }

    /// Returns the indexes of the lines that match, up to [`MAX_ALERTS`] of them.
    fn indexes_where(&self, matches: impl Fn(&Line<'a>) -> bool) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (index, line) in self.lines.iter().enumerate() {
            if matches(line) && indexes.len() < MAX_ALERTS {
                indexes.push(index);
            }
        }
        indexes
    }
}

/// Returns true if a line with a state has labels, or a firing mark such as `[Alerting]` in place of a plain
/// `[FIRING]`.
fn is_from_monitoring_tool(line: &Line<'_>) -> bool {
    let has_labels = layout::is_header(line.raw) && line.raw.contains("** (") && line.raw.contains('=');
    let has_mark_of_tool = line.is_firing() && line.mark != "firing";
    has_labels || has_mark_of_tool
}

/// Returns the [identifying words](identifying_words) of the lines without a state, each followed by a space.
pub(super) fn words_of(lines: &[Line<'_>]) -> String {
    let mut words = String::new();
    for line in lines {
        // The count of a group changes as its alerts come and go.
        if line.state.is_some() || layout::firing_count(line.raw).is_some() {
            continue;
        }
        for word in identifying_words(&line.text) {
            words.push_str(word);
            words.push(' ');
        }
    }
    words
}
