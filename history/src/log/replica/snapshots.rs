//! Takes snapshots of this peer's log, and sends them to peers that lack entries which it no longer has.
//!
//! A snapshot summarises the decided prefix of the log up to some index. It has the hash of those entries, the voters,
//! the deduplication table that makes each message take effect once, and the application's own state. Suppose that host
//! a has decided 10,000 entries since its last one:
//!
//! 1. [`Snapshots::review`] summarises the prefix. If the application has a state, it is asked for that, and the
//!    snapshot waits until [`Snapshots::keep_state`] brings the answer.
//! 2. The snapshot goes to the disk.
//! 3. After [`Snapshots::written`], it covers its entries, which may then leave memory.
//!
//! If b later asks for entries that a has dropped, [`Snapshots::send`] gives it the snapshot instead, and b goes on
//! from there.

use bytes::Bytes;

use crate::log::dedup::SessionRow;
use crate::log::durable::Op;
use crate::log::effects::{AfterSync, Effects};
use crate::log::entry::Peer;
use crate::log::limits::{LogConfig, MAX_STATE_BYTES, SNAPSHOT_SESSIONS};
use crate::log::message::{LogMessage, Snapshot, SnapshotPiece};
use crate::log::output::LogEvent;
use crate::log::piece::Piece;
use crate::log::replica::prefix::Prefix;
use crate::{HistoryId, Index};

/// The latest snapshot, and the next.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Snapshots<P> {
    latest: Option<Snapshot<P>>,
    stage: Stage,
    /// A snapshot that lacks only the application's state.
    due: Option<Snapshot<P>>,
    /// The approximate size in bytes of the entries that were decided since the last snapshot was due.
    weight: usize,
    /// The index up to which the application no longer wants entries kept. They leave memory however few there are.
    pub(crate) expired: u64,
}

/// How far the latest snapshot has got on its way to the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// There is no snapshot, or only the one after which the prefix begins. So no entry in memory is covered.
    NotTaken,
    /// The disk is writing it. Its entries stay in memory, so that whoever searches both memory and disk finds each
    /// one.
    Writing,
    /// It is on disk.
    Written,
}

impl<P: Peer> Snapshots<P> {
    /// Begins with the snapshot at the start of the log, if there is one.
    pub(crate) fn new(start: Option<Snapshot<P>>) -> Self {
        Self { latest: start, stage: Stage::NotTaken, due: None, weight: 0, expired: 0 }
    }

    /// Counts newly decided entries towards the next snapshot.
    pub(crate) fn weigh(&mut self, piece: &Piece<P>) {
        self.weight = self.weight.saturating_add(piece.weight());
    }

    /// Makes a snapshot due, if anything was decided since the last.
    pub(crate) fn request(&mut self, decided: u64) {
        if self.latest_index() < decided {
            // This weight reaches any limit, so the next review takes the snapshot.
            self.weight = usize::MAX;
        }
    }

    /// Replaces the latest snapshot by that of another peer, or by none, because the log has skipped ahead or was
    /// rolled back. A snapshot that waits for its state is of the former entries, and is given up.
    pub(crate) fn replace(&mut self, snapshot: Option<Snapshot<P>>) {
        self.latest = snapshot;
        self.due = None;
        self.expired = 0;
        self.stage = Stage::NotTaken;
    }

    /// Takes a snapshot if one is due, or first asks the application for its state.
    pub(crate) fn review(&mut self, prefix: &Prefix<P>, config: &LogConfig, effects: &mut Effects<P>) {
        let decided = prefix.decided();
        let new_entries = decided.saturating_sub(self.latest_index());
        // Entries differ widely in size, so their bytes are limited as well as their number.
        let is_due = new_entries >= config.snapshot_entries || self.weight >= config.snapshot_bytes;
        // One snapshot is finished before the next begins. On a slow disk, each would otherwise be replaced before it
        // was written, and no entry would ever leave memory.
        let is_busy = self.due.is_some() || self.stage == Stage::Writing;
        if !is_due || is_busy {
            return;
        }
        // Invariant 7 of the log: a snapshot covers only decided entries, because a later leader may replace any
        // others.
        let Some(snapshot) = prefix.snapshot() else {
            return;
        };
        self.weight = 0;
        if config.has_state
            && let Some(index) = Index::new(decided)
        {
            self.due = Some(snapshot);
            effects.emit(LogEvent::SnapshotDue { index });
        } else {
            self.write(snapshot, effects);
        }
    }

    /// Completes the snapshot at `index` with the application's state. Returns false if the state is too long, or if no
    /// snapshot of that index waits for it.
    pub(crate) fn keep_state(&mut self, index: Index, state: Bytes, effects: &mut Effects<P>) -> bool {
        let awaiting = self.due.take_if(|due| due.index == index.number());
        let Some(due) = awaiting else { return false };
        // A longer state would not fit the message that carries it. This snapshot is given up, so that a later one can
        // begin.
        if state.len() > MAX_STATE_BYTES {
            return false;
        }
        self.write(Snapshot { state, ..due }, effects);
        true
    }

    /// Makes a complete snapshot the latest, and hands it to the disk.
    fn write(&mut self, snapshot: Snapshot<P>, effects: &mut Effects<P>) {
        let index = snapshot.index;
        effects.disk.write(Op::Snapshot(Box::new(snapshot.clone())));
        self.latest = Some(snapshot);
        self.stage = Stage::Writing;
        effects.disk.after_writes(AfterSync::Snapshot(index));
    }

    /// Notes that the snapshot at `index` is on disk.
    pub(crate) fn written(&mut self, index: u64) {
        // The snapshot may have been replaced while the disk was writing it.
        let is_latest = self.latest.as_ref().is_some_and(|snapshot| snapshot.index == index);
        if self.stage == Stage::Writing && is_latest {
            self.stage = Stage::Written;
        }
    }

    /// Returns the number of entries that the latest snapshot covers, or 0 until it is on disk.
    pub(crate) fn covers(&self) -> u64 {
        if self.stage == Stage::Written { self.latest_index() } else { 0 }
    }

    /// Returns the index of the latest snapshot, or 0 if there is none.
    fn latest_index(&self) -> u64 {
        self.latest.as_ref().map_or(0, |snapshot| snapshot.index)
    }

    /// Sends the latest snapshot, if there is one.
    pub(crate) fn send(&self, to: P, history_id: HistoryId<P>, effects: &mut Effects<P>) {
        if let Some(snapshot) = &self.latest {
            snapshot.send(to, history_id, effects);
        }
    }
}

impl<P: Peer> Snapshot<P> {
    /// Sends this snapshot to a peer, in pieces if its deduplication table is too long for one message. `history_id` is
    /// that of the sender's log, which may have begun after the snapshot.
    pub(crate) fn send(&self, to: P, history_id: HistoryId<P>, effects: &mut Effects<P>) {
        let rows: Vec<SessionRow> = self.applied.rows().collect();
        // Even an empty table needs one piece, which carries all the rest.
        let piece_count = rows.len().div_ceil(SNAPSHOT_SESSIONS).max(1);
        for number in 0..piece_count {
            let first_row = number * SNAPSHOT_SESSIONS;
            let piece = SnapshotPiece {
                history_id,
                index: self.index,
                hash: self.hash,
                lineage: self.lineage.clone(),
                config: self.config.clone(),
                config_index: self.config_index,
                // The table forgets its oldest rows. A message without a row takes effect only if it is newer than
                // this.
                floor: self.applied.floor(),
                at: first_row as u64,
                rows: rows[first_row..].iter().take(SNAPSHOT_SESSIONS).copied().collect(),
                of: rows.len() as u64,
                state: if first_row == 0 { self.state.clone() } else { Bytes::new() },
            };
            effects.send(to, LogMessage::Snapshot(piece));
        }
    }
}
