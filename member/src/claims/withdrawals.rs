//! The withdrawals that this member owes. They stay on its disk until the log has them, so a restart uses up no key.

use std::collections::BTreeMap;

use chat::Record;
use group::service::{MAX_KEY_AGE, RunKey};
use group::{Group, Now, Timestamp};
use history::MessageId;

use super::rows;
use crate::output::{Outbox, Output};

/// The most withdrawals on the disk. Further ones are only appended to the log.
const MAX_OWED: usize = 1_024;

#[derive(Clone, Debug, Default)]
pub(super) struct Withdrawals(BTreeMap<(RunKey, MessageId), Withdrawal>);

#[derive(Clone, Copy, Debug)]
struct Withdrawal {
    /// `None` until the next poll stores it.
    stored_at: Option<Timestamp>,
    /// True if this process has seen to its entry.
    is_sent: bool,
}

impl Withdrawals {
    pub(super) fn restore(records: &[Record]) -> Self {
        let stored = rows::read(Record::WITHDRAWAL, records).into_iter();
        Self(stored.map(|(claim, at)| (claim, Withdrawal { stored_at: Some(at), is_sent: false })).collect())
    }

    /// Remembers a withdrawal that the caller appends.
    pub(super) fn add(&mut self, claim: (RunKey, MessageId)) {
        if self.0.len() < MAX_OWED {
            self.0.insert(claim, Withdrawal { stored_at: None, is_sent: true });
        }
    }

    pub(super) fn contains(&self, claim: (RunKey, MessageId)) -> bool {
        self.0.contains_key(&claim)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.0.is_empty()
    }

    /// Stores new withdrawals, repeats those of an earlier process, and forgets those that have taken effect.
    pub(super) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.0.retain(|&claim @ (key, id), withdrawal| {
            let stored_at = *withdrawal.stored_at.get_or_insert_with(|| {
                outbox.push_back(Output::Store(vec![Record::put(Record::WITHDRAWAL, &claim, &now.wall)]));
                now.wall
            });
            // The entries of two processes have no order, so a repetition has to wait until its claim is confirmed.
            if group.run(key).is_some_and(|run| run.claim == id) {
                withdrawal.is_sent = withdrawal.is_sent || group.is_member() && group.end_run(claim, None, now).is_ok();
            } else if group.has_settled(id) || MAX_KEY_AGE < now.wall.saturating_since(stored_at) {
                outbox.push_back(Output::Store(vec![Record::delete(Record::WITHDRAWAL, &claim)]));
                return false;
            }
            true
        });
    }
}
