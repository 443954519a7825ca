//! The exactly-once table is the fold of the log, whether a member folded it or was given it with a snapshot.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use history::{DedupTable, HistoryId};
use overlay::PeerId;

use super::Verdict;

/// The tables that were seen.
#[derive(Debug, Default)]
pub struct Tables {
    /// The content of the log up to a place, as the first process had it that was there.
    folds: BTreeMap<(HistoryId<PeerId>, u64), u64>,
    /// The history and the place up to which the log of each process was checked.
    at: BTreeMap<u32, (HistoryId<PeerId>, u64)>,
}

impl Tables {
    /// A process has this table, of a log that is so far.
    ///
    /// # Errors
    ///
    /// Another has another, of the same log.
    pub fn note(&mut self, run: u32, at: (HistoryId<PeerId>, u64), table: &DedupTable) -> Verdict {
        if self.at.insert(run, at) == Some(at) {
            return Ok(());
        }
        let mut hasher = DefaultHasher::new();
        table.floor().hash(&mut hasher);
        table.rows().for_each(|row| row.hash(&mut hasher));
        let content = hasher.finish();
        if *self.folds.entry(at).or_insert(content) == content {
            return Ok(());
        }
        let rows: Vec<_> = table.rows().collect();
        Err(format!("the log up to {} amounts elsewhere to another exactly-once table than {rows:?}", at.1))
    }

    /// A process has ended.
    pub fn ended(&mut self, run: u32) {
        self.at.remove(&run);
    }
}

#[cfg(test)]
mod tests {
    use history::LogRecord;

    use super::super::forged::{history_id, line};
    use super::*;

    fn table(lines: u64) -> DedupTable {
        let mut table = DedupTable::default();
        for number in 0..lines {
            let record = LogRecord {
                id: line(number),
                lamport: 1,
                after: None,
                heads: Vec::new(),
                body: bytes::Bytes::new(),
                author: None,
            };
            table.apply(&record, number + 1);
        }
        table
    }

    #[test]
    fn two_that_have_different_tables_of_one_log_are_seen() {
        let mut tables = Tables::default();
        tables.note(1, (history_id(1), 4), &table(3)).unwrap();
        tables.note(2, (history_id(1), 4), &table(3)).unwrap();
        tables.note(3, (history_id(2), 4), &table(1)).unwrap();
        assert!(tables.note(3, (history_id(1), 4), &table(2)).is_err());
    }
}
