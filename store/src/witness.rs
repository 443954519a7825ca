//! Stores the evidence by which voters notice that one of them has lost commits.
//!
//! A disk can go back in time and still look whole, for example when a virtual machine is reset to a snapshot. So
//! voters tell each other how many commits they have synced, and each is a *witness* of the others. If Ben's member has
//! once reported 900 commits for a run that its disk ends at 600, it is in doubt, and must recover before it votes
//! again.
//!
//! One row holds both the counts that this member has seen and its own doubt, so that a restart forgets neither.

use group::service::WitnessRecord;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, Sum, Unread};

pub(super) fn write(connection: &Connection, record: &WitnessRecord) -> rusqlite::Result<()> {
    let bytes = overlay::encode(record).expect("a few counts fit a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.prepare_cached("INSERT OR REPLACE INTO witness VALUES (1, ?, ?)")?.execute(params![bytes, sum]).map(drop)
}

/// Returns `None` if no version that syncs the mark has used this database yet.
pub(super) fn read(connection: &Connection) -> columns::Result<Option<WitnessRecord>> {
    let row = connection
        .query_row("SELECT bytes, checksum FROM witness", [], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(None) };
    Sum::new().bytes(&bytes).check(sum, || "the record of commit counts".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("its record of commit counts is not valid".into()))
}
