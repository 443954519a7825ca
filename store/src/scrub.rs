//! Removes deleted text from the database's files, in the writer's spare moments.
//!
//! After a commit has deleted a private message, old versions of its pages are still in the database or in the
//! write-ahead log. They would stay until megabytes of other writes have followed, which on a quiet member can take
//! months. So a few seconds later, a *scrub* copies the new versions into the database, and empties the log.
//!
//! After a retracted message is erased, a [sweep](crate::slack) follows, which overwrites the copies that SQLite leaves
//! in the unused parts of pages. It takes many short steps, and waiting batches go between them.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, Instant};

use history::Earliest as _;
use rusqlite::{Transaction, TransactionBehavior};

use super::commit::Database;
use super::slack::Sweep;

/// How long deleted text may stay in the files. One checkpoint serves all deletions within that time.
const SCRUB_DELAY: Duration = Duration::from_secs(5);

/// The same for erased text, which has already waited for its hashes. It is also the pause before another attempt if a
/// long read, such as a backup, still needs the old pages.
const SHORT_DELAY: Duration = Duration::from_secs(1);

/// The work that is due.
#[derive(Debug, Default)]
pub(super) struct Scrubbing {
    /// The time of the next scrub, if one is needed.
    scrub_at: Option<Instant>,
    /// True if a sweep must begin after the next scrub, or when the present sweep has ended.
    needs_sweep: bool,
    /// The present sweep, and the time of its next step.
    sweep: Option<(Sweep, Instant)>,
}

/// The files that are cleaned.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) database: &'a Database,
    pub(super) file: &'a File,
    pub(super) write_ahead_log: &'a Path,
}

impl Scrubbing {
    /// Schedules what must follow the database's next commit.
    pub(super) fn schedule(&mut self, database: &Database, now: Instant) {
        if database.needs_sweep() {
            self.needs_sweep = true;
            self.scrub_at = self.scrub_at.earliest(Some(now + SHORT_DELAY));
        } else if database.needs_scrub() {
            self.scrub_at.get_or_insert(now + SCRUB_DELAY);
        }
    }

    /// Returns the time of the next step.
    pub(super) fn due(&self) -> Option<Instant> {
        self.scrub_at.earliest(self.sweep.as_ref().map(|(_, at)| *at))
    }

    /// Returns true if the next step only reads.
    pub(super) fn is_searching(&self, now: Instant) -> bool {
        self.scrub_at.is_none_or(|at| now < at) && self.sweep.as_ref().is_some_and(|(sweep, _)| sweep.is_searching())
    }

    /// Takes the step that is due.
    pub(super) fn step(&mut self, target: Target<'_>, now: Instant) -> rusqlite::Result<()> {
        if self.scrub_at.is_some_and(|at| at <= now) {
            // This is the time of the next attempt, in case a reader or an error prevents this one.
            self.scrub_at = Some(now + SHORT_DELAY);
            if target.database.scrub()? {
                self.scrub_at = None;
                self.begin_sweep(target.database, now)?;
            }
            return Ok(());
        }
        let Some((sweep, at)) = &mut self.sweep else { return Ok(()) };
        // The same goes for a step of the sweep.
        *at = now + SHORT_DELAY;
        let swept = if sweep.is_searching() { Some(sweep.search(target.file)) } else { clear(sweep, target)? };
        match swept {
            // The step must wait for a reader or another program.
            None => return Ok(()),
            Some(Ok(())) if !sweep.is_done() => {
                *at = now;
                return Ok(());
            }
            Some(Ok(())) => {}
            // The audit reports a file that cannot be read, and the next start sweeps it again.
            Some(Err(error)) => {
                tracing::warn!(%error, "history.db may keep erased text in the unused parts of its pages")
            }
        }
        self.sweep = None;
        // Another erasure has come meanwhile, perhaps in pages that this sweep had passed.
        if self.needs_sweep {
            self.scrub_at.get_or_insert(now);
        }
        Ok(())
    }

    /// Takes all remaining steps at once, unless a reader is in the way.
    pub(super) fn finish(&mut self, target: Target<'_>) -> rusqlite::Result<()> {
        let now = Instant::now();
        if self.scrub_at.is_some() {
            self.scrub_at = Some(now);
        }
        if let Some((_, at)) = &mut self.sweep {
            *at = now;
        }
        // A step that has to wait puts itself off, which ends the loop.
        while self.due().is_some_and(|at| at <= now) {
            self.step(target, now)?;
        }
        Ok(())
    }

    fn begin_sweep(&mut self, database: &Database, now: Instant) -> rusqlite::Result<()> {
        if self.needs_sweep && self.sweep.is_none() {
            self.sweep = Sweep::begin(&database.connection)?.map(|sweep| (sweep, now));
            self.needs_sweep = false;
        }
        Ok(())
    }
}

/// Clears the pages that a sweep has found. Returns `None` if that must wait for a reader or for another program.
fn clear(sweep: &mut Sweep, target: Target<'_>) -> rusqlite::Result<Option<std::io::Result<()>>> {
    let connection = &target.database.connection;
    if !target.database.scrub()? {
        return Ok(None);
    }
    // A person may have the database open in `sqlite3`. Its checkpoint is the only other way into the file, and has
    // nothing to copy while the log is empty and this lock keeps it so.
    let lock = Transaction::new_unchecked(connection, TransactionBehavior::Immediate)?;
    if !fs::metadata(target.write_ahead_log).is_ok_and(|log| log.len() == 0) {
        return Ok(None);
    }
    let cleared = sweep.clear(target.file);
    lock.rollback()?;
    // SQLite's cache has the pages as they were, and would write them back so.
    connection.execute_batch("PRAGMA shrink_memory")?;
    Ok(Some(cleared))
}
