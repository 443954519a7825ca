//! The commands that only the chat's web page has, beside those that it shares with the JSON interface.
//!
//! [`Own`] has those that take part in the chat, such as `{"do":"join","name":"ana"}`. With `type`, the page sends a
//! line just as it was typed, so that it means the same as on the console. [`Personal`] has those about the caller
//! alone: who they are, how far they have read, and what they have muted.
//!
//! A guest is served by one member at a time, their home, but a load balancer may send a request to any other. The
//! personal commands are kept apart because that member can answer them itself.

use chat::personal::Report;
use folkmoot::{Node, RoomName, Timestamp};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::callers::{Caller, Pass};
use crate::command::json::Request;
use crate::command::{BadCommand, Command, CommandError, Invocation};

/// The refusal of a command about devices, for the owner or a newcomer.
pub(super) const NO_DEVICES: &str = "only guests and accounts have devices: `person add NAME` creates an account";

/// The most messages in one `read`.
const MAX_READ_AT_ONCE: usize = 200;

/// The longest key of a conversation, in bytes.
const MAX_CONVERSATION_BYTES: usize = 64;

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Own {
    /// Brings somebody with the link for others into the chat, or a guest whose name was taken while they were away.
    Join { name: String },
    /// Does what the console does with that line. The reply has the console's text as `shown`.
    Type(Draft),
    /// Acknowledges a private message, for a client that has promised receipts.
    Seen { message: String },
    /// Says whom a private message to a name would reach.
    WhoIs { name: String },
}

/// A typed line, with what the page knows about it.
#[derive(Deserialize)]
pub(super) struct Draft {
    pub(super) line: String,
    pub(super) command: Option<bool>,
    pub(super) to: Option<IgnoredAny>,
    key: Option<String>,
    reply_to: Option<String>,
    room: Option<String>,
}

/// The commands that any member answers, wherever the caller's home is.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Personal {
    /// Says whose token this is, without bringing them into the chat.
    WhoAmI {},
    Read {
        room: Option<String>,
        index: Option<u64>,
        time: Option<f64>,
        messages: Option<Vec<String>>,
    },
    Mute {
        conversation: String,
        muted: bool,
    },
}

impl Draft {
    /// Completes the command that the line has turned out to be. Only now can it get a room: a label in front of `@msg`
    /// would make that public.
    pub(super) fn complete(self, command: Command) -> Result<Invocation, BadCommand> {
        let key = self.key.as_ref().and_then(|key| key.parse().ok());
        let command = match command {
            Command::Say { text, reply_to: None, .. } => {
                let say = json!({ "do": "say", "text": text, "key": self.key, "reply_to": self.reply_to });
                Request::parse(&say.to_string()).command?.command
            }
            Command::Say { text, reply_to, .. } => Command::Say { text, reply_to, key },
            Command::Msg { to, text, may_wait, written_at, .. } => Command::Msg { to, text, may_wait, key, written_at },
            Command::React { message, with, is_on, .. } => Command::React { message, with, is_on, key },
            Command::Ack { message, .. } => Command::Ack { message, key },
            other => other,
        };
        // Somebody who follows a page lands in the main room, wherever the alert is.
        let is_in_main = self.room.as_deref() == Some(RoomName::MAIN);
        let is_for_all_rooms = command == Command::Alerts || matches!(command, Command::Ack { .. }) && is_in_main;
        let room = if is_for_all_rooms { None } else { self.room };
        Ok(Invocation::typed_in(room, command))
    }
}

impl Own {
    pub(super) fn parse(line: &str) -> Option<Self> {
        parse(line, &["join", "type", "seen", "whois"])?.ok()
    }
}

impl Personal {
    /// Returns the fields of the reply, if a line is one of these commands.
    pub(super) fn answer(line: &str, pass: &Pass, node: &Node) -> Option<Result<Value, CommandError>> {
        let command = parse_checked::<Self>(line, &["whoami", "read", "mute"])?;
        Some(command.and_then(|command| command.run(pass, node)).map_err(CommandError::Invalid))
    }

    fn run(self, pass: &Pass, node: &Node) -> Result<Value, String> {
        let guest = match (&pass.caller, &self) {
            (Caller::Guest(guest), _) => guest,
            (Caller::Owner, Self::WhoAmI {}) => return Ok(json!({ "kind": "owner", "name": node.name() })),
            (Caller::Newcomer(_), Self::WhoAmI {}) => return Ok(json!({ "kind": "newcomer" })),
            _ => return Err(NO_DEVICES.into()),
        };
        match self {
            Self::WhoAmI {} => {
                let guests = node.lobby().guests();
                return Ok(json!({
                    "kind": "guest", "name": guest.name, "person": guest.person.to_string(),
                    "account": guests.reserved_for(guest.person), "moderator": guests.moderator(guest.person).is_some(),
                    "other_devices": pass.token.is_some_and(|token| guests.has_other_device(token, pass.browser)),
                }));
            }
            Self::Read { room, index, time, messages } => {
                let room = room.map(|room| room_key(&room, node)).transpose()?;
                let ids: Result<Vec<_>, _> = messages.iter().flatten().map(|id| id.parse()).collect();
                let ids = ids.ok().filter(|ids| ids.len() <= MAX_READ_AT_ONCE);
                let ids =
                    ids.ok_or(format!("the field \"messages\" takes the ids of up to {MAX_READ_AT_ONCE} messages"))?;
                if !ids.is_empty() {
                    node.devices().report_for(guest.person, Report::Read(ids));
                }
                let time = Timestamp::from_millis(time.unwrap_or(0.0) as u64);
                let index = index.unwrap_or(0);
                let position =
                    room.map_or(Report::Position(index, time), |room| Report::RoomPosition(room, index, time));
                node.devices().report_for(guest.person, position);
            }
            Self::Mute { conversation, .. } if conversation.len() > MAX_CONVERSATION_BYTES => {
                return Err(format!("the key of a conversation has at most {MAX_CONVERSATION_BYTES} bytes"));
            }
            Self::Mute { conversation, muted } => {
                node.devices().report_for(guest.person, Report::Mute(conversation, muted))
            }
        }
        Ok(json!({}))
    }
}

fn room_key(given: &str, node: &Node) -> Result<String, String> {
    let rooms = node.rooms().known();
    let room = rooms.find(given).map_err(|error| error.to_string())?;
    Ok(room.map_or(RoomName::MAIN, |room| room.name.as_str()).into())
}

/// Like [`parse`], with a message for a command whose fields are wrong.
pub(super) fn parse_checked<T: DeserializeOwned>(line: &str, names: &[&str]) -> Option<Result<T, String>> {
    Some(parse(line, names)?.map_err(|error| format!("a field is missing or not what it should be: {error}")))
}

/// Parses a command if it has one of some names.
///
/// With `#[serde(tag = "do")]`, serde would build a tree of all fields, at up to 70 times the size of the line.
fn parse<T: DeserializeOwned>(line: &str, names: &[&str]) -> Option<serde_json::Result<T>> {
    #[derive(Deserialize)]
    struct Tag {
        r#do: String,
    }
    let Tag { r#do: name } = serde_json::from_str(line).ok()?;
    names.contains(&name.as_str()).then(|| serde_json::from_str(&format!("{{\"{name}\":{line}}}")))
}
