//! The keys that were deleted lately, so that a deletion wakes only the watchers that it concerns.
//!
//! Tombstones are local knowledge. They are in no snapshot, and never decide a write or show in an index.

use std::collections::BTreeMap;
use std::ops::Bound;

/// The most tombstones. Beyond it the older half goes, which may wake watchers needlessly.
pub(crate) const MAX_TOMBSTONES: usize = 4_096;

#[derive(Clone, Debug, Default)]
pub(crate) struct Tombstones {
    deleted_at: BTreeMap<String, u64>,
    /// Up to this index, any key may have been deleted.
    horizon: u64,
}

impl Tombstones {
    pub(crate) fn after(horizon: u64) -> Self {
        Self { deleted_at: BTreeMap::new(), horizon }
    }

    pub(crate) fn add(&mut self, key: String, index: u64) {
        self.deleted_at.insert(key, index);
        if self.deleted_at.len() > MAX_TOMBSTONES {
            let mut indexes: Vec<_> = self.deleted_at.values().copied().collect();
            self.horizon = *indexes.select_nth_unstable(MAX_TOMBSTONES / 2).1;
            self.deleted_at.retain(|_, index| self.horizon < *index);
        }
    }

    /// Returns an index after which a key was not deleted.
    pub(crate) fn of(&self, key: &str) -> u64 {
        self.deleted_at.get(key).copied().unwrap_or(self.horizon)
    }

    /// Does the same for all keys with a prefix.
    pub(crate) fn under(&self, prefix: &str) -> u64 {
        let from_prefix = self.deleted_at.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from_prefix.take_while(|(key, _)| key.starts_with(prefix)).map(|(_, index)| *index).fold(self.horizon, u64::max)
    }
}

/// Two replicas have the same state, whichever tombstones they remember.
impl PartialEq for Tombstones {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Tombstones {}
