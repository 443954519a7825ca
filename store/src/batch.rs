//! Describes a set of changes that must reach the disk together. This module does no I/O.
//!
//! Suppose that a voter replaces the end of its log by a new leader's entries. If a crash kept the truncation and lost
//! the new entries, the log would be in a state that the voter was never in. So both go into one [`Batch`], which the
//! store writes as a whole or not at all.
//!
//! The caller numbers the batch with a *ticket*, and tells the leader only when the store has answered with that
//! ticket. Such a batch *promises* something, and needs a sync. Others, such as a new list of addresses, need none.

use bytes::Bytes;
use chat::ArchivePage;
use history::{Entry, LogRecord, MessageId, Op, Snapshot, Write};
use overlay::{Address, MAX_MESSAGE_BYTES, PeerId};
use thiserror::Error;

/// The most bytes of one entry. Its encoded form is smaller, and a larger one would not fit into a message to a peer.
pub(crate) const MAX_ENTRY_BYTES: usize = MAX_MESSAGE_BYTES - 1024;

/// The approximate size of a row without its content.
pub(super) const ROW_OVERHEAD: usize = 128;

/// The size of one session in a snapshot.
const SESSION_BYTES: usize = 40;

/// Changes that become durable together or not at all.
///
/// The writer applies them in the order of the fields. Some batches promise nothing to other members: the decided
/// length, a snapshot, the archive, the pool, the roster and addresses. The writer does not wait for the disk with
/// these. They survive the end of the process at once. They survive a loss of power as soon as a later batch with a
/// promise has its answer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The number that [`Event::Written`](crate::Event::Written) returns. It never falls from one batch to the next; a
    /// batch without a number of its own repeats the last one.
    pub ticket: u64,
    /// Changes of the log. [`history::Durable`] defines each of them.
    pub ops: Vec<Op<PeerId>>,
    /// Old messages from another member. Only those that lie in the gaps of the archive are written.
    pub archive: Option<Box<ArchivePage>>,
    /// Unconfirmed messages to keep.
    pub pool_add: Vec<LogRecord>,
    /// Messages that the store no longer needs to keep.
    pub pool_remove: Vec<MessageId>,
    /// The members of the group, in an encoding that the store does not read.
    pub roster: Option<Bytes>,
    /// The addresses of all members.
    pub addresses: Option<Vec<(PeerId, Address)>>,
}

/// The reasons why the store refuses a batch. It then writes no part of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Refusal {
    /// Too many bytes wait for the disk. Hand the batch in again after the next write.
    #[error("{0} bytes wait for the disk already: hand the batch in again when some are written")]
    Full(usize),
    /// An entry of the batch is too large to be stored at all.
    #[error("entry {index} of {weight} bytes is too large: at most {MAX_ENTRY_BYTES}; say less in one")]
    TooLarge {
        /// The index of the entry.
        index: u64,
        /// The size of the entry in bytes.
        weight: usize,
    },
    /// An entry does not follow the last one, or a snapshot lies beyond it.
    #[error("number {given} does not follow entry {last}: append entries in order, or truncate first")]
    Gap {
        /// The index of the entry or the snapshot.
        given: u64,
        /// The last index in the log.
        last: u64,
    },
    /// The store cannot hold this index.
    #[error("number {0} cannot be stored: from 1 to {max}", max = i64::MAX)]
    Index(u64),
    /// The change concerns entries before the snapshot with which the log begins.
    #[error("the log begins after the snapshot at {0}: change only later entries, or remove the whole log")]
    Baseless(u64),
    /// The ticket is lower than the last one.
    #[error("ticket {given} does not follow ticket {last}: number batches upwards")]
    Ticket {
        /// The ticket of the batch.
        given: u64,
        /// The ticket of the batch before.
        last: u64,
    },
    /// The store is closing.
    #[error("the store is closed: open it again")]
    Closed,
}

impl From<Write<PeerId>> for Batch {
    fn from(write: Write<PeerId>) -> Self {
        Self { ticket: write.ticket, ops: write.ops, ..Self::default() }
    }
}

impl Batch {
    /// Returns the approximate size of the batch, in memory and on disk.
    pub fn weight(&self) -> usize {
        let ops = self.ops.iter().map(op_weight).sum::<usize>();
        // The text of a message also has a column of its own.
        let archive = self.archive.as_ref().map_or(0, |page| 2 * page.weight());
        let pool = self.pool_add.iter().map(say_weight).sum::<usize>();
        let gone = self.pool_remove.len() * size_of::<MessageId>();
        let roster = self.roster.as_ref().map_or(0, Bytes::len);
        let addresses = self.addresses.iter().flatten().map(|(_, address)| ROW_OVERHEAD + address.as_str().len());
        ROW_OVERHEAD + ops + archive + pool + gone + roster + addresses.sum::<usize>()
    }

    /// Returns true if the batch promises something to other members. It must then be on disk before its ticket is
    /// answered.
    pub(super) fn promises(&self) -> bool {
        // No peer relies on these two. If a crash loses them, the member learns or computes them again.
        self.ops.iter().any(|op| !matches!(op, Op::Decided(_) | Op::Snapshot(_)))
    }
}

fn op_weight(op: &Op<PeerId>) -> usize {
    match op {
        Op::Append { entries, .. } => entries.iter().map(|entry| entry_weight(&entry)).sum(),
        Op::Snapshot(snapshot) | Op::Restart { snapshot, .. } => snapshot_weight(snapshot),
        _ => ROW_OVERHEAD,
    }
}

fn entry_weight(entry: &Entry<PeerId>) -> usize {
    // The text of a message also has a column of its own.
    let text = if let Entry::Record(record) = entry { record.body.len() } else { 0 };
    entry.weight() + text
}

fn say_weight(record: &LogRecord) -> usize {
    ROW_OVERHEAD + record.heads.len() * size_of::<MessageId>() + record.body.len()
}

fn snapshot_weight(snapshot: &Snapshot<PeerId>) -> usize {
    ROW_OVERHEAD + snapshot.applied.len() * SESSION_BYTES + snapshot.state.len()
}

#[cfg(test)]
mod tests {
    use history::{Ballot, Entries, HistoryId};

    use super::*;

    fn batch(op: Op<PeerId>) -> Batch {
        Batch::from(Write { ticket: 1, ops: vec![op] })
    }

    #[test]
    fn only_what_is_promised_to_somebody_waits_for_the_disk() {
        let peer = PeerId::random();
        let ballot = Ballot { history_id: HistoryId::founded(peer), round: 1, peer };
        let lazy = Batch { roster: Some(Bytes::new()), ..batch(Op::Decided(1)) };
        assert!(!lazy.promises());
        for op in [
            Op::Accepted(None),
            Op::Abandon(ballot),
            Op::Truncate(1),
            Op::Append { after: 0, entries: Entries::default() },
            Op::KeepDivergentSuffix(1),
            Op::DropDivergentSuffix,
        ] {
            assert!(batch(op.clone()).promises(), "{op:?}");
        }
    }
}
