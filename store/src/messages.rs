//! Looks up stored messages by something other than their index.
//!
//! The log is ordered by index, but a reply names its message by id, an export begins at a time, and a page shows one
//! room. Scanning a million entries for each would be too slow, so those lookups use SQL indexes. They run on the
//! thread that reads.
//!
//! What a message replies to, and which file it brings, is in its *annotation*. That is an entry of its own, with the
//! same session and the number before: message 8 of a session is described by its entry 7.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use chat::{Annotation, StoredAuthor};
use group::service::RecordedRun;
use group::{HistoryError, Line, Message, Page, TextFilter, Timestamp, layer};
use history::{Entry, Index, MessageId};
use rusqlite::{Connection, params};

use super::columns::{self, ENTRY};
use super::periods::{self, Skip};
use super::reader::Reader;
use super::rooms::{self, End};
use super::row::Row;
use super::stranded;
use super::worker::Worker;

/// The condition that the SQL index `annotations` serves. An annotation has no columns for its id, so the parameter is
/// compared with the encoded session and number, which follow the four bytes of the entry's variant.
pub(super) const IS_ANNOTATION: &str = "session IS NULL AND kind = 'line' AND substr(entry, 5, 24) = ?";

/// The number of latest entries that are searched for authors. No index serves that search, which delays each start.
const AUTHOR_SEARCH_ENTRIES: u32 = 1_000_000;

/// The most authors that it returns.
const MAX_AUTHORS: usize = 8192;

/// See [`Store::messages`](crate::Store::messages). Each lookup of messages uses an index.
#[derive(Clone, Copy)]
pub struct Messages<'a>(pub(super) &'a Worker<Reader>);

impl Messages<'_> {
    /// Returns a message, with true if a user wrote it rather than a member. That is unknown, and so false, for one
    /// that has no place in the history.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn find(
        self,
        id: MessageId,
    ) -> impl Future<Output = Result<Option<(Line, bool)>, HistoryError>> + Send + use<> {
        self.0.ask(move |reader| reader.damage.note(find(&reader.connection, id)))
    }

    /// Returns those of some messages that are stored.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn find_all(
        self,
        ids: BTreeSet<MessageId>,
    ) -> impl Future<Output = Result<BTreeMap<MessageId, Line>, HistoryError>> + Send + use<> {
        self.0.ask(move |reader| reader.damage.note(find_all(&mut reader.connection, ids)))
    }

    /// Returns the latest message of each author.
    pub fn authors(self) -> impl Future<Output = Result<Vec<StoredAuthor>, HistoryError>> + Send + use<> {
        // The audit finds any damage. A start must not fail for the sake of a name.
        let unreadable = |_| HistoryError::Disk("the authors in the history cannot be read".into());
        self.0.ask(move |reader| authors(&reader.connection).map_err(unreadable))
    }

    /// Returns a room's messages at one end of a range of indexes. The [filter](chat::RoomList::filter) sees only
    /// labels.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn in_room(
        self,
        filter: TextFilter,
        range: Range<u64>,
        end: End,
        limit: usize,
    ) -> impl Future<Output = Result<Page, HistoryError>> + Send + use<> {
        self.0.ask(move |reader| reader.damage.note(rooms::page(&mut reader.connection, &filter, range, end, limit)))
    }

    /// Finds where the messages of a period go on from an index.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn skip_to(
        self,
        period: Range<Timestamp>,
        from: Index,
    ) -> impl Future<Output = Result<Skip, HistoryError>> + Send + use<> {
        self.0.ask(move |reader| reader.damage.note(periods::skip_to(&mut reader.connection, &period, from)))
    }

    /// Adds the texts of their keys to runs that lack them, as far as the stored log has those.
    ///
    /// # Errors
    ///
    /// The log cannot be read, or too many requests wait.
    pub fn name_runs(
        self,
        runs: Vec<RecordedRun>,
    ) -> impl Future<Output = Result<Vec<RecordedRun>, HistoryError>> + Send + use<> {
        self.0.ask(move |reader| reader.damage.note(name_runs(&reader.connection, runs)))
    }
}

fn find(connection: &Connection, id: MessageId) -> columns::Result<Option<(Line, bool)>> {
    let key = params![id.session.uuid().into_bytes(), id.number.cast_signed()];
    let sql = format!("SELECT {ENTRY} FROM entries WHERE session = ? AND number = ? ORDER BY idx DESC LIMIT 1");
    if let Some(row) = connection.prepare_cached(&sql)?.query(key)?.next()? {
        let row = columns::entry(row)?;
        let is_by_user = is_by_user(&row);
        return Ok(row.line.map(|message| (Line { index: Some(row.index), message }, is_by_user)));
    }
    // A message that a merge has cut from the log is still on this disk, but has no index.
    Ok(stranded::find(connection, id)?.map(|line| (line, false)))
}

fn find_all(connection: &mut Connection, ids: BTreeSet<MessageId>) -> columns::Result<BTreeMap<MessageId, Line>> {
    // Outside a transaction, each lookup would take and release the database's locks.
    let connection = connection.transaction()?;
    let mut found = BTreeMap::new();
    for id in ids {
        if let Some((line, _)) = find(&connection, id)? {
            found.insert(id, line);
        }
    }
    Ok(found)
}

/// Returns true if the log has a message or an envelope with this id.
pub(super) fn is_in_log(connection: &Connection, id: MessageId) -> columns::Result<bool> {
    let key = params![id.session.uuid().into_bytes(), id.number.cast_signed()];
    let mut message = connection.prepare_cached("SELECT 1 FROM entries WHERE session = ? AND number = ?")?;
    Ok(message.exists(key)? || envelope(connection, id)?.is_some())
}

/// Returns the latest message of each author, without its text, so that a member can address those who are absent.
fn authors(connection: &Connection) -> columns::Result<Vec<StoredAuthor>> {
    let mut latest = connection.prepare("SELECT idx, from_id FROM entries ORDER BY idx DESC LIMIT ?")?;
    let mut whole = connection.prepare(&format!("SELECT {ENTRY} FROM entries WHERE idx = ?"))?;
    let mut rows = latest.query([AUTHOR_SEARCH_ENTRIES])?;
    let mut ids = BTreeSet::new();
    let mut authors = Vec::new();
    while let Some(row) = rows.next()?
        && ids.len() < MAX_AUTHORS
    {
        let Some(author) = row.get::<_, Option<[u8; 16]>>(1)? else { continue };
        let is_new_author = ids.insert(author);
        if !is_new_author {
            continue;
        }
        let index: i64 = row.get(0)?;
        if let Some(entry) = whole.query([index])?.next()? {
            let entry = columns::entry(entry)?;
            let is_user = is_by_user(&entry);
            let Some(message) = entry.line else { continue };
            authors.push(StoredAuthor { message: Message { text: String::new(), ..message }, is_user });
        }
    }
    Ok(authors)
}

fn is_by_user(row: &Row) -> bool {
    matches!(row.decode().as_deref(), Ok(Entry::Record(record)) if record.author.is_some_and(|it| it.is_user()))
}

/// Returns the annotations of those messages that have one.
pub(super) fn annotations(
    connection: &Connection,
    messages: Vec<MessageId>,
) -> columns::Result<BTreeMap<MessageId, Annotation>> {
    let mut found = BTreeMap::new();
    for message in messages.into_iter().filter(|message| message.number > 0) {
        if let Some(body) = envelope(connection, MessageId { number: message.number - 1, ..message })?
            && let Some((tag, content)) = layer::annotation(&body)
            && let Some(annotation) = Annotation::decode(tag, content)
        {
            found.insert(message, annotation);
        }
    }
    Ok(found)
}

fn name_runs(connection: &Connection, mut runs: Vec<RecordedRun>) -> columns::Result<Vec<RecordedRun>> {
    for run in runs.iter_mut().filter(|run| run.name.is_none()) {
        if let Some(body) = envelope(connection, run.label_id())? {
            run.read_label(&body);
        }
    }
    Ok(runs)
}

/// Returns the body of an entry that is not a chat message.
fn envelope(connection: &Connection, id: MessageId) -> columns::Result<Option<Bytes>> {
    let mut statement = connection.prepare_cached(&format!("SELECT {ENTRY} FROM entries WHERE {IS_ANNOTATION}"))?;
    let key = [&id.session.uuid().as_bytes()[..], &id.number.to_be_bytes()].concat();
    if let Some(row) = statement.query([key])?.next()?
        && let Ok(Entry::Record(record)) = columns::entry(row)?.decode().as_deref()
    {
        return Ok(Some(record.body.clone()));
    }
    Ok(None)
}
