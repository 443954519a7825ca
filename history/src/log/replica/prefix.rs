//! The prefix: the entries of the log that this peer knows to be decided, and all that follows from them.
//!
//! A group may have decided a million entries, while host a keeps only those after index 990,000 in memory. That index
//! is the *base*. Host a must still be able to answer for the whole log, so the prefix keeps these results up to date:
//!
//! - The running hash over all entries. By comparing it, a and b see whether their logs agree.
//! - The latest configuration, which names the voters.
//! - The deduplication table, with the number of each author's next message. If Ana's message is in the log twice, it
//!   takes effect only once.
//! - The lineage of histories that the log has passed through: the one that founded the group, and then one for each
//!   time that some members took over without a quorum.
//!
//! Within a history the prefix only grows. It is cut back only when this peer gives up its history for another. The
//! results cannot be computed backwards, so they are also kept as of the base, from where they can be computed again.
//!
//! Indexes count from 1, so an index is also the length of the log up to it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::checkpoint::Checkpoint;
use super::lookahead::Lookahead;
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer, RunningHash};
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES};
use crate::log::lineage::Lineage;
use crate::log::message::{CatchUpBatch, Snapshot};
use crate::log::piece::Piece;
use crate::{DedupTable, Eraser, HistoryId};

/// The decided entries in memory, and a summary of those before them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Prefix<P> {
    /// The histories of this prefix, derived from its entries or from a snapshot of them.
    lineage: Lineage<P>,
    /// The index of the last entry that is not in memory.
    base: u64,
    /// The running hash at `base`.
    base_hash: RunningHash,
    /// The deduplication table at `base`.
    base_applied: DedupTable,
    /// The entries after `base`.
    entries: Entries<P>,
    /// The running hash at the end of each piece. One within a piece is computed when it is needed.
    checkpoints: VecDeque<Checkpoint>,
    /// The running hashes that were computed in advance, for entries that are not decided yet.
    pub(super) lookahead: Lookahead<P>,
    /// The last configuration at or before `base`, and all later ones, by index.
    configs: BTreeMap<u64, Config<P>>,
    /// The deduplication table after all entries.
    applied: DedupTable,
}

/// A decided configuration, and the index of its entry.
pub(crate) struct IndexedConfig<'a, P> {
    pub(crate) index: u64,
    pub(crate) config: &'a Config<P>,
}

impl<P: Peer> Prefix<P> {
    pub(crate) fn new() -> Self {
        Self {
            lineage: Lineage::default(),
            base: 0,
            base_hash: RunningHash::default(),
            base_applied: DedupTable::default(),
            entries: Entries::default(),
            checkpoints: VecDeque::new(),
            lookahead: Lookahead::new(),
            configs: BTreeMap::new(),
            applied: DedupTable::default(),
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

    /// Appends the next decided entries. Returns how many at the start of the piece do not take effect, for example
    /// because they are repeats. All the others do.
    pub(crate) fn push(&mut self, piece: Piece<P>) -> u64 {
        let index = self.decided() + 1;
        if let Piece::Other(entry) = &piece {
            if let Some(config) = entry.config() {
                self.configs.insert(index, config.clone());
            }
            if let Some(history_id) = entry.begins(index) {
                self.lineage.push(index, history_id);
            }
        }
        let hash = self.lookahead.take(self.hash(), &piece, self.decided() + piece.count());
        let repeated = self.applied.fold(&piece, index);
        self.entries.push(piece);
        self.checkpoints.push_back(Checkpoint { index: self.decided(), hash });
        repeated
    }

    /// Rolls back the entries after the index `len`, which is not below the base, and returns them.
    pub(crate) fn cut(&mut self, len: u64) -> Entries<P> {
        // The cut may fall within a piece, whose remainder then needs a checkpoint of its own.
        let last_hash = self.hash_at(len);
        let cut = self.entries.split_off(len.saturating_sub(self.base));
        self.checkpoints.retain(|checkpoint| checkpoint.index < len);
        if self.base < len
            && let Some(hash) = last_hash
        {
            self.checkpoints.push_back(Checkpoint { index: len, hash });
        }
        self.lookahead.clear();
        self.lineage.cut(len);
        self.configs.split_off(&(len + 1));
        // The table cannot undo an entry, so it is built again from the base.
        self.applied = self.base_applied.clone();
        for (index, piece) in self.entries.indexed(self.base) {
            self.applied.fold(piece, index);
        }
        cut
    }

    /// Drops the pieces from memory that end at or before the index `up_to`. They stay decided. The caller makes sure
    /// that a snapshot covers them.
    pub(crate) fn trim(&mut self, up_to: u64) {
        // This is called after every input, and usually there is nothing to drop.
        if up_to <= self.base {
            return;
        }
        let leaving = self.entries.last_cut(up_to - self.base);
        if leaving == 0 {
            return;
        }
        let base = self.base + leaving;
        let Some(hash) = self.hash_at(base) else { return };
        while let Some(piece) = self.entries.pop_front(base - self.base) {
            self.base_applied.fold(&piece, self.base + 1);
            self.base += piece.count();
        }
        self.base_hash = hash;
        let passed = self.checkpoints.partition_point(|checkpoint| checkpoint.index <= base);
        self.checkpoints.drain(..passed);
        // The configuration in force at the base stays, because it names the voters until a later one does.
        if let Some(in_force) = self.config_at(self.base) {
            self.configs = self.configs.split_off(&in_force.index);
        }
    }

    /// Replaces the records that must be erased by tombstones. All hashes stay as they are.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser) {
        let mut erased = Vec::new();
        for (index, piece) in self.indexed() {
            if let Some(batches) =
                piece.records().and_then(|records| records.erased(eraser, || self.hash_at(index - 1)))
            {
                erased.push((index, batches));
            }
        }
        for (index, batches) in erased {
            self.entries.replace(index - 1 - self.base, batches);
        }
    }

    pub(crate) fn base(&self) -> u64 {
        self.base
    }

    /// Returns the least base that leaves no more than this weight in memory.
    pub(crate) fn base_for(&self, weight: usize) -> u64 {
        let mut remaining = self.entries.weight();
        for (index, piece) in self.indexed() {
            if remaining <= weight {
                return index - 1;
            }
            remaining -= piece.weight();
        }
        self.decided()
    }

    /// Returns the history of the last decided entry.
    pub(crate) fn history_id(&self) -> Option<HistoryId<P>> {
        self.lineage.history_id()
    }

    pub(crate) fn lineage(&self) -> &Lineage<P> {
        &self.lineage
    }

    /// Returns the number of decided entries, including those that have left memory.
    pub(crate) fn decided(&self) -> u64 {
        self.base + self.entries.len()
    }

    /// Returns the running hash of all decided entries.
    pub(crate) fn hash(&self) -> RunningHash {
        self.checkpoints.back().map_or(self.base_hash, |checkpoint| checkpoint.hash)
    }

    /// Returns the running hash of the first `len` entries, unless that index is before the base or not decided.
    pub(crate) fn hash_at(&self, len: u64) -> Option<RunningHash> {
        if len < self.base || self.decided() < len {
            return None;
        }
        if len == self.decided() {
            return Some(self.hash());
        }
        let known = self.last_checkpoint_by(len);
        Some(self.between(known.index, len).fold(known.hash, |hash, piece| piece.hash_after(hash)))
    }

    /// Returns the last known hash at or before an index that is not below the base.
    fn last_checkpoint_by(&self, index: u64) -> Checkpoint {
        let count = self.checkpoints.partition_point(|checkpoint| checkpoint.index <= index);
        let last = count.checked_sub(1).and_then(|position| self.checkpoints.get(position));
        last.copied().unwrap_or(Checkpoint { index: self.base, hash: self.base_hash })
    }

    /// Returns the entry at an index, counted from 1, if it is in memory.
    pub(crate) fn get(&self, index: u64) -> Option<Arc<Entry<P>>> {
        self.entries.get(index.checked_sub(self.base + 1)?)
    }

    /// Returns a catch-up batch of as many entries after `from` as fit one message, or `None` if nothing is decided.
    pub(crate) fn batch(&self, from: u64) -> Option<CatchUpBatch<P>> {
        let hash = self.hash_at(from);
        let entries = within_message(self.after(from));
        Some(CatchUpBatch { history_id: self.history_id()?, from, hash, entries, decided: self.decided() })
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

    /// Returns the deduplication table after all entries.
    pub(crate) fn applied(&self) -> &DedupTable {
        &self.applied
    }

    /// Returns the configuration in force.
    pub(crate) fn config(&self) -> Option<&Config<P>> {
        self.configs.last_key_value().map(|(_, config)| config)
    }

    /// Returns the configuration in force, along with its index.
    pub(crate) fn indexed_config(&self) -> Option<IndexedConfig<'_, P>> {
        self.configs.last_key_value().map(|(&index, config)| IndexedConfig { index, config })
    }

    /// Returns a snapshot, from which another peer can continue this prefix without its entries. The caller adds the
    /// application's state. Returns `None` if nothing is decided.
    pub(crate) fn snapshot(&self) -> Option<Snapshot<P>> {
        let IndexedConfig { index: config_index, config } = self.indexed_config()?;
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
    pub(crate) fn config_at(&self, index: u64) -> Option<IndexedConfig<'_, P>> {
        self.configs.range(..=index).next_back().map(|(&index, config)| IndexedConfig { index, config })
    }

    /// Returns the index of the last configuration, or 0 if there is none.
    pub(crate) fn config_index(&self) -> u64 {
        self.configs.last_key_value().map_or(0, |(at, _)| *at)
    }
}

/// Returns as many of the pieces as fit one message, but at least the first.
pub(crate) fn within_message<P>(pieces: impl Iterator<Item = Piece<P>>) -> Entries<P> {
    within(MAX_MESSAGE_BYTES, pieces)
}

/// Returns the first pieces, up to a weight and to the number of entries that a message may have.
pub(crate) fn within<P>(weight: usize, pieces: impl Iterator<Item = Piece<P>>) -> Entries<P> {
    let mut entries = Entries::default();
    for piece in pieces {
        let is_full =
            entries.weight() + piece.weight() > weight || entries.len() + piece.count() > MAX_MESSAGE_ENTRIES as u64;
        // The first piece is taken in any case, or one that is too heavy would never be sent.
        if is_full && !entries.is_empty() {
            break;
        }
        entries.push(piece);
    }
    entries
}
