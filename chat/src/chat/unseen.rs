//! Keeps the private messages to this member itself until somebody has read them.
//!
//! Once a member has confirmed a private message, its sender deletes it. If the member then stopped before anybody had
//! looked, the message would be lost. So it is stored in an *inbox*, from which the next run can show it again.
//!
//! Who must read it depends on the front end. For a program, it is enough that [`Chat::mark_seen`] says that the
//! message was passed on. But a terminal may print Ana's message while Ben is at lunch. So it uses
//! [`Chat::receive_for_person`], and the message stays until [`Chat::mark_read`] says that Ben has seen it.

use group::{Now, Private};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::private::inbox::{Awaits, Inbox, Seen};

impl Chat {
    /// Keeps a private message to this member until it is [seen](Self::mark_seen). `sender` is the member from which it
    /// came. Returns false if there is no room.
    pub fn receive(&mut self, private: Private, sender: PeerId, now: Now) -> bool {
        self.add_unseen(private, sender, Awaits::AnyReader, now)
    }

    /// Like [`receive`](Self::receive), but keeps the message until a person has [read](Self::mark_read) it.
    pub fn receive_for_person(&mut self, private: Private, sender: PeerId, now: Now) -> bool {
        self.add_unseen(private, sender, Awaits::Person, now)
    }

    /// Forgets a private message that this member's reader has seen, unless a terminal keeps it for a person.
    pub fn mark_seen(&mut self, id: MessageId) {
        if !self.inbox.awaits_person(id) {
            self.mark_read(id);
        }
    }

    /// Forgets a private message that this member's owner has read.
    pub fn mark_read(&mut self, id: MessageId) {
        let deletion = self.inbox.remove(id);
        self.actions.store(deletion);
    }

    /// Returns the next message that has left the inbox because it was seen or read.
    pub fn poll_seen(&mut self) -> Option<Seen> {
        self.inbox.poll_seen()
    }

    /// Returns the private messages that this member [keeps](Self::receive) for its reader, the oldest first.
    pub fn unseen(&self) -> Vec<Private> {
        self.inbox.all()
    }

    /// Returns the messages that this member keeps for its reader.
    pub fn inbox(&self) -> &Inbox {
        &self.inbox
    }

    fn add_unseen(&mut self, private: Private, sender: PeerId, awaits: Awaits, now: Now) -> bool {
        // The users of a member, such as guests, have their own quota, so that they cannot crowd out members' messages.
        let is_from_user = private.from_id != sender;
        let Some(record) = self.inbox.add(private, is_from_user, awaits, now) else { return false };
        self.actions.store([record]);
        true
    }
}
