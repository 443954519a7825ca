//! Answers queries about the part of the history that a member has in memory.
//!
//! That part has three sources, which [`Lookup`] joins into one list. Suppose that Ben has just joined:
//!
//! ```text
//!   #1 ........ #500   #501 ........ #1400   #1401 ... #1500   without an index
//!   in the log         not fetched yet       from the welcome  in the pool
//! ```
//!
//! The log has the confirmed entries that Ben's member has fetched so far. The leader's welcome, with which it was
//! admitted, has brought the latest confirmed ones in advance. The pool has the unconfirmed ones, which come last. Once
//! the log has caught up, the welcome plays no part any more. Until then there may be a [`Hole`] between the two.
//!
//! The log drops old entries from memory. Several methods therefore return the first index in memory with their result,
//! so that the caller can read what comes before it from the disk.
//!
//! Logs can branch into several histories, of which the group keeps one when they meet. A lineage says to which history
//! each index of a log belongs, so two logs have the same entry at an index if their lineages *agree* there. Besides
//! chat, the log has votes and the like, and the entries that programs append for their own use.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use history::{Batch, History, Index, Log, LogRecord, MessageId, Pool};
use overlay::PeerId;

use super::hole::Hole;
use super::listing::{first_page, indexed, indexed_reversible, last_page, line_of};
use super::recent::{Prefix, Recent};
use crate::body::own_entry;
use crate::error::HistoryError;
use crate::event;
use crate::filter::TextFilter;
use crate::pattern::Pattern;
use crate::reply::{Line, Page};
use crate::timestamp::Timestamp;

/// The age from which an unconfirmed message counts as delayed, even if no loss of the quorum has been reported yet. A
/// working group confirms a message far sooner.
const OVERDUE: Duration = Duration::from_secs(2);

/// A query for chat messages in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HistoryQuery {
    /// The last messages, at most this many, unconfirmed ones included.
    Last(usize),
    /// The messages from an index on, at most this many.
    From(Index, usize),
    /// The last messages that have all these words, at most this many.
    Search(String, usize),
}

/// A view of a member's history in memory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lookup<'a> {
    pool: &'a Pool<PeerId>,
    log: &'a Log<PeerId>,
    /// The memory that has the entries of the welcome.
    recent: &'a Recent,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(history: &'a History<PeerId>, recent: &'a Recent) -> Self {
        Self { pool: history.pool(), log: history.log(), recent }
    }

    /// Returns how far this member knows the history to be confirmed. While its log is catching up, the welcome knows
    /// more, unless the log has shown that the welcome was of a history which the group has given up.
    pub(super) fn confirmed_prefix(self) -> Prefix {
        if self.is_catching_up() && !self.recent.is_refuted(self.log.lineage(), self.log.decided()) {
            self.recent.welcomed().clone()
        } else {
            Prefix { lineage: self.log.lineage().clone(), len: self.log.decided() }
        }
    }

    /// Returns true if the log still lacks entries that the welcome brought.
    pub(crate) fn is_catching_up(self) -> bool {
        self.recent.ahead_of_log(self.log.decided()).next().is_some()
    }

    /// Returns the indexes between the end of the log and the entries of the welcome, if there are any.
    pub(crate) fn hole(self) -> Option<Hole> {
        let start = self.log.decided() + 1;
        let (first_welcomed, _) = self.recent.ahead_of_log(self.log.decided()).next()?;
        let end = first_welcomed.number();
        if start < end { Some(Hole { start, end: Some(end) }) } else { None }
    }

    /// Returns true if a peer may be able to fill the start of the hole, so that a read has reason to wait for it.
    pub(crate) fn may_teach(self, peer: PeerId) -> bool {
        // A peer that has not reported the status of its log yet gets the benefit of the doubt.
        let Some(status) = self.log.log_status_of(peer) else { return true };
        let next = self.log.decided() + 1;
        // Having that index is not enough. The peer must have it in the same history as the welcome.
        next <= status.decided && status.lineage.agrees(&self.recent.welcomed().lineage, next)
    }

    /// Answers a query from memory.
    pub(crate) fn lines(self, query: &HistoryQuery) -> Result<Page, HistoryError> {
        match query {
            HistoryQuery::Last(most) => Ok(self.last_lines(*most)),
            HistoryQuery::From(from, most) => Ok(self.lines_from(*from, *most)),
            HistoryQuery::Search(words, most) => self.searchable().search(words, *most),
        }
    }

    /// Returns the first index in memory, and the part of a query's answer from there on.
    pub(crate) fn lines_in_memory(self, query: &HistoryQuery) -> (u64, Page) {
        let page = match query {
            HistoryQuery::From(from, most) => self.lines_from(self.clamp_to_memory(*from), *most),
            HistoryQuery::Last(_) | HistoryQuery::Search(..) => self.lines(query).unwrap_or_default(),
        };
        (self.log.first_in_memory(), page)
    }

    /// Returns the last messages in memory before an index.
    pub(crate) fn lines_before(self, before: Index, most: usize) -> Page {
        let batches = self.log.records().filter(|(first, _)| *first < before);
        let in_log = batches.flat_map(|(first, batch)| indexed_reversible(first, batch));
        let earlier = in_log.chain(self.only_in_welcome()).filter(|(index, _)| *index < before);
        last_page(earlier.filter_map(|(index, record)| line_of(Some(index), &record)), most)
    }

    /// Looks for a message in the last `batches` of the log, in the welcome and in the pool. Also returns true if its
    /// author is a user, who chats through a member without being one.
    pub(crate) fn find(self, id: MessageId, batches: usize) -> Option<(Line, bool)> {
        let has_it = |batch: &Batch| batch.session() == id.session && batch.numbers().contains(&id.number);
        let candidates = self.log.records().rev().take(batches).filter(|(_, batch)| has_it(batch));
        let in_log = candidates.flat_map(|(first, batch)| indexed_reversible(first, batch));
        // The pool comes last, because it may also have a message whose index is known from the welcome.
        let confirmed = in_log.chain(self.only_in_welcome()).find(|(_, record)| record.id == id);
        let (index, record) = match confirmed {
            Some((index, record)) => (Some(index), record),
            None => (None, self.pool.record(id)?),
        };

        let is_from_user = record.author.is_some_and(|author| author.is_user());
        Some((line_of(index, &record)?, is_from_user))
    }

    /// Looks for many messages where [`find`](Self::find) does, in one pass over the log.
    pub(crate) fn find_all(self, ids: &BTreeSet<MessageId>, batches: usize) -> BTreeMap<MessageId, Line> {
        let has_any = |batch: &Batch| batch.ids().any(|id| ids.contains(&id));
        let mut found = BTreeMap::new();
        for (first, batch) in self.log.records().rev().take(batches).filter(|(_, batch)| has_any(batch)) {
            for (index, record) in indexed(first, batch).filter(|(_, record)| ids.contains(&record.id)) {
                if let Some(line) = line_of(Some(index), &record) {
                    found.entry(record.id).or_insert(line);
                }
            }
        }
        for id in ids {
            if !found.contains_key(id)
                && let Some((outside_log, _)) = self.find(*id, 0)
            {
                found.insert(*id, outside_log);
            }
        }
        found
    }

    /// Returns the entries that programs have appended, from an index on and at most `most`. If that index has left
    /// memory, the error is the first one that has not.
    pub(crate) fn entries(self, from: Index, most: usize) -> Result<Vec<event::Entry>, u64> {
        let first = self.log.first_in_memory();
        if from.number() < first {
            return Err(first);
        }
        // The welcome is left out, so that a program never gets entries from beyond a hole.
        Ok(self.in_log_from(from).filter_map(|(index, record)| own_entry(index, &record)).take(most).collect())
    }

    /// Returns the first index in memory, and those of the programs' entries from `from` on that memory has.
    pub(crate) fn entries_in_memory(self, from: Index, most: usize) -> (u64, Vec<event::Entry>) {
        (self.log.first_in_memory(), self.entries(self.clamp_to_memory(from), most).unwrap_or_default())
    }

    /// Returns a copy of the confirmed history in memory, for a search on another thread.
    pub(crate) fn searchable(self) -> Searchable {
        let in_log = self.log.records().map(|(first, batch)| (first, batch.clone()));
        let welcomed = self.only_in_welcome().map(|(index, record)| (index, Batch::from(record)));
        Searchable { first: self.log.first_in_memory(), batches: in_log.chain(welcomed).collect() }
    }

    /// Returns a copy of all messages in memory, in which another thread can page through those that a filter accepts.
    pub(crate) fn select(self, filter: TextFilter) -> Selection {
        Selection { confirmed: self.searchable(), unconfirmed: self.unconfirmed(), filter }
    }

    /// Returns the confirmed entries of authors from an index on, the oldest first: the log's, and then the welcome's.
    pub(super) fn confirmed_from(self, from: Index) -> impl DoubleEndedIterator<Item = (Index, LogRecord)> {
        // Splitting a batch is costly, so those that end before `from` are dropped whole.
        let batches = self.log.records().filter(move |(first, batch)| from.number() < first.number() + batch.count());
        let in_log = batches.flat_map(|(first, batch)| indexed_reversible(first, batch));
        in_log.chain(self.only_in_welcome()).filter(move |(index, _)| from <= *index)
    }

    /// Returns the unconfirmed messages, in the order in which the group is to confirm them.
    pub(crate) fn unconfirmed(self) -> Vec<Line> {
        self.only_in_pool().filter_map(|record| line_of(None, &record)).collect()
    }

    /// Returns the unconfirmed messages that are delayed: those that are overdue, and those that have waited for a
    /// quorum. The latter have a Lamport time, by which the pool orders its messages, of at most `through`.
    pub(super) fn delayed(self, through: u64, now: Timestamp) -> Vec<Line> {
        let mut delayed = Vec::new();
        for record in self.only_in_pool() {
            let Some(line) = line_of(None, &record) else { continue };
            let age = Duration::from_millis(now.as_millis().saturating_sub(line.message.sent_at.as_millis()));
            if record.lamport <= through || age > OVERDUE {
                delayed.push(line);
            }
        }
        delayed
    }

    /// Returns the last `most` messages. The unconfirmed ones are the latest, and confirmed ones fill the remaining
    /// room.
    fn last_lines(self, most: usize) -> Page {
        let confirmed = self.confirmed_from(Index::FIRST).filter_map(|(index, record)| line_of(Some(index), &record));
        last_page(confirmed.chain(self.unconfirmed()), most)
    }

    /// Returns the messages from an index on, and then the unconfirmed ones, at most `most` in all.
    fn lines_from(self, from: Index, most: usize) -> Page {
        let confirmed = self.confirmed_from(from).filter_map(|(index, record)| line_of(Some(index), &record));
        // There can be thousands of unconfirmed messages, so they are collected only for a page that reaches them.
        let unconfirmed = std::iter::once_with(|| self.unconfirmed()).flatten();
        first_page(confirmed.chain(unconfirmed), most)
    }

    /// Returns the confirmed entries of authors from an index on, up to the end of the log.
    fn in_log_from(self, from: Index) -> impl Iterator<Item = (Index, LogRecord)> {
        self.confirmed_from(from).take_while(move |(index, _)| index.number() <= self.log.decided())
    }

    /// Returns the entries of the welcome that the log does not have yet.
    fn only_in_welcome(self) -> impl DoubleEndedIterator<Item = (Index, LogRecord)> {
        self.recent.ahead_of_log(self.log.decided()).map(|(index, record)| (index, record.clone()))
    }

    /// Returns the pool without the entries to which the welcome has given an index, which would be listed twice.
    fn only_in_pool(self) -> impl Iterator<Item = LogRecord> {
        let welcomed: BTreeSet<_> = self.recent.ahead_of_log(self.log.decided()).map(|(_, record)| record.id).collect();
        self.pool.records().filter(move |record| !welcomed.contains(&record.id))
    }

    /// Returns an index, or the first one in memory if that comes later.
    fn clamp_to_memory(self, from: Index) -> Index {
        Index::new(self.log.first_in_memory()).map_or(from, |first| first.max(from))
    }
}

/// A copy of the confirmed history at some moment, as far as it was in memory.
///
/// A search for a rare word decodes every message, and the member must not stop for that. Making the copy is cheap,
/// because it shares the bytes of the messages, and another thread can then do the reading.
pub struct Searchable {
    /// The first index that was in memory.
    first: u64,
    /// The batches in the order of their indexes, each with the index of its first entry.
    batches: Vec<(Index, Batch)>,
}

impl Searchable {
    /// Returns the first index of the copy. Earlier messages can only be found on a disk.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// Returns the part of the copy before an index.
    #[must_use]
    pub fn before(mut self, before: Index) -> Self {
        let cut = |(first, batch): (Index, Batch)| {
            // A batch that begins at `before` or later is dropped, and one that reaches across it is shortened.
            let most = before.number().checked_sub(first.number())?;
            let start = batch.numbers().start;
            let kept = batch.numbered(start..start.saturating_add(most))?;
            Some((first, kept))
        };
        self.batches = self.batches.into_iter().filter_map(cut).collect();
        self
    }

    /// Returns the last messages that have all these words, at most `last`.
    ///
    /// # Errors
    ///
    /// The text has no word, or too many.
    pub fn search(&self, wanted_text: &str, last: usize) -> Result<Page, HistoryError> {
        let pattern = Pattern::words(wanted_text)?;
        Ok(self.find(|message| pattern.matches(&message.from, &message.text), last))
    }

    /// Returns the last messages that are wanted, at most `last`.
    pub fn find(&self, is_wanted: impl Fn(&event::Message) -> bool, last: usize) -> Page {
        last_page(self.messages_from(Index::FIRST).filter(|line| is_wanted(&line.message)), last)
    }

    /// Returns the chat messages from an index on. Each is decoded only when it is read.
    pub fn messages_from(&self, from: Index) -> impl DoubleEndedIterator<Item = Line> {
        let start = self.batches.partition_point(|(first, batch)| first.number() + batch.count() <= from.number());
        let entries = self.batches[start..].iter().flat_map(|(first, batch)| indexed_reversible(*first, batch));
        // The first of these batches may begin before `from`.
        entries.filter(move |(index, _)| from <= *index).filter_map(|(index, record)| line_of(Some(index), &record))
    }
}

/// The messages in memory that a filter picks. Filling a page may mean looking at all the others, so this is a copy for
/// another thread.
pub struct Selection {
    confirmed: Searchable,
    unconfirmed: Vec<Line>,
    filter: TextFilter,
}

impl Selection {
    /// Returns the first index of the copy.
    pub fn first(&self) -> u64 {
        self.confirmed.first
    }

    /// Returns the messages from an index on, and then the unconfirmed ones, at most `most` in all.
    pub fn from(self, from: Index, most: usize) -> Page {
        let lines = self.confirmed.messages_from(from).chain(self.unconfirmed);
        first_page(lines.filter(|line| self.filter.accepts(&line.message.text)), most)
    }

    /// Returns the last `most` messages before an index, or else the last of all, unconfirmed ones included.
    pub fn last(mut self, before: Option<Index>, most: usize) -> Page {
        if let Some(before) = before {
            self.confirmed = self.confirmed.before(before);
            // Unconfirmed messages count as coming after every index.
            self.unconfirmed.clear();
        }
        let lines = self.confirmed.messages_from(Index::FIRST).chain(self.unconfirmed);
        last_page(lines.filter(|line| self.filter.accepts(&line.message.text)), most)
    }
}
