//! The unconfirmed records of one session, which is one run of their author's program.
//!
//! Records are numbered within their session, and a stream keeps a range of them without gaps. So two numbers tell a
//! peer all that this pool has of the session. For example:
//!
//! | numbers | state |
//! | --- | --- |
//! | below `lo` = 5 | gone from the pool, usually because the log has confirmed them |
//! | 5 and 6, below `delivered` = 7 | shown to the application, and kept for peers that lack them |
//! | 7 and 8, below `next` = 9 | kept, but not shown yet, because they wait for a record that they follow |

use std::collections::VecDeque;
use std::ops::Range as Numbers;
use std::time::Instant;

use super::message::Range;
use crate::{Batch, Session};

/// Kept records that came together.
#[derive(Clone, Debug)]
pub(super) struct Kept {
    pub(super) records: Batch,
    /// The arrival time. The records wait for those that they follow for at most [`MAX_HOLD`](super::limits::MAX_HOLD)
    /// from then.
    pub(super) came: Instant,
}

/// The records of one session, with `lo() <= delivered() <= next()`. The stream keeps the records from `lo` on, has
/// shown those below `delivered`, and has taken those below `next`.
#[derive(Clone, Debug)]
pub(super) struct Stream {
    batches: VecDeque<Kept>,
    lo: u64,
    next: u64,
    delivered: u64,
    /// The records from `next` up to here are lost, and the pool has said so. No peer has offered a later one.
    lost: u64,
    /// The Lamport time of the last record taken. Before the first, that of the last record heard of.
    lamport: u64,
    /// Set once the stream has taken a record.
    begun: bool,
    weight: usize,
}

impl Stream {
    /// Creates a stream in which everything below `next` counts as had.
    pub(super) fn starting_at(next: u64, lamport: u64) -> Self {
        Self { batches: VecDeque::new(), lo: next, next, delivered: next, lost: next, lamport, begun: false, weight: 0 }
    }

    /// Takes records from the number `next` on.
    pub(super) fn push(&mut self, kept: Kept) {
        debug_assert_eq!(kept.records.numbers().start, self.next);
        self.next = kept.records.numbers().end;
        (_, self.lamport) = kept.records.lamports();
        self.begun = true;
        self.weight += kept.records.weight();
        self.batches.push_back(kept);
    }

    /// Counts the records below `next` as had without taking them.
    pub(super) fn pass_over(&mut self, next: u64, lamport: u64) {
        debug_assert!(self.batches.is_empty() && !self.begun);
        self.lo = next;
        self.next = next;
        self.delivered = next;
        self.lamport = self.lamport.max(lamport);
    }

    /// Puts the shown records just before `lo` back. Returns false for any others.
    pub(super) fn put_back(&mut self, kept: Kept) -> bool {
        if kept.records.numbers().end != self.lo {
            return false;
        }
        self.lo = kept.records.numbers().start;
        self.weight += kept.records.weight();
        self.batches.push_front(kept);
        true
    }

    /// Replaces each kept batch by others with the same numbers.
    pub(super) fn replace_records(&mut self, mut replace: impl FnMut(&Batch) -> Vec<Batch>) {
        for Kept { records, came } in std::mem::take(&mut self.batches) {
            self.batches.extend(replace(&records).into_iter().map(|records| Kept { records, came }));
        }
        self.weight = self.batches.iter().map(|kept| kept.records.weight()).sum();
    }

    /// Removes the records below a number. The pool must have shown them.
    pub(super) fn drop_below(&mut self, number: u64) {
        debug_assert!(number <= self.delivered);
        while self.batches.front().is_some_and(|first| first.records.numbers().start < number)
            && let Some(mut first) = self.batches.pop_front()
        {
            self.weight -= first.records.weight();
            if let Some(rest) = first.records.numbered(number..u64::MAX) {
                self.weight += rest.weight();
                first.records = rest;
                self.batches.push_front(first);
            }
        }
        self.lo = self.lo.max(number);
        if self.batches.is_empty() {
            self.batches = VecDeque::new();
        }
    }

    /// Marks the first unshown records as shown, and returns them.
    pub(super) fn deliver(&mut self) -> Option<Batch> {
        let records = self.undelivered()?.records.clone();
        self.delivered = records.numbers().end;
        Some(records)
    }

    /// Returns the first unshown records, which came together.
    pub(super) fn undelivered(&self) -> Option<&Kept> {
        self.batches.get(self.position(self.delivered))
    }

    /// Returns the kept records with these numbers.
    pub(super) fn numbered(&self, numbers: Numbers<u64>) -> impl Iterator<Item = Batch> {
        let batches = self.batches.range(self.position(numbers.start)..);
        batches.map_while(move |kept| kept.records.numbered(numbers.clone()))
    }

    /// Returns the oldest kept records.
    pub(super) fn first(&self) -> Option<&Batch> {
        self.batches.front().map(|kept| &kept.records)
    }

    /// Returns the first kept number.
    pub(super) fn lo(&self) -> u64 {
        self.lo
    }

    /// Returns the next number to take.
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    /// Returns the first number from `next` on that is not known to be lost.
    pub(super) fn awaited(&self) -> u64 {
        self.next.max(self.lost)
    }

    /// Notes that the records from `next` up to a number are lost.
    pub(super) fn write_off(&mut self, to: u64) {
        self.lost = self.lost.max(to);
    }

    /// Returns the number below which the pool has shown or written off all records.
    pub(super) fn settled(&self) -> u64 {
        if self.delivered == self.next { self.awaited() } else { self.delivered }
    }

    /// Returns the next number to show.
    pub(super) fn delivered(&self) -> u64 {
        self.delivered
    }

    pub(super) fn lamport(&self) -> u64 {
        self.lamport
    }

    pub(super) fn has_begun(&self) -> bool {
        self.begun
    }

    /// Returns the number of kept records.
    pub(super) fn len(&self) -> u64 {
        self.next - self.lo
    }

    pub(super) fn weight(&self) -> usize {
        self.weight
    }

    pub(super) fn range(&self, session: Session) -> Range {
        Range { session, lo: self.lo, hi: self.next, lamport: self.lamport }
    }

    /// Returns the position of the batch with this number, or else of the first one after it.
    fn position(&self, number: u64) -> usize {
        self.batches.partition_point(|kept| kept.records.numbers().end <= number)
    }
}
