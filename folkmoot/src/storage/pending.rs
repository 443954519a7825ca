//! The write-behind cache of unconfirmed messages. Most are confirmed before their write is due, and then need none.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use history::{MessageId, Op, Say, Session, Write};
use overlay::PeerId;
use store::Batch;

#[derive(Debug, Default)]
pub(super) struct Pending {
    unwritten: BTreeMap<MessageId, Say>,
    written: BTreeSet<MessageId>,
    /// The written messages that are confirmed by now.
    obsolete: Vec<MessageId>,
    /// True if a placeholder has yet to replace a write.
    has_placeholders: bool,
}

impl Pending {
    pub(super) fn new(written: &[Say]) -> Self {
        Self { written: written.iter().map(|say| say.id).collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, messages: &history::Batch) {
        self.has_placeholders |= messages.bodies().any(history::is_withheld);
        self.unwritten.extend(messages.lines().map(|say| (say.id, say)));
    }

    pub(super) fn remove(&mut self, session: Session, numbers: Range<u64>) {
        for id in numbers.map(|number| MessageId { session, number }) {
            self.unwritten.remove(&id);
            if self.written.remove(&id) {
                self.obsolete.push(id);
            }
        }
    }

    /// Returns true if the changes must reach the disk before this write, which may enter another history. After a
    /// crash in between, the writes of the former history would be confirmed there.
    pub(super) fn must_precede(&self, write: &Write<PeerId>) -> bool {
        self.has_placeholders || write.ops.iter().any(|op| matches!(op, Op::Left(_)))
    }

    /// Returns a batch with all changes since the last one.
    pub(super) fn take_batch(&mut self) -> Batch {
        self.has_placeholders = false;
        self.written.extend(self.unwritten.keys());
        let pool_add = std::mem::take(&mut self.unwritten).into_values().collect();
        Batch { pool_add, pool_remove: std::mem::take(&mut self.obsolete), ..Batch::default() }
    }
}
