//! The changes that must reach the disk, and the output that waits for them.
//!
//! A voter may send a promise or an acknowledgement only when it would remember that after a crash. But the log does no
//! I/O, and does not wait. So [`Disk`] gathers the changes into a [`Write`] with a ticket, and holds back the output
//! that depends on them. If the entries of an `Accept` go into write 7, their acknowledgement leaves when the caller
//! reports ticket 7 or a later one.
//!
//! [`Durable`] is what the disk holds after those changes, and what a restarted member begins with.

use std::collections::VecDeque;

use super::entries::Entries;
use super::message::Snapshot;
use crate::Ballot;

/// One transaction for the disk. The application writes the batches in the order of their tickets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Write<P> {
    /// The number for [`Log::handle_written`](crate::Log::handle_written), once the whole batch would survive a crash.
    pub ticket: u64,
    /// The changes, in the order to apply them.
    pub ops: Vec<Op<P>>,
}

/// One change of the durable state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op<P> {
    /// A promise to accept nothing under a lower ballot.
    Promised(Ballot<P>),
    /// The ballot under which the member accepted its log.
    Accepted(Option<Ballot<P>>),
    /// The greatest ballot under which the member may have acknowledged entries of a history that it left.
    Abandon(Ballot<P>),
    /// The removal of all entries after this index.
    Truncate(u64),
    /// New entries at the end of the log.
    Append {
        /// The index of the last entry before them.
        after: u64,
        /// The new entries.
        entries: Entries<P>,
    },
    /// The index after which the accepted entries are set aside, as the divergent suffix. Decided entries that the
    /// member learnt take their place in the log.
    KeepDivergentSuffix(u64),
    /// The removal of the entries that were set aside.
    DropDivergentSuffix,
    /// The number of decided entries. No output waits for this write. If a crash loses it, the restart is slower. If
    /// the lost part contains a configuration, the restarted member also needs the voters before it.
    Decided(u64),
    /// A summary of the log at some index, for a quick start. The store keeps all entries.
    Snapshot(Box<Snapshot<P>>),
    /// A new beginning of the log. No earlier entry is part of the log afterwards.
    Restart {
        /// The snapshot after which the log begins.
        snapshot: Box<Snapshot<P>>,
        /// The index up to which the stored entries are decided in the history of that snapshot. The store keeps those
        /// as its [archive](crate::Gaps), and drops the others.
        kept: u64,
    },
}

/// The whole state on disk, from which [`Log::restore`](crate::Log::restore) begins.
///
/// [`apply`](Self::apply) defines the meaning of each [`Op`]; it is the model of every store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Durable<P> {
    /// See [`Op::Promised`].
    pub promised: Option<Ballot<P>>,
    /// See [`Op::Accepted`].
    pub accepted: Option<Ballot<P>>,
    /// See [`Op::Abandon`].
    pub abandoned: Option<Ballot<P>>,
    /// See [`Op::Decided`].
    pub decided: u64,
    /// The latest snapshot, if its index is the start of `entries` or within them.
    pub snapshot: Option<Box<Snapshot<P>>>,
    /// The number of entries before the first of `entries`.
    pub base: u64,
    /// The entries of the log.
    pub entries: Entries<P>,
    /// See [`Op::KeepDivergentSuffix`].
    pub fork: Option<u64>,
    /// The accepted entries that were set aside.
    pub divergent_suffix: Entries<P>,
    /// The snapshot at `base`, if that is not 0.
    pub start: Option<Box<Snapshot<P>>>,
}

impl<P> Default for Durable<P> {
    fn default() -> Self {
        Self {
            promised: None,
            accepted: None,
            abandoned: None,
            decided: 0,
            snapshot: None,
            base: 0,
            entries: Entries::default(),
            fork: None,
            divergent_suffix: Entries::default(),
            start: None,
        }
    }
}

impl<P: Clone> Durable<P> {
    /// Applies a batch to this state.
    pub fn apply(&mut self, write: &Write<P>) {
        for op in &write.ops {
            self.apply_one(op);
        }
    }

    /// Returns the length of the log.
    pub fn len(&self) -> u64 {
        self.base + self.entries.len()
    }

    /// Returns the length of the accepted log.
    pub fn accepted_len(&self) -> u64 {
        self.fork.map_or(self.len(), |fork| fork + self.divergent_suffix.len())
    }

    /// Returns true if the length of the log is 0.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if a change fits the log. A store refuses any other.
    fn fits(&self, op: &Op<P>) -> bool {
        match op {
            Op::Truncate(0) => true,
            Op::Truncate(len) => self.base <= *len,
            Op::Append { after, .. } => *after == self.len(),
            Op::KeepDivergentSuffix(index) => (self.base..=self.len()).contains(index),
            Op::Snapshot(snapshot) => (self.base..=self.len()).contains(&snapshot.index),
            Op::Restart { snapshot, kept } => *kept <= self.len().min(snapshot.index),
            _ => true,
        }
    }

    fn apply_one(&mut self, op: &Op<P>) {
        debug_assert!(self.fits(op), "a store refuses this change to the entries from {} to {}", self.base, self.len());
        match op {
            Op::Promised(ballot) => self.promised = Some(ballot.clone()),
            Op::Accepted(ballot) => self.accepted = ballot.clone(),
            Op::Abandon(ballot) => self.abandoned = Some(ballot.clone()),
            // The cut is before the first entry, so nothing remains, not even the start snapshot: the log begins anew.
            Op::Truncate(len) if *len < self.base => {
                self.base = *len;
                self.start = None;
                self.snapshot = None;
                self.decided = *len;
                self.entries = Entries::default();
            }
            Op::Truncate(len) => {
                self.entries.truncate(self.offset(*len));
                self.decided = self.decided.min(*len);
                if self.snapshot.as_ref().is_some_and(|snapshot| snapshot.index > *len) {
                    self.snapshot = self.start.clone();
                }
            }
            Op::Append { after, entries } => {
                self.entries.truncate(self.offset(*after));
                self.entries.extend(entries.clone());
            }
            Op::KeepDivergentSuffix(fork) => {
                self.divergent_suffix = self.entries.split_off(self.offset(*fork));
                self.fork = Some(*fork);
            }
            Op::DropDivergentSuffix => {
                self.divergent_suffix = Entries::default();
                self.fork = None;
            }
            // Beyond the end it would count for entries that come later.
            Op::Decided(decided) if *decided > self.len() => {}
            Op::Decided(decided) => self.decided = *decided,
            Op::Snapshot(snapshot) => self.snapshot = Some(snapshot.clone()),
            Op::Restart { snapshot, .. } => {
                self.base = snapshot.index;
                self.entries = Entries::default();
                self.decided = snapshot.index;
                self.start = Some(snapshot.clone());
                self.snapshot = Some(snapshot.clone());
            }
        }
    }

    fn offset(&self, len: u64) -> u64 {
        len.saturating_sub(self.base)
    }
}

/// The next batch of changes, and the output that waits for batches. Output leaves once the changes it rests on are on
/// disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Disk<P, T> {
    /// The ticket of the last batch.
    issued: u64,
    written: u64,
    ops: Vec<Op<P>>,
    /// The number of decided entries, to be written with the next batch.
    decided: Option<u64>,
    /// True if `decided` needs a batch soon, even without other changes.
    is_due: bool,
    waiting: VecDeque<(u64, T)>,
}

impl<P: Copy, T> Disk<P, T> {
    pub(crate) fn new() -> Self {
        Self { issued: 0, written: 0, ops: Vec::new(), decided: None, is_due: false, waiting: VecDeque::new() }
    }

    pub(crate) fn write(&mut self, op: Op<P>) {
        match (op, self.ops.last_mut()) {
            (Op::Append { after, entries }, Some(Op::Append { after: first, entries: before }))
                if after == *first + before.len() =>
            {
                before.extend(entries);
            }
            (op, _) => self.ops.push(op),
        }
    }

    /// Adds the number of decided entries to the next batch. That number is worth a batch of its own only if it
    /// `matters`.
    pub(crate) fn write_decided(&mut self, decided: u64, matters: bool) {
        self.decided = Some(decided);
        self.is_due |= matters;
    }

    /// Holds output back until all earlier changes are on disk.
    pub(crate) fn after_writes(&mut self, output: T) {
        let ticket = self.issued + u64::from(!self.ops.is_empty());
        self.waiting.push_back((ticket, output));
    }

    /// Returns the last output that waits, if it waits for the same changes as further output would.
    pub(crate) fn last_waiting(&mut self) -> Option<&mut T> {
        let next = self.issued + u64::from(!self.ops.is_empty());
        self.waiting.back_mut().filter(|(ticket, _)| *ticket == next).map(|(_, output)| output)
    }

    pub(crate) fn poll(&mut self) -> Option<Write<P>> {
        if self.ops.is_empty() && !self.is_due {
            return None;
        }
        self.is_due = false;
        if let Some(decided) = self.decided.take() {
            self.ops.push(Op::Decided(decided));
        }
        self.issued += 1;
        Some(Write { ticket: self.issued, ops: std::mem::take(&mut self.ops) })
    }

    pub(crate) fn written(&mut self, ticket: u64) {
        self.written = self.written.max(ticket.min(self.issued));
    }

    /// Returns the next output whose changes are on disk.
    pub(crate) fn pop_written(&mut self) -> Option<T> {
        self.waiting.front().filter(|(ticket, _)| *ticket <= self.written)?;
        self.waiting.pop_front().map(|(_, output)| output)
    }
}
