//! Writes the text that remains of an erased message.
//!
//! Members derive the list of open alerts and their pages from texts. A newcomer gets only the remains of a retracted
//! message, and must come to the same list as those who read the original. Otherwise it would reopen an alert whose
//! resolution is retracted. So the remains keep what a message has *done*, and none of the words that its author chose:
//!
//! | message | remains |
//! | --- | --- |
//! | `[#db] @ben the password is @dm1n` | `[#db] (retracted) @ben` |
//! | `[+] ack` | the same |
//! | `[RESOLVED] alert 0123456789abcdef it was DNS` | `[RESOLVED] alert 0123456789abcdef` |
//! | a hook's `[FIRING] Disk full @ben` | `(retracted) @ben`, and a second line with the alert's state |
//!
//! A label stays only if there is such a room, and a mention only if somebody has that name. [`erased`] writes and
//! reads that second line.

use group::Message;
use group::text::MAX_TEXT_BYTES;

use crate::annotation::{Annotation, Key};
use crate::id::Person;
use crate::label;
use crate::mention::Audience;
use crate::messages::rooms::RoomList;
use crate::syntax::{AlertState, RETRACTED, Reaction, TAKEN, alert_named, erased};

/// The most mentions that remain in the first line, which keeps it below 10 KB.
const MAX_MENTIONS: usize = 64;

/// Returns the remains of a message with this key. Those of remains are the same again.
pub(crate) fn of(message: &Message, key: Option<Key>, rooms: &RoomList, audience: &Audience) -> String {
    let is_from_hook = Person::of(message.from_id) == Person::HOOK;
    let action = if is_from_hook { None } else { action_in(message) };
    let mut text = action.unwrap_or_else(|| RETRACTED.into());
    for mention in audience.mentions(&message.text, Some(message.from_id)).iter().take(MAX_MENTIONS) {
        text = format!("{text} {}", mention.word());
    }
    if let Some(room) = rooms.room_of(&message.text) {
        text = room.name.label(&text);
    }
    if let Some(report) = rooms.report(message, &Annotation { key, ..Annotation::default() }) {
        text.push_str(erased::ALERTS_MARK);
        text.push_str(&erased::write(report, audience, MAX_TEXT_BYTES - text.len()));
    }
    text
}

/// Returns the part of a person's text that would take, give back or close an alert if it were a reply.
fn action_in(message: &Message) -> Option<String> {
    let as_reply = Annotation { reply_to: Some(message.id), ..Annotation::default() };
    if let Some(reaction) = Reaction::of(&message.text, &as_reply) {
        return if reaction.with == Reaction::ACK { Some(reaction.text()) } else { None };
    }
    for mark in [TAKEN, AlertState::Resolved.mark()] {
        if let Some(rest) = label::strip(&message.text).strip_prefix(mark) {
            return Some(match alert_named(rest) {
                Some(alert) => format!("{mark} alert {alert}"),
                None => mark.into(),
            });
        }
    }
    None
}

#[cfg(test)]
mod tests;
