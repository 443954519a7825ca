//! Stores the chat's data that is not in the log, as keys and values that the store does not interpret.
//!
//! One example is a waiting private message. Another is a fact that members gossip and keep for good, such as a
//! retraction. If a flipped bit made it name another message, the whole group would retract that one. So a damaged
//! record must never be read.
//!
//! A fact is its row's key, of which the table's unique index holds a second copy, and SQLite can compare the two.
//! Values have checksums in a table of their own, which earlier versions can ignore.

use group::Record;
use rusqlite::{Connection, Result, params};

use super::columns::{self, Sum, Unread};
use super::schema;

/// Stores the records that have a value, and deletes those that have none.
pub(super) fn write(connection: &Connection, records: &[Record]) -> Result<()> {
    for Record { kind, key, value } in records {
        match value {
            Some(value) => {
                connection
                    .prepare_cached("INSERT OR REPLACE INTO chat VALUES (?, ?, ?)")?
                    .execute(params![kind, key, value])?;
                write_checksum(connection, kind, key, value)?
            }
            None => {
                connection.prepare_cached("DELETE FROM chat WHERE kind = ? AND key = ?")?.execute(params![kind, key])?
            }
        };
    }
    Ok(())
}

/// Returns all records, in the order in which they were written.
pub(super) fn read(connection: &Connection) -> Result<Vec<Record>> {
    let mut statement = connection.prepare("SELECT kind, key, value FROM chat ORDER BY rowid")?;
    let rows = statement.query_map([], |row| Ok(Record { kind: row.get(0)?, key: row.get(1)?, value: row.get(2)? }))?;
    rows.collect()
}

/// Checks all keys, and the values that have checksums.
pub(super) fn check(connection: &Connection) -> columns::Result<()> {
    if !connection.table_exists(None, "chat")? {
        return Ok(());
    }
    schema::check(connection, "integrity_check(chat)").map_err(|error| match error {
        Unread::Damaged(what) => Unread::Damaged(format!("the table of facts is not what was written: {what}")),
        other @ Unread::Sql(_) => other,
    })?;
    if connection.table_exists(None, "checksums")? {
        let mut statement = connection.prepare("SELECT value, checksum FROM checksums JOIN chat USING (kind, key)")?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            checksum(&row.get::<_, Vec<u8>>(0)?).check(row.get(1)?, || "the table of facts".into())?;
        }
    }
    Ok(())
}

/// Adds the checksums that an earlier version has left out.
pub(super) fn add_checksums(connection: &Connection) -> Result<()> {
    let mut statement = connection.prepare(
        "SELECT kind, key, value FROM chat LEFT JOIN checksums USING (kind, key) WHERE value != x'' AND checksum IS NULL",
    )?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        write_checksum(connection, row.get_ref(0)?.as_str()?, row.get_ref(1)?.as_blob()?, row.get_ref(2)?.as_blob()?)?;
    }
    Ok(())
}

pub(super) fn checksum(value: &[u8]) -> Sum {
    Sum::new().bytes(value)
}

fn write_checksum(connection: &Connection, kind: &str, key: &[u8], value: &[u8]) -> Result<usize> {
    if value.is_empty() {
        return Ok(0);
    }
    let mut insert = connection.prepare_cached("INSERT OR REPLACE INTO checksums VALUES (?, ?, ?)")?;
    insert.execute(params![kind, key, checksum(value).finish()])
}
