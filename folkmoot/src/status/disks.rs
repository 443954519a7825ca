//! Names the disks that take no writes, wherever they are the cause of another trouble (pure).
//!
//! A voter whose disk is full counts as missing. The usual advice for a missing voter is to start it, to replace it or
//! to take over from it. All three are wrong here: the member runs, and holds the latest changes only in memory.

use group::{Group, Name};
use overlay::PeerId;

use super::finding::{Finding, FindingKind, list};
use super::outage::sorted_names;

const MAKE_ROOM: &str = "free some space on each such disk or repair it, and do not restart its member, which holds \
    the latest changes only in memory; if a disk is beyond repair, start a member with an empty data directory on \
    another host, which stores them";

/// Makes the findings about missing voters and slow disks say which disks have failed.
pub(crate) fn blame_failed(findings: &mut [Finding], group: &Group) {
    let failed_voters = sorted_names(&group.history().log().failed_voters(), group);
    let failed = sorted_names(&failed_members(group), group);
    let mut absent = group.missing_voters();
    absent.retain(|voter| !failed_voters.contains(voter));
    for found in findings {
        match found.kind {
            FindingKind::NoQuorum if !failed_voters.is_empty() => {
                found.problem = format!("{}, and there is no quorum", describe(&failed_voters));
                if !absent.is_empty() {
                    found.problem += &format!(", which also lacks {}", list(&absent));
                }
                found.remedy = MAKE_ROOM;
            }
            FindingKind::QuorumAtRisk if !failed_voters.is_empty() => {
                found.problem += &format!("; {}", describe(&failed_voters));
                if absent.is_empty() {
                    found.remedy = MAKE_ROOM;
                }
            }
            FindingKind::SlowDisk if found.members.iter().all(|name| failed.contains(name)) => {
                found.problem = describe(&found.members);
                // Only the member itself knows what its disk has answered.
                if let Some(trouble) = group.disk_trouble()
                    && found.members.contains(group.name())
                {
                    found.problem += &format!(" ({trouble})");
                }
                found.remedy = MAKE_ROOM;
            }
            _ => {}
        }
    }
}

/// Returns the failed disks and their remedy, for an error that comes from the lack of a quorum.
pub(crate) fn explain_lost_quorum(group: &Group) -> Option<String> {
    let mut failed = failed_members(group);
    // An observer's disk serves neither a quorum nor a takeover.
    failed.retain(|member| !group.is_observer(*member));
    if group.has_quorum() || failed.is_empty() {
        return None;
    }
    let disks = describe(&sorted_names(&failed, group));
    Some(format!("{disks}: free some space there or repair the fault, without restarting any member"))
}

/// Returns the members in reach, this one included, whose disks take no writes.
fn failed_members(group: &Group) -> Vec<PeerId> {
    let members = group.roster().map(|member| member.rank.peer);
    members.filter(|member| group.history().log().has_failed_disk(*member)).collect()
}

fn describe(members: &[Name]) -> String {
    match members {
        [member] => format!("the disk of {member} is full or has failed"),
        _ => format!("the disks of {} are full or have failed", list(members)),
    }
}
