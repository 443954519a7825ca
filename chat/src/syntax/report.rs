//! The alerts in a hook's message, each with what a list or a page says about it.

use std::collections::BTreeSet;

use group::{Message, Name, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::gist::Gist;
use super::headline::{MAX_CHARS, text_of};
use super::identity::Identity;
use super::mark::{AlertState, Line};
use super::outline::Outline;
use super::shorten::shorten;
use crate::alerts::series_of;
use crate::annotation::Annotation;
use crate::id::Person;
use crate::label;
use crate::mention::{Audience, Mention, calling_words, may_mention};

/// The longest detail of an alert, in characters.
const MAX_DETAIL_CHARS: usize = 400;

/// The most mentions that are kept for one alert.
const MAX_CALLS: usize = 32;

/// What a hook's message says.
#[derive(Clone, Debug)]
pub struct Report {
    /// Its alerts, of which there is at least one.
    pub alerts: Vec<Reported>,
    /// The alerts that end unless this message says that they fire.
    pub superseded: Vec<Identity>,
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
    /// The lines that call somebody, and the first other one.
    pub detail: String,
    /// Whom it calls.
    pub calls: Calls,
    /// Its meaning, if it has a header. Version 0.1.4 must be able to read the other fields, so this is stored apart.
    #[serde(skip)]
    pub gist: Option<Gist>,
}

/// The mentions in an alert. They stay words, because the people whom they match may change while it is open.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Calls(BTreeSet<String>);

impl Report {
    /// Reads a message, if a hook has posted it. `has_label` says that its text begins with the label of a room.
    pub(crate) fn of(message: &Message, annotation: &Annotation, has_label: bool) -> Option<Self> {
        let body = if has_label { label::strip(&message.text) } else { &message.text };
        let series = annotation.key.as_ref().and_then(|(_, key)| series_of(key));
        (Person::of(message.from_id) == Person::HOOK).then(|| Self::parse(body, &message.from, series))
    }

    /// Reads a text, given the hash of the series that its sender has named.
    pub fn parse(text: &str, hook: &Name, series: Option<&[u8]>) -> Self {
        let outline = Outline::parse(text, hook, series);
        let alerts = if outline.alerts.len() > 1 { each_alert(&outline) } else { vec![only_alert(&outline, text)] };
        Self { alerts, superseded: outline.superseded }
    }
}

impl Reported {
    /// Returns true unless it is a resolution.
    pub fn is_open(&self) -> bool {
        self.state != Some(AlertState::Resolved)
    }
}

fn only_alert(outline: &Outline<'_>, text: &str) -> Reported {
    let found = outline.main_alert();
    let section = outline.sections().next().map_or(&[][..], |(_, lines)| lines);
    Reported {
        identities: found.map_or_else(|| vec![outline.stateless_identity()], |found| found.identities.clone()),
        state: found.map(|found| found.state),
        description: Description::new(text_of(outline), &outline.lines, Calls::of(text), Gist::read(section)),
        started_at: outline.start_in(section),
    }
}

fn each_alert(outline: &Outline<'_>) -> Vec<Reported> {
    let Outline { lines, alerts, .. } = outline;
    let add_calls = |calls: Calls, lines: &[Line<'_>]| {
        lines.iter().filter(|line| !line.is_code).fold(calls, |calls, line| calls.with(line.raw))
    };
    // Mentions above the first alert are for all of them, and so is a script's last line if it has nothing else.
    let mut shared = add_calls(Calls::default(), &lines[..alerts[0].line]);
    if let Some(last) = lines.last().filter(|last| last.only_calls() && outline.superseded.is_empty()) {
        shared = shared.with(last.raw);
    }
    let mut reported = Vec::new();
    for (found, section) in outline.sections() {
        let headline = shorten(&found.subject, MAX_CHARS);
        let calls = add_calls(shared.clone(), section);
        reported.push(Reported {
            identities: found.identities.clone(),
            state: Some(found.state),
            description: Description::new(headline, section, calls, Gist::read(section)),
            started_at: outline.start_in(section),
        });
    }
    reported
}

impl Description {
    /// Returns true if the alert has so many labels that its headline cannot show them all.
    pub fn is_crowded(&self) -> bool {
        self.gist.is_some() && self.headline.ends_with('…')
    }

    fn new(headline: String, lines: &[Line<'_>], calls: Calls, gist: Option<Gist>) -> Self {
        let shown = headline.trim_end_matches('…');
        let unsaid = lines.iter().filter(|line| !headline.contains(&line.text));
        let unsaid = unsaid.map(|line| line.text.strip_prefix(shown).unwrap_or(&line.text).trim());
        let (calling, others): (Vec<_>, Vec<_>) = unsaid.partition(|line| !Calls::of(line).is_empty());
        let prose = others.into_iter().find(|line| !line.contains("://"));
        let detail: Vec<_> = calling.into_iter().chain(prose).collect();
        let mut description = Self { detail: shorten(&detail.join(" · "), MAX_DETAIL_CHARS), headline, calls, gist };
        // Otherwise the detail would be the rest of the labels.
        if description.is_crowded()
            && let Some(gist) = &description.gist
        {
            description.detail.clone_from(&gist.summary);
        }
        description
    }
}

impl Calls {
    /// Returns the mentions in a text.
    pub fn of(text: &str) -> Self {
        Self::default().with(text)
    }

    fn with(mut self, text: &str) -> Self {
        if may_mention(text) {
            let words = calling_words(text).into_iter().filter(|word| word != "@").map(|word| word.replace('`', ""));
            let new: Vec<_> = words.filter(|word| !self.0.contains(word)).take(MAX_CALLS - self.0.len()).collect();
            self.0.extend(new);
        }
        self
    }

    /// Returns true if there is no mention.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if there may have been more.
    pub fn is_full(&self) -> bool {
        self.0.len() == MAX_CALLS
    }

    /// Returns whom they call in an audience.
    pub fn among(&self, audience: &Audience) -> Vec<Mention> {
        self.0.iter().flat_map(|word| mentions_in(word, audience)).collect()
    }

    /// Returns the names that they call, whether or not the audience has them. Everyone is `all`.
    pub fn names(&self, audience: &Audience) -> BTreeSet<String> {
        let name = |word: &String| match mentions_in(word, audience).pop() {
            Some(mention) => mention.name.map_or_else(|| "all".into(), |name| name.to_string()),
            None => word.trim_matches(|c: char| c.is_ascii_punctuation()).into(),
        };
        self.0.iter().map(name).collect()
    }
}

fn mentions_in(word: &str, audience: &Audience) -> Vec<Mention> {
    audience.mentions(word, Some(Person::HOOK.user_id(PeerId::new(Default::default()), 0)))
}
