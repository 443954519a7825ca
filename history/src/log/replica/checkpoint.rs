//! An index of the log together with its running hash.
//!
//! The log is a hash chain. So if hosts a and b have the same running hash at index 40, their first 40 entries are the
//! same. From that checkpoint, the hash at 42 takes only entries 41 and 42, even if the earlier ones have left memory.

use crate::log::entry::RunningHash;

/// An index at which the running hash is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Checkpoint {
    /// The index of the last entry that the hash covers. Indexes count from 1, so this is also the number of those
    /// entries.
    pub(crate) index: u64,
    pub(crate) hash: RunningHash,
}
