//! Lets `--keep` delete the old messages that a version before 0.2.0 has moved out of the log.
//!
//! When a snapshot replaced its log, such a version moved the messages to the table `former`. In `replaced`, it noted
//! the parts in which `--keep` would have deleted them: for example up to index 1,000, and then up to 2,000. This
//! version leaves such messages in `entries`, and adds no parts. But an upgraded directory may still have some, and
//! without this module they would never expire.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Result};

use super::unsigned::{self, Unsigned};

/// Returns the last index of the oldest part.
pub(super) fn oldest(connection: &Connection) -> Result<Option<u64>> {
    connection.query_row("SELECT idx FROM replaced ORDER BY idx", [], unsigned::first).optional()
}

/// Returns the index up to which all parts have reached an age. A recent part holds up those after it.
pub(super) fn older_than(connection: &Connection, age: Duration) -> Result<Option<u64>> {
    let sql = "SELECT idx FROM (SELECT idx, max(sent_at) OVER (ORDER BY idx) AS latest FROM replaced)
               WHERE latest / 1000 < unixepoch() - ? ORDER BY idx DESC";
    connection.prepare_cached(sql)?.query_row([Unsigned(age.as_secs())], unsigned::first).optional()
}

/// Deletes the parts up to an index. Messages that a merge has displaced stay, because they may be confirmed again.
pub(super) fn delete(connection: &Connection, index: u64) -> Result<()> {
    connection.execute(
        "DELETE FROM former WHERE idx <= ? AND (session, number) NOT IN (SELECT session, number FROM displaced)",
        [Unsigned(index)],
    )?;
    connection.execute("DELETE FROM replaced_files WHERE idx <= ?", [Unsigned(index)])?;
    connection.execute("DELETE FROM replaced WHERE idx <= ?", [Unsigned(index)]).map(drop)
}
