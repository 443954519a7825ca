//! Decides who should lead, given everybody's fitness for the work.
//!
//! Only the leader may work, for example by running a job. The election goes by rank alone: priority first, then the
//! order of joining. Ranks are part of the frozen protocol, so fitness cannot be put into them. Instead, each member
//! announces its [`Tier`] of fitness, and everybody applies two rules to what they have heard:
//!
//! - [`lead`] tells a leader whether to hand over to a better member, its *heir*.
//! - [`willingness`] tells a member's own election how much that member wants the lead.
//!
//! The tiers are, from the least fit: `Barred` (must not work), `Unfit` (in trouble, such as being behind the log),
//! `Resting` (backs off after failures), `Idle` (has no work), `Checked` (has no work, but passes the operator's test
//! of its host), `Due` (rests, but has paused long enough to try again if nobody is ready) and `Ready`.
//!
//! Suppose that hosts a, b and c rank in this order. The job keeps failing at a, which therefore rests, and b has no
//! job. Then a hands over to c, and neither a nor b asks for the lead, although both outrank c. After its rest, a is
//! still a *suspect*: a member whose work has not succeeded since it rested, or that keeps giving up the lead.
//!
//! Members act on their own views, which may be stale, so the wrong one may win. It then soon hands over in turn. See
//! `docs/decisions/023-candidates.md`.

use std::cmp::Reverse;
use std::time::Instant;

use election::{Rank, Willingness};
use group::Group;
use group::delay::Delay;
use group::fitness::Fitness;
use overlay::PeerId;

use super::candidacy::{Activity, Candidacy, Tier, may_lead};

/// What the rules need to know about a reachable member, or about this one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate {
    pub(super) rank: Rank<PeerId>,
    pub(super) tier: Tier,
    /// False if its disk or state machine is broken, a voter has removed it, or it lacks the group's keys and locks.
    /// Any other member leads better, even one that cannot work.
    pub(super) may_lead: bool,
    /// The time of its last failure or lapse, if it is a suspect.
    pub(super) suspect_since: Option<Instant>,
    /// True if its work is known to run well. It is also true if it announces nothing, since nobody can wait for its
    /// proof.
    pub(super) is_running: bool,
    /// True if it has said that its work is starting or running.
    pub(super) has_begun_work: bool,
    /// True if its disk or its link stays slow, or worse.
    pub(super) is_slow: bool,
    /// True if the member that applies the rules is slow, and this candidate has shown that it is clearly faster.
    pub(super) is_faster: bool,
}

/// How good an heir a candidate would be. The fields are compared in order, and the greater value is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Preference {
    may_lead: bool,
    tier: Tier,
    /// A member that is no suspect is best, and then the one whose setback is the oldest. Otherwise two broken members
    /// could take turns for ever, while a healthy one of lower rank waits.
    suspect_since: Reverse<Option<Instant>>,
    is_fast: bool,
    rank: Rank<PeerId>,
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
        // A member is *suspended* while a voter refuses it as removed from the group. That is known here only of this
        // member.
        let is_suspended = rank.peer == group.me().id && group.voter_view().refused_by().is_some();
        Self {
            rank,
            tier: Tier::Idle,
            may_lead: fitness != Fitness::Broken && !is_suspended,
            suspect_since: None,
            is_running: true,
            has_begun_work: false,
            // When members with different histories meet, these merge, and the one that stays decides who leads. So a
            // member must take the lead that it is given then, however slow it is.
            is_slow: fitness <= Fitness::Slow && !group.history().log().meets_others(),
            is_faster: group.should_yield_to(rank.peer, now),
        }
    }

    /// Adds what the member has announced about its work.
    pub(super) fn with(self, candidacy: &Candidacy, setback_at: Instant, group: &Group) -> Self {
        Self {
            tier: candidacy.tier,
            may_lead: self.may_lead && may_lead(candidacy.machine, group),
            suspect_since: if candidacy.record.is_suspect() { Some(setback_at) } else { None },
            is_running: candidacy.is_running(),
            has_begun_work: candidacy.activity != Activity::None,
            ..self
        }
    }

    /// Returns true if this candidate works, and a member of the given rank has no higher priority.
    ///
    /// Having joined earlier is no reason to move healthy work. Otherwise a host that was cut off for a moment would
    /// interrupt the job twice: when it goes, and when it comes back.
    pub(super) fn keeps_work_from(&self, rank: Rank<PeerId>) -> bool {
        self.has_begun_work && rank.priority <= self.rank.priority
    }

    /// Returns true if this candidate, unless it is slow, makes way for no member of its own tier. Of those members, the
    /// rules then need only the leader, and only if this one can work.
    pub(super) fn ignores_its_tier(&self) -> bool {
        self.may_lead && self.tier != Tier::Due
    }

    /// Returns a key that orders heirs, the best last.
    fn preference(&self) -> Preference {
        Preference {
            may_lead: self.may_lead,
            tier: self.tier,
            suspect_since: Reverse(self.suspect_since),
            is_fast: !self.is_slow,
            rank: self.rank,
        }
    }

    /// Returns true if this candidate would do the work as surely as `other`. Only then does its speed matter, because
    /// slow work is better than none.
    fn can_replace(&self, other: &Self) -> bool {
        self.may_lead && self.tier >= other.tier && self.suspect_since.is_none()
    }

    /// Returns true if this candidate is so much fitter than `leader` that it is worth a handover.
    fn is_fitter_than(&self, leader: &Self) -> bool {
        // A leader that is not fit to lead hands over to anybody who is, whatever their work.
        if !self.may_lead || !leader.may_lead {
            return self.may_lead;
        }
        // Resting members that are due for another attempt take turns, and the one that failed longest ago goes first.
        if self.tier == Tier::Due && leader.tier == Tier::Due {
            return Reverse(self.suspect_since) > Reverse(leader.suspect_since);
        }
        // An heir that is idle or worse would not do the work either.
        self.tier > leader.tier && self.tier > Tier::Idle
    }

    /// Returns true if `other` should let this candidate have the lead, whatever their ranks. That is so if this one is
    /// fitter, or if only `other` is slow and this one would do the work as surely.
    fn goes_before(&self, other: &Self) -> bool {
        let is_fitter = (self.may_lead, self.tier) > (other.may_lead, other.tier);
        is_fitter || (other.is_slow && !self.is_slow && self.can_replace(other))
    }
}

/// Returns the member that should lead if the leader goes.
pub(super) fn best_heir(others: &[Candidate]) -> Option<&Candidate> {
    others.iter().max_by_key(|other| other.preference())
}

/// Returns what `me` should do as the leader. It never hands over for rank alone: a member that outranks it asks for
/// that.
pub(super) fn lead(me: &Candidate, others: &[Candidate]) -> Move {
    if let Some(heir) = best_heir(others).filter(|heir| heir.is_fitter_than(me)) {
        return Move::HandOver(heir.rank.peer);
    }
    let faster = others.iter().filter(|other| other.is_faster && other.can_replace(me));
    match faster.max_by_key(|other| other.preference()) {
        Some(heir) => Move::HandOver(heir.rank.peer),
        None if me.tier == Tier::Due => Move::TakeTurn,
        None => Move::Stay,
    }
}

/// Returns how much `me` wants the lead: it passes its turn in an election, takes only a vacant lead, or also asks a
/// leader of lower rank to yield. `penalty` is a reason why it should displace no leader, if it has one.
///
/// No member refuses the lead outright, because the chat and the log need a leader even if nobody can work.
pub(super) fn willingness(
    me: &Candidate,
    penalty: Option<&Delay>,
    leader: Option<PeerId>,
    others: &[Candidate],
) -> Willingness {
    // Passing decides who succeeds the leader, so the leader itself is no reason to pass.
    let is_leader = |other: &Candidate| Some(other.rank.peer) == leader;
    if others.iter().any(|other| other.goes_before(me) && !is_leader(other)) {
        return Willingness::Passes;
    }
    let preempts = match me.tier {
        // While nobody has work, rank alone decides.
        Tier::Idle => others.iter().all(|other| other.tier == Tier::Idle),
        Tier::Checked | Tier::Ready => {
            let leader = others.iter().find(|other| is_leader(other));
            leader.is_none_or(|leader| penalty.is_none() && may_displace(me, leader))
        }
        Tier::Barred | Tier::Unfit | Tier::Resting | Tier::Due => false,
    };
    if preempts && me.may_lead { Willingness::Preempts } else { Willingness::FillsVacancy }
}

/// Returns true if a member that can work may take the lead from `leader`, provided that it outranks it.
fn may_displace(me: &Candidate, leader: &Candidate) -> bool {
    // A member of a lower tier is less fit for the work, and its rank does not make up for that.
    if me.tier < leader.tier || leader.keeps_work_from(me.rank) {
        return false;
    }
    // A suspect waits until the leader's work has proved itself. Otherwise it could interrupt each attempt of a leader
    // whose work fails slowly, and that failure would never be counted.
    let is_leader_on_trial = leader.tier == Tier::Ready && !leader.is_running;
    me.suspect_since.is_none() || !is_leader_on_trial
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
    fn a_fit_member_decides_the_same_without_the_followers_of_its_own_tier() {
        const TIERS: [Tier; 7] = [Barred, Tier::Unfit, Resting, Idle, Checked, Due, Ready];
        let mut kinds = Vec::new();
        for tier in TIERS {
            for bits in 0..16_u64 {
                let [kind] = members([(tier, (bits & 1 != 0).then_some(bits))])[..] else { unreachable!() };
                kinds.push(Candidate {
                    may_lead: bits & 2 != 0,
                    is_slow: bits & 4 != 0,
                    has_begun_work: bits & 8 != 0,
                    ..kind
                });
            }
        }
        let numbered = |kind: &Candidate, number: u8| Candidate {
            rank: Rank { priority: 0, seniority: number.into(), peer: id(number) },
            ..*kind
        };
        for me in kinds.iter().filter(|me| !me.is_slow && me.ignores_its_tier()) {
            let decide = |leader, others: &[Candidate]| (lead(me, others), willingness(me, None, leader, others));
            for equal in kinds.iter().filter(|equal| equal.tier == me.tier) {
                for third in &kinds {
                    let all = [numbered(equal, 1), numbered(third, 2)];
                    let equal_leads = if me.tier == Idle { Some(id(1)) } else { None };
                    for leader in [None, Some(id(2)), equal_leads] {
                        assert_eq!(decide(leader, &all), decide(leader, &all[1..]), "{me:?} beside {all:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn only_a_higher_priority_moves_work_that_has_begun() {
        let wants = |priority, has_begun_work| {
            let mut all = members([(Ready, None), (Ready, None)]);
            all[0].rank.priority = priority;
            all[1].has_begun_work = has_begun_work;
            willingness(&all[0], None, Some(id(1)), &all[1..])
        };
        assert_eq!([wants(0, false), wants(0, true), wants(1, true)], [Preempts, FillsVacancy, Preempts]);
    }

    #[test]
    fn only_a_member_that_can_work_displaces_one_that_does() {
        let wants = |me, leader, is_running| {
            let mut all = members([me, leader, (Idle, None)]);
            all[1].is_running = is_running;
            willingness(&all[0], None, Some(id(1)), &all[1..])
        };
        assert_eq!(wants((Idle, None), (Idle, None), false), Preempts);
        assert_eq!(wants((Idle, None), (Ready, None), true), FillsVacancy);
        assert_eq!(wants((Resting, Some(1)), (Ready, None), true), Passes);
        assert_eq!(wants((Ready, None), (Ready, None), false), Preempts);
        assert_eq!(wants((Ready, Some(1)), (Ready, None), false), FillsVacancy);
        assert_eq!(wants((Ready, Some(1)), (Ready, None), true), Preempts);
    }
}
