//! Warns of limits that are nearly used up, for `folkmoot doctor` (pure).
//!
//! People would otherwise learn of a limit only when something is refused. If host a has used 80 % of its room for
//! files, the finding says so, and how to make room. For a limit that many share, it also names who takes most.
//!
//! The text has the threshold and not the present use. The member's log of warnings tells findings apart by their text,
//! so a changing number would make each look new.

use chat::Capacity;
use group::Name;
use group::text::quote;
use member::Member;
use services::keyspace::reserve::most_common;

use super::finding::{Finding, FindingKind};

/// The part of a limit from which `doctor` warns.
pub const WARN_FROM: f64 = 0.8;

/// The free disk space below which `doctor` warns.
const MIN_FREE_BYTES: u64 = 32 << 20;

/// The number of free inodes below which `doctor` warns. Each shared file takes some, and so does a restart.
const MIN_FREE_INODES: u64 = 128;

const FREE_SPACE: &str = "free some space there, discard files that `folkmoot files` lists, or, in a group with \
    --voters, limit the history with --keep";

pub(crate) fn diagnose_disk(me: &Name, free_bytes: u64) -> Option<Finding> {
    (free_bytes < MIN_FREE_BYTES).then(|| Finding {
        kind: FindingKind::NearLimit,
        members: vec![me.clone()],
        problem: format!("{me} has only {} free on the disk of its data directory", chat::file::size(free_bytes)),
        remedy: FREE_SPACE,
    })
}

pub(crate) fn diagnose_inodes(me: &Name, free: u64) -> Option<Finding> {
    (free < MIN_FREE_INODES).then(|| Finding {
        kind: FindingKind::NearLimit,
        members: vec![me.clone()],
        problem: format!("{me} has only {free} inodes free on the disk of its data directory"),
        remedy: "delete small files there; `du --inodes` shows where they are",
    })
}

/// Returns false for the limits that the whole group shares, so that every member sees the same.
pub(crate) fn is_per_host(capacity: Capacity) -> bool {
    matches!(capacity, Capacity::Files | Capacity::Waiting | Capacity::Unread | Capacity::Unseen)
}

/// Returns a finding for each limit that is nearly used up. `usage` has the used part of each, where 1 is all of it.
pub(crate) fn diagnose(member: &Member, usage: impl Iterator<Item = (Capacity, f64)>) -> impl Iterator<Item = Finding> {
    let me = member.group().name();
    usage.filter(|(_, used)| *used >= WARN_FROM).map(move |(capacity, _)| {
        let (_, what, remedy) = describe(capacity);
        let user = main_user(member, capacity).map(|user| format!(", above all for {user}")).unwrap_or_default();
        let problem = format!("{me} has used at least {} % of the room for {what}{user}", 100.0 * WARN_FROM);
        Finding { kind: FindingKind::NearLimit, members: vec![me.clone()], problem, remedy }
    })
}

/// Names what takes most of a limit that many share.
fn main_user(member: &Member, capacity: Capacity) -> Option<String> {
    match capacity {
        Capacity::Sessions => {
            let sessions = || member.keyspace().into_iter().flat_map(|image| image.keyspace.sessions());
            let (is_client, _) = most_common(sessions().map(services::keyspace::Session::is_client))?;
            let of_kind = || sessions().filter(|session| session.is_client() == is_client);
            let (name, _) = most_common(of_kind().map(|session| &session.terms.name))?;
            let (host, _) = most_common(of_kind().map(|session| &session.terms.member))?;
            Some(match (is_client, name.is_empty()) {
                (true, true) => format!("unnamed Consul sessions from {host}"),
                (true, false) => format!("Consul sessions like `{}` from {host}", quote(name)),
                (false, _) => format!("locks like `{}` from {host}", quote(name)),
            })
        }
        Capacity::OnceKeys => {
            // The limit is on the keys of one hour. Random keys have no family that is to blame.
            let mut runs = member.group().runs(|_| true);
            let hour_ago = runs.last()?.run.since.as_millis().saturating_sub(60 * 60 * 1_000);
            runs.retain(|recorded| hour_ago <= recorded.run.since.as_millis());
            let (stem, count) = most_common(runs.iter().filter_map(|it| Some(it.name.as_ref()?.stem())))?;
            // A family, the keys that differ only in their digits, is named if it has at least a tenth of them.
            (runs.len() <= 10 * count).then(|| format!("the family `{}`", quote(&stem)))
        }
        _ => None,
    }
}

/// Returns a limit's label for metrics, what it holds, and how to make room.
pub fn describe(capacity: Capacity) -> (&'static str, &'static str, &'static str) {
    match capacity {
        Capacity::Files => (
            "files",
            "files",
            "retract or discard some of the files that `folkmoot files` lists, or restart that member with \
             --file-expiry or a larger --file-quota",
        ),
        Capacity::Guests => {
            ("guests", "guests", "replace the guest URL with `folkmoot web new`, and hand out the new one")
        }
        Capacity::Waiting => (
            "waiting",
            "waiting private messages",
            "have the recipients come back for their messages, or run `folkmoot remove NAME` for a guest who sent \
             them; the rest expire after 90 days, or after seven if they are for a guest without an account",
        ),
        Capacity::Unread => {
            ("unread", "guests' unread private messages", "ask the guests to read them, or remove a guest")
        }
        Capacity::Unseen => {
            ("unseen", "unseen private messages", "open that member's web page as its owner, and read the messages")
        }
        Capacity::Removals => (
            "removals",
            "removals of members",
            "change the group's secret, which keeps removed members out when the oldest removals are forgotten",
        ),
        Capacity::Keys => ("keys", "keys", "delete keys that nobody needs, as with `consul kv delete -recurse PREFIX`"),
        Capacity::Sessions => (
            "sessions",
            "sessions and named locks",
            "stop the waiting commands that `folkmoot locks` lists, or destroy unused Consul sessions, which \
             /v1/session/list shows",
        ),
        Capacity::OnceKeys => (
            "once_keys",
            "the group's once-keys of one hour",
            "use `run --once` less often, or run frequent work as a job; at the limit, `run --once` refuses new keys \
             of that family, and below level 4 all new keys",
        ),
        Capacity::Unconfirmed => (
            "unconfirmed",
            "unconfirmed messages",
            "get the quorum back, as `doctor` advises; at the limit, new messages are refused",
        ),
        Capacity::Disk => ("disk", "its data directory", FREE_SPACE),
        _ => ("other", "something else", "see the limits in the manual"),
    }
}
