//! Everything that a member tells its application.
//!
//! The group's [`Event`] knows only members and plain messages. An [`Update`] is such an event, or news that has no
//! event: when Ana retracts a message, for example, Ben's program gets [`Update::Retracted`].
//!
//! The crate `folkmoot` exports these types as they are, so they are public API. They are defined here because this is
//! the lowest crate that knows all their parts. So an update keeps one form from its cause to its reader.

use std::borrow::Cow;

use group::{Event, Fence, Message, Name, Report};
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::annotation::Annotation;
use crate::id::Person;
use crate::messages::rooms::Room;
use crate::messages::topic::Topic;
use crate::private::mailbox::Kept;

/// Something that happened: see `Events::updates`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Update {
    // The program drops variants that it does not know. Show a new one in `node/src/console/thread.rs` and
    // `node/src/command/json/event.rs`.
    /// An event with nothing to add.
    Event(Event),
    /// An [`Event::Message`] that is a reply, brings a file or has a key.
    Annotated(Message, Box<Annotation>),
    /// The [`Event::Left`] of a guest whose member died or let go. The same [`Person`] is likely to join
    /// through another member within seconds.
    Moving(Event),
    /// Somebody has retracted a message, which this member may never have shown.
    Retracted(MessageId),
    /// A private message that waited here is delivered, has expired or is retracted.
    Kept(Kept),
    /// A file that this member sends or saves has made progress.
    Transfer(Transfer),
    /// The guests or their tokens have changed.
    Guests,
    /// The members that serve a page have changed.
    Pages,
    /// Something happened to this member's history.
    Report(Report),
    /// This member's lease has begun or ended. Only a member of a group with fixed voters reports it.
    Lease {
        /// The fencing token of that lease.
        fence: Fence,
        /// True at its beginning.
        held: bool,
    },
    /// The member of this name has taken down somebody else's message. [`Retracted`](Self::Retracted) follows.
    TakenDown(MessageId, Name),
    /// So many messages from before this member joined or returned are not shown, because it did not learn in time
    /// which of them are retracted. The history has them. A reader of events gets [`Event::Skipped`].
    Omitted(u64),
    /// The chat has this topic now. A member also reports the one that it finds when it joins.
    Topic(Topic),
    /// The page may have news for the devices of this guest.
    #[doc(hidden)]
    Record(Person),
    /// A room is new or has changed.
    Room(Room),
    /// A message replaces these earlier versions, the original first. It usually follows at once, with the same ids in
    /// its [annotation](Annotation::replaces), and then they are [retracted](Self::Retracted).
    Edited(MessageId, Vec<MessageId>),
    /// The history has brought the names of people who are away.
    #[doc(hidden)]
    Authors,
    /// The group goes on without these voters. They have ended and had no data directories, so the leader has taken
    /// over by itself.
    Healed(Vec<Name>),
}

/// The progress of a file, which comes a few times a second.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Transfer {
    /// The name of the file.
    pub name: String,
    /// What is being done.
    pub stage: Stage,
    /// The bytes done in this stage.
    pub done: u64,
    /// The size of the file.
    pub total: u64,
}

impl Transfer {
    #[doc(hidden)]
    pub fn new(name: String, stage: Stage, done: u64, total: u64) -> Self {
        Self { name, stage, done, total }
    }
}

/// A stage of a [`Transfer`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Stage {
    /// This member reads the file.
    Reading,
    /// Other members copy it.
    Copying,
    /// This member fetches it.
    Fetching,
}

impl Update {
    /// Returns the event that a reader of `Events` gets for this update, if any.
    pub fn into_event(self) -> Option<Event> {
        match self {
            Self::Event(event) | Self::Moving(event) => Some(event),
            Self::Annotated(message, _) => Some(Event::Message(message)),
            Self::Omitted(lines) => Some(Event::Skipped { lines }),
            _ => None,
        }
    }

    /// Returns the same as [`into_event`](Self::into_event), without giving up the update.
    pub fn event(&self) -> Option<Cow<'_, Event>> {
        match self {
            Self::Event(event) | Self::Moving(event) => Some(Cow::Borrowed(event)),
            Self::Annotated(message, _) => Some(Cow::Owned(Event::Message(message.clone()))),
            Self::Omitted(lines) => Some(Cow::Owned(Event::Skipped { lines: *lines })),
            _ => None,
        }
    }
}

impl From<Event> for Update {
    fn from(event: Event) -> Self {
        Self::Event(event)
    }
}
