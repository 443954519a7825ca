//! Finds out whether a file can be restored, before anybody depends on it.
//!
//! A backup may have been cut short by a failed copy, be still compressed, or be a member's live `history.db` that was
//! copied by mistake. Each case needs another remedy, so [`check()`] tells them apart as a [`Flaw`]. It reads all of
//! the file and writes nothing: first the header, then the tables, and then every checksum.

use std::fs::File;
use std::io::{self, Cursor, Read as _};
use std::path::Path;

use rusqlite::Connection;
use thiserror::Error;

use super::{Contents, check_needs_no_state, label};
use crate::columns::{self, Unread};
use crate::{schema, state, verify};

/// The start of SQLite's header, which <https://sqlite.org/fileformat.html> describes.
const MAGIC: &[u8] = b"SQLite format 3\0";
const HEADER_BYTES: usize = 100;

/// The tables beyond [`schema::STEPS`] that the backups of all releases have.
const ADDED_TABLES: [&str; 3] = ["chat", "displaced", "names"];

/// The reasons why a file cannot be restored. Each message continues a sentence that begins with the file's name.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum Flaw {
    /// The system cannot read it.
    #[error("cannot be read: {0}")]
    Unreadable(#[from] io::Error),
    /// It has no bytes.
    #[error("is empty: check the command that wrote or copied it")]
    Empty,
    /// It ends early, after so many bytes.
    #[error("is cut short after {0} bytes: copy it again, or use another backup")]
    Cut(u64),
    /// It is no database of this program.
    #[error("is not a Folkmoot backup, or its header is damaged: if it is compressed or encrypted, unpack it first")]
    Foreign,
    /// Its tables have this version, which is unknown.
    #[error("was written by a newer version (tables {0}, known {known}), or is damaged: restore it with that version", known = schema::LATEST)]
    Newer(i64),
    /// It is a member's own database, whose latest commits may be in another file.
    #[error("is a member's own history.db, not a backup: make one with `folkmoot backup FILE --from DIR`")]
    Live,
    /// It differs from what was written.
    #[error("is damaged ({0}): copy it again, or use another backup")]
    Damaged(String),
}

impl From<Unread> for Flaw {
    fn from(error: Unread) -> Self {
        use rusqlite::ErrorCode::{CannotOpen, DatabaseBusy, OutOfMemory};
        match error {
            Unread::Damaged(what) => Self::Damaged(what),
            Unread::Sql(error) => match error.sqlite_error_code() {
                Some(CannotOpen | DatabaseBusy | OutOfMemory) => Self::Unreadable(io::Error::other(error)),
                _ => Self::Damaged(error.to_string()),
            },
        }
    }
}

/// Verifies the structure, the indexes and every checksum of a backup from any release, and returns what it holds.
///
/// # Errors
///
/// See [`Flaw`].
pub fn check(path: &Path) -> Result<Contents, Flaw> {
    check_header(path)?;
    let backup = schema::connect_to_read(&std::path::absolute(path)?).map_err(Unread::from)?;
    if !backup.table_exists(None, "backup").map_err(Unread::from)? {
        return Err(Flaw::Live);
    }
    check_tables(&backup)?;
    verify::all(&backup)?;
    label::check(&backup)?;
    check_first_snapshot(&backup)?;
    check_state(&backup)?;
    Ok(Contents::read(&backup)?)
}

/// Runs before SQLite sees the file, because opening a member's own database would create files beside it.
fn check_header(path: &Path) -> Result<(), Flaw> {
    let file = File::open(path)?;
    let size = file.metadata()?.len();
    let mut header = Vec::new();
    file.take(HEADER_BYTES as u64).read_to_end(&mut header)?;
    match header.len() {
        0 => return Err(Flaw::Empty),
        // A file that ends within the magic string is cut short, and not foreign.
        _ if !header.starts_with(MAGIC) && !MAGIC.starts_with(&header) => return Err(Flaw::Foreign),
        HEADER_BYTES => {}
        _ => return Err(Flaw::Cut(size)),
    }
    // The offsets are those of SQLite's file format. The page size takes only two bytes.
    let word = |at: usize| u32::from_be_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
    let page_size = u64::from(word(16) >> 16);
    // Both bytes are 2 in a database with a write-ahead log, as a member's is, and 1 in a backup.
    let journal_modes = [header[18], header[19]];
    let pages = u64::from(word(28));
    let version = i64::from(word(60));
    let application = word(68).cast_signed();
    if application != schema::APPLICATION_ID {
        Err(Flaw::Foreign)
    } else if version > schema::LATEST {
        Err(Flaw::Newer(version))
    } else if journal_modes == [2, 2] {
        Err(Flaw::Live)
    } else if journal_modes != [1, 1] || version < schema::STEPS.len() as i64 {
        Err(Flaw::Damaged("its header is not valid".into()))
    } else if size < pages * page_size {
        Err(Flaw::Cut(size))
    } else {
        Ok(())
    }
}

/// Compares the tables with those of a new database. A member also needs the ones that are empty in a backup.
fn check_tables(backup: &Connection) -> columns::Result<()> {
    let model = Connection::open_in_memory()?;
    schema::STEPS.iter().try_for_each(|step| model.execute_batch(step))?;
    if schema::has_initial_config(backup)? {
        model.execute_batch(schema::CONFIGURED.1)?;
    } else if backup.table_exists(None, "charter")? {
        return Err(Unread::Damaged("its version does not fit its tables".into()));
    }
    let tables = "SELECT name FROM sqlite_schema WHERE type = 'table'";
    let required = texts(&model, tables)?;
    model.execute_batch(schema::ADDITIONS)?;
    for table in texts(&model, tables)? {
        let sql =
            format!("SELECT lower(concat_ws(' ', name, type, \"notnull\", pk)) FROM pragma_table_info('{table}')");
        let found = texts(backup, &sql)?;
        // A table that an earlier release did not write may be missing. If it is there, its columns must be right.
        let is_expected = !found.is_empty() || required.contains(&table) || ADDED_TABLES.contains(&&*table);
        if is_expected && found != texts(&model, &sql)? {
            return Err(Unread::Damaged(format!("its table `{table}` is lost or altered")));
        }
    }
    Ok(())
}

fn texts(connection: &Connection, sql: &str) -> rusqlite::Result<Vec<String>> {
    connection.prepare(sql)?.query_map([], |row| row.get(0))?.collect()
}

/// Checks that a log which does not begin at the first entry has the snapshot that stands for the earlier ones.
fn check_first_snapshot(backup: &Connection) -> columns::Result<()> {
    let base = columns::log(backup)?.bounds.base;
    if base > 0 && columns::snapshots(backup, None)?.first().is_none_or(|first| first.index != base) {
        return Err(Unread::Damaged(format!("the snapshot at {base} is lost")));
    }
    Ok(())
}

/// Checks that the application's state can be rebuilt: from the log alone, or from a saved state that the log
/// continues.
fn check_state(backup: &Connection) -> columns::Result<()> {
    let lost = || Unread::Damaged("it lacks the group's keys or replicated state".into());
    if !backup.table_exists(None, "backup_state")? {
        return check_needs_no_state(backup).map_err(|_| lost());
    }
    // A member holds this state in memory too.
    let mut bytes = Vec::new();
    for piece in backup.prepare("SELECT piece FROM backup_state")?.query_map([], |row| row.get::<_, Vec<u8>>(0))? {
        bytes.extend(piece?);
    }
    let checked = state::check(&mut Cursor::new(&bytes), bytes.len() as u64);
    let (position, _) = checked.map_err(|error| Unread::Damaged(error.to_string()))?;
    if position.index() < columns::log(backup)?.bounds.base { Err(lost()) } else { Ok(()) }
}
