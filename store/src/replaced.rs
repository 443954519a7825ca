//! The expiry of messages that a version before 0.2.0 has moved to `former`, when a snapshot replaced its log.
//!
//! Under `--keep`, such a version noted the parts in which its log would have been deleted. They still go in those.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Result};

use super::unsigned::{self, Unsigned};

/// Returns the last index of the oldest part.
pub(super) fn oldest(connection: &Connection) -> Result<Option<u64>> {
    connection.query_row("SELECT idx FROM replaced ORDER BY idx", [], unsigned::first).optional()
}

/// Returns the index up to which all parts have reached an age.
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
