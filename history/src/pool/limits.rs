//! The limits of a pool, and the reason for each number.
//!
//! The pool spreads records, such as chat messages, and keeps them in memory until the replicated log confirms them.
//! Without a quorum that may take days, so its size needs bounds. So do its waits: Ben's answer is held back for Ana's
//! question, which it names as a *head*, but that question may never arrive. A session is one run of an author's
//! program.

use std::time::Duration;

/// The longest body of a record, in bytes.
///
/// A record and its stamp must fit one frame. The limit leaves room for 64 KiB of text and the data that the
/// application adds.
pub const MAX_BODY_BYTES: usize = 70_000;

/// The most heads that a record may name.
///
/// More heads would let a record follow more of the records said at the same time, but each costs 24 bytes in every
/// record. Two or three are usual: the frontier is wide only while many peers talk at the same instant.
pub const MAX_HEADS: usize = 8;

/// The interval between digest exchanges, each with one random peer.
pub(super) const EXCHANGE_INTERVAL: Duration = Duration::from_secs(1);

/// The longest wait for the next record of a pull. After that the pool may ask another peer.
pub(super) const PULL_TIMEOUT: Duration = Duration::from_secs(1);

/// The longest time that a record waits for the records it follows. With a longer one, a dead author's lost record
/// would hold up a conversation.
pub(super) const MAX_HOLD: Duration = Duration::from_secs(5);

/// The time after which a pool gives up a missing number of a session that no peer offers.
///
/// It covers three exchanges of this pool and as many of its neighbours. So a newcomer's short range does not hide the
/// records that an older neighbour still has.
pub(super) const GIVE_UP: Duration = Duration::from_secs(3);

/// The most bytes in answer to one pull. The sender announces the rest, and the receiver pulls again.
///
/// The limit keeps an answer from filling a link's queue. It costs one round trip for some thousand records.
pub(super) const MAX_PULL_ANSWER_BYTES: usize = 256 * 1024;

/// The greatest plausible lead of a Lamport time over all times seen so far. The pool ignores a message beyond it.
///
/// A wall clock [accounts for half of it](super::clock) at most. A group that says a thousand records a second needs 17
/// years for the rest, so an honest time never comes near it.
pub(super) const LAMPORT_JUMP: u64 = 1 << 40;

/// The messages by which each session may exceed its limit while there is no quorum. An author can then write 10,000,
/// which lasts through a month of chat. With a quorum the limit is a window of flow control, and has to be small.
const EXTRA_RECORDS: u64 = 9_000;

/// The same in bytes, which gives an author 4 MiB.
const EXTRA_BYTES: usize = 3 << 20;

/// The limits of a pool.
///
/// At a limit the pool refuses new records until the log confirms some. Weights are in bytes and count memory, so empty
/// records are not free. All members of a group should use the same limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The most records of one session. Their author says half as many, because the other pools hear later that some of
    /// them are confirmed.
    pub session_records: u64,
    /// The greatest weight of one session, of which an author uses half too.
    pub session_bytes: usize,
    /// The greatest weight of all records.
    pub total_bytes: usize,
    /// The most known sessions, with or without records, the pool's own included.
    ///
    /// Each costs about 250 bytes here and 30 in a whole digest. Above the limit the pool forgets the session that has
    /// been silent the longest, those without records first: see [`Pool`](crate::Pool).
    pub sessions: usize,
}

impl Default for Limits {
    /// Returns the limits of 2,000 records or 2 MiB a session, 8 MiB in all, and 4,096 sessions.
    fn default() -> Self {
        Self { session_records: 2_000, session_bytes: 2 << 20, total_bytes: 8 << 20, sessions: 4_096 }
    }
}

impl Limits {
    /// Returns the limits of a pool for its own records.
    pub(super) fn of_author(self) -> Self {
        Self {
            session_records: self.session_records.div_ceil(2),
            session_bytes: self.session_bytes.div_ceil(2),
            ..self
        }
    }

    /// Returns these limits with the extra room for a time without a quorum. The total stays the same.
    pub(super) fn extended(self) -> Self {
        Self {
            session_records: self.session_records.saturating_add(EXTRA_RECORDS),
            session_bytes: self.session_bytes.saturating_add(EXTRA_BYTES),
            ..self
        }
    }
}
