//! The findings of `folkmoot doctor` about damaged, outdated and diverged data directories.
//!
//! A wrong remedy can lose data here. If host a's store is damaged while two other voters are well, a fetches a new
//! copy. If a is the only voter, its store may be the only copy of the history. So several remedies depend on how many
//! voters there are.
//!
//! Members tell each other of damage, and [`diagnose`] reports that. The other functions report what only this member
//! knows, above all from its audit, which reads the whole store to find damage.

use std::collections::{BTreeMap, BTreeSet};

use group::{Group, Name};
use overlay::PeerId;
use store::AuditReport;

use super::finding::{Finding, FindingKind, list};

/// Adds what all members know, in place of the findings that are only its symptoms.
pub(crate) fn diagnose(group: &Group, findings: &mut Vec<Finding>) {
    let defects = group.defects();
    let pairs = defects.diverged.iter().map(|pair| pair.map(|peer| group.name_of(peer)));
    if let Some(found) = divergence(pairs) {
        findings.retain(|other| match other.kind {
            FindingKind::CatchingUp => !other.members.iter().any(|name| found.members.contains(name)),
            FindingKind::NoQuorum => !group.has_diverged(),
            _ => true,
        });
        findings.push(found);
    }
    findings.extend(defects.damaged.into_iter().map(|peer| damaged(group, peer)));
    for name in defects.in_doubt.into_iter().map(|peer| group.name_of(peer)) {
        let problem =
            format!("the disk of {name} may have lost writes, so its vote counts only when all voters are present");
        findings.push(Finding::new(FindingKind::VoterInDoubt, vec![name], problem));
    }
    for (peer, count) in group.stranded() {
        let name = group.name_of(peer);
        let problem = format!(
            "{name} has messages outside the log that the group shares ({count}), so no other member can fetch them"
        );
        findings.push(Finding::new(FindingKind::StrandedMessages, vec![name], problem));
    }
}

/// Returns the finding about a damaged data directory. Only the member itself knows the details.
pub(crate) fn damaged(group: &Group, peer: PeerId) -> Finding {
    let name = group.name_of(peer);
    let damage = if peer == group.me().id { group.damage() } else { None };
    let detail = damage.map(|what| format!(" ({what})"));
    let problem = format!("the data directory of {name} is damaged{}", detail.unwrap_or_default());
    let mut found = Finding::new(FindingKind::DamagedStore, vec![name], problem);
    let log = group.history().log();
    if log.fixed_voters().is_some() && log.voters() == [peer] && !log.spares().is_empty() {
        found.remedy = "that member is the only voter: run `folkmoot step-down NAME` with the name of a ready spare, \
                        then restart the damaged member cleanly, which passes its vote on to a spare; if no quorum \
                        follows, run `folkmoot takeover` with the damaged member's name";
    } else if log.voters().len() < 3 {
        found.remedy = "if `folkmoot doctor` on that host names the table of facts, restart the member; otherwise a \
                        restart may lose its history, so first read out the data that you need, then restore a backup \
                        or join another member with an empty data directory";
    }
    found
}

/// Reports that this member is still fetching older messages. That keeps an operator from retiring a host whose
/// messages it has not copied yet.
pub(crate) fn diagnose_backfill(me: &Name, holders: Vec<Name>) -> Option<Finding> {
    if holders.is_empty() {
        return None;
    }
    let problem = format!("{me} is still fetching older messages from {}", list(&holders));
    Some(Finding::new(FindingKind::HistoryGap, [vec![me.clone()], holders].concat(), problem))
}

/// Reports the writes that this member has kept out of the history, because they would overwrite newer ones after a
/// takeover.
pub(crate) fn diagnose_withheld(group: &Group) -> Option<Finding> {
    let withheld = Some(group.history().withholding().count()).filter(|count| *count > 0)?;
    let name = group.name().clone();
    let problem = format!(
        "{name} has withheld writes (at least {withheld}) from the group, because they belong to a history that a \
         takeover gave up"
    );
    Some(Finding::new(FindingKind::WithheldWrites, vec![name], problem))
}

/// Reports what only this member's audit knows.
pub(crate) fn diagnose_own(group: &Group, report: AuditReport) -> Vec<Finding> {
    let name = group.name();
    let finding = |kind, problem| Finding::new(kind, vec![name.clone()], problem);
    let mut findings = Vec::new();
    if let Some(obstacle) = report.obstacle {
        let problem = format!("the data directory of {name} cannot be checked ({obstacle})");
        findings.push(Finding { remedy: "check its disk", ..finding(FindingKind::DamagedStore, problem) });
    }
    for file in report.repaired {
        let problem = format!("the file `{file}` of {name} was damaged or gone, and has been written again");
        findings.push(Finding { remedy: "check its disk", ..finding(FindingKind::DamagedStore, problem) });
    }
    for folder in report.lost_facts {
        let problem = format!(
            "{name} has given up its guests, accounts, hooks, rooms, takedowns and topics, because their records were \
             damaged; the damaged copy is in {}",
            folder.display()
        );
        findings.push(finding(FindingKind::LostFacts, problem));
    }
    for folder in report.quarantined {
        let problem = format!("{name} has replaced a damaged store, which is in {}", folder.display());
        // With fixed voters such a member founds no group, so its history has come from another.
        if group.history().log().voters().len() > 1 || group.initial_config().is_some() {
            findings.push(finding(FindingKind::Quarantined, problem));
        } else {
            let remedy = "that folder may be the only copy of the history, so keep it in a safe place elsewhere, and \
                          then restore a backup";
            findings.push(Finding { remedy, ..finding(FindingKind::DamagedStore, problem) });
        }
    }
    findings
}

/// Reports that no audit has ended in this run.
pub(crate) fn diagnose_pending(group: &Group, report: &AuditReport) -> Option<Finding> {
    let name = group.name();
    let problem = format!("the data directory of {name} is still being checked");
    let is_pending = report.passed_at.is_none() && report.obstacle.is_none();
    is_pending.then(|| Finding::new(FindingKind::AuditPending, vec![name.clone()], problem))
}

/// Describes the pairs of members whose histories differ as two sides. It blames neither, because the smaller one may
/// be right.
fn divergence(pairs: impl Iterator<Item = [Name; 2]>) -> Option<Finding> {
    let mut others = BTreeMap::<Name, BTreeSet<Name>>::new();
    for [one, other] in pairs {
        others.entry(one.clone()).or_default().insert(other.clone());
        others.entry(other).or_default().insert(one);
    }
    let (first, opponents) = others.iter().max_by_key(|(_, opponents)| opponents.len())?;
    let (side, rest): (Vec<_>, Vec<_>) =
        others.keys().cloned().partition(|name| name == first || !opponents.contains(name));
    let rest_text = if rest.is_empty() { "another voter".into() } else { list(&rest) };
    let problem = format!("the confirmed history of {} has diverged from that of {rest_text}", list(&side));
    Some(Finding::new(FindingKind::HistoryDiverged, [side, rest].concat(), problem))
}
