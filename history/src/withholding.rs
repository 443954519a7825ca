//! Keeps a service's writes in the history in which they were made.
//!
//! Chat can be confirmed again after a merge, but a write that is replayed would overwrite later ones. So with fixed
//! voters, every write in a pool belongs to the history of that member's log. Two rules keep it so:
//!
//! 1. Writes pass only between members that are known to be in the same history. Members of other histories get
//!    [placeholders](crate::placeholder).
//! 2. A member whose log changes its history replaces all writes that it holds by placeholders.
//!
//! A takeover inherits what its leader has proposed by the time that the fork is decided. Those writes may have been
//! acknowledged, and they precede every write of the new history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tracing::warn;

use crate::placeholder::WriteFilter;
use crate::{Batch, HistoryId, Log, MessageId, Peer};

/// How long after a change of history the withheld writes are counted. By then the log shows which it has inherited.
const COUNT_AFTER: Duration = Duration::from_secs(2);

/// The most own writes whose fate is remembered. That is more than a session can have in the pool.
const MAX_FATES: usize = 16_384;

/// What a peer may get of this member's writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// It is in the same history.
    Writes,
    /// It is in another history.
    Placeholders,
    /// The history of either is not known yet, or the two have diverged.
    Nothing,
}

/// What has become of an own write that the log has passed without confirming it here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// This history will never confirm it.
    Skipped,
    /// A snapshot covers it, which does not say whether this history has skipped or inherited it.
    Unknown,
}

/// The history to which a member's writes belong, and its record of those that it has given up.
#[derive(Clone, Debug)]
pub struct Withholding<P> {
    pub(crate) filter: WriteFilter,
    /// `None` until a blank member has reached its leader's history. It passes through that history's ancestors.
    home: Option<HistoryId<P>>,
    changes: u64,
    /// The writes that were given up and are not counted yet.
    given_up: BTreeSet<MessageId>,
    count_at: Option<Instant>,
    count: usize,
    fates: BTreeMap<MessageId, Fate>,
}

/// A change of the history to which the writes belong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Move {
    /// The member has its first history.
    Arrived,
    /// It has left one for another.
    Left,
}

impl<P: Peer> Withholding<P> {
    pub(crate) fn new(log: &Log<P>) -> Self {
        Self {
            filter: WriteFilter(|_| true),
            home: log.history_id(),
            changes: 0,
            given_up: BTreeSet::new(),
            count_at: None,
            count: 0,
            fates: BTreeMap::new(),
        }
    }

    /// Follows the log into its present history. Call it before handling the log's events.
    pub(crate) fn follow(&mut self, log: &Log<P>, now: Instant) -> Option<Move> {
        let is_with = |leader| leader == log.me() || history_of(leader, log) == log.history_id();
        if self.home == log.history_id() || self.home.is_none() && !log.leader().is_some_and(is_with) {
            return None;
        }
        let former = std::mem::replace(&mut self.home, log.history_id());
        log.fixed_voters()?;
        if former.is_none() {
            return Some(Move::Arrived);
        }
        self.changes += 1;
        self.count_at = Some(now + COUNT_AFTER);
        Some(Move::Left)
    }

    /// Returns records of the history that was left, with placeholders for their writes.
    pub(crate) fn give_up(&mut self, records: &Batch) -> Vec<Batch> {
        let writes = records.ids().zip(records.bodies()).filter(|(_, body)| self.filter.is_write(body));
        if self.count_at.is_some() {
            self.given_up.extend(writes.map(|(id, _)| id));
        }
        self.filter.withhold(records)
    }

    pub(crate) fn note_confirmed(&mut self, records: &Batch) {
        if !self.given_up.is_empty() {
            records.ids().for_each(|id| _ = self.given_up.remove(&id));
        }
    }

    pub(crate) fn note_fate(&mut self, id: MessageId, fate: Fate) {
        self.fates.insert(id, fate);
        if self.fates.len() > MAX_FATES {
            self.fates.pop_first();
        }
    }

    /// Counts and logs the writes that were given up, if that is due. The log must have caught up.
    pub(crate) fn report(&mut self, now: Instant) {
        if self.count_at.take_if(|due| *due <= now).is_some() && !self.given_up.is_empty() {
            let writes = std::mem::take(&mut self.given_up).len();
            self.count += writes;
            warn!(writes, "withheld writes that belong to a history which the group has left");
        }
    }

    /// Returns what a peer may get. Its own writes are accepted only if it may get these.
    pub fn sharing(&self, peer: P, log: &Log<P>) -> Sharing {
        if log.fixed_voters().is_none() {
            return Sharing::Writes;
        }
        match self.home.zip(history_of(peer, log)) {
            Some((ours, theirs)) if ours != theirs => Sharing::Placeholders,
            Some(_) if log.diverged().all(|diverged| diverged != peer) => Sharing::Writes,
            _ => Sharing::Nothing,
        }
    }

    /// Returns true if the pool may take these records from a peer.
    pub(crate) fn admits(&self, from: P, records: &Batch, log: &Log<P>) -> bool {
        if log.diverged().any(|peer| peer == from) {
            return records.bodies().all(self.filter.0);
        }
        !self.filter.has_writes(records) || self.sharing(from, log) == Sharing::Writes
    }

    /// Returns the filter that tells the writes.
    pub fn filter(&self) -> WriteFilter {
        self.filter
    }

    /// Returns how often this run has left a history.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Returns the number of writes that this run has withheld, apart from those that were no longer in memory.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Returns the fate of an own write, if it was withheld and the log has passed it.
    pub fn fate(&self, id: MessageId) -> Option<Fate> {
        self.fates.get(&id).copied()
    }
}

fn history_of<P: Peer>(peer: P, log: &Log<P>) -> Option<HistoryId<P>> {
    log.log_status_of(peer)?.history_id()
}
