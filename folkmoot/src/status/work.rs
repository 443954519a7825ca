//! The findings of `folkmoot doctor` about the work that only a group's leader should do (pure).
//!
//! A group can have a leader and a quorum while its job runs nowhere, as when every host fails its check. Even one such
//! host leaves the job with a standby fewer. The member judges the state of the work, and this module turns that into
//! findings.

use std::collections::BTreeMap;

use services::work::{MemberWork, STALL_AFTER, WorkState, WorkStatus};

use super::finding::{Finding, FindingKind, list};

/// Returns the findings about the work.
pub(crate) fn diagnose(work: &WorkStatus) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(why) = &work.why {
        if work.stalled {
            let troubled = work.members.iter().filter(|member| member.reason.is_some());
            let names = troubled.map(|member| member.name.clone()).collect();
            let problem = format!("no job or other work has run for over {} s: {why}", STALL_AFTER.as_secs());
            findings.push(Finding::new(FindingKind::WorkStalled, names, problem));
        }
        if work.unproved {
            let problem = format!("the job is not known to work: {why}");
            findings.push(Finding::new(FindingKind::WorkUnproved, Vec::from_iter(work.at.clone()), problem));
        }
    }
    for member in &work.members {
        if member.is_faulty {
            let kind = if member.state == WorkState::Barred { FindingKind::Barred } else { FindingKind::Resting };
            findings.push(Finding::new(kind, vec![member.name.clone()], member.to_string()));
        }
    }
    findings.extend(mixed_commands(&work.members));
    findings
}

/// Reports that the members have different jobs, so that a failover would run another one.
fn mixed_commands(members: &[MemberWork]) -> Option<Finding> {
    let mut by_program = BTreeMap::<_, Vec<_>>::new();
    for (program, member) in members.iter().filter_map(|member| Some((member.program.as_ref()?, member))) {
        by_program.entry(program).or_default().push(member.name.clone());
    }
    let each: Vec<_> = by_program.iter().map(|(program, names)| format!("{program} ({})", list(names))).collect();
    let problem = format!("the members have different commands, and only the leader's runs: {}", each.join("; "));
    (each.len() > 1)
        .then(|| Finding::new(FindingKind::MixedCommands, by_program.into_values().flatten().collect(), problem))
}
