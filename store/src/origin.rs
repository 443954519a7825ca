//! Stores what tells a restored group from its original, in a group without fixed voters.
//!
//! Such groups merge when they meet, and a restored history would win. So a trial restore could replace the live
//! history. To prevent that, a restore gives the group a new *origin*, and its members refuse peers that show another.
//! All groups that were never restored share one origin, which needs no row.

use group::service::Origin;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, Sum, Unread};

pub(super) fn write(connection: &Connection, origin: &Origin) -> rusqlite::Result<()> {
    let bytes = overlay::encode(origin).expect("an id fits a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO origin VALUES (1, ?, ?)", params![bytes, sum]).map(drop)
}

/// Returns `None` if no origin has been stored.
pub(super) fn read(connection: &Connection) -> columns::Result<Option<Origin>> {
    // The backups and directories of earlier releases lack the table.
    if !connection.table_exists(None, "origin")? {
        return Ok(None);
    }
    let row = connection
        .query_row("SELECT bytes, checksum FROM origin", [], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(None) };
    Sum::new().bytes(&bytes).check(sum, || "the group's origin".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("its origin is not valid".into()))
}
