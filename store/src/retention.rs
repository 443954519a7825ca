//! The deletion of a prefix of the log, one snapshot at a time.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use chat::FileId;
use rusqlite::{Connection, OptionalExtension as _};

use super::batch::ROW_OVERHEAD;
use super::columns::{self, Log};
use super::displaced::Ledger;
use super::unsigned::{self, Unsigned};
use super::{attachments, replaced};

/// A cut that leaves this many entries is never postponed, so no more have to be weighed.
const AMPLE_ENTRIES: u64 = 10_000;

/// How much of the history a member keeps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Keep {
    /// The latest entries, as long as the database holds no more than this many bytes.
    Bytes(u64),
    /// The entries that this member stored within this time.
    Age(Duration),
}

/// The oldest part of the log, which need not be kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expired {
    /// The index of its last entry.
    pub index: u64,
    /// True if it has entries of the application.
    pub has_entries: bool,
    /// The files that no later message brings.
    pub files: BTreeSet<FileId>,
    /// The number of times that the log had been cut. After another cut, the index means something else.
    cuts: u64,
    /// The end of the expired part of a [`replaced`] log. That goes first, and `index` is then the start of the present log.
    replaced: Option<u64>,
}

/// Returns the bytes that the database holds, and the part of the log up to its first snapshot if that has expired.
pub(super) fn review(connection: &mut Connection, keep: Keep) -> columns::Result<(u64, Option<Expired>)> {
    let connection = connection.transaction()?;
    let used = "SELECT (page_count - freelist_count) * page_size
                FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
    let used = connection.query_row(used, [], unsigned::first)?;
    let bounds = columns::log(&connection)?.bounds;
    let replaced = match keep {
        Keep::Bytes(most) if used <= most => return Ok((used, None)),
        Keep::Bytes(_) => replaced::oldest(&connection)?,
        Keep::Age(age) => replaced::older_than(&connection, age)?,
    };
    if replaced.is_some() {
        let expired =
            Expired { index: bounds.base, has_entries: false, files: BTreeSet::new(), cuts: bounds.cuts, replaced };
        return Ok((used, Some(expired)));
    }
    let Some(index) = next_cut(&connection, keep, bounds.base)? else { return Ok((used, None)) };
    let has_entries = connection
        .prepare_cached("SELECT 1 FROM entries WHERE idx <= ? AND kind = 'entry'")?
        .exists([Unsigned(index)])?;
    let mut files = files(&connection, 1..=index)?;
    if !files.is_empty() {
        files = &files - &self::files(&connection, index + 1..=bounds.last)?;
    }
    Ok((used, Some(Expired { index, has_entries, files, cuts: bounds.cuts, replaced })))
}

/// Returns the index of the first snapshot, if the log may be cut there.
fn next_cut(connection: &Connection, keep: Keep, base: u64) -> rusqlite::Result<Option<u64>> {
    let first = "SELECT idx FROM snapshot WHERE idx > ? ORDER BY idx";
    let Some(index) = connection.query_row(first, [Unsigned(base)], unsigned::first).optional()? else {
        return Ok(None);
    };
    let may_cut = match keep {
        // A log that was fetched, or stored without a limit, has few snapshots, so its first part can be nearly all of it.
        // That matters only for messages, because the saved state covers a program's entries.
        Keep::Bytes(most) => leaves_enough(connection, index, most / 2)? || !has_messages(connection, index)?,
        Keep::Age(age) => connection
            .prepare_cached("SELECT 1 FROM snapshot WHERE idx > ? AND taken_at < unixepoch() - ?")?
            .exists([base, age.as_secs()].map(Unsigned))?,
    };
    Ok(may_cut.then_some(index))
}

fn has_messages(connection: &Connection, through: u64) -> rusqlite::Result<bool> {
    connection
        .prepare_cached("SELECT 1 FROM entries WHERE idx <= ? AND session IS NOT NULL")?
        .exists([Unsigned(through)])
}

/// Returns true if the entries after an index take about this many bytes or more.
fn leaves_enough(connection: &Connection, index: u64, bytes: u64) -> rusqlite::Result<bool> {
    let sql = "SELECT count(*) = ?2 OR total(size + ?3) >= ?4 FROM
               (SELECT length(entry) + coalesce(octet_length(text), 0) AS size FROM entries WHERE idx > ?1 LIMIT ?2)";
    let values = [index, AMPLE_ENTRIES, ROW_OVERHEAD as u64, bytes];
    connection.prepare_cached(sql)?.query_row(values.map(Unsigned), |row| row.get(0))
}

/// Deletes an expired part, unless the log has been cut or replaced since.
pub(super) fn delete(
    connection: &Connection,
    expired: &Expired,
    log: &mut Log,
    ledger: &mut Ledger,
) -> rusqlite::Result<()> {
    if expired.cuts != log.bounds.cuts {
        return Ok(());
    }
    if let Some(index) = expired.replaced {
        replaced::delete(connection, index)?;
        return ledger.recount(connection, log.bounds.last);
    }
    let index = expired.index;
    if connection.prepare("SELECT 1 FROM snapshot WHERE idx = ?")?.exists([Unsigned(index)])? {
        connection.execute("DELETE FROM entries WHERE idx <= ?", [Unsigned(index)])?;
        connection.execute("DELETE FROM snapshot WHERE idx < ?", [Unsigned(index)])?;
        let bounds = &mut log.bounds;
        bounds.base = index;
        bounds.folded = bounds.folded.max(index);
        bounds.decided = bounds.decided.max(index);
    }
    Ok(())
}

fn files(connection: &Connection, part: RangeInclusive<u64>) -> columns::Result<BTreeSet<FileId>> {
    Ok(attachments::in_log(connection, part)?.into_iter().map(|file| file.id).collect())
}
