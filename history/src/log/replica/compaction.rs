//! Log compaction: drops old entries from memory, and lets a peer that lacks them skip ahead.
//!
//! A log grows for ever, and memory does not. So each peer takes snapshots of the entries that it knows to be decided.
//! Once host a has a snapshot at index 10,000 on disk, it may drop the entries up to there from memory. If b returns
//! with only 500, and nobody can send it the rest, it installs that snapshot in their place.
//!
//! Neither step may undo a vote. Beyond its decided prefix, a peer has a tail of entries that it has accepted under a
//! ballot, and the next leader relies on hearing of that log and its ballot. So if the prefix goes on without the tail,
//! the accepted log is only set aside. It is dropped only if the peer moves to another history. Comments cite the
//! [invariants of the log](crate::log#invariants) by number.

use bytes::Bytes;
use tracing::info;

use super::prefix::Prefix;
use super::snapshots::Snapshots;
use super::{Phase, Replica};
use crate::log::effects::{Effects, Review};
use crate::log::limits::MAX_CACHED_BYTES;
use crate::log::{LogConfig, LogEvent, Peer, Snapshot};
use crate::{Ballot, Index};

impl<P: Peer> Replica<P> {
    /// Installs a snapshot. The caller makes sure that it continues the decided entries. `leader_ballot` is the ballot
    /// of the elected leader, which is recorded if the snapshot takes this peer into another history.
    pub(crate) fn install(
        &mut self,
        snapshot: Snapshot<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) {
        // If this peer has accepted all the entries, it has only missed their decision. It may be one of the majority
        // that has them, and replacing them by the snapshot would leave them on too few disks.
        if self.acceptor.leads_to(&snapshot, self.prefix.hash()) {
            return self.decide_to(snapshot.index, effects);
        }
        // If a log of another history were merely set aside, it would hold all later entries in memory, and this peer
        // would try to continue it if it led.
        if self.accepted_history().is_some_and(|accepted| Some(accepted) != snapshot.lineage.history_id()) {
            self.acceptor.abandon_history(self.prefix.decided(), leader_ballot, effects);
        }
        self.installs += 1;
        let kept = self.shared_with(&snapshot);
        self.prefix = Prefix::from_snapshot(&snapshot);
        self.acceptor.install(&snapshot, kept, effects);
        self.acceptor.handle_compaction(snapshot.index, effects);
        self.skip_to(snapshot, effects);
    }

    /// Returns the index up to which the decided entries are among those that a snapshot summarises.
    pub(super) fn shared_with(&self, snapshot: &Snapshot<P>) -> u64 {
        let same_history = self.prefix.lineage().shared(&snapshot.lineage);
        same_history.min(snapshot.index).min(self.prefix.decided())
    }

    /// Tells the application that the log has skipped to a snapshot, and keeps that to pass on to other peers.
    pub(super) fn skip_to(&mut self, snapshot: Snapshot<P>, effects: &mut Effects<P>) {
        info!(index = snapshot.index, "installed a snapshot of the log");
        // The snapshot may bring other voters or another history, and so change which history the group prefers.
        effects.review(Review::Preference);
        if let Some(index) = Index::new(snapshot.index) {
            effects.emit(LogEvent::Skipped { index, state: snapshot.state.clone() });
        }
        self.snapshots.replace(Some(snapshot));
    }

    /// Takes a snapshot if one is due, and drops the entries from memory that are no longer needed there.
    pub(crate) fn review_snapshot(&mut self, config: &LogConfig, phase: Phase, effects: &mut Effects<P>) {
        // This must come first. A snapshot covers nothing until it is on disk, and on a slow disk the next one is due
        // as soon as the last is written. In the other order, no entry would ever leave memory there.
        let droppable = self.droppable(config);
        self.snapshots.review(&self.prefix, config, effects);

        // A peer without a vote may never get a leader's log in place of its own. So a log that is set aside must not
        // hold up the trimming once all its indexes are due to leave memory. That log and its ballot stay (invariant
        // 2). But a peer that gathers promises in order to lead has promised its log to itself and still needs it, and
        // one whose log is of another history may yet have to cut the prefix and return to it.
        let is_outdated = !self.acceptor.is_aligned()
            && phase == Phase::NotPreparing
            && self.len() <= droppable
            && self.accepted_history() == self.decided_history();
        // Any other tail can be compared with the prefix only while memory reaches back to where it begins.
        let is_tail_needed = !is_outdated && !self.acceptor.tail().is_empty();
        let base = if is_tail_needed { droppable.min(self.acceptor.tail_start()) } else { droppable };
        self.prefix.trim(base);
        self.acceptor.handle_compaction(self.prefix.base(), effects);
    }

    /// Returns the index up to which decided entries should leave memory.
    fn droppable(&self, config: &LogConfig) -> u64 {
        let by_count = self.prefix.decided().saturating_sub(config.keep_entries as u64);
        // One entry can be a thousand times as large as another, so their size is bounded too if a store has them all.
        let by_size = if config.has_store { self.prefix.base_for(MAX_CACHED_BYTES) } else { 0 };
        // `expired` is the index up to which the application does not want entries kept, however few there are.
        let unwanted = by_count.max(by_size).max(self.snapshots.expired);
        // An entry stays until a snapshot can stand in for it.
        unwanted.min(self.snapshots.covers())
    }

    /// Completes the snapshot at `index` with the application's state, and returns true if that was taken.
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
