//! Stores the parts of an alert's row that version 0.1.4 does not know.
//!
//! After a rollback, that version must be able to read the stored rows, so their bytes cannot change. The parts that
//! were added since go into a second record with the row's key, which version 0.1.4 ignores.
//!
//! The two records can therefore get out of step, so each part names the message that it came from. For example, an
//! operator rolls back, the alert fires again with another text, and the operator upgrades again. The row then has a
//! later message than the one named here, so the stored gist describes an old text, and is not restored.

use std::collections::BTreeMap;

use chat::Record;
use chat::alerting::Gist;
use group::Timestamp;
use history::MessageId;
use overlay::decode;
use serde::{Deserialize, Serialize};

use super::row::{Key, Row};

/// The value of a row's second record. The order of the fields is part of the stored format.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Extra {
    /// The row's latest message when this was stored.
    latest: MessageId,
    /// The alert's parsed header: its name, severity, labels and so on.
    gist: Option<Gist>,
    /// The messages in which the sender says when the outage began, each with that time.
    starts: Vec<(MessageId, Timestamp)>,
}

impl Extra {
    /// Returns the parts of a row that need a second record, or `None` if it has none.
    pub(super) fn of(row: &Row) -> Option<Self> {
        let mut starts = Vec::new();
        for post in &row.posts {
            if let Some(started_at) = post.started_at {
                starts.push((post.stamp.id, started_at));
            }
        }
        if starts.is_empty() && row.description.gist.is_none() {
            return None;
        }
        Some(Self { latest: row.latest().stamp.id, gist: row.description.gist.clone(), starts })
    }

    /// Puts back the parts that still apply to a row.
    fn restore(self, row: &mut Row) {
        if row.latest().stamp.id == self.latest {
            row.description.gist = self.gist;
        }
        // The row ignores the start of a message that it has forgotten.
        for (message, started_at) in self.starts {
            row.note_start(message, Some(started_at));
        }
    }
}

/// Completes the rows from their second records. Returns deletions for the records that are damaged or have no row, as
/// when version 0.1.4 has dropped that row.
pub(super) fn restore_all(records: &[Record], rows: &mut [Row]) -> Vec<Record> {
    let mut rows: BTreeMap<Key, &mut Row> = rows.iter_mut().map(|row| (row.key(), row)).collect();
    let mut deletions = Vec::new();
    for record in records.iter().filter(|record| record.kind == Record::ALERT_EXTRA) {
        if let Ok(key) = decode::<Key>(&record.key)
            && let Some(row) = rows.get_mut(&key)
            && let Some(value) = &record.value
            && let Ok(extra) = decode::<Extra>(value)
        {
            extra.restore(row);
        } else {
            deletions.push(Record { value: None, ..record.clone() });
        }
    }
    deletions
}
