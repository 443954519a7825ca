//! The snapshots that this peer takes of its own log, and sends to those that lack entries it no longer has.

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
use crate::{Index, Regime};

/// The latest snapshot, and the next.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Snapshots<P> {
    latest: Option<Snapshot<P>>,
    /// True once the snapshot is on disk. Until then its entries stay in memory, so that a search of both finds each
    /// line.
    is_written: bool,
    /// True while the disk writes the snapshot. No other begins meanwhile, or on a slow disk none would ever count.
    is_writing: bool,
    /// A snapshot that lacks only the application's state.
    due: Option<Snapshot<P>>,
    /// The weight of the entries since the last one was due.
    weight: usize,
    /// The index up to which entries leave memory however few there are.
    pub(crate) expired: u64,
}

impl<P: Peer> Snapshots<P> {
    /// Begins with the snapshot at the start of the log, if there is one.
    pub(crate) fn new(start: Option<Snapshot<P>>) -> Self {
        Self { latest: start, is_written: false, is_writing: false, due: None, weight: 0, expired: 0 }
    }

    /// Notes more decided entries.
    pub(crate) fn weigh(&mut self, piece: &Piece<P>) {
        self.weight = self.weight.saturating_add(piece.weight());
    }

    /// Makes a snapshot due, if anything was decided since the last.
    pub(crate) fn request(&mut self, decided: u64) {
        if self.latest.as_ref().map_or(0, |snapshot| snapshot.index) < decided {
            self.weight = usize::MAX;
        }
    }

    /// Replaces the latest snapshot by that of another peer, or by none, because the log has other entries now.
    pub(crate) fn replace(&mut self, snapshot: Option<Snapshot<P>>) {
        self.latest = snapshot;
        self.due = None;
        self.expired = 0;
        self.is_written = false;
        self.is_writing = false;
    }

    /// Takes a snapshot if one is due, or first asks the application for its state.
    pub(crate) fn review(&mut self, prefix: &Prefix<P>, config: &LogConfig, effects: &mut Effects<P>) {
        let decided = prefix.decided();
        let last = self.latest.as_ref().map_or(0, |snapshot| snapshot.index);
        let is_due = decided - last.min(decided) >= config.snapshot_entries || self.weight >= config.snapshot_bytes;
        if !is_due || self.due.is_some() || self.is_writing {
            return;
        }
        // Invariant 7: a snapshot is taken of the prefix, never of the accepted log.
        let Some(snapshot) = prefix.snapshot() else {
            return;
        };
        self.weight = 0;
        match Index::new(decided).filter(|_| config.has_state) {
            Some(index) => {
                self.due = Some(snapshot);
                effects.emit(LogEvent::SnapshotDue { index });
            }
            None => self.take(snapshot, effects),
        }
    }

    /// Completes the snapshot at `index` with the application's state. Returns false if the state is too long, or if no
    /// snapshot of that index waits for it.
    pub(crate) fn keep_state(&mut self, index: Index, state: Bytes, effects: &mut Effects<P>) -> bool {
        match self.due.take_if(|due| due.index == index.number()) {
            Some(due) if state.len() <= MAX_STATE_BYTES => {
                self.take(Snapshot { state, ..due }, effects);
                true
            }
            _ => false,
        }
    }

    fn take(&mut self, snapshot: Snapshot<P>, effects: &mut Effects<P>) {
        let index = snapshot.index;
        effects.disk.write(Op::Snapshot(Box::new(snapshot.clone())));
        self.latest = Some(snapshot);
        self.is_written = false;
        self.is_writing = true;
        effects.disk.after_writes(AfterSync::Snapshot(index));
    }

    /// Notes that the snapshot at `index` is on disk.
    pub(crate) fn written(&mut self, index: u64) {
        if self.is_writing && self.latest.as_ref().is_some_and(|snapshot| snapshot.index == index) {
            self.is_written = true;
            self.is_writing = false;
        }
    }

    /// Returns the number of entries that the latest snapshot covers, or 0 until it is on disk.
    pub(crate) fn covers(&self) -> u64 {
        self.latest.as_ref().filter(|_| self.is_written).map_or(0, |snapshot| snapshot.index)
    }

    /// Sends the latest snapshot, if there is one.
    pub(crate) fn send(&self, to: P, regime: Regime<P>, effects: &mut Effects<P>) {
        if let Some(snapshot) = &self.latest {
            snapshot.send(to, regime, effects);
        }
    }
}

impl<P: Peer> Snapshot<P> {
    /// Sends this snapshot in pieces to a peer of the history `regime`.
    pub(crate) fn send(&self, to: P, regime: Regime<P>, effects: &mut Effects<P>) {
        let rows: Vec<SessionRow> = self.applied.rows().collect();
        let pieces = rows.len().div_ceil(SNAPSHOT_SESSIONS).max(1);
        for at in (0..pieces).map(|piece| piece * SNAPSHOT_SESSIONS) {
            let piece = SnapshotPiece {
                regime,
                index: self.index,
                hash: self.hash,
                lineage: self.lineage.clone(),
                config: self.config.clone(),
                config_index: self.config_index,
                floor: self.applied.floor(),
                at: at as u64,
                rows: rows[at..].iter().take(SNAPSHOT_SESSIONS).copied().collect(),
                of: rows.len() as u64,
                state: if at == 0 { self.state.clone() } else { Bytes::new() },
            };
            effects.send(to, LogMessage::Snapshot(piece));
        }
    }
}
