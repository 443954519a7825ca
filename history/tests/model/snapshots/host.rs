//! One host of the model: the production log, its disk, and the saved state of a program.

use std::time::Instant;

use history::{Durable, Entries, Log, LogConfig, RunningHash};

use crate::group::Id;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Host {
    pub(super) log: Log<Id>,
    pub(super) disk: Durable<Id>,
    /// The last index that the program's saved state covers.
    pub(super) saved: u64,
}

impl Host {
    pub(super) fn start(id: Id, founders: &[Id], disk: Durable<Id>, saved: u64, now: Instant) -> Self {
        let mut log = Log::restore(id, LogConfig { has_store: true, ..LogConfig::default() }, disk.clone(), now);
        log.fix_voters(founders, now);
        Self { log, disk, saved }
    }

    /// Completes all writes and reads.
    pub(super) fn serve_disk(&mut self, now: Instant) {
        loop {
            let write = self.log.poll_write().inspect(|write| self.disk.apply(write));
            self.log.handle_restoring(self.lacks_state(), now);
            if let Some(write) = write {
                self.log.handle_written(write.ticket, now);
            } else if let Some(read) = self.log.poll_read() {
                self.log.handle_read(read, self.stored_after(read.from), now);
            } else {
                return;
            }
        }
    }

    /// Takes a snapshot, and drops the entries that it covers from memory.
    pub(super) fn take_snapshot(&mut self, now: Instant) {
        self.log.request_snapshot(now);
        self.serve_disk(now);
        self.log.expire(self.log.decided(), now);
    }

    /// Saves the state and deletes the entries that have left memory, as `--keep` does.
    pub(super) fn trim(&mut self) {
        if let Some(snapshot) = self.disk.snapshot.clone().filter(|it| it.index < self.log.first_in_memory()) {
            self.disk.entries = self.stored_after(snapshot.index);
            (self.saved, self.disk.base, self.disk.start) = (snapshot.index, snapshot.index, Some(snapshot));
        }
    }

    /// Returns true if there is a gap between the saved state and the stored entries.
    pub(super) fn lacks_state(&self) -> bool {
        self.saved < self.disk.base
    }

    /// Returns the running hash of the stored log at an index, decided or not.
    pub(super) fn stored_hash(&self, index: u64) -> Option<RunningHash> {
        let count = index.checked_sub(self.disk.base).filter(|_| index <= self.disk.len())?;
        let first = self.disk.start.as_ref().map(|start| start.hash).unwrap_or_default();
        Some(self.disk.entries.iter().take(count as usize).fold(first, |hash, entry| hash.then(&entry)))
    }

    fn stored_after(&self, index: u64) -> Entries<Id> {
        let skipped = index.checked_sub(self.disk.base).unwrap_or(self.disk.entries.len());
        self.disk.entries.iter().skip(skipped as usize).collect()
    }
}
