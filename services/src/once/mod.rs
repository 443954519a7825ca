//! This member's claims of *once-keys*, from a caller's request to the recorded end of its run.
//!
//! Several hosts have the same crontab, and each asks its member for the key `backup-2026-12-30`. Every member appends
//! a *claim* to the log, and the first claim wins. The winner's caller runs the command, and the others are told who
//! does. The winner's member then appends that the run has begun, and later how it has ended. So the command runs at
//! most once.
//!
//! A claim that gets no verdict in time is *withdrawn*: its member appends an entry that frees the key again. That is
//! safe only if the command cannot have begun. So a claim is withdrawn only if its caller has not been told that it has
//! won, or says that the command never began. The lack of a `Begin` entry proves nothing, since the host may have
//! crashed first.
//!
//! A caller's *request* is a number that the driver chooses. [`Claims`] keeps each request in `pending` until it has a
//! verdict, and a winning one in `won` until its run ends. A request that ends without a run becomes a [`Miss`].

mod clocks;
mod misses;
mod pending;
mod rows;
mod runs;
mod updates;
mod withdrawals;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::layer::{self, LayerInput, TAG_MISS};
use group::service::{Level, MAX_CLAIM_WAIT, RunKey, RunName, RunState};
use group::tags::TAG_CLOCK;
use group::{Ended, Group, Name, Now, Record};
use history::MessageId;
use tracing::info;

use self::clocks::Message;
pub use self::misses::fuzz_miss;
pub use self::misses::{Alarm, Miss, Misses};
use self::pending::Pending;
pub use self::runs::Runs;
use self::updates::Updates;
use self::withdrawals::Withdrawals;
pub use crate::output::verdict::{ClaimError, MissedRun, RunDetails, RunList, Verdict};
use crate::output::{Outbox, Output, ServiceAnswer};
use crate::read_barrier::ReadBarrier;
use crate::work::Work;

const LOG_TARGET: &str = "member::claims";

/// The wait for a quorum, after which a stale list of runs is better than none.
const LIST_TIMEOUT: Duration = Duration::from_secs(3);

/// The least wait for the confirmation of a claim, or of the end of a run.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a leaving member waits for callers that have won to say whether their commands have begun.
const LEAVE_GRACE: Duration = Duration::from_millis(500);

/// The reason for a miss whose caller has given none.
const GAVE_UP: &str = "its caller gave up";

/// A key, and the id of the entry that claims it.
pub(crate) type Claim = (RunKey, MessageId);

/// Returns the longest wait for a confirmation: long enough to notice that the leader hangs, and to elect another.
pub fn confirm_timeout(group: &Group) -> Duration {
    CONFIRM_TIMEOUT.max(group.adaptive_timeout() * 3)
}

/// This member's requests for once-keys, and the runs that they have won.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    /// The requests that wait for a verdict.
    pending: BTreeMap<u64, Pending>,
    /// The requests that have won, and whose runs have not ended.
    won: BTreeMap<u64, Claim>,
    /// The requests in `won` whose runs are not known to have begun.
    starting: BTreeSet<u64>,
    updates: Updates,
    /// The number of the last survey of the voters' clocks.
    last_survey: u64,
    /// The requests for the list of runs. Each waits until this member is known to be up to date.
    listings: BTreeMap<u64, ReadBarrier>,
    withdrawals: Withdrawals,
    /// The runs that could not start, here or at another member.
    pub misses: Misses,
    is_leaving: bool,
    /// The end of the [`LEAVE_GRACE`], while the departure waits.
    leave_by: Option<Instant>,
}

impl Claims {
    /// Restores what an earlier process has stored. Surveys are numbered from the random `seed`, so that a late answer
    /// to that process matches none of them.
    pub fn new(seed: u64, records: &[Record], name: &Name) -> Self {
        let withdrawals = Withdrawals::restore(records);
        let misses = Misses::restore(records, name);
        // Halving the seed leaves room to count up without an overflow.
        Self { last_survey: seed >> 1, withdrawals, misses, ..Self::default() }
    }

    /// Starts to claim a key. [`ServiceAnswer::Claimed`] follows. With a `wait` above zero, the caller sits out an
    /// outage.
    pub(crate) fn claim(
        &mut self,
        request: u64,
        key: RunKey,
        name: Option<RunName>,
        wait: Duration,
        group: &Group,
        now: Now,
    ) -> Result<(), ClaimError> {
        require_fixed_voters(group)?;
        self.misses.open(request, key, name.clone(), group, now);
        let timeout = confirm_timeout(group).max(wait.min(MAX_CLAIM_WAIT));
        let waits_out_outages = !wait.is_zero();
        self.pending.insert(request, Pending::new(key, name, now.instant + timeout, waits_out_outages));
        Ok(())
    }

    /// Withdraws a claim that an earlier process of this member has won, because its caller says that it never began.
    pub(crate) fn withdraw_earlier(&mut self, request: u64, claim: Claim, group: &Group) {
        let (key, id) = claim;
        // A run that has an exit code, or that this process has taken over, has begun whatever the caller says.
        let has_finished =
            group.run(key).is_some_and(|run| run.claim == id && matches!(run.state, RunState::Finished(_)));
        if !has_finished && self.winner_of(claim).is_none() {
            self.report_end(claim, None, Some(request));
        }
    }

    /// Records that a caller could not start a run.
    pub(crate) fn miss(&mut self, request: u64, name: RunName, reason: Option<&str>, group: &Group, now: Now) {
        self.misses.open(request, name.key(), Some(name), group, now);
        self.misses.fail(request, reason.unwrap_or(GAVE_UP));
    }

    /// Takes over a run that an earlier process of this member has won. Returns false unless it is known to be running.
    pub(crate) fn resume(&mut self, request: u64, name: &RunName, id: MessageId, group: &mut Group, now: Now) -> bool {
        let key = name.key();
        let is_running =
            group.recorded_run(key).is_some_and(|recorded| recorded.run.claim == id && !recorded.has_ended);
        if !is_running || self.is_tending((key, id)) {
            return false;
        }
        // The label tells the group that this process will report the end. Without it, the run counts as lost.
        let Ok(_) = group.label_run(name, id, now) else { return false };
        self.won.insert(request, (key, id));
        self.misses.open(request, key, Some(name.clone()), group, now);
        info!(target: LOG_TARGET, key = name.as_str(), claim = %id, "a run is resumed");
        // The earlier process may have died before it could record the beginning.
        self.begin(request, group);
        true
    }

    /// Returns true if this process will report the end of a run, or is doing so.
    pub fn is_tending(&self, claim: Claim) -> bool {
        self.winner_of(claim).is_some() || self.withdrawals.contains(claim) || self.updates.contains(claim)
    }

    /// Asks for the list of runs. [`ServiceAnswer::Runs`] follows.
    pub(crate) fn list(&mut self, request: u64, group: &mut Group, now: Now) -> Result<(), ClaimError> {
        require_fixed_voters(group)?;
        self.listings.insert(request, ReadBarrier::begin(LIST_TIMEOUT, group, now));
        Ok(())
    }

    /// Records that the caller of a winning request begins its run.
    pub(crate) fn begin(&mut self, request: u64, group: &Group) {
        let was_starting = self.starting.remove(&request);
        if was_starting {
            info!(target: LOG_TARGET, key = self.misses.title(request), "a run has begun");
        }
        // The log of a group at level 1 has no entry for a beginning.
        if let Some(&claim) = self.won.get(&request)
            && group.level() >= Level::TWO
        {
            self.updates.push_begin(claim);
        }
    }

    /// Queues the entry that describes a run whose end comes next.
    pub(crate) fn describe(&mut self, claim: Claim, code: u8, mut details: RunDetails) {
        // Every member can read an output, and only that of a failure is worth it.
        if code == 0 {
            details.output.clear();
        }
        self.updates.push_details(claim, details);
    }

    /// Returns the claim with which a request has won, unless its run has ended.
    pub(crate) fn won_by(&self, request: u64) -> Option<Claim> {
        self.won.get(&request).copied()
    }

    /// Records that the caller of `claim_request` is done. Without a `state`, its command never began. If there is an
    /// `end_request`, [`ServiceAnswer::RunEnded`] answers it once the end is confirmed.
    pub(crate) fn end(&mut self, claim_request: u64, state: Option<RunState>, end_request: Option<u64>) {
        if let Some(pending) = self.pending.get_mut(&claim_request) {
            pending.give_up();
        }
        if state.is_none() {
            self.misses.fail(claim_request, GAVE_UP);
        }
        if let Some(&claim) = self.won.get(&claim_request) {
            self.report_end(claim, state, end_request);
        }
    }

    /// Queues the entry that ends a claim's run. Without a `state`, that entry withdraws the claim.
    pub fn report_end(&mut self, claim: Claim, state: Option<RunState>, request: Option<u64>) {
        // The key's text, for the log lines below.
        let mut key = None;
        // The winning request is forgotten, whoever reports the end. Otherwise its connection would turn that end into
        // a loss when it closes.
        if let Some(winner) = self.winner_of(claim) {
            self.won.remove(&winner);
            self.starting.remove(&winner);
            key = self.misses.close(winner).map(|run| run.title());
        }
        let (_, id) = claim;
        match state {
            Some(RunState::Finished(code)) => info!(target: LOG_TARGET, key, code, claim = %id, "a run has finished"),
            Some(_) => info!(target: LOG_TARGET, key, claim = %id, "a run is lost"),
            None => {
                info!(target: LOG_TARGET, key, claim = %id, "a claim is withdrawn");
                self.withdrawals.add(claim);
            }
        }
        self.updates.push_end(claim, state, request);
    }

    /// Makes the next poll withdraw the claims without a verdict, and all later ones fail.
    pub fn leave(&mut self, now: Instant) {
        self.is_leaving = true;
        if self.leave_by.is_none() {
            self.leave_by = Some(now + LEAVE_GRACE);
        }
    }

    /// Returns true, once, when a leaving member has nothing more to record or has waited long enough.
    pub fn poll_departure(&mut self, now: Instant) -> bool {
        let Some(leave_by) = self.leave_by else { return false };
        if !self.starting.is_empty() && now < leave_by {
            return false;
        }
        self.leave_by = None;
        true
    }

    /// Takes a report of a missed run, or a message about clocks. Returns false for any other input.
    pub fn handle_input(&mut self, input: &LayerInput, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        if let LayerInput::Annotation(_, TAG_MISS, report) = input {
            self.misses.handle_report(report, group);
            return true;
        }
        let Some((from, message)) = layer::read(input, TAG_CLOCK) else { return false };
        match message {
            Message::Ask(survey) => layer::send(vec![from], TAG_CLOCK, &Message::Time(survey, now.wall), outbox),
            Message::Time(survey, time) => {
                for pending in self.pending.values_mut() {
                    pending.handle_time(from, survey, time);
                }
            }
        }
        true
    }

    /// Returns true if nothing waits to be answered, appended or stored, so that a poll can be skipped.
    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
            && self.updates.is_idle()
            && self.listings.is_empty()
            && self.leave_by.is_none()
            && self.withdrawals.is_idle()
            && self.misses.is_idle()
    }

    /// Takes each request as far as it can go. Returns true if there is an output, or an entry was appended.
    pub fn poll(&mut self, work: &Work, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let unconfirmed_before = group.unconfirmed();
        self.poll_pending(work, group, outbox, now);
        self.updates.append(group, now);
        self.withdrawals.poll(group, outbox, now);
        self.misses.poll(group, outbox, now);
        self.updates.answer_confirmed(group, outbox);
        self.poll_listings(group, outbox, now);
        !outbox.is_empty() || group.unconfirmed() != unconfirmed_before
    }

    /// Returns the earliest timer of a claim, a listing or the member's departure.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let of_claims = self.pending.values().filter_map(Pending::poll_timeout);
        let of_listings = self.listings.values().map(|listing| listing.deadline);
        of_claims.chain(of_listings).chain(self.leave_by).min()
    }

    /// Advances the requests without a verdict, and answers those that get one.
    fn poll_pending(&mut self, work: &Work, group: &mut Group, outbox: &mut Outbox, now: Now) {
        // The map is moved out for the loop, whose steps change other fields.
        let mut all_pending = std::mem::take(&mut self.pending);
        let mut answered = Vec::new();
        for (&request, pending) in &mut all_pending {
            let answer = match self.advance(pending, work, group, outbox, now) {
                Ok(None) => continue,
                Ok(Some(verdict)) => Ok(verdict),
                Err(error) => Err(error),
            };
            self.note_answer(request, pending.key, &answer);
            outbox.push_back(Output::Answer(request, ServiceAnswer::Claimed(answer)));
            answered.push(request);
        }
        for request in answered {
            all_pending.remove(&request);
        }
        self.pending = all_pending;
    }

    /// Returns the verdict on a request, once there is one. Withdraws its claim if that cannot be waited for.
    fn advance(
        &mut self,
        pending: &mut Pending,
        work: &Work,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<Option<Verdict>, ClaimError> {
        if self.is_leaving {
            self.abandon_attempt(pending);
            return Err(Ended.into());
        }
        if pending.must_start_over(group) {
            self.abandon_attempt(pending);
        }
        let result = pending.advance(&mut self.last_survey, work, group, outbox, now);
        if matches!(result, Err(ClaimError::NoQuorum)) {
            self.abandon_attempt(pending);
        }
        result
    }

    /// Withdraws the claim that a request has appended, if any. It may still be confirmed, and must not hold the key
    /// then.
    fn abandon_attempt(&mut self, pending: &mut Pending) {
        if let Some(id) = pending.start_over() {
            self.report_end((pending.key, id), None, None);
        }
    }

    fn note_answer(&mut self, request: u64, key: RunKey, answer: &Result<Verdict, ClaimError>) {
        match answer {
            Ok(Verdict::Won(id)) => {
                info!(target: LOG_TARGET, key = self.misses.title(request), claim = %id, "a once-key is won");
                self.won.insert(request, (key, *id));
                self.starting.insert(request);
            }
            Ok(Verdict::Taken(run)) => {
                info!(target: LOG_TARGET, key = self.misses.title(request), runner = run.runner.as_str(), "a once-key is taken");
                self.misses.close(request);
            }
            Ok(Verdict::TakenLongAgo(_)) => {
                info!(target: LOG_TARGET, key = self.misses.title(request), "a once-key is taken");
                self.misses.close(request);
            }
            Err(error) => self.misses.fail(request, &reason_for(error)),
        }
    }

    /// Answers the requests for the list of runs, once this member is up to date or their time is up.
    fn poll_listings(&mut self, group: &Group, outbox: &mut Outbox, now: Now) {
        let mut answered = Vec::new();
        for (&request, listing) in &mut self.listings {
            let Some(reached) = listing.poll(group, now.instant) else { continue };
            let missed = self.misses.list(group, now);
            let list = RunList { runs: group.runs(|_| true), is_current: reached.is_some(), missed };
            outbox.push_back(Output::Answer(request, ServiceAnswer::Runs(Ok(list))));
            answered.push(request);
        }
        for request in answered {
            self.listings.remove(&request);
        }
    }

    /// Returns the request that has won with a claim, unless its run has ended.
    fn winner_of(&self, claim: Claim) -> Option<u64> {
        self.won.iter().find(|(_, won)| **won == claim).map(|(request, _)| *request)
    }
}

/// Fails in a group without fixed voters, both halves of which could confirm a claim after a split.
fn require_fixed_voters(group: &Group) -> Result<(), ClaimError> {
    if group.initial_config().is_some() { Ok(()) } else { Err(ClaimError::NeedsVoters) }
}

/// Says why a run was missed.
fn reason_for(error: &ClaimError) -> String {
    match error {
        ClaimError::NoQuorum => "no quorum confirmed its claim in time".into(),
        ClaimError::Undecided(rival) => format!("{rival} claimed it first, but did not begin"),
        ClaimError::Full => "the group has had too many keys like it within an hour".into(),
        ClaimError::Ended(_) => "its member was stopping".into(),
        ClaimError::Barred(why) => why.clone(),
        ClaimError::NeedsVoters | ClaimError::BacklogFull(_) => error.to_string(),
    }
}
