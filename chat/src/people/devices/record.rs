//! One member's copy of one person's *record*: the private messages that they have sent and received, and their
//! *marks*, which say how far they have read and what they have muted.
//!
//! Copies at different members merge in any order. A message that is inserted twice stays one, and its furthest state
//! wins. Every change gets the next *version* number of this member, so a peer or a device can be sent just
//! what it lacks. For example, a message for Ana arrives at version 7, and she reads it at version 9. A
//! device that asks for the changes after 5 gets it as added, and one that asks after 7 gets it as updated.
//! Versions hold only for one run of one member.
//!
//! A record has a limit. When it is full, it drops old messages, but never an unread one: it refuses further ones
//! instead. A week after a message is read, its text is erased. The rest stays for a while as a *tombstone*, so that a
//! stale copy cannot bring the message back as unread. Each change also adds a row for the disk to the [`ChangeLog`].

mod slot;

use std::collections::BTreeSet;

use group::{Record, Timestamp};
use history::MessageId;
use serde::{Deserialize, Serialize};

use self::slot::{EvictionRank, Slot, is_too_old};
use crate::chat::Chat;
use crate::id::Person;
use crate::personal::{Changes, Entry, EntryState, Marks};
use crate::private::retention::{MAX_RECORD, SENDER_SHARE};

/// The bytes of messages after which a delta ends.
const DELTA_BYTES: usize = 64 << 10;

/// Numbers the changes of all records at a member, and collects their rows for the disk.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeLog {
    /// The latest version of any record.
    version: u64,
    /// The writes and deletions that the driver has not been given yet.
    pub(super) rows: Vec<Record>,
    /// The bytes of the messages in all records.
    pub(super) bytes: usize,
}

#[derive(Clone, Debug)]
pub(super) struct PersonalRecord {
    person: Person,
    /// True once it is certain that the person has no account.
    is_plain_guest: bool,
    /// The messages, in the order of their arrival.
    slots: Vec<Slot>,
    /// The bytes of the messages.
    bytes: usize,
    marks: Marks,
    /// The version at which the marks last changed.
    marks_version: u64,
    /// The version at which anything last changed.
    version: u64,
}

/// All that has changed in a record after one version, through another. The layout is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Delta {
    pub(super) after: u64,
    pub(super) through: u64,
    pub(super) entries: Vec<Entry>,
    pub(super) marks: Option<Marks>,
}

impl PersonalRecord {
    pub(super) fn new(person: Person) -> Self {
        Self {
            person,
            is_plain_guest: false,
            slots: Vec::new(),
            bytes: 0,
            marks: Marks::default(),
            marks_version: 0,
            version: 0,
        }
    }

    /// Adds a message, or merges it with the one that it repeats. Returns its id in this record.
    pub(super) fn insert(&mut self, mut entry: Entry, log: &mut ChangeLog, now: Timestamp) -> MessageId {
        // The mark that it was read can arrive before the message does.
        if !entry.is_own && self.marks.read.contains_key(&entry.id) {
            entry.state = EntryState::Read;
        }
        if let Some(at) = self.slots.iter().position(|slot| slot.entry.is_same(&entry)) {
            self.advance_at(at, entry.state, log);
            if entry.is_tombstone() {
                self.erase_at(at, log);
            }
            // A sender that has restarted repeats a message under another id. The first one stays.
            return self.slots[at].entry.id;
        }
        let id = entry.id;
        // Otherwise, a stale copy would bring back a message that has expired here.
        if is_too_old(&entry, self.is_plain_guest, now) {
            return id;
        }
        log.rows.push(self.row(&entry));
        self.restore(entry, log);
        while used_by(self.entries()) > 1.0 {
            let has_evicted = self.evict(log);
            if !has_evicted {
                break;
            }
        }
        id
    }

    /// Adds a message that is on the disk already.
    pub(super) fn restore(&mut self, entry: Entry, log: &mut ChangeLog) {
        let version = self.touch(log);
        self.bytes += entry.size();
        log.bytes += entry.size();
        self.slots.push(Slot::new(entry, version));
    }

    /// Raises the state of a message that the guest has sent.
    pub(super) fn advance_own(&mut self, id: MessageId, state: EntryState, log: &mut ChangeLog) {
        if let Some(at) = self.index_of_sent(id) {
            self.advance_at(at, state, log);
        }
    }

    /// Marks the received messages up to this one as delivered.
    pub(super) fn acknowledge(&mut self, id: MessageId, log: &mut ChangeLog) {
        let Some(last) = self.index_of_received(id) else { return };
        for at in 0..=last {
            if !self.slots[at].entry.is_own {
                self.advance_at(at, EntryState::Delivered, log);
            }
        }
    }

    fn mark_read(&mut self, id: MessageId, log: &mut ChangeLog) {
        if let Some(at) = self.index_of_received(id) {
            self.advance_at(at, EntryState::Read, log);
        }
    }

    /// Merges marks from a device or from another copy, and applies them to the messages that they name as read.
    pub(super) fn merge_marks(&mut self, marks: Marks, log: &mut ChangeLog) {
        let unread = self.entries().filter(|entry| !entry.is_own && entry.state < EntryState::Read);
        let read: Vec<_> = unread.map(|entry| entry.id).filter(|id| marks.read.contains_key(id)).collect();
        for id in read {
            self.mark_read(id, log);
        }
        let has_changed = self.marks.merge(marks);
        if has_changed {
            self.marks_version = self.touch(log);
            log.rows.push(Record::put(Record::MARKS, &self.person, &self.marks));
        }
    }

    /// Drops the oldest tombstone, or else the oldest message that is not unread. Returns false if there is none.
    ///
    /// All members drop in the same order, or they would hand each other the dropped messages without end.
    pub(super) fn evict(&mut self, log: &mut ChangeLog) -> bool {
        let candidates = self.entries().filter(|entry| !self.is_unread(entry));
        let Some(first) = candidates.map(EvictionRank::of).min() else { return false };
        self.remove_if(|entry| EvictionRank::of(entry) == first, log);
        true
    }

    /// Erases the texts whose time is over, and drops the entries that are too old even for a tombstone.
    pub(super) fn expire(&mut self, log: &mut ChangeLog, now: Timestamp) {
        for at in 0..self.slots.len() {
            self.slots[at].note_read_time(&self.marks);
            if self.slots[at].has_text_expired(now) {
                self.erase_at(at, log);
            }
        }
        let is_plain_guest = self.is_plain_guest;
        self.remove_if(|entry| is_too_old(entry, is_plain_guest, now), log);
    }

    /// Says whether the person lacks an account. Until that is known, nothing goes that an account would keep.
    pub(super) fn set_plain_guest(&mut self, is_plain_guest: bool, log: &mut ChangeLog, now: Timestamp) {
        if self.is_plain_guest != is_plain_guest {
            self.is_plain_guest = is_plain_guest;
            self.expire(log, now);
        }
    }

    /// Updates the ids of the people whose accounts were renewed, and drops the undelivered messages of removed guests.
    pub(super) fn review_people(&mut self, chat: &Chat, log: &mut ChangeLog) {
        for Slot { entry, .. } in &mut self.slots {
            entry.from_id = chat.current_id(entry.from_id);
            entry.to_id = chat.current_id(entry.to_id);
        }
        self.remove_if(|entry| entry.state == EntryState::Waiting && chat.is_removed(entry.author()), log);
    }

    /// Adds the contents of the record that this guest had before their account was renewed.
    pub(super) fn inherit(&mut self, former: &Self, log: &mut ChangeLog, now: Timestamp) {
        self.merge_marks(former.marks.clone(), log);
        for entry in former.entries() {
            self.insert(entry.clone(), log, now);
        }
    }

    /// Deletes all of this copy's rows from the disk.
    pub(super) fn delete(mut self, log: &mut ChangeLog) {
        self.remove_if(|_| true, log);
        log.rows.push(Record::delete(Record::MARKS, &self.person));
    }

    /// Begins another version, and returns it. That makes every link send a delta, even if it is empty.
    pub(super) fn touch(&mut self, log: &mut ChangeLog) -> u64 {
        log.version += 1;
        self.version = log.version;
        self.version
    }

    /// Returns true if another unread message fits, once all that are not unread have been dropped.
    pub(super) fn has_room_for(&self, new: &Entry) -> bool {
        // A repeat takes no further room.
        if self.find(new).is_some() {
            return true;
        }
        let fits_record = used_by(self.unread().chain([new])) <= 1.0;
        // One sender may fill only a share of the record, so that a flood keeps nobody else out.
        let fits_share = used_by(self.unread_from(new.author()).chain([new])) <= SENDER_SHARE;
        fits_record && fits_share
    }

    /// Returns the part that unread messages take of the record's room, or of one sender's share if that is more.
    pub(super) fn usage(&self) -> f64 {
        let senders: BTreeSet<_> = self.unread().map(Entry::author).collect();
        let mut usage = used_by(self.unread());
        for sender in senders {
            usage = usage.max(used_by(self.unread_from(sender)) / SENDER_SHARE);
        }
        usage
    }

    /// Returns the changes after a version, for another member. If they are too large, it has only the earliest.
    pub(super) fn delta(&self, after: u64) -> Delta {
        let mut changed: Vec<_> = self.slots.iter().filter(|slot| after < slot.changed).collect();
        changed.sort_by_key(|slot| slot.changed);
        let mut delta = Delta { after, through: self.version, entries: Vec::new(), marks: self.marks_after(after) };
        let mut bytes = 0;
        for slot in changed {
            if bytes >= DELTA_BYTES {
                // The next delta begins with this message.
                delta.through = slot.changed - 1;
                break;
            }
            bytes += slot.entry.size();
            delta.entries.push(slot.entry.clone());
        }
        // The receiver appends them in this order, so its devices get the oldest message first.
        delta.entries.sort_by_key(|entry| (entry.kept_at, entry.id));
        delta
    }

    /// Returns the changes after a version, for a device. It is not shown tombstones.
    pub(super) fn changes(&self, after: u64) -> Changes {
        let mut changes = Changes { version: self.version, marks: self.marks_after(after), ..Changes::default() };
        for slot in &self.slots {
            if slot.changed <= after || slot.entry.is_tombstone() {
                continue;
            }
            if after < slot.added {
                changes.added.push(slot.entry.clone());
            } else {
                changes.updated.push(slot.entry.clone());
            }
        }
        changes
    }

    /// Returns a message that the guest has received.
    pub(super) fn received(&self, id: MessageId) -> Option<&Entry> {
        self.index_of_received(id).map(|at| &self.slots[at].entry)
    }

    /// Returns the entry that another one repeats.
    pub(super) fn find(&self, repeat: &Entry) -> Option<&Entry> {
        self.entries().find(|entry| entry.is_same(repeat))
    }

    /// Returns the first entry that was added after a version, and the version at which it was.
    pub(super) fn first_added_after(&self, version: u64) -> Option<(&Entry, u64)> {
        let slot = self.slots.get(self.slots.partition_point(|slot| slot.added <= version))?;
        Some((&slot.entry, slot.added))
    }

    pub(super) fn unread(&self) -> impl Iterator<Item = &Entry> {
        self.entries().filter(|entry| self.is_unread(entry))
    }

    /// Returns the guest's own messages that are not known to be delivered, and may still be.
    pub(super) fn undelivered(&self) -> impl Iterator<Item = &Entry> {
        self.entries().filter(|entry| entry.is_own && entry.state == EntryState::Waiting)
    }

    pub(super) fn has_messages(&self) -> bool {
        !self.slots.is_empty()
    }

    /// Returns true if there is any message that is no tombstone.
    pub(super) fn has_text(&self) -> bool {
        self.entries().any(|entry| !entry.is_tombstone())
    }

    /// Returns true if the record is worth a second copy at another member. A plain guest's marks alone are not.
    pub(super) fn needs_standby(&self) -> bool {
        if self.is_plain_guest { self.has_messages() } else { !self.is_empty() }
    }

    pub(super) fn marks(&self) -> &Marks {
        &self.marks
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.slots.is_empty() && self.marks == Marks::default()
    }

    /// Raises the state of the message at an index. A state never falls.
    fn advance_at(&mut self, at: usize, state: EntryState, log: &mut ChangeLog) {
        if self.slots[at].entry.state < state {
            self.slots[at].entry.state = state;
            self.slots[at].changed = self.touch(log);
            log.rows.push(self.row(&self.slots[at].entry));
        }
    }

    /// Turns the message at an index into a tombstone.
    fn erase_at(&mut self, at: usize, log: &mut ChangeLog) {
        let erased = std::mem::take(&mut self.slots[at].entry.text).len();
        if erased > 0 {
            self.bytes -= erased;
            log.bytes -= erased;
            self.slots[at].changed = self.touch(log);
            log.rows.push(self.row(&self.slots[at].entry));
        }
    }

    fn remove_if(&mut self, must_go: impl Fn(&Entry) -> bool, log: &mut ChangeLog) {
        for Slot { entry, .. } in self.slots.extract_if(.., |slot| must_go(&slot.entry)) {
            self.bytes -= entry.size();
            log.bytes -= entry.size();
            log.rows.push(Record::delete(Record::PRIVATE, &(self.person, entry.id, entry.is_own)));
        }
    }

    fn row(&self, entry: &Entry) -> Record {
        Record::put(Record::PRIVATE, &(self.person, entry.id, entry.is_own), &(self.person, entry))
    }

    fn is_unread(&self, entry: &Entry) -> bool {
        // If no device of the guest reports reading, delivery must count, or their record would fill up for good.
        let enough = if self.marks.reports_reading { EntryState::Read } else { EntryState::Delivered };
        !entry.is_own && entry.state < enough
    }

    fn unread_from(&self, sender: Person) -> impl Iterator<Item = &Entry> {
        self.unread().filter(move |entry| entry.author() == sender)
    }

    fn index_of_sent(&self, id: MessageId) -> Option<usize> {
        self.slots.iter().rposition(|slot| slot.entry.id == id && slot.entry.is_own)
    }

    fn index_of_received(&self, id: MessageId) -> Option<usize> {
        self.slots.iter().rposition(|slot| slot.entry.id == id && !slot.entry.is_own)
    }

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.slots.iter().map(|slot| &slot.entry)
    }

    fn marks_after(&self, version: u64) -> Option<Marks> {
        if version < self.marks_version { Some(self.marks.clone()) } else { None }
    }
}

/// Returns the part of a record's room that some messages take. A full record has 1.0.
fn used_by<'a>(entries: impl Iterator<Item = &'a Entry>) -> f64 {
    MAX_RECORD.used_by(entries.map(Entry::size))
}

#[cfg(test)]
mod tests;
