//! A model checker for the leader's lease, which shows that two jobs never run at once.
//!
//! A leader may run its job only while it holds a lease, which a majority renews by granting its numbered heartbeats,
//! the rounds. It first writes the lease's length into the log as a note, so that a successor knows how long to wait. A
//! release is a note which says that no wait is needed, and a *clean* one adds that the job has really stopped. The
//! application holds a guard while its job runs. The job's fencing token is the leader's ballot.
//!
//! Mistakes here show only in rare orders of events. For example, host b grants a's round, then elects itself with c's
//! help, and only then does its grant reach a. So this model tries every order of the [`Step`]s within a small
//! [`Budget`], on the production [`Leasing`]. Members 0 and 1 are *rivals* for the lead, and member 2 only votes.
//!
//! The log is abstract, to keep the number of states small. It has only the guarantees of Paxos, which
//! `history/tests/model` checks for the real one: a leader is established by a majority's promises, inherits all
//! entries that were *chosen* (committed), and can choose more while a majority keeps its promise.
//!
//! Time is as unkind as the lease allows. Clocks drift, messages take any time, and each job runs for as long
//! as its guard permits, even after its member has crashed. The last test breaks an assumption on purpose, to show that
//! the checker can find an overlap at all.
//!
//! The model covers only groups with fixed voters, and two elections. It has no snapshots and no change of voters.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use history::{Ballot, HistoryId};
use overlay::PeerId;
use stateright::{Checker as _, HasDiscoveries, Model, Property};
use uuid::Uuid;

use super::ledger::Ledger;
use super::{Action, Leasing, Outstanding, Record, Renewal, Wish};
use crate::service::Level;

/// The length of a lease at level 1, the first version of a group's rules.
const LENGTH: Duration = Duration::from_secs(5);

/// How long a job may go on after its lease has ended.
const STOPPING: Duration = Duration::from_secs(2);

/// The members' timeout. From level 2 on a lease is this long, so an upgrade lengthens it in the middle of a term.
const TIMEOUT: Duration = Duration::from_secs(20);

// These properties must hold in every state.
const EXCLUSIVE_JOB: &str = "no two jobs run at once";
const GROWING_TOKENS: &str = "fencing tokens grow";

// Each of these must hold in some state. Otherwise a lease that nobody ever gets would pass the check.
const MOVED: &str = "a second job runs";
const LONG: &str = "an upgrade in mid-term makes the lease longer";
const RELEASED: &str = "a release spares the successor the wait for the lease";
const AT_ONCE: &str = "a clean release spares a guard the margin too";

/// The settings of one check.
struct Leases {
    /// What all clocks show at the beginning.
    start: Instant,
    /// The parts in a thousand by which the first rival's clock is slow, and the second's is fast.
    drift: u32,
    /// True for faulty voters, which renew under a ballot that they have promised to refuse.
    ignores_promises: bool,
    budget: Budget,
}

/// How many more steps of each kind may happen. It keeps the number of states finite.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Budget {
    elections: u8,
    rounds: u8,
    /// Crashes, releases and upgrades.
    upsets: u8,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    /// The true time since the start, which no member knows.
    now: Duration,
    budget: Budget,
    members: [Member; 3],
    /// The entries that a majority has accepted, and that every later leader inherits. All entries are notes.
    chosen: Vec<Outstanding>,
    /// All jobs so far, in the order of their starts.
    jobs: Vec<Job>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Job {
    member: usize,
    token: Ballot<PeerId>,
    /// The true time at which it stops, unless its lease is renewed or its guard is dropped before.
    ends: Duration,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Member {
    leasing: Leasing,
    view: View,
    /// True once it has been asked to hand over, until it is elected again.
    releases: bool,
    /// The ballot of the guard that its application has.
    guard: Option<Ballot<PeerId>>,
    /// Its last renewal, until a voter has got it.
    asking: Option<Renewal>,
    /// The grant that is on its way back to it.
    answer: Option<Answer>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Answer {
    voter: usize,
    renewal: Renewal,
}

/// One member's copy of the abstract log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct View {
    me: usize,
    promised: Option<Ballot<PeerId>>,
    /// The ballot under which it leads, if it believes that it does.
    established: Option<Ballot<PeerId>>,
    log: Vec<Outstanding>,
    /// How many entries of `log` it knows to be chosen.
    decided: usize,
}

/// What can happen next. A bare number is that of the rival to which it happens.
#[derive(Clone, Debug, PartialEq)]
enum Step {
    /// A rival is established with the promise of another member. It may inherit the undecided entries of a rival.
    Elect { leader: usize, with: usize, inherits: Option<usize> },
    /// A majority accepts the leader's whole log.
    Choose(usize),
    /// The leader begins a round. If its previous renewal has reached nobody, that one is lost.
    Renew(usize),
    /// The leader's renewal reaches a voter, which grants it.
    Grant { leader: usize, voter: usize },
    /// The grant reaches the leader.
    Hear(usize),
    /// A job whose lease has ended stops, before its stopping time forces it to.
    DropGuard(usize),
    /// The leader is asked to hand over.
    Release(usize),
    /// The leader restarts. It keeps its log and its promise, and its job runs on without it.
    Crash(usize),
    /// A leader learns that the level has risen.
    Upgrade(usize),
    /// Time passes until the next deadline.
    Wait,
}

fn id(member: usize) -> PeerId {
    PeerId::new(Uuid::from_u128(member as u128 + 1))
}

/// Returns the id of the only history, since the model has no forced takeovers.
fn history_id() -> HistoryId<PeerId> {
    HistoryId { number: 0, by: Reverse(id(0)) }
}

/// Returns the state with which a process of a member starts. Each `run` notes its leases under an id of its own.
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

    fn history_id(&self) -> Option<HistoryId<PeerId>> {
        Some(history_id())
    }

    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool {
        (0..3).filter(|member| agree(id(*member))).count() >= 2
    }

    fn accepted_under(&self, _: Ballot<PeerId>) -> Option<HistoryId<PeerId>> {
        None
    }

    fn has_first_voters(&self) -> bool {
        true
    }
}

impl Leases {
    fn new(budget: Budget) -> Self {
        // The rivals' clocks are 1.8 % apart, just within the 2 % that the lease allows for.
        Self { start: testkit::start(), drift: 9, ignores_promises: false, budget }
    }

    /// Returns the speed of a member's clock, in thousandths of the true one.
    fn rate(&self, member: usize) -> u32 {
        if member == 0 { 1_000 - self.drift } else { 1_000 + self.drift }
    }

    /// Returns what a member's clock shows at a true time.
    fn clock(&self, member: usize, now: Duration) -> Instant {
        self.start + now * self.rate(member) / 1_000
    }

    /// Returns the true time at which a member's clock reaches an instant. It rounds up, so that a deadline is due
    /// then.
    fn when(&self, member: usize, instant: Instant) -> Duration {
        ((instant - self.start) * 1_000 + Duration::from_nanos(u64::from(self.rate(member)) - 1)) / self.rate(member)
    }

    /// Does what a real member does after each input: it reviews its lease, and starts or extends its job if it may.
    fn settle(&self, state: &mut State, at: usize) {
        let now = self.clock(at, state.now);
        let Member { leasing, view, releases, guard, .. } = &mut state.members[at];
        let wish = Wish { releases: *releases, has_quorum: true };
        leasing.handle_lapse(now);
        while let Some(action) = leasing.review(view.record(), wish, || true, view, now) {
            match action {
                Action::Note(note) => {
                    view.log.push(note);
                    leasing.handle_noted(note, view.accepted_len());
                }
                Action::Resign => view.established = None,
            }
        }
        let Some(lease) = leasing.lease_for_guards(view, now) else { return };
        let ends = self.when(at, lease.until + STOPPING);
        // A job that has stopped cannot be extended. If its lease came back, it counts as a second job with the same
        // token, which the checker reports.
        match state.jobs.last_mut() {
            Some(job) if job.token == lease.ballot && *guard == Some(job.token) && state.now < job.ends => {
                job.ends = ends
            }
            _ => state.jobs.push(Job { member: at, token: lease.ballot, ends }),
        }
        *guard = Some(lease.ballot);
        leasing.handle_guards_held(lease.ballot);
    }

    /// Returns the next true time at which a rival's lease changes or a job ends. Time only ever jumps to such a
    /// moment.
    fn next_deadline(&self, state: &State) -> Option<Duration> {
        let timers = (0..2).filter_map(|at| Some(self.when(at, state.members[at].leasing.next_change()?)));
        timers.chain(state.jobs.iter().map(|job| job.ends)).filter(|at| state.now < *at).min()
    }

    /// Carries out [`Step::Elect`], or returns `None` if it is impossible.
    fn elect(&self, state: &mut State, leader: usize, with: usize, inherits: Option<usize>) -> Option<()> {
        state.budget.elections = state.budget.elections.checked_sub(1)?;
        // Each election has a greater ballot than the one before.
        let round = (self.budget.elections - state.budget.elections).into();
        let ballot = Some(Ballot { history_id: history_id(), round, peer: id(leader) });
        let log = inherits.map_or(&state.chosen, |from| &state.members[from].view.log).clone();
        // Paxos never establishes a leader that lacks a chosen entry.
        if !log.starts_with(&state.chosen) {
            return None;
        }
        let voter = &mut state.members[with].view;
        voter.promised = ballot;
        voter.established = None;

        // An old leader that did not take part goes on believing that it leads, which is the case that needs a lease.
        let winner = &mut state.members[leader];
        winner.view = View { promised: ballot, established: ballot, log, ..winner.view };
        winner.releases = false;
        Some(())
    }
}

impl Budget {
    /// Pays for an upset. Returns `None` if none is left, or if the member does not lead, since only leaders are upset.
    fn spend_upset(&mut self, member: &Member) -> Option<()> {
        member.view.established?;
        self.upsets = self.upsets.checked_sub(1)?;
        Some(())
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

    /// Lists every step. `next_state` rejects those that are impossible in a state.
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
            Step::Elect { leader, with, inherits } => self.elect(&mut state, leader, with, inherits)?,
            Step::Choose(leader) => {
                let ballot = members[leader].view.established?;
                let followers = members.iter().filter(|member| member.view.promised == Some(ballot)).count();
                if followers < 2 {
                    return None;
                }
                let view = &mut members[leader].view;
                view.decided = view.log.len();
                *chosen = view.log.clone();
            }
            Step::Renew(leader) => {
                budget.rounds = budget.rounds.checked_sub(1)?;
                let Member { leasing, view, asking, .. } = &mut members[leader];
                *asking = Some(leasing.renew(view.record(), &[0, 1, 2].map(id), view, self.clock(leader, *now))?);
            }
            Step::Grant { leader, voter } => {
                let renewal = members[leader].asking.take()?;
                let Member { leasing, view, .. } = &mut members[voter];
                let is_granted = leasing.handle_renewal(id(leader), renewal, view);
                if !is_granted && !self.ignores_promises {
                    return None;
                }
                members[leader].answer = Some(Answer { voter, renewal });
            }
            Step::Hear(leader) => {
                let Member { leasing, view, answer, .. } = &mut members[leader];
                let Answer { voter, renewal } = answer.take()?;
                leasing.handle_grant(id(voter), renewal.ballot, renewal.round, view, self.clock(leader, *now));
            }
            Step::DropGuard(at) => {
                let Member { leasing, view, guard, .. } = &mut members[at];
                let ballot = guard.take()?;
                if leasing.lease_for_guards(view, self.clock(at, *now)).is_some() {
                    return None;
                }
                for job in jobs.iter_mut().filter(|job| job.token == ballot) {
                    job.ends = job.ends.min(*now);
                }
                leasing.handle_guards_dropped(ballot);
            }
            Step::Release(at) => {
                budget.spend_upset(&members[at])?;
                members[at].releases = true;
            }
            Step::Upgrade(at) => {
                budget.spend_upset(&members[at])?;
                members[at].leasing.handle_level(Level::TWO);
            }
            Step::Crash(at) => {
                budget.spend_upset(&members[at])?;
                let member = &mut members[at];
                member.leasing = leasing(at, budget.upsets + 1);
                member.view.established = None;
                member.guard = None;
                member.answer = None;
            }
        }
        (0..2).for_each(|at| self.settle(&mut state, at));
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always(EXCLUSIVE_JOB, |_, state| {
                state.jobs.iter().filter(|job| state.now < job.ends).count() <= 1
            }),
            Property::<Self>::always(GROWING_TOKENS, |_, state| {
                state.jobs.is_sorted_by(|earlier, later| earlier.token < later.token)
            }),
            Property::<Self>::sometimes(MOVED, |_, state| state.jobs.len() > 1),
            Property::<Self>::sometimes(LONG, |_, state| state.jobs.iter().any(|job| state.now + TIMEOUT < job.ends)),
            Property::<Self>::sometimes(RELEASED, |_, state| state.jobs.len() > 1 && state.now < LENGTH),
            Property::<Self>::sometimes(AT_ONCE, |_, state| state.jobs.len() > 1 && state.now.is_zero()),
        ]
    }
}

/// Just enough for two leaders to get a lease each, with one upset along the way.
const SMALL: Budget = Budget { elections: 2, rounds: 2, upsets: 1 };

/// Returns true if some order of steps lets two jobs run at once.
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
    // Member 0 takes the lease and is asked to hand over. Its guard is then either dropped or left to expire.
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
