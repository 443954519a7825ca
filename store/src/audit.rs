//! Looks for damage in the background while the store is in use.
//!
//! Suppose that a bit flips in an old entry. Nothing reads that entry, so the member would seem healthy until the day
//! on which its copy is needed. A thread therefore reads the whole database from time to time, and checks every
//! checksum. `folkmoot doctor` can also ask for such a *pass*, and then waits for it.
//!
//! Each pass has a fresh connection, whose cache hides nothing. It reads in short transactions, because a long one
//! would keep SQLite from reusing its write-ahead log. Between them it pauses, unless somebody is waiting.
//!
//! Damage in the database is only recorded. The member decides when to give up the store, because the quorum may still
//! need its vote. The content of the files `identity` (the key) and `mark` (the count of synced commits) is also in
//! memory, so those are simply written again.

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use std::{io, thread};

use futures::channel::oneshot;
use rusqlite::{Connection, InterruptHandle};
use secure::Identity;
use tracing::warn;

use super::columns::{self, Unread};
use super::damage::Damage;
use super::files::Files;
use super::footing::Footing;
use super::high_water::HighWaterFile;
use super::{identity, lineage, platform, quarantine, schema, verify, witness};

/// The time from the start to the first pass, and the least between two passes.
const MIN_INTERVAL: Duration = Duration::from_secs(60);

/// The most time between two passes.
const MAX_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Within those bounds, the pause after a pass is this many times its work.
const REST_PER_WORK: u32 = 10_000;

/// The pause after each step of a scheduled pass is this many times the step's work. The same ratio limits how soon a
/// request can repeat a long pass.
const BREAK_PER_WORK: u32 = 50;

/// The work up to which a pass may be repeated on request without a break.
const SHORT_PASS: Duration = Duration::from_secs(1);

/// The most requests that wait.
const MAX_WAITING: usize = 64;

/// What the audits of a data directory have shown, beside [damage](crate::Store::damage).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct AuditReport {
    /// The end of the last pass in this run that found the database whole.
    pub passed_at: Option<SystemTime>,
    /// The reason why the last pass could not finish.
    pub obstacle: Option<String>,
    /// The files that the last pass has written again.
    pub repaired: Vec<&'static str>,
    /// The folders with earlier stores that were damaged.
    pub quarantined: Vec<PathBuf>,
    /// The folders with records of the chat that a sole voter has given up.
    pub lost_facts: Vec<PathBuf>,
}

/// The handle of the thread, which ends when this is dropped.
pub(super) struct Audits {
    requests: SyncSender<oneshot::Sender<()>>,
    shared: Arc<Mutex<Shared>>,
}

/// What the thread shares with its handle.
#[derive(Default)]
struct Shared {
    report: AuditReport,
    /// Ends the query that is running, so that closing the store need not wait for it.
    interrupt: Option<InterruptHandle>,
}

/// The store that is audited.
pub(super) struct Subject {
    pub(super) files: Files,
    /// The database's file. Closing it would release SQLite's locks, so the writer keeps it open until its own end.
    pub(super) history: Arc<File>,
    /// Shows whether the paths still lead to the files that the store has opened.
    pub(super) footing: Footing,
    pub(super) identity: Identity,
    pub(super) mark: HighWaterFile,
    pub(super) damage: Damage,
    /// True once the store is closing.
    pub(super) ending: Arc<AtomicBool>,
}

/// The state of the thread.
struct Auditor {
    subject: Subject,
    requests: Receiver<oneshot::Sender<()>>,
    /// The caller that waits for the current pass.
    caller: Option<oneshot::Sender<()>>,
    shared: Arc<Mutex<Shared>>,
    /// The time that the current or last pass has worked.
    work: Duration,
}

impl Audits {
    /// Starts the thread, which drops `open` once it has no connection any more.
    pub(super) fn start(subject: Subject, open: async_channel::Sender<()>) -> io::Result<Self> {
        let (sender, requests) = sync_channel(MAX_WAITING);
        let shared = Arc::<Mutex<Shared>>::default();
        let auditor = Auditor { subject, requests, caller: None, shared: shared.clone(), work: Duration::ZERO };
        thread::Builder::new().name("store-audit".into()).spawn(move || {
            auditor.run();
            drop(open);
        })?;
        Ok(Self { requests: sender, shared })
    }

    /// Asks for a pass. The channel closes when the report is up to date.
    pub(super) fn request(&self) -> oneshot::Receiver<()> {
        let (caller, done) = oneshot::channel();
        // If too many requests wait, this one is dropped, and its channel closes at once.
        let _ = self.requests.try_send(caller);
        done
    }

    pub(super) fn report(&self) -> AuditReport {
        lock(&self.shared).report.clone()
    }
}

impl Drop for Audits {
    fn drop(&mut self) {
        lock(&self.shared).interrupt.iter().for_each(InterruptHandle::interrupt);
    }
}

impl std::fmt::Debug for Audits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.report().fmt(f)
    }
}

impl Auditor {
    fn run(mut self) {
        self.list_folders();
        let mut last_pass = Instant::now();
        loop {
            let interval = (self.work * REST_PER_WORK).clamp(MIN_INTERVAL, MAX_INTERVAL);
            self.caller = match self.requests.recv_timeout(interval.saturating_sub(last_pass.elapsed())) {
                Err(RecvTimeoutError::Disconnected) => return,
                request => request.ok(),
            };
            self.list_folders();
            // A monitor that keeps asking must not keep the disk busy.
            let is_scheduled = self.caller.is_none();
            let may_repeat = self.work <= SHORT_PASS || self.work * BREAK_PER_WORK <= last_pass.elapsed();
            if is_scheduled || may_repeat {
                self.pass();
                last_pass = Instant::now();
            }
            self.caller = None;
        }
    }

    /// Updates the report's lists of folders with damaged data.
    fn list_folders(&self) {
        let lost_facts = quarantine::list(&self.subject.files, quarantine::FACTS);
        let quarantined = quarantine::stores(&self.subject.files);
        let report = &mut lock(&self.shared).report;
        report.lost_facts = lost_facts;
        report.quarantined = quarantined;
    }

    /// Makes a pass, and reports what kept it from finishing. The same obstacle is logged only once in a row.
    fn pass(&mut self) {
        self.work = Duration::ZERO;
        let obstacle = match self.try_pass() {
            Err(error) if !self.is_ending() => Some(error),
            _ => None,
        };
        let report = &mut lock(&self.shared).report;
        if let Some(error) = &obstacle
            && report.obstacle != obstacle
        {
            warn!(%error, "cannot check the data directory");
        }
        report.obstacle = obstacle;
    }

    fn try_pass(&mut self) -> Result<(), String> {
        // A directory that was moved away may be put back, and another one at its path is not this store's.
        self.subject.footing.check().map_err(|lost| lost.to_string())?;
        let repaired = self.repair_files().map_err(|error| error.to_string())?;
        lock(&self.shared).report.repaired = repaired;
        if self.subject.damage.found.first.get().is_some() {
            return Ok(());
        }
        // Damage costs the member its identity, so it has to show twice.
        let checked = match self.check_database().map_err(blame_unreadable) {
            Err(Unread::Damaged(_)) => self.check_database().map_err(blame_unreadable),
            other => other,
        };
        match checked {
            Ok(()) => lock(&self.shared).report.passed_at = Some(SystemTime::now()),
            Err(Unread::Damaged(what)) => self.subject.damage.remember(&what),
            Err(Unread::Sql(error)) => return Err(error.to_string()),
        }
        Ok(())
    }

    fn repair_files(&self) -> io::Result<Vec<&'static str>> {
        let Subject { files, identity, mark, .. } = &self.subject;
        let mut repaired = Vec::new();
        if identity::read(&files.identity(), identity.id())?.is_err() {
            identity::write(&files.identity(), identity)?;
            repaired.push("identity");
        }
        if mark.repair()? {
            repaired.push("mark");
        }
        for file in &repaired {
            warn!("the file `{file}` in the data directory was damaged or gone, and has been written again");
        }
        Ok(repaired)
    }

    fn check_database(&mut self) -> columns::Result<()> {
        // SQLite would take an empty file for a new database, and delete the write-ahead log.
        if self.subject.history.metadata().is_ok_and(|found| found.len() == 0) {
            return Err(Unread::Damaged("history.db is empty".into()));
        }
        if self.caller.is_none() {
            // The system's cache could hide damage on the disk itself.
            platform::drop_from_cache(&self.subject.history);
        }
        let mut connection = schema::connect_to_read(&self.subject.files.history())?;
        lock(&self.shared).interrupt = Some(connection.get_interrupt_handle());
        let last = self.step(&mut connection, check_own_rows)?;
        self.step(&mut connection, |connection| schema::check(connection, "quick_check(1)"))?;
        self.step(&mut connection, verify::beside_entries)?;
        // Later entries wait for the next pass, or a busy writer would keep this one from ending.
        let mut checked = 0;
        while checked < last {
            let reached = self.step(&mut connection, |connection| verify::entries_after(connection, checked))?;
            checked = reached.unwrap_or(last);
        }
        Ok(())
    }

    /// Runs a check in a transaction of its own, and then takes a break unless somebody is waiting.
    fn step<T>(
        &mut self,
        connection: &mut Connection,
        check: impl FnOnce(&Connection) -> columns::Result<T>,
    ) -> columns::Result<T> {
        if self.is_ending() {
            let interrupted = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_INTERRUPT);
            return Err(rusqlite::Error::SqliteFailure(interrupted, None).into());
        }
        let began = Instant::now();
        let checked = check(&*connection.transaction()?)?;
        let took = began.elapsed();
        self.work += took;
        if self.caller.is_none() {
            // A request ends the pause, and the rest of the pass then runs at full speed.
            let pause = (took * BREAK_PER_WORK).min(MIN_INTERVAL);
            self.caller = self.requests.recv_timeout(pause).ok();
        }
        Ok(checked)
    }

    fn is_ending(&self) -> bool {
        self.subject.ending.load(Ordering::Relaxed)
    }
}

/// Counts a bad sector or a file that was cut short as damage, unlike other failures of the disk, which may pass.
fn blame_unreadable(error: Unread) -> Unread {
    use rusqlite::ffi::{SQLITE_IOERR_READ, SQLITE_IOERR_SHORT_READ};
    match error {
        Unread::Sql(rusqlite::Error::SqliteFailure(failure, _))
            if [SQLITE_IOERR_READ, SQLITE_IOERR_SHORT_READ].contains(&failure.extended_code) =>
        {
            Unread::Damaged("a part of history.db or its write-ahead log cannot be read".into())
        }
        other => other,
    }
}

/// Checks the header and the rows that a backup lacks, and returns the last index of the log.
fn check_own_rows(connection: &Connection) -> columns::Result<u64> {
    let is_known = (schema::STEPS.len() as i64..=schema::LATEST).contains(&schema::version(connection)?);
    if !is_known || schema::application_id(connection)? != schema::APPLICATION_ID {
        return Err(Unread::Damaged("the header of history.db is not what was written".into()));
    }
    columns::identity(connection)?;
    witness::read(connection)?;
    lineage::read(connection)?;
    Ok(columns::log(connection)?.bounds.last)
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
