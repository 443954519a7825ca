//! One guest's record at one member: its contents, its limits, and its rows on the disk.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::{Chat, Person, Record};
use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::personal::{Changes, Entry, EntryState, Marks};

/// How long a message is kept.
const LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);

/// The most messages of one guest, and their bytes.
const MAX_MESSAGES: usize = 1_000;
const MAX_RECORD_BYTES: usize = 4 << 20;

/// The part of that which one sender's unread messages may take, so that a flood keeps nobody else out.
const SENDER_SHARE: f64 = 0.5;

/// The bytes of messages after which a delta ends.
const DELTA_BYTES: usize = 64 << 10;

/// Numbers the changes of all records at a member, and collects their rows for the disk.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeLog {
    version: u64,
    pub(super) rows: Vec<Record>,
}

#[derive(Clone, Debug)]
pub(super) struct PersonalRecord {
    person: Person,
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
        Self { person, slots: Vec::new(), bytes: 0, marks: Marks::default(), marks_version: 0, version: 0 }
    }

    /// Adds a message, or merges it with the one that it repeats. Returns its id in this record.
    pub(super) fn insert(&mut self, mut entry: Entry, log: &mut ChangeLog, now: Timestamp) -> MessageId {
        if !entry.is_own && self.marks.read.contains_key(&entry.id) {
            entry.state = EntryState::Read;
        }
        if let Some(at) = self.slots.iter().position(|slot| slot.entry.is_same(&entry)) {
            self.advance_at(at, entry.state, log);
            return self.slots[at].entry.id;
        }
        let id = entry.id;
        if !has_expired(&entry, now) {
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
        self.slots.push(Slot { entry, added: version, changed: version });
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

    /// Returns false if the record has no such message.
    pub(super) fn mark_read(&mut self, id: MessageId, log: &mut ChangeLog) -> bool {
        self.position(id, false).map(|at| self.advance_at(at, EntryState::Read, log)).is_some()
    }

    pub(super) fn merge_marks(&mut self, marks: Marks, log: &mut ChangeLog) {
        // Behind a load balancer, a device may have reported to a member that lacked the messages.
        for id in marks.read.keys() {
            self.mark_read(*id, log);
        }
        if self.marks.merge(marks) {
            self.marks_version = self.touch(log);
            log.rows.push(Record::put(Record::MARKS, &self.person, &self.marks));
        }
    }

    /// Drops the oldest message that is not unread. Returns false if there is none.
    ///
    /// All members drop in the same order, or they would hand each other the dropped messages without end.
    pub(super) fn evict(&mut self, log: &mut ChangeLog) -> bool {
        let age = |entry: &Entry| (entry.kept_at, entry.id, entry.is_own);
        let oldest = self.entries().filter(|entry| !self.is_unread(entry)).map(age).min();
        self.remove_if(|entry| Some(age(entry)) == oldest, log);
        oldest.is_some()
    }

    pub(super) fn expire(&mut self, log: &mut ChangeLog, now: Timestamp) {
        self.remove_if(|entry| has_expired(entry, now), log);
    }

    /// Follows the people whose accounts were added again, and drops the undelivered messages of removed guests.
    pub(super) fn review_people(&mut self, chat: &Chat, log: &mut ChangeLog) {
        for Slot { entry, .. } in &mut self.slots {
            entry.from_id = chat.current_id(entry.from_id);
            entry.to_id = chat.current_id(entry.to_id);
        }
        self.remove_if(|entry| entry.state == EntryState::Waiting && chat.is_removed(entry.author()), log);
    }

    /// Adds the contents of the record that this guest had before their account lapsed.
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
        let unread = || self.unread().filter(|entry| !entry.is_same(new)).chain([new]);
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
        for slot in self.slots.iter().filter(|slot| after < slot.changed) {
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

    fn remove_if(&mut self, goes: impl Fn(&Entry) -> bool, log: &mut ChangeLog) {
        for Slot { entry, .. } in self.slots.extract_if(.., |slot| goes(&slot.entry)) {
            self.bytes -= entry.size();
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

/// Returns the part of a record's room that some messages take.
fn used_by<'a>(entries: impl Iterator<Item = &'a Entry>) -> f64 {
    let (count, bytes) = entries.fold((0, 0), |(count, bytes), entry| (count + 1, bytes + entry.size()));
    (f64::from(count) / MAX_MESSAGES as f64).max(bytes as f64 / MAX_RECORD_BYTES as f64)
}

fn has_expired(entry: &Entry, now: Timestamp) -> bool {
    Duration::from_millis(now.as_millis().saturating_sub(entry.kept_at.as_millis())) >= LIFETIME
}

#[cfg(test)]
mod tests {
    use group::Private;
    use history::Session;
    use overlay::PeerId;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_full_record_drops_read_messages_first_and_then_refuses() {
        let (mut record, mut log) = with_messages_from(&[1]);
        assert!(!record.has_room_for(&entry(1, 500)) && record.usage() >= 1.0);
        assert!(record.has_room_for(&entry(2, 0)), "one sender leaves room for the others");
        (0..500).for_each(|number| _ = record.insert(entry(2, number), &mut log, Timestamp::default()));
        record.acknowledge(entry(2, 499).id, &mut log);
        assert!(!record.has_room_for(&entry(3, 0)), "a hidden tab has not read them");
        record.mark_read(entry(2, 7).id, &mut log);
        assert!(record.has_room_for(&entry(3, 0)));
        record.insert(entry(3, 0), &mut log, Timestamp::default());
        assert_eq!((record.unread().count(), record.received(entry(2, 7).id)), (MAX_MESSAGES, None));
    }

    #[test]
    fn a_client_that_never_reports_reading_never_fills_its_record() {
        let (mut record, mut log) = with_messages_from(&[1]);
        record.marks.reports_reading = false;
        record.acknowledge(entry(1, 499).id, &mut log);
        assert!(record.has_room_for(&entry(1, 500)));
    }

    #[test]
    fn a_large_record_travels_whole_in_several_deltas() {
        let (record, _) = with_messages_from(&[1, 2]);
        let next = |last: &Delta| (last.through < record.version()).then(|| record.delta(last.through));
        let deltas: Vec<_> = std::iter::successors(Some(record.delta(0)), next).collect();
        assert!(deltas.len() > 1 && deltas.iter().flat_map(|delta| &delta.entries).eq(record.entries()));
    }

    #[test]
    fn a_message_lasts_seven_days_and_no_other_copy_brings_it_back() {
        let (mut record, mut log) = with_messages_from(&[1]);
        let week = LIFETIME.as_millis() as u64;
        record.expire(&mut log, Timestamp::from_millis(week - 1));
        assert_eq!(record.entries().count(), 500);
        record.expire(&mut log, Timestamp::from_millis(week));
        record.insert(entry(1, 0), &mut log, Timestamp::from_millis(week));
        assert_eq!((record.bytes(), log.rows.iter().filter(|row| row.value.is_none()).count()), (0, 500));
    }

    /// Returns a record in which each sender has used up their share.
    fn with_messages_from(senders: &[u8]) -> (PersonalRecord, ChangeLog) {
        let mut record = PersonalRecord::new(Person([0; 6]));
        let mut log = ChangeLog::default();
        record.marks.reports_reading = true;
        for sender in senders {
            (0..500).for_each(|number| _ = record.insert(entry(*sender, number), &mut log, Timestamp::default()));
        }
        (record, log)
    }

    fn entry(sender: u8, number: u64) -> Entry {
        let uuid = Uuid::from_bytes([sender; 16]);
        let id = MessageId { session: Session::new(uuid), number };
        let [from, to] = ["ben", "ana"].map(|name| name.parse().unwrap());
        let sent_at = Timestamp::default();
        let private = Private { id, from, from_id: PeerId::new(uuid), to, text: "hi".into(), sent_at };
        Entry::new(private, PeerId::new(Uuid::nil()), false, sent_at)
    }
}
