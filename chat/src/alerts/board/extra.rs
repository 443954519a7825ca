//! Stores the parts of an alert's row that are not in the row's own record.
//!
//! After a rollback, the latest release must be able to read the stored rows, so their bytes cannot change. What was
//! added to a row since goes into further records with the row's key. A release ignores the kinds that it does not
//! know.
//!
//! The records can therefore get out of step, so each part names the message that it came from. For example, an
//! operator rolls back, the alert fires again, and the operator upgrades again. The row then has a later message than
//! the stored omission, so that omission no longer counts.

use std::collections::BTreeMap;

use group::{Record, Timestamp};
use history::MessageId;
use overlay::decode;
use serde::{Deserialize, Serialize};

use super::row::{Key, Omission, Row};
use crate::alerting::{Gist, Source};

/// The value of a record of the kind [`Record::ALERT_EXTRA`]. The order of the fields is part of the stored format.
#[derive(Debug, Serialize, Deserialize)]
struct Extra {
    /// The row's latest message when this was stored.
    latest: MessageId,
    /// The alert's parsed header: its name, severity, labels and so on.
    gist: Option<Gist>,
    /// The messages in which the sender says when the outage began, each with that time.
    starts: Vec<(MessageId, Timestamp)>,
}

/// The same for the kind [`Record::ALERT_SOURCES`].
#[derive(Debug, Serialize, Deserialize)]
struct Sources {
    /// The messages whose senders are named, each with its sender.
    sources: Vec<(MessageId, Source)>,
    omission: Option<Omission>,
}

impl Extra {
    /// Returns `None` if the row has none of these parts.
    fn of(row: &Row) -> Option<Self> {
        let starts: Vec<_> = row.posts.iter().filter_map(|post| Some((post.stamp.id, post.started_at?))).collect();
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
        for (message, started_at) in self.starts {
            if let Some(post) = row.post_mut(message) {
                post.started_at = Some(started_at);
            }
        }
    }
}

impl Sources {
    /// Returns `None` if the row has none of these parts.
    fn of(row: &Row) -> Option<Self> {
        let named = row.posts.iter().filter(|post| post.source.is_named());
        let sources: Vec<_> = named.map(|post| (post.stamp.id, post.source)).collect();
        if sources.is_empty() && row.omission.is_none() {
            return None;
        }
        Some(Self { sources, omission: row.omission.clone() })
    }

    fn restore(self, row: &mut Row) {
        row.omission = self.omission;
        for (message, source) in self.sources {
            if let Some(post) = row.post_mut(message) {
                post.source = source;
            }
        }
    }
}

/// Returns the records that store the further parts of a row, or delete those that it lacks.
pub(super) fn records(key: Key, row: Option<&Row>) -> [Record; 2] {
    [
        record(Record::ALERT_EXTRA, key, row.and_then(Extra::of)),
        record(Record::ALERT_SOURCES, key, row.and_then(Sources::of)),
    ]
}

fn record(kind: &str, key: Key, value: Option<impl Serialize>) -> Record {
    match value {
        Some(value) => Record::put(kind, &key, &value),
        None => Record::delete(kind, &key),
    }
}

/// Completes the rows from their further records. Returns deletions for the records that are damaged or have no row, as
/// when an older release has dropped that row.
pub(super) fn restore_all(records: &[Record], rows: &mut [Row]) -> Vec<Record> {
    let mut rows: BTreeMap<Key, &mut Row> = rows.iter_mut().map(|row| (row.key(), row)).collect();
    let mut deletions = Vec::new();
    for record in records {
        let is_extra = record.kind == Record::ALERT_EXTRA || record.kind == Record::ALERT_SOURCES;
        if is_extra && restore(record, &mut rows).is_none() {
            deletions.push(Record { value: None, ..record.clone() });
        }
    }
    deletions
}

fn restore(record: &Record, rows: &mut BTreeMap<Key, &mut Row>) -> Option<()> {
    let row = rows.get_mut(&decode::<Key>(&record.key).ok()?)?;
    let value = record.value.as_ref()?;
    if record.kind == Record::ALERT_EXTRA {
        decode::<Extra>(value).ok()?.restore(row);
    } else {
        decode::<Sources>(value).ok()?.restore(row);
    }
    Some(())
}
