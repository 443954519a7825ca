//! Records the runs that this directory has been through, so that an old copy of it can be recognised.
//!
//! Suppose that run 5 of a voter reaches 900 commits, and somebody then puts back a disk image from its commit 600. The
//! database looks whole, but has forgotten promises. Other voters have seen the count of 900. Comparing that with the
//! present count is not enough, because a few restarts would take the copy past it.
//!
//! So each start records the final count of the run before it. Even after those restarts, the copy then says that run 5
//! ended at 600. The record is a [`Lineage`], in a single row with a checksum.

use std::time::SystemTime;

use group::service::Lineage;
use overlay::{Incarnation, PeerId};
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, Sum, Unread};

/// Numbers the run after `last` and records it, within the caller's transaction.
pub(super) fn begin_run(
    connection: &Connection,
    id: PeerId,
    last: Incarnation,
    commits: u64,
) -> columns::Result<Incarnation> {
    let mut lineage = read(connection)?.unwrap_or_default();
    let run = Incarnation::next(lineage.latest_known(last), SystemTime::now());
    lineage.begin(run, last, commits);
    columns::write_identity(connection, id, run)?;
    write(connection, &lineage)?;
    Ok(run)
}

/// Records a run on another copy of this directory, so that the next one here gets a higher number. Peers ignore a run
/// whose number is lower than one that they know.
pub(super) fn note_elsewhere(connection: &Connection, run: Incarnation) -> rusqlite::Result<()> {
    let mut lineage = match read(connection) {
        Ok(lineage) => lineage.unwrap_or_default(),
        // The next start reports the damage.
        Err(Unread::Damaged(_)) => return Ok(()),
        Err(Unread::Sql(error)) => return Err(error),
    };
    lineage.note_elsewhere(run);
    write(connection, &lineage)
}

/// Returns `None` if no run has been recorded.
pub(super) fn read(connection: &Connection) -> columns::Result<Option<Lineage>> {
    let row = connection
        .query_row("SELECT bytes, checksum FROM lineage", [], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(None) };
    Sum::new().bytes(&bytes).check(sum, || "the record of earlier runs".into())?;
    overlay::decode(&bytes).map(Some).map_err(|_| Unread::Damaged("its record of earlier runs is not valid".into()))
}

fn write(connection: &Connection, lineage: &Lineage) -> rusqlite::Result<()> {
    let bytes = overlay::encode(lineage).expect("a bounded number of runs fits a message");
    let sum = Sum::new().bytes(&bytes).finish();
    connection.execute("INSERT OR REPLACE INTO lineage VALUES (1, ?, ?)", params![bytes, sum]).map(drop)
}
