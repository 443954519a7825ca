//! Recognises the chat messages that concern alerts, and says what each asks for.
//!
//! Alerts have no protocol of their own, so that older members can pass them on and show them. A monitoring system
//! posts text through a webhook, and people reply to that message. One message can report several alerts, so a reply
//! may name one of them by its id of 16 hex digits:
//!
//! | message | action |
//! | --- | --- |
//! | from a hook, such as `[FIRING] Disk full` | [`Action::Post`] |
//! | the reaction `[+] ack` | [`Action::Take`] |
//! | the reaction `[-] ack` | [`Action::GiveBack`] |
//! | the reply `[TAKEN] alert 0123456789abcdef` | [`Action::TakeOne`] |
//! | the reply `[RESOLVED]`, or `[RESOLVED] alert 0123456789abcdef` | [`Action::Close`] |
//!
//! This file also writes the replies that name an alert, so that their format is in one place. They do not quote
//! the alert, or its text would outlive a retraction. Stored replies may have a quote behind the id, which is ignored.

use group::Message;
use history::MessageId;

use crate::alerting::{AlertId, Report, TAKEN, alert_named, strip_label};
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::id::Person;
use crate::syntax::{AlertState, Reaction, RoomName};

/// What a message does to the alerts. A `target` is the hook's message that a person has replied to.
#[derive(Clone, Debug)]
pub(super) enum Action {
    /// A hook reports that alerts fire or are resolved. The room is `None` for the main room.
    Post { report: Report, room: Option<RoomName> },
    /// The author takes those alerts of a message that call them, or all if none does.
    Take { target: MessageId },
    /// The author takes one alert of a message, whomever it calls.
    TakeOne { target: MessageId, alert: AlertId },
    /// The author gives back the alerts of a message that they have taken.
    GiveBack { target: MessageId },
    /// The author closes one alert of a message, or all if they name none.
    Close { target: MessageId, alert: Option<AlertId> },
}

impl Action {
    /// Returns what a message asks for, or `None` if it does not concern alerts.
    ///
    /// `is_by_user` says whether a user of a member wrote it, such as a guest in a browser, rather than the member
    /// itself. That may take a search, so it is asked only if it matters.
    pub(super) fn read(
        message: &Message,
        annotation: &Annotation,
        is_by_user: impl FnOnce() -> bool,
        chat: &Chat,
    ) -> Option<Self> {
        let author = Person::of(message.from_id);
        if author == Person::HOOK {
            let report = chat.rooms().report(message, annotation)?;
            let room = chat.rooms().room_of(&message.text).map(|room| room.name.clone());
            return Some(Self::Post { report, room });
        }

        // People act on alerts only by replying.
        let target = annotation.reply_to?;
        if let Some(reaction) = Reaction::of(&message.text, annotation)
            && reaction.with == Reaction::ACK
        {
            return Some(if reaction.is_on { Self::Take { target } } else { Self::GiveBack { target } });
        }

        // In a room, the text begins with that room's label.
        let text = strip_label(&message.text);
        if let Some(rest) = text.strip_prefix(TAKEN) {
            let alert = alert_named(rest)?;
            return Some(Self::TakeOne { target, alert });
        }

        let rest = text.strip_prefix(AlertState::Resolved.mark())?;
        // Only members and people with accounts may close an alert. An account counts even after its removal, so that
        // members agree whether they read the reply before or after that.
        let may_close = chat.guests().has_had_account(author) || !is_by_user();
        if !may_close {
            return None;
        }
        Some(Self::Close { target, alert: alert_named(rest) })
    }
}

/// Returns the reply that closes one alert.
pub fn closing_text(id: AlertId) -> String {
    format!("{} alert {id}", AlertState::Resolved.mark())
}

/// Returns the reply that takes one alert.
pub fn taking_text(id: AlertId) -> String {
    format!("{TAKEN} alert {id}")
}
