//! Saves the confirmed entries that a merge cuts from the log, until they are confirmed again.
//!
//! Suppose that a group splits, and both halves go on. Ana's message is confirmed at index 52 in her half. When the
//! halves meet, the other history wins, and her member must cut its log. Her message is now *displaced*, and would be
//! lost without this module.
//!
//! The transaction that cuts such entries saves them whole in the table `displaced`, from which the member offers them
//! to the leader again. Chat also goes into `former` as text, so that a search finds it meanwhile. When Ana's message
//! is decided again, perhaps at 90, it leaves both tables.
//!
//! Version 0.1.0 filled only `former`, whose rows cannot be offered again.

use std::collections::BTreeMap;
use std::ops::Range;

use group::{Displaced, layer};
use history::{Entries, Entry, LogRecord, MAX_MESSAGE_BYTES, MessageId, Session};
use overlay::PeerId;
use rusqlite::{Connection, OptionalExtension as _, Result, params};
use uuid::Uuid;

use super::batch::ROW_OVERHEAD;
use super::columns::{self, ENTRY, Unread};
use super::row::Row;
use super::unsigned;

/// The writer's knowledge of the tables, which spares it a look at them for entries that cannot be there.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    pub(super) counts: Displaced,
    /// For each run of a sender, the range of its message numbers in either table.
    pub(super) sessions: BTreeMap<Session, Range<u64>>,
    /// The last index of the log that may hold a displaced entry.
    watched: u64,
}

impl Ledger {
    /// Reads the tables, after dropping what version 0.1.0 has confirmed again without noting it.
    pub(super) fn open(connection: &Connection, last: u64) -> Result<Self> {
        connection.execute_batch(
            "DELETE FROM former WHERE EXISTS
               (SELECT 1 FROM entries INDEXED BY messages
                WHERE entries.session = former.session AND entries.number = former.number
                  AND entries.idx <= (SELECT decided FROM log));
             DELETE FROM displaced WHERE kind = 'line' AND NOT EXISTS
               (SELECT 1 FROM former WHERE (former.session, former.number) = (displaced.session, displaced.number));",
        )?;
        let mut ledger = Self::default();
        ledger.recount(connection, last)?;
        Ok(ledger)
    }

    /// Saves the entries after `kept` up to `decided`, which are about to be cut.
    pub(super) fn save(&mut self, connection: &Connection, kept: u64, decided: u64) -> Result<()> {
        save_texts(connection, kept, decided)?;
        let mut insert = connection.prepare("INSERT OR REPLACE INTO displaced VALUES (?, ?, ?, ?, ?, ?)")?;
        each_line(connection, kept, decided, |row, record| {
            let (line, sum) = columns::encode_line(record)?;
            let kind = match (&*row.kind, &row.line) {
                _ if layer::annotation(&record.body).is_some() => "annotation",
                ("line", None) => "unknown",
                (kind, _) => kind,
            };
            let (session, number) = key(record.id);
            insert.execute(params![record.lamport.cast_signed(), session, number, kind, line, sum]).map(drop)
        })?;
        self.recount(connection, decided)
    }

    /// Notes entries that were appended, the last of them at `last`. If one may be displaced, [`Self::release`] will
    /// look at them once they are decided.
    pub(super) fn watch(&mut self, entries: &Entries<PeerId>, last: u64) {
        let is_displaced = |entry: &Entry<PeerId>| {
            let Entry::Record(record) = entry else { return false };
            self.sessions.get(&record.id.session).is_some_and(|numbers| numbers.contains(&record.id.number))
        };
        if !self.sessions.is_empty() && entries.iter().any(|entry| is_displaced(&entry)) {
            self.watched = self.watched.max(last);
        }
    }

    /// Drops the entries that are in the log again, now that it is decided from after `before` up to `decided`.
    pub(super) fn release(&mut self, connection: &Connection, before: u64, decided: u64) -> Result<()> {
        self.release_between(connection, before, self.watched.min(decided))
    }

    /// Drops the entries that are among the decided rows after one index up to another.
    pub(super) fn release_between(&mut self, connection: &Connection, after: u64, last: u64) -> Result<()> {
        if self.sessions.is_empty() || last <= after {
            return Ok(());
        }
        let mut whole = connection.prepare_cached("DELETE FROM displaced WHERE lamport = ? AND session = ?")?;
        let mut text =
            connection.prepare_cached("DELETE FROM former WHERE session = ? AND number = ? RETURNING idx")?;
        let counts = &mut self.counts;
        each_line(connection, after, last, |row, record| {
            let deleted = whole.execute(params![record.lamport.cast_signed(), key(record.id).0])?;
            match text.query_row(key(record.id), unsigned::first).optional()? {
                Some(old_index) => {
                    counts.stranded = counts.stranded.saturating_sub(1);
                    counts.moved += u64::from(old_index != row.index.number());
                }
                // An annotation only describes another message, and is in none of the counts.
                None if layer::annotation(&record.body).is_some() => {}
                None => counts.withheld = counts.withheld.saturating_sub(deleted as u64),
            }
            Ok(())
        })
    }

    /// Reads the tables again. `watched` is the last index of the log that may hold a displaced entry.
    pub(super) fn recount(&mut self, connection: &Connection, watched: u64) -> Result<()> {
        let count = |sql| connection.query_row(sql, [], unsigned::first);
        self.counts.stranded = count("SELECT count(*) FROM former")?;
        self.counts.withheld = count("SELECT count(*) FROM displaced WHERE kind NOT IN ('line', 'annotation')")?;
        let mut sessions = connection.prepare(
            "SELECT session, min(number), max(number) + 1 FROM
             (SELECT session, number FROM former UNION ALL SELECT session, number FROM displaced WHERE kind != 'line')
             GROUP BY session",
        )?;
        let sessions = sessions
            .query_map([], |row| Ok((session(row.get(0)?), unsigned::column(row, 1)?..unsigned::column(row, 2)?)))?;
        self.sessions = sessions.collect::<Result<_>>()?;
        self.watched = watched;
        Ok(())
    }
}

/// Copies the chat after `kept` up to `decided` into `former`. Returns the number of messages.
fn save_texts(connection: &Connection, kept: u64, decided: u64) -> Result<usize> {
    connection.execute(
        "INSERT OR REPLACE INTO former (session, number, idx, sent_at, from_id, from_name, text)
         SELECT session, number, idx, sent_at, from_id, from_name, text FROM entries
         WHERE idx > ? AND idx <= ? AND session IS NOT NULL",
        [kept.cast_signed(), decided.cast_signed()],
    )
}

/// Returns as many displaced messages as fit one message between members, after a Lamport time and session.
pub(super) fn page(connection: &Connection, after: Option<(u64, Session)>) -> columns::Result<Vec<LogRecord>> {
    let (lamport, session) = match after {
        Some((lamport, session)) => (lamport.cast_signed(), session.uuid()),
        // This comes before every row.
        None => (-1, Uuid::nil()),
    };
    let mut statement = connection.prepare_cached(
        "SELECT session, number, line, checksum FROM displaced WHERE (lamport, session) > (?, ?)
         ORDER BY lamport, session",
    )?;
    let mut rows = statement.query(params![lamport, session.as_bytes()])?;
    let mut page = Vec::new();
    let mut bytes = 0;
    while bytes < MAX_MESSAGE_BYTES
        && let Some(row) = rows.next()?
    {
        let record = columns::line(row)?;
        bytes += record.body.len() + 2 * ROW_OVERHEAD;
        page.push(record);
    }
    Ok(page)
}

/// Visits the users' entries after one index up to another. A damaged one is left out, so that it is never offered.
fn each_line(
    connection: &Connection,
    after: u64,
    last: u64,
    mut visit: impl FnMut(&Row, &LogRecord) -> Result<()>,
) -> Result<()> {
    let mut statement =
        connection.prepare_cached(&format!("SELECT {ENTRY} FROM entries WHERE idx > ? AND idx <= ?"))?;
    let mut rows = statement.query([after.cast_signed(), last.cast_signed()])?;
    while let Some(row) = rows.next()? {
        match columns::entry(row) {
            Ok(row) => {
                if let Ok(Entry::Record(record)) = row.decode().as_deref() {
                    visit(&row, record)?;
                }
            }
            Err(Unread::Damaged(what)) => tracing::warn!(what, "a damaged entry cannot be offered again"),
            Err(Unread::Sql(error)) => return Err(error),
        }
    }
    Ok(())
}

/// Returns the columns `session` and `number` of a message.
pub(super) fn key(id: MessageId) -> ([u8; 16], i64) {
    (id.session.uuid().into_bytes(), id.number.cast_signed())
}

pub(super) fn session(bytes: [u8; 16]) -> Session {
    Session::new(Uuid::from_bytes(bytes))
}
