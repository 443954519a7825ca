//! The commands `room` and `topic`.
//!
//! A room is a named part of the chat, like a channel. These commands list and change rooms, and show or set a topic.
//! Replacing a room's topic takes back the earlier text, which has its full effect only under the newer rules of the
//! group (level 4). So that reply also says whether the group follows those rules.

use std::cmp::Reverse;

use folkmoot::{Name, Node, Room, RoomChange};

use super::arguments::RoomCommand;
use super::level_watch::LevelWatch;
use super::reply::{Outcome, Reply};
use super::text::level::{LevelNotice, TakenBack};
use super::text::rooms::RoomReply;

/// The most archived rooms in a list. Those archived before them can still be read by name.
const MAX_ARCHIVED: usize = 1000;

impl RoomCommand {
    pub(super) async fn run(self, node: &Node, moderator: Option<Name>) -> Outcome {
        Ok(Reply::Room(match self {
            Self::List => RoomReply::Listed { rooms: without_oldest(node.rooms().list().await?) },
            Self::Show(name) => RoomReply::Shown { room: node.rooms().get(&name).await? },
            Self::Change(name, change) => {
                let (room, unreached) = node.rooms().change(&name, change, moderator).await?;
                RoomReply::Changed { room, unreached }
            }
        }))
    }
}

/// Sets the topic if there is a `text`, and replies with it. The main room has the topic of the chat.
pub(super) async fn topic(node: &Node, room: Option<&str>, text: Option<String>, moderator: Option<Name>) -> Outcome {
    let room = match room {
        Some(name) => node.rooms().get(name).await?,
        None => None,
    };
    let mut level = LevelNotice::default();
    let (topic, unreached) = match (room, text) {
        (None, None) => (node.topic().await?, None),
        (None, Some(text)) => {
            let (topic, unreached) = node.set_topic_as(moderator, &text).await?;
            (Some(topic), Some(unreached))
        }
        (Some(room), None) => (Some(room.into()), None),
        (Some(earlier), Some(text)) => {
            let watch = LevelWatch::begin(node).await?;
            let (room, unreached) =
                node.rooms().change(earlier.name.as_str(), RoomChange::SetTopic(text), moderator).await?;
            if room.replaces_topic_of(&earlier) {
                level = watch.end(TakenBack::EarlierText, node).await?;
            }
            (Some(room.into()), Some(unreached))
        }
    };
    Ok(Reply::Topic { topic, unreached, level })
}

pub(crate) fn without_oldest(mut rooms: Vec<Room>) -> Vec<Room> {
    let mut times: Vec<_> = rooms.iter().filter(|room| room.is_archived).map(|room| Reverse(room.at)).collect();
    times.sort();
    if let Some(Reverse(too_old)) = times.get(MAX_ARCHIVED) {
        rooms.retain(|room| !room.is_archived || room.at > *too_old);
    }
    rooms
}
