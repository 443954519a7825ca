//! Reads every confirmed message of the log once and in order, for the board of alerts.
//!
//! The log keeps only its latest entries in memory. Older ones are on the disk, and the oldest may have been deleted.
//! This code does no I/O, so it asks for stored entries with [`ChatDiskAction::ReadLog`], and waits for the answer.
//!
//! For example, the reader has stopped at index 100, the disk starts after 300, and memory holds 901 to 1,000. It asks
//! the disk, learns that 101 to 300 are gone, and reports a [`Step::Gap`]. It then reads 301 to 900 from the disk in
//! batches, and the rest from memory.
//!
//! The log can also be replaced by another history, as when the two halves of a split group meet again. The reader
//! notices that its checkpoint does not lie in that history, and starts again from index 0.

use std::time::{Duration, Instant};

use group::layer;
use group::service::Position;
use history::{Entries, HistoryId, Log};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::scanner::{Scanned, Scanner, Wanted};
use crate::output::{ChatDiskAction, Outbox, Output};

/// The pause after the disk could not be read.
const RETRY: Duration = Duration::from_secs(1);

/// The answer to [`ChatDiskAction::ReadLog`].
#[derive(Clone, Debug)]
pub enum StoredLog {
    /// The next entries, or none if they cannot be read.
    Entries(Entries<PeerId>),
    /// The disk has only the entries after this index.
    StartsAfter(u64),
}

/// A cursor in the confirmed log.
#[derive(Clone, Debug)]
pub(super) struct LogReader {
    pub(super) checkpoint: Checkpoint,
    /// The last index that was read. It is before the checkpoint while the reader catches up.
    pub(super) index: u64,
    /// The id of the history in which the checkpoint is known to lie.
    verified_history: Option<HistoryId<PeerId>>,
    disk: Disk,
}

/// Where reading resumes after a restart. It may be stored only once everything before its position is read. The order
/// of the fields is part of the stored format.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    /// The end of the confirmed log at the last review, with a hash that identifies the entries up to there.
    position: Position,
    scanner: Scanner,
}

/// The state of the request to the disk. There is at most one at a time.
#[derive(Clone, Debug)]
enum Disk {
    /// The member has no data directory.
    Absent,
    Idle,
    /// The entries up to `last_wanted` were asked for. That is 0 if the history has changed since, so that the answer
    /// is dropped.
    Reading {
        last_wanted: u64,
    },
    Answered(StoredLog),
    FailedUntil(Instant),
}

/// The result of one read.
pub(super) enum Step {
    /// The wanted messages among the next entries.
    Messages(Vec<Scanned>),
    /// The next entries are deleted. The reader's index has moved to the last of them.
    Gap,
}

impl LogReader {
    pub(super) fn new(checkpoint: Checkpoint, has_disk: bool) -> Self {
        let disk = if has_disk { Disk::Idle } else { Disk::Absent };
        Self { index: checkpoint.position.index(), checkpoint, verified_history: None, disk }
    }

    /// Keeps the disk's answer for the next [`advance`](Self::advance).
    pub(super) fn handle_stored(&mut self, stored: StoredLog, now: Instant) {
        let Disk::Reading { last_wanted } = self.disk else { return };
        if last_wanted <= self.index {
            // The request was made for another history.
            self.disk = Disk::Idle;
            return;
        }
        // The answer is cut off at `last_wanted`, because the entries after that are read from memory.
        self.disk = match stored {
            StoredLog::Entries(entries) if entries.is_empty() => Disk::FailedUntil(now + RETRY),
            StoredLog::Entries(mut entries) => {
                entries.truncate(last_wanted - self.index);
                Disk::Answered(StoredLog::Entries(entries))
            }
            StoredLog::StartsAfter(index) => Disk::Answered(StoredLog::StartsAfter(index.min(last_wanted))),
        };
    }

    /// Moves the checkpoint to the end of the log. Returns true if the log has another history, which is then read from
    /// its start.
    pub(super) fn review(&mut self, log: &Log<PeerId>, now: Instant) -> bool {
        if let Disk::FailedUntil(retry_at) = self.disk
            && retry_at <= now
        {
            self.disk = Disk::Idle;
        }

        // Within one history the log only grows, so the hashes need no comparison while its id stays the same.
        let has_diverged = self.verified_history != log.history_id() && self.checkpoint.position.has_diverged(log);
        if has_diverged {
            self.rewind();
        }
        if self.checkpoint.position.index() < log.decided() {
            self.checkpoint.position = Position::end_of(log);
        }
        // A checkpoint beyond the end of the log cannot be verified until the log has reached it.
        let is_verified = self.checkpoint.position.index() == log.decided();
        self.verified_history = if is_verified { log.history_id() } else { None };
        has_diverged
    }

    /// Reads the next entries. Returns `None` if that must wait for the disk.
    pub(super) fn advance(&mut self, log: &Log<PeerId>, wanted: Wanted, outbox: &mut Outbox) -> Option<Step> {
        match self.fetch(log, outbox)? {
            StoredLog::Entries(entries) => Some(Step::Messages(self.scan(&entries, wanted))),
            StoredLog::StartsAfter(last_deleted) => {
                self.index = last_deleted;
                Some(Step::Gap)
            }
        }
    }

    /// Returns true if everything is read, and [`review`](Self::review) would change nothing.
    pub(super) fn is_idle(&self, log: &Log<PeerId>) -> bool {
        let is_at_end = self.index == log.decided() && self.checkpoint.position.index() == self.index;
        is_at_end && self.verified_history == log.history_id() && self.poll_timeout().is_none()
    }

    /// Returns true if the last review has found entries that are still unread.
    pub(super) fn is_behind(&self) -> bool {
        self.index < self.checkpoint.position.index()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        match self.disk {
            Disk::FailedUntil(retry_at) => Some(retry_at),
            _ => None,
        }
    }

    /// Goes back to the start of the log, and discards what the disk has sent or will send about the old history.
    fn rewind(&mut self) {
        self.checkpoint = Checkpoint::default();
        self.index = 0;
        match self.disk {
            Disk::Reading { .. } => self.disk = Disk::Reading { last_wanted: 0 },
            Disk::Answered(_) => self.disk = Disk::Idle,
            Disk::Absent | Disk::Idle | Disk::FailedUntil(_) => {}
        }
    }

    /// Returns what follows the reader's index, from the disk's answer or from memory. Asks the disk if neither has it.
    fn fetch(&mut self, log: &Log<PeerId>, outbox: &mut Outbox) -> Option<StoredLog> {
        match &self.disk {
            Disk::Reading { .. } | Disk::FailedUntil(_) => return None,
            Disk::Answered(answer) => {
                let answer = answer.clone();
                self.disk = Disk::Idle;
                return Some(answer);
            }
            Disk::Absent | Disk::Idle => {}
        }
        if let Some(entries) = log.decided_after(self.index) {
            return Some(StoredLog::Entries(entries));
        }

        let last_before_memory = log.first_in_memory() - 1;
        if matches!(self.disk, Disk::Absent) {
            // Without a disk, whatever has left memory is gone.
            return Some(StoredLog::StartsAfter(last_before_memory));
        }
        self.disk = Disk::Reading { last_wanted: last_before_memory };
        outbox.push_back(Output::Disk(ChatDiskAction::ReadLog { after: self.index }));
        None
    }

    /// Moves the index past some entries, and returns the wanted messages among them.
    fn scan(&mut self, entries: &Entries<PeerId>, wanted: Wanted) -> Vec<Scanned> {
        let scanner = &mut self.checkpoint.scanner;
        let mut found = Vec::new();
        for piece in entries.pieces() {
            let first_index = self.index + 1;
            self.index += piece.count();
            // A piece is either a batch of one session's messages, or a single entry that is no message.
            let Some(batch) = piece.records() else { continue };

            // Alerts and replies have annotations. Most batches have none, and are not even decoded.
            let is_worth_decoding = wanted == Wanted::All
                || scanner.is_waiting_for(batch.session())
                || batch.bodies().any(|body| layer::annotation(body).is_some());
            if !is_worth_decoding {
                continue;
            }
            for (index, entry) in (first_index..).zip(batch.records()) {
                if let Some(scanned) = scanner.read(&entry, Some(index), wanted) {
                    found.push(scanned);
                }
            }
        }
        found
    }
}
