//! All that somebody could read on a disk, for the invariants about erasing and the archive.

use history::Entry;

use super::Contents;
use crate::invariants::archive::Row;
use crate::invariants::erasure::{Secrets, secrets_in};

impl Contents {
    /// Returns all stored lines. The entries up to `decided` count as confirmed.
    pub(crate) fn rows(&self, decided: u64) -> Vec<Row> {
        let mut rows = Vec::new();
        for (index, entry) in self.stored_entries() {
            if let Entry::Record(record) = &*entry {
                rows.push(Row { index: (index <= decided).then_some(index), record: record.clone() });
            }
        }
        for entry in self.log.divergent_suffix.iter() {
            if let Entry::Record(record) = &*entry {
                rows.push(Row { index: None, record: record.clone() });
            }
        }
        rows.extend(
            self.pool.values().chain(self.displaced()).map(|record| Row { index: None, record: record.clone() }),
        );
        rows
    }

    /// Returns the secrets in the disk's [`rows`](Self::rows), records and snapshots.
    pub(crate) fn secrets(&self, rows: &[Row]) -> Secrets {
        let mut secrets = Secrets::new();
        for row in rows {
            secrets.extend(secrets_in(&row.record.body));
        }
        // A record without a value stands for a deleted one.
        for (_, record) in self.records.values() {
            if let Some(value) = &record.value {
                secrets.extend(secrets_in(&record.key));
                secrets.extend(secrets_in(value));
            }
        }
        for snapshot in self.log.start.iter().chain(self.snapshots.values()) {
            secrets.extend(secrets_in(&snapshot.state));
        }
        secrets
    }
}
