//! Runs the only thread that writes to the database, and keeps trying when the disk fails.
//!
//! Usually it takes all waiting batches, writes them in one transaction with one sync, and emits [`Event::Written`].
//!
//! Now suppose that the disk is full. The batches cannot be dropped, because later ones build on them. So the writer
//! emits [`Event::WriteFailed`], and repeats the write with growing pauses. When somebody has made room, it emits
//! [`Event::Recovered`] and goes on, and nothing is lost. Only damage or the closing of the store makes it give up.
//!
//! Between commits, it also makes the checkpoints, which copy SQLite's write-ahead log into the database, and removes
//! deleted text from the files.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use async_channel::{Receiver, Sender};

use super::batch::Batch;
use super::columns;
use super::commit::Database;
use super::damage::Damage;
use super::event::Event;
use super::footing::Footing;
use super::high_water::HighWaterFile;
use super::queue::{Extras, Queue};
use super::schema::WAL_BYTES;
use super::scrub::{Scrubbing, Target};
use crate::lock::DirectoryLock;
use crate::platform::file_len;

/// The pause before the first retry of a failed write. It is short, so that a person sees at once when the disk has
/// room again.
const FIRST_RETRY: Duration = Duration::from_millis(100);

/// The longest pause between two retries.
const LAST_RETRY: Duration = Duration::from_secs(5);

/// The bytes that a reader may keep in the write-ahead log before the operator is warned.
const MAX_HELD_BYTES: u64 = 6 << 20;

/// The state of the thread.
pub(super) struct Writer {
    pub(super) database: Database,
    /// The database's file, for the audit and the sweep. Closing it releases SQLite's locks, so it must outlive the
    /// last connection.
    pub(super) history: Arc<File>,
    /// The absolute path of the write-ahead log.
    pub(super) write_ahead_log: PathBuf,
    pub(super) damage: Damage,
    /// The file that counts the synced commits, by which the next start notices if some are lost.
    pub(super) mark: HighWaterFile,
    /// Shows whether the paths still lead to the files that are being written.
    pub(super) footing: Footing,
    pub(super) queue: Arc<Queue>,
    pub(super) events: Sender<Event>,
    /// A channel that closes when the readers' connections are closed.
    pub(super) readers: Receiver<()>,
    /// The lock, which the writer releases after the last connection is closed.
    pub(super) lock: DirectoryLock,
    /// The most pages of the database. Tests use it to simulate a full disk.
    #[cfg(test)]
    pub(super) max_pages: Arc<std::sync::atomic::AtomicU32>,
}

/// Emits an event if the thread panics. Otherwise the application would wait for its writes for ever, without a reason.
struct Panicked(Sender<Event>);

impl Drop for Panicked {
    fn drop(&mut self) {
        if thread::panicking() {
            let reason = "the thread that writes to the disk ended by a fault: start again".into();
            let _ = self.0.send_blocking(Event::WriteFailed { reason });
        }
    }
}

impl Writer {
    /// Starts the threads of the writer and its mark. They drop `ended` when they end.
    pub(super) fn start(self, ended: Sender<()>) -> io::Result<()> {
        let mark = self.mark.clone();
        let synced = self.mark.clone();
        let mark_ended = ended.clone();
        thread::Builder::new().name("store-mark".into()).spawn(move || {
            synced.keep_synced();
            drop(mark_ended);
        })?;
        let run = move || {
            self.run();
            drop(ended);
        };
        let spawned = thread::Builder::new().name("store-write".into()).spawn(run);
        // Nobody else would end the mark's thread.
        if spawned.is_err() {
            mark.close();
        }
        spawned.map(drop)
    }

    /// Writes until the queue is closed and empty.
    fn run(mut self) {
        let _unless_ended = Panicked(self.events.clone());
        let mut is_held = false;
        let mut scrubbing = Scrubbing::default();
        while let Some(batches) = self.next_batches(&mut scrubbing) {
            let Some(last) = batches.last().map(|batch| batch.ticket) else { continue };
            let began = Instant::now();
            self.database.names = self.queue.take_names();
            let Extras { records, chores, callers } = self.queue.take_extras();
            self.database.records = records;
            self.database.chores = chores;
            scrubbing.schedule(&self.database, began);
            let tried = self.attempt(&batches);
            let is_written = self.retry_until_written(&batches, tried);
            if !is_written {
                break;
            }
            let decided = self.database.log.bounds.decided;
            for caller in callers {
                let _ = caller.send(decided);
            }
            self.queue.note_displaced(decided, self.database.displaced.counts);
            self.queue.done(batches.len(), began.elapsed());
            self.tell(Event::Written { ticket: last });
            // The checkpoint comes after the answer, so nobody waits for it. If its failure went unreported, the
            // write-ahead log would grow without end on a disk that seems to work.
            if let Err(error) = self.checkpoint(&mut is_held)
                && !self.retry_until_written(&[], Err(error))
            {
                break;
            }
        }
        self.mark.close();
        // The last connection to close merges the write-ahead log into the database, and only this one can write.
        let _ = self.readers.recv_blocking();
        // If this fails, the next start finishes it.
        let _ = scrubbing.finish(self.target());
        drop(self.database);
        drop(self.history);
        drop(self.lock);
    }

    fn target(&self) -> Target<'_> {
        Target { database: &self.database, file: &self.history, write_ahead_log: &self.write_ahead_log }
    }

    /// Makes a checkpoint if one is due. `is_held` is true while a reader is known to make the write-ahead log grow.
    fn checkpoint(&self, is_held: &mut bool) -> rusqlite::Result<()> {
        let is_due = file_len(&self.write_ahead_log).is_ok_and(|len| len > WAL_BYTES);
        if !is_due {
            return Ok(());
        }
        self.queue.note_checkpoint();
        let was_held = *is_held;
        *is_held = self.database.checkpoint()? > MAX_HELD_BYTES;
        if *is_held && !was_held {
            tracing::warn!("history.db-wal keeps growing until a long read ends, such as a backup or an audit");
        }
        Ok(())
    }

    /// Waits for batches, and meanwhile removes deleted text from the files when that is due. Returns `None` if the
    /// writer should end.
    fn next_batches(&mut self, scrubbing: &mut Scrubbing) -> Option<Vec<Batch>> {
        while scrubbing.due().is_some_and(|at| self.queue.wait_until(at)) {
            let now = Instant::now();
            if !scrubbing.is_searching(now) {
                self.queue.note_checkpoint();
            }
            if let Err(error) = scrubbing.step(self.target(), now)
                && !self.retry_until_written(&[], Err(error))
            {
                return None;
            }
            // A sweep has many steps, and a batch waits for only one of them.
            if !self.queue.is_idle() {
                break;
            }
        }
        self.queue.take()
    }

    /// Takes the outcome of a first attempt to write the batches, or of a checkpoint if there are none. Reports a
    /// failure, and tries again as often as necessary. Returns false if the store was closed before an attempt
    /// succeeded.
    fn retry_until_written(&mut self, batches: &[Batch], mut tried: rusqlite::Result<()>) -> bool {
        let mut wait = FIRST_RETRY;
        let mut told = None;
        let mut may_have_gaps = false;
        let mut is_closed = false;
        loop {
            // The check comes after the write: if a file was deleted before the write ended, the batches are not safe.
            let trouble = match (self.footing.check(), &tried) {
                (Ok(()), Ok(())) => break,
                // No retry would succeed.
                (Ok(()), Err(error)) if columns::shows_damage(error) => {
                    self.queue.close();
                    self.damage.report(&error.to_string());
                    return false;
                }
                (Ok(()), Err(error)) => reason(error),
                (Err(lost), _) => lost.to_string(),
            };
            // The reason can change, and whoever has followed the first remedy needs to hear the next.
            if told.as_ref() != Some(&trouble) {
                tracing::info!(trouble, "a write failed");
                self.tell(Event::WriteFailed { reason: trouble.clone() });
                told = Some(trouble);
            }
            if is_closed {
                return false;
            }
            // A person who has just made room may leave at once, so closing gets one last attempt.
            is_closed = !self.queue.pause(wait);
            wait = (wait * 2).min(LAST_RETRY);
            if let Err(error) = &tried {
                may_have_gaps |= may_leave_gaps(error);
                tried = self.clear_write_ahead_log(may_have_gaps).and_then(|()| self.attempt(batches));
            }
        }
        if told.is_some() {
            tracing::info!("the disk takes writes again");
            self.queue.note_begun(Instant::now());
            self.tell(Event::Recovered);
        }
        true
    }

    /// Empties the write-ahead log before a retry, which also makes room. A reader prevents that, but holds up the
    /// retry only if the log may have gaps on disk, which would hide all later commits after a loss of power.
    fn clear_write_ahead_log(&self, may_have_gaps: bool) -> rusqlite::Result<()> {
        if !may_have_gaps {
            return self.database.scrub().map(drop);
        }
        if self.database.rewrite()? { Ok(()) } else { Err(busy()) }
    }

    /// Tries once to write the batches.
    fn attempt(&mut self, batches: &[Batch]) -> rusqlite::Result<()> {
        #[cfg(test)]
        self.limit_pages()?;
        let began = Instant::now();
        self.queue.note_begun(began);
        let is_synced = self.database.commit(batches)?;
        if is_synced {
            self.queue.note_synced(began.elapsed(), self.database.log.commits);
            // A mark that is behind does no harm, so this failure does not fail the commit.
            if let Err(error) = self.mark.write(self.database.log.commits) {
                tracing::debug!(%error, "the mark beside the database was not written");
            }
        }
        Ok(())
    }

    fn tell(&self, event: Event) {
        // Nobody receives events while the store is closing.
        let _ = self.events.send_blocking(event);
    }

    #[cfg(test)]
    fn limit_pages(&self) -> rusqlite::Result<()> {
        let pages = self.max_pages.load(std::sync::atomic::Ordering::SeqCst);
        self.database.connection.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(()))
    }
}

fn busy() -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY), None)
}

/// Returns false if an error certainly was no failed sync, after which the system forgets what is not on disk yet.
/// SQLite reports a sync that fails for lack of room as an I/O error, and not as a full disk.
fn may_leave_gaps(error: &rusqlite::Error) -> bool {
    use rusqlite::ErrorCode::{DatabaseBusy, DatabaseLocked, DiskFull};
    let Some(error) = error.sqlite_error() else { return true };
    // The index of the write-ahead log is never synced, and a full disk keeps it from growing too.
    let is_index_full = error.extended_code == rusqlite::ffi::SQLITE_IOERR_SHMSIZE;
    !is_index_full && !matches!(error.code, DiskFull | DatabaseBusy | DatabaseLocked)
}

/// Describes a failed write and its remedy.
fn reason(error: &rusqlite::Error) -> String {
    use rusqlite::ErrorCode::{DatabaseBusy, DatabaseLocked, DiskFull, ReadOnly, SystemIoFailure};
    let advice = match error.sqlite_error_code() {
        Some(DiskFull) => "make room on the disk",
        Some(DatabaseBusy | DatabaseLocked) => "end the program that holds history.db, perhaps an open sqlite3",
        Some(ReadOnly) => "make the data directory writable",
        Some(SystemIoFailure) => "check the disk",
        _ => "start again, which checks everything",
    };
    format!("cannot write to the data directory: {error}: {advice}")
}
