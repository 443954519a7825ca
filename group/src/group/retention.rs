//! Limits on the part of the confirmed log that a member keeps in memory.

use history::LogConfig;

/// The most confirmed entries in the memory of a member with a disk: enough for what others usually lack.
const WITH_DISK: usize = 4_096;

/// The part of the confirmed log that a member keeps in memory. Older entries are on its disk. Without a disk only a
/// snapshot covers them, and a newcomer that lacks them gets the snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Memory {
    /// The number of entries kept; with a disk at most 4,096. Default 100,000.
    pub entries: usize,
    /// The number of entries between snapshots. Default 10,000: a snapshot costs as much as the exactly-once table is
    /// long.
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
            has_state: true,
            ..LogConfig::default()
        }
    }
}
