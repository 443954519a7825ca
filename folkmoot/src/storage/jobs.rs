//! The work for the disk that has a result: reads, syncs and maintenance.
//!
//! The member must not wait for its disk. Suppose that host b returns after a day, and needs entries that its leader
//! has only on the disk. The leader's storage queues a [`Job::ReadForPeer`], and starts it once the earlier writes are
//! done. The job's future yields a [`Done::ReadForPeer`], which the member's driver takes as an input in a later turn.
//!
//! A job never returns an error. Each says in its result what the member should make of a failure.

use std::ops::Range;
use std::time::Instant;

use chat::ArchivePage;
use chat::alerts::board::StoredLog;
use chat::output::Barrier;
use futures::FutureExt as _;
use futures::channel::oneshot;
use futures::future::{BoxFuture, ready};
use group::service::{InitialConfig, Origin, Progress};
use history::{DisplacedRead, Entries, LogRecord, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, Read};
use overlay::PeerId;
use services::state::Outcome;
use store::{Continuation, Erasure, Expired, Keep, Store};
use tracing::warn;

const LOG_TARGET: &str = "node::storage::jobs";

/// Work for the store.
#[derive(Debug)]
pub(crate) enum Job {
    /// Read the entries that a peer lacks. After an error there are none, and the peer will ask again.
    ReadForPeer(Read<PeerId>),
    /// Read the confirmed messages of a history that has lost a merge, so that they can be offered to the leader again.
    ReadDisplaced(DisplacedRead),
    /// Read the entries after this index for the list of alerts.
    ReadLog(u64),
    /// Read the newest page within these indexes for a peer that lacks them.
    ReadArchive(PeerId, Range<u64>),
    /// Report once the page of old messages that was submitted by then is written.
    AwaitArchive {
        submitted: Instant,
    },
    /// Read the entries after this index for the state machine.
    ReadForState(u64),
    /// Read the log's latest snapshot before this index for the keyspace.
    FindStart(u64),
    /// Measure the log, and find the part that is beyond the limit of `--keep`.
    Measure(Keep),
    /// Take a part of the log out of the search index, before it is deleted.
    Unindex(Expired),
    Delete(Expired),
    /// Take the next step of an erasure, once the batches that were submitted until `flushed` are written.
    Erase {
        erasure: Erasure,
        flushed: Instant,
    },
    /// Tell the store that this run deletes old messages, so that it clears its files of any that a killed run has
    /// left.
    NoteLimit,
    /// Store the ids of the founders, which identify a group with fixed voters.
    SaveInitialConfig(InitialConfig),
    /// Store what identifies a restored group without fixed voters.
    SaveOrigin(Origin),
    /// Sync for the state machine, and report the confirmed index that the disk has.
    Sync,
    /// Sync, with no result for the member. The store measures how long that takes.
    Probe,
    /// Give up a damaged store. The next start moves it aside.
    Quarantine,
    /// Make the batches that were submitted until `flushed` survive a loss of power.
    SyncMessages {
        barrier: Barrier,
        flushed: Instant,
    },
    /// Answer `caller` once the batches that were submitted until `flushed` are written, without a sync.
    AwaitMessages {
        caller: oneshot::Sender<()>,
        flushed: Instant,
    },
    /// Hand this barrier back to the member once the chat's records so far are written.
    WriteRecords(Barrier),
}

/// The result of a [`Job`].
pub(crate) enum Done {
    ReadForPeer(Read<PeerId>, Continuation),
    /// The messages are `None` if they could not be read.
    ReadDisplaced(DisplacedRead, Option<Vec<LogRecord>>),
    ReadLog(StoredLog),
    ReadArchive(PeerId, Option<ArchivePage>),
    ArchiveStored,
    /// The result of a job for the state machine.
    State(Outcome),
    /// The bytes in use, and the part of the log that has expired.
    Measured(u64, Option<Expired>),
    Unindexed(Expired),
    /// The trimming of the log has ended, with false if nothing was deleted.
    Deleted(bool),
    /// An erasure has further steps.
    Erasing(Erasure),
    /// An erasure has ended, with false if it has failed.
    Erased(bool),
    /// An initial configuration or an origin is on the disk.
    BootstrapStateSaved,
    /// The disk has passed a barrier. `is_stored` is false if the write before it has failed.
    Flushed {
        barrier: Barrier,
        is_stored: bool,
    },
    /// The member has nothing to learn from this job.
    Nothing,
}

impl Job {
    /// Returns true if the job must wait for the log's writes so far, which may contain what it needs.
    pub(super) fn follows_writes(&self) -> bool {
        matches!(
            self,
            Self::ReadForPeer(_) | Self::ReadDisplaced(_) | Self::ReadLog(_) | Self::ReadArchive(..) | Self::Sync
        )
    }

    /// Returns true if the job is a write that goes with the store's next batch. The caller must then submit a batch,
    /// even an empty one, or the job would wait until something else is written.
    pub(super) fn needs_batch(&self) -> bool {
        if let Self::Erase { erasure, .. } = self {
            return erasure.needs_batch();
        }
        matches!(
            self,
            Self::Delete(_)
                | Self::NoteLimit
                | Self::SaveInitialConfig(_)
                | Self::SaveOrigin(_)
                | Self::Sync
                | Self::Probe
                | Self::SyncMessages { .. }
                | Self::AwaitMessages { .. }
                | Self::WriteRecords(_)
        )
    }

    /// Hands the job to the store, and returns the future of its result.
    pub(super) fn start(self, store: &Store) -> BoxFuture<'static, Done> {
        let upkeep = store.upkeep();
        match self {
            Self::ReadForPeer(read) => then(upkeep.continuation(read.from), move |next| {
                let next = next.inspect_err(
                    |error| warn!(target: LOG_TARGET, %error, "cannot read the messages that another member lacks"),
                );
                Done::ReadForPeer(read, next.unwrap_or_else(|_| Continuation::Entries(Entries::default())))
            }),
            Self::ReadDisplaced(read) => then(store.displaced_after(read.after), move |page| {
                Done::ReadDisplaced(
                    read,
                    page.inspect_err(|error| warn!(target: LOG_TARGET, %error, "cannot read displaced messages")).ok(),
                )
            }),
            Self::ReadLog(after) => then(upkeep.continuation(after), |next| {
                Done::ReadLog(match next {
                    Ok(Continuation::Entries(entries)) => StoredLog::Entries(entries),
                    Ok(Continuation::Start(start)) => StoredLog::StartsAfter(start.index),
                    Err(_) => StoredLog::Entries(Entries::default()),
                })
            }),
            Self::ReadArchive(peer, wanted) => then(store.archive_page(wanted), move |page| {
                let page = page.inspect_err(
                    |error| warn!(target: LOG_TARGET, %error, "cannot read the messages that another member lacks"),
                );
                Done::ReadArchive(peer, page.unwrap_or_default())
            }),
            // `Storage::start_job` has held this job back until the page was written, so nothing is left to wait for.
            Self::AwaitArchive { .. } => ready(Done::ArchiveStored).boxed(),
            Self::ReadForState(index) => {
                then(store.entries_after(index, MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES), |entries| {
                    Done::State(entries.map_or_else(|error| Outcome::Failed(error.to_string()), Outcome::Read))
                })
            }
            Self::FindStart(index) => then(upkeep.snapshot_before(index), |snapshot| {
                let start = snapshot.map(|snapshot| Outcome::Start(snapshot.map(Progress::at)));
                Done::State(start.unwrap_or_else(|error| Outcome::Failed(error.to_string())))
            }),
            Self::Measure(keep) => then(upkeep.review(keep), |review| {
                let (used, expired) = review.unwrap_or_default();
                Done::Measured(used, expired)
            }),
            Self::Unindex(expired) => {
                then(upkeep.unindex(&expired), |done| done.map_or(Done::Deleted(false), |()| Done::Unindexed(expired)))
            }
            Self::Delete(expired) => then(upkeep.delete(expired), |done| Done::Deleted(done.is_some())),
            Self::NoteLimit => then(upkeep.note_limit(), |_| Done::Nothing),
            Self::Erase { erasure, .. } => then(erasure.advance(upkeep), |rest| match rest {
                Ok(Some(erasure)) => Done::Erasing(erasure),
                Ok(None) => Done::Erased(true),
                Err(error) => {
                    warn!(target: LOG_TARGET, %error, "cannot erase retracted messages yet");
                    Done::Erased(false)
                }
            }),
            Self::SaveOrigin(origin) => {
                then(upkeep.save_origin(origin), |done| done.map_or(Done::Nothing, |_| Done::BootstrapStateSaved))
            }
            Self::SaveInitialConfig(initial_config) => then(upkeep.save_initial_config(initial_config), |done| {
                done.map_or(Done::Nothing, |_| Done::BootstrapStateSaved)
            }),
            Self::Sync => then(upkeep.sync(), |confirmed| Done::State(Outcome::Synced(confirmed.unwrap_or(0)))),
            Self::Probe => then(upkeep.sync(), |_| Done::Nothing),
            Self::Quarantine => then(store.quarantine(), |()| Done::Nothing),
            Self::SyncMessages { barrier, .. } => then(upkeep.sync(), move |synced| match synced {
                Some(_) => Done::Flushed { barrier, is_stored: true },
                // The wait for a message has a deadline of its own, and also ends when the disk counts as failed.
                None => Done::Nothing,
            }),
            Self::WriteRecords(barrier) => {
                // Saving no records resolves when the next batch is written, and with it all records before.
                then(store.save_records(Vec::new()), move |is_stored| Done::Flushed { barrier, is_stored })
            }
            Self::AwaitMessages { caller, .. } => then(store.save_records(Vec::new()), |_| {
                let _ = caller.send(());
                Done::Nothing
            }),
        }
    }
}

/// Turns the outcome of a job into a [`Done`], and boxes the future.
fn then<T>(
    job: impl Future<Output = T> + Send + 'static,
    done: impl FnOnce(T) -> Done + Send + 'static,
) -> BoxFuture<'static, Done> {
    job.map(done).boxed()
}
