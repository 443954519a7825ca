//! The write-behind cache of unconfirmed messages.
//!
//! A message must survive a restart even while the group cannot confirm it, so the disk has a table for this pool of
//! waiting messages. But most are confirmed almost at once, and are then stored in the log anyway. So changes to the
//! pool gather here until the storage takes them as one batch.
//!
//! If Ana's message is confirmed before that, it is added here and removed again, and costs no write. If her group has
//! no quorum, the next batch writes it, and a batch after its confirmation deletes it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use history::{LogRecord, MessageId, Op, Session, Write};
use overlay::PeerId;
use store::Batch;

/// The changes that the stored pool still lacks.
#[derive(Debug, Default)]
pub(super) struct Pending {
    /// The messages that the next batch adds.
    unwritten: BTreeMap<MessageId, LogRecord>,
    /// The messages that earlier batches have added.
    written: BTreeSet<MessageId>,
    /// The written messages that the next batch deletes, because they are confirmed by now.
    obsolete: Vec<MessageId>,
    /// True if `unwritten` has a placeholder. That is a message without its body, which replaces a program's write when
    /// the member changes to another history.
    has_placeholders: bool,
}

impl Pending {
    /// Begins with the messages that the disk has from the last run.
    pub(super) fn new(written: &[LogRecord]) -> Self {
        Self { written: written.iter().map(|say| say.id).collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, messages: &history::Batch) {
        self.has_placeholders |= messages.bodies().any(history::is_withheld);
        self.unwritten.extend(messages.records().map(|say| (say.id, say)));
    }

    /// Forgets the messages with these numbers from one run of an author.
    pub(super) fn remove(&mut self, session: Session, numbers: Range<u64>) {
        for id in numbers.map(|number| MessageId { session, number }) {
            self.unwritten.remove(&id);
            if self.written.remove(&id) {
                self.obsolete.push(id);
            }
        }
    }

    /// Returns true if the changes must reach the disk before this write of the log, which may enter another history.
    ///
    /// After a crash in between, the stored pool would still have the writes that were meant for the former history.
    /// They would be confirmed in the new one, and overwrite newer values there.
    pub(super) fn must_precede(&self, write: &Write<PeerId>) -> bool {
        self.has_placeholders || write.ops.iter().any(|op| matches!(op, Op::Abandon(_)))
    }

    /// Returns a batch with all changes since the last one.
    pub(super) fn take_batch(&mut self) -> Batch {
        self.has_placeholders = false;
        self.written.extend(self.unwritten.keys());
        let pool_add = std::mem::take(&mut self.unwritten).into_values().collect();
        Batch { pool_add, pool_remove: std::mem::take(&mut self.obsolete), ..Batch::default() }
    }
}
