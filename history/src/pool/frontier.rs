//! The causal frontier: the last shown records that no other shown record follows.
//!
//! Ben's answer must not be shown before Ana's question, even if it arrives first. So his record names, as its *heads*,
//! what he had been shown when he wrote it, and receivers hold it back for those. It need not name everything: if Ana's
//! question followed Cy's greeting, her record stands for both. This file tracks the few ids that are enough.

use std::collections::VecDeque;

use super::limits::MAX_HEADS;
use crate::{Batch, MessageId, Session};

/// A queue of at most [`MAX_HEADS`] ids, the least recently shown first. When it is full, the oldest id leaves.
///
/// A record that names the whole frontier follows, through it, every record shown before.
#[derive(Clone, Debug, Default)]
pub(super) struct Frontier {
    ids: VecDeque<MessageId>,
}

impl Frontier {
    /// Adds the last of the records that the pool has just shown. It replaces the records that they follow: their heads
    /// and their author's last record.
    pub(super) fn deliver(&mut self, records: &Batch) {
        self.ids.retain(|id| id.session != records.session() && !records.heads().contains(id));
        if self.ids.len() == MAX_HEADS {
            self.ids.pop_front();
        }
        self.ids.push_back(records.last_id());
    }

    /// Removes the records of `session`.
    pub(super) fn forget(&mut self, session: Session) {
        self.ids.retain(|id| id.session != session);
    }

    /// Returns the heads for the next record of `author`, without the author's own previous record.
    pub(super) fn heads(&self, author: Session) -> Vec<MessageId> {
        let others = self.ids.iter().filter(|id| id.session != author);
        others.copied().collect()
    }
}
