//! Deletes the oldest entries, so that a member's history stays within its `--keep`.
//!
//! Suppose that the limit is 100 MB, and the database has grown to 110 MB. [`review`] then names the oldest part, on
//! the thread that reads. The member takes that part out of its memory and the search index, and [`delete`] removes it
//! in the writer's transaction. This repeats until nothing has expired.
//!
//! The archived rows before the start of the log go first. Only people read them, so they can be cut anywhere. The log
//! itself can be cut only at a snapshot, which then stands for the deleted entries.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime};

use chat::FileId;
use group::Timestamp;
use history::Gaps;
use rusqlite::{Connection, OptionalExtension as _};

use super::batch::ROW_OVERHEAD;
use super::columns::{self, Log};
use super::displaced::Ledger;
use super::unsigned::{self, Unsigned};
use super::{archive, attachments, replaced};

/// A cut that leaves this many entries is never postponed, so no more have to be weighed.
const AMPLE_ENTRIES: u64 = 10_000;

/// The number of parts in which a full archive is deleted, at the least. Each deletion costs a sync and a checkpoint.
const ARCHIVE_PARTS: u64 = 8;

/// The most rows without a message that stay at the start of an archive under a limit of age. They have no time by
/// which they could expire, and each review has to look past them.
const MAX_UNDATED_ROWS: u64 = 1000;

/// How much of the history a member keeps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Keep {
    /// The latest entries, as long as the database holds no more than this many bytes.
    Bytes(u64),
    /// The entries that this member stored within this time.
    Age(Duration),
}

/// The oldest part of the history, which need not be kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expired {
    /// The index of its last entry.
    pub index: u64,
    /// True if it has entries of the application.
    pub has_entries: bool,
    /// The files that no later message brings.
    pub files: BTreeSet<FileId>,
    /// The [edition](archive::edition) of the rows. In another, the index may stand for other messages.
    edition: u64,
    part: Part,
}

/// What has expired, in the order in which these go.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Part {
    /// The [`replaced`] messages up to this index. They have no rows in `entries`, so the part's own index is 0.
    Replaced(u64),
    Archive,
    Log,
}

/// Returns the bytes that the database holds, and its oldest part if that has expired.
pub(super) fn review(connection: &mut Connection, keep: Keep) -> columns::Result<(u64, Option<Expired>)> {
    let connection = connection.transaction()?;
    let used = "SELECT (page_count - freelist_count) * page_size
                FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
    let used = connection.query_row(used, [], unsigned::first)?;
    let bounds = columns::log(&connection)?.bounds;
    let Some((index, part)) = expired_part(&connection, keep, used, bounds.base)? else { return Ok((used, None)) };
    // No state machine reads the archive, so only the entries in the log count.
    let has_entries = connection
        .prepare_cached("SELECT 1 FROM entries WHERE idx > ? AND idx <= ? AND kind = 'entry'")?
        .exists([bounds.base, index].map(Unsigned))?;
    let mut files = files(&connection, 1..=index)?;
    if !files.is_empty() {
        // The same file may have been posted again later.
        let still_needed = self::files(&connection, index + 1..=bounds.last)?;
        files = &files - &still_needed;
    }
    let edition = archive::edition(&connection, bounds)?;
    Ok((used, Some(Expired { index, has_entries, files, edition, part })))
}

/// Returns the oldest part with its last index, if it has expired.
fn expired_part(connection: &Connection, keep: Keep, used: u64, base: u64) -> rusqlite::Result<Option<(u64, Part)>> {
    let replaced = match keep {
        Keep::Bytes(most) if used <= most => return Ok(None),
        Keep::Bytes(_) => replaced::oldest(connection)?,
        Keep::Age(age) => replaced::older_than(connection, age)?,
    };
    if let Some(end) = replaced {
        return Ok(Some((0, Part::Replaced(end))));
    }
    // The archive is older than any part of the log, so it goes first.
    let archived = match keep {
        // A row takes more room than it weighs, so going by the whole excess would delete too much.
        Keep::Bytes(most) => archive_weighing(connection, base, ((used - most) / 2).max(most / ARCHIVE_PARTS))?,
        Keep::Age(age) => archive_older_than(connection, base, age)?,
    };
    if let Some(index) = archived {
        return Ok(Some((index, Part::Archive)));
    }
    Ok(next_cut(connection, keep, base)?.map(|index| (index, Part::Log)))
}

/// Returns the index up to which the archive weighs so many bytes, or that of its last row if it is lighter.
fn archive_weighing(connection: &Connection, base: u64, bytes: u64) -> rusqlite::Result<Option<u64>> {
    let sql = "SELECT idx, length(entry) + coalesce(octet_length(text), 0) FROM entries WHERE idx <= ? ORDER BY idx";
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query([Unsigned(base)])?;
    let mut through = None;
    let mut weight = 0;
    while weight <= bytes
        && let Some(row) = rows.next()?
    {
        through = Some(unsigned::first(row)?);
        weight += unsigned::column(row, 1)? + ROW_OVERHEAD as u64;
    }
    Ok(through)
}

/// Returns the index up to which all messages of the archive have reached an age.
///
/// The archive has no snapshots that say when it was stored, so this goes by the authors' clocks. A message whose clock
/// was far ahead holds up the rest only until the first part of the log expires, which takes the archive with it.
fn archive_older_than(connection: &Connection, base: u64, age: Duration) -> rusqlite::Result<Option<u64>> {
    let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
    let exact = Timestamp::from(SystemTime::now()).as_millis().saturating_sub(age);
    // The limit advances in steps, or each message would be deleted by itself.
    let oldest_kept = exact - exact % (age / ARCHIVE_PARTS).max(1);

    let mut statement = connection.prepare_cached("SELECT idx, sent_at FROM entries WHERE idx <= ? ORDER BY idx")?;
    let mut rows = statement.query([Unsigned(base)])?;
    let mut through = None;
    let mut undated = 0;
    while let Some(row) = rows.next()? {
        match row.get::<_, Option<i64>>(1)? {
            Some(sent_at) if sent_at.cast_unsigned() >= oldest_kept => break,
            None if undated < MAX_UNDATED_ROWS => undated += 1,
            _ => {
                through = Some(unsigned::first(row)?);
                undated = 0;
            }
        }
    }
    Ok(through)
}

/// Returns the index of the first snapshot, if the log may be cut there.
fn next_cut(connection: &Connection, keep: Keep, base: u64) -> rusqlite::Result<Option<u64>> {
    let first = "SELECT idx FROM snapshot WHERE idx > ? ORDER BY idx";
    let Some(index) = connection.query_row(first, [Unsigned(base)], unsigned::first).optional()? else {
        return Ok(None);
    };
    let may_cut = match keep {
        // A log that was fetched, or stored without a limit, has few snapshots, so its first part can be nearly all of
        // it. That matters only for messages, because the saved state covers a program's entries.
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

/// Deletes an expired part, unless the log has been cut or replaced since, or the archive has grown.
pub(super) fn delete(
    connection: &Connection,
    expired: &Expired,
    log: &mut Log,
    gaps: &mut Gaps,
    ledger: &mut Ledger,
) -> rusqlite::Result<()> {
    // The index may stand for other messages by now, so the next review decides again.
    if expired.edition != archive::edition(connection, log.bounds)? {
        return Ok(());
    }
    let index = expired.index;
    match expired.part {
        Part::Replaced(end) => {
            replaced::delete(connection, end)?;
            return ledger.recount(connection, log.bounds.last);
        }
        Part::Archive => {}
        Part::Log => {
            // The log could not begin at this index without its snapshot.
            if !connection.prepare("SELECT 1 FROM snapshot WHERE idx = ?")?.exists([Unsigned(index)])? {
                return Ok(());
            }
            connection.execute("DELETE FROM snapshot WHERE idx < ?", [Unsigned(index)])?;
            let bounds = &mut log.bounds;
            bounds.base = index;
            bounds.folded = bounds.folded.max(index);
            bounds.decided = bounds.decided.max(index);
        }
    }
    connection.execute("DELETE FROM entries WHERE idx <= ?", [Unsigned(index)])?;
    gaps.insert_through(index);
    Ok(())
}

fn files(connection: &Connection, part: RangeInclusive<u64>) -> columns::Result<BTreeSet<FileId>> {
    Ok(attachments::in_log(connection, part)?.into_iter().map(|file| file.id).collect())
}
