//! The write-behind cache of unconfirmed messages. Most are confirmed before their write is due, and then need none.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use history::{MessageId, Say, Session};
use store::Batch;

#[derive(Debug, Default)]
pub(super) struct Pending {
    unwritten: BTreeMap<MessageId, Say>,
    written: BTreeSet<MessageId>,
    /// The written messages that are confirmed by now.
    obsolete: Vec<MessageId>,
}

impl Pending {
    pub(super) fn new(written: &[Say]) -> Self {
        Self { written: written.iter().map(|say| say.id).collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, messages: &history::Batch) {
        self.unwritten.extend(messages.lines().map(|say| (say.id, say)));
    }

    pub(super) fn remove(&mut self, session: Session, numbers: Range<u64>) {
        for id in numbers.map(|number| MessageId { session, number }) {
            if self.unwritten.remove(&id).is_none() && self.written.remove(&id) {
                self.obsolete.push(id);
            }
        }
    }

    /// Returns a batch with all changes since the last one.
    pub(super) fn take_batch(&mut self) -> Batch {
        self.written.extend(self.unwritten.keys());
        let pool_add = std::mem::take(&mut self.unwritten).into_values().collect();
        Batch { pool_add, pool_remove: std::mem::take(&mut self.obsolete), ..Batch::default() }
    }
}
