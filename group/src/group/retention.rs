//! Limits the part of the confirmed log that a member keeps in memory.
//!
//! The log grows for as long as the group lives, so a member keeps only its end in memory. That serves the usual case,
//! in which Ben's laptop was closed for a while and lacks the last few entries. For older ones, a member with a disk
//! reads them from there. A member without one can only send a snapshot, so it keeps far more.

use history::LogConfig;

/// The most confirmed entries in the memory of a member with a disk. It is enough for what other members usually lack,
/// and anything older costs only a read.
const WITH_DISK: usize = 4_096;

/// The part of the confirmed log that a member keeps in memory. Older entries are on its disk. Without a disk only a
/// snapshot covers them, and a newcomer that lacks them gets the snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Memory {
    /// The number of entries kept. The default is 100,000, but a member with a disk keeps at most 4,096.
    pub entries: usize,
    /// The number of entries between snapshots. The default is 10,000, because each snapshot copies the whole
    /// table by which the log recognises repeated messages.
    pub snapshot: u64,
}

impl Default for Memory {
    fn default() -> Self {
        let LogConfig { keep_entries, snapshot_entries, .. } = LogConfig::default();
        Self { entries: keep_entries, snapshot: snapshot_entries }
    }
}

impl Memory {
    /// Returns the settings of a log with these limits.
    pub(super) fn log(self, has_disk: bool) -> LogConfig {
        LogConfig {
            keep_entries: if has_disk { self.entries.min(WITH_DISK) } else { self.entries },
            snapshot_entries: self.snapshot,
            has_store: has_disk,
            // The group adds its own state, such as the open proposals, to each snapshot.
            has_state: true,
            ..LogConfig::default()
        }
    }
}
