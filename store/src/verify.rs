//! Checks every checksum in a database.
//!
//! A start checks only what it loads, so a flipped bit in an entry before the latest snapshot would go unnoticed. The
//! check of a backup therefore calls [`all`]. The audit of a running store must keep its transactions short, so it
//! calls [`beside_entries`] once, and then [`entries_after`] for about a megabyte at a time.
//!
//! The functions that read rows also compare their checksums. That is why this module reads values, and drops them.

use rusqlite::Connection;

use super::columns::{self, ENTRY, Result, Unread};
use super::{archive, initial_config, origin, records, schema, unsigned, upgrade};

/// The weight of the entries that are checked in one step.
const STEP_BYTES: usize = 1 << 20;

/// Checks a database that nobody writes to, including its indexes.
pub(super) fn all(connection: &Connection) -> Result<()> {
    schema::check(connection, "integrity_check(1)")?;
    beside_entries(connection)?;
    let mut checked = 0;
    while let Some(reached) = entries_after(connection, checked)? {
        checked = reached;
    }
    Ok(())
}

/// Checks every row with a checksum, except for the log's entries and the member's own rows.
pub(super) fn beside_entries(connection: &Connection) -> Result<()> {
    let log = columns::log(connection)?;
    archive::check_gaps(connection)?;
    initial_config::read(connection)?;
    origin::read(connection)?;
    upgrade::read(connection)?;
    columns::roster(connection)?;
    records::check(connection)?;
    each_row(connection, "SELECT idx FROM snapshot", |row| {
        columns::snapshots_at(connection, &unsigned::first(row)?.to_string(), log.history_id)
    })?;
    each_row(connection, &format!("SELECT {ENTRY} FROM aside"), columns::entry)?;
    for table in ["pool", "displaced"] {
        if connection.table_exists(None, table)? {
            each_row(connection, &format!("SELECT session, number, line, checksum FROM {table}"), columns::line)?;
        }
    }
    Ok(())
}

/// Checks some of the entries after an index, and returns the last of them, or `None` at the end of the log. The log
/// may change between two calls, but not during one.
pub(super) fn entries_after(connection: &Connection, index: u64) -> Result<Option<u64>> {
    let bounds = columns::log(connection)?.bounds;
    // The rows before the start of the log may have gaps. Within the log, a missing row is damage.
    if let Some(last) = archive::rows_after(connection, index, bounds.base, STEP_BYTES)?.last() {
        return Ok(Some(last.index.number()));
    }
    let after = index.max(bounds.base);
    if bounds.last <= after {
        return Ok(None);
    }
    let mut bytes = 0;
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? ORDER BY idx");
    let entries = columns::entries(connection, &sql, after, |weight| {
        let has_room = bytes < STEP_BYTES;
        bytes += weight;
        has_room
    })?;
    if entries.is_empty() {
        return Err(Unread::Damaged(format!("entry {} is lost", after + 1)));
    }
    Ok(Some(after + entries.len()))
}

fn each_row<T>(connection: &Connection, sql: &str, read: impl Fn(&rusqlite::Row<'_>) -> Result<T>) -> Result<()> {
    let mut statement = connection.prepare(sql)?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        read(row)?;
    }
    Ok(())
}
