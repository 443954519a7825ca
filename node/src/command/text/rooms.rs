//! The replies about rooms and edits, for programs and for people.
//!
//! A room is a named part of the chat, like a channel. A [`RoomReply`] answers commands such as `room new db` and
//! `edit`. Programs get its serialized fields, and people get [`RoomReply::text()`], such as "the room #db is open".
//!
//! These changes spread from member to member without a quorum, and so succeed while some are away. `unreached` names
//! the members that do not have the change yet.

use folkmoot::text::{self, escape};
use folkmoot::{MessageId, Name, Room};
use serde::{Serialize, Serializer};

use super::level::LevelNotice;
use super::notices;

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum RoomReply {
    Listed {
        #[serde(serialize_with = "of_rooms")]
        rooms: Vec<Room>,
    },
    Shown {
        /// `None` for the main room.
        #[serde(serialize_with = "of_any_room")]
        room: Option<Room>,
    },
    Changed {
        #[serde(serialize_with = "of_room")]
        room: Room,
        unreached: Vec<Name>,
    },
    HookMoved {
        name: String,
        room: String,
        unreached: Vec<Name>,
    },
    Edited {
        #[serde(serialize_with = "text::display")]
        message: MessageId,
        unreached: Vec<Name>,
        #[serde(flatten)]
        level: LevelNotice,
    },
}

/// A room in a reply or an event.
#[derive(Serialize)]
pub(crate) struct RoomFields<'a> {
    name: &'a str,
    topic: &'a str,
    archived: bool,
    by: &'a Name,
    changed_at: String,
}

impl RoomReply {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Listed { rooms } if rooms.is_empty() => {
                "there is only the main room: `room new NAME` creates another".into()
            }
            Self::Listed { rooms } => rooms.iter().fold("#main".into(), |list, room| list + "\n" + &describe(room)),
            Self::Shown { room } => room.as_ref().map_or_else(|| "#main".into(), describe),
            Self::Changed { room, unreached } => {
                let state = if room.is_archived { "archived; its alerts go to #main" } else { "open" };
                format!("the room #{} is {state}{}", room.name, notices::unreached(unreached))
            }
            Self::HookMoved { name, room, unreached } => {
                let room = escape(room.trim_start_matches('#'));
                format!("the hook {} posts to #{room}{}", escape(name), notices::unreached(unreached))
            }
            Self::Edited { unreached, level, .. } => {
                format!("edited; screens, log files and backups keep the earlier text{}", notices::unreached(unreached))
                    + &level.line()
            }
        }
    }
}

impl<'a> From<&'a Room> for RoomFields<'a> {
    fn from(room: &'a Room) -> Self {
        Self {
            name: room.name.as_str(),
            topic: &room.topic,
            archived: room.is_archived,
            by: &room.by,
            changed_at: room.at.to_string(),
        }
    }
}

pub(crate) fn describe(room: &Room) -> String {
    let state = if room.is_archived { " (archived)" } else { "" };
    let colon = if room.topic.is_empty() { "" } else { ": " };
    format!("#{}{state}{colon}{}", room.name, escape(&room.topic))
}

fn of_room<S: Serializer>(room: &Room, serializer: S) -> Result<S::Ok, S::Error> {
    RoomFields::from(room).serialize(serializer)
}

fn of_any_room<S: Serializer>(room: &Option<Room>, serializer: S) -> Result<S::Ok, S::Error> {
    room.as_ref().map(RoomFields::from).serialize(serializer)
}

fn of_rooms<S: Serializer>(rooms: &[Room], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(rooms.iter().map(RoomFields::from))
}
