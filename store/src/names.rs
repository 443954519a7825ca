//! Remembers the names of members and voters across restarts.
//!
//! A restarted member that lacks a quorum should say that it waits for `bob`. But the log names voters only by their
//! ids, and bob is not there to ask. So the names are stored too. They are only hints, and damaged ones are replaced by
//! a guess instead of costing the member its store.

use group::Name;
use overlay::PeerId;
use rusqlite::{Connection, OptionalExtension as _, Result};
use uuid::Uuid;

use super::columns::Sum;

const STORED: &str = "SELECT peer, name FROM names";

/// Replaces all names, and their common checksum.
pub(super) fn write(connection: &Connection, names: &[(PeerId, Name)]) -> Result<()> {
    connection.prepare_cached("DELETE FROM names")?.execute([])?;
    let mut insert = connection.prepare_cached("INSERT OR REPLACE INTO names VALUES (?, ?)")?;
    for (peer, name) in names {
        insert.execute((peer.uuid().as_bytes(), name.as_str()))?;
    }
    let sum = checksum(&select(connection, STORED)?);
    connection.prepare_cached("INSERT OR REPLACE INTO checksums VALUES ('names', x'', ?)")?.execute([sum]).map(drop)
}

/// Reads the names. Earlier versions stored none, so a member then goes by the name in its last message, or else by its
/// address.
pub(super) fn read(connection: &Connection) -> Result<Vec<(PeerId, Name)>> {
    let stored = select(connection, STORED)?;
    // Peers are told these names, so damaged ones count as missing.
    if !stored.is_empty() && stored_checksum(connection)?.is_none_or(|sum| sum == checksum(&stored)) {
        return Ok(stored);
    }
    select(
        connection,
        "SELECT peer, coalesce(from_name, address) FROM addresses LEFT JOIN
         (SELECT from_id, from_name, max(idx) FROM entries GROUP BY from_id) ON from_id = peer",
    )
}

fn stored_checksum(connection: &Connection) -> Result<Option<i64>> {
    // Backups read the databases of earlier versions without migrating them.
    if !connection.table_exists(None, "checksums")? {
        return Ok(None);
    }
    connection.query_row("SELECT checksum FROM checksums WHERE kind = 'names'", [], |row| row.get(0)).optional()
}

fn checksum(names: &[(PeerId, Name)]) -> i64 {
    let mut sum = Sum::new();
    for (peer, name) in names {
        sum = sum.bytes(peer.uuid().as_bytes()).bytes(name.as_str().as_bytes());
    }
    sum.finish()
}

/// Runs a query for ids and names, and leaves out any name that is not valid.
fn select(connection: &Connection, sql: &str) -> Result<Vec<(PeerId, Name)>> {
    let mut statement = connection.prepare(sql)?;
    let mut rows = statement.query([])?;
    let mut names = Vec::new();
    while let Some(row) = rows.next()? {
        let peer = PeerId::new(Uuid::from_bytes(row.get(0)?));
        if let Ok(name) = Name::from_stored(&row.get::<_, String>(1)?) {
            names.push((peer, name));
        }
    }
    Ok(names)
}
