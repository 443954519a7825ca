//! Creates and migrates the tables, and sets up each connection to SQLite.
//!
//! A directory of any release must open, and a member must be able to go back to the previous release. So the schema
//! changes in two ways. A new *version* makes earlier releases refuse the database, and is for data that they would
//! misread. An *addition* is a table or an index that they can ignore, and leaves the version as it is. A database of
//! version 2, for example, gets steps 3 and 4 and the additions when it is opened.
//!
//! With a write-ahead log and `synchronous = FULL`, a commit needs one `fdatasync`: SQLite appends the changed pages to
//! the log, and syncs the log. (The rollback journal needs three or four: journal, its header, database, directory.)
//!
//! With `NORMAL`, SQLite syncs only at checkpoints, and a loss of power would undo all promises since the last one. The
//! store uses it only for commits without promises. Readers see the state after one commit and delay nobody.

use std::path::Path;
use std::time::Duration;

use crate::columns::{self, Unread};
use crate::unsigned::Unsigned;
use rusqlite::{Connection, OpenFlags, Result, TransactionBehavior};

/// The mark of this program in the header of its databases: `mesh`.
pub(super) const APPLICATION_ID: i32 = 0x6d65_7368;

/// The steps from an empty database to the tables of this program. Version n consists of the first n steps. A released
/// step never changes.
pub(super) const STEPS: &[&str] = &[
    include_str!("schema/1.sql"),
    include_str!("schema/2.sql"),
    include_str!("schema/3.sql"),
    include_str!("schema/4.sql"),
];

/// The version of a store with an initial configuration, and the step to it. Other stores keep the version of the last
/// of [`STEPS`].
pub(super) const CONFIGURED: (i64, &str) = (5, include_str!("schema/5.sql"));

/// The version of a store whose log has reached level 2 of the group's rules. Its tables are those of [`CONFIGURED`].
pub(super) const LEVEL_2: i64 = 6;

/// The same for level 3.
pub(super) const LEVEL_3: i64 = 7;

/// The same for level 4.
pub(super) const LEVEL_4: i64 = 8;

/// The version of a store without an initial configuration at level 4. Its tables are those of [`STEPS`]. With the same
/// number as [`LEVEL_4`], a store that has lost its initial configuration would pass for one that never had any.
pub(super) const LEVEL_4_WITHOUT_FIXED_VOTERS: i64 = 9;

/// The latest version that this program knows.
pub(super) const LATEST: i64 = LEVEL_4_WITHOUT_FIXED_VOTERS;

/// The tables that need no new version.
pub(super) const ADDITIONS: &str = include_str!("schema/additions.sql");

/// The most bytes in the write-ahead log before a checkpoint moves them into the database. More would delay the next
/// batch, or an opening after a crash, by more than milliseconds. Less would move frequently changed pages too often.
///
/// The log's file shrinks to this size when it starts again, so a longer file shows that a checkpoint is due.
pub(super) const WAL_BYTES: u64 = 4 << 20;

/// The time that a person with `sqlite3` may hold the write lock before a write counts as failed.
pub(super) const BUSY: Duration = Duration::from_secs(1);

/// The page cache of each connection, in KiB. It can be small: writes go to the end of the log, and reads take ranges.
const CACHE_KIB: i32 = 1024;

/// Opens a database for writing, and creates it if it is missing. Changes nothing in it.
pub(super) fn connect(path: &Path) -> Result<Connection> {
    connect_with(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE)
}

/// Opens an existing database for reading.
pub(super) fn connect_to_read(path: &Path) -> Result<Connection> {
    connect_with(path, OpenFlags::SQLITE_OPEN_READ_ONLY)
}

fn connect_with(path: &Path, flags: OpenFlags) -> Result<Connection> {
    let connection = Connection::open_with_flags(path, flags | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    connection.busy_timeout(BUSY)?;
    connection.pragma_update(None, "cache_size", -CACHE_KIB)?;
    // The file may come from elsewhere. SQLite must run no code from its schema, and must check the sizes in its pages.
    connection.pragma_update(None, "trusted_schema", false)?;
    connection.pragma_update(None, "cell_size_check", true)?;
    // On macOS a plain fsync leaves the data in the drive's cache. This covers checkpoints too, and other systems
    // ignore it.
    connection.pragma_update(None, "fullfsync", true)?;
    set_secure_delete(&connection, true)?;
    Ok(connection)
}

/// Switches the database to a write-ahead log. Returns false if the file system does not support one, as some network
/// file systems.
pub(super) fn use_write_ahead_log(connection: &Connection) -> Result<bool> {
    let mode: String = connection.pragma_update_and_check(None, "journal_mode", "wal", |row| row.get(0))?;
    set_synchronous(connection, true)?;
    connection.pragma_update(None, "journal_size_limit", Unsigned(WAL_BYTES))?;
    Ok(mode == "wal")
}

/// Leaves all checkpoints to the caller. SQLite drops the errors of those that it makes by itself.
pub(super) fn stop_automatic_checkpoints(connection: &Connection) -> Result<()> {
    connection.pragma_update(None, "wal_autocheckpoint", 0)
}

/// Sets whether each commit waits for the disk. The caller must not be in a transaction.
pub(super) fn set_synchronous(connection: &Connection, full: bool) -> Result<()> {
    connection.pragma_update(None, "synchronous", if full { "FULL" } else { "NORMAL" })
}

/// Sets whether freed pages are overwritten, which costs a write for each. They are from the start, because any text
/// may be retracted later. Pages that are written anyway are always cleared of deleted rows.
pub(super) fn set_secure_delete(connection: &Connection, full: bool) -> Result<()> {
    connection.pragma_update(None, "secure_delete", if full { "ON" } else { "FAST" })
}

/// Copies all committed pages, and empties the write-ahead log. Returns false if a reader still uses the log.
pub(super) fn empty_write_ahead_log(connection: &Connection) -> Result<bool> {
    connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| Ok(row.get::<_, i64>(0)? == 0))
}

/// Returns the version of the tables; 0 for an empty database.
pub(super) fn version(connection: &Connection) -> Result<i64> {
    connection.pragma_query_value(None, "user_version", |row| row.get(0))
}

/// Returns true if the version of the tables is that of a store with an initial configuration.
pub(super) fn has_initial_config(connection: &Connection) -> Result<bool> {
    Ok((CONFIGURED.0..=LEVEL_4).contains(&version(connection)?))
}

/// Returns the mark of the program that owns the database; 0 if there is none.
pub(super) fn application_id(connection: &Connection) -> Result<i32> {
    connection.pragma_query_value(None, "application_id", |row| row.get(0))
}

/// Runs one of SQLite's own checks, such as `quick_check(1)`.
pub(super) fn check(connection: &Connection, pragma: &str) -> columns::Result<()> {
    let found: String = connection.query_row(&format!("PRAGMA {pragma}"), [], |row| row.get(0))?;
    if found == "ok" { Ok(()) } else { Err(Unread::Damaged(found.replace('\n', " "))) }
}

/// Takes the missing steps, then calls `fill`, all in one transaction. If `fill` fails, nothing has changed, so the
/// earlier release can still open the database.
pub(super) fn migrate<T, E: From<rusqlite::Error>>(
    connection: &mut Connection,
    steps: &[&str],
    fill: impl FnOnce(&Connection) -> Result<T, E>,
) -> Result<T, E> {
    let from = usize::try_from(version(connection)?).unwrap_or(usize::MAX);
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    for step in steps.iter().skip(from) {
        transaction.execute_batch(step)?;
    }
    // An initial configuration or a level may have raised the version beyond the last step, and it must not fall.
    transaction.pragma_update(None, "user_version", Unsigned(steps.len().max(from) as u64))?;
    transaction.pragma_update(None, "application_id", APPLICATION_ID)?;
    let filled = fill(&transaction)?;
    transaction.commit()?;
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_step_is_taken_once_and_keeps_what_is_there() {
        let mut connection = Connection::open_in_memory().unwrap();
        let steps = ["CREATE TABLE a (x)", "ALTER TABLE a ADD COLUMN y DEFAULT 7"];
        migrate(&mut connection, &steps[..1], |c| c.execute("INSERT INTO a VALUES (1)", [])).unwrap();
        assert_eq!(version(&connection).unwrap(), 1);
        for _ in 0..2 {
            migrate(&mut connection, &steps, |_| Result::<()>::Ok(())).unwrap();
            assert_eq!(version(&connection).unwrap(), 2);
        }
        let kept = connection.query_row("SELECT x, y FROM a", [], |row| Ok((row.get(0)?, row.get(1)?)));
        assert_eq!(kept, Ok((1, 7)));
    }

    #[test]
    fn a_step_that_fails_changes_nothing() {
        let mut connection = Connection::open_in_memory().unwrap();
        migrate(&mut connection, &["CREATE TABLE a (x)", "nonsense"], |_| Result::<()>::Ok(())).unwrap_err();
        assert_eq!(version(&connection).unwrap(), 0);
        connection.execute("SELECT x FROM a", []).unwrap_err();
    }
}
