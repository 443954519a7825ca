//! One guest's record at one member: its contents, its limits, and its rows on the disk.

use std::collections::BTreeSet;

use chat::retention::{LIFETIME, MAX_RECORD, SENDER_SHARE, UNREAD_LIFETIME, age};
use chat::{Chat, Person, Record};
use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::personal::{Changes, Entry, EntryState, Marks};

/// The bytes of messages after which a delta ends.
const DELTA_BYTES: usize = 64 << 10;

/// Numbers the changes of all records at a member, and collects their rows for the disk.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeLog {
    version: u64,
    pub(super) rows: Vec<Record>,
    /// The bytes of all their messages.
    pub(super) bytes: usize,
}

#[derive(Clone, Debug)]
pub(super) struct PersonalRecord {
    person: Person,
    /// True once it is certain that the person has no account.
    is_plain_guest: bool,
    /// In the order of their arrival.
    slots: Vec<Slot>,
    bytes: usize,
    marks: Marks,
    marks_version: u64,
    version: u64,
}

/// A message, with the versions of its arrival and of its last change.
#[derive(Clone, Debug)]
struct Slot {
    entry: Entry,
    added: u64,
    changed: u64,
    /// When it was read, once that has been looked up. Its mark may give way before its week is over.
    read_at: Option<Timestamp>,
}

/// All that has changed in a record after one version, through another.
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
        if !entry.is_own && self.marks.read.contains_key(&entry.id) {
            entry.state = EntryState::Read;
        }
        if let Some(at) = self.slots.iter().position(|slot| slot.entry.is_same(&entry)) {
            self.advance_at(at, entry.state, log);
            if entry.is_tombstone() {
                self.erase_at(at, log);
            }
            return self.slots[at].entry.id;
        }
        let id = entry.id;
        if !is_too_old(&entry, self.is_plain_guest, now) {
            log.rows.push(self.row(&entry));
            self.restore(entry, log);
            while used_by(self.entries()) > 1.0 && self.evict(log) {}
        }
        id
    }

    /// Adds a message that is on the disk already.
    pub(super) fn restore(&mut self, entry: Entry, log: &mut ChangeLog) {
        let version = self.touch(log);
        self.bytes += entry.size();
        log.bytes += entry.size();
        self.slots.push(Slot { entry, added: version, changed: version, read_at: None });
    }

    /// Raises the state of a message that the guest has sent.
    pub(super) fn advance_own(&mut self, id: MessageId, state: EntryState, log: &mut ChangeLog) {
        if let Some(at) = self.position(id, true) {
            self.advance_at(at, state, log);
        }
    }

    /// Marks the received messages up to this one as delivered.
    pub(super) fn acknowledge(&mut self, id: MessageId, log: &mut ChangeLog) {
        let Some(last) = self.position(id, false) else { return };
        for at in 0..=last {
            if !self.slots[at].entry.is_own {
                self.advance_at(at, EntryState::Delivered, log);
            }
        }
    }

    fn mark_read(&mut self, id: MessageId, log: &mut ChangeLog) {
        if let Some(at) = self.position(id, false) {
            self.advance_at(at, EntryState::Read, log);
        }
    }

    pub(super) fn merge_marks(&mut self, marks: Marks, log: &mut ChangeLog) {
        let unread = self.entries().filter(|entry| !entry.is_own && entry.state < EntryState::Read);
        let read: Vec<_> = unread.map(|entry| entry.id).filter(|id| marks.read.contains_key(id)).collect();
        for id in read {
            self.mark_read(id, log);
        }
        if self.marks.merge(marks) {
            self.marks_version = self.touch(log);
            log.rows.push(Record::put(Record::MARKS, &self.person, &self.marks));
        }
    }

    /// Drops the oldest tombstone, or else the oldest message that is not unread. Returns false if there is none.
    ///
    /// All members drop in the same order, or they would hand each other the dropped messages without end.
    pub(super) fn evict(&mut self, log: &mut ChangeLog) -> bool {
        let rank = |entry: &Entry| (!entry.is_tombstone(), entry.kept_at, entry.id, entry.is_own);
        let oldest = self.entries().filter(|entry| !self.is_unread(entry)).map(rank).min();
        self.remove_if(|entry| Some(rank(entry)) == oldest, log);
        oldest.is_some()
    }

    pub(super) fn expire(&mut self, log: &mut ChangeLog, now: Timestamp) {
        for at in 0..self.slots.len() {
            if self.slots[at].has_expired(&self.marks, now) {
                self.erase_at(at, log);
            }
        }
        let is_plain_guest = self.is_plain_guest;
        self.remove_if(|entry| is_too_old(entry, is_plain_guest, now), log);
    }

    /// Says whether the person lacks an account. Until that is known, nothing goes that an account would keep.
    pub(super) fn set_plain_guest(&mut self, is_plain_guest: bool, log: &mut ChangeLog, now: Timestamp) {
        if std::mem::replace(&mut self.is_plain_guest, is_plain_guest) != is_plain_guest {
            self.expire(log, now);
        }
    }

    /// Follows the people whose accounts were renewed, and drops the undelivered messages of removed guests.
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

    pub(super) fn delete(mut self, log: &mut ChangeLog) {
        self.remove_if(|_| true, log);
        log.rows.push(Record::delete(Record::MARKS, &self.person));
    }

    /// Begins another version, and returns it.
    pub(super) fn touch(&mut self, log: &mut ChangeLog) -> u64 {
        log.version += 1;
        self.version = log.version;
        self.version
    }

    /// Returns true if another unread message fits, once all others have given way.
    pub(super) fn has_room_for(&self, new: &Entry) -> bool {
        if self.entries().any(|entry| entry.is_same(new)) {
            return true;
        }
        let unread = || self.unread().chain([new]);
        used_by(unread()) <= 1.0 && used_by(unread().filter(|entry| entry.author() == new.author())) <= SENDER_SHARE
    }

    /// Returns the part that unread messages take of the record's room, or of one sender's share.
    pub(super) fn usage(&self) -> f64 {
        let senders: BTreeSet<_> = self.unread().map(Entry::author).collect();
        let share = |sender| used_by(self.unread().filter(|entry| entry.author() == sender)) / SENDER_SHARE;
        senders.into_iter().map(share).fold(used_by(self.unread()), f64::max)
    }

    /// Returns the first of the changes after a version, for another member.
    pub(super) fn delta(&self, after: u64) -> Delta {
        let mut changed: Vec<_> = self.slots.iter().filter(|slot| after < slot.changed).collect();
        changed.sort_by_key(|slot| slot.changed);
        let mut delta = Delta { after, through: self.version, entries: Vec::new(), marks: self.marks_after(after) };
        let mut bytes = 0;
        for slot in changed {
            if bytes >= DELTA_BYTES {
                delta.through = slot.changed - 1;
                break;
            }
            bytes += slot.entry.size();
            delta.entries.push(slot.entry.clone());
        }
        delta.entries.sort_by_key(|entry| (entry.kept_at, entry.id));
        delta
    }

    /// Returns the changes after a version, for a device.
    pub(super) fn changes(&self, after: u64) -> Changes {
        let mut changes = Changes { version: self.version, marks: self.marks_after(after), ..Changes::default() };
        for slot in self.slots.iter().filter(|slot| after < slot.changed && !slot.entry.is_tombstone()) {
            let list = if after < slot.added { &mut changes.added } else { &mut changes.updated };
            list.push(slot.entry.clone());
        }
        changes
    }

    pub(super) fn received(&self, id: MessageId) -> Option<&Entry> {
        self.position(id, false).map(|at| &self.slots[at].entry)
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

    fn advance_at(&mut self, at: usize, state: EntryState, log: &mut ChangeLog) {
        if self.slots[at].entry.state < state {
            self.slots[at].entry.state = state;
            self.slots[at].changed = self.touch(log);
            log.rows.push(self.row(&self.slots[at].entry));
        }
    }

    /// Turns a message into a tombstone.
    fn erase_at(&mut self, at: usize, log: &mut ChangeLog) {
        let erased = std::mem::take(&mut self.slots[at].entry.text).len();
        if erased > 0 {
            self.bytes -= erased;
            log.bytes -= erased;
            self.slots[at].changed = self.touch(log);
            log.rows.push(self.row(&self.slots[at].entry));
        }
    }

    fn remove_if(&mut self, goes: impl Fn(&Entry) -> bool, log: &mut ChangeLog) {
        for Slot { entry, .. } in self.slots.extract_if(.., |slot| goes(&slot.entry)) {
            self.bytes -= entry.size();
            log.bytes -= entry.size();
            log.rows.push(Record::delete(Record::PRIVATE, &(self.person, entry.id, entry.is_own)));
        }
    }

    fn row(&self, entry: &Entry) -> Record {
        Record::put(Record::PRIVATE, &(self.person, entry.id, entry.is_own), &(self.person, entry))
    }

    fn is_unread(&self, entry: &Entry) -> bool {
        let enough = if self.marks.reports_reading { EntryState::Read } else { EntryState::Delivered };
        !entry.is_own && entry.state < enough
    }

    fn position(&self, id: MessageId, is_own: bool) -> Option<usize> {
        self.slots.iter().rposition(|slot| slot.entry.id == id && slot.entry.is_own == is_own)
    }

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.slots.iter().map(|slot| &slot.entry)
    }

    fn marks_after(&self, version: u64) -> Option<Marks> {
        (version < self.marks_version).then(|| self.marks.clone())
    }
}

impl Slot {
    /// Returns true a week after a message was read. Its sender is never told that, so their copy counts from its
    /// sending, unless it is undelivered.
    fn has_expired(&mut self, marks: &Marks, now: Timestamp) -> bool {
        let Entry { id, kept_at, is_own, state, .. } = self.entry;
        let since = match state {
            // Version 0.1.3 leaves no mark.
            EntryState::Read => {
                *self.read_at.get_or_insert_with(|| marks.read_time(id).unwrap_or(kept_at).max(kept_at))
            }
            EntryState::Unknown | EntryState::Delivered if is_own => kept_at,
            _ => return false,
        };
        age(since, now) >= LIFETIME
    }
}

/// Returns true if nothing of an entry is worth keeping, not even a tombstone.
fn is_too_old(entry: &Entry, is_plain_guest: bool, now: Timestamp) -> bool {
    let limit = match entry.state {
        _ if is_plain_guest => LIFETIME,
        EntryState::Read => UNREAD_LIFETIME + LIFETIME,
        // Its sender has a week to see that it has expired.
        _ if entry.is_own => UNREAD_LIFETIME + LIFETIME,
        _ => UNREAD_LIFETIME,
    };
    age(entry.kept_at, now) >= limit
}

/// Returns the part of a record's room that some messages take.
fn used_by<'a>(entries: impl Iterator<Item = &'a Entry>) -> f64 {
    MAX_RECORD.used_by(entries.map(Entry::size))
}

#[cfg(test)]
mod tests;
