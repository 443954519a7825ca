//! What a terminal makes of a message: its room apart, an alert folded, a reaction in words (pure).
//!
//! A chat message travels as plain text, which older members and scripts show as it is. A terminal can do better. It
//! puts the label of the room before the author, shows a reaction as "cy reacted 👍 to ana: ...", and folds an alert of
//! twenty lines from a monitoring system into one that ends in `[+19 lines]`.
//!
//! A [`Row`] has the fields that this needs. The console builds it from the member's own values, and `folkmoot history`
//! reads it from a member's JSON, so both share this code. A [`View`] says how much to show.

use std::iter::once;

use chat::alerting::Gist;
use folkmoot::internal::MessageHandle;
use folkmoot::text::escape;
use folkmoot::{AlertState, Annotation, Index, Message, Parts, Post, Timestamp, mention};
use serde::{Deserialize, Deserializer};

use super::format::Ids;
use super::shown::{Body, Said};
use super::{emphasis, notices};
use crate::command::wire::{AlertReply, File};
use crate::command::wording::Wording;

/// The most characters of a message that a reply quotes.
const MAX_QUOTED: usize = 64;

/// The same for a reaction, whose line should fit 80 columns.
const MAX_REACTED_TO: usize = 36;

/// The same for the line of a folded alert that calls somebody.
const MAX_CALL: usize = 160;

/// The part of a message that is parsed for a quote, in characters.
const MAX_PARSED: usize = 200;

/// How much of a message a terminal shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct View {
    pub(crate) folds_alerts: bool,
    pub(crate) ids: Ids,
    pub(crate) wording: Wording,
}

/// The fields of a message that people read, named as in JSON. Older members lack the optional ones.
#[derive(Debug, Deserialize)]
pub(crate) struct Row {
    pub(crate) index: Option<u64>,
    pub(super) sent_at: String,
    pub(super) reply_to: Option<String>,
    #[serde(default)]
    id: String,
    from: String,
    text: String,
    file: Option<File>,
    room: Option<String>,
    #[serde(default)]
    label: String,
    reaction: Option<Reaction>,
    #[serde(default)]
    replaces: Vec<String>,
    alert: Option<Alert>,
    alert_reply: Option<AlertReply>,
    /// Its form on a terminal, if it is shown on one.
    #[serde(skip)]
    pub(super) condensed: Option<Cells>,
    /// Its date and time by the reader's clock, if it is shown in the console of a terminal.
    #[serde(skip)]
    pub(super) local_time: Option<String>,
}

/// What follows the index and the time in a table of messages.
#[derive(Debug)]
pub(super) struct Cells {
    /// Begins with a space, unless it is empty.
    pub(super) author: String,
    pub(super) body: Body,
}

/// A message as replies and reactions name it. Its text is not escaped.
#[derive(Clone, Debug)]
pub(crate) struct Quote {
    pub(crate) author: String,
    pub(crate) text: String,
    /// True for the short form of an alert, which must not be cut.
    pub(crate) is_short_form: bool,
}

#[derive(Debug, Deserialize)]
struct Reaction {
    with: String,
    on: bool,
}

#[derive(Debug, Deserialize)]
struct Alert {
    #[serde(default, deserialize_with = "known_state")]
    state: Option<AlertState>,
    headline: String,
    #[serde(default)]
    alerts: Vec<Gist>,
    /// JSON does not have this, so only the member's own console knows it.
    #[serde(skip)]
    short_form: String,
}

impl Alert {
    /// Returns the line to which the alert folds.
    fn folded(&self, wording: Wording) -> String {
        if wording == Wording::ForPeople {
            return self.short_form.clone();
        }
        // The shell shows the headline, unless labels have crowded out its meaning.
        match self.alerts.as_slice() {
            [only] if self.headline.ends_with('…') => only.to_string(),
            [first, ..] if self.headline.ends_with('…') => format!("{first} (and more)"),
            _ => self.headline.clone(),
        }
    }
}

impl View {
    pub(crate) const BRIEF: Self = Self { folds_alerts: true, ids: Ids::Short, wording: Wording::ForPeople };
    pub(crate) const WHOLE: Self = Self { folds_alerts: false, ids: Ids::Whole, wording: Wording::ForPeople };
}

impl Row {
    pub(crate) fn new(message: &Message, annotation: &Annotation, parts: Parts<'_>) -> Self {
        Self {
            index: None,
            sent_at: message.sent_at.to_string(),
            reply_to: annotation.reply_to.map(|id| id.to_string()),
            id: message.id.to_string(),
            from: message.from.to_string(),
            text: message.text.clone(),
            file: annotation.file.as_ref().map(File::from),
            room: parts.room.map(|room| room.to_string()),
            label: parts.label.into(),
            reaction: parts.reaction.map(|reaction| Reaction { with: reaction.with, on: reaction.is_on }),
            replaces: annotation.replaces.iter().map(ToString::to_string).collect(),
            alert: parts.alert.map(|alert| Alert {
                state: alert.state,
                headline: alert.text,
                short_form: alert.short_form,
                alerts: alert.alerts.into_iter().map(|shown| shown.gist).collect(),
            }),
            alert_reply: annotation.alert_reply.as_deref().map(AlertReply::from),
            condensed: None,
            local_time: None,
        }
    }

    /// Returns what precedes the author's brackets. No text can imitate it there.
    pub(crate) fn room_mark(&self) -> String {
        self.room.as_ref().map(|room| format!("#{} ", escape(room))).unwrap_or_default()
    }

    /// Returns what follows the author's name.
    pub(crate) fn edit_mark(&self) -> &'static str {
        if self.replaces.is_empty() { "" } else { ", edited" }
    }

    /// Returns its line in a terminal's conversation.
    pub(crate) fn said(&self, at: Timestamp) -> Said {
        let action = self.action();
        Said {
            room: self.room_mark(),
            before: "",
            name: self.from.clone(),
            after: self.edit_mark(),
            body: action.map_or_else(|| self.body(View::BRIEF), Body::new),
            at,
            calls: false,
            is_action: action.is_some(),
            reference: None,
            watched: None,
        }
    }

    pub(crate) fn body(&self, view: View) -> Body {
        match &self.alert {
            Some(alert) if view.folds_alerts && (alert.state.is_some() || self.has_details(view.wording)) => {
                let more = match self.further_lines() {
                    0 => String::new(),
                    1 => " [+1 line]".into(),
                    count => format!(" [+{count} lines]"),
                };
                let mut text = alert.folded(view.wording) + &more;
                for line in self.folded_calls(alert, view.wording) {
                    text += "\n";
                    text += &cut(line, MAX_CALL);
                }
                Body { state: alert.state, ..Body::new(text) }
            }
            _ => self.with_file(self.unlabelled(), view.ids),
        }
    }

    /// Returns true for an alert that says more than the line to which it folds.
    pub(crate) fn has_details(&self, wording: Wording) -> bool {
        let Some(alert) = &self.alert else { return false };
        self.further_lines() > 0 || alert.headline.ends_with('…') || alert.folded(wording) != alert.headline
    }

    pub(crate) fn quote(&self, wording: Wording) -> Quote {
        if let Some(alert) = &self.alert
            && wording == Wording::ForPeople
        {
            return Quote { author: self.from.clone(), text: alert.short_form.clone(), is_short_form: true };
        }
        let start = cut(self.alert.as_ref().map_or(self.unlabelled(), |alert| &alert.headline), MAX_PARSED);
        let plain =
            if self.file.is_some() { start } else { emphasis::runs(&start).iter().map(|run| run.text).collect() };
        let line = plain.split_whitespace().collect::<Vec<_>>().join(" ");
        Quote { author: self.from.clone(), text: cut(&line, MAX_QUOTED), is_short_form: false }
    }

    /// If this takes or closes one alert, returns a line that says so. It is not escaped.
    pub(crate) fn as_alert_reply(&self) -> Option<String> {
        let deed = self.alert_reply.as_ref()?.deed(self.unlabelled())?;
        Some(format!("**{} {deed}**", self.from))
    }

    /// If this is a reaction, returns a line that says who reacted to what. It is not escaped.
    pub(crate) fn as_reaction(&self, wording: Wording, target: impl FnOnce() -> Option<Quote>) -> Option<String> {
        let Reaction { with, on } = self.reaction.as_ref()?;
        let action = match (with.as_str(), on, wording) {
            (folkmoot::Reaction::ACK, true, Wording::ForPeople) => "took".into(),
            (folkmoot::Reaction::ACK, false, Wording::ForPeople) => "gave back".into(),
            (folkmoot::Reaction::ACK, true, Wording::ForScripts) => "acknowledged".into(),
            (_, true, _) => format!("reacted {with} to"),
            (_, false, _) => format!("withdrew {with} from"),
        };
        let target = match target() {
            Some(Quote { author, text, is_short_form: true }) => format!("{author}: {text}"),
            Some(Quote { author, text, .. }) => format!("{author}: {}", cut(&text, MAX_REACTED_TO)),
            None => "an earlier message".into(),
        };
        Some(format!("**{} {action} {target}**", self.from))
    }

    /// Returns its handle, if it is shown on a terminal.
    pub(super) fn handle(&self) -> Option<MessageHandle> {
        self.condensed.as_ref()?;
        self.id.parse().ok().map(MessageHandle::of)
    }

    /// Returns the ids of all its versions.
    pub(super) fn ids(&self) -> impl Iterator<Item = &String> {
        once(&self.id).chain(&self.replaces)
    }

    pub(super) fn for_terminal(&self, view: View) -> Cells {
        if let Some(action) = self.action() {
            return Cells { author: format!(" {}* {}", self.room_mark(), self.from), body: Body::new(action) };
        }
        Cells { author: format!(" {}[{}{}]", self.room_mark(), self.from, self.edit_mark()), body: self.body(view) }
    }

    pub(super) fn for_pipe(&self) -> Cells {
        Cells { author: format!(" [{}]", self.from), body: self.with_file(&self.text, Ids::Whole) }
    }

    fn with_file(&self, text: &str, ids: Ids) -> Body {
        match &self.file {
            // Only a terminal has short ids, and it needs no path.
            Some(file) if ids == Ids::Short => {
                Body::verbatim(format!("{text}: @fetch {}", ids.of_file(escape(&file.id))))
            }
            Some(file) => Body::verbatim(notices::with_fetch(text, ids.of_file(escape(&file.id)))),
            None => Body::new(text),
        }
    }

    /// Returns the words after `/me`. The text must name its own author, so nobody can act as somebody else.
    fn action(&self) -> Option<&str> {
        let is_plain = self.file.is_none() && self.alert.is_none() && self.replaces.is_empty();
        self.unlabelled().strip_prefix(&action_prefix(&self.from)).filter(|words| is_plain && !words.trim().is_empty())
    }

    fn unlabelled(&self) -> &str {
        self.text.strip_prefix(&self.label).filter(|body| !body.is_empty()).unwrap_or(&self.text)
    }

    /// Returns the first line for each mention that folding hides. Whoever it calls should see why their terminal rings.
    fn folded_calls(&self, alert: &Alert, wording: Wording) -> Vec<&str> {
        // A headline is made from the first line, whereas a short form can leave out a title that calls somebody.
        let hides_first_line = wording == Wording::ForPeople && !alert.alerts.is_empty();
        let hidden_lines = self.unlabelled().trim().lines().skip(if hides_first_line { 0 } else { 1 });

        let mut shown_mentions = mention::calling_words(&alert.folded(wording));
        let mut calls = Vec::new();
        for line in hidden_lines.filter(|line| mention::may_mention(line)) {
            let count_before = shown_mentions.len();
            shown_mentions.extend(mention::calling_words(line));
            if shown_mentions.len() > count_before {
                calls.push(line);
            }
        }
        calls
    }

    fn further_lines(&self) -> usize {
        self.unlabelled().lines().filter(|line| !line.trim().is_empty()).skip(1).count()
    }
}

impl From<&Post> for Row {
    fn from(post: &Post) -> Self {
        let index = post.line.index.map(Index::number);
        Self { index, ..Self::new(&post.line.message, &post.annotation, post.parts()) }
    }
}

/// Returns how `/me` begins a message. It is plain text, which the page and older members show as it is.
pub(crate) fn action_prefix(author: &str) -> String {
    format!("* {author} ")
}

fn cut(text: &str, most: usize) -> String {
    text.char_indices().nth(most).map_or_else(|| text.into(), |(end, _)| format!("{}…", &text[..end]))
}

/// A state from a later release counts as none.
fn known_state<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<AlertState>, D::Error> {
    Ok(match Option::<String>::deserialize(deserializer)?.as_deref() {
        Some("firing") => Some(AlertState::Firing),
        Some("resolved") => Some(AlertState::Resolved),
        _ => None,
    })
}
