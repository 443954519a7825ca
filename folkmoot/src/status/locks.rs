//! The findings and the usage of `--locks` (pure).

use chat::Capacity;
use group::Name;
use group::service::Level;
use keyspace::{MAX_BYTES, MAX_KEYS, MAX_SESSIONS, Usage};
use member::locks::LockStatus;

use super::diagnosis::{Finding, FindingKind};

/// Reports what keeps locks from beginning, or the members that cannot serve them.
pub(crate) fn diagnose(LockStatus { begun, lacking, .. }: LockStatus, level: Level) -> Option<Finding> {
    let (kind, names) = (FindingKind::LacksLocks, lacking.iter().map(Name::as_str).collect::<Vec<_>>().join(", "));
    let (problem, remedy) = match (begun, lacking.is_empty()) {
        (false, true) if level < Level::TWO => {
            ("locks do not work yet, because they need level 2".into(), FindingKind::OldLevel.remedy())
        }
        (_, true) => return None,
        (false, false) => {
            (format!("locks do not work yet, because these voters are absent or lack --locks: {names}"), kind.remedy())
        }
        (true, false) => {
            (format!("these members lack --locks, so they serve no locks and replace no voter: {names}"), kind.remedy())
        }
    };
    Some(Finding { kind, members: lacking, problem, remedy })
}

pub(crate) fn usage(Usage { keys, bytes, sessions, .. }: Usage) -> [(Capacity, f64); 2] {
    let ratio = |used, most| used as f64 / most as f64;
    [
        (Capacity::Keys, ratio(keys, MAX_KEYS).max(ratio(bytes, MAX_BYTES))),
        (Capacity::Sessions, ratio(sessions, MAX_SESSIONS)),
    ]
}
