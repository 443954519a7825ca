//! The reads and maintenance writes whose results go back to the member.

use std::ops::Range;
use std::time::Instant;

use chat::ArchivePage;
use futures::FutureExt as _;
use futures::channel::oneshot;
use futures::future::{BoxFuture, ready};
use group::service::{Charter, Origin, Progress};
use history::{DisplacedRead, Entries, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, Read, Say};
use member::Barrier;
use member::board::StoredLog;
use member::state::Outcome;
use overlay::PeerId;
use store::{Continuation, Erasure, Expired, Keep, Store};
use tracing::warn;

const LOG_TARGET: &str = "node::storage::jobs";

#[derive(Debug)]
pub(crate) enum Job {
    /// Read the entries that a peer lacks. After an error there are none, and the peer will ask again.
    ReadForPeer(Read<PeerId>),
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
    Measure(Keep),
    /// Take a part of the log out of the search index, before it is deleted.
    Unindex(Expired),
    Delete(Expired),
    /// Take the next step of an erasure, once the batches that were submitted until `flushed` are written.
    Erase {
        erasure: Erasure,
        flushed: Instant,
    },
    NoteLimit,
    SaveCharter(Charter),
    SaveOrigin(Origin),
    Sync,
    /// Sync, with no result for the member. The store measures how long that takes.
    Probe,
    Quarantine,
    /// Make the batches that were submitted until `flushed` survive a loss of power.
    SyncMessages {
        barrier: Barrier,
        flushed: Instant,
    },
    /// Answer once those batches are written.
    AwaitMessages {
        caller: oneshot::Sender<()>,
        flushed: Instant,
    },
    /// Return this barrier once the chat's records so far are written.
    WriteRecords(Barrier),
}

/// The result of a [`Job`].
pub(crate) enum Done {
    ReadForPeer(Read<PeerId>, Continuation),
    ReadDisplaced(DisplacedRead, Option<Vec<Say>>),
    ReadLog(StoredLog),
    ReadArchive(PeerId, Option<ArchivePage>),
    ArchiveStored,
    State(Outcome),
    /// The bytes in use, and the part of the log that has expired.
    Measured(u64, Option<Expired>),
    Unindexed(Expired),
    /// False if nothing was deleted.
    Deleted(bool),
    /// An erasure has further steps.
    Erasing(Erasure),
    /// It has ended, with false if it has failed.
    Erased(bool),
    StanceSaved,
    Flushed {
        barrier: Barrier,
        is_stored: bool,
    },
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

    /// Returns true if the job is a write that goes with the store's next batch.
    pub(super) fn needs_batch(&self) -> bool {
        if let Self::Erase { erasure, .. } = self {
            return erasure.needs_batch();
        }
        matches!(
            self,
            Self::Delete(_)
                | Self::NoteLimit
                | Self::SaveCharter(_)
                | Self::SaveOrigin(_)
                | Self::Sync
                | Self::Probe
                | Self::SyncMessages { .. }
                | Self::AwaitMessages { .. }
                | Self::WriteRecords(_)
        )
    }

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
                then(upkeep.save_origin(origin), |done| done.map_or(Done::Nothing, |_| Done::StanceSaved))
            }
            Self::SaveCharter(charter) => {
                then(upkeep.save_charter(charter), |done| done.map_or(Done::Nothing, |_| Done::StanceSaved))
            }
            Self::Sync => then(upkeep.sync(), |confirmed| Done::State(Outcome::Synced(confirmed.unwrap_or(0)))),
            Self::Probe => then(upkeep.sync(), |_| Done::Nothing),
            Self::Quarantine => then(store.quarantine(), |()| Done::Nothing),
            Self::SyncMessages { barrier, .. } => then(upkeep.sync(), move |synced| match synced {
                Some(_) => Done::Flushed { barrier, is_stored: true },
                // The wait for a message has a deadline of its own, and also ends when the disk counts as failed.
                None => Done::Nothing,
            }),
            Self::WriteRecords(barrier) => {
                then(store.save_records(Vec::new()), move |is_stored| Done::Flushed { barrier, is_stored })
            }
            Self::AwaitMessages { caller, .. } => then(store.save_records(Vec::new()), |_| {
                let _ = caller.send(());
                Done::Nothing
            }),
        }
    }
}

fn then<T>(
    job: impl Future<Output = T> + Send + 'static,
    done: impl FnOnce(T) -> Done + Send + 'static,
) -> BoxFuture<'static, Done> {
    job.map(done).boxed()
}
