//! Offers the store's work beside the log's batches: saving the group's small records, and deleting old entries.
//!
//! A deletion under `--keep` involves all three threads of the store, so the caller takes it step by step:
//!
//! 1. [`Upkeep::review`] names the oldest part of the history, if that has expired.
//! 2. [`Upkeep::unindex`] takes its words out of the search index, which needs the texts for that.
//! 3. [`Upkeep::delete`] removes its rows.
//!
//! A peer may later ask for those entries, and [`Upkeep::continuation`] then returns the snapshot that stands for them.

use futures::FutureExt as _;
use group::HistoryError;
use group::service::{InitialConfig, Origin, UpgradeRecord, WitnessRecord};
use history::{Entries, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, Snapshot};
use overlay::{Incarnation, PeerId};

use super::columns;
use super::commit::Chore;
use super::queue::Queue;
use super::reader::Reader;
use super::retention::{self, Expired, Keep};
use super::search::Searcher;
use super::worker::Worker;

/// See [`Store::upkeep`](crate::Store::upkeep). Each write goes with the next batch. One that returns a future waits
/// for the disk, and resolves to the decided length there, or to `None` if the store was closed first.
#[derive(Clone, Copy)]
pub struct Upkeep<'a> {
    pub(super) queue: &'a Queue,
    pub(super) reader: &'a Worker<Reader>,
    pub(super) searcher: &'a Worker<Searcher>,
}

/// What a store can send to a peer whose log ends at some index.
#[derive(Clone, Debug)]
pub enum Continuation {
    /// The next entries, as many as fit one message.
    Entries(Entries<PeerId>),
    /// The snapshot at which the stored log begins, because those entries have been deleted.
    Start(Box<Snapshot<PeerId>>),
}

impl Upkeep<'_> {
    /// Writes the initial configuration, which names the founders of a group with fixed voters. From then on, version
    /// 0.1.0 refuses the directory.
    pub fn save_initial_config(
        self,
        initial_config: InitialConfig,
    ) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.write(Chore::InitialConfig(initial_config))
    }

    /// Writes the origin, which tells a restored group without fixed voters from its original.
    pub fn save_origin(self, origin: Origin) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.write(Chore::Origin(origin))
    }

    /// Writes what the member knows of the voters' commit counts, and whether it may have lost commits itself. This
    /// goes with the next batch, and does not wait for the disk by itself.
    pub fn save_witness(self, record: WitnessRecord) {
        self.queue.put_latest(Chore::Witness(record));
    }

    /// Replaces the list of known observers, together with the next batch.
    pub fn save_observers(self, observers: Vec<PeerId>) {
        self.queue.put_latest(Chore::Observers(observers));
    }

    /// Replaces the record of the way to level 4, together with the next batch. Once that level is stored, version
    /// 0.1.6 refuses the directory.
    pub fn save_upgrade(self, record: UpgradeRecord) {
        self.queue.put_latest(Chore::Upgrade(record));
    }

    /// Records a run on another copy of this directory, so that the next one here gets a higher number.
    pub fn save_run_elsewhere(self, run: Incarnation) {
        drop(self.write(Chore::RunElsewhere(run)));
    }

    /// Writes nothing new, but makes all earlier writes survive a loss of power.
    pub fn sync(self) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.write(Chore::Sync)
    }

    /// Notes that this run deletes old messages. The run before may have been killed before it had cleared its files of
    /// some.
    pub fn note_limit(self) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.write(Chore::Limit)
    }

    /// Returns the bytes that the database holds, and the oldest part of the log if that need not be kept.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn review(
        self,
        keep: Keep,
    ) -> impl Future<Output = Result<(u64, Option<Expired>), HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.damage.note(retention::review(&mut reader.connection, keep)))
    }

    /// Reads what follows an index in a log that may have been trimmed.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn continuation(self, after: u64) -> impl Future<Output = Result<Continuation, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| {
            let entries = reader.entries_after(after, MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES)?;
            // The snapshot is the one at which the log begins. With the latest one, a newcomer would get almost no
            // chat.
            if entries.is_empty()
                && let Some(start) = reader.damage.note(columns::start_after(&mut reader.connection, after))?
            {
                return Ok(Continuation::Start(start.into()));
            }
            Ok(Continuation::Entries(entries))
        })
    }

    /// Reads the log's latest snapshot before an index.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn snapshot_before(
        self,
        index: u64,
    ) -> impl Future<Output = Result<Option<Snapshot<PeerId>>, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.damage.note(columns::snapshot_before(&reader.connection, index)))
    }

    /// Takes a part of the log out of the search index. It must still be there for that.
    ///
    /// # Errors
    ///
    /// Too many requests wait.
    pub fn unindex(self, expired: &Expired) -> impl Future<Output = Result<(), HistoryError>> + Send + use<> {
        let index = expired.index;
        self.searcher.ask(move |searcher| {
            searcher.forget(index);
            Ok(())
        })
    }

    /// Deletes a part of the log, which must have [left the memory](group::Group::expire).
    pub fn delete(self, expired: Expired) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.write(Chore::Delete(expired))
    }

    pub(super) fn write(self, chore: Chore) -> impl Future<Output = Option<u64>> + Send + use<> {
        self.queue.put_extras(Vec::new(), Some(chore)).map(Result::ok)
    }
}
