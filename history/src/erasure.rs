//! Tombstones, which take the place of records whose text must go, without changing any index or hash.
//!
//! Ana pastes a password, which becomes entry 40, and then retracts it. The log is a hash chain, so a member that just
//! overwrote the text would seem to have diverged from the others. A *tombstone* therefore keeps the record's stamp,
//! and replaces its body with this:
//!
//! ```text
//! | mark | running hash before the record | running hash after it | remains |
//! ```
//!
//! A log that has the first hash when it reaches the tombstone goes on with the second. So members can erase at
//! different times, and still agree on every hash. A log with any other hash treats the tombstone like any record, and
//! so an earlier divergence still shows. That is also what happens to a tombstone which a merge moves to another index.
//!
//! The *remains* are the body that the application reads in place of the original. An [`Eraser`] supplies them, because
//! this crate does not know what a record says. `docs/decisions/045-erasure.md` has the alternatives.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use bytes::Bytes;

use crate::batch::BorrowedRecord;
use crate::hash::{RunningHash, Tombstone};
use crate::{Batch, LogRecord};

/// Says which records must be erased, and what remains of them.
pub trait Eraser: Debug + Send + Sync {
    /// Returns the remains of the records that must be erased, by their numbers. Tombstones are never among them.
    ///
    /// A member asks this about each batch that it handles, so it must be quick if there are none.
    fn remains(&self, records: &Batch) -> BTreeMap<u64, Bytes>;
}

impl Batch {
    /// Returns the records with tombstones in place of those that must be erased, or `None` if there are none of those.
    /// They may no longer fit one batch.
    ///
    /// `before` gives the running hash before the first record. Records that stand in no log have none, and their
    /// tombstones then hold the hash of the empty log, which no record can follow.
    pub fn erased(&self, eraser: &dyn Eraser, before: impl FnOnce() -> Option<RunningHash>) -> Option<Vec<Self>> {
        let all_remains = eraser.remains(self);
        if all_remains.is_empty() {
            return None;
        }
        let mut hash = before();
        let mut buffer = Vec::new();
        let mut records = Vec::new();
        for mut record in self.records() {
            let before = hash.unwrap_or_default();
            hash = hash.map(|hash| hash.then_record(&BorrowedRecord::from(&record), &mut buffer));
            if let Some(remains) = all_remains.get(&record.id.number) {
                record.body = Tombstone { before, after: hash.unwrap_or_default(), remains }.encode();
            }
            records.push(record);
        }
        Some(Self::gather(records))
    }

    /// Does the same for records that stand in no log, and returns them as they are if none must be erased.
    pub(crate) fn without_erased(&self, eraser: &dyn Eraser) -> Vec<Self> {
        self.erased(eraser, || None).unwrap_or_else(|| vec![self.clone()])
    }
}

impl LogRecord {
    /// Returns the record's tombstone, if it must be erased. `before` is the running hash before it, if it is in a log.
    pub fn erased(&self, eraser: &dyn Eraser, before: Option<RunningHash>) -> Option<Self> {
        Batch::from(self.clone()).erased(eraser, || before)?.first()?.records().next()
    }

    /// Replaces a record that stands in no log by its tombstone, if it must be erased.
    pub fn erase(&mut self, eraser: &dyn Eraser) {
        if let Some(tombstone) = self.erased(eraser, None) {
            *self = tombstone;
        }
    }
}

/// The eraser that a log applies to all entries on their way in, if it has one. It is the application's knowledge and
/// not the log's, so two logs can be equal whatever their erasers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Installed(pub(crate) Option<Arc<dyn Eraser>>);

impl PartialEq for Installed {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Installed {}

impl Hash for Installed {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[cfg(test)]
mod tests;
