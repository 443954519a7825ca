//! A bounded list of the last confirmed entries, which a newcomer is shown when it joins.
//!
//! When Ben joins, fetching the log may take seconds, and his chat should not look empty meanwhile. So the leader
//! admits him with a welcome that carries this list (`docs/decisions/007-welcome-lines.md`). Every member keeps one,
//! since any may become the leader. Ben's own list starts as a copy of the welcome, and so has entries that his log
//! still lacks. Each entry therefore records its [`Source`].

use std::collections::VecDeque;

use history::{Batch, Eraser, Index, LogRecord};

use super::listing::indexed;
use crate::body::Body;

/// The most chat messages in the list, which is how many a newcomer is shown. `Body::is_line` tells them from other
/// entries.
const RECENT: usize = 100;

/// The most entries of all kinds. Votes and the like are kept along with the chat, because a newcomer may have to get
/// the messages confirmed again if the group gives up this branch of the log for another, and each of them waits for
/// the entries that it follows.
const RECENT_OF_ALL: usize = 400;

/// The most bytes in the entries' bodies. The list travels in a single message, which must arrive in time for the join.
const RECENT_BYTES: usize = 256 * 1024;

/// How a member knows that an entry is confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// Its own log has decided that index.
    Log,
    /// The leader's welcome said so, and its log has not got that far.
    Welcome,
}

/// A confirmed entry.
#[derive(Clone, Debug)]
pub(super) struct Confirmed {
    pub(super) index: Index,
    pub(super) record: LogRecord,
    pub(super) source: Source,
}

/// The last confirmed entries, in the order of their indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct Tail {
    entries: VecDeque<Confirmed>,
    /// The total length of their bodies.
    bytes: usize,
    /// The number of chat messages among them.
    messages: usize,
}

impl Tail {
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &Confirmed> {
        self.entries.iter()
    }

    /// Appends an entry, and drops the oldest ones if the list exceeds a bound.
    pub(super) fn push(&mut self, entry: Confirmed) {
        // A newcomer's log decides the entries of its welcome, and older ones, while the list is already further on.
        if self.entries.back().is_some_and(|last| last.index >= entry.index) {
            return;
        }
        self.bytes += entry.record.body.len();
        self.messages += usize::from(Body::is_line(&entry.record.body));
        self.entries.push_back(entry);
        while self.messages > RECENT || self.entries.len() > RECENT_OF_ALL || self.bytes > RECENT_BYTES {
            let Some(oldest) = self.entries.pop_front() else { return };
            self.subtract_from_totals(&oldest.record);
        }
    }

    /// Appends a batch that the log has decided, whose first entry has the index `first`.
    pub(super) fn extend(&mut self, first: Index, batch: &Batch) {
        // In a flood a batch can be far longer than the list. Copying its start, only to drop it again, would be waste.
        let capacity = if batch.bodies().all(Body::is_line) { RECENT } else { RECENT_OF_ALL };
        let skipped = batch.count().saturating_sub(capacity as u64);
        let Some(kept) = batch.numbered(batch.numbers().start + skipped..u64::MAX) else { return };
        let Some(first_kept) = Index::new(first.number() + skipped) else { return };
        for (index, record) in indexed(first_kept, &kept) {
            self.push(Confirmed { index, record, source: Source::Log });
        }
    }

    /// Notes that the log has decided all entries up to an index.
    pub(super) fn mark_decided(&mut self, last: Index) {
        let end = self.entries.partition_point(|entry| entry.index <= last);
        // The log decides in order, so the entries that are not marked yet come last.
        for entry in self.entries.range_mut(..end).rev().take_while(|entry| entry.source == Source::Welcome) {
            entry.source = Source::Log;
        }
    }

    /// Replaces the entries that must be erased by tombstones. Those need no hashes, because no log takes them as they
    /// stand here.
    pub(super) fn erase(&mut self, eraser: &dyn Eraser) {
        // The eraser recognises a repeat by the annotation before it, so it gets whole batches.
        let batches = Batch::gather(self.entries.iter().map(|entry| entry.record.clone()));
        let erased = batches.iter().filter_map(|lines| lines.erased(eraser, || None)).flatten();
        for lines in erased {
            for record in lines.records() {
                if let Some(entry) = self.entries.iter_mut().find(|entry| entry.record.id == record.id) {
                    self.bytes = self.bytes - entry.record.body.len() + record.body.len();
                    entry.record = record;
                }
            }
        }
    }

    /// Removes the entries that match, and returns them, the last first.
    pub(super) fn remove(&mut self, matches: impl Fn(&Confirmed) -> bool) -> Vec<(Index, LogRecord)> {
        let matching = self.entries.iter().rev().filter(|entry| matches(entry));
        let removed: Vec<_> = matching.map(|entry| (entry.index, entry.record.clone())).collect();
        self.entries.retain(|entry| !matches(entry));
        removed.iter().for_each(|(_, record)| self.subtract_from_totals(record));
        removed
    }

    fn subtract_from_totals(&mut self, record: &LogRecord) {
        self.bytes -= record.body.len();
        self.messages -= usize::from(Body::is_line(&record.body));
    }
}
