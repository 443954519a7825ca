//! Placeholders, which stand in for the records that must not enter another history.
//!
//! A session has no gaps, so leaving a record out would hold up all later ones. A placeholder keeps the record's stamp
//! and replaces its body. Pools store and exchange it like any record, and a leader logs a [skip](crate::Entry::Skip)
//! for it.

use bytes::Bytes;

use crate::{Batch, LogRecord};

/// The body of a placeholder. Earlier releases take it for an unknown kind of record, which has no effect.
const PLACEHOLDER: &[u8] = b"\x7fwithheld";

/// Returns true for the body of a placeholder.
pub fn is_withheld(body: &[u8]) -> bool {
    body == PLACEHOLDER
}

/// Tells by its body whether a record may enter another history. Any other record is a *write*.
#[derive(Clone, Copy, Debug)]
pub struct WriteFilter(pub fn(&[u8]) -> bool);

impl WriteFilter {
    /// Returns true for the body of a write.
    pub(crate) fn is_write(self, body: &[u8]) -> bool {
        !(self.0)(body) && !is_withheld(body)
    }

    /// Returns true if any of the records is a write.
    pub fn has_writes(self, records: &Batch) -> bool {
        records.bodies().any(|body| self.is_write(body))
    }

    /// Returns the records with a placeholder for each write. They may no longer fit one batch.
    pub fn withhold(self, records: &Batch) -> Vec<Batch> {
        Batch::gather(records.records().map(|record| self.withhold_record(record)))
    }

    /// Returns the record, or its placeholder if it is a write.
    pub fn withhold_record(self, record: LogRecord) -> LogRecord {
        if self.is_write(&record.body) { LogRecord { body: Bytes::from_static(PLACEHOLDER), ..record } } else { record }
    }
}
