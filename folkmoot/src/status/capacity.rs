//! The findings about limits that are nearly used up (pure).

use chat::Capacity;
use group::Name;

use super::diagnosis::{Finding, FindingKind};

/// The part of a limit from which `doctor` warns.
pub const WARN_FROM: f64 = 0.8;

pub(crate) fn diagnose(me: &Name, usage: Vec<(Capacity, f64)>) -> impl Iterator<Item = Finding> {
    usage.into_iter().filter(|(_, used)| *used >= WARN_FROM).map(move |(capacity, _)| {
        let (_, what, remedy) = describe(capacity);
        let problem = format!("{me} has used at least {} % of the room for {what}", 100.0 * WARN_FROM);
        Finding { kind: FindingKind::NearLimit, members: vec![me.clone()], problem, remedy }
    })
}

/// Returns a limit's label for metrics, what it holds, and how to make room.
pub fn describe(capacity: Capacity) -> (&'static str, &'static str, &'static str) {
    match capacity {
        Capacity::Files => (
            "files",
            "files",
            "retract or discard some that `folkmoot files` lists, or restart with --file-expiry or a larger --file-quota",
        ),
        Capacity::Guests => ("guests", "guests", "replace the guest URL with @web new, and hand out the new one"),
        Capacity::Waiting => (
            "waiting",
            "waiting private messages",
            "bring their recipients back, or @remove a guest who sent them; the rest expire after seven days",
        ),
        Capacity::Unseen => ("unseen", "unseen private messages", "open this member's page as its owner"),
        Capacity::ReleasedFacts => (
            "released_facts",
            "retractions and files at members of version 0.1.1",
            "upgrade those members, which would miss further retractions",
        ),
        Capacity::Removals => (
            "removals",
            "removals of members",
            "change the group's secret, which keeps removed members out when the oldest removals are forgotten",
        ),
        Capacity::Keys => ("keys", "keys", "delete keys that nobody needs, as with `consul kv delete -recurse PREFIX`"),
        Capacity::Sessions => (
            "sessions",
            "sessions and named locks",
            "stop the waiters that `folkmoot locks` lists, or destroy unused sessions from /v1/session/list",
        ),
        Capacity::OnceKeys => (
            "once_keys",
            "the group's once-keys of one hour",
            "claim fewer keys, or run frequent work as a job; at the limit, `run --once` refuses new keys",
        ),
        _ => ("other", "something else", "see the limits in the manual"),
    }
}
