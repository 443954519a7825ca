//! Remembers which peers are observers: members that keep the history, but never vote.
//!
//! Removing a voter or a spare needs a quorum, because to a host that is cut off, healthy servers look dead. An
//! observer may be removed at once. A peer says what it is when it connects, so without this table a restarted member
//! could not tell that an absent laptop is only an observer.
//!
//! The ids need no checksum. A damaged id is nobody's, and its observer says again what it is when the two next meet.

use overlay::PeerId;
use rusqlite::{Connection, Result};
use uuid::Uuid;

/// Replaces the whole list.
pub(super) fn write(connection: &Connection, observers: &[PeerId]) -> Result<()> {
    connection.prepare_cached("DELETE FROM observers")?.execute([])?;
    let mut insert = connection.prepare_cached("INSERT INTO observers VALUES (?)")?;
    for peer in observers {
        insert.execute([peer.uuid().as_bytes()])?;
    }
    Ok(())
}

pub(super) fn read(connection: &Connection) -> Result<Vec<PeerId>> {
    let mut statement = connection.prepare("SELECT peer FROM observers ORDER BY rowid")?;
    let rows = statement.query_map([], |row| Ok(PeerId::new(Uuid::from_bytes(row.get(0)?))))?;
    rows.collect()
}
