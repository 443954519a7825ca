//! The findings about hooks and their alerts (pure).

use std::collections::BTreeSet;

use chat::Chat;
use group::Now;
use group::text::quote;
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
        (FindingKind::UnknownCallee, misaddressed(alerts).filter(|_| member.knows_alerts())),
        (FindingKind::AlertsFull, full),
    ];
    problems.into_iter().filter_map(|(kind, problem)| Some(Finding::new(kind, Vec::new(), problem?)))
}

pub(crate) fn diagnose_fallback(member: &Member) -> Option<Finding> {
    if let Some(name) = member.removed_fallback() {
        let problem = format!("--notify-fallback names {name}, whose account was removed");
        let remedy = "restart it with another fallback, or run `folkmoot person add NAME`";
        return Some(Finding { remedy, ..Finding::new(FindingKind::PagingFailed, Vec::new(), problem) });
    }
    // This is only advice, because a new group gets its options before its accounts.
    let problem = format!("--notify-fallback names {}, who has no account", member.unknown_fallback()?);
    Some(Finding::new(FindingKind::UnknownCallee, Vec::new(), problem))
}

fn restored(chat: &Chat) -> Option<String> {
    let hooks = chat.restored_hooks();
    let names: Vec<_> = hooks.iter().map(|hook| hook.name.as_str()).collect();
    (!hooks.is_empty())
        .then(|| format!("a backup has restored hooks that may have been revoked since ({})", names.join(", ")))
}

fn misaddressed(alerts: View<'_>) -> Option<String> {
    let lost = alerts.misaddressed();
    let example = quote(&lost.first()?.headline);
    let names: BTreeSet<_> = lost.iter().flat_map(|alert| &alert.calls).collect();
    let names = names.into_iter().take(MAX_NAMES).map(|name| quote(name)).collect::<Vec<_>>().join(", ");
    Some(match lost.len() {
        1 => format!("the open alert `{example}` calls nobody who exists ({names})"),
        count => format!("{count} open alerts, such as `{example}`, call nobody who exists ({names})"),
    })
}
