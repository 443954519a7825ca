//! Makes sure that the withdrawal of a claim reaches the log, even across a restart.
//!
//! If a member has claimed a once-key in the log, but the command will not run after all, it appends a *withdrawal*,
//! which frees the key. A claim that is confirmed without its withdrawal uses up the key for nothing.
//!
//! For example, alpha's claim reaches the leader just before the quorum is lost. Alpha gives up and appends a
//! withdrawal, but restarts before that has left the host. When the quorum returns, it confirms the claim alone. So
//! each withdrawal is also kept on the member's disk until it has taken effect, and the next process appends it again.

use std::collections::BTreeMap;
use std::time::Duration;

use group::service::RunKey;
use group::{Group, Now, Record, Timestamp};
use history::MessageId;

use super::rows;
use crate::output::{Outbox, Output};

/// The most withdrawals on the disk. Further ones are only appended to the log.
const MAX_OWED: usize = 1_024;

/// The longest wait for a claim that is to be withdrawn, but has not been confirmed.
const MAX_WAIT: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The withdrawals that have not taken effect yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Withdrawals {
    /// Each is found by its key and the id of its claim.
    owed: BTreeMap<(RunKey, MessageId), Withdrawal>,
}

#[derive(Clone, Copy, Debug)]
struct Withdrawal {
    /// `None` until the next poll stores it.
    stored_at: Option<Timestamp>,
    /// True if this process has appended its entry, or has queued it.
    is_sent: bool,
}

impl Withdrawals {
    pub(super) fn restore(records: &[Record]) -> Self {
        let mut owed = BTreeMap::new();
        for (claim, stored_at) in rows::read(Record::WITHDRAWAL, records) {
            owed.insert(claim, Withdrawal { stored_at: Some(stored_at), is_sent: false });
        }
        Self { owed }
    }

    /// Remembers a withdrawal. The caller appends its entry.
    pub(super) fn add(&mut self, claim: (RunKey, MessageId)) {
        if self.owed.len() < MAX_OWED {
            self.owed.insert(claim, Withdrawal { stored_at: None, is_sent: true });
        }
    }

    /// Stores added withdrawals, repeats those of an earlier process, and forgets those that have taken effect.
    pub(super) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let mut finished = Vec::new();
        for (&claim, withdrawal) in &mut self.owed {
            let stored_at = match withdrawal.stored_at {
                Some(stored_at) => stored_at,
                None => {
                    outbox.push_back(Output::Store(vec![Record::put(Record::WITHDRAWAL, &claim, &now.wall)]));
                    withdrawal.stored_at = Some(now.wall);
                    now.wall
                }
            };

            let (key, id) = claim;
            let holds_key = group.run(key).is_some_and(|run| run.claim == id);
            if holds_key {
                // The log keeps no order between the entries of two processes. A withdrawal that was repeated any
                // earlier could overtake its claim, and would do nothing.
                if !withdrawal.is_sent && group.is_member() {
                    let appended = group.end_run(claim, None, now);
                    withdrawal.is_sent = appended.is_ok();
                }
                continue;
            }

            // If the log has dealt with the claim, it has lost or is withdrawn. A claim that never reached another host
            // never settles, so the wait for it has a limit.
            let has_expired = MAX_WAIT < now.wall.saturating_since(stored_at);
            if group.backlog().has_settled(id) || has_expired {
                outbox.push_back(Output::Store(vec![Record::delete(Record::WITHDRAWAL, &claim)]));
                finished.push(claim);
            }
        }
        for claim in finished {
            self.owed.remove(&claim);
        }
    }

    pub(super) fn contains(&self, claim: (RunKey, MessageId)) -> bool {
        self.owed.contains_key(&claim)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.owed.is_empty()
    }
}
