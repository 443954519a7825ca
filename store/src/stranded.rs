//! Finds messages that are still on this disk, but no longer in the history.
//!
//! When two histories merge, the confirmed messages of the losing one leave the log, and their texts go into the table
//! `former`. Until they are confirmed again, which may never happen, they are *stranded*. If Ana's message is among
//! them, a search at her member should still find it. The search index covers only the log, so this module scans the
//! table instead.

use chat::Search;
use group::{HistoryError, Line, Message, Name, Page, Timestamp};
use history::MessageId;
use overlay::PeerId;
use rusqlite::{Connection, OptionalExtension as _, Result};
use uuid::Uuid;

use super::displaced::{key, session};
use super::reader::{MAX_ANSWER_BYTES, MAX_ROWS};
use super::unsigned;

pub(super) const COLUMNS: &str = "session, number, sent_at, from_id, from_name, text";

/// Returns the newest stranded messages that match, the oldest first.
pub(super) fn search(connection: &Connection, search: &Search, limit: usize) -> Result<Page, HistoryError> {
    let scan = || -> Result<Page> {
        let mut statement =
            connection.prepare(&format!("SELECT {COLUMNS} FROM former ORDER BY sent_at DESC, idx DESC"))?;
        let mut rows = statement.query([])?;
        let mut page = Page::default();
        let mut bytes = 0;
        while !page.more
            && let Some(row) = rows.next()?
        {
            let line = line(row)?;
            if search.matches(&line.message) {
                bytes += line.message.text.len();
                page.more = page.lines.len() >= limit.min(MAX_ROWS) || bytes > MAX_ANSWER_BYTES;
                if !page.more {
                    page.lines.push(line);
                }
            }
        }
        page.lines.reverse();
        Ok(page)
    };
    scan().map_err(|error| HistoryError::Disk(error.to_string()))
}

/// Returns a stranded message.
pub(super) fn find(connection: &Connection, id: MessageId) -> Result<Option<Line>> {
    let sql = format!("SELECT {COLUMNS} FROM former WHERE session = ? AND number = ?");
    connection.prepare_cached(&sql)?.query_row(key(id), line).optional()
}

/// Reads a row of [`COLUMNS`].
pub(super) fn line(row: &rusqlite::Row<'_>) -> Result<Line> {
    let id = MessageId { session: session(row.get(0)?), number: unsigned::column(row, 1)? };
    let sent_at = Timestamp::from_millis(row.get::<_, i64>(2)?.cast_unsigned());
    let from_id = PeerId::new(Uuid::from_bytes(row.get(3)?));
    let from = Name::from_stored(&row.get::<_, String>(4)?).unwrap_or_else(|_| Name::of_stranger(from_id));
    Ok(Line { index: None, message: Message { id, from, from_id, text: row.get(5)?, sent_at, earlier: false } })
}
