//! What a member can say about private messages and paging, for its commands and for `doctor`.
//!
//! `doctor` asks, for example, whether the account named by `--notify-fallback` still exists, since it could not be
//! notified otherwise. Such answers need `People`, the chat and the group together, so this read-only view borrows all
//! three. A guest's record is their stored private messages, of which several members keep copies.

use std::collections::BTreeMap;

use group::{Group, Name, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::People;
use super::devices::{Owner, keepers};
use crate::call::PagerOptions;
use crate::chat::Chat;
use crate::id::Person;
use crate::personal::Changes;
use crate::private::mailbox::Kept;

/// What one member knows about people's private messages, and how it pages them.
#[derive(Clone, Copy, Debug)]
pub struct PeopleView<'a> {
    people: &'a People,
    chat: &'a Chat,
    group: &'a Group,
}

impl People {
    /// Returns the questions that this part can answer.
    pub fn view<'a>(&'a self, chat: &'a Chat, group: &'a Group) -> PeopleView<'a> {
        PeopleView { people: self, chat, group }
    }
}

impl<'a> PeopleView<'a> {
    /// Returns the private messages that a terminal has counted as read within the last week, the oldest first.
    pub fn recently_read(self) -> Vec<Private> {
        self.people.devices.read_at_terminal(self.group.me().id)
    }

    /// Returns the author of a recent private message to a reader.
    pub fn private_author(self, id: MessageId, reader: Person) -> Option<PeerId> {
        self.chat.private_author(id, reader).or_else(|| self.people.devices.author(id, reader))
    }

    /// Returns when this member or a guest sent each of their recent private messages, including the latest.
    pub fn sent_privately(self, author: Person) -> BTreeMap<MessageId, Timestamp> {
        let mut sent = BTreeMap::new();
        if author == Person::of(self.group.me().id) {
            sent.extend(self.people.outgoing.last_own());
        }
        sent.extend(self.chat.kept(author).into_iter().map(|kept| (kept.id, kept.sent_at)));
        let record = self.record_changes(author, 0).unwrap_or_default().added;
        sent.extend(record.into_iter().filter(|entry| entry.is_own).map(|entry| (entry.id, entry.sent_at)));
        sent
    }

    /// Returns the changes of a guest's record after a version, unless this member has no copy or their token is
    /// revoked.
    pub fn record_changes(self, person: Person, after: u64) -> Option<Changes> {
        self.chat.guests().get(person).and_then(|_| self.people.devices.changes(person, after))
    }

    /// Returns the used part of [`Capacity::Unread`](crate::Capacity::Unread).
    pub fn unread_usage(self) -> f64 {
        self.people.devices.usage()
    }

    /// Returns the members that keep second copies of records for their whole lifetime.
    pub fn record_keepers(self) -> Vec<PeerId> {
        keepers(self.chat, self.group)
    }

    /// Returns true if other members have been asked to hold a waiting message, and have yet to answer.
    pub fn is_depositing(self, kept: &Kept) -> bool {
        let Some(recipient) = Owner::find(Person::of(kept.to_id), self.chat, self.group) else { return false };
        let me = self.group.me().id;
        !kept.is_deposited && recipient.keepers(self.chat, self.group).iter().any(|keeper| *keeper != me)
    }

    /// Returns true if the latest attempt to deliver a message found no room in its recipient's record.
    pub fn has_met_full_record(self, id: MessageId) -> bool {
        self.people.outgoing.was_refused(id)
    }

    /// Returns how this member pages accounts, if it does.
    pub fn pager_options(self) -> Option<&'a PagerOptions> {
        self.people.pager_options.as_ref()
    }

    /// Returns the name of the fallback, if no account has it.
    pub fn unknown_fallback(self) -> Option<&'a Name> {
        self.people.fallback().filter(|name| self.chat.guests().reserved(name.as_str()).is_none())
    }

    /// Returns the name of the fallback, if its account was removed.
    pub fn removed_fallback(self) -> Option<&'a Name> {
        self.unknown_fallback().filter(|name| self.chat.guests().is_name_removed(name.as_str()))
    }
}
