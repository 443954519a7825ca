//! Reads what an earlier process of this member has stored about its claims of once-keys.
//!
//! At its start, a member gets all its stored records as one list. Each has a kind, and an encoded key and value. For
//! example, `read(Record::MISSED, records)` picks the records of missed runs, and decodes each into a pair of the run's
//! key and what is known about it. A damaged record is skipped with a warning, so that the member can still start.

use group::Record;
use serde::de::DeserializeOwned;
use tracing::warn;

const LOG_TARGET: &str = "member::claims::rows";

/// Returns the keys and values of one kind of record.
pub(super) fn read<K: DeserializeOwned, V: DeserializeOwned>(kind: &str, records: &[Record]) -> Vec<(K, V)> {
    let mut rows = Vec::new();
    for record in records.iter().filter(|record| record.kind == kind) {
        // A record without a value is a deletion.
        let Some(value) = record.value.as_deref() else { continue };
        // The encoding of a pair is that of its first part, followed by that of its second.
        let bytes = [&record.key[..], value].concat();
        match overlay::decode(&bytes) {
            Ok(row) => rows.push(row),
            Err(error) => warn!(target: LOG_TARGET, kind, %error, "a stored record of a once-key is damaged"),
        }
    }
    rows
}
