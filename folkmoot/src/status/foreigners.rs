//! The findings of `folkmoot doctor` about members of other groups, above all those that a restore has left behind
//! (pure).
//!
//! A group that is restored from a backup counts as a new one, and refuses the members of the original. Otherwise a
//! drill could replace the real history. Suppose that host c was off during a restore, and comes back. It keeps
//! dialling its former peers, and to each side the other looks as if it were down.
//!
//! So both sides name the other group. Only a person knows whether the restore was meant, so the remedies give the
//! steps for either case.

use std::time::Instant;

use group::service::{ForeignGroup, Relation};
use group::{Group, Name};
use member::reports::HostFinding;

use super::cluster::{Elsewhere, LOCKED_OUT};
use super::finding::{Finding, FindingKind};

/// The remedy at a restored member that meets the original group.
const AT_ORIGINAL: &str = "if the restored group replaces the old one, stop all members of the old group, and start \
    them with empty data directories and this member in --leader; on a laptop, add --rejoin to `folkmoot open` and \
    paste a new invitation; if the old group should go on instead, stop this member, which can join it with an empty \
    data directory";

/// The remedy at a member of the original group that meets a restored one.
const AT_RESTORED: &str = "if the restore is a drill or a mistake, stop the restored members: a host needs no backup \
    to join this group, only an empty data directory; to give up everything since the backup instead, stop all members \
    of this group, and start them with empty data directories and a restored member in --leader";

const AT_LAPTOP: &str = "nothing needs doing on this laptop, but tell whoever runs the group";

/// The remedy at a laptop that has to follow its group to the restore.
const REJOIN: &str = "first get an invitation from a member of the restored group, and quit this member; your history \
    is set aside, not deleted";

/// The beginning of the remedy for a member that a restore has locked out.
const LET_IN: &str = "stop that member, move its data directory aside, and start it with a restored member in --leader; \
    on a laptop, add --rejoin to `folkmoot open` and paste a new invitation; if it is gone for good, run";

/// Adds a finding for each other group in reach. `name` is that of this member's group.
pub(crate) fn diagnose(group: &Group, name: &str, findings: &mut Vec<Finding>, now: Instant) {
    findings.extend(group.voter_view().foreign_groups(now).iter().map(|foreign| describe(foreign, group, name)));
    if findings.iter().any(|found| found.kind == FindingKind::LeftBehind) {
        // The work has most likely moved to the restored group.
        findings.retain(|found| found.kind != FindingKind::WorkStalled);
        for found in findings.iter_mut().filter(|found| found.kind == FindingKind::NoQuorum) {
            found.remedy = "join the restored group, or bring the missing voters back if the restore is only a drill";
        }
    }
}

/// Reports each member that a restore has locked out. Like a host that does not answer, such a member
/// fails only `doctor --cluster`.
pub(crate) fn diagnose_locked_out(group: &Group, now: Instant) -> Vec<Elsewhere> {
    let mut findings = Vec::new();
    for (id, member) in group.peer_view().locked_out(now) {
        let finding = HostFinding {
            kind: LOCKED_OUT.into(),
            problem: format!("the restore has locked out {member}"),
            // The name could mean a successor.
            remedy: format!("{LET_IN} `folkmoot remove {id}`"),
            advice: false,
        };
        findings.push(Elsewhere { host: member.name.parse().unwrap_or(Name::of_stranger(id)), finding });
    }
    findings
}

/// Reports each peer that is refused for its version. It would otherwise look as if it were down.
pub(crate) fn diagnose_outdated(group: &Group) -> impl Iterator<Item = Finding> {
    group.outdated_peers().map(|peer| Finding {
        kind: FindingKind::MixedVersions,
        members: peer.name.parse().into_iter().collect(),
        problem: format!("{peer} is running, but is refused because its version is too old"),
        remedy: "upgrade that member, and start it with the same data directory",
    })
}

/// Returns the finding about one other group. It is only advice, unless this member seems left behind, or both groups
/// may run the same jobs.
fn describe(foreign: &ForeignGroup, group: &Group, name: &str) -> Finding {
    let ForeignGroup { relation, members, may_have_quorum } = foreign;
    let is_laptop = group.voter_view().is_observing_laptop();
    let may_be_successor = *relation == Relation::Restored || is_laptop && *relation == Relation::OtherRestore;
    let listed: Vec<_> = members.iter().map(ToString::to_string).collect();
    let mut problem = format!("members of {relation} are kept out ({})", listed.join(", "));
    let kind = if may_be_successor && !group.voter_view().reaches_one() {
        problem += ", and none of this member's own voters answers";
        FindingKind::LeftBehind
    } else if *may_have_quorum && !is_laptop {
        problem += ", and may have a quorum of their own, so jobs can run twice";
        FindingKind::SecondGroup
    } else {
        FindingKind::ForeignMembers
    };
    // Among laptops, one that the restore has left behind often has a vote, so its kind does not show that.
    let may_have_to_rejoin = is_laptop && kind == FindingKind::LeftBehind
        || group.voter_view().is_among_laptops() && *relation == Relation::Restored;
    let remedy = match relation {
        _ if may_have_to_rejoin => {
            problem += &format!("; unless that is a drill, join it with `folkmoot open {name} --rejoin`");
            REJOIN
        }
        _ if is_laptop => AT_LAPTOP,
        Relation::Original => AT_ORIGINAL,
        Relation::Restored => AT_RESTORED,
        Relation::OtherRestore | Relation::Unrelated => kind.remedy(),
    };
    let members = members.iter().filter_map(|member| member.name.parse().ok()).collect();
    Finding { kind, members, problem, remedy }
}
