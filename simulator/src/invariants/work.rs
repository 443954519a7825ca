//! What a group with fixed voters promises about its work. These hold once faults have ended, so a plan asks for them.

use std::time::Duration;

use election::Rank;
use history::Log;
use overlay::PeerId;
use services::work::WorkStatus;

use super::Verdict;
use crate::workload::{Health, Workload};

/// What a plan knows about the work.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Truth {
    /// It has been running well on the member with this name for some seconds.
    At(String),
    /// It has run nowhere for 15 s.
    Stalled,
}

/// A running member.
#[derive(Clone, Copy, Debug)]
pub struct Host {
    /// Its rank.
    pub rank: Rank<PeerId>,
    /// What its host has installed.
    pub workload: Workload,
}

/// Running work: with a quorum and a member whose work would succeed, work runs within 45 s of the last fault, plus the
/// `failover` (the timeout, and the predecessor's lease and stopping time) and each broken candidate's time to a verdict.
pub fn time_to_work(workloads: impl Iterator<Item = Workload>, failover: Duration) -> Duration {
    let to_verdict = |workload: Workload| match workload.health {
        Health::Well => Duration::ZERO,
        Health::Fails(after) => (after + Duration::from_secs(1)) * 3,
        Health::Hangs => Duration::from_secs(60 + 3 * 2),
    };
    Duration::from_secs(45) + failover + workloads.filter(Workload::would_start).map(to_verdict).sum::<Duration>()
}

/// Staying work: it stays where it is while that member is well, and no member that would start it has a higher priority.
///
/// # Errors
///
/// It has stopped or moved without such a member.
pub fn check_move(from: Option<Rank<PeerId>>, mut others: impl Iterator<Item = Host>) -> Verdict {
    let priority = from.map(|rank| rank.priority);
    if !others.any(|other| other.workload.would_start() && Some(other.rank.priority) > priority) {
        return Err(format!("staying work: it has left {from:?}, although nobody has a higher priority"));
    }
    Ok(())
}

/// Visible work: every member says where the work runs, or that it has stalled and why.
///
/// # Errors
///
/// It says something else.
pub fn check_report(status: &WorkStatus, truth: &Truth) -> Verdict {
    let is_true = match truth {
        Truth::At(name) => status.at.as_ref().is_some_and(|at| at.as_str() == name) && !status.stalled,
        Truth::Stalled => {
            status.at.is_none() && status.stalled && status.why.as_ref().is_some_and(|why| !why.is_empty())
        }
    };
    if is_true { Ok(()) } else { Err(format!("visible work: the truth is {truth:?}, and it reports {status:?}")) }
}

/// Safe rollout: a restarted voter, or its replacement, is ready only once it has a seat and all that was confirmed before.
///
/// # Errors
///
/// The quorum would not survive the next restart.
pub fn check_ready(log: &Log<PeerId>, confirmed_before: u64) -> Verdict {
    let is_seated = log.config().is_some_and(|(_, config)| config.voters.contains(&log.me()));
    if !is_seated || log.decided() < confirmed_before || !log.disk_state().has_history {
        let (decided, disk) = (log.decided(), log.disk_state());
        return Err(format!(
            "safe rollout: it is ready at #{decided} of #{confirmed_before}, seated: {is_seated}, {disk:?}"
        ));
    }
    Ok(())
}
