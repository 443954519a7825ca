//! Reads and writes the rows of the main tables, each with a checksum.
//!
//! SQLite checks the structure of its pages, but not their content. If a worn disk turned "pay 100" into "pay 900",
//! SQLite would return the new text, and the member would pass it on as its author's words. So each `write_*` function
//! here stores a [`Sum`] of the row, and its reader returns [`Unread::Damaged`] if that no longer matches.
//!
//! The checksum is FNV-1a over every column of the row, including its index. Each step of FNV-1a is a bijection, so the
//! sum detects every change of a single byte. It misses other changes once in 2^64. It protects against worn disks, not
//! against people. The rows of every release must stay valid, so a column that was added later counts only if it has a
//! value.

use std::fmt;
use std::hash::Hasher as _;

use bytes::Bytes;
use fnv::FnvHasher;
use group::{Message, Name, Timestamp};
use history::{Ballot, Entries, Entry, HistoryId, Index, LogRecord, MessageId, Session, Snapshot};
use overlay::{DecodeError, Incarnation, PeerId};
use rusqlite::{CachedStatement, Connection, OptionalExtension as _, Row as SqlRow, params};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::log_bounds::LogBounds;
use super::row::{Row, decode_said};
use super::snapshot;
use super::unsigned::Unsigned;

/// The columns of an entry, in the order in which [`entry`] reads them.
pub(super) const ENTRY: &str = "idx, kind, session, number, sent_at, from_id, from_name, text, entry, checksum";

/// The reasons why a value was not read.
#[derive(Debug)]
pub(super) enum Unread {
    /// The value differs from the one that was written.
    Damaged(String),
    /// SQLite reported an error.
    Sql(rusqlite::Error),
}

pub(super) type Result<T> = std::result::Result<T, Unread>;

impl From<rusqlite::Error> for Unread {
    fn from(error: rusqlite::Error) -> Self {
        if shows_damage(&error) { Self::Damaged(error.to_string()) } else { Self::Sql(error) }
    }
}

/// Returns true if an error of SQLite can only come from a database that differs from what was written.
pub(super) fn shows_damage(error: &rusqlite::Error) -> bool {
    use rusqlite::Error::{
        FromSqlConversionFailure, IntegralValueOutOfRange, InvalidColumnType, SqlInputError, Utf8Error,
    };
    use rusqlite::ErrorCode::{DatabaseCorrupt, NotADatabase};
    match error {
        InvalidColumnType(..) | IntegralValueOutOfRange(..) | FromSqlConversionFailure(..) | Utf8Error(..) => true,
        // The statements are constants. If SQLite rejects one, the tables are not the ones that this program made.
        SqlInputError { .. } => true,
        _ => matches!(error.sqlite_error_code(), Some(DatabaseCorrupt | NotADatabase)),
    }
}

impl fmt::Display for Unread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(what) => write!(f, "damaged: {what}"),
            Self::Sql(error) => error.fmt(f),
        }
    }
}

/// The row of the table `log`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Log {
    /// The Paxos ballot below which this member has promised to accept nothing.
    pub(super) promised: Option<Ballot<PeerId>>,
    /// The ballot under which it has accepted its log.
    pub(super) accepted: Option<Ballot<PeerId>>,
    /// The greatest ballot under which it may have acknowledged entries of a history that it has since abandoned.
    pub(super) abandoned: Option<Ballot<PeerId>>,
    /// The history of the log, from versions whose snapshots did not name it. The store keeps the value unchanged.
    pub(super) history_id: Option<HistoryId<PeerId>>,
    pub(super) bounds: LogBounds,
    /// The number of commits that waited for the disk.
    pub(super) commits: u64,
}

pub(super) fn write_identity(connection: &Connection, id: PeerId, incarnation: Incarnation) -> rusqlite::Result<()> {
    let sum = Sum::new().bytes(id.uuid().as_bytes()).number(incarnation.0).finish();
    let mut statement =
        connection.prepare("INSERT OR REPLACE INTO identity (one, id, incarnation, checksum) VALUES (1, ?, ?, ?)")?;
    statement.execute(params![id.uuid().as_bytes(), incarnation.0.cast_signed(), sum])?;
    Ok(())
}

/// Reads the member's id, and the number of its latest run.
pub(super) fn identity(connection: &Connection) -> Result<(PeerId, Incarnation)> {
    let row = connection
        .query_row("SELECT id, incarnation, checksum FROM identity", [], |row| {
            Ok((row.get::<_, [u8; 16]>(0)?, unsigned(row, 1)?, row.get(2)?))
        })
        .optional()?;
    let (id, incarnation, sum) = row.ok_or_else(|| Unread::Damaged("it has no identity".into()))?;
    Sum::new().bytes(&id).number(incarnation).check(sum, || "the identity".into())?;
    Ok((PeerId::new(Uuid::from_bytes(id)), Incarnation(incarnation)))
}

pub(super) fn write_log(connection: &Connection, log: &Log) -> rusqlite::Result<()> {
    let Log { bounds: LogBounds { last, decided, base, fork, divergent_suffix, cuts, .. }, commits, .. } = log;
    let [promised, accepted, history_id, abandoned] = log.blobs()?;
    let mut statement = connection.prepare_cached(
        "INSERT OR REPLACE INTO log
         (one, promised, accepted, regime, last, decided, base, fork, aside, cuts, commits, checksum, left_under)
         VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
    )?;
    let sum = log.sum([&promised, &accepted, &history_id], &abandoned).finish();
    let [last, decided, base, divergent_suffix, cuts, commits] =
        [last, decided, base, divergent_suffix, cuts, commits].map(|n| n.cast_signed());
    let fork = fork.map(u64::cast_signed);
    statement.execute(params![
        promised,
        accepted,
        history_id,
        last,
        decided,
        base,
        fork,
        divergent_suffix,
        cuts,
        commits,
        sum,
        abandoned
    ])?;
    Ok(())
}

/// Reads the row of the table `log`. That lacks the index of the latest snapshot, so `bounds.folded` is 0.
pub(super) fn log(connection: &Connection) -> Result<Log> {
    let mut statement = connection.prepare_cached(
        "SELECT promised, accepted, regime, last, decided, base, fork, aside, cuts, commits, checksum, left_under
         FROM log",
    )?;
    let mut rows = statement.query([])?;
    let row = rows.next()?.ok_or_else(|| Unread::Damaged("it does not say what was promised".into()))?;
    let blob = |column| row.get::<_, Option<Vec<u8>>>(column);
    let promised = blob(0)?;
    let accepted = blob(1)?;
    let history_id = blob(2)?;
    let abandoned = blob(11)?;
    let bounds = LogBounds {
        last: unsigned(row, 3)?,
        decided: unsigned(row, 4)?,
        base: unsigned(row, 5)?,
        folded: 0,
        fork: row.get::<_, Option<i64>>(6)?.map(i64::cast_unsigned),
        divergent_suffix: unsigned(row, 7)?,
        cuts: unsigned(row, 8)?,
    };
    let mut log = Log { bounds, commits: unsigned(row, 9)?, ..Log::default() };
    log.sum([&promised, &accepted, &history_id], &abandoned).check(row.get(10)?, || "what was promised".into())?;
    log.promised = decode(promised, "what was promised")?;
    log.accepted = decode(accepted, "what was accepted")?;
    log.history_id = decode(history_id, "the regime")?;
    log.abandoned = decode(abandoned, "what was left")?;
    Ok(log)
}

fn decode<T: for<'a> Deserialize<'a>>(bytes: Option<Vec<u8>>, what: &str) -> Result<Option<T>> {
    bytes.map(|bytes| overlay::decode(&bytes)).transpose().map_err(|error| Unread::Damaged(format!("{what}: {error}")))
}

/// Encodes a value. This fails for no value of an accepted batch.
pub(super) fn encode<T: Serialize>(value: &T) -> rusqlite::Result<Vec<u8>> {
    overlay::encode(value).map_err(unstorable)
}

fn unstorable(error: DecodeError) -> rusqlite::Error {
    rusqlite::Error::ToSqlConversionFailure(Box::new(error))
}

/// Writes entries that follow the index `after`.
pub(super) fn write_entries(connection: &Connection, after: u64, entries: &Entries<PeerId>) -> rusqlite::Result<()> {
    write_rows(Insert::new(connection)?, after, entries)
}

/// Replaces the entries of a table that follow the index `after`.
pub(super) fn replace_entries(
    connection: &Connection,
    table: &str,
    after: u64,
    entries: &Entries<PeerId>,
) -> rusqlite::Result<()> {
    write_rows(Insert::prepare(connection, &format!("INSERT OR REPLACE INTO {table}"))?, after, entries)
}

fn write_rows(mut insert: Insert<'_>, after: u64, entries: &Entries<PeerId>) -> rusqlite::Result<()> {
    for (index, entry) in (after + 1..).filter_map(Index::new).zip(entries.iter()) {
        insert.entry(index, &entry)?;
    }
    Ok(())
}

/// The statement that writes the rows of entries.
pub(super) struct Insert<'a>(CachedStatement<'a>);

impl<'a> Insert<'a> {
    pub(super) fn new(connection: &'a Connection) -> rusqlite::Result<Self> {
        Self::prepare(connection, "INSERT INTO entries")
    }

    fn prepare(connection: &'a Connection, insert: &str) -> rusqlite::Result<Self> {
        connection.prepare_cached(&format!("{insert} ({ENTRY}) VALUES (?,?,?,?,?,?,?,?,?,?)")).map(Self)
    }

    pub(super) fn entry(&mut self, index: Index, entry: &Entry<PeerId>) -> rusqlite::Result<()> {
        self.row(&Row::new(index, entry).map_err(unstorable)?)
    }

    pub(super) fn row(&mut self, row: &Row) -> rusqlite::Result<()> {
        let line = row.line.as_ref();
        self.0.execute(params![
            Unsigned(row.index.number()),
            row.kind,
            line.map(|line| *line.id.session.uuid().as_bytes()),
            line.map(|line| line.id.number.cast_signed()),
            line.map(|line| line.sent_at.as_millis().cast_signed()),
            line.map(|line| *line.from_id.uuid().as_bytes()),
            line.map(|line| line.from.as_str()),
            line.map(|line| line.text.as_str()),
            &row.entry[..],
            row.sum().finish(),
        ])?;
        Ok(())
    }
}

/// Reads an entry from the columns [`ENTRY`].
pub(super) fn entry(row: &SqlRow<'_>) -> Result<Row> {
    let index = index(row)?;
    let damaged = |what: &str| Unread::Damaged(format!("entry {index}: {what}"));
    // Only a chat message has a `session`, and the columns after it.
    let line = match row.get::<_, Option<[u8; 16]>>(2)? {
        None => None,
        Some(session) => {
            let name: String = row.get(6)?;
            Some(Message {
                id: MessageId { session: Session::new(Uuid::from_bytes(session)), number: unsigned(row, 3)? },
                sent_at: Timestamp::from_millis(unsigned(row, 4)?),
                from_id: PeerId::new(Uuid::from_bytes(row.get(5)?)),
                from: Name::from_stored(&name).map_err(|_| damaged("its author's name is not valid"))?,
                text: row.get(7)?,
                earlier: false,
            })
        }
    };
    let entry = Row { index, kind: row.get(1)?, entry: row.get::<_, Vec<u8>>(8)?.into(), line };
    entry.sum().check(row.get(9)?, || format!("entry {index}"))?;
    Ok(entry)
}

/// Reads the entries that `sql` selects after an index. It stops at the first gap, and when `room` returns false for
/// the size of an entry.
pub(super) fn entries(
    connection: &Connection,
    sql: &str,
    after: u64,
    mut room: impl FnMut(usize) -> bool,
) -> Result<Entries<PeerId>> {
    let mut entries = Vec::new();
    // SQLite's numbers are signed, so no entry follows a greater index.
    let Ok(first) = i64::try_from(after) else { return Ok(entries.into()) };
    let mut statement = connection.prepare_cached(sql)?;
    let mut rows = statement.query([first])?;
    while let Some(row) = rows.next()? {
        let row = entry(row)?;
        if row.index.number() != after + 1 + entries.len() as u64 {
            break;
        }
        let entry = row.decode().map_err(|error| Unread::Damaged(format!("entry {}: {error}", row.index)))?;
        if !room(entry.weight()) {
            break;
        }
        entries.push(entry);
    }
    Ok(entries.into())
}

/// Reads the index of an entry from its first column.
pub(super) fn index(row: &SqlRow<'_>) -> Result<Index> {
    Index::new(unsigned(row, 0)?).ok_or_else(|| Unread::Damaged("an entry with number 0".into()))
}

pub(super) fn write_snapshot(connection: &Connection, snapshot: &Snapshot<PeerId>) -> rusqlite::Result<()> {
    let state = snapshot::encode(snapshot).map_err(unstorable)?;
    let sum = snapshot_sum(snapshot.index, &state, &snapshot.state).finish();
    let mut statement = connection
        .prepare_cached("INSERT OR REPLACE INTO snapshot (idx, state, program, checksum) VALUES (?, ?, ?, ?)")?;
    statement.execute(params![snapshot.index.cast_signed(), &state[..], &snapshot.state[..], sum])?;
    Ok(())
}

/// Reads the earliest snapshot and the latest. If a snapshot does not name its history, `history_id` is that history.
pub(super) fn snapshots(
    connection: &Connection,
    history_id: Option<HistoryId<PeerId>>,
) -> Result<Vec<Snapshot<PeerId>>> {
    snapshots_at(connection, "(SELECT min(idx) FROM snapshot), (SELECT max(idx) FROM snapshot)", history_id)
}

/// Reads the snapshot at which the log begins, if that is after an index.
pub(super) fn start_after(connection: &mut Connection, index: u64) -> Result<Option<Snapshot<PeerId>>> {
    let connection = &connection.transaction()?;
    let Log { bounds, history_id, .. } = log(connection)?;
    Ok(if index < bounds.base { snapshots_at(connection, &bounds.base.to_string(), history_id)?.pop() } else { None })
}

/// Reads the latest snapshot before an index.
pub(super) fn snapshot_before(connection: &Connection, index: u64) -> Result<Option<Snapshot<PeerId>>> {
    Ok(snapshots_at(connection, &format!("SELECT max(idx) FROM snapshot WHERE idx < {index}"), None)?.pop())
}

/// Reads the snapshots at the indexes that an SQL list names.
pub(super) fn snapshots_at(
    connection: &Connection,
    indexes: &str,
    history_id: Option<HistoryId<PeerId>>,
) -> Result<Vec<Snapshot<PeerId>>> {
    let sql = format!("SELECT idx, state, program, checksum FROM snapshot WHERE idx IN ({indexes}) ORDER BY idx");
    let mut statement = connection.prepare(&sql)?;
    let mut rows = statement.query([])?;
    let mut snapshots = Vec::new();
    while let Some(row) = rows.next()? {
        let index = index(row)?;
        let state: Vec<u8> = row.get(1)?;
        let program: Vec<u8> = row.get(2)?;
        let sum = snapshot_sum(index.number(), &state, &program);
        sum.check(row.get(3)?, || format!("the snapshot at {index}"))?;
        let snapshot =
            snapshot::decode(&state, program.into(), history_id).filter(|snapshot| snapshot.index == index.number());
        snapshots.push(snapshot.ok_or_else(|| Unread::Damaged(format!("the snapshot at {index} is not valid")))?);
    }
    Ok(snapshots)
}

/// Computes the checksum of a snapshot. Without a program's state, it is the sum of older versions, which had no such
/// column.
fn snapshot_sum(index: u64, state: &[u8], program: &[u8]) -> Sum {
    let sum = Sum::new().number(index).bytes(state);
    if program.is_empty() { sum } else { sum.bytes(program) }
}

pub(super) fn write_roster(connection: &Connection, roster: &[u8]) -> rusqlite::Result<()> {
    let sum = Sum::new().bytes(roster).finish();
    let mut statement =
        connection.prepare_cached("INSERT OR REPLACE INTO roster (one, bytes, checksum) VALUES (1, ?, ?)")?;
    statement.execute(params![roster, sum])?;
    Ok(())
}

pub(super) fn roster(connection: &Connection) -> Result<Option<Bytes>> {
    let row = connection
        .query_row("SELECT bytes, checksum FROM roster", [], |row| Ok((row.get::<_, Vec<u8>>(0)?, row.get(1)?)));
    let Some((bytes, sum)) = row.optional()? else { return Ok(None) };
    Sum::new().bytes(&bytes).check(sum, || "the roster".into())?;
    Ok(Some(bytes.into()))
}

/// Stores an unconfirmed message, in place of any with the same id.
pub(super) fn write_pool_line(connection: &Connection, record: &LogRecord) -> rusqlite::Result<()> {
    let id = record.id;
    let (line, sum) = encode_line(record)?;
    let mut statement = connection
        .prepare_cached("INSERT OR REPLACE INTO pool (session, number, line, checksum) VALUES (?, ?, ?, ?)")?;
    statement.execute(params![id.session.uuid().as_bytes(), id.number.cast_signed(), line, sum])?;
    Ok(())
}

/// Reads all unconfirmed messages.
pub(super) fn pool(connection: &Connection) -> Result<Vec<LogRecord>> {
    let mut statement = connection.prepare("SELECT session, number, line, checksum FROM pool")?;
    let mut rows = statement.query([])?;
    let mut pool = Vec::new();
    while let Some(row) = rows.next()? {
        pool.push(line(row)?);
    }
    Ok(pool)
}

/// Encodes a message that is kept outside the log, and returns its checksum too.
pub(super) fn encode_line(record: &LogRecord) -> rusqlite::Result<(Vec<u8>, i64)> {
    let line = encode(record)?;
    let sum = pool_sum(record.id, &line).finish();
    Ok((line, sum))
}

/// Reads such a message from the columns `session, number, line, checksum`.
pub(super) fn line(row: &SqlRow<'_>) -> Result<LogRecord> {
    let session = Session::new(Uuid::from_bytes(row.get(0)?));
    let id = MessageId { session, number: unsigned(row, 1)? };
    let line: Vec<u8> = row.get(2)?;
    pool_sum(id, &line).check(row.get(3)?, || format!("the waiting message {id}"))?;
    decode_said(&line).map_err(|error| Unread::Damaged(format!("a waiting message: {error}")))
}

fn pool_sum(id: MessageId, line: &[u8]) -> Sum {
    Sum::new().bytes(id.session.uuid().as_bytes()).number(id.number).bytes(line)
}

impl Log {
    /// Encodes the promised ballot, the accepted ballot, the history, and the ballot of the history that the log left.
    fn blobs(&self) -> rusqlite::Result<[Option<Vec<u8>>; 4]> {
        let Self { promised, accepted, abandoned, history_id, .. } = self;
        Ok([
            promised.as_ref().map(encode).transpose()?,
            accepted.as_ref().map(encode).transpose()?,
            history_id.as_ref().map(encode).transpose()?,
            abandoned.as_ref().map(encode).transpose()?,
        ])
    }

    /// Computes the checksum of the row. Without `abandoned`, it is the sum of older versions, which had no such
    /// column.
    fn sum(&self, blobs: [&Option<Vec<u8>>; 3], abandoned: &Option<Vec<u8>>) -> Sum {
        let LogBounds { last, decided, base, fork, divergent_suffix, cuts, .. } = self.bounds;
        let sum = blobs.into_iter().fold(Sum::new(), |sum, blob| sum.option(blob.as_deref()));
        let sum = sum.number(last).number(decided).number(base).number(u64::from(fork.is_some()));
        let sum = sum.number(fork.unwrap_or_default()).number(divergent_suffix).number(cuts).number(self.commits);
        if let Some(abandoned) = abandoned { sum.bytes(abandoned) } else { sum }
    }
}

impl Row {
    fn sum(&self) -> Sum {
        let sum = Sum::new().number(self.index.number()).bytes(self.kind.as_bytes());
        let sum = sum.bytes(&self.entry).number(u64::from(self.line.is_some()));
        let Some(line) = &self.line else { return sum };
        let sum = sum.bytes(line.id.session.uuid().as_bytes()).number(line.id.number).number(line.sent_at.as_millis());
        sum.bytes(line.from_id.uuid().as_bytes()).bytes(line.from.as_str().as_bytes()).bytes(line.text.as_bytes())
    }
}

/// Reads an unsigned number. SQLite's numbers have a sign, but other peers may send numbers beyond 2^63, so all bits
/// are kept.
fn unsigned(row: &SqlRow<'_>, column: usize) -> rusqlite::Result<u64> {
    row.get::<_, i64>(column).map(i64::cast_unsigned)
}

/// A checksum under construction. It includes the length of each value, so that no byte can move from one column to the
/// next.
pub(super) struct Sum(FnvHasher);

impl Sum {
    pub(super) fn new() -> Self {
        Self(FnvHasher::default())
    }

    pub(super) fn number(mut self, number: u64) -> Self {
        self.0.write(&number.to_be_bytes());
        self
    }

    pub(super) fn bytes(self, bytes: &[u8]) -> Self {
        let mut sum = self.number(bytes.len() as u64);
        sum.0.write(bytes);
        sum
    }

    fn option(self, bytes: Option<&[u8]>) -> Self {
        match bytes {
            Some(bytes) => self.number(1).bytes(bytes),
            None => self.number(0),
        }
    }

    pub(super) fn finish(self) -> i64 {
        self.0.finish().cast_signed()
    }

    /// Compares this sum with the stored one. `what` names the row in the error.
    pub(super) fn check(self, stored: i64, what: impl FnOnce() -> String) -> Result<()> {
        if self.finish() == stored {
            Ok(())
        } else {
            Err(Unread::Damaged(format!("{} is not what was written", what())))
        }
    }
}
