//! Moves the lead to a member that can do the work, and says why one of higher rank waits.
//!
//! Only the leader may work, for example by running a job. Each member announces in its candidacy how fit it is for
//! that, as a [`Tier`]. The rules that compare members are in [`succession`]. This file gathers their inputs, and
//! passes their results on to the group: whether to hand the lead to an heir, how much this member wants the lead (its
//! [`Willingness`]), and whether it may hold the lease, without which no work starts.
//!
//! Suppose that host a leads, and its job fails three times. It then rests, so [`Work::steer`] hands over to b, and
//! keeps a from asking for the lead again, although it ranks higher. If Ana asks why a does not lead,
//! [`Work::delay_of`] answers "it rests, because its job ended with 1".
//!
//! That holds in a group with fixed voters, which is one that has an initial configuration. Other groups steer by speed
//! alone. An observer, such as a laptop that only keeps a copy of the log, avoids the lead altogether.

use std::time::Instant;

use group::delay::Delay;
use group::fitness::Fitness;
use group::service::{Machine, Willingness};
use group::{Group, Listed, Now};
use overlay::PeerId;
use tracing::{info, warn};

use super::candidacy::{Candidacy, LACKS_LOCKS, Tier, may_lead};
use super::succession::{self, Candidate, Move};
use super::{Work, own};
use crate::guards::Guards;

const LOG_TARGET: &str = "member::work::steering";

/// The reason that is shown when a member does not displace a working leader that has joined later.
const LEADER_WORKS: &str = "the work is running at the leader, and only a higher --priority would move it";

impl Work {
    /// Steers the lead in a group with fixed voters. Returns true if this has given the group something to do, or has
    /// changed this member's candidacy.
    pub(super) fn steer(&mut self, candidacy: &Candidacy, guards: &Guards, group: &mut Group, now: Now) -> bool {
        // If others run a program's state machine and this member runs none, it must not become a voter, because a
        // majority of the voters must be able to rebuild the state.
        let is_stateless = candidacy.machine.is_none() && self.machines().any(|machine| machine == Machine::Program);
        let is_news = is_stateless && group.expect_state(now);
        if is_news {
            return true;
        }

        // A member has no rank until the group has admitted it.
        let Some(rank) = group.rank() else { return false };
        let me = Candidate::idle(rank, group, now.instant).with(candidacy, self.own.setback_at(), group);
        let others = self.rivals(&me, group, now.instant);
        // If another member is ready, a job that has failed before gets less time to start. A person who has named this
        // member has probably repaired it, so then it gets the full time.
        self.own.has_standby =
            !group.is_appointed() && self.peers.in_tier(Tier::Ready).any(|peer| self.is_candidate(peer, group));

        if self.may_move(group, now.instant) {
            let has_no_work = matches!(me.tier, Tier::Idle | Tier::Checked);
            // A new leader without work waits a moment, in case its program is about to ask for some. One that is not
            // even fit to lead hands over at once, and so does one whose job has finished.
            let may_get_work = me.may_lead && !candidacy.has_finished();
            let awaits_work = has_no_work && may_get_work && self.own.is_new_leader(now.instant);
            match succession::lead(&me, &others) {
                Move::TakeTurn => {
                    self.own.end_rest();
                    return true;
                }
                Move::HandOver(heir) if !awaits_work => {
                    info!(target: LOG_TARGET, heir = %group.name_of(heir), reason = candidacy.reason, "another member can do the work, so this one hands over");
                    // A program that comes and goes causes no rests. Counting the times that this member gives up the
                    // lead keeps the program from moving the lead each time.
                    if has_no_work {
                        self.own.lapse(now.instant);
                    }
                    self.hand_over(heir, group, now);
                    return true;
                }
                Move::HandOver(_) | Move::Stay => {}
            }
        }

        let leader = group.leader().map(|leader| leader.id);
        let penalty = self.penalty(group, now.instant);
        let mut willingness = succession::willingness(&me, penalty.as_ref(), leader, &others);
        // A leader that is still loading the keys and locks can renew none, so their holders would lose them.
        if self.is_loading {
            willingness = willingness.min(Willingness::FillsVacancy);
        }
        // The chat and the log need a leader even if nobody can work. Such a leader just goes without the lease.
        let may_work = match me.tier {
            Tier::Barred | Tier::Resting | Tier::Due => false,
            // Work that runs already, and so holds a guard of the lease, goes on until the handover.
            Tier::Unfit => guards.is_held(),
            Tier::Idle | Tier::Checked | Tier::Ready => true,
        };
        group.steer(willingness, may_work, now)
    }

    /// Steers the lead in a group without fixed voters. It ignores the work there, but a slow member still makes way
    /// for a faster one. Returns true if this has given the group something to do.
    pub(super) fn steer_by_fitness(&mut self, group: &mut Group, now: Now) -> bool {
        let may_work = true;
        let Some(rank) = group.rank().filter(|rank| group.fitness_of(rank.peer) == Fitness::Slow) else {
            return group.steer(Willingness::Preempts, may_work, now);
        };
        // Everybody counts as idle, so that the rules do not tell members apart by their work.
        let me = Candidate::idle(rank, group, now.instant);
        let reachable = group.partners();
        let ranks = group.roster().map(|member| member.rank).filter(|rank| reachable.contains(&rank.peer));
        let others: Vec<_> = ranks.map(|rank| Candidate::idle(rank, group, now.instant)).collect();
        if self.may_move(group, now.instant)
            && let Move::HandOver(heir) = succession::lead(&me, &others)
        {
            self.hand_over(heir, group, now);
            return true;
        }
        let leader = group.leader().map(|leader| leader.id);
        group.steer(succession::willingness(&me, None, leader, &others), may_work, now)
    }

    /// Returns true if this member is not slow, and [`steer_by_fitness`](Self::steer_by_fitness) has acted on that.
    pub(super) fn is_steered_as_fit(group: &Group) -> bool {
        let may_work = true;
        group.fitness_of(group.me().id) != Fitness::Slow && group.is_steered(Willingness::Preempts, may_work)
    }

    /// Keeps the lead and the lease away from an observer. Returns true if this has given the group something to do.
    ///
    /// An observer announces no candidacy, because it could never replace a voter.
    pub(super) fn steer_as_observer(&mut self, group: &mut Group, now: Now) -> bool {
        // Other members do this whenever they announce their candidacy.
        self.peers.expire(&group.history().log().voters(), now.instant);
        // An observer still comes to lead when it is alone, or when everybody has passed their turn.
        if self.may_move(group, now.instant) {
            let mut heirs = self.others(group, now.instant);
            // A member whose disk has failed would pass the lead back, and nobody would admit newcomers meanwhile.
            heirs.retain(|heir| !group.history().log().has_failed_disk(heir.rank.peer));
            if let Some(heir) = succession::best_heir(&heirs) {
                self.hand_over(heir.rank.peer, group, now);
                return true;
            }
        }
        let may_work = false;
        group.steer(Willingness::Passes, may_work, now)
    }

    /// Returns why a member does not take the lead from one of lower rank. Of several reasons, the longest-lasting is
    /// given.
    pub fn delay_of(&self, peer: PeerId, group: &Group, now: Instant) -> Option<Delay> {
        // Only the member itself knows how its work holds it back, and only with fixed voters does it.
        let own = match self.own_candidacy() {
            Some(own) if peer == group.me().id && group.initial_config().is_some() => own,
            _ => return group.delay_of(peer, now),
        };
        let by_tier = self.delay_by_tier(own, group, now);
        // A takeover, which gives up lost voters, begins a new history.
        let is_superseded = group.history().log().is_superseded();
        let superseded = Delay::as_long_as(is_superseded, "a takeover has given up its history");
        // Without a quorum, a member cannot know whether its keys are current.
        let why_loading = if group.has_quorum() { "it is loading its keys and locks" } else { "there is no quorum" };
        let loading = Delay::as_long_as(self.is_loading, why_loading);
        Delay::longest([superseded, by_tier, loading, self.penalty(group, now), group.delay_of(peer, now)])
    }

    /// Returns the other members that could take the lead.
    pub(super) fn others(&self, group: &Group, now: Instant) -> Vec<Candidate> {
        let members = group.roster().filter(|member| self.is_candidate(member.rank.peer, group));
        members.map(|member| self.as_candidate(member, group, now)).collect()
    }

    /// Returns those of the [`others`](Self::others) that can change what this member does. It is asked at each input,
    /// and in a healthy group the answer is the leader at most.
    fn rivals(&self, me: &Candidate, group: &Group, now: Instant) -> Vec<Candidate> {
        if group.fitness_of(me.rank.peer) <= Fitness::Slow || !me.ignores_its_tier() {
            return self.others(group, now);
        }
        let leader = group.leader().map(|leader| leader.id);
        let mut rivals = Vec::new();
        for member in group.roster() {
            let peer = member.rank.peer;
            let tier = self.peers.get(peer).map_or(Tier::Idle, |heard| heard.candidacy.tier);
            // A member without work does not even look at a leader of its own tier.
            let matters = tier != me.tier || (tier != Tier::Idle && Some(peer) == leader);
            if matters && self.is_candidate(peer, group) {
                rivals.push(self.as_candidate(member, group, now));
            }
        }
        let decide = |others: &[_]| (succession::lead(me, others), succession::willingness(me, None, leader, others));
        debug_assert_eq!(decide(&rivals), decide(&self.others(group, now)), "a member that matters was left out");
        rivals
    }

    /// Returns true if this member leads, and may begin a handover or cut its rest short. It may not while a handover
    /// already waits for the work to stop, while the work cannot be stopped, or soon after it has begun a handover that
    /// came to nothing.
    fn may_move(&self, group: &Group, now: Instant) -> bool {
        let is_tied_to_work = group.is_releasing() || group.has_unstoppable_work();
        group.believes_to_lead() && !is_tied_to_work && self.retry_at.is_none_or(|at| at <= now)
    }

    fn hand_over(&mut self, heir: PeerId, group: &mut Group, now: Now) {
        // If the handover comes to nothing, its reason is still there. Without a wait, every poll would begin another.
        self.retry_at = Some(now.instant + group.adaptive_timeout().min(own::GRACE));
        if group.should_yield_to(heir, now.instant) {
            warn!(target: LOG_TARGET, "this member's disk or link stays slow, so it hands the lead to {}", group.name_of(heir));
        }
        group.hand_over(heir, now);
    }

    /// Puts into words how this member's own tier keeps it from the lead.
    fn delay_by_tier(&self, own: &Candidacy, group: &Group, now: Instant) -> Option<Delay> {
        if !may_lead(own.machine, group) {
            return Delay::as_long_as(true, LACKS_LOCKS);
        }
        let reason = own.reason.clone().unwrap_or_default();
        match own.tier {
            Tier::Barred | Tier::Unfit => Delay::as_long_as(true, reason),
            Tier::Resting | Tier::Due => {
                Delay::until(own.record.waits(self.own.setback_at()).rest, format!("it rests, because {reason}"), now)
            }
            Tier::Idle if own.has_finished() => Delay::as_long_as(true, reason),
            Tier::Idle | Tier::Checked => {
                let others = self.others(group, now);
                let heard = others.iter().filter_map(|other| self.peers.get(other.rank.peer));
                Delay::as_long_as(true, own.why_behind(heard.map(|heard| &heard.candidacy))?)
            }
            Tier::Ready => Delay::as_long_as(self.leaves_work_to_leader(group, now), LEADER_WORKS),
        }
    }

    /// Returns true if this member leaves the lead where it is, only because the work is running there.
    fn leaves_work_to_leader(&self, group: &Group, now: Instant) -> bool {
        let Some(rank) = group.rank() else { return false };
        let Some(leader) = group.leader() else { return false };
        self.others(group, now).iter().any(|other| other.rank.peer == leader.id && other.keeps_work_from(rank))
    }

    /// Returns why this member should displace no leader, even if it could work.
    fn penalty(&self, group: &Group, now: Instant) -> Option<Delay> {
        // The work is *pinned* to its host while it is suspected of causing the slowness that has moved it there.
        let is_pinned = group.leader().is_some_and(|leader| self.watch.strain.pins(leader.id, now));
        let pinned = Delay::as_long_as(is_pinned, "the work may slow down any host, so it stays where it is");
        Delay::longest([self.own.penalty(now), pinned])
    }

    /// Returns all that this member knows of another one's fitness to lead.
    fn as_candidate(&self, Listed { rank, .. }: Listed<'_>, group: &Group, now: Instant) -> Candidate {
        let idle = Candidate::idle(rank, group, now);
        let mut other = match self.peers.get(rank.peer) {
            Some(heard) => idle.with(&heard.candidacy, heard.setback_at, group),
            None => Candidate { may_lead: idle.may_lead && may_lead(None, group), ..idle },
        };
        // If it is the work that slows this member down, the other one is only faster until it gets that work.
        other.is_faster &= !self.watch.strain.excuses(group.me().id);
        // A member with recent failures is a suspect, and is chosen after those without. A member that crashes cannot
        // report that as a failure, so the group's count of its crashes stands in.
        if other.suspect_since.is_none() && group.is_crash_looping(rank.peer, now) {
            other.suspect_since = Some(now);
        }
        other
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
        // A member of another history, or log, would hand the lead straight back, so the merge has to finish first.
        !group.history().log().is_elsewhere(peer)
    }
}
