//! A history switch: finds the last index that two logs have in common, and gathers the other log from there. A peer
//! completes this search before it rolls anything back.

use crate::Regime;
use crate::log::entries::Entries;
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_SYNC_BYTES;
use crate::log::message::{Lesson, Snapshot};
use crate::log::replica::histories::Replacement;
use crate::log::replica::prefix::Prefix;

/// The state of a change to another history. The search halves a range of indexes until both logs have the same hash at
/// one. It then gathers the other log's entries after that index. While they equal those here, the common index moves
/// on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct HistorySwitch<P> {
    /// The history to give up.
    left: Option<Regime<P>>,
    /// The history to adopt.
    regime: Regime<P>,
    /// The peer to ask.
    peer: P,
    /// The last index here that both logs can have in common, according to their lineages.
    shared: u64,
    search: Option<Search>,
    /// A snapshot of the other log at `same`, if this log is not known to be the same up to there.
    start: Option<Box<Snapshot<P>>>,
    /// The last common index, once the search has found it, or the index of `start`.
    same: u64,
    /// The other log's entries after `same`.
    gathered: Entries<P>,
    /// The running hash after `gathered`.
    hash: RunningHash,
    /// True if the other history has begun by the end of `gathered`.
    has_begun: bool,
    is_ready: bool,
}

/// The range of indexes that may contain the last common one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Search {
    /// The first index whose hash this log has in memory.
    least: u64,
    most: u64,
    /// The index to ask for. The first is `most`, in the hope that all of this log is common.
    at: u64,
}

impl<P: Peer> HistorySwitch<P> {
    /// Starts the search for a log that may have its first `shared` indexes in common with the other.
    pub(crate) fn new(regime: Regime<P>, peer: P, shared: u64, prefix: &Prefix<P>) -> Self {
        let least = prefix.base();
        let most = shared.min(prefix.decided());
        let search = (least <= most).then_some(Search { least, most, at: most });
        let gathered = Entries::default();
        let hash = RunningHash::default();
        Self {
            left: prefix.regime(),
            regime,
            peer,
            shared: most,
            search,
            start: None,
            same: 0,
            gathered,
            hash,
            has_begun: false,
            is_ready: false,
        }
    }

    /// Returns the history to give up, in which the search began.
    pub(crate) fn left(&self) -> Option<Regime<P>> {
        self.left
    }

    /// Returns the history to adopt.
    pub(crate) fn regime(&self) -> Regime<P> {
        self.regime
    }

    /// Returns the peer to ask.
    pub(crate) fn peer(&self) -> P {
        self.peer
    }

    /// Takes a snapshot in place of the other log's beginning, if the peer no longer has those entries.
    pub(crate) fn take_start(&mut self, snapshot: Snapshot<P>, prefix: &Prefix<P>) {
        let is_same = prefix.hash_at(snapshot.index) == Some(snapshot.hash);
        self.search = None;
        self.same = snapshot.index;
        self.hash = snapshot.hash;
        self.gathered = Entries::default();
        self.has_begun = snapshot.lineage.regime() == Some(self.regime);
        self.start = (!is_same).then(|| Box::new(snapshot));
    }

    /// Returns the next question: the index after which to send entries, and the running hash that belongs there.
    pub(crate) fn next(&self, prefix: &Prefix<P>) -> (u64, RunningHash) {
        match self.search {
            Some(Search { at, .. }) => (at, prefix.hash_at(at).unwrap_or_default()),
            None => (self.same + self.gathered.len(), self.hash),
        }
    }

    /// Takes an answer. Returns true if it helped: unless the search [is ready](Self::is_ready), another question
    /// follows.
    pub(crate) fn take(&mut self, batch: Lesson<P>, prefix: &Prefix<P>) -> bool {
        let Lesson { from, hash, .. } = batch;
        let Some(Search { at, .. }) = self.search else {
            let is_next = from == self.next(prefix).0;
            let brings_some = !batch.entries.is_empty();
            if is_next && (brings_some || from >= batch.decided) {
                self.gather(batch, prefix);
            }
            // Without progress, the same question would only bring the same answer.
            return is_next && (brings_some || self.is_ready);
        };
        match (hash, prefix.hash_at(from)) {
            _ if from > at => return false,
            (Some(theirs), Some(mine)) if theirs == mine => {
                // The peer may not know yet that later indexes are decided. Up to `shared` they belong to a history of
                // both logs.
                let same = if at == self.shared && from == batch.decided { at } else { from };
                self.search = None;
                self.same = same;
                self.hash = prefix.hash_at(same).unwrap_or(mine);
                self.gather(batch, prefix);
            }
            (Some(_), Some(_)) => self.narrow(from),
            // The entries come from the other's store, which has no hashes. The lineages show that both logs are the
            // same up to `shared`.
            (None, Some(mine)) if from == self.shared => {
                self.search = None;
                self.same = from;
                self.hash = mine;
                self.gather(batch, prefix);
            }
            // One of the two logs has no hash for this index in memory, so this peer reads the other from its start.
            _ => self.search = None,
        }
        true
    }

    /// Narrows the search to the indexes before `differ`, since both logs differ from there on.
    fn narrow(&mut self, differ: u64) {
        self.search = self.search.and_then(|Search { least, .. }| {
            let most = differ.checked_sub(1).filter(|most| least <= *most)?;
            Some(Search { least, most, at: least + (most - least) / 2 })
        });
    }

    fn gather(&mut self, batch: Lesson<P>, prefix: &Prefix<P>) {
        let mut mine = None;
        for entry in batch.entries.iter() {
            let index = self.same + self.gathered.len() + 1;
            self.hash = self.hash.then(&entry);
            self.has_begun |= entry.begins(index) == Some(self.regime);
            self.gathered.push(entry.into());
            mine = match mine {
                Some(before) => prefix.get(index).map(|entry| RunningHash::then(&before, &entry)),
                None => prefix.hash_at(index),
            };
            if mine == Some(self.hash) {
                self.same = index;
                self.start = None;
                self.gathered = Entries::default();
            }
        }
        let end = self.same + self.gathered.len();
        // A member of a takeover may return to the history that it left, which began in the common part.
        self.has_begun |= self.start.is_none() && prefix.lineage().at(self.same) == Some(self.regime);
        // This log gives up no entry before its replacement reaches into the other history.
        let only_extends = self.start.is_none() && self.same == prefix.decided();
        let is_enough = end >= batch.decided || self.gathered.weight() >= MAX_SYNC_BYTES;
        self.is_ready = is_enough && (self.has_begun || only_extends);
    }

    /// Returns true once all entries are here, or so many that the rest may follow later.
    pub(crate) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns the log to take over.
    pub(crate) fn finish(self) -> Replacement<P> {
        Replacement { start: self.start, common: self.same, entries: self.gathered.iter().collect() }
    }
}

#[cfg(test)]
mod tests;
