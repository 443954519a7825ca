//! Log compaction: taking and installing snapshots, and dropping the entries that they cover.

use bytes::Bytes;
use tracing::info;

use super::Replica;
use super::prefix::Prefix;
use super::snapshots::Snapshots;
use crate::log::effects::{Effects, Review};
use crate::log::limits::MAX_CACHED_BYTES;
use crate::log::{LogConfig, LogEvent, Peer, Snapshot};
use crate::{Ballot, Index};

impl<P: Peer> Replica<P> {
    /// Installs a snapshot that continues the decided entries. `leader_ballot` is the ballot of the elected leader.
    ///
    /// If the accepted log leads through the snapshot, its entries are decided and stay on disk: this peer may be one of
    /// the majority that has them. Otherwise the snapshot replaces the stored entries.
    pub(crate) fn install(
        &mut self,
        snapshot: Snapshot<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) {
        if self.acceptor.leads_to(&snapshot, self.prefix.hash()) {
            return self.decide_to(snapshot.index, effects);
        }
        if self.accepted_history().is_some_and(|accepted| Some(accepted) != snapshot.lineage.regime()) {
            self.acceptor.abandon_history(self.prefix.decided(), leader_ballot, effects);
        }
        self.installs += 1;
        self.prefix = Prefix::from_snapshot(&snapshot);
        self.acceptor.install(&snapshot, effects);
        self.acceptor.handle_compaction(snapshot.index, effects);
        self.skip_to(snapshot, effects);
    }

    pub(super) fn skip_to(&mut self, snapshot: Snapshot<P>, effects: &mut Effects<P>) {
        info!(index = snapshot.index, "installed a snapshot of the log");
        effects.review(Review::Preference);
        if let Some(index) = Index::new(snapshot.index) {
            effects.emit(LogEvent::Skipped { index, state: snapshot.state.clone() });
        }
        self.snapshots.replace(Some(snapshot));
    }

    /// Takes a snapshot if one is due, and drops the entries from memory that a snapshot covers, except the latest
    /// ones. `prepares` is true if this peer has promised its accepted log to itself, and needs it.
    pub(crate) fn review_snapshot(&mut self, config: &LogConfig, prepares: bool, effects: &mut Effects<P>) {
        // The next snapshot begins as soon as this one is on disk.
        let old = self.prefix.decided().saturating_sub(config.keep_entries as u64);
        let excess = if config.has_store { self.prefix.base_for(MAX_CACHED_BYTES) } else { 0 };
        let covered = self.snapshots.covers().min(old.max(excess).max(self.snapshots.expired));
        self.snapshots.review(&self.prefix, config, effects);
        // A peer without a vote may never be synced, so a log that it set aside long ago must not hold up the trimming.
        // That log and its ballot stay (invariant 2).
        let is_outdated = !self.acceptor.is_aligned()
            && !prepares
            && self.len() <= covered
            && self.accepted_history() == self.decided_history();
        // While the acceptor has undecided entries, the prefix must reach back to their fork.
        let needed = if is_outdated || self.acceptor.tail().is_empty() { u64::MAX } else { self.acceptor.tail_start() };
        self.prefix.trim(covered.min(needed));
        self.acceptor.handle_compaction(self.prefix.base(), effects);
    }

    /// Completes a snapshot with the application's state.
    pub(crate) fn keep_state(&mut self, index: Index, state: Bytes, effects: &mut Effects<P>) -> bool {
        self.snapshots.keep_state(index, state, effects)
    }

    pub(crate) fn snapshots_mut(&mut self) -> &mut Snapshots<P> {
        &mut self.snapshots
    }

    /// Notes that the snapshot at `index` is on disk.
    pub(crate) fn snapshot_written(&mut self, index: u64) {
        self.snapshots.written(index);
    }
}
