//! Marks a database as a backup, and records when and how it was taken.
//!
//! A backup has the same tables as a member's own database. Its *label*, the single row of the table `backup`, is what
//! tells a starting member that it needs a new identity. The label also has a checksum over the data that no other
//! checksum protects. If a retraction's row were lost, for example, all remaining rows would still look sound.
//!
//! Backups of every release must stay readable, so each reader here allows for missing columns. Before version 0.1.3,
//! the label had only `taken_at`.

use group::Timestamp;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Result};

use crate::columns::{self, Sum};
use crate::unsigned;

/// What the label's checksum covers: everything that has none of its own, or could lose a row unnoticed.
const COVERED: [&str; 8] = [
    "PRAGMA user_version",
    "SELECT sql FROM sqlite_schema ORDER BY name",
    "SELECT taken_at, lacks_facts FROM backup",
    "SELECT * FROM names ORDER BY peer",
    "SELECT * FROM former ORDER BY session, number",
    "SELECT * FROM displaced ORDER BY lamport, session",
    "SELECT * FROM checksums ORDER BY kind, key",
    "SELECT * FROM chat ORDER BY rowid",
];

/// Labels a backup that is otherwise complete.
pub(super) fn write(backup: &Connection, lacks_facts: bool, is_current: bool) -> Result<()> {
    // Adding `is_current` to `COVERED` would change the checksum of stored backups. So it is a generated column, whose
    // value is part of the schema, which the checksum covers already.
    backup.execute_batch(&format!(
        "CREATE TABLE backup (taken_at TEXT, lacks_facts INTEGER, checksum INTEGER, is_current INTEGER AS ({})) STRICT",
        u8::from(is_current)
    ))?;
    backup.execute("INSERT INTO backup VALUES (datetime(), ?, 0)", [lacks_facts])?;
    seal(backup)
}

/// Adds to a label whether the backup has a folder of shared files.
pub(super) fn add_folder(backup: &Connection, has_folder: bool) -> columns::Result<()> {
    // The new checksum must not cover up damage that the old one would show.
    check(backup)?;
    backup.execute_batch(&format!("ALTER TABLE backup ADD COLUMN has_folder INTEGER AS ({})", u8::from(has_folder)))?;
    Ok(seal(backup)?)
}

/// Compares the label's checksum with the backup's content. The earliest labels have none.
pub(super) fn check(backup: &Connection) -> columns::Result<()> {
    if is_only_a_time(backup)? {
        return Ok(());
    }
    let stored = backup.query_row("SELECT checksum FROM backup", [], |row| row.get(0))?;
    sum(backup)?.check(stored, || "the data beside its history".into())
}

pub(super) fn taken_at(backup: &Connection) -> Result<Timestamp> {
    backup.query_row("SELECT 1000 * unixepoch(taken_at) FROM backup", [], unsigned::first).map(Timestamp::from_millis)
}

pub(super) fn lacks_facts(backup: &Connection) -> Result<bool> {
    Ok(!is_only_a_time(backup)? && backup.query_row("SELECT lacks_facts FROM backup", [], |row| row.get(0))?)
}

/// Returns `None` for a backup from before version 0.1.4.
pub(super) fn is_current(backup: &Connection) -> Result<Option<bool>> {
    optional_flag(backup, "is_current")
}

/// Returns `None` for a backup from before version 0.2.0, and for one that went through a pipe.
pub(super) fn has_folder(backup: &Connection) -> Result<Option<bool>> {
    optional_flag(backup, "has_folder")
}

fn optional_flag(backup: &Connection, name: &str) -> Result<Option<bool>> {
    let mut label = backup.prepare("SELECT * FROM backup")?;
    let Ok(column) = label.column_index(name) else { return Ok(None) };
    label.query_row([], |row| row.get(column))
}

/// Stores the checksum of the backup as it is now.
fn seal(backup: &Connection) -> Result<()> {
    backup.execute("UPDATE backup SET checksum = ?", [sum(backup)?.finish()]).map(drop)
}

/// Returns true for the label of a version before 0.1.3.
fn is_only_a_time(backup: &Connection) -> Result<bool> {
    Ok(backup.prepare("SELECT * FROM backup")?.column_count() == 1)
}

fn sum(backup: &Connection) -> Result<Sum> {
    let mut sum = Sum::new();
    for sql in COVERED {
        let mut statement = backup.prepare(sql)?;
        let width = statement.column_count();
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            for column in 0..width {
                sum = match row.get_ref(column)? {
                    ValueRef::Text(bytes) | ValueRef::Blob(bytes) => sum.bytes(bytes),
                    ValueRef::Integer(number) => sum.bytes(&number.to_be_bytes()),
                    ValueRef::Null | ValueRef::Real(_) => sum,
                };
            }
        }
    }
    Ok(sum)
}
