//! Tells a restarted member which messages it had already received before it stopped.
//!
//! A member with `--notify` pages its owner about the mentions that came while it was down, but not about those that an
//! earlier run has handled. Looking for a message on the disk cannot tell the two apart, because `--keep` deletes old
//! messages. So this takes, once at the start, the highest message number that the disk knows of each sender's session.
//!
//! For example, if the disk knows of Ben's message 7, then his messages 0 to 7 count as seen, and 8 was missed.

use std::collections::BTreeMap;

use group::Restored;
use history::{Entry, MessageId, Session};

/// The messages that this member's earlier runs have stored. It does not change after the start.
#[derive(Clone, Debug)]
pub(super) struct Seen {
    /// The first unseen number of each session. A session's messages arrive in order, so all lower ones were seen.
    next: BTreeMap<Session, u64>,
}

impl Seen {
    /// Reads what was restored from the disk. Returns `None` if the member has never been in a group.
    pub(super) fn of(restored: &Restored) -> Option<Self> {
        let Restored { log, pool, epoch, .. } = restored;
        if epoch.is_none() {
            return None;
        }
        let mut seen = Self { next: BTreeMap::new() };
        // The snapshot's deduplication table covers the messages that were trimmed from the log.
        if let Some(snapshot) = &log.start {
            for row in snapshot.applied.rows() {
                seen.next.insert(row.session, row.next);
            }
        }
        // Of the log itself, only the decided entries count.
        for (_index, entry) in (log.base..log.decided).zip(log.entries.iter()) {
            if let Entry::Record(message) = &*entry {
                seen.add(message.id);
            }
        }
        // The pool has the messages that were received, but not yet confirmed.
        for message in pool.iter() {
            seen.add(message.id);
        }
        Some(seen)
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
