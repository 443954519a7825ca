//! Queries about the history.

use std::collections::BTreeSet;
use std::time::Duration;

use history::{Batch, History, Index, Lineage, Log, MessageId, Pool, Say};
use overlay::PeerId;

use super::hole::Hole;
use super::recent::Recent;
use crate::body::{Body, own_entry};
use crate::error::HistoryError;
use crate::event;
use crate::filter::TextFilter;
use crate::pattern::Pattern;
use crate::reply::{Line, Page};
use crate::text;
use crate::timestamp::Timestamp;

/// The age from which a search finds an unconfirmed message even if no loss of the quorum has been reported yet.
const OVERDUE: Duration = Duration::from_secs(2);

/// A query for lines of the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HistoryQuery {
    /// The last lines, unconfirmed ones included.
    Last(usize),
    /// The lines from a place on, at most this many.
    From(Index, usize),
    /// The last lines that have all these words, at most this many.
    Search(String, usize),
}

/// The lines of a member's history for queries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lookup<'a> {
    pool: &'a Pool<PeerId>,
    log: &'a Log<PeerId>,
    recent: &'a Recent,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(history: &'a History<PeerId>, recent: &'a Recent) -> Self {
        Self { pool: history.pool(), log: history.log(), recent }
    }

    /// Returns the lineage and the number of confirmed places, by this peer's log or by the leader's welcome.
    pub(super) fn known_decided(self) -> (Lineage<PeerId>, u64) {
        // Until the log has the lines of the welcome, they stand at the welcome's places.
        match self.is_catching_up() && !self.recent.is_refuted(self.log.lineage(), self.log.decided()) {
            true => self.recent.welcomed(),
            false => (self.log.lineage().clone(), self.log.decided()),
        }
    }

    /// Returns true if the log still lacks lines that the leader's welcome brought.
    pub(crate) fn is_catching_up(self) -> bool {
        self.recent.missing(self.log.decided()).next().is_some()
    }

    /// Returns the indexes between the end of the log and the lines of the welcome, if there are any.
    pub(crate) fn hole(self) -> Option<Hole> {
        let start = self.log.decided() + 1;
        let (first_welcomed, _) = self.recent.missing(self.log.decided()).next()?;
        let end = first_welcomed.number();
        (start < end).then_some(Hole { start, end: Some(end) })
    }

    /// Returns true if a peer in reach has decided the next entry of the welcome's history, or has yet to say.
    pub(crate) fn may_teach(self, peer: PeerId) -> bool {
        let Some(standing) = self.log.standing_of(peer) else { return true };
        let next = self.log.decided() + 1;
        let (welcomed_in, _) = self.recent.welcomed();
        next <= standing.decided && standing.lineage.agrees(&welcomed_in, next)
    }

    /// Looks up lines in memory.
    pub(crate) fn lines(self, query: &HistoryQuery) -> Result<Page, HistoryError> {
        Ok(match query {
            HistoryQuery::Last(last) => {
                let waiting = self.unconfirmed();
                let room = last.saturating_sub(waiting.len());
                let placed = self.places(Index::FIRST).rev().filter_map(|(index, say)| line(Some(index), &say));
                let mut lines: Vec<_> = placed.take(room + 1).collect();
                let more = lines.len() > room || waiting.len() > *last;
                lines.truncate(room);
                lines.reverse();
                let skipped = waiting.len().saturating_sub(*last);
                lines.extend(waiting.into_iter().skip(skipped));
                Page { lines, more }
            }
            HistoryQuery::From(from, most) => {
                let placed = self.places(*from).filter_map(|(index, say)| line(Some(index), &say));
                let mut lines: Vec<_> = placed.take(most + 1).collect();
                if lines.len() <= *most {
                    lines.extend(self.unconfirmed());
                }
                let more = lines.len() > *most;
                lines.truncate(*most);
                Page { lines, more }
            }
            HistoryQuery::Search(words, last) => self.searchable().search(words, *last)?,
        })
    }

    /// Returns the last lines in memory before a place.
    pub(crate) fn lines_before(self, before: Index, most: usize) -> Page {
        let known =
            self.log.lines().filter(|(index, _)| *index < before).flat_map(|(index, lines)| placed(index, lines));
        let missing = self.recent.missing(self.log.decided()).map(|(index, say)| (index, say.clone()));
        let earlier = known.chain(missing).filter(|(index, _)| *index < before);
        last_page(earlier.filter_map(|(index, say)| line(Some(index), &say)), most)
    }

    pub(crate) fn first_sent_since(self, time: Timestamp, from: Index) -> Index {
        // The lines of the welcome do not count, because the message may be in the hole before them.
        let mut in_log = self.places(from).take_while(|(index, _)| index.number() <= self.log.decided());
        let found = in_log.find(|(_, say)| line(None, say).is_some_and(|line| time <= line.message.sent_at));
        found.map(|(index, _)| index).or(Index::new(self.log.decided() + 1)).map_or(from, |index| index.max(from))
    }

    /// Returns a message, if memory has it.
    pub(crate) fn find(self, id: MessageId, batches: usize) -> Option<(Line, bool)> {
        let holds = |lines: &Batch| lines.session() == id.session && lines.numbers().contains(&id.number);
        let known = self
            .log
            .lines()
            .rev()
            .take(batches)
            .filter(|(_, lines)| holds(lines))
            .flat_map(|(index, lines)| placed(index, lines));
        let missing = self.recent.missing(self.log.decided()).map(|(index, say)| (index, say.clone()));
        let mut all = known
            .chain(missing)
            .map(|(index, say)| (Some(index), say))
            .chain(self.pool.line(id).map(|say| (None, say)));
        let (index, say) = all.find(|(_, say)| say.id == id)?;
        Some((line(index, &say)?, say.author.is_some_and(|author| author.is_user())))
    }

    /// Returns the first place in memory, and the part of a page from there on.
    pub(crate) fn lines_in_memory(self, query: &HistoryQuery) -> (u64, Page) {
        let query = match query {
            HistoryQuery::From(from, most) => HistoryQuery::From(self.first_from(*from), *most),
            HistoryQuery::Last(_) | HistoryQuery::Search(..) => query.clone(),
        };
        (self.log.first_in_memory(), self.lines(&query).unwrap_or_default())
    }

    /// Returns programs' own entries from a place on, at most this many. The error is the first place in memory, if
    /// that comes later.
    pub(crate) fn entries(self, from: Index, most: usize) -> Result<Vec<event::Entry>, u64> {
        let first = self.log.first_in_memory();
        if from.number() < first {
            return Err(first);
        }
        let decided = self.places(from).take_while(|(index, _)| index.number() <= self.log.decided());
        Ok(decided.filter_map(|(index, say)| own_entry(index, &say)).take(most).collect())
    }

    /// Returns the first place in memory, and programs' own entries from there on.
    pub(crate) fn entries_in_memory(self, from: Index, most: usize) -> (u64, Vec<event::Entry>) {
        (self.log.first_in_memory(), self.entries(self.first_from(from), most).unwrap_or_default())
    }

    /// Returns a copy of the history in memory, for a search elsewhere.
    pub(crate) fn searchable(self) -> Searchable {
        let known = self.log.lines().map(|(index, lines)| (index, lines.clone()));
        let welcomed = self.recent.missing(self.log.decided()).map(|(index, say)| (index, say.clone().into()));
        Searchable { first: self.log.first_in_memory(), lines: known.chain(welcomed).collect() }
    }

    pub(crate) fn select(self, filter: TextFilter) -> Selection {
        Selection { confirmed: self.searchable(), unconfirmed: self.unconfirmed(), filter }
    }

    /// Returns the entries of members from a place on that are in memory, the oldest first.
    pub(super) fn places(self, from: Index) -> impl DoubleEndedIterator<Item = (Index, Say)> {
        let known = self.log.lines().filter(move |(index, lines)| from.number() < index.number() + lines.count());
        let missing = self.recent.missing(self.log.decided()).map(|(index, say)| (index, say.clone()));
        known.flat_map(|(index, lines)| placed(index, lines)).chain(missing).filter(move |(index, _)| from <= *index)
    }

    /// Returns the lines that are not confirmed, in the order in which the group is to confirm them.
    pub(crate) fn unconfirmed(self) -> Vec<Line> {
        self.pooled().filter_map(|say| line(None, &say)).collect()
    }

    /// Returns the unconfirmed lines up to a Lamport time, and any others that the group is slow to confirm.
    pub(super) fn delayed(self, through: u64, now: Timestamp) -> Vec<Line> {
        let is_overdue = |line: &Line| {
            Duration::from_millis(now.as_millis().saturating_sub(line.message.sent_at.as_millis())) > OVERDUE
        };
        self.pooled()
            .filter_map(|say| line(None, &say).filter(|line| say.lamport <= through || is_overdue(line)))
            .collect()
    }

    /// Returns the pool without the lines to which the leader's welcome has given an index.
    fn pooled(self) -> impl Iterator<Item = Say> {
        let welcomed: BTreeSet<_> = self.recent.missing(self.log.decided()).map(|(_, say)| say.id).collect();
        self.pool.lines().filter(move |say| !welcomed.contains(&say.id))
    }

    /// Returns a place, or the first one in memory if that comes later.
    fn first_from(self, from: Index) -> Index {
        Index::new(self.log.first_in_memory()).map_or(from, |first| first.max(from))
    }
}

/// A copy of the confirmed history at some moment, as far as it was in memory.
pub struct Searchable {
    first: u64,
    /// The lines, each batch with the place of its first one.
    lines: Vec<(Index, Batch)>,
}

impl Searchable {
    /// Returns the first place of the copy: from there on it has all.
    pub fn first(&self) -> u64 {
        self.first
    }

    /// Returns the part of the copy before a place.
    #[must_use]
    pub fn before(mut self, before: Index) -> Self {
        let cut = |(index, lines): (Index, Batch)| {
            let start = lines.numbers().start;
            Some((index, lines.numbered(start..start.saturating_add(before.number().checked_sub(index.number())?))?))
        };
        self.lines = self.lines.into_iter().filter_map(cut).collect();
        self
    }

    /// Returns the last lines that have all these words, at most `last`.
    ///
    /// # Errors
    ///
    /// The text has no word, or too many.
    pub fn search(&self, wanted_text: &str, last: usize) -> Result<Page, HistoryError> {
        Ok(self.find(&Pattern::words(wanted_text)?, last))
    }

    /// Returns the last lines that match a pattern, at most `last`.
    pub fn find(&self, pattern: &Pattern, last: usize) -> Page {
        last_page(self.lines_from(Index::FIRST).filter(|line| pattern.matches(&line.message)), last)
    }

    fn lines_from(&self, from: Index) -> impl DoubleEndedIterator<Item = Line> {
        let start = self.lines.partition_point(|(index, lines)| index.number() + lines.count() <= from.number());
        let places = self.lines[start..].iter().flat_map(|(index, lines)| placed(*index, lines));
        places.filter(move |(index, _)| from <= *index).filter_map(|(index, say)| line(Some(index), &say))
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

    /// Returns the messages from an index on, and then the unconfirmed ones.
    pub fn from(self, from: Index, most: usize) -> Page {
        let lines = self.confirmed.lines_from(from).chain(self.unconfirmed);
        first_page(lines.filter(|line| self.filter.accepts(&line.message.text)), most)
    }

    /// Returns the last messages before an index, or else the last of all, unconfirmed ones included.
    pub fn last(mut self, before: Option<Index>, most: usize) -> Page {
        if let Some(before) = before {
            self.confirmed = self.confirmed.before(before);
            self.unconfirmed.clear();
        }
        let lines = self.confirmed.lines_from(Index::FIRST).chain(self.unconfirmed);
        last_page(lines.filter(|line| self.filter.accepts(&line.message.text)), most)
    }
}

fn first_page(mut lines: impl Iterator<Item = Line>, most: usize) -> Page {
    Page { lines: lines.by_ref().take(most).collect(), more: lines.next().is_some() }
}

fn last_page(lines: impl DoubleEndedIterator<Item = Line>, most: usize) -> Page {
    let mut page = first_page(lines.rev(), most);
    page.lines.reverse();
    page
}

/// Returns the lines of a batch with their places. The first one stands at `first`.
fn placed(first: Index, lines: &Batch) -> impl DoubleEndedIterator<Item = (Index, Say)> + use<> {
    let placed: Vec<_> = (first.number()..).filter_map(Index::new).zip(lines.lines()).collect();
    placed.into_iter()
}

fn line(index: Option<Index>, say: &Say) -> Option<Line> {
    Some(Line { index, message: message_of(say, false)? })
}

/// Returns the message in an entry, if it is a line.
pub(super) fn message_of(say: &Say, earlier: bool) -> Option<event::Message> {
    match Body::read(say) {
        Some((from_id, Body::Line(line))) if text::check(&line.text).is_ok() => Some(event::Message {
            id: say.id,
            from: line.name,
            from_id,
            text: line.text,
            sent_at: line.sent_at,
            earlier,
        }),
        _ => None,
    }
}
