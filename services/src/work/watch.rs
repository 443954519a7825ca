//! Follows whether the group's work runs, and if not, since when and why.
//!
//! Only the leader runs the group's job. If that fails on hosts a and b, the group still has a leader and looks
//! healthy, although nothing runs. So every member, even host c without a job, watches the leader's candidacy, which is
//! what a member announces about its work. After [`STALL_AFTER`], Ana's `status` at c says that the work has stalled,
//! with a reason such as "a is resting: its job ended with 1; b had work and is absent".
//!
//! A member reports only what it knows, so there are two degrees of trouble:
//!
//! - Work is *doubted* while it is expected but not known to run well. A job that is still starting is only doubted,
//!   and so is one under a leader that has announced nothing yet. If that lasts, the work is called
//!   *unproved*.
//! - Doubted work is also *down* if nothing suggests that it runs. If that lasts, the work has *stalled*.

use std::time::Instant;

use group::{Group, Name};

use super::candidacy::{Activity, Candidacy, Tier};
use super::status::{MemberWork, STALL_AFTER, WorkStatus};
use super::strain::Strain;

/// The most members whose reasons an explanation lists, so that it stays short in a large group.
const MAX_REASONS: usize = 7;

#[derive(Clone, Debug, Default)]
pub(super) struct Watch {
    /// The time since which expected work has not run.
    down_since: Option<Instant>,
    /// The time since which expected work has not been known to run well.
    doubted_since: Option<Instant>,
    /// Whether the work itself slows down its hosts.
    pub(super) strain: Strain,
}

impl Watch {
    /// Takes the leader's candidacy, and whether work is expected because some member has or had any.
    pub(super) fn review(&mut self, leader: Option<&Candidacy>, is_expected: bool, group: &Group, now: Instant) {
        let leader_id = group.leader().map(|leader| leader.id);
        let has_begun_work = leader.is_some_and(|leader| leader.activity != Activity::None);
        if has_begun_work && let Some(host) = leader_id {
            self.strain.review(host, group, now);
        }

        // A process that the group has not admitted, or that has left it, does not judge the group's work.
        let is_doubted = is_expected && group.is_member() && !leader.is_some_and(Candidacy::is_running);
        // A first attempt counts as working at once. After a failure it must prove itself, or a crash loop would hide
        // the stall.
        let is_starting = leader.is_some_and(|leader| leader.working_since().is_some());
        let is_down = is_doubted && !is_starting;
        self.doubted_since = if is_doubted { self.doubted_since.or(Some(now)) } else { None };
        self.down_since = if is_down { self.down_since.or(Some(now)) } else { None };
    }

    /// Returns the report, given the candidacies of the members in reach and the names of the absent ones that had
    /// work.
    pub(super) fn status<'a>(
        &self,
        candidacies: impl Iterator<Item = &'a Candidacy>,
        absent: impl Iterator<Item = &'a Name>,
        leader: Option<&Candidacy>,
        group: &Group,
        now: Instant,
    ) -> WorkStatus {
        let mut members: Vec<_> = candidacies.map(MemberWork::from).collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        let worker = leader.filter(|leader| leader.working_since().is_some());
        let down_for = self.down_since.map(|since| now.saturating_duration_since(since));
        let doubted_for = self.doubted_since.map(|since| now.saturating_duration_since(since));
        WorkStatus {
            expected: worker.is_some() || doubted_for.is_some(),
            at: worker.map(|worker| worker.name.clone()),
            since: worker.and_then(Candidacy::working_since),
            stalled: down_for.is_some_and(|time| time >= STALL_AFTER),
            down_s: down_for.unwrap_or_default().as_secs(),
            why: if doubted_for.is_some() { Some(explain(&members, absent, leader, group)) } else { None },
            unproved: down_for.is_none() && doubted_for.is_some_and(|time| time >= STALL_AFTER),
            members,
        }
    }
}

/// Says why the work is not known to run: first what the leader does, and then what ails the members.
fn explain<'a>(
    members: &[MemberWork],
    absent: impl Iterator<Item = &'a Name>,
    leaders_candidacy: Option<&Candidacy>,
    group: &Group,
) -> String {
    // Without a quorum nobody gets the lease, so the members' own troubles are beside the point.
    if !group.has_quorum() {
        let has_failed_disks = !group.history().log().failed_voters().is_empty();
        let disks = if has_failed_disks { ", and a voter's disk is full or has failed" } else { "" };
        return format!("there is no quorum{disks}");
    }
    let Some(leader) = group.leader() else { return "there is no leader".into() };
    let leaders_state = match leaders_candidacy {
        None => Some("leads, and has not reported its work"),
        Some(Candidacy { is_releasing: true, .. }) => Some("is handing the lead over"),
        // A leader that gives a reason is listed among the troubled members below.
        Some(Candidacy { reason: Some(_), .. }) => None,
        Some(Candidacy { activity: Activity::Starting(_), .. }) => Some("has just started again"),
        Some(Candidacy { tier: Tier::Ready, .. }) => Some("leads, and waits for the lease or between two runs"),
        Some(_) => Some("leads and has no work"),
    };
    let of_leader = leaders_state.map(|state| format!("{} {state}", leader.name));
    let troubled = members.iter().filter(|member| member.reason.is_some()).map(MemberWork::to_string);
    let absent = absent.map(|name| format!("{name} had work and is absent"));
    of_leader.into_iter().chain(troubled).chain(absent).take(MAX_REASONS).collect::<Vec<_>>().join("; ")
}
