//! This member's own record, which says what has become of each private message to the member itself.
//!
//! A message can come on two ways: straight from its sender, and in the record, from the keepers that held it
//! meanwhile. Suppose that Ana wrote to Bob while his member was off, and is online when he returns. Whichever copy
//! arrives first goes to his reader, and is noted here. The other one then finds that note, and is not shown.
//!
//! The note spreads to the keepers like any change of a record. So they erase the text when Bob no longer needs it, and
//! can tell Ana that it was delivered.

use group::{Private, Timestamp};
use overlay::PeerId;

use super::{Devices, report};
use crate::id::Person;
use crate::personal::{Entry, EntryState, Report};

/// How far a message to this member has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stage {
    /// It is in the inbox, and waits for the reader.
    Unseen,
    /// A terminal counts it as read. That is a guess, so its text stays for a week.
    ReadAtTerminal,
    /// A program or the web page has had it, and its text is erased.
    Consumed,
}

impl Devices {
    /// Notes how far a message to this member has come.
    pub(crate) fn note_own(&mut self, me: PeerId, private: Private, stage: Stage, now: Timestamp) {
        let is_own = false;
        let mut entry = Entry::new(private, me, is_own, now);
        entry.state = EntryState::Delivered;
        if stage == Stage::Consumed {
            entry.consume();
        }
        let (replica, log) = self.table.open(Person::of(me));
        let id = replica.record.insert(entry, log, now);
        if stage == Stage::ReadAtTerminal {
            report::apply(Report::Read(vec![id]), &mut replica.record, log, now);
        }
    }

    /// Returns true if this member's reader has been given a message, perhaps under another id.
    pub(crate) fn has_had(&self, me: PeerId, private: &Private) -> bool {
        let Some(record) = self.table.record(Person::of(me)) else { return false };
        let is_own = false;
        let repeat = Entry::new(private.clone(), me, is_own, private.sent_at);
        record.find(&repeat).is_some_and(|entry| entry.state >= EntryState::Delivered)
    }

    /// Returns the first unread message that was added to this member's record after a version, and the version at
    /// which it was. `after` advances past the read ones on the way.
    pub(crate) fn next_unread(&self, me: PeerId, after: &mut u64) -> Option<(Private, u64)> {
        let record = self.table.record(Person::of(me))?;
        while let Some((entry, version)) = record.first_added_after(*after) {
            if entry.state < EntryState::Read && !entry.is_tombstone() {
                return Some((entry.private(), version));
            }
            *after = version;
        }
        None
    }

    /// Returns the messages that a terminal has counted as read within the last week, the oldest first.
    pub(crate) fn read_at_terminal(&self, me: PeerId) -> Vec<Private> {
        let mut entries = self.changes(Person::of(me), 0).unwrap_or_default().added;
        entries.retain(|entry| entry.state == EntryState::Read);
        entries.iter().map(Entry::private).collect()
    }
}
