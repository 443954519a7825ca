//! The lease, checked exhaustively: the production [`Leasing`] of two rivals and a third voter, on an abstract log.
//!
//! The log has only the guarantees of Paxos, which `history/tests/model` checks: a leader is established by a majority's
//! promises, inherits all that was chosen, and chooses while a majority keeps its promise. Clocks drift, messages take
//! any time, and each job runs for as long as its guard allows, even after its member has crashed.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use history::{Ballot, Regime};
use overlay::PeerId;
use stateright::{Checker as _, HasDiscoveries, Model, Property};
use uuid::Uuid;

use super::ledger::Ledger;
use super::{Action, Leasing, Outstanding, Record, Renewal, Wish};
use crate::service::Level;

const LENGTH: Duration = Duration::from_secs(5);
const STOPPING: Duration = Duration::from_secs(2);

/// The members' timeout, which the lease follows only at level 2.
const TIMEOUT: Duration = Duration::from_secs(20);

const EXCLUSIVE_JOB: &str = "no two jobs run at once";
const GROWING_TOKENS: &str = "fencing tokens grow";
const MOVED: &str = "a second job runs";
const LONG: &str = "an upgrade in mid-term makes the lease longer";
const RELEASED: &str = "a release spares the successor the wait for the lease";
const AT_ONCE: &str = "a clean release spares a guard the margin too";

struct Leases {
    start: Instant,
    /// The parts in a thousand by which the first rival's clock is slow, and the second's is fast.
    drift: u32,
    /// True for faulty voters, which renew under a ballot that they have promised to refuse.
    ignores_promises: bool,
    budget: Budget,
}

/// What may still happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Budget {
    elections: u8,
    rounds: u8,
    /// Crashes, releases and upgrades.
    upsets: u8,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    now: Duration,
    budget: Budget,
    members: [Member; 3],
    chosen: Vec<Outstanding>,
    /// Each job so far: its member, its token, and the true time of its end.
    jobs: Vec<(usize, Ballot<PeerId>, Duration)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Member {
    leasing: Leasing,
    view: View,
    releases: bool,
    /// The ballot of the guard that its application has.
    guard: Option<Ballot<PeerId>>,
    /// Its last renewal, until a voter has got it, and the answer that is on its way back.
    asking: Option<Renewal>,
    answer: Option<(usize, Renewal)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct View {
    me: usize,
    promised: Option<Ballot<PeerId>>,
    established: Option<Ballot<PeerId>>,
    log: Vec<Outstanding>,
    decided: usize,
}

#[derive(Clone, Debug, PartialEq)]
enum Step {
    /// A rival is established with the promise of another member. It may inherit the undecided entries of a rival.
    Elect {
        leader: usize,
        with: usize,
        inherits: Option<usize>,
    },
    Choose(usize),
    Renew(usize),
    Grant {
        leader: usize,
        voter: usize,
    },
    Hear(usize),
    DropGuard(usize),
    Release(usize),
    Crash(usize),
    /// A leader learns that the level has risen.
    Upgrade(usize),
    /// Time passes until the next deadline.
    Wait,
}

fn id(member: usize) -> PeerId {
    PeerId::new(Uuid::from_u128(member as u128 + 1))
}

fn regime() -> Regime<PeerId> {
    Regime { number: 0, by: Reverse(id(0)) }
}

fn leasing(member: usize, run: u8) -> Leasing {
    let mut leasing = Leasing::new(id(member), LENGTH, TIMEOUT);
    leasing.fix_voters(id(member + 3 * usize::from(run)), STOPPING);
    leasing
}

impl View {
    fn record(&self) -> Record {
        self.log[..self.decided].last().map_or(Record::Never, |note| Record::Noted(*note))
    }
}

impl Ledger for View {
    fn me(&self) -> PeerId {
        id(self.me)
    }

    fn established(&self) -> Option<Ballot<PeerId>> {
        self.established
    }

    fn promised(&self) -> Option<Ballot<PeerId>> {
        self.promised
    }

    fn decided(&self) -> u64 {
        self.decided as u64
    }

    fn accepted_len(&self) -> u64 {
        self.log.len() as u64
    }

    fn regime(&self) -> Option<Regime<PeerId>> {
        Some(regime())
    }

    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool {
        (0..3).filter(|member| agree(id(*member))).count() >= 2
    }

    fn accepted_under(&self, _: Ballot<PeerId>) -> Option<Regime<PeerId>> {
        None
    }

    fn has_first_voters(&self) -> bool {
        true
    }
}

impl Leases {
    fn new(budget: Budget) -> Self {
        Self { start: testkit::start(), drift: 9, ignores_promises: false, budget }
    }

    fn rate(&self, member: usize) -> u32 {
        if member == 0 { 1_000 - self.drift } else { 1_000 + self.drift }
    }

    fn clock(&self, member: usize, now: Duration) -> Instant {
        self.start + now * self.rate(member) / 1_000
    }

    /// Returns the true time at which a member's clock has reached an instant.
    fn when(&self, member: usize, instant: Instant) -> Duration {
        ((instant - self.start) * 1_000 + Duration::from_nanos(u64::from(self.rate(member)) - 1)) / self.rate(member)
    }

    /// Does what the engine and the driver do after each input.
    fn settle(&self, state: &mut State, at: usize) {
        let (now, Member { leasing, view, releases, guard, .. }) = (self.clock(at, state.now), &mut state.members[at]);
        leasing.handle_lapse(now);
        while let Some(action) =
            leasing.review(view.record(), Wish { releases: *releases, has_quorum: true }, || true, view, now)
        {
            match action {
                Action::Note(note) => {
                    view.log.push(note);
                    leasing.handle_noted(note, view.accepted_len());
                }
                Action::Resign => view.established = None,
            }
        }
        let Some(lease) = leasing.lease_for_guards(view, now) else { return };
        let end = self.when(at, lease.until + STOPPING);
        match state
            .jobs
            .last_mut()
            .filter(|(_, token, ends)| *token == lease.ballot && *guard == Some(*token) && state.now < *ends)
        {
            Some((.., ends)) => *ends = end,
            None => state.jobs.push((at, lease.ballot, end)),
        }
        *guard = Some(lease.ballot);
        leasing.handle_guards(lease.ballot, true);
    }

    fn next_deadline(&self, state: &State) -> Option<Duration> {
        let timers = (0..2).filter_map(|at| Some(self.when(at, state.members[at].leasing.next_change()?)));
        timers.chain(state.jobs.iter().map(|job| job.2)).filter(|at| state.now < *at).min()
    }
}

impl Model for Leases {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        let member = |me| {
            let view = View { me, promised: None, established: None, log: Vec::new(), decided: 0 };
            Member { leasing: leasing(me, 0), view, releases: false, guard: None, asking: None, answer: None }
        };
        vec![State {
            now: Duration::ZERO,
            budget: self.budget,
            members: [0, 1, 2].map(member),
            chosen: Vec::new(),
            jobs: Vec::new(),
        }]
    }

    fn actions(&self, _: &State, steps: &mut Vec<Step>) {
        steps.push(Step::Wait);
        for leader in 0..2 {
            for other in [1 - leader, 2] {
                steps.extend([None, Some(0), Some(1)].map(|inherits| Step::Elect { leader, with: other, inherits }));
                steps.push(Step::Grant { leader, voter: other });
            }
            steps.extend(
                [Step::Choose, Step::Renew, Step::Hear, Step::DropGuard, Step::Release, Step::Crash, Step::Upgrade]
                    .map(|step| step(leader)),
            );
        }
    }

    fn next_state(&self, before: &State, step: Step) -> Option<State> {
        let mut state = before.clone();
        let State { now, budget, members, chosen, jobs } = &mut state;
        match step {
            Step::Wait => *now = self.next_deadline(before)?,
            Step::Elect { leader, with, inherits } => {
                budget.elections = budget.elections.checked_sub(1)?;
                let ballot = Some(Ballot {
                    regime: regime(),
                    round: (self.budget.elections - budget.elections).into(),
                    peer: id(leader),
                });
                let log = inherits.map_or(&*chosen, |from| &members[from].view.log).clone();
                log.starts_with(chosen).then_some(())?;
                (members[with].view.promised, members[with].view.established) = (ballot, None);
                let Member { view, releases, .. } = &mut members[leader];
                (view.promised, view.established, view.log, *releases) = (ballot, ballot, log, false);
            }
            Step::Choose(leader) => {
                let ballot = members[leader].view.established?;
                (members.iter().filter(|member| member.view.promised == Some(ballot)).count() >= 2).then_some(())?;
                let view = &mut members[leader].view;
                (view.decided, *chosen) = (view.log.len(), view.log.clone());
            }
            Step::Renew(leader) => {
                budget.rounds = budget.rounds.checked_sub(1)?;
                let Member { leasing, view, asking, .. } = &mut members[leader];
                *asking = Some(leasing.renew(view.record(), &[0, 1, 2].map(id), view, self.clock(leader, *now))?);
            }
            Step::Grant { leader, voter } => {
                let renewal = members[leader].asking.take()?;
                let Member { leasing, view, .. } = &mut members[voter];
                (leasing.handle_renewal(id(leader), renewal, view) || self.ignores_promises).then_some(())?;
                members[leader].answer = Some((voter, renewal));
            }
            Step::Hear(leader) => {
                let Member { leasing, view, answer, .. } = &mut members[leader];
                let (voter, renewal) = answer.take()?;
                leasing.handle_grant(id(voter), (renewal.ballot, renewal.round), view, self.clock(leader, *now));
            }
            Step::DropGuard(at) => {
                let Member { leasing, view, guard, .. } = &mut members[at];
                let ballot = guard.take().filter(|_| leasing.lease_for_guards(view, self.clock(at, *now)).is_none())?;
                jobs.iter_mut().filter(|job| job.1 == ballot).for_each(|job| job.2 = job.2.min(*now));
                leasing.handle_guards(ballot, false);
            }
            Step::Release(at) => {
                budget.upsets = budget.upsets.checked_sub(1).filter(|_| members[at].view.established.is_some())?;
                members[at].releases = true;
            }
            Step::Upgrade(at) => {
                budget.upsets = budget.upsets.checked_sub(1).filter(|_| members[at].view.established.is_some())?;
                members[at].leasing.handle_level(Level::TWO);
            }
            Step::Crash(at) => {
                budget.upsets = budget.upsets.checked_sub(1).filter(|_| members[at].view.established.is_some())?;
                let member = &mut members[at];
                (member.leasing, member.view.established) = (leasing(at, budget.upsets + 1), None);
                (member.guard, member.answer) = (None, None);
            }
        }
        (0..2).for_each(|at| self.settle(&mut state, at));
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always(EXCLUSIVE_JOB, |_, state| {
                state.jobs.iter().filter(|job| state.now < job.2).count() <= 1
            }),
            Property::<Self>::always(GROWING_TOKENS, |_, state| {
                state.jobs.is_sorted_by(|earlier, later| earlier.1 < later.1)
            }),
            Property::<Self>::sometimes(MOVED, |_, state| state.jobs.len() > 1),
            Property::<Self>::sometimes(LONG, |_, state| state.jobs.iter().any(|job| state.now + TIMEOUT < job.2)),
            Property::<Self>::sometimes(RELEASED, |_, state| state.jobs.len() > 1 && state.now < LENGTH),
            Property::<Self>::sometimes(AT_ONCE, |_, state| state.jobs.len() > 1 && state.now.is_zero()),
        ]
    }
}

const SMALL: Budget = Budget { elections: 2, rounds: 2, upsets: 1 };

fn overlaps(model: Leases) -> bool {
    model
        .checker()
        .finish_when(HasDiscoveries::AnyOf([EXCLUSIVE_JOB].into()))
        .spawn_dfs()
        .join()
        .discovery(EXCLUSIVE_JOB)
        .is_some()
}

#[test]
fn jobs_never_overlap_without_an_upset() {
    let checker = Leases::new(Budget { upsets: 0, ..SMALL }).checker().spawn_dfs().join();
    checker.assert_no_discovery(EXCLUSIVE_JOB);
    checker.assert_no_discovery(GROWING_TOKENS);
    checker.assert_any_discovery(MOVED);
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn jobs_never_overlap_and_tokens_grow() {
    Leases::new(SMALL).checker().spawn_dfs().join().assert_properties();
}

#[test]
fn a_release_is_clean_only_if_the_guard_was_dropped() {
    let model = Leases::new(SMALL);
    let release = |end| {
        let elect = Step::Elect { leader: 0, with: 2, inherits: None };
        let hold = [elect, Step::Choose(0), Step::Renew(0), Step::Grant { leader: 0, voter: 2 }, Step::Hear(0)];
        let mut steps = hold.into_iter().chain([Step::Release(0), end, Step::Choose(0)]);
        steps.try_fold(model.init_states().remove(0), |state, step| model.next_state(&state, step))?.chosen.pop()
    };
    assert_eq!(release(Step::DropGuard(0)), Some(Outstanding::CLEAN_RELEASE));
    assert_eq!(release(Step::Wait), Some(Outstanding::default()));
}

#[test]
#[ignore = "it is slow; `scripts/check campaigns` runs it"]
fn jobs_never_overlap_with_a_renewal_more() {
    Leases::new(Budget { rounds: 3, ..SMALL }).checker().threads(2).spawn_dfs().join().assert_properties();
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn the_checker_finds_an_overlap_with_too_much_drift_or_a_broken_promise() {
    assert!(overlaps(Leases { drift: 20, ..Leases::new(SMALL) }));
    assert!(overlaps(Leases { ignores_promises: true, ..Leases::new(SMALL) }));
}
