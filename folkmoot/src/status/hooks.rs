//! The findings of `folkmoot doctor` about incoming webhooks and their alerts (pure).
//!
//! Alerting fails in silence. If the monitoring posts "disk full @anna", and the account is called `ana`, nobody is
//! paged and nothing reports an error. So `doctor` names the open alerts that call nobody, a fallback person who does
//! not exist, and a list of alerts that has overflowed. It also lists the hooks that a backup has brought back, because
//! the backup cannot know which were revoked after it.

use std::collections::BTreeSet;

use chat::Chat;
use chat::alerts::board::{MAX_ALERTS, View};
use group::text::quote;
use group::{Group, Now};
use member::Member;

use super::finding::{Finding, FindingKind};

/// The most unknown names in one finding.
const MAX_NAMES: usize = 8;

/// Returns the findings about the group's hooks and open alerts.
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

/// Reports that this member's `--notify-fallback` names somebody who cannot be paged.
pub(crate) fn diagnose_fallback(member: &Member) -> Option<Finding> {
    if let Some(name) = member.people().removed_fallback() {
        let problem = format!("--notify-fallback names {name}, whose account was removed");
        let remedy = "restart that member with another name in --notify-fallback, or add the account with `folkmoot \
                      person add NAME`";
        return Some(Finding { remedy, ..Finding::new(FindingKind::PagingFailed, Vec::new(), problem) });
    }
    // This is only advice, because a new group gets its options before its accounts.
    let problem = format!("--notify-fallback names {}, who has no account", member.people().unknown_fallback()?);
    Some(Finding::new(FindingKind::UnknownCallee, Vec::new(), problem))
}

fn restored(chat: &Chat) -> Option<String> {
    let hooks = chat.restored_hooks();
    let names: Vec<_> = hooks.iter().map(|hook| hook.name.as_str()).collect();
    (!hooks.is_empty())
        .then(|| format!("a backup has restored hooks that may have been revoked since ({})", names.join(", ")))
}

/// Describes the open alerts that call only unknown names, if there are any.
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

/// Quotes an unknown name, and says who had it if that member is here under another. Only a renamed member itself knows
/// whether its former name still pages it.
fn describe_callee(name: &str, group: &Group) -> String {
    let holder = group.register().last_holder(name);
    match group.roster().find(|listed| Some(listed.rank.peer) == holder) {
        Some(renamed) => format!("{} is now {} and may still be paged", quote(name), renamed.name),
        None => quote(name).into_owned(),
    }
}
