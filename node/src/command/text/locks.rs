//! The named locks as a table.

use folkmoot::HeldLock;
use folkmoot::text::escape;

use super::format::table;

/// The most waiters that a row names.
const NAMED_WAITERS: usize = 5;

pub(crate) fn list(locks: &[HeldLock]) -> String {
    if locks.is_empty() {
        return "no lock is held".into();
    }
    let row = |HeldLock { name, holder, expired, waiting, .. }: &HeldLock| {
        let holder = if *expired { format!("{holder} (expired, stopping)") } else { holder.clone() };
        let waiting = match waiting.split_at(waiting.len().min(NAMED_WAITERS)) {
            ([], _) => "nobody".into(),
            (all, []) => all.join(", "),
            (first, rest) => format!("{} and {} more", first.join(", "), rest.len()),
        };
        [name, &holder, &waiting].map(|cell| escape(cell).into_owned())
    };
    table(
        &[["lock", "holder", "waiting"].map(String::from)].into_iter().chain(locks.iter().map(row)).collect::<Vec<_>>(),
    )
}
