//! The named locks as a table, and the outcome of `unlock`.
//!
//! Only one command in the group can hold a named lock, as in `folkmoot lock deploy -- ./deploy.sh`. An operator who
//! wonders why a deployment waits sees here who holds the lock and who is queued. `unlock` revokes the hold, but the
//! lock passes on only when the holder's command has had time to stop, so the reply says how long that can take.

use std::time::Duration;

use folkmoot::text::escape;
use folkmoot::{HeldLock, Timestamp};

use super::format::{between, span, table};

/// The most waiters that a row names.
const NAMED_WAITERS: usize = 5;

pub(crate) fn list(locks: &[HeldLock], now: Timestamp) -> String {
    if locks.is_empty() {
        return "no lock is held".into();
    }
    let row = |HeldLock { name, holder, expired, waiting, since, revoked, .. }: &HeldLock| {
        let holder = match (expired, revoked) {
            (_, true) => format!("{holder} (revoked, stopping)"),
            (true, false) => format!("{holder} (expired, stopping)"),
            (false, false) => holder.clone(),
        };
        let age = since.map_or("-".into(), |since| span(between(since, now)));
        let waiting = match waiting.split_at(waiting.len().min(NAMED_WAITERS)) {
            ([], _) => "nobody".into(),
            (all, []) => all.join(", "),
            (first, rest) => format!("{} and {} more", first.join(", "), rest.len()),
        };
        [name, &holder, &waiting, &age].map(|cell| escape(cell).into_owned())
    };
    table(
        &[["lock", "holder", "waiting", "age"].map(String::from)]
            .into_iter()
            .chain(locks.iter().map(row))
            .collect::<Vec<_>>(),
    )
}

pub(crate) fn revoked(name: &str, holder: &str, wait_ms: u64) -> String {
    // From an hour on, the seconds are not shown, and must not be rounded down.
    let unit = if wait_ms < 3_600_000 { 1_000 } else { 60_000 };
    let wait = span(Duration::from_millis(wait_ms.next_multiple_of(unit)));
    format!(
        "{}'s hold on `{}` is revoked. The lock passes on once its command has stopped, or in at most {wait}; that \
         wait begins again if the leader fails",
        escape(holder),
        escape(name)
    )
}
