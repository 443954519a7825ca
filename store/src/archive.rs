//! Keeps old messages readable after the replicated log has stopped covering them.
//!
//! Suppose that a member has the entries 1 to 100, and is then off for a month. The others have deleted what it missed,
//! so they send it a snapshot at 500. Its log now begins after that index, which is the log's *base*. If the store
//! dropped the earlier rows, the member's own messages would vanish from `history`, searches and backups.
//!
//! So the rows of `entries` up to the base stay where they are, as the *archive*. They have checksums like all rows.
//! But no peer's log and no state machine is served from them, so they may have [`Gaps`], here 101 to 500. The table
//! `archive` records those. To derive them from the missing rows, a start would have to look at every row.
//!
//! Other members fill the gaps with [pages](ArchivePage) of messages. The rows of a page and the smaller gap are
//! written in one transaction, so a crash leaves either both or neither.

use std::ops::Range;

use chat::{ArchivePage, PageDraft};
use history::{Entry, Gaps};
use rusqlite::{Connection, OptionalExtension as _, params};

use super::columns::{self, ENTRY, Insert, Sum, Unread};
use super::displaced::Ledger;
use super::log_bounds::LogBounds;
use super::messages;
use super::row::Row;
use super::unsigned::{self, Unsigned};

/// Returns the indexes that the disk lacks. The caller provides a transaction.
pub(super) fn gaps(connection: &Connection) -> columns::Result<Gaps> {
    let base = columns::log(connection)?.bounds.base;
    // The backups of earlier versions lack the table.
    if !connection.table_exists(None, "archive")? {
        return Ok(Gaps::through(base));
    }
    let mut statement = connection.prepare_cached("SELECT gaps, checksum FROM archive WHERE base = ?")?;
    let row = statement.query_row([Unsigned(base)], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    // Without a row for this base, nothing is known to be there, so everything up to the base counts as one gap.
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

/// Writes those messages of a page that lie in the gaps, and closes the gaps there.
pub(super) fn fill(
    connection: &Connection,
    page: &ArchivePage,
    base: u64,
    gaps: &mut Gaps,
    displaced: &mut Ledger,
) -> rusqlite::Result<()> {
    let mut insert = Insert::new(connection)?;
    for (index, record) in page.lines().iter().rev() {
        if gaps.contains(index.number()) {
            insert.entry(*index, &Entry::Record(record.clone()))?;
        }
    }
    gaps.remove(page.indexes());
    if let (Some((newest, _)), Some((oldest, _))) = (page.lines().first(), page.lines().last()) {
        // The count changes the edition, so that the next search indexes these older messages too.
        let count = "INSERT INTO backfill VALUES (1, 1) ON CONFLICT DO UPDATE SET pages = pages + 1";
        connection.prepare_cached(count)?.execute([])?;
        // A merge, or an earlier version's snapshot, may have left copies of these messages outside the history.
        displaced.release_between(connection, oldest.number() - 1, newest.number().min(base))?;
    }
    Ok(())
}

/// Returns a number that rises whenever the decided rows change in any way but at their two ends: when decided entries
/// are cut from the log, or when a page fills a gap.
///
/// The search index only grows at its end, so it is valid for one edition. So is a planned deletion, which must take
/// the rows out of that index first.
pub(super) fn edition(connection: &Connection, bounds: LogBounds) -> rusqlite::Result<u64> {
    let mut pages = connection.prepare_cached("SELECT coalesce(max(pages), 0) FROM backfill")?;
    Ok(bounds.cuts + pages.query_row([], unsigned::first)?)
}

/// Reads the newest page within some decided indexes, from the archive or the log. Returns `None` if the last is
/// missing.
pub(super) fn read_page(connection: &mut Connection, wanted: Range<u64>) -> columns::Result<Option<ArchivePage>> {
    let connection = connection.transaction()?;
    let mut lacking = gaps(&connection)?;
    // This disk cannot supply what lies beyond the end of its log either.
    lacking.insert(columns::log(&connection)?.bounds.last + 1..u64::MAX);
    let Some(mut draft) = PageDraft::begin(wanted, &lacking) else { return Ok(None) };

    let sql = format!("SELECT {ENTRY} FROM entries WHERE idx >= ? AND idx < ? AND kind = 'line' ORDER BY idx DESC");
    let mut statement = connection.prepare_cached(&sql)?;
    let mut rows = statement.query([draft.indexes().start, draft.indexes().end].map(Unsigned))?;
    while let Some(row) = rows.next()? {
        let row = columns::entry(row)?;
        let entry = row.decode().map_err(|error| Unread::Damaged(format!("entry {}: {error}", row.index)))?;
        if let Entry::Record(record) = &*entry
            && !draft.add(row.index, record)
        {
            break;
        }
    }
    let annotations = messages::annotations(&connection, draft.messages().collect())?;
    Ok(Some(draft.finish(&annotations)))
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
