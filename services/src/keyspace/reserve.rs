//! The room above a shared limit, which is kept for those who did not fill it.
//!
//! At level 3 this decides the outcome of commands, so changing it needs a new level.
//!
//! For example, locks and Consul sessions are two *kinds* of *user* of one limit, and a lock that very many wait for
//! must not shut out locks with other *names*.

/// The room above a limit. Each kind of user is sure of as much again, in case another kind takes that too.
const RESERVE: usize = 128;

/// A name with this many users gets none of that room.
const SHARE: usize = 16;

/// The users of a shared limit, as somebody who wants to join them counts them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Crowd {
    total: usize,
    of_kind: usize,
    of_name: usize,
}

impl Crowd {
    /// Counts the `users`, each a kind and a name, for a newcomer with this kind and name.
    pub fn count<K: PartialEq, N: PartialEq>(users: impl Iterator<Item = (K, N)>, kind: &K, name: &N) -> Self {
        let mut crowd = Self::default();
        for (their_kind, their_name) in users {
            crowd.total += 1;
            crowd.of_kind += usize::from(their_kind == *kind);
            crowd.of_name += usize::from(their_kind == *kind && their_name == *name);
        }
        crowd
    }

    /// Returns true if the newcomer fits below the limit, or may use the reserve.
    pub fn has_room(self, limit: usize) -> bool {
        self.total < limit || self.of_name < SHARE && (self.total < limit + RESERVE || self.of_kind < RESERVE)
    }
}

/// Returns the item that occurs most often, and its count.
pub fn most_common<T: Ord>(items: impl Iterator<Item = T>) -> Option<(T, usize)> {
    let mut counts = std::collections::BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count)
}
