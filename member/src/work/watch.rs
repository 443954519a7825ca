//! Whether the group's work runs, since when it has not, and why.

use std::time::{Duration, Instant};

use group::{Group, Name};
use overlay::PeerId;

use super::candidacy::{Activity, Candidacy, Tier};
use super::status::{MemberWork, STALL_AFTER, WorkStatus};
use super::strain::Strain;

/// The time after which a leader of version 0.1.1 would have stepped down if its job kept failing.
const OLDER_PROBATION: Duration = Duration::from_secs(10);

/// The most members whose reasons an explanation lists.
const MAX_REASONS: usize = 7;

#[derive(Clone, Debug, Default)]
pub(super) struct Watch {
    /// The time since which expected work has not run.
    down_since: Option<Instant>,
    /// The time since which expected work has not been known to run well.
    doubted_since: Option<Instant>,
    /// The leader, and the time since which this member has known it.
    leader: Option<(PeerId, Instant)>,
    pub(super) strain: Strain,
}

impl Watch {
    /// Takes the leader's candidacy, and whether any member has or had work.
    pub(super) fn review(&mut self, leader: Option<&Candidacy>, is_expected: bool, group: &Group, now: Instant) {
        let id = group.leader().map(|leader| leader.id);
        self.leader = id.map(|id| self.leader.filter(|(known, _)| *known == id).unwrap_or((id, now)));
        self.strain.review(id.filter(|_| leader.is_some_and(|leader| leader.activity != Activity::None)), group, now);
        let is_older = |(id, since): (PeerId, Instant)| group.is_older(id) && since + OLDER_PROBATION <= now;
        let may_run = leader.is_some_and(|leader| leader.working_since().is_some())
            || self.leader.is_some_and(is_older) && group.has_quorum() && group.lease_has_stopping_time();
        let is_doubted = is_expected && group.is_member() && !leader.is_some_and(Candidacy::is_running);
        self.doubted_since = is_doubted.then(|| self.doubted_since.unwrap_or(now));
        self.down_since = (is_doubted && !may_run).then(|| self.down_since.unwrap_or(now));
    }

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
        let (at, since) = leader.and_then(|leader| Some((leader.name.clone(), leader.working_since()?))).unzip();
        let [down_for, doubted_for] =
            [self.down_since, self.doubted_since].map(|since| since.map(|since| now.saturating_duration_since(since)));
        WorkStatus {
            expected: at.is_some() || doubted_for.is_some(),
            at,
            since,
            stalled: down_for >= Some(STALL_AFTER),
            down_s: down_for.unwrap_or_default().as_secs(),
            why: doubted_for.map(|_| explain(&members, absent, leader, group)),
            unproved: down_for.is_none() && doubted_for >= Some(STALL_AFTER),
            members,
        }
    }
}

fn explain<'a>(
    members: &[MemberWork],
    absent: impl Iterator<Item = &'a Name>,
    candidacy: Option<&Candidacy>,
    group: &Group,
) -> String {
    let leader = match group.leader() {
        _ if !group.has_quorum() => return "there is no quorum".into(),
        None => return "there is no leader".into(),
        Some(leader) => leader,
    };
    let of_leader = match candidacy {
        None if group.is_older(leader.id) => Some("leads, and its version 0.1.1 does not report its work"),
        None => Some("leads, and has not reported its work"),
        Some(Candidacy { is_releasing: true, .. }) => Some("is handing the lead over"),
        Some(Candidacy { reason: Some(_), .. }) => None,
        Some(Candidacy { activity: Activity::Starting(_), .. }) => Some("has just started again"),
        Some(Candidacy { tier: Tier::Ready, .. }) => Some("leads, and waits for the lease or between two runs"),
        Some(_) => Some("leads and has no work"),
    };
    let of_leader = of_leader.map(|what| format!("{} {what}", leader.name));
    let troubled = members.iter().filter(|member| member.reason.is_some()).map(MemberWork::to_string);
    let absent = absent.map(|name| format!("{name} had work and is absent"));
    of_leader.into_iter().chain(troubled).chain(absent).take(MAX_REASONS).collect::<Vec<_>>().join("; ")
}
