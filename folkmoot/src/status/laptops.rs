//! Adapts the findings of `folkmoot doctor` to a group of laptops, in which it is no fault that somebody is away
//! (pure).
//!
//! The usual findings presume servers. Two healthy laptops would always have a quorum at risk, and Ben closing his for
//! the night would be an outage. So in a saved group without fixed voters, those findings are dropped, or become advice
//! that says whom the group waits for.

use std::time::Duration;

use group::Awaited;
use member::Member;

use super::finding::{Finding, FindingKind};

const GIVE_UP: &str = "run `folkmoot remove NAME --lost` for each missing laptop that is gone for good";

const TAKE_OVER: &str = "the laptops from before the restore cannot bring their votes back, so type `@takeover` in the \
    chat, or run `folkmoot takeover` with their names";

/// Drops or softens the findings that presume members which are always on.
pub(crate) fn excuse_absence(findings: &mut Vec<Finding>, member: &Member) {
    let group = member.group();
    if !group.voter_view().is_among_laptops() {
        return;
    }
    findings.retain(|found| found.kind != FindingKind::QuorumAtRisk);
    let awaited = group.voter_view().awaited();
    for found in findings {
        match found.kind {
            FindingKind::NoQuorum if awaits_takeover_after_restore(member) => found.remedy = TAKE_OVER,
            // Another remedy means that a cause is known, such as a changed secret or a failed disk.
            FindingKind::NoQuorum if found.remedy == found.kind.remedy() => explain_wait(found, &awaited),
            FindingKind::MissingFiles => {
                found.kind = FindingKind::FilesElsewhere;
                found.remedy = found.kind.remedy();
            }
            _ => {}
        }
    }
}

/// Returns true if a restore has founded the group, and its voters are still those of the backup.
fn awaits_takeover_after_restore(member: &Member) -> bool {
    let group = member.group();
    let Some(restore) = member.chat().last_restore() else { return false };
    let restored_at = Duration::from_millis(restore.as_millis());
    let taken_over_at = group.history().log().last_takeover_time();
    group.voter_view().is_restored() && taken_over_at.is_none_or(|time| time < restored_at)
}

/// Turns a lost quorum into the advice to wait. It remains a fault if nobody can be expected to end it by coming back.
fn explain_wait(found: &mut Finding, awaited: &Awaited) {
    if awaited.voters.iter().any(|voter| voter.is_reachable) {
        return;
    }
    match awaited.outlook() {
        Some(outlook) => *found = Finding::new(FindingKind::AwaitingVoters, found.members.clone(), outlook),
        None => found.remedy = GIVE_UP,
    }
}
