//! Reads what an earlier process has stored about its claims.

use chat::Record;
use serde::de::DeserializeOwned;
use tracing::warn;

/// Returns the keys and values of one kind of record.
pub(super) fn read<K: DeserializeOwned, V: DeserializeOwned>(kind: &str, records: &[Record]) -> Vec<(K, V)> {
    let decode = |record: &Record| {
        let row = overlay::decode(&[&record.key[..], record.value.as_deref()?].concat());
        row.inspect_err(|error| warn!(kind, %error, "a stored record of a once-key is damaged")).ok()
    };
    records.iter().filter(|record| record.kind == kind).filter_map(decode).collect()
}
