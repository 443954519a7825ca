//! What the chat asks of its driver.

use std::collections::VecDeque;

use group::Name;
use history::MessageId;
use overlay::PeerId;
use serde::Serialize;

use crate::id::FileId;
use crate::mailbox::Kept;
use crate::message::TAG_CHAT;
use crate::record::{Record, encode};
use crate::rooms::Room;
use crate::topic::Topic;

/// Something for the driver to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Send these bytes to peers, in an envelope with [`TAG_CHAT`](crate::TAG_CHAT).
    Send(Vec<PeerId>, Vec<u8>),
    /// Put this on the disk, if there is one.
    Store(Record),
    /// Tell the application.
    Notify(Notice),
    /// Send these bytes to peers, in an envelope with [`TAG_LATER_FACTS`](crate::TAG_LATER_FACTS).
    SendLater(Vec<PeerId>, Vec<u8>),
}

/// News for the application.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Notice {
    /// A message is retracted.
    Retracted(MessageId),
    /// No message brings a file: all that did are retracted, or its upload has failed.
    Withdrawn(FileId),
    /// A private message no longer waits, or an attempt to deliver it has failed.
    Kept(Kept),
    /// The guests or their tokens have changed.
    Guests,
    /// The members that serve a page have changed.
    Pages,
    /// The member of this name has taken down somebody else's message. [`Retracted`](Self::Retracted) follows.
    TakenDown(MessageId, Name),
    /// The chat has another topic.
    Topic(Topic),
    /// A room is new or has changed.
    Room(Room),
    /// A message, which may not have arrived yet, replaces these earlier versions.
    Edited(MessageId, Vec<MessageId>),
    /// The history has brought the names of people who are away.
    Authors,
}

/// The actions that the driver has not taken yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Actions(VecDeque<Action>);

impl Actions {
    pub(crate) fn send(&mut self, to: Vec<PeerId>, tag: u16, message: &impl Serialize) {
        if !to.is_empty() {
            let send = if tag == TAG_CHAT { Action::Send } else { Action::SendLater };
            self.0.push_back(send(to, encode(message)));
        }
    }

    pub(crate) fn store(&mut self, records: impl IntoIterator<Item = Record>) {
        self.0.extend(records.into_iter().map(Action::Store));
    }

    pub(crate) fn notify(&mut self, notice: Notice) {
        let action = Action::Notify(notice);
        if self.0.back() != Some(&action) {
            self.0.push_back(action);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Action> {
        self.0.pop_front()
    }
}
