//! The decided prefix of the log. It only grows, unless the peer switches histories.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::lookahead::Lookahead;
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer, RunningHash};
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES};
use crate::log::lineage::Lineage;
use crate::log::message::{Lesson, Snapshot};
use crate::log::piece::Piece;
use crate::{Applied, Regime};

/// The decided entries in memory, and a summary of those before them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Prefix<P> {
    /// The regimes of this prefix, derived from its entries or from a snapshot of them.
    lineage: Lineage<P>,
    base: u64,
    base_hash: RunningHash,
    /// The exactly-once table at `base`.
    base_applied: Applied,
    /// The entries after `base`.
    entries: Entries<P>,
    /// The running hash at the end of each piece, and its index. The prefix works out those between.
    hashes: VecDeque<(u64, RunningHash)>,
    pub(super) lookahead: Lookahead<P>,
    /// The last configuration at or before `base`, and all later ones.
    configs: BTreeMap<u64, Config<P>>,
    /// The exactly-once table after all entries.
    applied: Applied,
}

impl<P: Peer> Prefix<P> {
    pub(crate) fn new() -> Self {
        Self {
            lineage: Lineage::default(),
            base: 0,
            base_hash: RunningHash::default(),
            base_applied: Applied::default(),
            entries: Entries::default(),
            hashes: VecDeque::new(),
            lookahead: Lookahead::new(),
            configs: BTreeMap::new(),
            applied: Applied::default(),
        }
    }

    /// Creates a prefix that begins after a snapshot and has no entries yet.
    pub(crate) fn from_snapshot(snapshot: &Snapshot<P>) -> Self {
        Self {
            lineage: snapshot.lineage.clone(),
            base: snapshot.index,
            base_hash: snapshot.hash,
            base_applied: snapshot.applied.clone(),
            configs: BTreeMap::from([(snapshot.config_index, snapshot.config.clone())]),
            applied: snapshot.applied.clone(),
            ..Self::new()
        }
    }

    /// Appends the next entries. Returns the number of the first ones that the exactly-once table does not apply. It
    /// applies the others.
    pub(crate) fn push(&mut self, piece: Piece<P>) -> u64 {
        let index = self.decided() + 1;
        if let Piece::Other(entry) = &piece {
            if let Some(config) = entry.config() {
                self.configs.insert(index, config.clone());
            }
            if let Some(regime) = entry.begins(index) {
                self.lineage.push(index, regime);
            }
        }
        let hash = self.lookahead.take(self.hash(), &piece, self.decided() + piece.count());
        let repeated = self.applied.fold(&piece, index);
        self.entries.push(piece);
        self.hashes.push_back((self.decided(), hash));
        repeated
    }

    /// Removes the entries after `len`, which is not below the base, and returns them.
    pub(crate) fn cut(&mut self, len: u64) -> Entries<P> {
        let hash = self.hash_at(len);
        let cut = self.entries.split_off(len.saturating_sub(self.base));
        self.hashes.retain(|(index, _)| *index < len);
        self.hashes.extend(hash.filter(|_| self.base < len).map(|hash| (len, hash)));
        self.lookahead.clear();
        self.lineage.cut(len);
        self.configs.split_off(&(len + 1));
        self.applied = self.base_applied.clone();
        for (index, piece) in self.entries.indexed(self.base) {
            self.applied.fold(piece, index);
        }
        cut
    }

    /// Drops the entries up to `base` from memory. Lines that share a batch with later ones stay.
    pub(crate) fn trim(&mut self, base: u64) {
        if base <= self.base {
            return;
        }
        let leaving = self.entries.last_cut(base - self.base);
        let base = self.base + leaving;
        let Some(hash) = (leaving > 0).then(|| self.hash_at(base)).flatten() else {
            return;
        };
        while let Some(piece) = self.entries.pop_front(base - self.base) {
            self.base_applied.fold(&piece, self.base + 1);
            self.base += piece.count();
        }
        self.base_hash = hash;
        self.hashes.drain(..self.hashes.partition_point(|(index, _)| *index <= base));
        if let Some((last, _)) = self.config_at(self.base) {
            self.configs = self.configs.split_off(&last);
        }
    }

    pub(crate) fn base(&self) -> u64 {
        self.base
    }

    /// Returns the least base that leaves no more than this weight in memory.
    pub(crate) fn base_for(&self, weight: usize) -> u64 {
        let mut left = self.entries.weight();
        for (index, piece) in self.indexed() {
            if left <= weight {
                return index - 1;
            }
            left -= piece.weight();
        }
        self.decided()
    }

    /// Returns the history of the prefix.
    pub(crate) fn regime(&self) -> Option<Regime<P>> {
        self.lineage.regime()
    }

    pub(crate) fn lineage(&self) -> &Lineage<P> {
        &self.lineage
    }

    pub(crate) fn decided(&self) -> u64 {
        self.base + self.entries.len()
    }

    pub(crate) fn hash(&self) -> RunningHash {
        self.hashes.back().map_or(self.base_hash, |(_, hash)| *hash)
    }

    /// Returns the running hash at an index, if it is in memory.
    pub(crate) fn hash_at(&self, len: u64) -> Option<RunningHash> {
        if len < self.base || self.decided() < len {
            return None;
        }
        if len == self.decided() {
            return Some(self.hash());
        }
        let known = self.hashes.partition_point(|(index, _)| *index <= len);
        let known = known.checked_sub(1).and_then(|last| self.hashes.get(last)).copied();
        let (from, hash) = known.unwrap_or((self.base, self.base_hash));
        Some(self.between(from, len).fold(hash, |hash, piece| piece.hash_after(hash)))
    }

    /// Returns the entry at an index, counted from 1, if it is in memory.
    pub(crate) fn get(&self, index: u64) -> Option<Arc<Entry<P>>> {
        self.entries.get(index.checked_sub(self.base + 1)?)
    }

    /// Returns a message with the entries after `from`, as many as fit. Returns none if the prefix is empty.
    pub(crate) fn batch(&self, from: u64) -> Option<Lesson<P>> {
        let hash = self.hash_at(from);
        let entries = within_message(self.after(from));
        Some(Lesson { regime: self.regime()?, from, hash, entries, decided: self.decided() })
    }

    /// Returns the entries in memory, each piece with the index of its first entry.
    pub(crate) fn indexed(&self) -> impl DoubleEndedIterator<Item = (u64, &Piece<P>)> {
        self.entries.indexed(self.base)
    }

    /// Returns all entries after `from` that are in memory.
    pub(crate) fn after(&self, from: u64) -> impl Iterator<Item = Piece<P>> {
        self.between(from, u64::MAX)
    }

    /// Returns the entries after `from` up to `to` that are in memory.
    pub(crate) fn between(&self, from: u64, to: u64) -> impl Iterator<Item = Piece<P>> {
        self.entries.range(from.saturating_sub(self.base)..to.saturating_sub(self.base))
    }

    /// Returns the exactly-once table after all entries.
    pub(crate) fn applied(&self) -> &Applied {
        &self.applied
    }

    /// Returns the configuration in force, along with its index.
    pub(crate) fn config(&self) -> Option<(u64, &Config<P>)> {
        self.configs.last_key_value().map(|(at, config)| (*at, config))
    }

    /// Returns a snapshot of the whole prefix, without the application's state.
    pub(crate) fn snapshot(&self) -> Option<Snapshot<P>> {
        let (config_index, config) = self.config()?;
        Some(Snapshot {
            index: self.decided(),
            hash: self.hash(),
            lineage: self.lineage.clone(),
            config: config.clone(),
            config_index,
            applied: self.applied.clone(),
            state: Bytes::new(),
        })
    }

    /// Returns the configuration in force at an index, along with its own index.
    pub(crate) fn config_at(&self, index: u64) -> Option<(u64, &Config<P>)> {
        self.configs.range(..=index).next_back().map(|(at, config)| (*at, config))
    }

    /// Returns the index of the last configuration, or 0 if there is none.
    pub(crate) fn config_index(&self) -> u64 {
        self.configs.last_key_value().map_or(0, |(at, _)| *at)
    }
}

/// Returns as many of the entries as fit one message, but at least the first ones.
pub(crate) fn within_message<P>(pieces: impl Iterator<Item = Piece<P>>) -> Entries<P> {
    within(MAX_MESSAGE_BYTES, pieces)
}

/// Returns the first pieces, up to a weight. The very first always fits.
pub(crate) fn within<P>(weight: usize, pieces: impl Iterator<Item = Piece<P>>) -> Entries<P> {
    let mut entries = Entries::default();
    for piece in pieces {
        let is_full =
            entries.weight() + piece.weight() > weight || entries.len() + piece.count() > MAX_MESSAGE_ENTRIES as u64;
        if is_full && !entries.is_empty() {
            break;
        }
        entries.push(piece);
    }
    entries
}
