//! The set of retracted messages, in a form that is cheap to copy.
//!
//! Each retraction hands a copy of the whole set to the log, which must recognise the text if a peer sends it again. A
//! member may know a million retractions, so the copies share all but the latest few.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use history::MessageId;

use crate::annotation::{Key, Keyed};

/// The most items that each copy of a set has to itself. Adding these to the shared ones may mean copying them all.
const MAX_UNSHARED: usize = 256;

/// Retracted messages, and the keys by which their repeats are retracted too.
#[derive(Clone, Debug, Default)]
pub(crate) struct Retractions {
    pub(crate) messages: Messages,
    pub(crate) keys: SharedSet<Key>,
}

/// Messages, each with its key if it has one.
pub(crate) type Messages = SharedSet<Keyed>;

/// A set that only grows.
#[derive(Clone, Debug)]
pub(crate) struct SharedSet<T> {
    shared: Arc<BTreeSet<T>>,
    latest: BTreeSet<T>,
}

impl Retractions {
    pub(crate) fn insert(&mut self, (id, key): Keyed) {
        self.messages.insert((id, key));
        if let Some(key) = key {
            self.keys.insert(key);
        }
    }

    /// Returns true if a message is retracted, by its id or by its key.
    pub(crate) fn covers(&self, (id, key): Keyed) -> bool {
        self.messages.find(id).is_some() || key.is_some_and(|key| self.keys.contains(&key))
    }
}

impl<T> Default for SharedSet<T> {
    fn default() -> Self {
        Self { shared: Arc::default(), latest: BTreeSet::new() }
    }
}

impl<T: Copy + Ord> SharedSet<T> {
    pub(crate) fn insert(&mut self, item: T) {
        if !self.shared.contains(&item) {
            self.latest.insert(item);
        }
        if self.latest.len() == MAX_UNSHARED {
            Arc::make_mut(&mut self.shared).extend(std::mem::take(&mut self.latest));
        }
    }

    pub(crate) fn contains(&self, item: &T) -> bool {
        self.latest.contains(item) || self.shared.contains(item)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.latest.is_empty() && self.shared.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = T> {
        self.shared.iter().chain(&self.latest).copied()
    }
}

impl Messages {
    /// Returns a message. Facts may name it both with its key and without, and it then comes with the key.
    pub(crate) fn find(&self, id: MessageId) -> Option<Keyed> {
        self.starting_at(id).filter(|(other, _)| *other == id).max()
    }

    pub(crate) fn has_any(&self, ids: Range<MessageId>) -> bool {
        self.starting_at(ids.start).any(|(id, _)| id < ids.end)
    }

    /// Returns the first two messages from an id on in each part of the set. No message has more entries than that,
    /// since it has at most one key.
    fn starting_at(&self, id: MessageId) -> impl Iterator<Item = Keyed> {
        [&*self.shared, &self.latest].into_iter().flat_map(move |part| part.range((id, None)..).take(2)).copied()
    }
}

#[cfg(test)]
mod tests {
    use history::Session;

    use super::*;
    use crate::{MessageKey, Person};

    #[test]
    fn a_copy_keeps_what_it_had_however_the_set_grows() {
        let id = |number| MessageId { session: Session::new(Default::default()), number };
        let key = (Person([1; 6]), MessageKey([2; 16]));
        let mut messages = Messages::default();
        messages.insert((id(0), None));
        let copy = messages.clone();
        for number in 1..3 * MAX_UNSHARED as u64 {
            messages.insert((id(2 * number), None));
        }
        messages.insert((id(0), Some(key)));

        assert_eq!(Vec::from_iter(copy.iter()), [(id(0), None)]);
        assert_eq!(
            [0, 1, 2].map(|number| messages.find(id(number))),
            [Some((id(0), Some(key))), None, Some((id(2), None))]
        );
        assert_eq!([id(3)..id(4), id(3)..id(5)].map(|ids| messages.has_any(ids)), [false, true]);
    }
}
