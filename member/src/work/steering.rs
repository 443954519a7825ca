//! Moves the lead to a member that can do the work, and says why one of higher rank waits.

use std::time::Instant;

use group::delay::Delay;
use group::fitness::Fitness;
use group::service::{Machine, StepDownError, Willingness};
use group::{Group, Listed, Name, Now};
use overlay::PeerId;
use tracing::{info, warn};

use super::candidacy::{Candidacy, LACKS_LOCKS, Message, Tier, may_lead};
use super::succession::{self, Candidate, Move};
use super::{Work, own};
use crate::envelope::{self, TAG_WORK};
use crate::guards::Guards;
use crate::output::Outbox;

/// Why an observer is no heir.
const OBSERVES: &str = "it is only an observer";

/// Why a member does not displace a leader that has joined later.
const LEADER_WORKS: &str = "the work is running at the leader, and only a higher --priority would move it";

impl Work {
    /// Begins to move the lead to the member called `heir`, or from this leader to the best other one.
    pub(crate) fn step_down(
        &mut self,
        heir: Option<&str>,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<(), StepDownError> {
        let leader = group.leader().filter(|leader| !group.is_older(leader.id)).map(|leader| leader.id);
        let Some(leader) = leader.filter(|_| group.charter().is_some()) else { return group.step_down(heir, now) };
        let Some(name) = heir else { return self.step_aside(group, now) };
        let is_present = |peer| peer == group.me().id || self.peers.contacts().contains(&peer);
        let heir = group.roster().find(|it| it.name.key() == Name::key_of(name) && is_present(it.rank.peer));
        let Some((id, heir)) = heir.map(|heir| (heir.rank.peer, heir.name.clone())) else {
            return Err(StepDownError::Unknown(name.into()));
        };
        let has_job = |peer| self.candidacy_of(peer, group).is_some_and(|it| it.program.is_some());
        match self.candidacy_of(id, group).map(|it| (it.tier, it.reason.clone())) {
            _ if group.is_observer(id) => return Err(StepDownError::Barred(heir, OBSERVES.into())),
            Some(_) if !may_lead(self.machine_of(id, group), group) => {
                return Err(StepDownError::Barred(heir, LACKS_LOCKS.into()));
            }
            // A program may be about to ask for a guard, but a job would only stop and come back.
            Some((Tier::Idle | Tier::Checked, _)) if has_job(leader) => {
                return Err(StepDownError::Barred(heir, "it has no job".into()));
            }
            Some((Tier::Barred, reason)) => return Err(StepDownError::Barred(heir, reason.unwrap_or_default())),
            Some((Tier::Resting | Tier::Due, _)) if id == leader && id == group.me().id => self.own.end_rest(),
            Some((tier, _)) if id == leader && !matches!(tier, Tier::Resting | Tier::Due) => {
                return Err(StepDownError::Oneself(heir));
            }
            _ if leader == group.me().id => return group.step_down(Some(name), now),
            _ => envelope::send(vec![leader], TAG_WORK, &Message::StepDown(heir), outbox),
        }
        Ok(())
    }

    /// Returns the longest of all the delays for a member that this one knows of.
    pub(crate) fn delay_of(&self, peer: PeerId, group: &Group, now: Instant) -> Option<Delay> {
        let is_steered = peer == group.me().id && group.charter().is_some();
        let Some(own) = self.candidacy_of(peer, group).filter(|_| is_steered) else { return group.delay_of(peer, now) };
        let reason = own.reason.clone().unwrap_or_default();
        let standing = match own.tier {
            _ if !may_lead(own.machine, group) => Delay::as_long_as(true, LACKS_LOCKS),
            Tier::Barred | Tier::Unfit => Delay::as_long_as(true, reason),
            Tier::Resting | Tier::Due => {
                Delay::until(own.record.waits(self.own.setback_at()).rest, format!("it rests, because {reason}"), now)
            }
            Tier::Idle | Tier::Checked => {
                let is_outdone = |other: &Candidate| other.tier != Tier::Idle && other.tier != own.tier;
                Delay::as_long_as(self.others(group, now).iter().any(is_outdone), "it has no work, and others do")
            }
            Tier::Ready => Delay::as_long_as(self.leaves_work_to_leader(group, now), LEADER_WORKS),
        };
        let superseded =
            Delay::as_long_as(group.history().log().is_superseded(), "a takeover has given up its history");
        // Without a quorum, a member cannot know whether its keys are current.
        let why_loading = if group.has_quorum() { "it is loading its keys and locks" } else { "there is no quorum" };
        let loading = Delay::as_long_as(self.is_loading, why_loading);
        Delay::longest([superseded, standing, loading, self.penalty(group, now), group.delay_of(peer, now)])
    }

    /// Returns true if this has given the group something to do, or has changed the candidacy.
    pub(super) fn steer(
        &mut self,
        candidacy: &Candidacy,
        guards: &Guards,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        if let Some(heir) = self.wished_heir.take().filter(|_| group.believes_to_lead()) {
            // The member that asked has checked the same, and reports if nothing comes of it.
            let _ = self.step_down(Some(heir.as_str()), group, outbox, now);
            return true;
        }
        let is_stateless = candidacy.machine.is_none() && self.machines().any(|machine| machine == Machine::Program);
        if is_stateless && group.expect_state(now) {
            return true;
        }
        let Some(rank) = group.rank() else { return false };
        self.follow_older_leader(group);
        let me = Candidate::idle(rank, group, now.instant).with(candidacy, self.own.setback_at(), group);
        let others = self.others(group, now.instant);
        // A person who names a member has probably repaired it.
        self.own.has_standby = !group.is_appointed() && others.iter().any(|other| other.tier == Tier::Ready);
        let may_move = self.may_move(group, now.instant);
        match succession::lead(&me, &others) {
            Move::TakeTurn if may_move => {
                self.own.end_rest();
                return true;
            }
            Move::HandOver(_)
                if me.may_lead
                    && matches!(me.tier, Tier::Idle | Tier::Checked)
                    && self.own.is_new_leader(now.instant) => {}
            Move::HandOver(heir) if may_move => {
                info!(heir = %group.name_of(heir), reason = candidacy.reason, "another member can do the work, so this one hands over");
                if matches!(me.tier, Tier::Idle | Tier::Checked) {
                    self.own.lapse(now.instant);
                }
                self.hand_over(heir, group, now);
                return true;
            }
            _ => {}
        }
        let leader = group.leader().map(|leader| leader.id);
        let is_held_back = self.penalty(group, now.instant).is_some();
        let willingness = succession::willingness(&me, is_held_back, leader, &others);
        let willingness = if self.is_loading { willingness.min(Willingness::FillsVacancy) } else { willingness };
        let may_work = match me.tier {
            Tier::Barred | Tier::Resting | Tier::Due => false,
            // Work that runs already goes on until the handover.
            Tier::Unfit => guards.is_held(),
            Tier::Idle | Tier::Checked | Tier::Ready => true,
        };
        group.steer(willingness, may_work, now)
    }

    /// Without fixed voters the lead ignores the work, but a slow member still makes way for a better one.
    pub(super) fn steer_by_fitness(&mut self, group: &mut Group, now: Now) -> bool {
        let Some(rank) = group.rank().filter(|rank| group.fitness_of(rank.peer) == Fitness::Slow) else {
            return group.steer(Willingness::Preempts, true, now);
        };
        let me = Candidate::idle(rank, group, now.instant);
        let partners = group.partners();
        let ranks = group.roster().map(|member| member.rank).filter(|rank| partners.contains(&rank.peer));
        let others: Vec<_> = ranks.map(|rank| Candidate::idle(rank, group, now.instant)).collect();
        if self.may_move(group, now.instant)
            && let Move::HandOver(heir) = succession::lead(&me, &others)
        {
            self.hand_over(heir, group, now);
            return true;
        }
        group.steer(succession::willingness(&me, false, group.leader().map(|it| it.id), &others), true, now)
    }

    /// Keeps the lead and the lease away from an observer. Returns true if this has given the group something to do.
    ///
    /// It announces no candidacy, or version 0.1.2 would report it as a spare that lacks `--locks`.
    pub(super) fn observe(&mut self, group: &mut Group, now: Now) -> bool {
        self.peers.expire(&group.history().log().voters(), now.instant);
        // It comes to lead when it is alone, or when everybody has passed.
        if self.may_move(group, now.instant)
            && let Some(heir) = succession::best_heir(&self.others(group, now.instant))
        {
            self.hand_over(heir.rank.peer, group, now);
            return true;
        }
        group.steer(Willingness::Passes, false, now)
    }

    fn may_move(&self, group: &Group, now: Instant) -> bool {
        group.believes_to_lead() && !group.is_releasing() && self.retry_at <= Some(now)
    }

    fn hand_over(&mut self, heir: PeerId, group: &mut Group, now: Now) {
        self.retry_at = Some(now.instant + group.patience().min(own::GRACE));
        if group.should_yield_to(heir, now.instant) {
            warn!("this member's disk or link stays slow, so it hands the lead to {}", group.name_of(heir));
        }
        group.hand_over(heir, now);
    }

    /// Steps down without a named heir. A job is not stopped for a successor that could only hand it back.
    fn step_aside(&mut self, group: &mut Group, now: Now) -> Result<(), StepDownError> {
        let others = self.others(group, now.instant);
        let Some(heir) = succession::best_heir(&others).filter(|_| group.believes_to_lead()) else {
            return match self.peers.contacts().iter().find(|peer| group.believes_to_lead() && group.is_observer(**peer))
            {
                Some(observer) => Err(StepDownError::Barred(group.name_of(*observer), OBSERVES.into())),
                None => group.step_down(None, now),
            };
        };
        let has_job = self.announced.as_ref().is_some_and(|(own, _)| own.program.is_some());
        match self.peers.get(heir.rank.peer).map(|heard| &heard.candidacy) {
            Some(Candidacy { name, machine, .. }) if !may_lead(*machine, group) => {
                Err(StepDownError::Barred(name.clone(), LACKS_LOCKS.into()))
            }
            Some(Candidacy { name, tier: Tier::Barred | Tier::Resting | Tier::Due, reason, .. }) => {
                Err(StepDownError::Barred(name.clone(), reason.clone().unwrap_or_default()))
            }
            Some(Candidacy { name, tier: Tier::Idle | Tier::Checked, .. })
                if has_job && others.iter().all(|other| other.tier != Tier::Unfit) =>
            {
                Err(StepDownError::Barred(name.clone(), "it has no job, and no other member can run it".into()))
            }
            _ => {
                group.step_aside(heir.rank.peer, now);
                Ok(())
            }
        }
    }

    /// Returns true if this member leaves the lead where it is, only because the work is running there.
    fn leaves_work_to_leader(&self, group: &Group, now: Instant) -> bool {
        let Some((rank, leader)) = group.rank().zip(group.leader()) else { return false };
        let others = self.others(group, now);
        others.iter().any(|other| other.rank.peer == leader.id && other.keeps_work_from(rank))
    }

    /// Returns why this member should displace no leader, even if it could work.
    fn penalty(&self, group: &Group, now: Instant) -> Option<Delay> {
        let is_pinned = group.leader().is_some_and(|leader| self.watch.strain.pins(leader.id, now));
        let pinned = Delay::as_long_as(is_pinned, "the work may slow down any host, so it stays where it is");
        Delay::longest([self.own.penalty(now), pinned])
    }

    /// A member of version 0.1.1 announces nothing. It counts as ready until it gives up the lead, unless it had to.
    fn follow_older_leader(&mut self, group: &Group) {
        let Some(leader) = group.leader().map(|leader| leader.id).filter(|id| Some(*id) != self.last_leader) else {
            return;
        };
        self.peers.note_stepped_down(leader, false);
        if let Some(former) = self.last_leader.replace(leader).filter(|former| group.is_older(*former)) {
            let rank = |peer| group.roster().map(|member| member.rank).find(|rank| rank.peer == peer);
            let can_work = self.candidacy_of(leader, group).is_none_or(|it| it.tier == Tier::Ready);
            self.peers.note_stepped_down(former, !can_work || rank(leader) < rank(former));
        }
    }

    fn others(&self, group: &Group, now: Instant) -> Vec<Candidate> {
        let other = |Listed { rank, .. }: Listed<'_>| {
            let idle = Candidate::idle(rank, group, now);
            let mut other = match self.peers.get(rank.peer) {
                Some(heard) => idle.with(&heard.candidacy, heard.setback_at, group),
                None => {
                    let is_ready = group.is_older(rank.peer) && !self.peers.has_stepped_down(rank.peer);
                    let tier = if is_ready { Tier::Ready } else { Tier::Idle };
                    Candidate { tier, may_lead: idle.may_lead && may_lead(None, group), ..idle }
                }
            };
            other.is_faster &= !self.watch.strain.excuses(group.me().id);
            other.suspect_since = other.suspect_since.or(group.is_crash_looping(rank.peer, now).then_some(now));
            other
        };
        group.roster().filter(|member| self.is_candidate(member.rank.peer, group)).map(other).collect()
    }

    /// Returns true if another member could take the lead.
    fn is_candidate(&self, peer: PeerId, group: &Group) -> bool {
        if !self.peers.contacts().contains(&peer) || group.is_observer(peer) {
            return false;
        }
        // A member that has restarted cannot lead before it is admitted, and a leader that hands over admits nobody.
        if !group.peer_view().is_admitted(peer) {
            return false;
        }
        // A member of another history would hand the lead straight back, so the merge has to finish first.
        !group.history().log().is_elsewhere(peer)
    }
}
