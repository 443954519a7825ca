//! Lets a member's event loop use its data directory without waiting for the disk.
//!
//! Every call into SQLite blocks, and a loop that blocked would miss its heartbeats. So [`Store::open`] starts threads,
//! and [`Store`] only passes work to them:
//!
//! - A write goes through [`Store::submit`], which returns at once. An [`Event::Written`] later names the batch's
//!   ticket.
//! - A read, such as that of chat messages by [`Store::lines`], returns a future, which the thread that reads resolves.
//! - A search has yet another thread, so that a slow one does not delay a peer that is catching up.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use async_channel::Receiver;
use chat::{Annotation, ArchivePage, Scope, Search};
use futures::FutureExt as _;
use group::fitness::DiskSample;
use group::service::{InitialConfig, Level};
use group::{Displaced, HistoryError, Line, Name, Page, Pattern, Record, Recovered};
use history::{Entries, Entry, Gaps, Index, LogRecord, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MessageId, Session};
use overlay::PeerId;

use super::audit::{AuditReport, Audits, Subject};
use super::batch::Batch;
use super::damage::{Damage, Findings};
use super::erasure::Hashes;
use super::error::{OpenError, Unusable};
use super::event::Event;
use super::footing::Footing;
use super::messages::{self, Messages};
use super::open::{self, Found, Unlocked};
use super::patterns::Patterns;
use super::queue::{Queue, Refused};
use super::reader::Reader;
use super::search::Searcher;
use super::shortage::Shortage;
use super::syncs::Syncs;
use super::upkeep::Upkeep;
use super::worker::Worker;
use super::writer::Writer;
use super::{archive, displaced, records, schema, stranded};

/// The most events that may wait for the application. Beyond that, the writer waits. The application takes them in each
/// turn of its loop.
const MAX_EVENTS: usize = 1024;

/// An open data directory. After a drop, the store still writes the batches in its queue, and then releases the
/// directory.
#[derive(Debug)]
pub struct Store {
    pub(super) queue: Arc<Queue>,
    recovered: Recovered,
    initial_config: Option<InitialConfig>,
    level: Level,
    reader: Worker<Reader>,
    searcher: Worker<Searcher>,
    audits: Audits,
    damage: Arc<Findings>,
    /// True once the store is closing, which makes the threads that only read stop early.
    ending: Arc<AtomicBool>,
    /// A channel that closes when the writer ends.
    ended: Receiver<()>,
    #[cfg(test)]
    pub(super) max_pages: Arc<std::sync::atomic::AtomicU32>,
}

/// A data directory just after it was opened.
#[derive(Debug)]
pub struct Opened {
    /// The store, for writes and reads.
    pub store: Store,
    /// The events of the store.
    pub events: Receiver<Event>,
    /// The restored state.
    pub found: Found,
}

/// Makes sure that a member could use a data directory now. Creates it if it is missing.
///
/// # Errors
///
/// Another process uses the directory, or it cannot be created or written.
pub fn check_free(path: &Path) -> Result<(), OpenError> {
    open::check_free(path).map_err(|why| OpenError { path: path.to_owned(), why })
}

impl Store {
    /// Opens a data directory, and creates it if it is missing; its parent must exist. The call blocks while it checks
    /// everything.
    ///
    /// The new incarnation of the peer is on disk when the call returns.
    ///
    /// # Errors
    ///
    /// This process may not use the directory, or its content is damaged or unknown: see [`OpenError`]. Only a damaged
    /// store is moved aside.
    pub fn open(directory: &Path) -> Result<Opened, OpenError> {
        Self::begin(directory).map_err(|why| OpenError { path: directory.to_owned(), why })
    }

    fn begin(directory: &Path) -> Result<Opened, Unusable> {
        let Unlocked { files, lock, database, mark, found, recovered, initial_config, level } = open::open(directory)?;
        let footing = Footing::new(&files);
        let no_thread = |_| Unusable::Short(Shortage::Threads);
        let connect = || schema::connect_to_read(&files.history());
        let (sender, events) = async_channel::bounded(MAX_EVENTS);
        let (ended_sender, ended) = async_channel::bounded(1);
        // Nothing is sent on this channel. Each thread that reads holds a sender, so the writer can wait until all have
        // closed their connections.
        let (open, readers) = async_channel::bounded(1);
        let damage = Damage { note: files.damaged(), events: sender.clone(), found: Arc::default() };
        let queue = Arc::new(Queue::new(database.log.bounds));
        queue.note_displaced(database.log.bounds.decided, database.displaced.counts);
        let ending = Arc::new(AtomicBool::new(false));
        let reader = Reader { connection: connect()?, damage: damage.clone() };
        let searcher = Searcher {
            path: files.search(),
            footing: footing.clone(),
            peer: found.identity.id(),
            history: connect()?,
            damage: damage.clone(),
            index: None,
            erasing: BTreeSet::new(),
            hashes: Hashes::default(),
            ending: ending.clone(),
        };
        let write_ahead_log = std::path::absolute(files.write_ahead_log())?;
        let subject = Subject {
            history: Arc::new(File::options().read(true).write(true).open(files.history())?),
            files,
            footing: footing.clone(),
            identity: found.identity.clone(),
            mark: mark.clone(),
            damage: damage.clone(),
            ending: ending.clone(),
        };
        #[cfg(test)]
        let max_pages = Arc::new(std::sync::atomic::AtomicU32::new(u32::MAX - 1));
        let writer = Writer {
            database,
            history: subject.history.clone(),
            write_ahead_log,
            damage: damage.clone(),
            mark,
            footing,
            queue: queue.clone(),
            events: sender,
            readers,
            lock,
            #[cfg(test)]
            max_pages: max_pages.clone(),
        };
        let store = Self {
            audits: Audits::start(subject, open.clone()).map_err(no_thread)?,
            damage: damage.found,
            reader: Worker::start("store-read", reader, ending.clone(), open.clone()).map_err(no_thread)?,
            searcher: Worker::start("store-search", searcher, ending.clone(), open).map_err(no_thread)?,
            queue,
            recovered,
            initial_config,
            level,
            ending,
            ended,
            #[cfg(test)]
            max_pages,
        };
        writer.start(ended_sender).map_err(no_thread)?;
        Ok(Opened { store, events, found })
    }

    /// Hands in a batch. Never waits.
    ///
    /// # Errors
    ///
    /// The store hands the batch back if it does not fit the log, or if too many bytes wait for the disk. After
    /// [`Refusal::Full`](crate::Refusal::Full), hand it in again when the next [`Event::Written`] comes. The store
    /// takes a batch of any size once nothing else waits.
    pub fn submit(&self, batch: Batch) -> Result<(), Refused> {
        self.queue.push(batch, Instant::now())
    }

    /// Returns the time at which the oldest unwritten batch was handed in. A leader yields if its disk takes longer
    /// than `timeout` for a write.
    pub fn oldest_unwritten(&self) -> Option<Instant> {
        self.queue.oldest()
    }

    /// Returns how the disk keeps up. Each sync appears in one sample only, and errors come as events instead.
    pub fn sample(&self) -> DiskSample {
        self.queue.sample(Instant::now())
    }

    /// Checks the whole directory, which takes seconds for a million entries. A long check is not repeated at once. The
    /// same check runs slowly in the background. See [`damage`](Self::damage) and [`audit_report`](Self::audit_report)
    /// afterwards.
    pub fn audit(&self) -> impl Future<Output = ()> + Send + use<> {
        self.audits.request().map(drop)
    }

    /// Returns what the audits have shown so far.
    pub fn audit_report(&self) -> AuditReport {
        self.audits.report()
    }

    /// Returns the damage that a read, a write or an audit has found. An audit causes no [`Event::Damaged`].
    pub fn damage(&self) -> Option<&str> {
        self.damage.first.get().map(String::as_str)
    }

    /// Treats damage that a read finds like that of an audit, so the caller decides when to
    /// [quarantine](Self::quarantine).
    pub fn tolerate_damage(&self) {
        self.damage.is_tolerated.store(true, Ordering::Relaxed);
    }

    /// Gives up a store with [damage](Self::damage). It emits [`Event::Damaged`], and the next start moves it aside.
    pub fn quarantine(&self) -> impl Future<Output = ()> + Send + use<> {
        let report = move |reader: &mut Reader| {
            if let Some(what) = reader.damage.found.first.get() {
                reader.damage.report(what);
            }
            Ok(())
        };
        self.reader.ask(report).map(drop)
    }

    /// Returns what the store held when it was opened, beside what is in [`Found`].
    pub fn recovered(&self) -> &Recovered {
        &self.recovered
    }

    /// Returns the highest level that the store's log had reached when it was opened, decided or not.
    pub fn level(&self) -> Level {
        self.level
    }

    /// Returns the initial configuration that the store held when it was opened.
    pub fn initial_config(&self) -> Option<&InitialConfig> {
        self.initial_config.as_ref()
    }

    /// Returns the work beside the log's batches, such as storing the group's records and deleting old entries.
    pub fn upkeep(&self) -> Upkeep<'_> {
        Upkeep { queue: &self.queue, reader: &self.reader, searcher: &self.searcher }
    }

    /// Replaces the stored names of members and voters, together with the next batch.
    pub fn save_names(&self, names: Vec<(PeerId, Name)>) {
        self.queue.put_names(names);
    }

    /// Writes records of the chat together with the next batch. Resolves to true once they are written.
    pub fn save_records(&self, records: Vec<Record>) -> impl Future<Output = bool> + Send + use<> {
        self.queue.put_extras(records, None).map(|written| written.is_ok())
    }

    /// Returns all records of the chat.
    ///
    /// # Errors
    ///
    /// They cannot be read.
    pub fn records(&self) -> impl Future<Output = Result<Vec<Record>, HistoryError>> + Send + use<> {
        self.reader
            .ask(|reader| records::read(&reader.connection).map_err(|error| HistoryError::Disk(error.to_string())))
    }

    /// Returns the last messages before an index, within the limits of [`lines`](Self::lines).
    ///
    /// # Errors
    ///
    /// The messages cannot be read, or too many requests wait.
    pub fn lines_before(
        &self,
        before: Index,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.lines_before(before, limit))
    }

    /// Returns the annotations of those among some messages that have one.
    ///
    /// # Errors
    ///
    /// The entries cannot be read, or too many requests wait.
    pub fn annotations(
        &self,
        messages: Vec<MessageId>,
    ) -> impl Future<Output = Result<BTreeMap<MessageId, Annotation>, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.damage.note(messages::annotations(&reader.connection, messages)))
    }

    /// Returns a message by its id, even if it is [stranded](Displaced::stranded).
    ///
    /// # Errors
    ///
    /// The entries cannot be read, or too many requests wait.
    pub fn find(&self, id: MessageId) -> impl Future<Output = Result<Option<Line>, HistoryError>> + Send + use<> {
        self.messages().find(id).map(|found| Ok(found?.map(|(line, _)| line)))
    }

    /// Returns the lookups of messages by id and by time.
    pub fn messages(&self) -> Messages<'_> {
        Messages(&self.reader)
    }

    /// Returns the indexes before the log whose messages the disk lacks.
    ///
    /// # Errors
    ///
    /// They cannot be read, or too many requests wait.
    pub fn gaps(&self) -> impl Future<Output = Result<Gaps, HistoryError>> + Send + use<> {
        let read = |connection: &mut rusqlite::Connection| archive::gaps(&*connection.transaction()?);
        self.reader.ask(move |reader| reader.damage.note(read(&mut reader.connection)))
    }

    /// Returns the newest page within some decided indexes, unless the disk lacks the last of them.
    ///
    /// # Errors
    ///
    /// The entries cannot be read, or too many requests wait.
    pub fn archive_page(
        &self,
        wanted: Range<u64>,
    ) -> impl Future<Output = Result<Option<ArchivePage>, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.damage.note(archive::read_page(&mut reader.connection, wanted)))
    }

    /// Returns the decided length on disk, and what had become of the displaced entries by then.
    pub fn displaced(&self) -> (u64, Displaced) {
        self.queue.displaced()
    }

    /// Returns the next page of displaced messages: see [`history::DisplacedRead`].
    ///
    /// # Errors
    ///
    /// The messages cannot be read, or too many requests wait.
    pub fn displaced_after(
        &self,
        after: Option<(u64, Session)>,
    ) -> impl Future<Output = Result<Vec<LogRecord>, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.damage.note(displaced::page(&reader.connection, after)))
    }

    /// Searches the [stranded](Displaced::stranded) messages, within the limits of [`search`](Self::search).
    ///
    /// # Errors
    ///
    /// As for [`search`](Self::search).
    pub fn search_stranded(
        &self,
        text: String,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.searcher.ask(move |searcher| stranded::search(&searcher.history, &search_for_words(&text)?, limit))
    }

    /// Returns the searches by pattern.
    pub fn patterns(&self) -> Patterns<'_> {
        Patterns(&self.searcher)
    }

    /// Returns the times that the disk has taken since the start.
    pub fn syncs(&self) -> Syncs {
        self.queue.syncs()
    }

    /// Returns the entries after an index, decided or not, up to the first gap. The limits are a number of entries and
    /// their total [`Entry::weight`](history::Entry::weight). The first entry is returned whatever its weight. The
    /// result is empty if the entry right after the index is missing.
    ///
    /// The answer includes everything written before the call, and may lack later batches.
    ///
    /// # Errors
    ///
    /// The entries cannot be read, or too many requests wait.
    pub fn entries_after(
        &self,
        after: u64,
        max_entries: usize,
        max_bytes: usize,
    ) -> impl Future<Output = Result<Entries<PeerId>, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.entries_after(after, max_entries, max_bytes))
    }

    /// Applies `pick` to the entries after an index, up to the index `until`, and returns at most `most` results. Also
    /// returns the last index that it looked at.
    ///
    /// # Errors
    ///
    /// The log begins later, the entries cannot be read, or too many requests wait.
    pub fn pick<T, F>(
        &self,
        mut after: u64,
        until: u64,
        most: usize,
        pick: F,
    ) -> impl Future<Output = Result<(Vec<T>, u64), HistoryError>> + Send + use<T, F>
    where
        T: Send + 'static,
        F: Fn(Index, &Entry<PeerId>) -> Option<T> + Send + 'static,
    {
        self.reader.ask(move |reader| {
            if after < until {
                reader.has_all_after(after)?;
            }
            let mut picked = Vec::new();
            while after < until && picked.len() < most {
                let entries = reader.entries_after(after, MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES)?;
                if entries.is_empty() {
                    break;
                }
                let places = (after + 1..=until).filter_map(Index::new).zip(entries.iter());
                picked.extend(places.filter_map(|(index, entry)| pick(index, &entry)).take(most - picked.len()));
                after += entries.len();
            }
            Ok((picked, after))
        })
    }

    /// Returns the messages from an index on, or else the last ones, confirmed or not. An answer has at most `limit` or
    /// 10,000 messages, and about 8 MiB.
    ///
    /// # Errors
    ///
    /// The messages cannot be read, or too many requests wait.
    pub fn lines(
        &self,
        from: Option<Index>,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.reader.ask(move |reader| reader.lines(from, limit))
    }

    /// Searches for confirmed messages before an index that contain all words of `text`. It passes the newest ones to
    /// `then`, in their order: at most `limit` or 10,000, and about 8 MiB. The search includes everything written
    /// before the call. `then` runs on the thread that searches.
    ///
    /// # Errors
    ///
    /// The text has no word or more than 32, the messages cannot be read, or too many requests wait.
    pub fn search<T, F>(
        &self,
        text: String,
        before: u64,
        limit: usize,
        then: F,
    ) -> impl Future<Output = Result<T, HistoryError>> + Send + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce(Page) -> T + Send + 'static,
    {
        self.searcher.ask(move |searcher| searcher.search(&search_for_words(&text)?, before, limit).map(then))
    }

    /// Writes the batches in the queue and releases the directory. If the disk is full, the remaining batches are lost;
    /// no [`Event::Written`] has named them.
    pub async fn close(self) {
        let ended = self.ended.clone();
        drop(self);
        // The expected result is an error: it shows that the writer has closed its end of the channel.
        let _ = ended.recv().await;
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        self.ending.store(true, Ordering::Relaxed);
        self.queue.close();
    }
}

/// Returns a search of the whole history that knows no rooms.
fn search_for_words(text: &str) -> Result<Search, HistoryError> {
    Ok(Search { pattern: Pattern::words(text)?, scope: Scope::default() })
}
