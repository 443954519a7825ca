//! A few entries in a row, as they are decided, sent and kept.
//!
//! If a program says a thousand chat messages in a row, each is an entry with its own index. But they share one
//! [`Batch`], and the log can store, send and decide them as one [`Piece`] without taking it apart.

use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::entry::{Config, Entry, Peer, RunningHash};
use super::limits::ENTRY_OVERHEAD;
use crate::{Batch, Index};

/// A few entries in a row: records of one [`Batch`], or a single entry of another kind.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Piece<P> {
    /// Records. Each is an entry with an index of its own.
    Records(Batch),
    /// An entry that is no record.
    Other(Arc<Entry<P>>),
}

impl<P> From<Arc<Entry<P>>> for Piece<P> {
    fn from(entry: Arc<Entry<P>>) -> Self {
        match &*entry {
            Entry::Record(record) => Self::Records(record.clone().into()),
            _ => Self::Other(entry),
        }
    }
}

impl<P> From<Entry<P>> for Piece<P> {
    fn from(entry: Entry<P>) -> Self {
        match entry {
            Entry::Record(record) => Self::Records(record.into()),
            entry => Self::Other(Arc::new(entry)),
        }
    }
}

impl<P> Piece<P> {
    /// Returns the single entries.
    pub fn entries(&self) -> impl Iterator<Item = Arc<Entry<P>>> {
        let other = if let Self::Other(entry) = self { Some(Arc::clone(entry)) } else { None };
        let records = self.records().into_iter().flat_map(Batch::records);
        records.map(|record| Arc::new(Entry::Record(record))).chain(other)
    }

    /// Returns the records, if they are any.
    pub fn records(&self) -> Option<&Batch> {
        if let Self::Records(records) = self { Some(records) } else { None }
    }

    /// Returns the single entries, each with its index. The first one stands at `first`.
    pub fn indexed_entries(&self, first: Index) -> impl Iterator<Item = (Index, Arc<Entry<P>>)> {
        (first.number()..).filter_map(Index::new).zip(self.entries())
    }

    /// Returns the number of entries, at least 1.
    pub fn count(&self) -> u64 {
        match self {
            Self::Records(records) => records.count(),
            Self::Other(_) => 1,
        }
    }

    /// Returns some of the entries, counted from 0, or `None` if there are none in this range.
    pub fn slice(&self, range: Range<u64>) -> Option<Self> {
        match self {
            Self::Records(records) => records.slice(range).map(Self::Records),
            Self::Other(entry) => range.contains(&0).then(|| Self::Other(Arc::clone(entry))),
        }
    }

    /// Returns roughly how many bytes the entries take in memory or in a message, for use in bounds.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Self::Records(records) => ENTRY_OVERHEAD + records.weight(),
            Self::Other(entry) => entry.weight(),
        }
    }

    pub(crate) fn config(&self) -> Option<&Config<P>> {
        match self {
            Self::Other(entry) => entry.config(),
            Self::Records(_) => None,
        }
    }

    /// Returns the piece in its only honest form: no record is an entry of another kind.
    pub(crate) fn normal(self) -> Self {
        if let Self::Other(entry) = self { entry.into() } else { self }
    }
}

impl<P: Peer> Piece<P> {
    /// Returns the digest after the entries, from the one before them.
    pub(crate) fn hash_after(&self, before: RunningHash) -> RunningHash {
        match self {
            Self::Records(records) => {
                let mut bytes = Vec::with_capacity(self.weight().min(1024));
                records.borrowed().fold(before, |hash, record| hash.then_record(&record, &mut bytes))
            }
            Self::Other(entry) => before.then(entry),
        }
    }

    /// Returns true if a history begins with the entry at `index`: see [`Entry::begins`].
    pub(crate) fn begins(&self, index: u64) -> bool {
        matches!(self, Self::Other(entry) if entry.begins(index).is_some())
    }

    /// Returns true if an honest log could have the entries from `index` on.
    pub(crate) fn is_sound(&self, index: u64) -> bool {
        match self {
            Self::Records(_) => index > 1,
            Self::Other(entry) => entry.is_sound(index),
        }
    }
}
