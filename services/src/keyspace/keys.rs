//! The keys, with the record of changes by which a late write is recognised.
//!
//! Suppose that Ana's write at host a times out, and that Ben then writes the same key at b. If the log confirms Ana's
//! entry after all, it must not overwrite Ben's value. So each key remembers the index and author of its last change,
//! and a write that has not seen another author's change is stale. A deleted key has no item to remember that, so a
//! write to a missing key is compared with the latest deletions of any key.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::keyspace::command::{Condition, Outcome, Refusal, SessionId};
use crate::keyspace::limits::{MAX_BYTES, MAX_KEYS};
use crate::keyspace::snapshot::{put, put_all, take, take_all};
use crate::keyspace::tombstones::Tombstones;

/// A key with its value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Item {
    /// The key.
    pub key: String,
    /// The value.
    pub value: Bytes,
    /// The client's number.
    pub flags: u64,
    /// The index of the entry that created it.
    pub create_index: u64,
    /// The number of times that a new holder has acquired it.
    pub lock_index: u64,
    /// The session that holds it.
    pub holder: Option<SessionId>,
    modified: Change,
}

/// An entry that changes keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) index: u64,
    /// The run of the member that wrote it, unless it is the end of a session.
    pub(crate) author: Option<history::Session>,
}

/// A client's write: its entry, and the index that its member had applied.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Attempt {
    pub(crate) change: Change,
    pub(crate) seen: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Keys {
    items: BTreeMap<String, Arc<Item>>,
    bytes: usize,
    /// The keys that nobody may acquire, each with the ended session that held it.
    delayed: BTreeMap<String, SessionId>,
    /// The latest deletion, and the latest one by another author. They decide whether a write is late.
    deletions: [Change; 2],
    tombstones: Tombstones,
}

impl Item {
    /// Returns the index of the entry that last changed it.
    pub fn modify_index(&self) -> u64 {
        self.modified.index
    }

    fn size(&self) -> usize {
        self.key.len() + self.value.len()
    }
}

impl Attempt {
    /// The log keeps each author's entries in order, so an earlier one of the same author is never the newer write.
    fn has_missed(self, other: Change) -> bool {
        self.seen < other.index && other.author != self.change.author
    }
}

impl Keys {
    pub(crate) fn put(&mut self, key: &str, value: &Bytes, flags: u64, condition: Condition, by: Attempt) -> Outcome {
        let old = self.items.get(key);
        let held_by = old.and_then(|old| old.holder);
        let holder = match condition {
            Condition::Always => held_by,
            Condition::Index(index) if index == old.map_or(0, |old| old.modified.index) => held_by,
            Condition::Acquire(id) if held_by.is_none_or(|it| it == id) && !self.delayed.contains_key(key) => Some(id),
            Condition::Release(id) if held_by == Some(id) => None,
            _ => return Outcome::Done(false),
        };
        let is_stale = match (old, condition) {
            (Some(_), Condition::Index(_)) => false,
            (Some(old), _) => by.has_missed(old.modified),
            (None, _) => self.deletions.iter().any(|deletion| by.has_missed(*deletion)),
        };
        if is_stale {
            return Outcome::Stale;
        }
        let is_acquired = held_by.is_none() && holder.is_some();
        let bytes = self.bytes - old.map_or(0, |old| old.size()) + key.len() + value.len();
        let is_one_too_many = old.is_none() && self.items.len() >= MAX_KEYS;
        if bytes > MAX_BYTES || is_one_too_many || is_acquired && self.delayed.len() >= MAX_KEYS {
            return Outcome::Refused(Refusal::KeysFull);
        }
        let create_index = old.map_or(by.change.index, |old| old.create_index);
        let lock_index = old.map_or(0, |old| old.lock_index).saturating_add(is_acquired.into());
        let item = Item {
            key: key.into(),
            value: value.clone(),
            flags,
            create_index,
            lock_index,
            holder,
            modified: by.change,
        };
        self.items.insert(key.into(), item.into());
        self.bytes = bytes;
        Outcome::Done(true)
    }

    pub(crate) fn delete(&mut self, key: &str, if_index: Option<u64>, by: Attempt) -> Outcome {
        match (self.items.get(key), if_index) {
            (Some(old), Some(index)) if index != old.modified.index => return Outcome::Done(false),
            (Some(old), None) if by.has_missed(old.modified) => return Outcome::Stale,
            _ => self.remove(&[key.into()], by.change),
        }
        Outcome::Done(true)
    }

    pub(crate) fn delete_tree(&mut self, prefix: &str, by: Attempt) -> Outcome {
        if self.under(prefix).any(|item| by.has_missed(item.modified)) {
            return Outcome::Stale;
        }
        let keys: Vec<_> = self.under(prefix).map(|item| item.key.clone()).collect();
        self.remove(&keys, by.change);
        Outcome::Done(true)
    }

    /// Releases or deletes the keys of a session that ends at this index, and returns them.
    pub(crate) fn evict(&mut self, id: SessionId, deletes: bool, index: u64) -> Vec<String> {
        let change = Change { index, author: None };
        let mut keys = Vec::new();
        for item in self.items.values_mut().filter(|item| item.holder == Some(id)).map(Arc::make_mut) {
            item.holder = None;
            item.modified = change;
            keys.push(item.key.clone());
        }
        if deletes && !keys.is_empty() {
            self.remove(&keys, change);
        }
        keys
    }

    pub(crate) fn delay(&mut self, keys: Vec<String>, id: SessionId) {
        self.delayed.extend(keys.into_iter().map(|key| (key, id)));
    }

    pub(crate) fn lift(&mut self, id: SessionId) {
        self.delayed.retain(|_, of| *of != id);
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Arc<Item>> {
        self.items.get(key)
    }

    pub(crate) fn under(&self, prefix: &str) -> impl Iterator<Item = &Arc<Item>> {
        let from_prefix = self.items.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from_prefix.map(|(_, item)| item).take_while(move |item| item.key.starts_with(prefix))
    }

    /// Returns true if a key has a doubled slash and is not stored. One in a lock delay counts as stored, or its
    /// clients would move on to the key with a single slash while the last holder is still stopping.
    pub(crate) fn is_misspelt_key(&self, key: &str) -> bool {
        has_doubled_slash(key) && !self.items.contains_key(key) && !self.delayed.contains_key(key)
    }

    /// Does the same for a prefix, which counts as stored if any key with it does.
    pub(crate) fn is_misspelt_prefix(&self, prefix: &str) -> bool {
        has_doubled_slash(prefix)
            && self.under(prefix).next().is_none()
            && !self.delayed.keys().any(|key| key.starts_with(prefix))
    }

    pub(crate) fn last_deletion(&self) -> u64 {
        self.deletions[0].index
    }

    pub(crate) fn tombstones(&self) -> &Tombstones {
        &self.tombstones
    }

    pub(crate) fn count(&self) -> usize {
        self.items.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        put(&self.deletions, to)?;
        put_all(self.items.values().map(Arc::as_ref), to)?;
        put_all(self.delayed.iter(), to)
    }

    pub(crate) fn load(from: &mut dyn Read) -> io::Result<Self> {
        let deletions: [Change; 2] = take(from)?;
        let tombstones = Tombstones::after(deletions[0].index);
        let items: Vec<Item> = take_all(from)?;
        let items: BTreeMap<_, _> = items.into_iter().map(|item| (item.key.clone(), Arc::new(item))).collect();
        let bytes = items.values().map(|item| item.size()).sum();
        Ok(Self { items, bytes, delayed: take_all::<(_, _), _>(from)?, deletions, tombstones })
    }

    /// It counts as a deletion even if the keys are missing, or a late write could create one afterwards.
    fn remove(&mut self, keys: &[String], change: Change) {
        for (key, item) in keys.iter().filter_map(|key| self.items.remove_entry(key)) {
            self.bytes -= item.size();
            self.tombstones.add(key, change.index);
        }
        let [latest, other] = self.deletions;
        self.deletions = [change, if latest.author == change.author { other } else { latest }];
    }
}

/// A key follows a slash in its URL, so one at its beginning is doubled too.
fn has_doubled_slash(key: &str) -> bool {
    key.starts_with('/') || key.contains("//")
}
