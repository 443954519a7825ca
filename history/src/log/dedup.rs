//! The table that applies each confirmed record at most once, even if the log holds it twice.
//!
//! The table depends on the log alone. Every member that has folded the same entries has the same table, whatever it
//! saw before. The application folds the same entries into its own state, beside this table.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use crate::log::{Entries, Entry, Peer, Piece};
use crate::{Author, Batch, LogRecord, MessageId, Session};

/// The most sessions in the table: about 8 MiB. Above it the table forgets the session that was silent for the longest.
pub const MAX_APPLIED_SESSIONS: usize = 65_536;

/// The deduplication table: for each session, the number to apply next.
///
/// Above [`MAX_APPLIED_SESSIONS`] the table forgets the session whose last record has the lowest index. The floor rises
/// to the Lamport time of that record. A record of an unknown session at or below the floor is expired. The group may
/// have applied it before, so it never applies it again. The floor is a Lamport time and not the time in the session's
/// id, because a clock may be wrong by decades.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DedupTable {
    limit: usize,
    floor: u64,
    sessions: BTreeMap<Session, Row>,
    /// The sessions by the index of their last record, kept while the table is full. The table forgets the first one
    /// next.
    by_last: BTreeSet<(u64, Session)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Row {
    next: u64,
    last: u64,
    lamport: u64,
    #[serde(skip)]
    checked: Checked,
}

impl Row {
    fn of(&self, session: Session) -> SessionRow {
        let Self { next, last, lamport, .. } = *self;
        SessionRow { session, next, last, lamport }
    }
}

/// The author of a session's last record, whose session the table has checked. That spares the next records a hash. It
/// is no part of the table's state, and a snapshot leaves it out.
#[derive(Clone, Copy, Debug, Default)]
struct Checked(Option<Author>);

impl Checked {
    fn covers(self, author: Option<Author>) -> bool {
        self.0.zip(author).is_some_and(|(checked, author)| checked.shares_run(&author))
    }
}

impl PartialEq for Checked {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Checked {}

impl Hash for Checked {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// The outcome of a record in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The record was the next of its session.
    Applied,
    /// The table has applied the record before.
    Repeated,
    /// The record is not the next of its session. No honest leader proposes such a record.
    Early,
    /// The record's session is unknown, and the record is not newer than the floor.
    Expired,
    /// The record's session is not one of its author. So the real record with this id can still apply.
    Forged,
}

/// One row of the table, as a snapshot carries it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SessionRow {
    /// The session.
    pub session: Session,
    /// The next number to apply.
    pub next: u64,
    /// The index of the session's last record.
    pub last: u64,
    /// The Lamport time of the session's last record.
    pub lamport: u64,
}

impl Default for DedupTable {
    fn default() -> Self {
        Self::with_limit(MAX_APPLIED_SESSIONS)
    }
}

impl DedupTable {
    /// Creates an empty table of at most `limit` sessions. All members of a group must use the same limit.
    pub(crate) fn with_limit(limit: usize) -> Self {
        Self { limit: limit.max(1), floor: 0, sessions: BTreeMap::new(), by_last: BTreeSet::new() }
    }

    /// Restores the table of a snapshot.
    pub fn from_rows(floor: u64, rows: impl IntoIterator<Item = SessionRow>) -> Self {
        let mut table = Self { floor, ..Self::default() };
        for SessionRow { session, next, last, lamport } in rows.into_iter().take(MAX_APPLIED_SESSIONS) {
            table.sessions.insert(session, Row { next, last, lamport, checked: Checked::default() });
        }
        table.make_room();
        table
    }

    /// Folds the record at `index` into the table, and returns its outcome.
    pub fn apply(&mut self, record: &LogRecord, index: u64) -> Verdict {
        let verdict = self.verdict(record);
        self.apply_records(&record.clone().into(), index);
        verdict
    }

    /// Folds the entries after the index `after` into the table. Returns the indexes of the records that it does not
    /// apply.
    pub fn fold_all<P: Peer>(&mut self, entries: &Entries<P>, after: u64) -> BTreeSet<u64> {
        entries.indexed(after).flat_map(|(index, piece)| index..index + self.fold(piece, index)).collect()
    }

    /// Folds the entries from `index` on into the table. Returns the number of the first ones that the table does not
    /// apply. It applies all others.
    pub(crate) fn fold<P: Peer>(&mut self, piece: &Piece<P>, index: u64) -> u64 {
        match piece {
            Piece::Records(records) => return self.apply_records(records, index),
            Piece::Other(entry) => {
                if let Entry::Skip { session, next } = **entry {
                    self.skip(session, next, index);
                }
            }
        }
        0
    }

    /// Does the same for records. Those that the table has applied before come first.
    fn apply_records(&mut self, records: &Batch, index: u64) -> u64 {
        let session = records.session();
        let author = records.author();
        let numbers = records.numbers();
        let (first_lamport, lamport) = records.lamports();
        let next = self.next(session).clamp(numbers.start, numbers.end);
        let repeated = next - numbers.start;
        let id = MessageId { session, number: next };
        if next == numbers.end || self.judge(author, id, first_lamport.saturating_add(repeated)) != Verdict::Applied {
            return records.count();
        }
        let last = index + records.count() - 1;
        self.put(session, Row { next: numbers.end, last, lamport, checked: Checked(author) });
        repeated
    }

    /// Returns true if the table would apply all of these records next.
    pub(crate) fn awaits(&self, records: &Batch) -> bool {
        let id = MessageId { session: records.session(), number: records.numbers().start };
        self.judge(records.author(), id, records.lamports().0) == Verdict::Applied
    }

    /// Counts the records of a session below `next` as applied.
    fn skip(&mut self, session: Session, next: u64, index: u64) {
        let known = self.sessions.get(&session).copied();
        if known.is_none_or(|row| row.next < next) {
            let (lamport, checked) = known.map_or_else(Default::default, |row| (row.lamport, row.checked));
            self.put(session, Row { next, last: index, lamport, checked });
        }
    }

    /// Returns the outcome that a record would have next.
    pub fn verdict(&self, record: &LogRecord) -> Verdict {
        self.judge(record.author, record.id, record.lamport)
    }

    fn judge(&self, author: Option<Author>, id: MessageId, lamport: u64) -> Verdict {
        let known = self.sessions.get(&id.session);
        let is_checked = known.is_some_and(|row| row.checked.covers(author));
        match known.map_or(0, |row| row.next) {
            _ if !is_checked && !Author::may_speak_in(author, id.session) => Verdict::Forged,
            _ if known.is_none() && lamport <= self.floor => Verdict::Expired,
            next if id.number == next => Verdict::Applied,
            next if id.number < next => Verdict::Repeated,
            _ => Verdict::Early,
        }
    }

    /// Returns the next number to apply of `session`: 0 if the table does not know it.
    pub fn next(&self, session: Session) -> u64 {
        self.sessions.get(&session).map_or(0, |row| row.next)
    }

    /// Returns the greatest last Lamport time of all forgotten sessions.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Returns the number of sessions in the table.
    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    /// Returns true if the table has no session.
    pub fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    /// Returns the rows of all sessions, in the order of the sessions.
    pub fn rows(&self) -> impl Iterator<Item = SessionRow> {
        self.sessions.iter().map(|(session, row)| row.of(*session))
    }

    /// Returns the row of a session, if the table knows it.
    pub(crate) fn row(&self, session: Session) -> Option<SessionRow> {
        self.sessions.get(&session).map(|row| row.of(session))
    }

    fn put(&mut self, session: Session, row: Row) {
        let before = self.sessions.insert(session, row);
        if !self.by_last.is_empty() {
            if let Some(before) = before {
                self.by_last.remove(&(before.last, session));
            }
            self.by_last.insert((row.last, session));
        }
        self.make_room();
    }

    fn make_room(&mut self) {
        if self.sessions.len() >= self.limit && self.by_last.is_empty() {
            self.by_last = self.sessions.iter().map(|(session, row)| (row.last, *session)).collect();
        }
        while self.sessions.len() > self.limit {
            let Some((_, session)) = self.by_last.pop_first() else {
                return;
            };
            if let Some(row) = self.sessions.remove(&session) {
                self.floor = self.floor.max(row.lamport);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use uuid::Uuid;

    use super::*;
    use crate::MessageId;

    fn record(session: u128, number: u64, lamport: u64) -> LogRecord {
        let id = MessageId { session: Session::new(Uuid::from_u128(session)), number };
        LogRecord { id, lamport, after: None, heads: Vec::new(), body: Bytes::new(), author: None }
    }

    #[test]
    fn a_session_is_applied_in_order_and_each_record_once() {
        let mut table = DedupTable::default();
        let verdicts = [(0, 1), (0, 1), (2, 3), (1, 2), (1, 2)].map(|(n, t)| table.apply(&record(1, n, t), t));
        use Verdict::{Applied as Yes, Early, Repeated};
        assert_eq!(verdicts, [Yes, Repeated, Early, Yes, Repeated]);
    }

    #[test]
    fn what_was_forgotten_is_never_applied_again() {
        let mut table = DedupTable::with_limit(2);
        for (session, lamport) in [(1, 10), (2, 20), (3, 30)] {
            assert_eq!(table.apply(&record(session, 0, lamport), lamport), Verdict::Applied);
        }
        assert_eq!((table.len(), table.floor()), (2, 10));
        assert_eq!(table.apply(&record(1, 0, 10), 31), Verdict::Expired);
        assert_eq!(
            table.apply(&record(4, 0, 11), 32),
            Verdict::Applied,
            "a later session is not taken for the forgotten"
        );
    }

    #[test]
    fn without_a_floor_a_forgotten_record_would_be_applied_twice() {
        let mut broken = DedupTable::with_limit(1);
        assert_eq!(broken.apply(&record(1, 0, 1), 1), Verdict::Applied);
        assert_eq!(broken.apply(&record(2, 0, 2), 2), Verdict::Applied);
        broken.floor = 0;
        assert_eq!(broken.apply(&record(1, 0, 1), 3), Verdict::Applied, "this is what the floor prevents");
    }

    #[test]
    fn a_snapshot_is_the_same_table() {
        let mut table = DedupTable::default();
        for n in 0..5 {
            table.apply(&record(u128::from(n % 2), n / 2, n + 1), n + 1);
        }
        assert_eq!(DedupTable::from_rows(table.floor(), table.rows()), table);
    }
}
