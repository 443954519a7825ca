//! Finds the oldest once-key of the largest family, without a pass over all keys.
//!
//! A family is the keys that differ only in their digits. Keys appear here only by their numbers, which rise with each
//! claim. Suppose that `poll-1`, `backup-1`, `poll-2`, `migrate-users` and `poll-3` have the numbers 0 to 4. The family
//! `poll-` then has the queue 0, 2, 4. The two others are *singles*, and share the queue 1, 3. If each single counted
//! as a small family, a flood of keys with random ids would cut every recurring job down to one key.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use crate::service::once::RunKey;
use crate::service::once::name::Family;

/// The beginning of a family's hash. Two families that collide only share their room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct ShortFamily([u8; 4]);

/// The keys that count together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Queue {
    Singles,
    Of(ShortFamily),
}

/// Keys in queues, each with the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Queues {
    /// None of these is empty.
    queues: BTreeMap<Queue, VecDeque<u64>>,
    /// The length and the oldest key of each queue, the longest first.
    by_size: BTreeSet<(Reverse<usize>, u64)>,
}

/// Keys in the queues of their families. A key moves between that and the singles as relatives come and go.
#[derive(Clone, Debug, Default)]
pub(super) struct Families {
    queues: Queues,
    /// The one key of each family that has no more.
    singles: BTreeMap<ShortFamily, u64>,
}

impl ShortFamily {
    /// A key that was claimed without its text has no known relatives, so its own hash stands in.
    pub(super) fn of(key: RunKey, family: Option<Family>) -> Self {
        let hash = family.as_ref().map_or(&key.0[..], |family| &family.0[..]);
        Self(*hash.first_chunk().expect("both hashes are longer"))
    }
}

impl Queues {
    pub(super) fn insert(&mut self, queue: Queue, number: u64) {
        self.change(queue, |numbers| numbers.insert(numbers.partition_point(|older| *older < number), number));
    }

    pub(super) fn remove(&mut self, queue: Queue, number: u64) {
        self.change(queue, |numbers| {
            if let Ok(place) = numbers.binary_search(&number) {
                numbers.remove(place);
            }
        });
    }

    /// Returns the oldest key of each queue. The longest queue comes first, and of equal ones that with the older key.
    pub(super) fn oldest_by_size(&self) -> impl Iterator<Item = u64> {
        self.by_size.iter().map(|(_, oldest)| *oldest)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = u64> {
        self.queues.values().flatten().copied()
    }

    fn get(&self, queue: Queue) -> Option<&VecDeque<u64>> {
        self.queues.get(&queue)
    }

    fn change(&mut self, queue: Queue, change: impl FnOnce(&mut VecDeque<u64>)) {
        let numbers = self.queues.entry(queue).or_default();
        if let Some(&oldest) = numbers.front() {
            self.by_size.remove(&(Reverse(numbers.len()), oldest));
        }
        change(numbers);
        if let Some(&oldest) = numbers.front() {
            self.by_size.insert((Reverse(numbers.len()), oldest));
        } else {
            self.queues.remove(&queue);
        }
    }
}

impl Families {
    pub(super) fn insert(&mut self, family: ShortFamily, number: u64) {
        let queue = self.queue_for_new(family);
        if queue == Queue::Singles {
            self.singles.insert(family, number);
        } else if let Some(first) = self.singles.remove(&family) {
            self.queues.remove(Queue::Singles, first);
            self.queues.insert(queue, first);
        }
        self.queues.insert(queue, number);
    }

    pub(super) fn remove(&mut self, family: ShortFamily, number: u64) {
        let queue = self.queue_of(family);
        self.queues.remove(queue, number);
        if queue == Queue::Singles {
            self.singles.remove(&family);
        } else if let Some(rest) = self.queues.get(queue)
            && rest.len() == 1
        {
            let last = rest[0];
            self.queues.remove(queue, last);
            self.queues.insert(Queue::Singles, last);
            self.singles.insert(family, last);
        }
    }

    /// Returns the queue that holds the keys of a family.
    pub(super) fn queue_of(&self, family: ShortFamily) -> Queue {
        if self.singles.contains_key(&family) { Queue::Singles } else { Queue::Of(family) }
    }

    /// Returns the queue that a further key of a family would join.
    pub(super) fn queue_for_new(&self, family: ShortFamily) -> Queue {
        if self.oldest_of(family).is_some() { Queue::Of(family) } else { Queue::Singles }
    }

    pub(super) fn oldest_of(&self, family: ShortFamily) -> Option<u64> {
        match self.queues.get(Queue::Of(family)) {
            Some(numbers) => numbers.front().copied(),
            None => self.singles.get(&family).copied(),
        }
    }

    /// Returns the key at a position from the end of a queue. The newest is the first.
    pub(super) fn nth_newest(&self, queue: Queue, nth: usize) -> Option<u64> {
        let numbers = self.queues.get(queue)?;
        numbers.get(numbers.len().checked_sub(nth)?).copied()
    }

    /// See [`Queues::oldest_by_size`].
    pub(super) fn oldest_by_size(&self) -> impl Iterator<Item = u64> {
        self.queues.oldest_by_size()
    }
}
