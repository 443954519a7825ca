//! Finds the confirmed messages that contain some words, without reading the whole history.
//!
//! A full-text index (SQLite's FTS5) maps each word to the messages that have it. Suppose that Ana searches for
//! `disk full`, when the index covers the log up to 900 and the log is decided up to 950. The search first indexes
//! those 50 entries, then asks the index for candidates, and reads them from the history. So messages cost nothing
//! until the first search.
//!
//! The index is a database of its own, `search.db`, because a database has only one writer. Indexing therefore never
//! delays a batch, and confirmations never wait for a sync of the index. It is derived from the history, so a person
//! may delete it at any time, and the remedy for any failure of it is to build another.
//!
//! The index must also lose the words of messages that expire or are erased. It keeps no texts, and has to be told
//! which words to remove. So that happens first, while the history still has them.
//!
//! [`group::Words`] splits and folds the words, by the same rule for messages, search texts and searches in memory.
//! SQLite gets only letters and digits of a person's input, each word in quotes, so it cannot mistake them for
//! operators. The module `tokens` adds rooms and authors.

mod tokens;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::{Eraser, Search};
use group::{HistoryError, Page};
use history::MessageId;
use overlay::PeerId;
use rusqlite::{Connection, OptionalExtension as _, params};

use self::tokens::Question;
use super::archive;
use super::columns::{self, ENTRY, Unread};
use super::damage::Damage;
use super::erasure::{Hashes, Plan};
use super::error::closed;
use super::footing::Footing;
use super::reader::Answer;
use super::slack::Sweep;
use super::unsigned::{self, Unsigned};
use super::{displaced, schema};

/// The version of the index. A change of the indexed data raises it, and the store then rebuilds older indexes.
const VERSION: i64 = 4;

/// The most messages that one transaction indexes: enough for speed, and few enough not to delay the closing of the
/// store.
const CHUNK: usize = 5_000;

/// The most entries whose words are erased one by one, which takes seconds. If more expire at once, the index is
/// emptied.
const MAX_ERASED: u64 = 20_000;

const TABLES: &str = "
    -- Which lines have which words; no text, and nothing about where in a line.
    CREATE VIRTUAL TABLE words USING fts5 (said, content = '', detail = none, columnsize = 0, tokenize = 'ascii');
    -- By default, a deletion only adds a marker, which repeats the word.
    INSERT INTO words (words, rank) VALUES ('secure-delete', 1);
    -- No line may be removed twice, so these tables say which are gone: all up to an index, and single ones.
    CREATE TABLE forgotten (cuts INTEGER PRIMARY KEY, upto INTEGER) STRICT;
    CREATE TABLE erased (idx INTEGER PRIMARY KEY) STRICT;
    CREATE TABLE covered (one INTEGER PRIMARY KEY CHECK (one = 1), peer BLOB NOT NULL, cuts INTEGER NOT NULL, upto INTEGER NOT NULL) STRICT;
";

/// The state of the thread that searches.
pub(super) struct Searcher {
    /// The path of the index.
    pub(super) path: PathBuf,
    /// Shows whether the directory is still this store's. If not, the file at `path` must be left alone.
    pub(super) footing: Footing,
    /// The peer whose history is indexed. The store rebuilds an index of another peer.
    pub(super) peer: PeerId,
    /// A separate connection to `history.db`.
    pub(super) history: Connection,
    pub(super) damage: Damage,
    /// The index, which the first search opens.
    pub(super) index: Option<Connection>,
    /// The messages that the writer is about to erase, and that must not be indexed meanwhile.
    pub(super) erasing: BTreeSet<MessageId>,
    /// The running hashes that earlier erasures have computed.
    pub(super) hashes: Hashes,
    /// True once the store is closing. A long indexing run then stops early.
    pub(super) ending: Arc<AtomicBool>,
}

impl Searcher {
    /// Returns the newest confirmed messages before a log index that match, at most `limit`.
    pub(super) fn search(&mut self, search: &Search, before: u64, limit: usize) -> Result<Page, HistoryError> {
        let query = Query { search, before: i64::try_from(before).unwrap_or(i64::MAX), limit };
        match self.search_words(&query) {
            Ok(page) => Ok(page),
            Err(Failure::History(error)) => self.damage.note(Err(error)),
            Err(Failure::Index(error)) => Err(HistoryError::Disk(error.to_string())),
            Err(Failure::Ended) => Err(closed()),
        }
    }

    /// Takes the messages up to a log index out of the search index, before the history deletes them. A search index
    /// that cannot do that is removed.
    pub(super) fn forget(&mut self, through: u64) {
        self.open_existing();
        let Some(index) = &mut self.index else { return };
        if forget(index, &self.history, self.peer, through).is_err() {
            self.discard();
        }
    }

    /// Finds the rows to erase, and takes their words out of the index while the history still has them.
    pub(super) fn plan_erasure(&mut self, eraser: Eraser) -> Result<Plan, HistoryError> {
        self.open_existing();
        let history = self.damage.note(self.history.transaction().map_err(Unread::from))?;
        let plan = self.damage.note(Plan::new(&history, eraser, &mut self.hashes))?;
        self.erasing = plan.entries().map(|(_, id)| id).collect();
        let Some(index) = &mut self.index else { return Ok(plan) };
        let is_erased = erase(index, &history, self.peer, &plan).is_ok();
        drop(history);
        // The last plan of an erasure is an empty one, so the file is swept once.
        let is_clean = is_erased && (!plan.is_empty() || self.sweep());
        if !is_clean {
            self.discard();
        }
        Ok(plan)
    }

    /// Closes the index, which removes its write-ahead log, and sweeps its file. Returns false if that has failed.
    fn sweep(&mut self) -> bool {
        let is_in_file = |index: &mut Connection| index.path().is_some_and(|path| !path.is_empty());
        let Some(index) = self.index.take_if(is_in_file) else { return true };
        let sweep = Sweep::begin(&index);
        drop(index);
        // The log stays if another program has the index open, and that may then write to the file at any time.
        let is_closed = !self.path.with_extension("db-wal").exists() && self.footing.check().is_ok();
        match (sweep, File::options().read(true).write(true).open(&self.path)) {
            (Ok(Some(sweep)), Ok(file)) if is_closed => sweep.finish(&file).is_ok(),
            _ => false,
        }
    }

    /// Opens the index if an earlier search has made one. One that cannot be opened is removed.
    fn open_existing(&mut self) {
        if self.index.is_none() && self.path.exists() && self.footing.check().is_ok() {
            match open(&self.path, self.peer) {
                Ok(index) => self.index = Some(index),
                Err(_) => self.discard(),
            }
        }
    }

    /// Removes the index, so that the next search builds another.
    fn discard(&mut self) {
        self.index = None;
        if self.footing.check().is_ok() {
            let _ = remove(&self.path);
        }
    }

    /// Searches once more with a new index if the old one fails.
    fn search_words(&mut self, query: &Query<'_>) -> Result<Page, Failure> {
        match self.indexed(query) {
            Err(Failure::Index(error)) => {
                self.index = Some(self.another_index(&error).map_err(Failure::Index)?);
                self.indexed(query)
            }
            found => found,
        }
    }

    /// Creates a new index to replace one that failed. It uses the same file if the content was the fault, and memory
    /// if the file cannot be written.
    fn another_index(&self, error: &rusqlite::Error) -> rusqlite::Result<Connection> {
        use rusqlite::ErrorCode::{CannotOpen, DiskFull, PermissionDenied, ReadOnly, SystemIoFailure};
        let is_refused = matches!(
            error.sqlite_error_code(),
            Some(CannotOpen | DiskFull | PermissionDenied | ReadOnly | SystemIoFailure)
        );
        if is_refused || self.footing.check().is_err() || remove(&self.path).is_err() {
            tracing::info!(%error, "the search index is kept in memory");
            return self.index_in_memory();
        }
        tracing::warn!(%error, "the search index is made again");
        create(&self.path, self.peer).or_else(|_| self.index_in_memory())
    }

    fn index_in_memory(&self) -> rusqlite::Result<Connection> {
        create(Path::new(":memory:"), self.peer)
    }

    /// Opens the index if necessary, brings it up to date, and searches it.
    fn indexed(&mut self, query: &Query<'_>) -> Result<Page, Failure> {
        if self.index.is_none() {
            let opened = match self.footing.check() {
                Ok(()) => open(&self.path, self.peer),
                // The file at that path belongs to another store.
                Err(_) => self.index_in_memory(),
            };
            self.index = Some(opened.map_err(Failure::Index)?);
        }
        let Some(index) = &mut self.index else { return Err(Failure::Ended) };
        // One transaction covers both steps, so the search finds exactly the messages that were indexed.
        let history = self.history.transaction().map_err(|error| Failure::History(error.into()))?;
        update(index, &history, self.peer, &self.erasing, &self.ending)?;
        find(index, &history, query)
    }
}

/// The reasons why a search fails. An index that fails is replaced, while a failure of the history may be damage.
#[derive(Debug)]
enum Failure {
    Index(rusqlite::Error),
    History(Unread),
    Ended,
}

/// A query to the index.
struct Query<'a> {
    search: &'a Search,
    /// The log index before which messages must stand.
    before: i64,
    limit: usize,
}

/// Opens the index. Creates an empty one if there is none of this version.
fn open(path: &Path, peer: PeerId) -> rusqlite::Result<Connection> {
    let connection = schema::connect(path)?;
    if schema::version(&connection)? != VERSION {
        drop(connection);
        // If the file cannot be removed, it cannot be created either, and that error explains the problem.
        let _ = remove(path);
        return create(path, peer);
    }
    schema::use_write_ahead_log(&connection)?;
    // After a loss of power, the next search indexes the lost messages again.
    schema::set_synchronous(&connection, false)?;
    Ok(connection)
}

fn create(path: &Path, peer: PeerId) -> rusqlite::Result<Connection> {
    let mut connection = schema::connect(path)?;
    schema::use_write_ahead_log(&connection)?;
    schema::set_synchronous(&connection, false)?;
    let transaction = connection.transaction()?;
    transaction.execute_batch(TABLES)?;
    transaction.pragma_update(None, "user_version", VERSION)?;
    cover(&transaction, peer, 0, 0)?;
    transaction.commit()?;
    Ok(connection)
}

/// Records whose history is indexed, in which [`edition`] (`cuts`), and up to which entry.
fn cover(connection: &Connection, peer: PeerId, cuts: u64, upto: u64) -> rusqlite::Result<()> {
    let mut statement =
        connection.prepare_cached("INSERT OR REPLACE INTO covered (one, peer, cuts, upto) VALUES (1, ?, ?, ?)")?;
    statement.execute(params![peer.uuid().as_bytes(), cuts.cast_signed(), upto.cast_signed()])?;
    Ok(())
}

/// Indexes the messages confirmed since the last time. Starts again from the first message if confirmed messages have
/// left the history since, or older ones have joined it.
fn update(
    index: &mut Connection,
    history: &Connection,
    peer: PeerId,
    erasing: &BTreeSet<MessageId>,
    ending: &AtomicBool,
) -> Result<(), Failure> {
    let decided = columns::log(history).map_err(Failure::History)?.bounds.decided;
    let cuts = edition(history).map_err(Failure::History)?;
    let mut upto = covered(index, peer, cuts).map_err(Failure::Index)?;
    while upto < decided {
        if ending.load(Ordering::Relaxed) {
            return Err(Failure::Ended);
        }
        upto = update_chunk(index, history, peer, cuts, upto..decided, erasing)?;
    }
    Ok(())
}

/// Returns the log index up to which this history is indexed. Empties a search index of another history first, and then
/// returns 0.
fn covered(index: &Connection, peer: PeerId, cuts: u64) -> rusqlite::Result<u64> {
    let row = index
        .query_row("SELECT peer, cuts, upto FROM covered", [], |row| {
            let indexed_peer: [u8; 16] = row.get(0)?;
            let indexed_edition = row.get::<_, i64>(1)?.cast_unsigned();
            let upto = row.get::<_, i64>(2)?.cast_unsigned();
            let is_this_history = indexed_peer == *peer.uuid().as_bytes() && indexed_edition == cuts;
            Ok(is_this_history.then_some(upto))
        })
        .optional()?;
    if let Some(upto) = row.flatten() {
        return Ok(upto);
    }
    let transaction = index.unchecked_transaction()?;
    clear(&transaction)?;
    cover(&transaction, peer, cuts, 0)?;
    transaction.commit()?;
    Ok(0)
}

/// Indexes up to [`CHUNK`] messages in one transaction, and returns the log index up to which the search index is then
/// complete.
fn update_chunk(
    index: &mut Connection,
    history: &Connection,
    peer: PeerId,
    cuts: u64,
    numbers: std::ops::Range<u64>,
    erasing: &BTreeSet<MessageId>,
) -> Result<u64, Failure> {
    let unread = |error: rusqlite::Error| Failure::History(error.into());
    let sql = "SELECT idx, text, session, number, from_name FROM entries
               WHERE idx > ? AND idx <= ? AND session IS NOT NULL ORDER BY idx LIMIT ?";
    let mut statement = history.prepare_cached(sql).map_err(unread)?;
    let mut rows = statement.query([numbers.start, numbers.end, CHUNK as u64].map(Unsigned)).map_err(unread)?;
    let transaction = index.transaction().map_err(Failure::Index)?;
    let mut upto = numbers.end;
    let mut taken = 0;
    while let Some(row) = rows.next().map_err(unread)? {
        let number = columns::index(row).map_err(Failure::History)?.number();
        let text: String = row.get(1).map_err(unread)?;
        let author: String = row.get(4).map_err(unread)?;
        let session = displaced::session(row.get(2).map_err(unread)?);
        let id = MessageId { session, number: unsigned::column(row, 3).map_err(unread)? };
        if erasing.contains(&id) {
            note_erased(&transaction, number).map_err(Failure::Index)?;
        } else {
            let mut add =
                transaction.prepare_cached("INSERT INTO words (rowid, said) VALUES (?, ?)").map_err(Failure::Index)?;
            add.execute(params![Unsigned(number), tokens::of_message(&author, &text)]).map_err(Failure::Index)?;
        }
        taken += 1;
        // The query has reached its limit, so the range may have more messages.
        if taken == CHUNK {
            upto = number;
        }
    }
    cover(&transaction, peer, cuts, upto).map_err(Failure::Index)?;
    transaction.commit().map_err(Failure::Index)?;
    Ok(upto)
}

/// Removes the words of the messages up to an index.
fn forget(index: &mut Connection, history: &Connection, peer: PeerId, through: u64) -> columns::Result<()> {
    let cuts = edition(history)?;
    let mut upto = covered(index, peer, cuts)?;
    let transaction = index.transaction()?;
    // Some are gone already if the history's deletion was interrupted.
    let before = forgotten(&transaction, cuts)?;
    if through.min(upto).saturating_sub(before) > MAX_ERASED {
        clear(&transaction)?;
        upto = 0;
    }
    remove_lines(&transaction, history, before, through.min(upto))?;
    transaction.execute("DELETE FROM erased WHERE idx <= ?", [Unsigned(through)])?;
    transaction.execute("INSERT OR REPLACE INTO forgotten VALUES (?, ?)", [cuts, through.max(before)].map(Unsigned))?;
    cover(&transaction, peer, cuts, upto.max(through))?;
    transaction.commit()?;
    schema::empty_write_ahead_log(index)?;
    Ok(())
}

/// Removes the words of the messages that a plan erases.
fn erase(index: &mut Connection, history: &Connection, peer: PeerId, plan: &Plan) -> columns::Result<()> {
    let cuts = edition(history)?;
    // This also empties an index of another history, which may have the words under another number.
    let upto = covered(index, peer, cuts)?;
    let transaction = index.transaction()?;
    let indexed = forgotten(&transaction, cuts)? + 1..=upto;
    for (number, _) in plan.entries().filter(|(number, _)| indexed.contains(number)) {
        remove_lines(&transaction, history, number - 1, number)?;
        note_erased(&transaction, number)?;
    }
    transaction.commit()?;
    // The removal must be on the disk before the history loses the words, which nothing could name afterwards.
    if schema::empty_write_ahead_log(index)? { Ok(()) } else { Err(Unread::Damaged("the index is in use".into())) }
}

/// Removes the words of the messages after one index up to another. The table keeps no text, so it must be told each
/// message's words.
fn remove_lines(index: &Connection, history: &Connection, after: u64, last: u64) -> rusqlite::Result<()> {
    let mut lines = history.prepare_cached(
        "SELECT idx, text, from_name FROM entries WHERE idx > ? AND idx <= ? AND session IS NOT NULL",
    )?;
    let mut is_erased = index.prepare_cached("SELECT 1 FROM erased WHERE idx = ?")?;
    let mut remove = index.prepare_cached("INSERT INTO words (words, rowid, said) VALUES ('delete', ?, ?)")?;
    let mut rows = lines.query([after, last].map(Unsigned))?;
    while let Some(row) = rows.next()? {
        let number: i64 = row.get(0)?;
        if !is_erased.exists([number])? {
            let text: String = row.get(1)?;
            let author: String = row.get(2)?;
            remove.execute(params![number, tokens::of_message(&author, &text)])?;
        }
    }
    Ok(())
}

fn note_erased(index: &Connection, number: u64) -> rusqlite::Result<()> {
    index.prepare_cached("INSERT OR IGNORE INTO erased VALUES (?)")?.execute([Unsigned(number)]).map(drop)
}

/// Returns the index up to which all messages have been removed.
fn forgotten(index: &Connection, cuts: u64) -> rusqlite::Result<u64> {
    index.query_row("SELECT coalesce(max(upto), 0) FROM forgotten WHERE cuts = ?", [Unsigned(cuts)], unsigned::first)
}

/// Removes all words.
fn clear(index: &Connection) -> rusqlite::Result<()> {
    index.execute_batch("INSERT INTO words (words) VALUES ('delete-all'); DELETE FROM erased")
}

/// Returns the [edition](archive::edition) of the history, which the index stores as `cuts`.
fn edition(history: &Connection) -> columns::Result<u64> {
    Ok(archive::edition(history, columns::log(history)?.bounds)?)
}

/// Looks at the messages that the index selects, the newest first. It does not know the order of their words.
fn find(index: &Connection, history: &Connection, query: &Query<'_>) -> Result<Page, Failure> {
    let question = Question::new(query.search, history).map_err(|error| Failure::History(error.into()))?;
    let expression = question.expression(index).map_err(Failure::Index)?;
    let sql = "SELECT rowid FROM words WHERE words MATCH ? AND rowid < ? ORDER BY rowid DESC";
    let mut statement = index.prepare_cached(sql).map_err(Failure::Index)?;
    let mut answer = Answer { limit: query.limit, ..Answer::default() };
    let mut take = |number: i64| -> columns::Result<bool> {
        let mut statement = history.prepare_cached(&format!("SELECT {ENTRY} FROM entries WHERE idx = ?"))?;
        statement.query([number])?.next()?.map_or(Ok(true), |row| query.offer(row, &mut answer))
    };
    let numbers = statement.query_map(params![expression, query.before], |row| row.get(0));
    for number in numbers.map_err(Failure::Index)? {
        let number = number.map_err(Failure::Index)?;
        let has_room = take(number).map_err(Failure::History)?;
        if !has_room {
            break;
        }
    }
    answer.page.lines.reverse();
    Ok(answer.page)
}

impl Query<'_> {
    /// Adds a row to the answer if it matches. Returns false once the answer is full.
    fn offer(&self, row: &rusqlite::Row<'_>, answer: &mut Answer) -> columns::Result<bool> {
        let row = columns::entry(row)?;
        let is_match = row.line.as_ref().is_some_and(|message| self.search.matches(message));
        if !is_match {
            return Ok(true);
        }
        Ok(answer.try_add(row))
    }
}

/// Removes the files of the index. A later search can rebuild it.
fn remove(path: &Path) -> io::Result<()> {
    for suffix in ["", "-wal", "-shm"] {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        match fs::remove_file(&name) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}
