//! The findings of `folkmoot doctor` about a group's voters, whose majority confirms each entry (pure).
//!
//! A group keeps working while its reserve is gone. If c of the voters a, b and c is dead, the plain diagnosis says
//! only that the quorum depends on a and on b. [`blame_missing`] adds that c is what needs repair. The other functions
//! each look for one state that should not last, such as a change of the voters that lacks spares.

use std::time::Instant;

use group::Group;
use group::service::{Level, Unready};

use super::finding::{Finding, FindingKind, list};
use super::outage;

/// Adds the missing voters to each finding of a quorum at risk, since they are what needs repair.
pub(crate) fn blame_missing(findings: &mut [Finding], group: &Group) {
    let missing = group.missing_voters();
    for found in findings.iter_mut().filter(|found| found.kind == FindingKind::QuorumAtRisk && !missing.is_empty()) {
        found.problem += &format!(", because it already lacks {}", list(&missing));
        // After a takeover, the missing voter may be one that was given up and must not come back as it was.
        if group.initial_config().is_some() {
            found.problem += &outage::removed_voters(group);
            found.remedy = "start a member with an empty data directory and the same options, which replaces the \
                            missing voter; if that voter is only down, and no takeover has given it up, start that \
                            voter instead";
        }
        if missing.iter().any(|name| found.members.contains(name)) {
            found.problem +=
                " (a former member remains a voter until a spare replaces it, even if a new member has its name)";
        }
    }
}

/// Reports that this member is not ready because it lags.
pub(crate) fn diagnose_lag(group: &Group, now: Instant) -> Option<Finding> {
    let kind = FindingKind::CatchingUp;
    let name = group.name();
    let problem = match group.readiness(now) {
        Err(Unready::Behind) if group.is_behind(now) => format!("{name} is catching up with the log"),
        Err(Unready::Blocked) => format!("{name} cannot apply the log, because its state machine is blocked"),
        Err(Unready::Restoring) => format!("{name} cannot vote until it has fetched the state from another member"),
        _ => return None,
    };
    Some(Finding { kind, members: vec![name.clone()], problem, remedy: kind.remedy() })
}

/// Reports a change of the number of voters that cannot finish, or a `--voters` that a finished one has outdated.
pub(crate) fn diagnose(group: &Group, now: Instant) -> Option<Finding> {
    // A member that is catching up passes through earlier numbers.
    group.readiness(now).ok()?;
    let (goal, is_reached) = group.voter_goal()?;
    let (kind, members, problem) = if is_reached {
        let name = group.name();
        let own = group.configured_voters().filter(|own| *own != goal)?;
        let problem = format!("{name} runs with an outdated --voters {own}, since the group has changed to {goal}");
        (FindingKind::OutdatedVoters, vec![name.clone()], problem)
    } else {
        let lacking = Some(group.spares_lacking(goal)).filter(|lacking| *lacking > 0)?;
        (
            FindingKind::ResizeStalled,
            Vec::new(),
            format!(
                "the change to {goal} voters waits for spares (members with a data directory that do not vote yet), \
                 and lacks {lacking}"
            ),
        )
    };
    Some(Finding { kind, members, problem, remedy: kind.remedy() })
}

/// Reports that the group could rise to the latest level, which only an operator may decide.
pub(crate) fn diagnose_level(group: &Group, now: Instant) -> Option<Finding> {
    if !group.can_upgrade(now) {
        return None;
    }
    let problem = format!(
        "all members in reach understand level {}, but the group is at level {}, where it forgets once-keys after 30 days",
        Level::LATEST,
        group.level()
    );
    Some(Finding::new(FindingKind::OutdatedLevel, Vec::new(), problem))
}

/// Reports that this member has become an observer too late, because it is a voter already.
pub(crate) fn diagnose_seated_observer(group: &Group) -> Option<Finding> {
    if !group.voter_view().is_seated_observer() {
        return None;
    }
    let name = group.name().clone();
    let problem = format!("{name} runs as an observer, but is still a voter, so the quorum depends on it");
    Some(Finding::new(FindingKind::SeatedObserver, vec![name], problem))
}

/// Reports that this member would ignore the spares of a sole voter if it lost its disk. `has_seed` is true if its
/// `--leader` may lead to another member, through which it would find its group again.
pub(crate) fn diagnose_lone_founder(group: &Group, has_seed: bool) -> Option<Finding> {
    let log = group.history().log();
    let me = group.me().id;
    let may_found = group.initial_config()?.founders().contains(&me) || log.voters().contains(&me);
    let has_spare = group.voters() == 1 && group.level() >= Level::TWO && !log.spares().is_empty();
    if has_seed || !may_found || !has_spare {
        return None;
    }
    let name = group.name().clone();
    let problem = format!("{name} would found an empty group if it lost its disk, because it lists no other member");
    let remedy = "list the voter and its spares in --leader on that host";
    Some(Finding { kind: FindingKind::OutdatedVoters, members: vec![name], problem, remedy })
}
