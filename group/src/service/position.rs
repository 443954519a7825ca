//! The place in the log that replicated state has reached, and how it goes on from there.

use history::{Entries, Entry, Index, Lineage, Log, Regime, RunningHash};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::body::own_entry;
use crate::event;

/// The entries that a state has applied: all up to an index of one history. The default is the start of any.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Position {
    index: u64,
    hash: RunningHash,
    regime: Option<Regime<PeerId>>,
}

/// What follows a [`Position`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Next {
    /// These entries.
    Entries(Excerpt),
    /// Entries that only the disk may have. Give them to [`Excerpt::fill`].
    Stored(Excerpt),
    /// Nothing: the position belongs to a history that gave way, and the state must be built again.
    Diverged,
}

/// Confirmed entries in a row.
#[derive(Clone, Debug)]
pub struct Excerpt {
    after: u64,
    /// The last index that it may have.
    limit: u64,
    entries: Entries<PeerId>,
    lineage: Lineage<PeerId>,
}

impl Excerpt {
    /// Takes the disk's entries after the position. Returns `None` if there are none, which is a gap.
    pub fn fill(self, mut entries: Entries<PeerId>) -> Option<Self> {
        entries.truncate(self.limit - self.after);
        (!entries.is_empty()).then_some(Self { entries, ..self })
    }

    /// Returns roughly how many bytes the entries take.
    pub fn bytes(&self) -> usize {
        self.entries.weight()
    }
}

impl Position {
    /// Returns the index of the last entry, or 0 at the start.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Returns the running hash over all entries so far.
    pub fn hash(&self) -> RunningHash {
        self.hash
    }

    /// Returns what follows in a log, or `None` while it has confirmed nothing more.
    pub fn next(&self, log: &Log<PeerId>) -> Option<Next> {
        if self.has_diverged(log) {
            return Some(Next::Diverged);
        }
        let excerpt = |limit, entries| Excerpt { after: self.index, limit, entries, lineage: log.lineage().clone() };
        (self.index < log.decided()).then(|| match log.decided_after(self.index) {
            Some(entries) => Next::Entries(excerpt(log.decided(), entries)),
            None => Next::Stored(excerpt(log.first_in_memory() - 1, Entries::default())),
        })
    }

    /// Returns true if a log is known not to lead through this position.
    pub fn has_diverged(&self, log: &Log<PeerId>) -> bool {
        let (Some(mine), Some(theirs)) = (self.regime, log.lineage().at(self.index)) else { return false };
        // A log that is behind may still come to the takeover that this position has seen.
        let may_follow = log.decided() < self.index && theirs.number < mine.number;
        mine != theirs && !may_follow || log.hash_at(self.index).is_some_and(|hash| hash != self.hash)
    }

    /// Moves past an excerpt, and passes the application's entries in it to `apply`.
    ///
    /// # Panics
    ///
    /// If the excerpt does not follow this position.
    pub fn advance(&mut self, excerpt: &Excerpt, mut apply: impl FnMut(&event::Entry)) {
        assert_eq!(excerpt.after, self.index, "replicated state must apply every entry once");
        for (index, entry) in (self.index + 1..).filter_map(Index::new).zip(excerpt.entries.iter()) {
            (self.index, self.hash) = (index.number(), self.hash.then(&entry));
            if let Entry::Line(say) = &*entry {
                own_entry(index, say).iter().for_each(&mut apply);
            }
        }
        self.regime = excerpt.lineage.at(self.index);
    }
}
