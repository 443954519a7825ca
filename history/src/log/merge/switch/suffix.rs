//! The part of another history's log that will replace the end of the own log.
//!
//! When two histories meet, the members of the losing one roll back to the last common index, and take the winner's
//! entries. If this log is `C a b c d` and the other `C a b T e f`, the anchor is index 3, and the suffix is `T e f`.
//! It arrives in several answers, and is gathered here first, so that the replica can make the whole change in one
//! transaction.

use super::Request;
use crate::HistoryId;
use crate::log::entries::Entries;
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_MESSAGE_BYTES;
use crate::log::message::Snapshot;
use crate::log::replica::histories::{Anchor, Replacement};
use crate::log::replica::prefix::Prefix;

/// The other log's entries after an anchor, as far as they have arrived.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Suffix<P> {
    anchor: Anchor<P>,
    entries: Entries<P>,
    /// The other log's running hash after `entries`.
    hash: RunningHash,
    /// True if the history to adopt has begun by the end of `entries`.
    reaches_target: bool,
}

impl<P: Peer> Suffix<P> {
    /// Begins at index 0, which all logs have in common.
    pub(super) fn from_start() -> Self {
        Self::after(0, RunningHash::default())
    }

    /// Begins at an index where both logs have the running hash `hash`.
    pub(super) fn after(common: u64, hash: RunningHash) -> Self {
        Self { anchor: Anchor::Common(common), entries: Entries::default(), hash, reaches_target: false }
    }

    /// Begins at a snapshot of the other log, which may be older than its history `target`.
    pub(super) fn after_snapshot(snapshot: Snapshot<P>, target: HistoryId<P>, prefix: &Prefix<P>) -> Self {
        let hash = snapshot.hash;
        let reaches_target = snapshot.lineage.history_id() == Some(target);
        let anchor = if prefix.hash_at(snapshot.index) == Some(hash) {
            // Installing the snapshot would only discard the same entries that it covers.
            Anchor::Common(snapshot.index)
        } else {
            Anchor::Snapshot(Box::new(snapshot))
        };
        Self { anchor, entries: Entries::default(), hash, reaches_target }
    }

    /// Appends the other log's next entries. The anchor moves up to the last of them that the own log shares.
    pub(super) fn extend(&mut self, entries: &Entries<P>, target: HistoryId<P>, prefix: &Prefix<P>) {
        let mut own_hash: Option<RunningHash> = None;
        for entry in entries.iter() {
            let index = self.end() + 1;
            self.hash = self.hash.then(&entry);
            self.reaches_target |= entry.begins(index) == Some(target);
            self.entries.push(entry.into());
            // `hash_at` hashes a batch from its start, so calling it for each entry would take quadratic time.
            own_hash = match own_hash {
                Some(before) => prefix.get(index).map(|own| before.then(&own)),
                None => prefix.hash_at(index),
            };
            if own_hash == Some(self.hash) {
                // A running hash covers all earlier entries too, including those behind a snapshot.
                self.anchor = Anchor::Common(index);
                self.entries = Entries::default();
            }
        }
        // A member of a takeover may return to the history that it left, which began in the common part.
        if let Anchor::Common(common) = self.anchor {
            self.reaches_target |= prefix.lineage().at(common) == Some(target);
        }
    }

    /// Returns true if this is enough to switch with. The other log has `their_decided` entries.
    pub(super) fn suffices(&self, their_decided: u64, prefix: &Prefix<P>) -> bool {
        // Ordinary catch-up brings the rest of a long log. It can choose its source, and shows messages as they come.
        let is_long_enough = self.end() >= their_decided || self.entries.weight() >= MAX_MESSAGE_BYTES;
        // Invariant 2: a prefix may shrink only as it changes its history. Rolling back for a suffix that ends before
        // the target begins could leave it shorter, and in the same history.
        let drops_nothing = self.anchor == Anchor::Common(prefix.decided());
        is_long_enough && (self.reaches_target || drops_nothing)
    }

    /// Returns true if the own log has been trimmed past the common index. Index 0 needs nothing of the own log.
    pub(super) fn has_lost_anchor(&self, prefix: &Prefix<P>) -> bool {
        matches!(self.anchor, Anchor::Common(common) if 0 < common && common < prefix.base())
    }

    /// Returns the index up to which the other log is known.
    pub(super) fn end(&self) -> u64 {
        self.anchor.index() + self.entries.len()
    }

    pub(super) fn request(&self) -> Request {
        Request { from: self.end(), hash: self.hash }
    }

    pub(super) fn to_replacement(&self) -> Replacement<P> {
        // Collecting joins the single messages into batches again.
        Replacement { anchor: self.anchor.clone(), entries: self.entries.iter().collect() }
    }
}
