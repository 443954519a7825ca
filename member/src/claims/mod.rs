//! This member's claims of keys that run once, from the request to the recorded end of the run.
//!
//! A claim that times out is withdrawn, but may still be confirmed, ahead of its withdrawal. So a claim that finds its key
//! taken has not lost yet. It waits until the other run has begun, and tries again if the key becomes free instead.
//!
//! A claim is withdrawn only if its caller has not been told that it has won, or says that the command never began. The
//! lack of a `Begin` in the log proves nothing.

mod clocks;
mod misses;
mod rows;
mod withdrawals;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::Record;
use group::extension::{Extension, TAG_MISS};
use group::service::{ClaimTime, Level, MAX_CLAIM_WAIT, Run, RunKey, RunName, RunState};
use group::{BacklogFull, Ended, Group, Name, Now};
use history::MessageId;
use tracing::info;

use self::clocks::{Message, Survey};
pub use self::misses::fuzz_miss;
pub(crate) use self::misses::{Alarm, Miss, Misses};
use self::withdrawals::Withdrawals;
use crate::catch_up::CatchUp;
use crate::envelope::{self, TAG_CLOCK};
use crate::output::{Outbox, Output};
use crate::verdict::{ClaimError, RunList, Verdict};
use crate::work::Work;

/// The wait for a quorum, after which a stale list of runs is better than none.
const LIST_TIMEOUT: Duration = Duration::from_secs(3);

/// The least wait for the confirmation of a claim, or of the end of a run.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait for another claim's withdrawal at level 1, whose log does not say when a run has begun.
const LINGER: Duration = Duration::from_secs(1);

/// The number of confirmed claims that leave a key free, after which the record must be full.
const MAX_ATTEMPTS: u8 = 3;

/// How long a leaving member waits for its winners to begin or withdraw.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// The reason for a miss whose caller has given none.
const GAVE_UP: &str = "its caller gave up";

/// A key, and the entry that claims it.
pub(crate) type Claim = (RunKey, MessageId);

/// Returns the longest wait for a confirmation: long enough to notice that the leader hangs, and to elect another.
pub fn confirm_timeout(group: &Group) -> Duration {
    CONFIRM_TIMEOUT.max(group.patience() * 3)
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Claims {
    /// The requests that wait for a verdict.
    pending: BTreeMap<u64, Pending>,
    /// The claims that have won, and whose runs have not ended.
    won: BTreeMap<u64, Claim>,
    /// Those of them whose runs are not known to have begun.
    starting: BTreeSet<u64>,
    /// The news of runs that waits for room in the backlog.
    unsent: VecDeque<(Claim, News)>,
    /// The requests that wait until the entry of an end is confirmed. The group confirms them in this order.
    unconfirmed_ends: VecDeque<(u64, MessageId, Claim)>,
    /// The number of the last survey.
    surveys: u64,
    listings: BTreeMap<u64, CatchUp>,
    withdrawals: Withdrawals,
    pub(crate) misses: Misses,
    is_leaving: bool,
    /// The end of the [`LAST_WORDS`], while they hold up the departure.
    leave_by: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Pending {
    key: RunKey,
    name: Option<RunName>,
    stage: Stage,
    attempts: u8,
    /// `None` once the caller has given up.
    deadline: Option<Instant>,
    /// True if the caller sits out an outage.
    waits: bool,
}

#[derive(Clone, Debug)]
enum Stage {
    New,
    Dating(Survey),
    Confirming(MessageId),
    /// Another claim was first, as this member has known since this time.
    Watching(Instant),
}

#[derive(Clone, Copy, Debug)]
enum News {
    Begun,
    /// How it has ended, and the request that waits for the confirmation.
    Ended(Option<RunState>, Option<u64>),
}

impl Claims {
    /// `seed` keeps an answer to an earlier run from fitting.
    pub(crate) fn new(seed: u64, records: &[Record], name: &Name) -> Self {
        let withdrawals = Withdrawals::restore(records);
        Self { surveys: seed >> 1, withdrawals, misses: Misses::restore(records, name), ..Self::default() }
    }

    pub(crate) fn claim(
        &mut self,
        request: u64,
        key: RunKey,
        name: Option<RunName>,
        wait: Duration,
        group: &Group,
        now: Now,
    ) -> Result<(), ClaimError> {
        group.charter().ok_or(ClaimError::NeedsVoters)?;
        self.misses.open(request, key, name.clone(), group, now);
        let deadline = Some(now.instant + confirm_timeout(group).max(wait.min(MAX_CLAIM_WAIT)));
        let waits = !wait.is_zero();
        self.pending.insert(request, Pending { key, name, stage: Stage::New, attempts: 0, deadline, waits });
        Ok(())
    }

    /// Withdraws a claim of an earlier process at its caller's word, unless the run is known to have begun.
    pub(crate) fn withdraw_earlier(&mut self, request: u64, claim @ (key, id): Claim, group: &Group) {
        let has_finished =
            group.run(key).is_some_and(|run| run.claim == id && matches!(run.state, RunState::Finished(_)));
        if !has_finished && !self.won.values().any(|won| *won == claim) {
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
        let claim = (name.key(), id);
        let is_open = group.recorded_run(claim.0).is_some_and(|it| it.run.claim == id && !it.has_ended);
        let is_resumed = is_open && !self.is_tending(claim) && group.label_run(name, id, now).is_ok();
        if is_resumed {
            self.won.insert(request, claim);
            self.misses.open(request, claim.0, Some(name.clone()), group, now);
            info!(key = name.as_str(), claim = %id, "a run is resumed");
            // The earlier process may not have lived to say so.
            self.begin(request, group);
        }
        is_resumed
    }

    /// Returns true if this process will report the end of a run, or is doing so.
    pub(crate) fn is_tending(&self, claim: Claim) -> bool {
        self.won.values().any(|won| *won == claim)
            || self.withdrawals.contains(claim)
            || self.unsent.iter().any(|(of, _)| *of == claim)
            || self.unconfirmed_ends.iter().any(|(.., of)| *of == claim)
    }

    pub(crate) fn list(&mut self, request: u64, group: &mut Group, now: Now) -> Result<(), ClaimError> {
        group.charter().ok_or(ClaimError::NeedsVoters)?;
        self.listings.insert(request, CatchUp::begin(LIST_TIMEOUT, group, now));
        Ok(())
    }

    pub(crate) fn begin(&mut self, claim: u64, group: &Group) {
        if self.starting.remove(&claim) {
            info!(key = self.misses.title(claim), "a run has begun");
        }
        let claim = self.won.get(&claim).filter(|_| group.level() >= Level::TWO);
        self.unsent.extend(claim.map(|claim| (*claim, News::Begun)));
    }

    pub(crate) fn end(&mut self, claim: u64, state: Option<RunState>, request: Option<u64>) {
        if let Some(pending) = self.pending.get_mut(&claim) {
            pending.deadline = None;
        }
        if state.is_none() {
            self.misses.fail(claim, GAVE_UP);
        }
        if let Some(claim) = self.won.get(&claim) {
            self.report_end(*claim, state, request);
        }
    }

    pub(crate) fn report_end(&mut self, claim: Claim, state: Option<RunState>, request: Option<u64>) {
        let mut key = None;
        // A connection that closes after another has reported the end must not turn that into a loss.
        if let Some((&winner, _)) = self.won.iter().find(|(_, won)| **won == claim) {
            self.won.remove(&winner);
            self.starting.remove(&winner);
            key = self.misses.close(winner).map(|run| run.title());
        }
        match state {
            Some(RunState::Finished(code)) => info!(key, code, claim = %claim.1, "a run has finished"),
            Some(_) => info!(key, claim = %claim.1, "a run is lost"),
            None => info!(key, claim = %claim.1, "a claim is withdrawn"),
        }
        if state.is_none() {
            self.withdrawals.add(claim);
        }
        self.unsent.push_back((claim, News::Ended(state, request)));
    }

    /// Makes the next poll withdraw the claims without a verdict, and all later ones fail.
    pub(crate) fn leave(&mut self, now: Instant) {
        self.is_leaving = true;
        self.leave_by.get_or_insert(now + LAST_WORDS);
    }

    /// Returns true, once, when a leaving member has nothing more to record.
    pub(crate) fn poll_departure(&mut self, now: Instant) -> bool {
        self.leave_by.take_if(|due| self.starting.is_empty() || *due <= now).is_some()
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(
        &mut self,
        extension: &Extension,
        group: &Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        if let Extension::Annotation(_, TAG_MISS, report) = extension {
            self.misses.handle_report(report, group);
            return true;
        }
        match envelope::read(extension, TAG_CLOCK) {
            Some((from, Message::Ask(number))) => {
                envelope::send(vec![from], TAG_CLOCK, &Message::Time(number, now.wall), outbox);
            }
            Some((from, Message::Time(number, time))) => {
                for pending in self.pending.values_mut() {
                    if let Stage::Dating(survey) = &mut pending.stage {
                        survey.handle_answer(from, number, time);
                    }
                }
            }
            None => return false,
        }
        true
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
            && self.unsent.is_empty()
            && self.unconfirmed_ends.is_empty()
            && self.listings.is_empty()
            && self.leave_by.is_none()
            && self.withdrawals.is_idle()
            && self.misses.is_idle()
    }

    /// Takes each claim as far as it can go, and appends the news of runs. Returns true if anything has happened.
    pub(crate) fn poll(&mut self, work: &Work, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let unconfirmed = group.unconfirmed();
        let mut pending = std::mem::take(&mut self.pending);
        pending.retain(|request, pending| {
            let Some(verdict) = self.advance(pending, work, group, outbox, now).transpose() else { return true };
            match &verdict {
                Ok(Verdict::Won(id)) => {
                    info!(key = self.misses.title(*request), claim = %id, "a once-key is won");
                    self.won.insert(*request, (pending.key, *id));
                    self.starting.insert(*request);
                }
                Ok(Verdict::Taken(run)) => {
                    info!(key = self.misses.title(*request), runner = run.runner.as_str(), "a once-key is taken");
                    self.misses.close(*request);
                }
                Err(error) => self.misses.fail(*request, &reason_for(error)),
            }
            outbox.push_back(Output::Claimed(*request, verdict));
            false
        });
        self.pending = pending;
        while self.append_news(group, now) {}
        self.withdrawals.poll(group, outbox, now);
        self.misses.poll(group, outbox, now);
        while let Some((request, id, _)) = self.unconfirmed_ends.front().filter(|(_, id, _)| group.has_settled(*id)) {
            outbox.extend(group.has_confirmed(*id).then_some(Output::RunEnded(*request)));
            self.unconfirmed_ends.pop_front();
        }
        self.listings.retain(|request, listing| {
            let Some(reached) = listing.poll(group, now.instant) else { return true };
            let missed = self.misses.list(group, now);
            let list = RunList { runs: group.runs(|_| true), is_current: reached.is_some(), missed };
            outbox.push_back(Output::Runs(*request, Ok(list)));
            false
        });
        !outbox.is_empty() || group.unconfirmed() != unconfirmed
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let dues = self.pending.values().flat_map(|pending| match &pending.stage {
            Stage::Dating(survey) => [pending.deadline, survey.poll_timeout()],
            _ => [pending.deadline, None],
        });
        dues.flatten().chain(self.listings.values().map(|listing| listing.deadline)).chain(self.leave_by).min()
    }

    /// Returns the verdict on a claim, once there is one.
    fn advance(
        &mut self,
        pending: &mut Pending,
        work: &Work,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<Option<Verdict>, ClaimError> {
        let (key, is_late) = (pending.key, pending.deadline.is_none_or(|deadline| deadline <= now.instant));
        if self.is_leaving {
            self.start_over(pending);
            return Err(Ended.into());
        }
        if pending.waits && pending.is_stuck(group) {
            // A claim that stayed in the backlog would use up its key if this host went down during the outage.
            self.start_over(pending);
        }
        loop {
            // A barred member only watches whether another takes the key, so that its caller can tell.
            if let (Stage::New, Some(why)) = (&pending.stage, work.host_objection()) {
                if group.run(key).is_none() {
                    return if is_late { Err(ClaimError::Barred(why)) } else { Ok(None) };
                }
                pending.stage = Stage::Watching(now.instant);
            }
            pending.stage = match &mut pending.stage {
                Stage::Confirming(id) if is_late && (pending.deadline.is_none() || !group.has_confirmed(*id)) => {
                    self.start_over(pending);
                    return Err(ClaimError::NoQuorum);
                }
                Stage::New | Stage::Dating(_) if is_late => return Err(ClaimError::NoQuorum),
                Stage::New if pending.waits && !group.has_quorum() => return Ok(None),
                // A leader that was removed too, and is too old to be suspended, would confirm the claim.
                Stage::New if group.refused_by().is_some() => return Ok(None),
                // Otherwise the first claims of a new group would get only the guarantees of level 1.
                Stage::New if group.is_upgrading() => return Ok(None),
                Stage::New if group.level() < Level::TWO => Stage::Confirming(pending.submit(None, group, now)?),
                Stage::New => {
                    self.surveys += 1;
                    Stage::Dating(Survey::new(self.surveys, group))
                }
                Stage::Dating(survey) => match survey.poll(group, outbox, now) {
                    Some(time) => Stage::Confirming(pending.submit(Some(time), group, now)?),
                    None => return Ok(None),
                },
                Stage::Confirming(id) if !group.has_confirmed(*id) => return Ok(None),
                Stage::Confirming(id) => match group.run(key) {
                    Some(run) if run.claim == *id => return Ok(Some(Verdict::Won(*id))),
                    Some(_) => Stage::Watching(now.instant),
                    None if pending.attempts + 1 == MAX_ATTEMPTS => return Err(ClaimError::Full),
                    None => {
                        pending.attempts += 1;
                        Stage::New
                    }
                },
                Stage::Watching(since) => match group.run(key) {
                    Some(run) if is_settled(&run, key, *since, group, now) => return Ok(Some(Verdict::Taken(run))),
                    Some(run) if is_late => return Err(ClaimError::Undecided(run.runner)),
                    Some(_) => return Ok(None),
                    None => Stage::New,
                },
            };
        }
    }

    /// Withdraws a claim that has no verdict. It may still be confirmed, and must not hold the key then.
    fn start_over(&mut self, pending: &mut Pending) {
        if let Stage::Confirming(id) = std::mem::replace(&mut pending.stage, Stage::New) {
            self.report_end((pending.key, id), None, None);
        }
    }

    /// Appends the next news of a run, if the backlog has room. Returns true if it did.
    fn append_news(&mut self, group: &mut Group, now: Now) -> bool {
        let Some(&(claim, news)) = self.unsent.front() else { return false };
        let (appended, request) = match news {
            News::Begun => (group.begin_run(claim, now), None),
            News::Ended(state, request) => (group.end_run(claim, state, now), request),
        };
        let Ok(id) = appended else { return false };
        self.unsent.pop_front();
        self.unconfirmed_ends.extend(request.map(|request| (request, id, claim)));
        true
    }
}

impl Pending {
    /// Returns true if the present attempt has lost its quorum, or its history.
    fn is_stuck(&self, group: &Group) -> bool {
        match self.stage {
            Stage::Dating(_) => !group.has_quorum(),
            Stage::Confirming(id) => !group.has_confirmed(id) && (!group.has_quorum() || group.has_settled(id)),
            Stage::New | Stage::Watching(_) => false,
        }
    }

    fn submit(&self, time: Option<ClaimTime>, group: &mut Group, now: Now) -> Result<MessageId, BacklogFull> {
        match (&self.name, time) {
            (Some(name), _) => group.claim_named(name, time, now),
            (None, Some(time)) => group.claim_at(self.key, time, now),
            (None, None) => group.claim(self.key, now),
        }
    }
}

/// Returns true if another claim's run has begun, which the absence of its member does not show. For a claim of level 1
/// that is a guess: a withdrawal would be among the unconfirmed entries.
fn is_settled(run: &Run, key: RunKey, watched_since: Instant, group: &Group, now: Now) -> bool {
    let guess = || group.unconfirmed() == 0 || watched_since + LINGER <= now.instant;
    group.has_begun(key).unwrap_or_else(|| run.state != RunState::Running || guess())
}

/// Says why a run was missed.
fn reason_for(error: &ClaimError) -> String {
    match error {
        ClaimError::NoQuorum => "no quorum confirmed its claim in time".into(),
        ClaimError::Undecided(rival) => format!("{rival} claimed it first, but did not begin"),
        ClaimError::Full => "the group has had too many keys within an hour".into(),
        ClaimError::Ended(_) => "its member was stopping".into(),
        ClaimError::Barred(why) => why.clone(),
        ClaimError::NeedsVoters | ClaimError::BacklogFull(_) => error.to_string(),
    }
}
