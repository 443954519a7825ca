//! The findings of a saved group without fixed voters, in which it is no fault that somebody is away (pure).

use group::{Awaited, Group};

use super::finding::{Finding, FindingKind};

const GIVE_UP: &str = "run `folkmoot remove NAME --lost` for each missing laptop that is gone for good";

/// Drops or softens the findings that presume members which are always on.
pub(crate) fn excuse_absence(findings: &mut Vec<Finding>, group: &Group) {
    if !group.voter_view().is_among_laptops() {
        return;
    }
    findings.retain(|found| found.kind != FindingKind::QuorumAtRisk);
    let awaited = group.voter_view().awaited();
    for found in findings {
        match found.kind {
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

/// The wait remains a fault if nobody can be expected to end it by coming back.
fn explain_wait(found: &mut Finding, awaited: &Awaited) {
    if awaited.voters.iter().any(|voter| voter.is_reachable) {
        return;
    }
    match awaited.outlook() {
        Some(outlook) => *found = Finding::new(FindingKind::AwaitingVoters, found.members.clone(), outlook),
        None => found.remedy = GIVE_UP,
    }
}
