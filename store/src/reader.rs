//! Reads ranges of the log, with a connection and a thread of their own.
//!
//! Suppose that a peer has been away, and asks for the entries after 5,000 while this member's disk is busy with a long
//! write. On the writer's thread, that read would have to wait, and would then delay the next confirmation. With
//! SQLite's write-ahead log, a second connection sees the state after one commit, and neither waits for the writer nor
//! delays it. Reads include a batch as soon as the writer has answered it.
//!
//! Peers get entries of all kinds, and people get only the chat messages among them. Every answer is bounded, so that
//! no request loads the whole history into memory.

use group::{HistoryError, Line, Page};
use history::{Entries, Index};
use overlay::PeerId;
use rusqlite::Connection;

use super::columns::{self, ENTRY};
use super::damage::Damage;
use super::row::Row;

/// The most messages in one answer.
pub(crate) const MAX_ROWS: usize = 10_000;

/// The approximate limit of an answer in bytes. The first message is returned whatever its size.
pub(crate) const MAX_ANSWER_BYTES: usize = 8 << 20;

/// The state of the thread that reads.
pub(super) struct Reader {
    pub(super) connection: Connection,
    pub(super) damage: Damage,
}

/// An answer with at most `limit` messages, which grows row by row.
#[derive(Default)]
pub(super) struct Answer {
    pub(super) page: Page,
    pub(super) limit: usize,
    pub(super) bytes: usize,
}

impl Answer {
    /// Adds the message of a row. If the answer is full, it notes that there are more messages instead, and returns
    /// false.
    pub(super) fn try_add(&mut self, row: Row) -> bool {
        let lines = &mut self.page.lines;
        self.bytes += row.weight();
        let has_enough_lines = lines.len() >= self.limit.min(MAX_ROWS);
        let is_too_large = !lines.is_empty() && self.bytes > MAX_ANSWER_BYTES;
        self.page.more = has_enough_lines || is_too_large;
        if self.page.more {
            return false;
        }
        if let Some(message) = row.line {
            lines.push(Line { index: Some(row.index), message });
        }
        true
    }
}

impl Reader {
    /// Returns the log's entries after an index. The result is empty if the log lacks the entry right after the index.
    pub(super) fn entries_after(
        &mut self,
        after: u64,
        max_entries: usize,
        max_bytes: usize,
    ) -> Result<Entries<PeerId>, HistoryError> {
        // The rows of the archive are no part of the log, and must reach neither a peer's log nor a state machine.
        let sql = format!("SELECT {ENTRY} FROM entries WHERE idx > ?1 AND ?1 >= (SELECT base FROM log) ORDER BY idx");
        let mut entries = 0;
        let mut bytes = 0_usize;
        let has_room = |weight| {
            entries += 1;
            bytes = bytes.saturating_add(weight);
            // The first entry is returned whatever its size, or a reader could never get past a large one.
            entries == 1 || (entries <= max_entries && bytes <= max_bytes)
        };
        self.damage.note(columns::entries(&self.connection, &sql, after, has_room))
    }

    /// Checks that the log on disk has every entry after an index.
    pub(super) fn has_all_after(&self, after: u64) -> Result<(), HistoryError> {
        let base = self.damage.note(columns::log(&self.connection))?.bounds.base;
        if after < base { Err(HistoryError::Gone(base + 1)) } else { Ok(()) }
    }

    /// Returns the messages from an index on, or else the last ones, confirmed or not.
    pub(super) fn lines(&mut self, from: Option<Index>, limit: usize) -> Result<Page, HistoryError> {
        let order = if from.is_some() { "ASC" } else { "DESC" };
        let sql = format!("SELECT {ENTRY} FROM entries WHERE session IS NOT NULL AND idx >= ? ORDER BY idx {order}");
        let read = self.read_lines(&sql, from.map_or(0, Index::number), limit);
        let mut page = self.damage.note(read)?;
        if from.is_none() {
            page.lines.reverse();
        }
        Ok(page)
    }

    /// Returns the last messages before an index.
    pub(super) fn lines_before(&mut self, before: Index, limit: usize) -> Result<Page, HistoryError> {
        let sql = format!("SELECT {ENTRY} FROM entries WHERE session IS NOT NULL AND idx < ? ORDER BY idx DESC");
        let mut page = self.damage.note(self.read_lines(&sql, before.number(), limit))?;
        page.lines.reverse();
        Ok(page)
    }

    fn read_lines(&self, sql: &str, from: u64, limit: usize) -> columns::Result<Page> {
        let mut statement = self.connection.prepare_cached(sql)?;
        let mut rows = statement.query([i64::try_from(from).unwrap_or(i64::MAX)])?;
        let mut answer = Answer { limit, ..Answer::default() };
        while let Some(row) = rows.next()? {
            let is_added = answer.try_add(columns::entry(row)?);
            if !is_added {
                break;
            }
        }
        Ok(answer.page)
    }
}
