//! The messages of a log that another member's snapshot has replaced, because nobody had the entries in between.
//!
//! A member that keeps more than the others may have their last copy. So they stay as stranded messages, and expire in
//! the parts in which the log would have.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Result, params};

use super::unsigned::{self, Unsigned};
use super::{attachments, displaced};

/// Moves the messages up to `decided` out of the log. Each part frees its pages for the next, so the file hardly grows.
pub(super) fn strand(connection: &Connection, decided: u64) -> Result<()> {
    let mut insert = connection.prepare("INSERT OR REPLACE INTO replaced_files VALUES (?, ?)")?;
    displaced::each_line(connection, 0, decided, |row, say| match attachments::decode(&say.body) {
        Some(_) => insert.execute(params![Unsigned(row.index.number()), &say.body[..]]).map(drop),
        None => Ok(()),
    })?;
    let mut ends = connection.prepare("SELECT idx FROM snapshot WHERE idx < ?1 UNION SELECT ?1 ORDER BY 1")?;
    for end in ends.query_map([Unsigned(decided)], unsigned::first)?.collect::<Result<Vec<_>>>()? {
        if displaced::save_texts(connection, 0, end)? > 0 {
            // An author's clock may be far ahead.
            connection.execute(
                "INSERT OR REPLACE INTO replaced
                 SELECT ?1, min(max(sent_at), 1000 * unixepoch()) FROM entries NOT INDEXED WHERE idx <= ?1",
                [Unsigned(end)],
            )?;
        }
        connection.execute("DELETE FROM entries WHERE idx <= ?", [Unsigned(end)])?;
    }
    Ok(())
}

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
