//! The output of a log.
//!
//! The log does no I/O, so it hands its driver values: messages to send, events for the application, and requests to
//! read old entries from the disk. When a quorum has accepted Ana's message, for example, the application gets
//! `LogEvent::Decided`. A decision is taken back only if the log has branched, as when two groups were founded apart,
//! and this member gives up its branch (its "history") for the other.

use std::sync::Arc;

use bytes::Bytes;

use super::entry::Entry;
use super::message::LogMessage;
use super::piece::Piece;
use crate::{Ballot, Batch, HistoryId, Index};

/// A message to send, encoded once for all its receivers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LogTransmit<P> {
    /// The receivers, at least one.
    pub to: Vec<P>,
    /// The message.
    pub message: LogMessage<P>,
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LogEvent<P> {
    /// The next decided entries. Each index comes once and in order, except after [`Undecided`](Self::Undecided). After
    /// a restart the indexes come again from the start.
    Decided {
        /// The index of the first entry.
        index: Index,
        /// The entries.
        piece: Piece<P>,
        /// True if the entries count. False for records that were applied before, or whose session has expired.
        applies: bool,
    },
    /// An entry that lost its index, because this member gave up its history for another. The last entry comes first.
    Undecided {
        /// The index that the entry had.
        index: Index,
        /// The entry.
        entry: Arc<Entry<P>>,
    },
    /// Records that this member accepted and that its log lost to another leader's log or another history. The
    /// application should offer them again: this member may be the last to have them.
    Dropped(Vec<Batch>),
    /// The installation of a snapshot. The log does not deliver the entries up to this index.
    Skipped {
        /// The index of the snapshot.
        index: Index,
        /// The application's state there: see [`SnapshotDue`](Self::SnapshotDue).
        state: Bytes,
    },
    /// A request for the application's state at this index. The log has delivered all entries up to there. The
    /// application answers with [`Log::keep_state`](crate::Log::keep_state). Only with
    /// [`LogConfig::has_state`](crate::LogConfig::has_state).
    SnapshotDue {
        /// The index of the snapshot.
        index: Index,
    },
    /// A change of the quorum, or of the missing voters while there is none.
    Quorum {
        /// True if more than half of the voters are present, so that the group can confirm records.
        held: bool,
        /// The missing voters; empty while the quorum is held.
        missing: Vec<P>,
    },
    /// A violated invariant: a person should look. This member goes on only as far as that is safe.
    Alarm(Alarm<P>),
    /// The new value of [`Log::stands`](crate::Log::stands).
    Stands(bool),
    /// A request to hand over the lead. The election names this member, but the group prefers another history.
    HandOver {
        /// The new leader: the highest-ranked member of the preferred history.
        to: P,
    },
    /// The permission to say good-bye: this member is no voter any more, or has waited for long enough.
    Left,
}

/// The violated invariants that a member can report.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Alarm<P> {
    /// A leader's log would change entries that are decided here. This member refused it.
    DecidedWouldChange {
        /// The leader's ballot.
        ballot: Ballot<P>,
        /// The number of entries decided here.
        decided: u64,
    },
    /// A peer has decided another entry in the same history.
    Diverged {
        /// The peer.
        peer: P,
        /// An index at or after the first difference.
        index: u64,
    },
    /// The log has a record that its author said otherwise, or not at all.
    Altered {
        /// The index of the record.
        index: u64,
    },
}

/// A request to read decided entries that are no longer in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Read<P> {
    /// The peer that wants the entries.
    pub to: P,
    /// The index after which the entries begin.
    pub from: u64,
    /// The history of the entries. The log discards the result if it has given up that history since.
    pub history_id: HistoryId<P>,
    /// The number of decided entries at the time of the request. Later entries in the store may never be decided.
    pub decided: u64,
}
