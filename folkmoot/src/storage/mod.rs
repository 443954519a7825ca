//! Carries out a member's writes and reads on its data directory, without ever making it wait for the disk.
//!
//! The crate `store` does the I/O on threads of its own. This module decides when each write goes there, and keeps
//! reads and syncs behind the writes on which they depend. There are three kinds of work:
//!
//! - **Writes of the log** are submitted at once, because a vote waits for each. They are numbered by a *ticket*, which
//!   the store reports back when the write is done.
//! - **Writes that nobody waits for** gather for up to 50 ms, and share one batch: see [`Storage::write_behind`].
//! - **Jobs** have a result for the member, as a read or a sync has. Each waits here until the writes before it are
//!   done.
//!
//! Suppose that Ana says "hi". Her member asks to keep the unconfirmed message, which goes into the cache `pending`. A
//! moment later the leader sends it as an entry of the log, which is written with ticket 7. Once a quorum has that
//! entry, the cached copy is dropped, usually without ever being written. Only the new confirmed index is left to write
//! behind.

mod archive;
mod jobs;
mod overflow;
mod pages;
mod pending;
pub(crate) mod rooms;
mod roster;
mod saved;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use async_channel::Receiver;
use chat::output::{ChatDiskAction, Flush};
use election::Epoch;
use futures::future::BoxFuture;
use group::fitness::DiskSample;
use group::service::Level;
use group::{Displaced, Group};
use history::Op;
use member::DiskAction;
use overlay::{Incarnation, PeerId};
use store::{AuditReport, Batch, Erasure, Event, Keep, OpenError, Opened, Shortage, Store, Syncs, Unusable};
use transport::runtime;

use self::archive::Archive;
pub(crate) use self::jobs::{Done, Job};
use self::overflow::Overflow;
use self::pending::Pending;
pub(crate) use self::saved::Saved;
use crate::status::reports::Disk;

const LOG_TARGET: &str = "node::storage";

/// The longest delay before the disk gets an unconfirmed message, or a new confirmed index. If more messages follow in
/// that time, their write carries the index, which then costs no write of its own.
const FLUSH_AFTER: Duration = Duration::from_millis(50);

/// A data directory in use.
#[derive(Debug)]
pub(crate) struct Storage {
    store: Store,
    path: PathBuf,
    /// The limit of `--keep`, beyond which old entries are deleted.
    keep: Option<Keep>,
    /// The ticket of the log's last write.
    ticket: u64,
    /// The ticket of the last write that the store has finished.
    written: u64,
    overflow: Overflow,
    /// The jobs that have not started, each with the ticket that it waits for.
    jobs: VecDeque<(u64, Job)>,
    pending: Pending,
    /// The time at which the writes that nobody waits for are due, if there are any.
    flush_at: Option<Instant>,
    /// When the last record that [delays an exit](group::Record::delays_exit) was submitted, until it is written.
    vital_at: Option<Instant>,
    /// The last index that the disk has marked as confirmed.
    marked: u64,
    /// The confirmed index that waits for the next flush, unless a write of the log has overtaken it.
    unmarked: Option<u64>,
    /// The version of the last roster that was submitted.
    roster_version: Option<(Epoch<PeerId>, u64)>,
    /// The confirmed length at which this member had offered all displaced entries to the leader again. See
    /// [`Storage::salvaged`].
    salvaged_at: Option<u64>,
    /// The error of a write that the store is trying again.
    error: Option<String>,
    /// The reason why nothing is written, as the application knows it.
    trouble: Option<String>,
}

impl Storage {
    /// Locks and opens a data directory. Also returns the channel of the store's reports, and what earlier runs have
    /// left.
    pub(crate) async fn open(path: &Path, keep: Option<Keep>) -> Result<(Self, Receiver<Event>, Saved), OpenError> {
        let directory = path.to_owned();
        let unusable = |why| OpenError { path: path.to_owned(), why };
        // The store checks its whole database, which may take minutes.
        let opened = runtime::spawn_blocking(move || Store::open(&directory)).await;
        let Opened { store, events, found } = opened.map_err(|_| unusable(Unusable::Short(Shortage::Threads)))??;
        // Damage that a read finds must not end the member at once, because the quorum may need it. The member decides
        // itself when to leave.
        store.tolerate_damage();
        let saved = Saved::read(found, &store).await.map_err(unusable)?;
        let storage = Self {
            store,
            path: std::path::absolute(path).unwrap_or_else(|_| path.into()),
            keep,
            ticket: 0,
            written: 0,
            overflow: Overflow::default(),
            jobs: VecDeque::new(),
            pending: Pending::new(&saved.restored.pool),
            flush_at: None,
            vital_at: None,
            marked: saved.restored.log.decided,
            unmarked: None,
            roster_version: None,
            salvaged_at: None,
            error: None,
            trouble: None,
        };
        Ok((storage, events, saved))
    }

    /// Submits the write that the member asks for, or queues a job whose result goes back to it.
    pub(crate) fn carry_out(&mut self, action: DiskAction) {
        match action {
            DiskAction::Chat(action) => self.carry_out_for_chat(action),
            DiskAction::Write(write) => {
                // Some changes of the unconfirmed messages must not be overtaken by a write that enters another
                // history.
                if self.pending.must_precede(&write) {
                    self.flush();
                }
                // The write may carry a confirmed index, which then needs no flush of its own.
                for op in &write.ops {
                    if let Op::Decided(index) = op {
                        self.marked = *index;
                    }
                }
                self.ticket = write.ticket;
                self.unmarked = None;
                self.submit(Batch::from(write));
            }
            DiskAction::Keep(messages) => {
                self.flush_at.get_or_insert_with(|| Instant::now() + FLUSH_AFTER);
                self.pending.add(&messages);
            }
            DiskAction::Forget(session, numbers) => self.pending.remove(session, numbers),
            DiskAction::Read(read) => self.push(Job::ReadForPeer(read)),
            DiskAction::ReadDisplaced(read) => self.push(Job::ReadDisplaced(read)),
            DiskAction::StoreInitialConfig(initial_config) => self.push(Job::SaveInitialConfig(initial_config)),
            DiskAction::StoreOrigin(origin) => self.push(Job::SaveOrigin(origin)),
            DiskAction::StoreWitness { record, is_urgent } => {
                self.store.upkeep().save_witness(record);
                // The record only rides with the next batch. A probe is such a batch, and is synced.
                if is_urgent {
                    self.push(Job::Probe);
                } else if self.trouble.is_none() {
                    self.flush_at.get_or_insert_with(|| Instant::now() + FLUSH_AFTER);
                }
            }
            DiskAction::StoreObservers(observers) => {
                self.store.upkeep().save_observers(observers);
                self.flush_at.get_or_insert_with(|| Instant::now() + FLUSH_AFTER);
            }
            DiskAction::StoreUpgrade(record) => {
                // Level 4 shuts the previous release out of this directory, and is the only one that needs a sync of
                // its own.
                let has_risen = Level::FOUR <= record.level;
                self.store.upkeep().save_upgrade(record);
                if has_risen {
                    self.push(Job::Probe);
                } else if self.trouble.is_none() {
                    self.flush_at.get_or_insert_with(|| Instant::now() + FLUSH_AFTER);
                }
            }
            DiskAction::Quarantine => self.push(Job::Quarantine),
            DiskAction::Probe => self.push(Job::Probe),
            DiskAction::MeasureLog => {
                if let Some(keep) = self.keep {
                    self.push(Job::Measure(keep));
                }
            }
            DiskAction::Store(records) => {
                let is_vital = records.iter().any(group::Record::delays_exit);
                // Dropping the future cancels nothing. The records go with the next batch, so an empty one follows.
                drop(self.store.save_records(records));
                self.submit(Batch::default());
                if is_vital {
                    self.vital_at = Some(Instant::now());
                }
            }
        }
    }

    fn carry_out_for_chat(&mut self, action: ChatDiskAction) {
        match action {
            ChatDiskAction::ReadLog { after } => self.push(Job::ReadLog(after)),
            ChatDiskAction::ReadArchive(peer, wanted) => self.push(Job::ReadArchive(peer, wanted)),
            ChatDiskAction::StoreArchive(page) => {
                self.submit(Batch { archive: Some(page), ..Batch::default() });
                self.push(Job::AwaitArchive { submitted: Instant::now() });
            }
            ChatDiskAction::Flush(barrier) => match barrier.flush() {
                Flush::WriteRecords => self.push(Job::WriteRecords(barrier)),
                Flush::SyncMessages => {
                    let flushed = self.flush();
                    self.push(Job::SyncMessages { barrier, flushed });
                }
            },
            ChatDiskAction::Erase(eraser) => {
                // A confirmed message may still be in the stored pool, until its removal there is flushed.
                let flushed = self.flush();
                self.push(Job::Erase { erasure: Erasure::new(eraser), flushed });
            }
        }
    }

    /// Submits the unconfirmed messages without the usual delay. Returns the time to put into a job that must wait for
    /// them.
    pub(crate) fn flush(&mut self) -> Instant {
        let batch = self.pending.take_batch();
        self.submit(batch);
        Instant::now()
    }

    /// Makes the number of the next run (one start of the member) higher than that of a run on another copy of this
    /// directory. Peers ignore a run whose number is lower than one that they know.
    pub(crate) fn save_run_elsewhere(&mut self, run: Incarnation) {
        self.store.upkeep().save_run_elsewhere(run);
        self.submit(Batch::default());
    }

    /// Queues a job. It starts at the end of the driver's turn at the earliest, after all outputs so far.
    pub(crate) fn push(&mut self, job: Job) {
        // This sync must cover the mark of the confirmed index, which would otherwise be written only after a delay.
        if matches!(job, Job::Sync) {
            self.flush_at = Some(Instant::now());
        }
        self.jobs.push_back((if job.follows_writes() { self.ticket } else { 0 }, job));
    }

    /// Starts the first job whose earlier writes are done. It may overtake jobs that still wait.
    pub(crate) fn start_job(&mut self) -> Option<BoxFuture<'static, Done>> {
        let position = self.jobs.iter().position(|(ticket, job)| match job {
            // Batches of unconfirmed messages have no tickets of their own, and a sync could overtake them.
            Job::SyncMessages { flushed, .. } | Job::AwaitMessages { flushed, .. } | Job::Erase { flushed, .. } => {
                self.has_written(*flushed)
            }
            Job::AwaitArchive { submitted } => self.has_written(*submitted),
            _ => *ticket <= self.written,
        });
        let (_, job) = self.jobs.remove(position?)?;
        let needs_batch = job.needs_batch();
        let done = job.start(&self.store);
        if needs_batch {
            self.submit(Batch::default());
        }
        Some(done)
    }

    /// Notes a report of the store, and submits batches that did not fit before.
    pub(crate) fn handle_event(&mut self, event: &Event) {
        match event {
            Event::WriteFailed { reason } => self.error = Some(reason.clone()),
            Event::Recovered => self.error = None,
            Event::Written { ticket } => self.written = *ticket,
            Event::Damaged { .. } => {}
        }
        self.overflow.drain(&self.store);
    }

    /// Writes what nobody waits for, if it is due: unconfirmed messages, the confirmed index, and a changed roster (the
    /// leader's list of members). A new roster is due at once, and takes the rest along.
    pub(crate) fn write_behind(&mut self, group: &Group, now: Instant) {
        let confirmed = group.confirmed();
        self.unmarked = if confirmed == self.marked { None } else { Some(confirmed) };
        if self.unmarked.is_some() {
            self.flush_at.get_or_insert(now + FLUSH_AFTER);
        }
        let has_new_roster = group.is_member() && group.roster_version() != self.roster_version;
        if !has_new_roster && self.flush_at.is_none_or(|due| now < due) {
            return;
        }
        let mut batch = self.pending.take_batch();
        batch.ops.extend(self.unmarked.take().map(Op::Decided));
        self.marked = group.confirmed();
        self.flush_at = None;
        if has_new_roster {
            self.roster_version = group.roster_version();
            self.store.save_names(group.names());
            batch.roster = group.newest_epoch().and_then(|epoch| roster::encode(epoch, group.register()));
            batch.addresses = Some(group.roster().map(|member| (member.rank.peer, member.address.clone())).collect());
        }
        self.submit(batch);
    }

    /// Returns true if a leaving member should wait for the disk, even if that is slow. Otherwise a once-key could be
    /// used up unnoticed, or a retracted text could stay on the disk. A disk that has failed is not waited for.
    pub(crate) fn delays_exit(&mut self, is_erasing: bool) -> bool {
        if self.vital_at.is_some_and(|at| self.has_written(at)) {
            self.vital_at = None;
        }
        (self.vital_at.is_some() || is_erasing) && self.trouble.is_none()
    }

    /// Returns true if all that was submitted until a time is written. It may not be synced yet.
    fn has_written(&self, until: Instant) -> bool {
        self.overflow.is_empty() && self.store.oldest_unwritten().is_none_or(|oldest| oldest > until)
    }

    /// Returns how the disk keeps up, for the member to judge.
    pub(crate) fn sample(&self) -> DiskSample {
        let mut sample = self.store.sample();
        sample.error.clone_from(&self.error);
        sample.backlog += self.overflow.waited();
        sample
    }

    /// Returns the event for the application, if the disk has stopped or resumed taking writes.
    pub(crate) fn poll_trouble(&mut self, group: &Group) -> Option<group::Event> {
        if self.trouble.as_deref() == group.disk_trouble() {
            return None;
        }
        self.trouble = group.disk_trouble().map(str::to_owned);
        Some(group::Event::Disk { trouble: self.trouble.clone() })
    }

    /// Returns what has become of the entries that a merge has displaced, if there were any and the outcome is final.
    ///
    /// When its history loses a merge, a member offers that history's entries to the leader again, which is called
    /// *salvaging*. The store's counts are as of the confirmed index on the disk, so they are final only once that has
    /// reached the index at which the salvage ended.
    pub(crate) fn salvaged(&mut self, group: &Group) -> Option<Displaced> {
        if group.is_salvaging() {
            self.salvaged_at = None;
            return None;
        }
        let salvaged_at = *self.salvaged_at.get_or_insert(group.confirmed());
        let (marked, counts) = self.store.displaced();
        let is_final = salvaged_at <= marked;
        if is_final && counts != Displaced::default() { Some(counts) } else { None }
    }

    /// Takes all steps of an erasure, for a member that has stopped running jobs. If the disk fails, the member's next
    /// start does that instead.
    pub(crate) async fn erase_at_once(&mut self, eraser: chat::Eraser) {
        if self.trouble.is_some() {
            return;
        }
        // The erasure sees only what is written.
        let written = self.store.save_records(Vec::new());
        self.flush();
        written.await;
        let mut next = Some(Erasure::new(eraser));
        while let Some(erasure) = next {
            let needs_batch = erasure.needs_batch();
            let rest = erasure.advance(self.store.upkeep());
            if needs_batch {
                self.submit(Batch::default());
            }
            next = rest.await.unwrap_or(None);
        }
    }

    /// Writes the batches in the store's queue, and what waits for a flush if there is room. Then releases the
    /// directory.
    pub(crate) async fn close(mut self) {
        if let Some(trouble) = &self.trouble {
            tracing::warn!(
                target: LOG_TARGET,
                trouble,
                "the latest changes are not on this disk, and are lost unless a last attempt stores them, or another \
                 member has them"
            );
        }
        let mut batch = self.pending.take_batch();
        batch.ops.extend(self.unmarked.map(Op::Decided));
        self.submit(batch);
        self.store.close().await;
    }

    /// Returns the time at which a write is due.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.flush_at
    }

    /// Returns the reason why the member must leave, once the store has refused a batch or taken nothing for too long.
    pub(crate) fn refusal(&self) -> Option<Event> {
        self.overflow.refusal().map(|what| Event::Damaged { what: self.store.damage().unwrap_or(what).into() })
    }

    /// Returns what is wrong with the store, if a read or an audit has found damage.
    pub(crate) fn damage(&self) -> Option<&str> {
        self.store.damage()
    }

    /// Checks the whole store for damage. [`audit_report`](Self::audit_report) has the result.
    pub(crate) fn audit(&self) -> impl Future<Output = ()> + Send + use<> {
        self.store.audit()
    }

    pub(crate) fn audit_report(&self) -> AuditReport {
        self.store.audit_report()
    }

    pub(crate) fn details(&self) -> Disk {
        Disk { path: self.path.clone(), fit: self.trouble.is_none(), displaced: self.store.displaced().1 }
    }

    /// Returns the index after which the disk has all messages, unless it cannot be read.
    pub(crate) fn log_base(&self) -> impl Future<Output = Option<u64>> + Send + use<> {
        let gaps = self.store.gaps();
        async move { Some(gaps.await.ok()?.last()) }
    }

    pub(crate) fn trims_log(&self) -> bool {
        self.keep.is_some()
    }

    pub(crate) fn archive(&self) -> Archive<'_> {
        Archive(&self.store)
    }

    /// Returns how long the disk's syncs have taken.
    pub(crate) fn syncs(&self) -> Syncs {
        self.store.syncs()
    }

    /// Gives the store a batch, behind all earlier ones. Every batch carries the ticket of the log's last write.
    fn submit(&mut self, batch: Batch) {
        self.overflow.submit(Batch { ticket: self.ticket, ..batch }, self.error.is_some(), &self.store);
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use history::{LogRecord, MessageId, Session};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_message_sent_just_before_the_end_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let open = || runtime::block_on(Storage::open(directory.path(), None)).unwrap();
        let (mut storage, _events, _) = open();
        let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: 0 };
        let line =
            LogRecord { id, lamport: 1, after: None, heads: Vec::new(), body: Bytes::from_static(b"Hi"), author: None };
        storage.carry_out(DiskAction::Keep(line.into()));
        runtime::block_on(storage.close());
        let (_storage, _events, saved) = open();
        assert!(saved.restored.pool.iter().map(|say| say.id).eq([id]));
    }
}
