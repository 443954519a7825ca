//! All corrections that a member knows, in little memory.
//!
//! Facts last for good, and a bot that edits its status line every few seconds makes millions of them. A B-tree whose
//! ids keep rising is half empty, and one for each edited message would take more than 1 KB. So each correction is kept
//! once, in a list. It is found through an index that has only short hashes and positions.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher as _};

use history::MessageId;

use super::Version;
use crate::annotation::{Key, Keyed};

/// A version with the message that has its text. One that was sent through two members has two ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Correction {
    pub(super) version: Version,
    pub(super) id: MessageId,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Corrections {
    /// They are in the order in which they became known.
    list: Vec<Correction>,
    /// For each of them, true if this run of the member has found it safe.
    is_finished: Vec<bool>,
    /// The messages that were found safe while no fact said that they are corrections.
    finished_early: BTreeSet<MessageId>,
    /// The position of each correction, under the hashes of its id, and of its original's id and key.
    index: BTreeSet<(u32, u32)>,
}

impl Corrections {
    pub(super) fn add(&mut self, version: Version, id: MessageId) {
        let position = u32::try_from(self.list.len()).expect("so many corrections would need a terabyte");
        self.list.push(Correction { version, id });
        self.is_finished.push(self.finished_early.remove(&id));

        let (original, key) = version.original;
        self.index.insert((short_hash(id), position));
        self.index.insert((short_hash(original), position));
        if let Some(key) = key {
            self.index.insert((short_hash(key), position));
        }
    }

    pub(super) fn finish(&mut self, id: MessageId) {
        match self.position(id) {
            Some(position) => self.is_finished[position] = true,
            None => _ = self.finished_early.insert(id),
        }
    }

    pub(super) fn is_finished(&self, id: MessageId) -> bool {
        self.position(id).is_some_and(|position| self.is_finished[position])
    }

    /// Returns the version of a message that is a correction.
    pub(super) fn version(&self, id: MessageId) -> Option<Version> {
        Some(self.list[self.position(id)?].version)
    }

    /// Returns the key of a correction or of an original.
    pub(super) fn key_of(&self, id: MessageId) -> Option<Key> {
        self.candidates(short_hash(id)).find_map(|position| match self.list[position] {
            correction if correction.id == id => Some(correction.version.key),
            correction if correction.version.original.0 == id => correction.version.original.1,
            _ => None,
        })
    }

    /// Returns the corrections of an original, the least first. One that was repeated has several ids, but one key.
    pub(super) fn of(&self, (id, key): Keyed) -> Vec<Correction> {
        let hash = match key {
            Some(key) => short_hash(key),
            None => short_hash(id),
        };
        let mut corrections = Vec::new();
        for position in self.candidates(hash) {
            let (other_id, other_key) = self.list[position].version.original;
            if other_key == key && (key.is_some() || other_id == id) {
                corrections.push(self.list[position]);
            }
        }
        corrections.sort_unstable();
        corrections
    }

    fn position(&self, id: MessageId) -> Option<usize> {
        self.candidates(short_hash(id)).find(|position| self.list[*position].id == id)
    }

    /// Returns the positions under a hash. Hashes collide, so the caller must look at each correction.
    fn candidates(&self, hash: u32) -> impl Iterator<Item = usize> {
        self.index.range((hash, 0)..=(hash, u32::MAX)).map(|(_, position)| *position as usize)
    }
}

/// Returns a hash that is neither stored nor sent. This hasher draws no random key.
fn short_hash(value: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as u32
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use history::Session;

    use super::*;
    use crate::id::{MessageKey, Person};

    fn message(number: u64) -> MessageId {
        MessageId { session: Session::new(Default::default()), number }
    }

    fn first_version(original: MessageId) -> Version {
        Version { original: (original, None), number: 1, key: (Person([1; 6]), MessageKey([2; 16])) }
    }

    #[test]
    fn messages_with_the_same_hash_are_told_apart() {
        let mut seen = BTreeMap::new();
        let mut collisions = (1..).map(message).filter_map(|id| Some((seen.insert(short_hash(id), id)?, id)));
        let (edited, other) = collisions.next().unwrap();

        let mut corrections = Corrections::default();
        corrections.add(first_version(edited), message(0));
        assert_eq!([edited, other].map(|id| corrections.of((id, None)).len()), [1, 0]);

        corrections.add(first_version(message(u64::MAX)), edited);
        assert_eq!([edited, other].map(|id| corrections.version(id).is_some()), [true, false]);
        assert_eq!(corrections.key_of(other), None);
    }

    #[test]
    fn a_correction_can_be_finished_before_its_fact_arrives() {
        let mut corrections = Corrections::default();
        corrections.finish(message(1));
        corrections.add(first_version(message(0)), message(1));
        assert!(corrections.is_finished(message(1)));
    }
}
