//! Saves the log of a sole voter whose records of the chat are damaged.
//!
//! The table `chat` has what is not in the log, such as retractions, guests and hooks. If a bit flips there, any other
//! member gives up its store and fetches everything again. A sole voter has nobody to fetch the log from, so it gives
//! up the records instead.
//!
//! It keeps those that are provably intact and grant no access. Even an intact hook must go, for example, because the
//! damaged record may be the one that revoked it.

use std::fs;

use group::Record;
use history::Entry;
use rusqlite::{Connection, OptionalExtension as _};
use secure::hex;

use super::columns::{self, ENTRY};
use super::files::Files;
use super::{quarantine, records, schema};

/// Returns true if the latest configuration has no voter but this member.
pub(super) fn is_sole_voter(connection: &Connection) -> columns::Result<bool> {
    let (id, _) = columns::identity(connection)?;
    let snapshot = columns::snapshots(connection, columns::log(connection)?.history_id)?.pop();
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? ORDER BY idx");
    let entries = columns::entries(connection, &sql, snapshot.as_ref().map_or(0, |it| it.index), |_| true)?;
    let mut voters = snapshot.map(|snapshot| snapshot.config.voters);
    for entry in entries.iter() {
        if let Entry::Config(config) = &*entry {
            voters = Some(config.voters.clone());
        }
    }
    Ok(voters.is_some_and(|voters| voters == [id]))
}

/// Replaces the table `chat` within the caller's transaction, and returns the rows that were still readable.
pub(super) fn rebuild(connection: &Connection) -> columns::Result<Vec<Record>> {
    let mut readable = Vec::new();
    let mut intact = Vec::new();
    // The index may be what is damaged, so this reads the table itself, as far as that is possible.
    let mut statement = connection.prepare("SELECT kind, key, value, rowid FROM chat NOT INDEXED ORDER BY rowid")?;
    let mut rows = statement.query([])?;
    while let Ok(Some(row)) = rows.next() {
        let Ok((kind, key, value, rowid)) = row.try_into() else { continue };
        let record = Record { kind, key, value };
        if !record.may_grant_access() && is_intact(connection, &record, rowid).unwrap_or(false) {
            intact.push(record.clone());
        }
        readable.push(record);
    }
    drop(rows);
    connection.execute_batch("DROP TABLE chat; DROP TABLE checksums")?;
    connection.execute_batch(schema::ADDITIONS)?;
    records::write(connection, &intact)?;
    Ok(readable)
}

/// Writes the rows into a folder of their own, which `doctor` reports until somebody deletes it.
pub(super) fn set_aside(files: &Files, rows: &[Record]) -> std::io::Result<std::path::PathBuf> {
    let line = |row: &Record| {
        let value = row.value.as_deref().unwrap_or_default();
        format!("{:?} {} {}\n", row.kind, hex::encode(&row.key), hex::encode(value))
    };
    let folder = quarantine::make_target(files, quarantine::FACTS)?;
    fs::write(folder.join("chat.txt"), rows.iter().map(line).collect::<String>())?;
    crate::platform::sync_directory(&files.directory)?;
    Ok(folder)
}

/// Returns true if the index has the same key for this row, and its value matches any checksum.
fn is_intact(connection: &Connection, record: &Record, rowid: i64) -> rusqlite::Result<bool> {
    let find = |sql| connection.query_row(sql, (&record.kind, &record.key), |row| row.get::<_, i64>(0)).optional();
    let indexed = find("SELECT rowid FROM chat WHERE kind = ? AND key = ?")?;
    let stored = find("SELECT checksum FROM checksums WHERE kind = ? AND key = ?")?;
    let actual = record.value.as_deref().map(|value| records::checksum(value).finish());
    Ok(indexed == Some(rowid) && (stored.is_none() || stored == actual))
}
