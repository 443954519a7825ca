//! What the chat asks of its driver.
//!
//! The chat does no I/O, so it queues its effects here. When Ana retracts a message with a file, for example, the
//! driver is asked to store the retraction, send it to the peers, tell the application and delete the file.

use std::collections::VecDeque;

use group::Record;
use group::record::encode;
use group::tags::TAG_CHAT;
use overlay::PeerId;
use serde::Serialize;

use crate::id::FileId;
use crate::update::Update;

/// Something for the driver to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Send these bytes to peers, in an envelope with [`TAG_CHAT`](group::tags::TAG_CHAT).
    Send(Vec<PeerId>, Vec<u8>),
    /// Put this on the disk, if there is one.
    Store(Record),
    /// Tell the application.
    Notify(Update),
    /// Delete a file that no message brings: all that did are retracted, or its upload has failed.
    DeleteFile(FileId),
    /// Send these bytes to peers, in an envelope with [`TAG_EXTENDED_FACTS`](group::tags::TAG_EXTENDED_FACTS).
    SendExtended(Vec<PeerId>, Vec<u8>),
}

/// The actions that the driver has not taken yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Actions(VecDeque<Action>);

impl Actions {
    pub(crate) fn send(&mut self, to: Vec<PeerId>, tag: u16, message: &impl Serialize) {
        if !to.is_empty() {
            let send = if tag == TAG_CHAT { Action::Send } else { Action::SendExtended };
            self.0.push_back(send(to, encode(message)));
        }
    }

    pub(crate) fn store(&mut self, records: impl IntoIterator<Item = Record>) {
        self.0.extend(records.into_iter().map(Action::Store));
    }

    pub(crate) fn notify(&mut self, update: Update) {
        self.push_unless_repeated(Action::Notify(update));
    }

    pub(crate) fn delete_file(&mut self, file: FileId) {
        self.push_unless_repeated(Action::DeleteFile(file));
    }

    pub(crate) fn pop(&mut self) -> Option<Action> {
        self.0.pop_front()
    }

    fn push_unless_repeated(&mut self, action: Action) {
        if self.0.back() != Some(&action) {
            self.0.push_back(action);
        }
    }
}
