//! Who should lead, given everybody's fitness for the work.
//!
//! The election still goes by rank. Each member only tells it how far it wants the lead, and a leader that cannot work hands
//! over. Members act on their own views, which may be stale, so a wrong leader is possible; it soon hands over in turn.

use std::cmp::Reverse;
use std::time::Instant;

use election::{Rank, Willingness};
use group::Group;
use group::fitness::Fitness;
use overlay::PeerId;

use super::candidacy::{Activity, Candidacy, Tier, may_lead};

/// A reachable member, or this one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate {
    pub(super) rank: Rank<PeerId>,
    pub(super) tier: Tier,
    /// False if it is broken or suspended, or lacks the group's keyspace. Any other member leads better, even one that cannot work.
    pub(super) may_lead: bool,
    /// The time of its last setback, unless its work has succeeded since.
    pub(super) suspect_since: Option<Instant>,
    /// True if its work is known to run, or will never say.
    pub(super) is_running: bool,
    /// True if it has said that its job or guard is starting or running.
    pub(super) has_begun_work: bool,
    pub(super) is_slow: bool,
    /// True if this member is slow, and that one has shown that it is clearly better.
    pub(super) is_faster: bool,
}

/// What a leader should do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Move {
    Stay,
    /// Nobody else can work, so it cuts its rest short.
    TakeTurn,
    HandOver(PeerId),
}

impl Candidate {
    /// Returns a member as far as the group knows it, without regard to its work.
    pub(super) fn idle(rank: Rank<PeerId>, group: &Group, now: Instant) -> Self {
        let fitness = group.fitness_of(rank.peer);
        let is_suspended = rank.peer == group.me().id && group.voter_view().refused_by().is_some();
        Self {
            rank,
            tier: Tier::Idle,
            may_lead: fitness != Fitness::Broken && !is_suspended,
            suspect_since: None,
            is_running: true,
            has_begun_work: false,
            // While histories meet, a member must take the lead that it is given for the sake of its history.
            is_slow: fitness <= Fitness::Slow && !group.history().log().meets_others(),
            is_faster: group.should_yield_to(rank.peer, now),
        }
    }

    /// Adds what the member has announced.
    pub(super) fn with(self, candidacy: &Candidacy, setback_at: Instant, group: &Group) -> Self {
        Self {
            tier: candidacy.tier,
            may_lead: self.may_lead && may_lead(candidacy.machine, group),
            suspect_since: candidacy.record.is_suspect().then_some(setback_at),
            is_running: candidacy.is_running(),
            has_begun_work: candidacy.activity != Activity::None,
            ..self
        }
    }

    /// Returns true if it works, and a member of this rank has no higher priority.
    ///
    /// Having joined earlier is no reason to move healthy work. Otherwise a host that was cut off for a moment would
    /// interrupt the job twice: when it goes, and when it comes back.
    pub(super) fn keeps_work_from(&self, rank: Rank<PeerId>) -> bool {
        self.has_begun_work && rank.priority <= self.rank.priority
    }

    /// Orders heirs. Untried members come before suspects, or two broken ones could take turns for ever.
    fn preference(&self) -> impl Ord + use<> {
        (self.may_lead, self.tier, Reverse(self.suspect_since), !self.is_slow, self.rank)
    }

    /// Returns true if it would do the work as surely as `other`. Slow work is better than none.
    fn can_replace(&self, other: &Self) -> bool {
        self.may_lead && self.tier >= other.tier && self.suspect_since.is_none()
    }
}

pub(super) fn best_heir(others: &[Candidate]) -> Option<&Candidate> {
    others.iter().max_by_key(|other| other.preference())
}

/// Returns the move of a leader. It never hands over for rank alone: a member that outranks it asks.
pub(super) fn lead(me: &Candidate, others: &[Candidate]) -> Move {
    let is_better = |heir: &&Candidate| match me.tier {
        _ if !me.may_lead || !heir.may_lead => heir.may_lead,
        Tier::Due => (heir.tier, Reverse(heir.suspect_since)) > (me.tier, Reverse(me.suspect_since)),
        tier => heir.tier > tier.max(Tier::Idle),
    };
    let faster = others.iter().filter(|other| other.is_faster && other.can_replace(me));
    match best_heir(others).filter(is_better).or_else(|| faster.max_by_key(|other| other.preference())) {
        Some(heir) => Move::HandOver(heir.rank.peer),
        None if me.tier == Tier::Due => Move::TakeTurn,
        None => Move::Stay,
    }
}

/// Returns how far a member wants the lead. `is_held_back` is true if it should displace no leader.
pub(super) fn willingness(
    me: &Candidate,
    is_held_back: bool,
    leader: Option<PeerId>,
    others: &[Candidate],
) -> Willingness {
    let is_leader = |other: &&Candidate| Some(other.rank.peer) == leader;
    let goes_first = |other: &Candidate| {
        (me.may_lead, me.tier) < (other.may_lead, other.tier) || me.is_slow && !other.is_slow && other.can_replace(me)
    };
    if others.iter().any(|other| goes_first(other) && !is_leader(&other)) {
        return Willingness::Passes;
    }
    let preempts = match me.tier {
        _ if !me.may_lead => false,
        Tier::Idle => others.iter().all(|other| other.tier == Tier::Idle),
        Tier::Checked | Tier::Ready => {
            others.iter().find(is_leader).is_none_or(|leader| may_displace(me, is_held_back, leader))
        }
        Tier::Barred | Tier::Unfit | Tier::Resting | Tier::Due => false,
    };
    if preempts { Willingness::Preempts } else { Willingness::FillsVacancy }
}

/// Returns true if a member that can work may take the lead from `leader`, provided that it outranks it.
fn may_displace(me: &Candidate, is_held_back: bool, leader: &Candidate) -> bool {
    if is_held_back || me.tier < leader.tier || leader.keeps_work_from(me.rank) {
        return false;
    }
    // A suspect waits for the leader's work to prove itself, or a slow failure would never reach its verdict.
    let is_proved = leader.is_running || leader.tier < Tier::Ready;
    me.suspect_since.is_none() || is_proved
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use election::Willingness::{FillsVacancy, Passes, Preempts};

    use super::Tier::{Barred, Checked, Due, Idle, Ready, Resting};
    use super::*;

    fn id(number: u8) -> PeerId {
        PeerId::new(uuid::Uuid::from_u128(number.into()))
    }

    /// Returns members in the order of their ranks, each with the second at which it last failed.
    fn members<const N: usize>(each: [(Tier, Option<u64>); N]) -> Vec<Candidate> {
        let start = testkit::start();
        let member = |(number, (tier, failed)): (u8, (Tier, Option<u64>))| Candidate {
            rank: Rank { priority: 0, seniority: number.into(), peer: id(number) },
            tier,
            may_lead: true,
            suspect_since: failed.map(|at| start + Duration::from_secs(at)),
            is_running: false,
            has_begun_work: false,
            is_slow: false,
            is_faster: false,
        };
        (0..).zip(each).map(member).collect()
    }

    fn move_of_first<const N: usize>(each: [(Tier, Option<u64>); N]) -> Move {
        let all = members(each);
        lead(&all[0], &all[1..])
    }

    #[test]
    fn a_leader_that_cannot_work_hands_over_to_an_untried_member_before_a_suspect() {
        assert_eq!(move_of_first([(Resting, Some(9)), (Ready, Some(1)), (Ready, None)]), Move::HandOver(id(2)));
        assert_eq!(move_of_first([(Idle, None), (Checked, None), (Ready, None), (Ready, None)]), Move::HandOver(id(2)));
        assert_eq!(move_of_first([(Barred, None), (Idle, None), (Resting, Some(1))]), Move::Stay);
    }

    #[test]
    fn resting_members_take_turns_by_the_age_of_their_failures_even_beside_a_checked_witness() {
        assert_eq!(move_of_first([(Due, Some(5)), (Due, Some(3)), (Due, Some(1))]), Move::HandOver(id(2)));
        assert_eq!(move_of_first([(Due, Some(1)), (Due, Some(3)), (Checked, None)]), Move::TakeTurn);
        assert_eq!(move_of_first([(Checked, None), (Due, Some(3))]), Move::HandOver(id(1)));
    }

    #[test]
    fn only_a_higher_priority_moves_work_that_has_begun() {
        let wants = |priority, has_begun_work| {
            let mut all = members([(Ready, None), (Ready, None)]);
            all[0].rank.priority = priority;
            all[1].has_begun_work = has_begun_work;
            willingness(&all[0], false, Some(id(1)), &all[1..])
        };
        assert_eq!([wants(0, false), wants(0, true), wants(1, true)], [Preempts, FillsVacancy, Preempts]);
    }

    #[test]
    fn only_a_member_that_can_work_displaces_one_that_does() {
        let wants = |me, leader, is_running| {
            let mut all = members([me, leader, (Idle, None)]);
            all[1].is_running = is_running;
            willingness(&all[0], false, Some(id(1)), &all[1..])
        };
        assert_eq!(wants((Idle, None), (Idle, None), false), Preempts);
        assert_eq!(wants((Idle, None), (Ready, None), true), FillsVacancy);
        assert_eq!(wants((Resting, Some(1)), (Ready, None), true), Passes);
        assert_eq!(wants((Ready, None), (Ready, None), false), Preempts);
        assert_eq!(wants((Ready, Some(1)), (Ready, None), false), FillsVacancy);
        assert_eq!(wants((Ready, Some(1)), (Ready, None), true), Preempts);
    }
}
