//! The ids of the peers that are known to be observers, so that a restarted member can remove them without a quorum.
//!
//! They need no checksum. A damaged id is nobody's, and its observer says again what it is when the two next meet.

use overlay::PeerId;
use rusqlite::{Connection, Result};
use uuid::Uuid;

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
