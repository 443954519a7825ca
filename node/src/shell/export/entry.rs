//! What an export reads of a message.
//!
//! `folkmoot export` gets the history from a member as JSON, and writes it as Markdown or HTML. Some entries are
//! actions rather than text. For example, the reaction `ack` to an alert says that somebody is dealing with it, and is
//! written as "took the alert: DiskFull".

use serde::Deserialize;

use crate::command::wire::{AlertReply, File};

/// The reaction by which somebody takes an alert.
const ACK: &str = "ack";

/// A message, as the reply to `history` has it.
#[derive(Deserialize)]
pub(super) struct Entry {
    pub(super) index: Option<u64>,
    pub(super) sent_at: String,
    pub(super) id: String,
    pub(super) from: String,
    text: String,
    pub(super) reply_to: Option<String>,
    pub(super) file: Option<File>,
    pub(super) room: Option<String>,
    #[serde(default)]
    label: String,
    reaction: Option<Reaction>,
    /// The ids of its earlier versions.
    #[serde(default)]
    pub(super) replaces: Vec<String>,
    pub(super) original: Option<Original>,
    pub(super) alert: Option<Alert>,
    alert_reply: Option<AlertReply>,
    /// The headline of the alert that it acknowledges, which the export looks up.
    #[serde(skip)]
    pub(super) subject: Option<String>,
}

#[derive(Deserialize)]
struct Reaction {
    with: String,
    on: bool,
}

/// The first version of an edited message.
#[derive(Deserialize)]
pub(super) struct Original {
    pub(super) sent_at: String,
}

#[derive(Deserialize)]
pub(super) struct Alert {
    pub(super) headline: String,
}

impl Entry {
    /// Returns the text without its room's label.
    pub(super) fn body(&self) -> &str {
        self.text.strip_prefix(&self.label).unwrap_or(&self.text)
    }

    /// Returns the id of the message that this one takes or gives back.
    pub(super) fn acknowledged(&self) -> Option<&str> {
        self.reaction.as_ref().filter(|reaction| reaction.with == ACK).and(self.reply_to.as_deref())
    }

    /// Says in plain text what the author did, if this is a reaction, or takes or closes one alert.
    pub(super) fn action(&self) -> Option<String> {
        if let Some(reply) = &self.alert_reply {
            return reply.deed(self.body());
        }
        let Reaction { with, on } = self.reaction.as_ref()?;
        let subject = self.subject.as_ref().map_or("that message".into(), |headline| format!("the alert: {headline}"));
        Some(match (with.as_str(), on) {
            (ACK, true) => format!("took {subject}"),
            (ACK, false) => format!("gave back {subject}"),
            (_, true) => format!("reacted with {with}"),
            (_, false) => format!("withdrew {with}"),
        })
    }
}
