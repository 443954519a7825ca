//! Tracks how far a replicated state machine has applied the log, and feeds it the entries that follow.
//!
//! Every member builds the same state by applying the same confirmed entries, each exactly once. Suppose that host a
//! has saved its state at index 100, and restarts. [`Position::next`] tells it how to go on: with entries from the
//! log's memory, with older ones from the disk, or not at all. It passes each such [`Excerpt`] to
//! [`Progress::advance`].
//!
//! An index alone is not enough for this, for two reasons:
//!
//! - After an operator has let a minority take over without the other voters, two histories can have different entries
//!   at index 100. So a [`Position`] also has the id of its history, and a running hash of all entries so far. A log's
//!   lineage says which history it had at each index.
//! - The log may hold a message twice, or ahead of an earlier one by the same author. So [`Progress`] also has the
//!   deduplication table, which says which entries to skip.

use std::io::{self, Read, Write};

use history::{
    DedupTable, Entries, Entry, HistoryId, Index, Lineage, Log, LogRecord, MessageId, RunningHash, Session, SessionRow,
    Snapshot,
};
use overlay::PeerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::machine::COMMAND;
use crate::body::own_entry;
use crate::event;

/// The entries that a state has applied: all up to an index of one history. The default is the start of any history.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Position {
    index: u64,
    hash: RunningHash,
    history_id: Option<HistoryId<PeerId>>,
}

/// A [`Position`] with the deduplication table up to there. The log may hold an entry twice, and only that table tells.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    position: Position,
    applied: DedupTable,
}

/// What follows a [`Position`].
#[derive(Clone, Debug)]
pub enum Next {
    /// These entries.
    Entries(Excerpt),
    /// Entries that only the disk may have. Give them to [`Excerpt::fill`].
    Stored(Excerpt),
    /// Nothing follows, because the position belongs to a history that has lost to another. The state must be built
    /// again.
    Diverged,
}

/// Confirmed entries in a row.
#[derive(Clone, Debug)]
pub struct Excerpt {
    /// The index before its first entry.
    after: u64,
    /// The last index that it may have.
    limit: u64,
    entries: Entries<PeerId>,
    lineage: Lineage<PeerId>,
    /// The running hashes before and after the entries, if the log still has them.
    hashes: Option<(RunningHash, RunningHash)>,
}

impl Excerpt {
    /// Takes the disk's entries after the position. Returns `None` if there are none, which is a gap that only another
    /// member's state can bridge.
    pub fn fill(self, mut entries: Entries<PeerId>) -> Option<Self> {
        entries.truncate(self.limit - self.after);
        if entries.is_empty() { None } else { Some(Self { entries, hashes: None, ..self }) }
    }

    /// Returns true if another member's state at this position can replace entries that are missing here. It must
    /// belong to the same history, for after a takeover some members may still follow the old one.
    pub fn admits(&self, position: Position) -> bool {
        position.history_id == self.lineage.at(position.index)
    }

    /// Returns roughly how many bytes the entries take.
    pub fn bytes(&self) -> usize {
        self.entries.weight()
    }
}

impl Position {
    /// Returns the position after all that a log has confirmed.
    pub fn end_of(log: &Log<PeerId>) -> Self {
        Self { index: log.decided(), hash: log.hash(), history_id: log.lineage().at(log.decided()) }
    }

    /// Returns the index of the last entry, or 0 at the start.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Returns the running hash over all entries so far.
    pub fn hash(&self) -> RunningHash {
        self.hash
    }

    /// Returns what follows in a log, or `None` while it has confirmed nothing more.
    pub fn next(&self, log: &Log<PeerId>) -> Option<Next> {
        if self.has_diverged(log) {
            return Some(Next::Diverged);
        }
        let excerpt = |limit, entries: Entries<PeerId>| Excerpt {
            after: self.index,
            limit,
            hashes: log.hash_at(self.index).zip(log.hash_at(self.index + entries.len())),
            entries,
            lineage: log.lineage().clone(),
        };
        if log.decided() <= self.index {
            return None;
        }
        match log.decided_after(self.index) {
            Some(entries) => Some(Next::Entries(excerpt(log.decided(), entries))),
            // The disk is asked only for the entries that have left the memory.
            None => Some(Next::Stored(excerpt(log.first_in_memory() - 1, Entries::default()))),
        }
    }

    /// Returns true if a log is known not to lead through this position.
    pub fn has_diverged(&self, log: &Log<PeerId>) -> bool {
        // Every log leads through the start, which has no history. A lineage that does not cover the index proves
        // nothing.
        let Some(mine) = self.history_id else { return false };
        let Some(theirs) = log.lineage().at(self.index) else { return false };
        // A state may be ahead of its log, and have seen a takeover that the log has yet to confirm. Each takeover
        // raises the history's number, so the state's is then the greater. That excuses the difference only while the
        // log holds the takeover as an unconfirmed entry. If the log has dropped it, this member would go on serving an
        // abandoned state.
        let may_follow = log.decided() < self.index
            && theirs.number < mine.number
            && log.accepted_history().is_some_and(|accepted| mine.number <= accepted.number);
        if mine != theirs && !may_follow {
            return true;
        }
        // The log has a hash only for confirmed entries that are still in its memory.
        log.hash_at(self.index).is_some_and(|hash| hash != self.hash)
    }
}

impl Progress {
    /// Returns the progress at a snapshot of the log, for a state that no earlier entry has changed.
    pub fn at(snapshot: Snapshot<PeerId>) -> Self {
        let Snapshot { index, hash, lineage, applied, .. } = snapshot;
        Self { position: Position { index, hash, history_id: lineage.at(index) }, applied }
    }

    /// Reads what [`write`](Self::write) wrote at a position, and not a byte more.
    ///
    /// # Errors
    ///
    /// The reader fails or ends early.
    pub fn read(position: Position, from: &mut dyn Read) -> io::Result<Self> {
        // The application's own state follows in the same stream, so each part is read by its exact size in bytes.
        let (floor, count) = take::<(u64, u64), 16>(from)?;
        let rows = (0..count).map(|_| {
            let (session, next, last, lamport) = take::<([u8; 16], _, _, _), 40>(from)?;
            Ok(SessionRow { session: Session::new(Uuid::from_bytes(session)), next, last, lamport })
        });
        Ok(Self { position, applied: DedupTable::from_rows(floor, rows.collect::<io::Result<Vec<_>>>()?) })
    }

    /// Writes the deduplication table. A snapshot of the state needs it, or a member that starts from that snapshot
    /// would apply a repeated entry which all others skip.
    ///
    /// # Errors
    ///
    /// The writer fails.
    pub fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        // The table has a row for each session, one author's process, with the number of its next message. The floor is
        // the greatest Lamport time among the sessions that the table has forgotten.
        put(&(self.applied.floor(), self.applied.len() as u64), to)?;
        self.applied
            .rows()
            .try_for_each(|row| put(&(row.session.uuid().as_bytes(), row.next, row.last, row.lamport), to))
    }

    /// Returns the position.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Moves past an excerpt, and passes the application's entries in it to `apply`, each once and in its author's
    /// order.
    ///
    /// # Panics
    ///
    /// If the excerpt does not follow the position.
    pub fn advance(&mut self, excerpt: &Excerpt, mut apply: impl FnMut(&event::Entry)) {
        self.advance_with(excerpt, |index, record| own_entry(index, record).iter().for_each(&mut apply));
    }

    /// Like [`advance`](Self::advance), but passes the index, id and bytes of each command for the keyspace, the
    /// built-in key-value store.
    ///
    /// # Panics
    ///
    /// If the excerpt does not follow the position.
    pub fn advance_keyspace(&mut self, excerpt: &Excerpt, mut apply: impl FnMut(u64, MessageId, &[u8])) {
        self.advance_with(excerpt, |index, record| {
            if let Some(command) = record.body.strip_prefix(&COMMAND) {
                apply(index.number(), record.id, command);
            }
        });
    }

    fn advance_with(&mut self, excerpt: &Excerpt, mut apply: impl FnMut(Index, &LogRecord)) {
        let Self { position, applied } = self;
        assert_eq!(excerpt.after, position.index, "replicated state must apply every entry once");
        // These are the indexes of the messages that are repeats, or have come too early.
        let skipped = applied.fold_all(&excerpt.entries, excerpt.after);
        // Hashing is costly, so the log's result is used if it has started from the same hash.
        let final_hash = excerpt.hashes.filter(|(before, _)| *before == position.hash).map(|(_, after)| after);
        for (index, entry) in (position.index + 1..).filter_map(Index::new).zip(excerpt.entries.iter()) {
            position.index = index.number();
            position.hash = final_hash.unwrap_or_else(|| position.hash.then(&entry));
            // A record comes from a member. Other entries, such as a change of the voters, are only hashed.
            if let Entry::Record(record) = &*entry
                && !skipped.contains(&index.number())
            {
                apply(index, record);
            }
        }
        position.history_id = excerpt.lineage.at(position.index);
    }
}

fn put(value: &impl Serialize, to: &mut dyn Write) -> io::Result<()> {
    to.write_all(&overlay::encode(value).map_err(io::Error::other)?)
}

/// Reads a value whose encoding has exactly `BYTES` bytes.
fn take<T: DeserializeOwned, const BYTES: usize>(from: &mut dyn Read) -> io::Result<T> {
    let mut bytes = [0; BYTES];
    from.read_exact(&mut bytes)?;
    overlay::decode(&bytes).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use history::Author;

    use super::*;

    /// Returns the numbers of the entries that are applied when the log goes on with these.
    fn applied(progress: &mut Progress, numbers: &[u64]) -> Vec<u64> {
        let (author, mut seen) = (Author::new(Uuid::from_u128(1), 1), Vec::new());
        let line = |&number: &u64| {
            let (id, body) = (MessageId { session: author.session(), number }, b"\0\0\0\x01\0\x01\0\0\0\0\0\0\0\x01x");
            let record = LogRecord {
                id,
                lamport: number + 1,
                after: None,
                heads: Vec::new(),
                body: body[..].into(),
                author: Some(author),
            };
            std::sync::Arc::new(Entry::Record(record))
        };
        let (after, entries) = (progress.position.index, numbers.iter().map(line).collect());
        let excerpt = Excerpt { after, limit: u64::MAX, entries, lineage: Lineage::default(), hashes: None };
        progress.advance(&excerpt, |entry| seen.push(entry.id.number));
        seen
    }

    #[test]
    fn a_state_of_the_history_that_a_takeover_left_fills_no_gap() {
        let founder = PeerId::new(Uuid::from_u128(1));
        let (old, new) = (HistoryId::founded(founder), HistoryId::founded(founder).taken_over(founder));
        let lineage = Lineage::known_from(1, old).then(&[(10, new)]);
        let gap = Excerpt { after: 0, limit: 5, entries: Entries::default(), lineage, hashes: None };
        let admits =
            |(index, history_id)| gap.admits(Position { index, history_id: Some(history_id), ..Position::default() });
        assert_eq!([(9, old), (10, old), (10, new)].map(admits), [true, false, true]);
    }

    #[test]
    fn an_entry_that_the_log_has_twice_or_too_early_is_applied_once_even_after_a_snapshot() {
        let (mut progress, mut saved) = (Progress::default(), Vec::new());
        assert_eq!(applied(&mut progress, &[2, 0, 1, 1, 2]), [0, 1, 2]);
        progress.write(&mut saved).unwrap();
        saved.extend(b"state");
        let mut from = &saved[..];
        let mut restored = Progress::read(progress.position, &mut from).unwrap();
        assert_eq!((applied(&mut restored, &[2, 3]), from), (vec![3], &b"state"[..]));
    }
}
