//! Copies the history of a data directory into a single file, from which a group can be founded again.
//!
//! Copying the files of a running member is not safe: they change meanwhile, and the copy would be the same voter at an
//! earlier time, which has forgotten its later promises. So a backup is a new SQLite database, filled from one read
//! transaction. It has the decided entries and the unconfirmed chat, but no identity and no votes.
//!
//! 1. [`write()`] fills a temporary file, and checks every entry on the way. The file gets its name only when it is
//!    whole.
//! 2. [`check()`] verifies such a file later, without changing it.
//! 3. A restore makes it the `history.db` of an empty directory. The member that starts there gets a new identity, and
//!    is the first one of a new group. If it passed for the original group, a trial restore could replace the live
//!    history.

mod check;
mod contents;
mod facts;
mod folder;
mod label;
mod pool;
mod restore;
mod voters;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use group::service::{InitialConfig, Level, Machine};
use history::RunningHash;
use rusqlite::types::Value;
use rusqlite::{Connection, params_from_iter};
use thiserror::Error;
use tracing::warn;

pub use self::check::{Flaw, check};
pub use self::contents::Contents;
pub use self::folder::{Absence, FileFolder, VerifiedFile};
pub(crate) use self::restore::is_unfinished;
#[doc(hidden)]
pub use self::restore::{Restore, RestoreError};
use super::columns::{self, ENTRY, Insert, Log, Unread};
use super::files::Files;
use super::log_bounds::LogBounds;
use super::state::{StateFile, States};
use super::{archive, erasure, initial_config, names, origin, schema, unsigned, upgrade, verify};

/// The size of the pieces in which entries are copied.
const PIECE_BYTES: usize = 1 << 20;

/// The reasons why no backup was written. No partial file is left behind.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum BackupError {
    /// There is a file at the path already.
    #[error("{} already exists: choose another path", .0.display())]
    Exists(PathBuf),
    /// The file cannot be created.
    #[error("cannot write {path}: {1}", path = .0.display())]
    Write(PathBuf, #[source] io::Error),
    /// The history cannot be read, is damaged or incomplete, or does not fit on the disk.
    #[error("cannot copy {path} into the backup: {1}", path = .0.display())]
    Copy(PathBuf, String),
}

/// Returns the last index that a backup of a data directory would hold at this moment.
///
/// # Errors
///
/// The directory has no readable history.
pub fn decided(directory: &Path) -> Result<u64, BackupError> {
    reading(directory, voters::confirmed)
}

/// Returns the last index that a data directory has stored. The mark of [`decided`] entries is written lazily, so after
/// a crash the entries beyond it may have been confirmed too.
///
/// # Errors
///
/// The directory has no readable history.
pub fn accepted(directory: &Path) -> Result<u64, BackupError> {
    reading(directory, |source| Ok(columns::log(source)?.bounds.last))
}

/// Writes a backup of a data directory, which may be in use, and returns its last index. Every entry is checked on the
/// way. `progress` gets the number of entries copied and their total.
///
/// # Errors
///
/// See [`BackupError`].
pub fn write(directory: &Path, path: &Path, progress: impl FnMut(u64, u64)) -> Result<u64, BackupError> {
    write_vouched(directory, path, None, progress)
}

/// Like [`write()`], and labels the backup as current if it reaches `vouched`: a read index that a quorum has given
/// since the backup was requested.
#[doc(hidden)]
pub fn write_vouched(
    directory: &Path,
    path: &Path,
    vouched: Option<u64>,
    progress: impl FnMut(u64, u64),
) -> Result<u64, BackupError> {
    create(path, |_, partial| fill(directory, partial, vouched, progress))
}

/// Does the same in the empty file that [`create`] has made at `partial`.
#[doc(hidden)]
pub fn fill(
    directory: &Path,
    partial: &Path,
    vouched: Option<u64>,
    progress: impl FnMut(u64, u64),
) -> Result<u64, BackupError> {
    // The state comes first, so that the entries reach at least as far.
    let state =
        States::of(directory).latest().map_err(|error| BackupError::Copy(directory.into(), error.to_string()))?;
    reading(directory, |source| {
        let mut target = schema::connect(partial)?;
        target.pragma_update(None, "journal_mode", "MEMORY")?;
        let mut has_erased = false;
        let last = schema::migrate(&mut target, schema::STEPS, |target| -> columns::Result<u64> {
            match state {
                Some(state) => copy_state(state, source, target)?,
                None => check_needs_no_state(source)?,
            }
            let last = copy(source, target, progress)?;
            pool::copy(source, target)?;
            let has_all_facts = facts::copy(directory, source, target)?;
            // The member may have been stopped, or may be slower than this, before it has erased what is retracted.
            if initial_config::level(target)? >= Level::FOUR {
                // Only level 4 of the group's rules allows erasing.
                has_erased = erasure::erase_at_once(target, facts::chat(target)?.eraser())?;
            }
            verify::beside_entries(target)?;
            let is_current = vouched.is_some_and(|index| index <= last);
            label::write(target, !has_all_facts, is_current)?;
            Ok(last)
        })?;
        if has_erased {
            // SQLite leaves old copies of rows in the unused parts of pages, and this rewrites them all.
            target.execute_batch("VACUUM")?;
        }
        Ok(last)
    })
}

/// Notes in a filled backup at `partial` whether a folder of shared files belongs to it. Without this note, a restore
/// could not tell a backup whose folder was forgotten from one that never had any.
#[doc(hidden)]
pub fn note_folder(partial: &Path, has_folder: bool) -> Result<(), BackupError> {
    let note = || {
        let backup = schema::connect(partial)?;
        backup.pragma_update(None, "journal_mode", "MEMORY")?;
        // `create` syncs the file, in a way that also works on a network share.
        backup.pragma_update(None, "synchronous", "OFF")?;
        label::add_folder(&backup, has_folder)
    };
    note().map_err(|error| BackupError::Write(partial.into(), io::Error::other(error.to_string())))
}

/// Returns what a backup holds that this program has just written. Use [`check()`] for any other.
///
/// # Errors
///
/// The file cannot be read.
pub fn contents(path: &Path) -> Result<Contents, BackupError> {
    let failed = |error: &dyn ToString| BackupError::Copy(path.into(), error.to_string());
    let whole = std::path::absolute(path).map_err(|error| failed(&error))?;
    let backup = schema::connect_to_read(&whole).map_err(|error| failed(&error))?;
    Contents::read(&backup).map_err(|error| failed(&error))
}

/// Returns the path that a backup of this process has until it is whole.
pub fn partial(path: &Path) -> PathBuf {
    // SQLite would take a relative name that begins with `file:` for a URI.
    let mut partial = std::path::absolute(path).unwrap_or_else(|_| path.into()).into_os_string();
    partial.push(format!(".{}.partial", std::process::id()));
    partial.into()
}

/// Creates the file of a backup, which appears at its path once it is whole and durable. `fill` gets the
/// [partial] file and its path.
///
/// # Errors
///
/// The path is taken or cannot be written, or `fill` fails. No file is left behind.
pub fn create<T, E: From<BackupError>>(path: &Path, fill: impl FnOnce(&File, &Path) -> Result<T, E>) -> Result<T, E> {
    // Two backups to one path must not overwrite each other.
    if path.symlink_metadata().is_ok() {
        return Err(BackupError::Exists(path.into()).into());
    }
    let partial = partial(path);
    let unwritable = |error| BackupError::Write(path.into(), error);
    let file = crate::platform::private_file().write(true).create_new(true).open(&partial).map_err(unwritable)?;
    let publish = || {
        crate::platform::sync_file(&file)?;
        // Unlike a rename, a link never replaces a file. Some file systems have no links.
        match fs::hard_link(&partial, path) {
            Ok(()) => fs::remove_file(&partial)?,
            Err(error) if path.symlink_metadata().is_ok() => return Err(error),
            Err(_) => fs::rename(&partial, path)?,
        }
        crate::platform::sync_directory(&std::path::absolute(path)?.with_file_name("."))
    };
    let written = fill(&file, &partial).and_then(|filled| match publish() {
        Ok(()) => Ok(filled),
        Err(error) => Err(unwritable(error).into()),
    });
    if written.is_err() {
        let _ = fs::remove_file(&partial);
    }
    written
}

/// Returns true if a database is a backup, and turns it into an ordinary one that only lacks an identity. The
/// application's state moves from the backup into its own file in `directory`.
pub(super) fn claim(connection: &Connection, directory: &Path) -> columns::Result<bool> {
    if connection.table_exists(None, "backup_state")? {
        let states = States::of(directory);
        let mut pieces = connection.prepare("SELECT piece FROM backup_state")?;
        let mut draft = states.draft().map_err(as_sql)?;
        for piece in pieces.query_map([], |row| row.get::<_, Vec<u8>>(0))? {
            draft.write_all(&piece?).map_err(as_sql)?;
        }
        states.publish(draft).map_err(as_sql)?;
    }
    let is_backup = connection.table_exists(None, "backup")?;
    if is_backup {
        let taken_at: String = connection.query_row("SELECT taken_at FROM backup", [], |row| row.get(0))?;
        warn!(
            "restoring a backup taken at {taken_at} UTC, so hooks revoked and members removed since then have access \
             again: check `folkmoot hook`, and rotate the secret if a removed member knows it"
        );
        if label::lacks_facts(connection)? {
            warn!("this backup lacks retractions, hooks or the topic, which were damaged at the member that wrote it");
        }
        facts::mark_as_restored(connection)?;
        found_new_group(connection)?;
    }
    connection.execute_batch("DROP TABLE IF EXISTS backup; DROP TABLE IF EXISTS backup_state")?;
    Ok(is_backup)
}

/// Gives the group a new identity, so that the restored group and the original refuse each other. A group with fixed
/// voters is identified by its initial configuration, and any other by its origin.
fn found_new_group(backup: &Connection) -> columns::Result<()> {
    let hash = last_hash(backup)?;
    if let Some(original) = initial_config::read(backup)?.filter(InitialConfig::is_sealed) {
        // This follows from the backup alone, so hosts that each restore it still form one group.
        initial_config::write(backup, &original.restored(label::taken_at(backup)?, hash))?;
    } else {
        let original = origin::read(backup)?.unwrap_or_default();
        origin::write(backup, &original.restored(SystemTime::now().into(), hash))?;
    }
    Ok(())
}

/// Returns the running hash of the whole log, which is computed from the latest snapshot on.
fn last_hash(backup: &Connection) -> columns::Result<RunningHash> {
    let snapshot = columns::snapshots(backup, columns::log(backup)?.history_id)?.pop();
    let folded = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
    let start = snapshot.map(|snapshot| snapshot.hash).unwrap_or_default();
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? ORDER BY idx");
    let entries = columns::entries(backup, &sql, folded, |_| true)?;
    Ok(entries.iter().fold(start, |hash, entry| hash.then(&entry)))
}

/// Reads a data directory in one transaction, which sees none of the writes made meanwhile.
fn reading<T>(directory: &Path, read: impl FnOnce(&Connection) -> columns::Result<T>) -> Result<T, BackupError> {
    let history = Files { directory: directory.into() }.history();
    let failed = |error: &dyn ToString| BackupError::Copy(history.clone(), error.to_string());
    let mut source = schema::connect_to_read(&history).map_err(|error| failed(&error))?;
    if schema::version(&source).is_ok_and(|version| (1..schema::STEPS.len() as i64).contains(&version)) {
        return Err(failed(&"an earlier release wrote it: copy the stopped directory, or start a member on it first"));
    }
    let snapshot = source.transaction().map_err(|error| failed(&error))?;
    read(&snapshot).map_err(|error| failed(&error))
}

/// Copies the decided part of the log and the tables that belong to it, and returns its last index.
fn copy(source: &Connection, target: &Connection, mut progress: impl FnMut(u64, u64)) -> columns::Result<u64> {
    let Log { bounds: LogBounds { base, .. }, history_id, accepted, .. } = columns::log(source)?;
    let mut decided = voters::confirmed(source)?;
    if let Some(founders) = initial_config::read(source)? {
        initial_config::write(target, &founders)?;
    }
    initial_config::raise_level(target, initial_config::level(source)?)?;
    for snapshot in columns::snapshots(source, history_id)? {
        decided = decided.max(snapshot.index);
        columns::write_snapshot(target, &snapshot)?;
    }
    copy_middle_snapshots(source, target)?;
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? AND idx <= {decided} ORDER BY idx");
    let mut last = base;
    while last < decided {
        let mut bytes = 0;
        let entries = columns::entries(source, &sql, last, |weight| {
            let has_room = bytes < PIECE_BYTES;
            bytes += weight;
            has_room
        })?;
        if entries.is_empty() {
            return Err(Unread::Damaged(format!("entry {} is lost", last + 1)));
        }
        columns::write_entries(target, last, &entries)?;
        last += entries.len();
        progress(last - base, decided - base);
    }
    // A fencing token is a ballot, whose high bits may hold a time stamp. A restored member whose clock is behind
    // issues higher tokens than the backup's only if it knows that stamp. No other promise is kept.
    let promised = accepted.filter(|ballot| ballot.history_id != ballot.history_id.unstamped());
    columns::write_log(
        target,
        &Log { promised, bounds: LogBounds { last, decided, base, ..LogBounds::default() }, ..Log::default() },
    )?;
    copy_archive(source, target, base)?;
    target.execute_batch(schema::ADDITIONS)?;
    archive::write_gaps(target, base, &archive::gaps(source)?)?;
    if let Some(origin) = origin::read(source)? {
        origin::write(target, &origin)?;
    }
    // A text that is only hidden for now is to be erased in the restored group too.
    if let Some(record) = upgrade::read(source)? {
        upgrade::write(target, &record)?;
    }
    if source.table_exists(None, "names")? {
        names::write(target, &names::read(source)?)?;
    }
    for table in ["roster", "former", "displaced", "replaced", "replaced_files"] {
        if source.table_exists(None, table)? {
            copy_table(source, target, table)?;
        }
    }
    Ok(decided)
}

/// Copies the rows up to the log's base, which people still read although the log no longer has them.
fn copy_archive(source: &Connection, target: &Connection, base: u64) -> columns::Result<()> {
    let mut insert = Insert::new(target)?;
    let mut copied = 0;
    loop {
        let rows = archive::rows_after(source, copied, base, PIECE_BYTES)?;
        let Some(last) = rows.last() else { return Ok(()) };
        copied = last.index.number();
        for row in &rows {
            insert.row(row)?;
        }
    }
}

/// Copies the application's state, which stands for the entries that the log no longer has.
fn copy_state(mut state: StateFile, source: &Connection, target: &Connection) -> columns::Result<()> {
    if state.position().index() < columns::log(source)?.bounds.base {
        return Err(as_sql(io::Error::other("its state is being replaced: try again in a moment")).into());
    }
    target.execute_batch("CREATE TABLE backup_state (piece BLOB NOT NULL) STRICT")?;
    for offset in (0..state.size()).step_by(PIECE_BYTES) {
        target.execute("INSERT INTO backup_state VALUES (?)", [state.piece(offset, PIECE_BYTES).map_err(as_sql)?])?;
    }
    Ok(())
}

/// Copies the snapshots between the first and the last. `--keep` cuts the log only at a snapshot, so without them its
/// first cut after a restore would take almost everything. A damaged one is not worth failing the backup for.
fn copy_middle_snapshots(source: &Connection, target: &Connection) -> columns::Result<()> {
    let mut middle = source.prepare(
        "SELECT idx FROM snapshot WHERE idx > (SELECT min(idx) FROM snapshot) AND idx < (SELECT max(idx) FROM snapshot)",
    )?;
    for index in middle.query_map([], unsigned::first)? {
        match columns::snapshots_at(source, &index?.to_string(), None) {
            Err(Unread::Damaged(_)) => {}
            found => found?.iter().try_for_each(|snapshot| columns::write_snapshot(target, snapshot))?,
        }
    }
    Ok(())
}

/// Fails if the log no longer has all entries of the group's state machine. Without a saved state, such a backup would
/// claim the latest index, but a group that is restored from it would never become ready.
fn check_needs_no_state(source: &Connection) -> columns::Result<()> {
    let log = columns::log(source)?;
    let snapshots = columns::snapshots(source, log.history_id)?;
    if snapshots.iter().any(|snapshot| snapshot.index <= log.bounds.base && Machine::named_in(snapshot).is_some()) {
        let why = "this member lacks the group's keys or replicated state: let it catch up, or back up another";
        return Err(as_sql(io::Error::other(why)).into());
    }
    Ok(())
}

/// Wraps an error of a file, so that it can end a transaction like one of SQLite's.
fn as_sql(error: io::Error) -> rusqlite::Error {
    rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_IOERR), Some(error.to_string()))
}

fn copy_table(source: &Connection, target: &Connection, table: &str) -> rusqlite::Result<()> {
    let mut select = source.prepare(&format!("SELECT * FROM {table}"))?;
    let width = select.column_count();
    let mut insert = target.prepare(&format!("INSERT INTO {table} VALUES ({})", vec!["?"; width].join(",")))?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let values: Vec<Value> = (0..width).map(|column| row.get(column)).collect::<Result<_, _>>()?;
        insert.execute(params_from_iter(values))?;
    }
    Ok(())
}
