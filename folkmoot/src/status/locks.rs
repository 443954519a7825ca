//! The findings of `folkmoot doctor` about `--locks`, and the use of its limits (pure).
//!
//! Locks begin only once every voter has that option. If host c was started without it, nobody can take a lock, so
//! `doctor` names c. It also names a lock with a long queue, as when its holder hangs and cron starts another caller
//! every minute.

use chat::Capacity;
use group::Name;
use group::text::quote;
use services::keyspace::{Keyspace, MAX_BYTES, MAX_KEYS, Query, Usage};
use services::locks::LockStatus;

use super::finding::{Finding, FindingKind};

/// The number of waiters from which a lock is reported. One host can have 256.
const LONG_QUEUE: usize = 200;

/// Reports what keeps locks from beginning, or the members that cannot serve them.
pub(crate) fn diagnose(LockStatus { begun, lacking, .. }: LockStatus) -> Option<Finding> {
    if lacking.is_empty() {
        return None;
    }
    let names = lacking.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    let problem = if begun {
        format!("these members lack --locks, so they serve no locks and cannot replace a lost voter: {names}")
    } else {
        format!("locks do not work yet, because these voters are absent or lack --locks: {names}")
    };
    Some(Finding::new(FindingKind::LacksLocks, lacking, problem))
}

/// Reports the locks behind which callers pile up.
pub(crate) fn diagnose_queues(keyspace: &Keyspace) -> impl Iterator<Item = Finding> {
    keyspace.read(&Query::Locks).locks.into_iter().filter(|lock| lock.waiting.len() >= LONG_QUEUE).map(|lock| Finding {
        kind: FindingKind::NearLimit,
        members: lock.terms.member.parse().into_iter().collect(),
        problem: format!(
            "at least {LONG_QUEUE} callers wait for the lock `{}`, which {} holds",
            quote(&lock.terms.name),
            lock.terms.member
        ),
        remedy: "if the holder's command hangs, stop it with `folkmoot unlock NAME`; give `folkmoot lock` --max-time \
                 and --wait, so that callers do not pile up again",
    })
}

/// Returns the used part of the limits on keys and on sessions, where 1 is all of it.
pub(crate) fn usage(keyspace: &Keyspace) -> [(Capacity, f64); 2] {
    let Usage { keys, bytes, .. } = keyspace.usage();
    let ratio = |used, most| used as f64 / most as f64;
    [
        (Capacity::Keys, ratio(keys, MAX_KEYS).max(ratio(bytes, MAX_BYTES))),
        (Capacity::Sessions, keyspace.session_fullness()),
    ]
}
