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

/// The log records the time of a takeover in steps of this length.
const TAKEOVER_TIME_STEP: Duration = Duration::from_millis(100);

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
    group.voter_view().is_restored() && !is_takeover_since(restored_at, taken_over_at)
}

/// Returns true if a takeover has followed a restore.
fn is_takeover_since(restored_at: Duration, taken_over_at: Option<Duration>) -> bool {
    // The takeover's time is rounded down, so one that a script runs right after the restore can seem to precede it.
    taken_over_at.is_some_and(|time| restored_at < time + TAKEOVER_TIME_STEP)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_takeover_in_the_same_tenth_of_a_second_counts_as_following_the_restore() {
        let restored_at = Duration::from_millis(52_550);
        let recorded = [None, Some(52_400), Some(52_500), Some(52_600)];
        let verdicts = recorded.map(|millis| is_takeover_since(restored_at, millis.map(Duration::from_millis)));
        assert_eq!(verdicts, [false, false, true, true]);
    }
}
