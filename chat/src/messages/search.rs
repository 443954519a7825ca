//! Where a read of the history looks, and what a search finds there.
//!
//! A message in the room `db` is stored as `[#db] disk full`, but people read only `disk full`. So a search for `db`
//! must not find it, or it would return all that was ever said in that room. A label of which there is no room, such as
//! the ticket number in `[#INC-12] disk full`, is shown as a part of the text, and is searched like the rest.
//!
//! [`Search::matches`] decides about every result, whether it comes from the disk, from memory or from the unconfirmed
//! messages. So they all agree.

use std::sync::Arc;

use group::{Message, Pattern, TextFilter};

use crate::label::{self, RoomName};
use crate::messages::rooms::{RoomError, RoomList};

/// The messages among which a read looks, with the rooms that were known when it began.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    rooms: Arc<RoomList>,
    extent: Extent,
    /// Picks the messages of the extent, unless that is all of them.
    filter: Option<TextFilter>,
}

/// The rooms that a [`Scope`] covers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Extent {
    /// Every room.
    #[default]
    All,
    /// The main room.
    Main,
    /// One of the others.
    Room(RoomName),
}

/// A pattern, and where to look for it.
#[derive(Clone, Debug)]
pub struct Search {
    /// What a message must have.
    pub pattern: Pattern,
    /// Where it must be.
    pub scope: Scope,
}

impl Scope {
    /// Covers all rooms.
    pub fn all(rooms: Arc<RoomList>) -> Self {
        Self { rooms, extent: Extent::All, filter: None }
    }

    /// Covers the room that a person means by a name.
    ///
    /// # Errors
    ///
    /// There is no such room.
    pub fn room(rooms: Arc<RoomList>, given: &str) -> Result<Self, RoomError> {
        let extent = rooms.find(given)?.map_or(Extent::Main, |room| Extent::Room(room.name.clone()));
        let filter = rooms.clone().filter(given)?;
        Ok(Self { rooms, extent, filter: Some(filter) })
    }

    /// Returns all known rooms, whichever of them it covers.
    pub fn rooms(&self) -> &RoomList {
        &self.rooms
    }

    /// Returns the rooms that it covers.
    pub fn extent(&self) -> &Extent {
        &self.extent
    }

    /// Returns the filter that picks its messages, unless it covers all.
    pub fn filter(&self) -> Option<&TextFilter> {
        self.filter.as_ref()
    }

    /// Returns true if it covers a message with this text.
    pub fn contains(&self, text: &str) -> bool {
        self.filter().is_none_or(|filter| filter.accepts(text))
    }
}

impl Search {
    /// Returns true if a message is found.
    pub fn matches(&self, message: &Message) -> bool {
        if !self.scope.contains(&message.text) {
            return false;
        }
        let is_in_named_room = self.scope.rooms.room_of(&message.text).is_some();
        let text = if is_in_named_room { label::strip(&message.text) } else { &message.text };
        self.pattern.matches(&message.from, text)
    }
}
