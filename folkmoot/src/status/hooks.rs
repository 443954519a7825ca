//! The findings about hooks and their alerts (pure).

use std::collections::BTreeSet;

use chat::Chat;
use group::text::quote;
use group::{Group, Now};
use member::Member;
use member::board::{MAX_ALERTS, View};

use super::finding::{Finding, FindingKind};

/// The most unknown names in one finding.
const MAX_NAMES: usize = 8;

pub(crate) fn diagnose(member: &Member, now: Now) -> impl Iterator<Item = Finding> {
    let alerts = member.open_alerts(now);
    let full = alerts.has_overflowed().then(|| {
        format!("more than {MAX_ALERTS} alerts were open within the last day, so some are neither listed nor repeated")
    });
    let problems = [
        (FindingKind::RestoredHooks, restored(member.chat())),
        (FindingKind::UnknownCallee, if member.knows_alerts() { misaddressed(alerts, member.group()) } else { None }),
        (FindingKind::AlertsFull, full),
    ];
    problems.into_iter().filter_map(|(kind, problem)| Some(Finding::new(kind, Vec::new(), problem?)))
}

pub(crate) fn diagnose_fallback(member: &Member) -> Option<Finding> {
    if let Some(name) = member.paging().removed_fallback() {
        let problem = format!("--notify-fallback names {name}, whose account was removed");
        let remedy = "restart that member with another name in --notify-fallback, or add the account with `folkmoot \
                      person add NAME`";
        return Some(Finding { remedy, ..Finding::new(FindingKind::PagingFailed, Vec::new(), problem) });
    }
    // This is only advice, because a new group gets its options before its accounts.
    let problem = format!("--notify-fallback names {}, who has no account", member.paging().unknown_fallback()?);
    Some(Finding::new(FindingKind::UnknownCallee, Vec::new(), problem))
}

fn restored(chat: &Chat) -> Option<String> {
    let hooks = chat.restored_hooks();
    let names: Vec<_> = hooks.iter().map(|hook| hook.name.as_str()).collect();
    (!hooks.is_empty())
        .then(|| format!("a backup has restored hooks that may have been revoked since ({})", names.join(", ")))
}

fn misaddressed(alerts: View<'_>, group: &Group) -> Option<String> {
    let lost = alerts.misaddressed();
    let example = quote(&lost.first()?.headline);
    let names: BTreeSet<_> = lost.iter().flat_map(|alert| &alert.calls).collect();
    let names =
        names.into_iter().take(MAX_NAMES).map(|name| describe_callee(name, group)).collect::<Vec<_>>().join(", ");
    Some(match lost.len() {
        1 => format!("the open alert `{example}` calls nobody by a current name ({names})"),
        count => format!("{count} open alerts, such as `{example}`, call nobody by a current name ({names})"),
    })
}

/// Only a renamed member itself knows whether a former name still pages it.
fn describe_callee(name: &str, group: &Group) -> String {
    let holder = group.register().last_holder(name);
    match group.roster().find(|listed| Some(listed.rank.peer) == holder) {
        Some(renamed) => format!("{} is now {} and may still be paged", quote(name), renamed.name),
        None => quote(name).into_owned(),
    }
}
