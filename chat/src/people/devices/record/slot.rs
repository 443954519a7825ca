//! One private message in a guest's record, and the rules for how long it stays there.
//!
//! A message goes in two steps. First its text is erased, which leaves a *tombstone*: an entry that erases the text in
//! every other member's copy that it meets, so that none of them can bring the message back. Later the entry goes too.
//!
//! For example, a message for the account Ana is first kept on day 0. If she reads it on day 20, its text is erased on
//! day 27, and the tombstone goes on day 97. If she never reads it, all of it goes on day 90. A guest without an
//! account loses every message after seven days. A full record drops entries sooner, in the order of [`EvictionRank`].

use group::Timestamp;
use history::MessageId;

use crate::personal::{Entry, EntryState, Marks};
use crate::private::retention::{LIFETIME, UNREAD_LIFETIME, age};

/// A message, with what only this member's copy of the record knows about it.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub(super) entry: Entry,
    /// The version of the record at which it arrived.
    pub(super) added: u64,
    /// The version of the record at which it last changed.
    pub(super) changed: u64,
    /// When it was read, once that has been looked up.
    read_at: Option<Timestamp>,
}

/// The order in which a full record drops entries: tombstones first, and then the oldest. No two entries rank equal.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EvictionRank {
    has_text: bool,
    kept_at: Timestamp,
    id: MessageId,
    is_own: bool,
}

impl Slot {
    pub(super) fn new(entry: Entry, version: u64) -> Self {
        Self { entry, added: version, changed: version, read_at: None }
    }

    /// Copies the time of reading from the guest's marks. Those are limited, and may drop it before the text is erased.
    pub(super) fn note_read_time(&mut self, marks: &Marks) {
        if self.entry.state == EntryState::Read && self.read_at.is_none() {
            let kept_at = self.entry.kept_at;
            // Version 0.1.3 leaves no mark, and a mark may come from a clock that is behind.
            let read_at = marks.read_time(self.entry.id).unwrap_or(kept_at);
            self.read_at = Some(read_at.max(kept_at));
        }
    }

    /// Returns true if it is time to erase the text. Call [`note_read_time`](Self::note_read_time) first.
    pub(super) fn has_text_expired(&self, now: Timestamp) -> bool {
        let counts_from = match self.entry.state {
            EntryState::Read => self.read_at,
            // A sender is never told when a message is read, so their copy counts from its sending.
            EntryState::Unknown | EntryState::Delivered if self.entry.is_own => Some(self.entry.kept_at),
            // An unread or undelivered message keeps its text for as long as it lasts.
            _ => None,
        };
        counts_from.is_some_and(|since| age(since, now) >= LIFETIME)
    }
}

impl EvictionRank {
    pub(super) fn of(entry: &Entry) -> Self {
        Self { has_text: !entry.is_tombstone(), kept_at: entry.kept_at, id: entry.id, is_own: entry.is_own }
    }
}

/// Returns true if nothing of an entry is worth keeping, not even a tombstone.
pub(super) fn is_too_old(entry: &Entry, is_plain_guest: bool, now: Timestamp) -> bool {
    let limit = if is_plain_guest {
        LIFETIME
    } else if entry.state == EntryState::Read || entry.is_own {
        // A message that is read on its last day still gets its week. A sender has a week to see that one has expired.
        UNREAD_LIFETIME + LIFETIME
    } else {
        UNREAD_LIFETIME
    };
    age(entry.kept_at, now) >= limit
}
