//! All the guests' records of which this member has a copy, and the limit on the memory that they take together.
//!
//! A [`Replica`] is this member's copy of one guest's private messages and read marks. Changes go through
//! [`ReplicaTable::open`], which creates a missing copy, and notes the guest for the next review. That review passes
//! the change on to devices and peers.
//!
//! All records together may take 64 MiB. For example, if a message for Ana would exceed that while Ben has the largest
//! record, his oldest read messages are dropped. If only unread ones are left anywhere, hers is refused.

use std::collections::{BTreeMap, BTreeSet, btree_map};

use group::{Record, Timestamp};
use history::MessageId;
use overlay::decode;
use tracing::warn;

use super::record::{ChangeLog, PersonalRecord};
use super::replica::Replica;
use crate::id::Person;
use crate::personal::{Entry, Marks};
use crate::private::retention::MAX_TOTAL_BYTES;

/// The target of the log events about records. Operators filter by it, so it does not follow the name of this file.
const LOG_TARGET: &str = "member::people::devices";

#[derive(Clone, Debug)]
pub(super) struct ReplicaTable {
    pub(super) replicas: BTreeMap<Person, Replica>,
    pub(super) log: ChangeLog,
    /// The guests whose replicas need a review.
    pub(super) dirty: BTreeSet<Person>,
    /// The number of the latest replica. Peers see from a change of it that a copy has started afresh.
    last_incarnation: u64,
}

impl ReplicaTable {
    /// Reads the records from the stored rows. `seed` is random, so that incarnations differ from those of
    /// earlier runs.
    pub(super) fn restore(rows: &[Record], seed: u64) -> Self {
        let mut table = Self {
            replicas: BTreeMap::new(),
            log: ChangeLog::default(),
            dirty: BTreeSet::new(),
            last_incarnation: seed,
        };
        let mut entries: Vec<(Person, Entry)> = Vec::new();
        for Record { kind, key, value } in rows {
            let value = value.as_deref().unwrap_or_default();
            let warn_damaged = |error| warn!(target: LOG_TARGET, kind, %error, "a stored record of a guest is damaged");
            match kind.as_str() {
                Record::PRIVATE => match decode(value) {
                    Ok(entry) => entries.push(entry),
                    Err(error) => warn_damaged(error),
                },
                Record::MARKS => match decode(&[key, value].concat()) {
                    Ok((person, marks)) => table.merge_marks(person, marks),
                    Err(error) => warn_damaged(error),
                },
                // The row belongs to another part of the member.
                _ => {}
            }
        }
        // A record has its messages in the order of their arrival, which the order of the rows does not show.
        entries.sort_by_key(|(_, entry)| (entry.kept_at, entry.id));
        for (person, entry) in entries {
            let (replica, log) = table.open(person);
            replica.record.restore(entry, log);
        }
        // What was just read need not be written again.
        table.log.rows.clear();
        table
    }

    /// Returns a guest's replica, and the log for changes to it. The replica is created if necessary, and
    /// gets a review.
    pub(super) fn open(&mut self, person: Person) -> (&mut Replica, &mut ChangeLog) {
        self.dirty.insert(person);
        let replica = match self.replicas.entry(person) {
            btree_map::Entry::Occupied(known) => known.into_mut(),
            btree_map::Entry::Vacant(vacant) => {
                self.last_incarnation = self.last_incarnation.wrapping_add(1);
                vacant.insert(Replica::new(PersonalRecord::new(person), self.last_incarnation))
            }
        };
        (replica, &mut self.log)
    }

    pub(super) fn merge_marks(&mut self, person: Person, marks: Marks) {
        let (replica, log) = self.open(person);
        replica.record.merge_marks(marks, log);
    }

    /// Adds an unread message to a guest's record, and returns its id there. Returns `None` if there is no room.
    pub(super) fn accept(&mut self, person: Person, entry: Entry, now: Timestamp) -> Option<MessageId> {
        let (replica, _) = self.open(person);
        if !replica.record.has_room_for(&entry) {
            return None;
        }
        let fits_member = self.make_room(entry.size());
        if !fits_member {
            return None;
        }
        let (replica, log) = self.open(person);
        Some(replica.record.insert(entry, log, now))
    }

    /// Drops messages that are not unread, until so many more bytes fit. Returns false if that is impossible.
    pub(super) fn make_room(&mut self, bytes: usize) -> bool {
        while self.log.bytes + bytes > MAX_TOTAL_BYTES {
            let has_evicted = self.evict_from_largest();
            if !has_evicted {
                return false;
            }
        }
        true
    }

    /// Erases or drops the messages whose time is over.
    pub(super) fn expire(&mut self, now: Timestamp) {
        for replica in self.replicas.values_mut() {
            replica.record.expire(&mut self.log, now);
        }
    }

    pub(super) fn record(&self, person: Person) -> Option<&PersonalRecord> {
        self.replicas.get(&person).map(|replica| &replica.record)
    }

    pub(super) fn records(&self) -> impl Iterator<Item = &PersonalRecord> {
        self.replicas.values().map(|replica| &replica.record)
    }

    /// Returns the part that unread messages take of the nearest limit: the member's, a record's, or a sender's share.
    pub(super) fn usage(&self) -> f64 {
        let unread_bytes: usize = self.records().flat_map(PersonalRecord::unread).map(Entry::size).sum();
        let mut usage = unread_bytes as f64 / MAX_TOTAL_BYTES as f64;
        for record in self.records() {
            usage = usage.max(record.usage());
        }
        usage
    }

    /// Drops one message from the largest record that can spare one. Returns false if none can.
    fn evict_from_largest(&mut self) -> bool {
        let mut records: Vec<_> = self.replicas.values_mut().map(|replica| &mut replica.record).collect();
        records.sort_by_key(|record| record.bytes());
        for record in records.into_iter().rev() {
            let has_evicted = record.evict(&mut self.log);
            if has_evicted {
                return true;
            }
        }
        false
    }
}
