//! The inputs from the disk and the state machine, and the verdict on what the disk has stored.
//!
//! A member never waits for its disk. It emits an action, and the driver later brings the result to a method here,
//! which passes it to the parts that wait for it. When a batch of the log is synced, for example, both the group and
//! the state machine's replica hear of it.

use std::collections::VecDeque;

use chat::backfill::Holes;
use chat::durability::Durability;
use chat::files::FileCopies;
use chat::output::Barrier;
use chat::{ArchivePage, FileId};
use group::Now;
use group::fitness::DiskSample;
use group::service::Position;
use history::Read;
use overlay::PeerId;
use services::state::{Image, Outcome, Replica, Snapshot};

use super::Member;
#[cfg(doc)]
use crate::output::DiskAction;

impl Member {
    /// Notes that all writes up to this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Now) {
        self.group.handle_written(ticket, now);
        if let Some(replica) = &mut self.replica {
            replica.handle_written(ticket);
        }
    }

    /// Takes the snapshot at which the stored log begins, when a peer has asked for entries from before it.
    pub fn handle_trimmed(&mut self, read: Read<PeerId>, start: &history::Snapshot<PeerId>, now: Now) {
        self.group.handle_trimmed(read, start, now);
    }

    /// Takes the state of the disk: at the start, and whenever a write may have begun or ended. Returns true if there may
    /// be new outputs. Only a driver that calls this gets [`DiskAction::Probe`].
    pub fn handle_disk(&mut self, sample: DiskSample, now: Now) -> bool {
        self.group.handle_disk_sample(sample, now)
    }

    /// Notes damage on a disk that still takes writes: see [`group::Group::handle_damage`]. Returns true if that is news.
    pub fn handle_damage(&mut self, what: &str, now: Now) -> bool {
        let is_news = self.group.damage().is_none();
        if is_news {
            self.group.handle_damage(what.into(), now);
        }
        is_news
    }

    /// Takes the outcome of the last [`ServiceAction::State`](services::output::ServiceAction::State).
    pub fn handle_outcome(&mut self, mut outcome: Outcome, now: Now) {
        if let Outcome::Stopped(reason) = outcome {
            return self.group.handle_machine_fault(reason, now);
        }
        let Self { group, replica: Some(replica), locks, outbox, .. } = self else { return };
        let Some(locks) = locks else { return replica.handle_outcome(outcome, group, outbox, now) };
        locks.handle_outcome(&mut outcome, group);
        let mut tasks = VecDeque::new();
        replica.handle_outcome(outcome, group, &mut tasks, now);
        locks.run_tasks(tasks, replica, group, outbox, now);
    }

    /// Returns the snapshot of the state that the disk should have.
    pub fn saved_state(&self) -> Option<Snapshot> {
        self.replica.as_ref().map(Replica::saved)
    }

    /// Takes the position of the intact snapshot that was `found` on disk after [`saved_state`](Self::saved_state) had
    /// returned `expected`. Returns true if that one is damaged or gone, in which case the state is saved again.
    pub fn handle_audit(&mut self, expected: Snapshot, found: Option<Position>) -> bool {
        self.replica.as_mut().is_some_and(|replica| replica.handle_audit(expected, found))
    }

    /// Takes the keyspace that the driver has loaded, just before the [`Outcome::Loaded`].
    pub fn handle_keyspace(&mut self, image: Image) {
        if let Some(locks) = &mut self.locks {
            locks.load(image);
        }
    }

    /// Takes the answer to [`DiskAction::MeasureLog`]: the bytes `used`, and the part of the log that is beyond the limit,
    /// as its last index and whether it has entries of the application.
    ///
    /// Returns true if the driver must delete that part, and then call [`handle_deleted`](Self::handle_deleted).
    pub fn handle_usage(&mut self, used: u64, expired: Option<(u64, bool)>, now: Now) -> bool {
        let Self { group, replica, locks, retention: Some(retention), .. } = self else { return false };
        // A saved keyspace holds nothing of the application's entries, so it cannot replace them.
        let is_covered = locks.is_none() || expired.is_none_or(|(_, has_entries)| !has_entries);
        let covering_replica = if is_covered { replica.as_mut() } else { None };
        let may_delete = retention.handle_usage(used, expired, group, covering_replica, now);
        let deleted = if may_delete { expired.map(|(index, _)| index) } else { None };
        self.backfill.handle_usage(used, deleted);
        may_delete
    }

    /// Notes that the expired part of the log is deleted, or that this has failed.
    pub fn handle_deleted(&mut self, is_deleted: bool, now: Now) {
        if let Some(retention) = &mut self.retention {
            retention.schedule(is_deleted, now.instant);
        }
    }

    /// Notes that the disk has carried out the last [`ChatDiskAction::Erase`](chat::output::ChatDiskAction::Erase), or
    /// that this has failed.
    pub fn handle_erased(&mut self, is_done: bool, now: Now) {
        self.erasure.handle_erased(is_done, now.instant);
    }

    /// Returns true while the disk may have text that this member has set out to erase.
    pub fn is_erasing(&self) -> bool {
        self.erasure.is_unfinished()
    }

    /// Takes the answer to [`ChatDiskAction::ReadArchive`](chat::output::ChatDiskAction::ReadArchive), which is `None`
    /// if the disk lacks those indexes or has failed.
    pub fn handle_archive_read(&mut self, peer: PeerId, page: Option<ArchivePage>) {
        self.backfill.handle_read(peer, page);
    }

    /// Notes that the page of the last [`ChatDiskAction::StoreArchive`](chat::output::ChatDiskAction::StoreArchive) is
    /// written.
    pub fn handle_archive_stored(&mut self, now: Now) {
        self.backfill.handle_stored();
        // Under a limit in bytes, the next page waits for the new size.
        if let Some(retention) = &mut self.retention {
            retention.hasten(now.instant);
        }
    }

    /// Takes the answer to [`FileAction::List`](chat::output::FileAction::List): the id and size of each file.
    pub fn handle_files(&mut self, files: Vec<(FileId, u64)>) {
        if let Some(audits) = &mut self.audits {
            audits.handle_list(&files);
        }
        self.files.handle_list(files, self.chat.get());
    }

    /// Returns the inputs and questions about the copies of files.
    pub fn file_copies(&mut self) -> FileCopies<'_> {
        self.files.copies(self.chat.get(), &self.group, &mut self.outbox)
    }

    /// Returns what this member's history is yet to fetch.
    pub fn holes(&self) -> Holes<'_> {
        self.backfill.holes(&self.group)
    }

    /// Returns the means to wait until a message or a change is stored.
    pub fn durability(&mut self) -> &mut Durability {
        &mut self.durability
    }

    /// Takes the barrier of a [`ChatDiskAction::Flush`](chat::output::ChatDiskAction::Flush) back. `is_stored` is false
    /// if the disk has failed to get that far.
    pub fn handle_flushed(&mut self, barrier: Barrier, is_stored: bool, now: Now) {
        match barrier {
            Barrier::Message { ticket } | Barrier::Change { ticket } => {
                self.durability.handle_written(ticket, is_stored)
            }
            Barrier::Receipt { sender, id } => self.chat.handle_kept(sender, id, is_stored, &mut self.group),
            Barrier::Devices => self.with_people(now, |people, cx| people.handle_synced(is_stored, cx)),
        }
    }
}
