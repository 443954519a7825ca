//! The bounds of a log, and the reason for each number.
//!
//! The replicated log must keep its memory and its messages small even if a follower is far behind or the quorum is
//! lost. The sizes here see to that, and count *weight*, which is roughly bytes. The times say how long the group waits
//! before it changes its voters: a voter that restarts quickly, for example, should still be one afterwards.

use std::time::Duration;

/// The most voters. Seven survive three failures; more would only make each confirmation wait for more disks.
pub const MAX_VOTERS: usize = 7;

/// The greatest weight of entries in one message, so that it never delays a heartbeat for long. One entry always fits.
pub const MAX_MESSAGE_BYTES: usize = 256 * 1024;

/// The most entries in one message: a decoder allocates memory for them before it sees them.
pub const MAX_MESSAGE_ENTRIES: usize = 8_192;

/// The greatest weight of undecided entries. A leader takes no more until some are decided. Without a quorum no more
/// pile up in the log, and the pool bounds the rest.
pub(crate) const MAX_UNDECIDED_BYTES: usize = 4 << 20;

/// The greatest weight of decided entries that a leader syncs to a follower along with the undecided ones. A follower
/// that lacks more fetches them first.
pub(crate) const MAX_SYNC_BYTES: usize = 4 << 20;

/// The greatest weight of decided entries in memory, if a store has them too. A bound on their number is not enough,
/// because one entry can be a thousand times as heavy as another.
pub(crate) const MAX_CACHED_BYTES: usize = 32 << 20;

/// The most sessions in one piece of a snapshot: 48 bytes each.
pub(crate) const SNAPSHOT_SESSIONS: usize = 7_168;

/// The most bytes of the application's state in a snapshot. With a piece of the sessions it fits one message.
pub const MAX_STATE_BYTES: usize = 640 * 1024;

/// The weight of an entry besides its content.
pub(crate) const ENTRY_OVERHEAD: usize = 64;

/// A bound on indexes, rounds and history numbers: no group lives to reach it, and it is far below `u64::MAX`.
pub(crate) const MAX_NUMBER: u64 = 1 << 56;

/// The rounds that a ballot skips while a voter is in doubt. That is far more attempts to lead than can have gone unseen by
/// all the voters that remember.
pub(crate) const FORGOTTEN_ROUNDS: u64 = 1 << 16;

/// The most undecided configurations that a member reports in its log status.
pub(crate) const MAX_PROPOSED: usize = 8;

/// The time from the end of a voter's process to the removal of the voter. A quick restart takes less.
pub(crate) const GONE_TIMEOUT: Duration = Duration::from_millis(300);

/// The longest silence of a voter before its removal. The voter may come back with its whole log, so there is no hurry.
pub(crate) const SILENT_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest silence of the other voter of two. A member that removes it has no second copy left.
pub(crate) const SILENT_TIMEOUT_OF_TWO: Duration = Duration::from_secs(10);

/// The time for which a member must be reachable to become a voter.
pub(crate) const STEADY: Duration = Duration::from_secs(3);

/// The same for a group with fewer than three voters, where each new one is worth the most.
pub(crate) const STEADY_OF_FEW: Duration = Duration::from_millis(300);

/// The longest time for which a leaving voter waits for a configuration without it.
pub const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// The same with fixed voters, unless a spare is ready to take the seat. It allows for finding that out.
pub(crate) const FIXED_LEAVE_TIMEOUT: Duration = Duration::from_millis(500);

/// The longest time from the beginning of a departure until a spare has the seat. The rest of a departure takes up to
/// 2.5 s, so the whole fits into 8 s. Docker kills a process 10 s after it has asked it to stop.
pub const SEAT_TIMEOUT: Duration = Duration::from_millis(5_500);

/// The longest wait for the next step in handing a seat over. A step takes two or three syncs of a disk.
pub(crate) const SEAT_STALL_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest time for which a takeover waits for reachable members that do not answer.
pub(crate) const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the time that so many bytes take at 256 kbit/s. Repeating them any sooner could clog a thin link.
pub(crate) fn longest_transit(bytes: usize) -> Duration {
    Duration::from_millis(bytes as u64 / 32)
}

/// The settings of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LogConfig {
    /// The interval of the leader's heartbeats and of its repeated requests. Default 250 ms.
    pub heartbeat: Duration,
    /// The number of decided entries in memory. Older ones come from the store, or a newcomer's history lacks them.
    ///
    /// Default 100,000, for a member without a disk. With a disk a few thousand are enough.
    pub keep_entries: usize,
    /// The number of entries after which a snapshot is due. Default 10,000.
    pub snapshot_entries: u64,
    /// The weight of entries after which a snapshot is due. Default 8 MiB.
    pub snapshot_bytes: usize,
    /// True if a store keeps all entries and serves [`Log::poll_read`](crate::Log::poll_read).
    pub has_store: bool,
    /// True if the application folds state of its own from the decided entries. The log then asks for it when a
    /// snapshot is due ([`LogEvent::SnapshotDue`](crate::LogEvent::SnapshotDue)). A new leader's application puts its
    /// notes before the first records ([`HistoryEvent::Leads`](crate::HistoryEvent::Leads)).
    pub has_state: bool,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(250),
            keep_entries: 100_000,
            snapshot_entries: 10_000,
            snapshot_bytes: 8 << 20,
            has_store: false,
            has_state: false,
        }
    }
}
