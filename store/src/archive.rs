//! The rows of `entries` up to the base of the log, which are kept only for people to read.
//!
//! When a member gets a snapshot in place of entries, its log begins anew there. The entries that it had before stay
//! where they are, so `history`, searches and backups still have them. They have checksums like all rows. But no peer's
//! log and no state machine is served from them, so they may have [`Gaps`], which the table `archive` records.

use history::Gaps;
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, ENTRY, Sum, Unread};
use super::row::Row;
use super::unsigned::Unsigned;

/// Returns the indexes that the disk lacks. The caller provides a transaction.
pub(super) fn gaps(connection: &Connection) -> columns::Result<Gaps> {
    let base = columns::log(connection)?.bounds.base;
    // The backups of earlier versions lack the table.
    if !connection.table_exists(None, "archive")? {
        return Ok(Gaps::through(base));
    }
    let mut statement = connection.prepare_cached("SELECT gaps, checksum FROM archive WHERE base = ?")?;
    let row = statement.query_row([Unsigned(base)], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(Gaps::through(base)) };
    Sum::new().bytes(&bytes).check(sum, || "the list of gaps in the history".into())?;
    overlay::decode(&bytes).map_err(|_| Unread::Damaged("its list of gaps in the history is not valid".into()))
}

/// Records the gaps of a log that begins after `base`. A disk without an archive needs no row.
pub(super) fn write_gaps(connection: &Connection, base: u64, gaps: &Gaps) -> rusqlite::Result<()> {
    connection.prepare_cached("DELETE FROM archive")?.execute([])?;
    if *gaps == Gaps::through(base) {
        return Ok(());
    }
    let bytes = columns::encode(gaps)?;
    let sum = Sum::new().bytes(&bytes).finish();
    let mut insert = connection.prepare_cached("INSERT INTO archive VALUES (1, ?, ?, ?)")?;
    insert.execute(params![Unsigned(base), bytes, sum]).map(drop)
}

/// Checks that the recorded gaps are really empty.
pub(super) fn check_gaps(connection: &Connection) -> columns::Result<()> {
    let mut rows_within = connection.prepare("SELECT 1 FROM entries WHERE idx >= ? AND idx < ?")?;
    for gap in gaps(connection)?.ranges() {
        if rows_within.exists([gap.start, gap.end].map(Unsigned))? {
            return Err(Unread::Damaged("its list of gaps does not fit its history".into()));
        }
    }
    Ok(())
}

/// Reads and checks the next rows after an index, until they weigh `bytes`. There are none at the end of the archive.
pub(super) fn rows_after(connection: &Connection, after: u64, base: u64, bytes: usize) -> columns::Result<Vec<Row>> {
    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ? AND idx <= ? ORDER BY idx");
    let mut statement = connection.prepare_cached(&sql)?;
    let mut rows = statement.query([after, base].map(Unsigned))?;
    let mut found = Vec::new();
    let mut weight = 0;
    while weight < bytes
        && let Some(row) = rows.next()?
    {
        let row = columns::entry(row)?;
        weight += row.weight();
        found.push(row);
    }
    Ok(found)
}
