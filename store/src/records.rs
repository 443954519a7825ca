//! The chat's records, which the store keeps without understanding them.

use chat::Record;
use rusqlite::{Connection, Result, params};

pub(super) fn write(connection: &Connection, records: &[Record]) -> Result<()> {
    if !records.iter().any(Record::erases_private_text) {
        return apply(connection, records);
    }
    connection.pragma_update(None, "secure_delete", true)?;
    let applied = apply(connection, records);
    connection.pragma_update(None, "secure_delete", false).and(applied)
}

fn apply(connection: &Connection, records: &[Record]) -> Result<()> {
    for Record { kind, key, value } in records {
        match value {
            Some(value) => connection
                .prepare_cached("INSERT OR REPLACE INTO chat VALUES (?, ?, ?)")?
                .execute(params![kind, key, value])?,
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
