//! The messages that a member's earlier runs have stored, even if `--keep` has deleted them since.

use std::collections::BTreeMap;

use group::Restored;
use history::{Entry, MessageId, Session};

#[derive(Clone, Debug)]
pub(super) struct Seen {
    /// A session's messages arrive in order, so its next number stands for them all.
    next: BTreeMap<Session, u64>,
}

impl Seen {
    /// Returns `None` if the member has never been in a group.
    pub(super) fn of(Restored { log, pool, epoch, .. }: &Restored) -> Option<Self> {
        let rows = log.start.iter().flat_map(|snapshot| snapshot.applied.rows());
        let mut seen = Self { next: rows.map(|row| (row.session, row.next)).collect() };
        for (_, entry) in (log.base..log.decided).zip(log.entries.iter()) {
            if let Entry::Line(say) = &*entry {
                seen.add(say.id);
            }
        }
        pool.iter().for_each(|say| seen.add(say.id));
        epoch.is_some().then_some(seen)
    }

    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.next.get(&id.session).is_some_and(|next| id.number < *next)
    }

    fn add(&mut self, id: MessageId) {
        if !self.contains(id) {
            self.next.insert(id.session, id.number.saturating_add(1));
        }
    }
}
