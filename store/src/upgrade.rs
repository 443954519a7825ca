//! Stores how far a group without fixed voters is on its way to level 4.
//!
//! Level 4 of the group's rules allows erasing a retracted text, but shuts version 0.1.6 out. So such a group rises
//! only once somebody needs that, and every member that it knows runs a later version. If Ben's laptop was last seen
//! with 0.1.6, for example, the rise waits for him.
//!
//! The level is not in the log, so that it needs no quorum. Each member therefore stores it here, together with whether
//! a rise is wanted, and the versions with which the other members were last seen.

use group::service::UpgradeRecord;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, Sum, Unread};
use super::initial_config;

/// Writes the record. At level 4, that makes earlier releases refuse the store.
pub(super) fn write(connection: &Connection, record: &UpgradeRecord) -> rusqlite::Result<()> {
    let bytes = overlay::encode(record).expect("two thousand names fit a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO upgrade VALUES (1, ?, ?)", params![bytes, sum])?;
    initial_config::raise_level(connection, record.level)
}

/// Returns `None` if no record has been stored.
pub(super) fn read(connection: &Connection) -> columns::Result<Option<UpgradeRecord>> {
    // The backups and directories of earlier releases lack the table.
    if !connection.table_exists(None, "upgrade")? {
        return Ok(None);
    }
    let row = connection
        .query_row("SELECT bytes, checksum FROM upgrade", [], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(None) };
    Sum::new().bytes(&bytes).check(sum, || "the record of the group's level".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("the record of its level is not valid".into()))
}
