//! Describes each alert in a webhook's message, for the list of open alerts and for paging.
//!
//! One message may carry many alerts, which open, end and page people independently. [`Outline`] finds where each
//! begins. This file turns that into a [`Report`], which says for each alert what to show and whom it *calls* by a
//! mention:
//!
//! ```text
//! @cy                                      stands above all alerts, so each of them calls Cy
//! **2 firing, 0 resolved**
//! **[FIRING] DiskFull** (instance=db1)     headline `DiskFull (instance=db1)`, calls Ben and Cy
//! @ben db1 has 2% left                     its detail
//! **[FIRING] DiskFull** (instance=db2)     headline `DiskFull (instance=db2)`, calls Cy
//! ```
//!
//! A message with a single alert, or without any state, is described as a whole.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use group::{Message, Name, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::gist::Gist;
use super::headline::{MAX_CHARS, text_of};
use super::identity::{Identity, Source};
use super::mark::{AlertState, Line};
use super::outline::Outline;
use super::shorten::shorten;
use crate::alert::series_of;
use crate::annotation::Annotation;
use crate::id::Person;
use crate::label;
use crate::mention::{Audience, Mention, calling_words, may_mention};

/// What stands in place of an erased text.
pub(crate) const RETRACTED: &str = "(retracted)";

/// The longest detail of an alert, in characters.
const MAX_DETAIL_CHARS: usize = 400;

/// The most mentions that are kept for one alert.
const MAX_CALLS: usize = 32;

/// What a hook's message says.
#[derive(Clone, Debug)]
pub struct Report {
    /// Its alerts, of which there is at least one.
    pub alerts: Vec<Reported>,
    /// The earlier alerts that this message replaces. They end unless it says that they still fire.
    pub superseded: Vec<Identity>,
    /// Its sender, if it is a group of Alertmanager or Grafana in their own format.
    pub source: Option<Source>,
}

/// One alert in a message.
#[derive(Clone, Debug)]
pub struct Reported {
    /// One identity or, for a resolution, one for each format that its text may have.
    pub identities: Vec<Identity>,
    /// `None` if the sender gave none.
    pub state: Option<AlertState>,
    /// What it says.
    pub description: Description,
    /// When its outage began by the sender's clock, if the sender says.
    pub started_at: Option<Timestamp>,
}

/// What an alert says.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Description {
    /// One line of plain text, without the state.
    pub headline: String,
    /// The lines that mention somebody and the first other line, joined into one.
    pub detail: String,
    /// Whom it calls.
    pub calls: Calls,
    /// Its meaning, if it has a header. Version 0.1.4 must be able to read the other fields, so this is stored apart.
    #[serde(skip)]
    pub gist: Option<Gist>,
}

/// The mentions in an alert, such as `@ben`. They stay words, because the people whom they match may change while the
/// alert is open.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Calls(BTreeSet<String>);

impl Report {
    /// Reads a message, if a hook has posted it. `has_label` says that its text begins with the label of a room.
    pub(crate) fn of(message: &Message, annotation: &Annotation, has_label: bool) -> Option<Self> {
        if Person::of(message.from_id) != Person::HOOK {
            return None;
        }
        let body = if has_label { label::strip(&message.text) } else { &message.text };
        let series = annotation.key.as_ref().and_then(|(_author, key)| series_of(key));
        Some(Self::parse(body, &message.from, series))
    }

    /// Reads a text, given the hash of the series that its sender has named.
    pub fn parse(text: &str, hook: &Name, series: Option<&[u8]>) -> Self {
        let outline = Outline::parse(text, hook, series);
        let alerts = if outline.alerts.len() > 1 {
            describe_each_alert(&outline)
        } else {
            vec![describe_whole_message(&outline, text)]
        };
        Self { alerts, superseded: outline.superseded, source: outline.source }
    }
}

impl Reported {
    /// Returns true unless it is a resolution.
    pub fn is_open(&self) -> bool {
        self.state != Some(AlertState::Resolved)
    }
}

/// Describes a message with at most one alert. All its lines and mentions belong to that alert.
fn describe_whole_message(outline: &Outline<'_>, text: &str) -> Reported {
    let headline = text_of(outline);
    let calls = Calls::of(text);
    match outline.sections().next() {
        Some((alert, section)) => Reported {
            identities: alert.identities.clone(),
            state: Some(alert.state),
            description: Description::new(headline, &outline.lines, calls, Gist::read(section)),
            started_at: outline.start_in(section),
        },
        // A text without a state, such as `The backup failed`, counts as an alert too.
        None => Reported {
            identities: vec![outline.stateless_identity()],
            state: None,
            description: Description::new(headline, &outline.lines, calls, None),
            started_at: None,
        },
    }
}

/// Describes each of several alerts by its own lines.
fn describe_each_alert(outline: &Outline<'_>) -> Vec<Reported> {
    // Mentions above the first alert are for all of them.
    let mut shared_calls = Calls::default();
    shared_calls.add_lines(&outline.lines[..outline.alerts[0].line_index]);
    // So is a script's last line, if it has nothing else. In a post that replaces earlier alerts, which is what
    // monitoring tools send, that line belongs to the last alert.
    if let Some(last) = outline.lines.last()
        && last.has_only_mentions()
        && outline.superseded.is_empty()
    {
        shared_calls.add_text(last.raw);
    }

    let mut reported = Vec::new();
    for (alert, section) in outline.sections() {
        let headline = shorten(&alert.subject, MAX_CHARS);
        let mut calls = shared_calls.clone();
        calls.add_lines(section);
        reported.push(Reported {
            identities: alert.identities.clone(),
            state: Some(alert.state),
            description: Description::new(headline, section, calls, Gist::read(section)),
            started_at: outline.start_in(section),
        });
    }
    reported
}

impl Description {
    /// Returns what is shown of an alert whose text is retracted.
    pub fn retracted() -> &'static Self {
        static DESCRIPTION: LazyLock<Description> =
            LazyLock::new(|| Description { headline: RETRACTED.into(), ..Description::default() });
        &DESCRIPTION
    }

    fn new(headline: String, lines: &[Line<'_>], calls: Calls, gist: Option<Gist>) -> Self {
        let detail = match &gist {
            // The headline was cut within the labels. The ordinary detail would only be the rest of them.
            Some(gist) if is_cut(&headline) => gist.summary.clone(),
            _ => detail_of(lines, &headline),
        };
        Self { headline, detail, calls, gist }
    }

    /// Returns true if the alert has so many labels that its headline cannot show them all.
    pub fn is_crowded(&self) -> bool {
        self.gist.is_some() && is_cut(&self.headline)
    }
}

fn is_cut(headline: &str) -> bool {
    headline.ends_with('…')
}

/// Returns what an alert's lines add to its headline: all that mention somebody, and then the first other one.
fn detail_of(lines: &[Line<'_>], headline: &str) -> String {
    let shown = headline.trim_end_matches('…');
    let mut parts = Vec::new();
    let mut first_prose = None;
    for line in lines {
        if headline.contains(&line.text) {
            continue;
        }
        // If the headline is the start of this line, the detail goes on where it was cut.
        let text = line.text.strip_prefix(shown).unwrap_or(&line.text).trim();
        let has_mention = !Calls::of(text).is_empty();
        let has_link = text.contains("://");
        if has_mention {
            parts.push(text);
        } else if first_prose.is_none() && !has_link {
            first_prose = Some(text);
        }
    }
    parts.extend(first_prose);
    shorten(&parts.join(" · "), MAX_DETAIL_CHARS)
}

impl Calls {
    /// Returns the mentions in a text.
    pub fn of(text: &str) -> Self {
        let mut calls = Self::default();
        calls.add_text(text);
        calls
    }

    /// Adds the mentions in some lines. Code calls nobody.
    fn add_lines(&mut self, lines: &[Line<'_>]) {
        for line in lines {
            if !line.is_code {
                self.add_text(line.raw);
            }
        }
    }

    /// Adds the mentions in a text, as far as there is room for them.
    fn add_text(&mut self, text: &str) {
        if !may_mention(text) {
            return;
        }
        let room = MAX_CALLS - self.0.len();
        let mut added = Vec::new();
        for word in calling_words(text) {
            if added.len() == room {
                break;
            }
            if word == "@" {
                continue;
            }
            let word = word.replace('`', "");
            if !self.0.contains(&word) {
                added.push(word);
            }
        }
        self.0.extend(added);
    }

    /// Returns the mentions that remain if the alert is erased. A word that calls nobody may be a secret, so another
    /// takes its place, and the alert goes to the fallback as before.
    #[must_use]
    pub fn erased(&self, audience: &Audience) -> Self {
        let mut words = BTreeSet::new();
        for word in &self.0 {
            let mentions = mentions_in(word, audience);
            if mentions.is_empty() {
                words.insert(format!("@{RETRACTED}"));
            }
            words.extend(mentions.iter().map(Mention::word));
        }
        Self(words)
    }

    /// Returns true if there is no mention.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if the limit is reached, so that the alert may have more mentions than these.
    pub fn is_full(&self) -> bool {
        self.0.len() == MAX_CALLS
    }

    /// Returns whom the mentions call in an audience.
    pub fn among(&self, audience: &Audience) -> Vec<Mention> {
        self.0.iter().flat_map(|word| mentions_in(word, audience)).collect()
    }

    /// Returns the names that the mentions call, whether or not the audience has them. Everyone is `all`.
    pub fn names(&self, audience: &Audience) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for word in &self.0 {
            let name = match mentions_in(word, audience).pop() {
                Some(Mention { name: Some(name), .. }) => name.to_string(),
                Some(Mention { name: None, .. }) => "all".into(),
                // Nobody has this name, so the word itself must do, without its `@` and any comma.
                None => word.trim_matches(|c: char| c.is_ascii_punctuation()).into(),
            };
            names.insert(name);
        }
        names
    }
}

/// Returns whom a word calls if a hook has written it. Hooks have more words for everyone, such as `@channel`.
fn mentions_in(word: &str, audience: &Audience) -> Vec<Mention> {
    let any_hook = Person::HOOK.user_id(PeerId::new(Default::default()), 0);
    audience.mentions(word, Some(any_hook))
}
