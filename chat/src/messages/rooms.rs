//! The rooms of the chat, which everybody can read. A message is in the room whose [label](crate::syntax) it has.
//!
//! For example, `[#db] disk full` is in the room `db` if there is such a room, and otherwise in the main one. Changes
//! to rooms are gossiped outside the log, so two members that are apart may both change `db`. Each change therefore
//! carries the room's whole state and a time, and every member keeps the latest.

use std::collections::BTreeMap;
use std::sync::Arc;

use group::{HistoryError, Message, Name, TextFilter, Timestamp, text};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::annotation::Annotation;
use crate::disk::DiskError;
use crate::id::Person;
use crate::label;
use crate::messages::topic::Topic;
use crate::syntax::{Parts, Report, RoomName, RoomNameError, erased};

/// The most open rooms that a member lets the group have. Members that are apart may create more between them.
const MAX_OPEN: usize = 100;

/// The longest topic in bytes, which keeps a room within the limit of a fact.
const MAX_TOPIC_BYTES: usize = 256;

/// A room as of its last change. The order of the fields decides which of two changes wins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Room {
    /// When it was changed. That is after the change before, even if the clocks differ.
    pub at: Timestamp,
    /// Its name.
    pub name: RoomName,
    /// The member or moderator who changed it.
    pub by: Name,
    /// True if it takes no more messages.
    pub is_archived: bool,
    /// Its topic, which may be empty.
    pub topic: String,
}

/// What a member or a moderator can do to a room.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RoomChange {
    /// Creates it with this topic.
    Create(String),
    /// Gives it another topic.
    SetTopic(String),
    /// Makes it read-only.
    Archive,
    /// Undoes that.
    Reopen,
}

/// The reasons why a room cannot be used or changed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum RoomError {
    /// No room can have the name.
    #[error(transparent)]
    Name(#[from] RoomNameError),
    /// No room has it.
    #[error("there is no room #{0}: `room` lists them")]
    Unknown(RoomName),
    /// The room is read-only.
    #[error("the room #{0} is archived: a member can bring it back with `room reopen {0}`")]
    Archived(RoomName),
    /// Another room has the name.
    #[error("there is a room #{0} already")]
    Exists(RoomName),
    /// The change is not one that the main room takes.
    #[error("the main room is always open, and its topic is that of the chat")]
    Main,
    /// The group has as many open rooms as it may.
    #[error("the group has {MAX_OPEN} open rooms already: archive some")]
    TooMany,
    /// The topic has this many bytes, which is too many.
    #[error("a topic of {0} bytes is too long: a room's has at most {MAX_TOPIC_BYTES}")]
    LongTopic(usize),
    /// The room's messages cannot be read, or the member has left.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// The rooms that a member knows. Wherever a room is optional, `None` is the main room.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RoomList {
    by_key: BTreeMap<String, Room>,
}

impl RoomList {
    /// Returns the rooms by name, archived ones included.
    pub fn iter(&self) -> impl Iterator<Item = &Room> {
        self.by_key.values()
    }

    /// Returns the room that a person means by a name, such as `db`, `#DB` or `main`.
    ///
    /// # Errors
    ///
    /// There is no such room.
    pub fn find(&self, given: &str) -> Result<Option<&Room>, RoomError> {
        let key = Name::key_of(given.strip_prefix('#').unwrap_or(given));
        match self.by_key.get(&key) {
            None if key != RoomName::MAIN => Err(RoomError::Unknown(given.parse()?)),
            room => Ok(room),
        }
    }

    /// Does the same for somebody who wants to write there.
    ///
    /// # Errors
    ///
    /// There is no such room, or it is archived.
    pub fn find_open(&self, given: &str) -> Result<Option<&Room>, RoomError> {
        self.find(given)?.map(Room::check_open).transpose()
    }

    /// Returns the room of a text. An unknown label counts for nothing, so a late fact hides no message.
    pub fn room_of(&self, text: &str) -> Option<&Room> {
        self.by_key.get(&Name::key_of(label::split(text)?.0))
    }

    /// Takes a message apart for display.
    pub fn read<'a>(&self, message: &'a Message, annotation: &Annotation) -> Parts<'a> {
        Parts::new(message, annotation, self.room_of(&message.text).map(|room| room.name.clone()))
    }

    /// Returns the alerts in a message, if a hook has posted it.
    #[doc(hidden)]
    pub fn report(&self, message: &Message, annotation: &Annotation) -> Option<Report> {
        if Person::of(message.from_id) == Person::HOOK
            && let Some(report) = erased::read(&message.text)
        {
            return Some(report);
        }
        Report::of(message, annotation, self.room_of(&message.text).is_some())
    }

    /// Returns the text of a new message. It goes to the `chosen` room, or else to that of the text that it replies to.
    ///
    /// # Errors
    ///
    /// That room is unknown or archived.
    pub fn compose(&self, body: &str, chosen: Option<&str>, replied_to: Option<&str>) -> Result<String, RoomError> {
        let room = match (chosen, replied_to) {
            (Some(given), _) => self.find_open(given)?,
            (None, Some(text)) => self.room_of(text).map(Room::check_open).transpose()?,
            (None, None) => None,
        };
        Ok(room.map_or_else(|| body.into(), |room| room.name.label(body)))
    }

    /// Returns the filter that picks a room's messages. It looks at nothing after a text's label.
    ///
    /// # Errors
    ///
    /// There is no such room.
    pub fn filter(self: Arc<Self>, given: &str) -> Result<TextFilter, RoomError> {
        let wanted = self.find(given)?.map(|room| room.name.clone());
        Ok(TextFilter::new(move |text| self.room_of(text).map(|room| &room.name) == wanted.as_ref()))
    }

    /// Returns the text of an alert from a hook that may be bound to a room. No alert is refused for its room: if that
    /// is archived, or the label does not fit, it goes to the main room.
    pub(crate) fn place_alert(&self, body: &str, bound: Option<&RoomName>) -> String {
        // A sender that could post the remains of an erased message could end the alerts of other hooks.
        let body = &body.replace(erased::ALERTS_MARK, "\nalerts ");
        let is_open = |name: &&RoomName| self.by_key.get(&name.key()).is_none_or(|room| !room.is_archived);
        let labelled = bound.filter(is_open).map(|name| name.label(body));
        match labelled {
            Some(text) if text::check(&text).is_ok() => text,
            _ if self.room_of(body).is_some() => label::neutralise(body),
            // A ticket number such as `[#INC-12]` only looks like a label.
            _ => body.into(),
        }
    }

    /// Returns a room as it would be after a change.
    pub(crate) fn after(&self, given: &str, change: RoomChange, by: Name, now: Timestamp) -> Result<Room, RoomError> {
        let current = || self.find(given)?.ok_or(RoomError::Main);
        let changed = match change {
            RoomChange::Create(topic) => {
                let name: RoomName = given.parse()?;
                if let Some(room) = self.by_key.get(&name.key()) {
                    return Err(RoomError::Exists(room.check_open()?.name.clone()));
                }
                self.check_space(&name)?;
                return Ok(Room { at: now, name, by, is_archived: false, topic: one_line(&topic)? });
            }
            RoomChange::SetTopic(topic) => Room { topic: one_line(&topic)?, ..current()?.check_open()?.clone() },
            RoomChange::Archive => Room { is_archived: true, ..current()?.clone() },
            RoomChange::Reopen => {
                self.check_space(&current()?.name)?;
                Room { is_archived: false, ..current()?.clone() }
            }
        };
        let earliest = Timestamp::from_millis(changed.at.as_millis().saturating_add(1));
        Ok(Room { at: now.max(earliest), by, ..changed })
    }

    /// Returns true if a later change of a room is known.
    pub(crate) fn supersedes(&self, room: &Room) -> bool {
        self.get(room) > Some(room)
    }

    /// Returns the present state of a room.
    pub(crate) fn get(&self, room: &Room) -> Option<&Room> {
        self.by_key.get(&room.name.key())
    }

    /// Takes a change from any member. Returns true if it is the latest.
    pub(crate) fn apply(&mut self, room: &Room) -> bool {
        let is_latest = self.by_key.get(&room.name.key()) < Some(room);
        if is_latest {
            self.by_key.insert(room.name.key(), room.clone());
        }
        is_latest
    }

    fn check_space(&self, name: &RoomName) -> Result<(), RoomError> {
        let others = self.iter().filter(|room| !room.is_archived && room.name != *name);
        if others.count() < MAX_OPEN { Ok(()) } else { Err(RoomError::TooMany) }
    }
}

impl Room {
    /// Returns true if an earlier state of this room had a topic, and this one has another or none.
    #[doc(hidden)]
    pub fn replaces_topic_of(&self, earlier: &Self) -> bool {
        !earlier.topic.is_empty() && earlier.topic != self.topic
    }

    fn check_open(&self) -> Result<&Self, RoomError> {
        if self.is_archived { Err(RoomError::Archived(self.name.clone())) } else { Ok(self) }
    }
}

impl From<Room> for Topic {
    fn from(room: Room) -> Self {
        Self { at: room.at, by: room.by, text: room.topic }
    }
}

impl From<group::Ended> for RoomError {
    fn from(ended: group::Ended) -> Self {
        Self::History(ended.into())
    }
}

fn one_line(topic: &str) -> Result<String, RoomError> {
    let line = topic.split_whitespace().collect::<Vec<_>>().join(" ");
    if line.len() <= MAX_TOPIC_BYTES { Ok(line) } else { Err(RoomError::LongTopic(line.len())) }
}
