//! The state machine of one request for a once-key, until it has a verdict.
//!
//! A once-key lets only one host run a command. Each host appends a *claim* to the log, and the first claim gets the
//! key:
//!
//! ```text
//! New --> AskingClocks --> Confirming --> won, if this claim was first
//!  ^                           |
//!  |                           v
//!  `--- the key is free --- Watching ---> taken, once the other run has begun
//! ```
//!
//! A request that finds its key taken has not lost yet. For example, alpha's claim times out, so alpha tells its caller
//! that it has failed, and appends a withdrawal. The log may still confirm that claim, followed by beta's claim and
//! then by the withdrawal. If beta gave up at once, nobody would run the command. So beta watches the key until alpha's
//! run has begun, and claims it again if it becomes free instead.
//!
//! At level 1 of the group's rules, a claim carries no time from the voters' clocks, so `AskingClocks` is left out, and
//! the log does not say when a run has begun.

use std::time::{Duration, Instant};

use group::service::{ClaimTime, Level, Run, RunKey, RunName, RunState};
use group::{BacklogFull, Group, Now, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::clocks::Survey;
use crate::output::Outbox;
use crate::output::verdict::{ClaimError, Verdict};
use crate::work::Work;

/// The longest wait for another claim's withdrawal at level 1, whose log does not say when a run has begun.
const WITHDRAWAL_WAIT: Duration = Duration::from_secs(1);

/// The number of confirmed claims that leave a key free, after which the group's record of keys must be full.
const MAX_ATTEMPTS: u8 = 3;

/// A request that waits for its verdict.
#[derive(Clone, Debug)]
pub(super) struct Pending {
    pub(super) key: RunKey,
    /// The text of which the key is the hash, if the caller wants that on record.
    name: Option<RunName>,
    stage: Stage,
    /// The number of its claims that were confirmed, and still left the key free.
    failed_attempts: u8,
    /// `None` once the caller has given up.
    deadline: Option<Instant>,
    /// True if the caller waits for a quorum to return, as with `--wait`.
    waits_out_outages: bool,
}

#[derive(Clone, Debug)]
enum Stage {
    /// No claim is under way.
    New,
    /// The voters are being asked for the time that the claim will carry.
    AskingClocks(Survey),
    /// The claim with this id is appended, and waits for its confirmation.
    Confirming(MessageId),
    /// Another claim has the key.
    Watching { since: Instant },
}

/// What one stage has decided.
enum Step {
    Wait,
    Enter(Stage),
    Done(Verdict),
}

impl Pending {
    pub(super) fn new(key: RunKey, name: Option<RunName>, deadline: Instant, waits_out_outages: bool) -> Self {
        Self { key, name, stage: Stage::New, failed_attempts: 0, deadline: Some(deadline), waits_out_outages }
    }

    /// Notes that the caller has gone. The request then ends at the next [`advance`](Self::advance), and cannot win.
    pub(super) fn give_up(&mut self) {
        self.deadline = None;
    }

    /// Takes a voter's answer to the survey with some number, which may belong to another request.
    pub(super) fn handle_time(&mut self, from: PeerId, number: u64, time: Timestamp) {
        if let Stage::AskingClocks(survey) = &mut self.stage {
            survey.handle_answer(from, number, time);
        }
    }

    /// Goes back to the first stage. Returns the id of the claim that was waiting for its confirmation, if any, which
    /// the caller must withdraw.
    pub(super) fn start_over(&mut self) -> Option<MessageId> {
        match std::mem::replace(&mut self.stage, Stage::New) {
            Stage::Confirming(id) => Some(id),
            Stage::New | Stage::AskingClocks(_) | Stage::Watching { .. } => None,
        }
    }

    /// Goes through as many stages as possible. Returns the verdict, or `None` if the request must wait.
    ///
    /// After [`ClaimError::NoQuorum`], a claim may be left that the log can still confirm. The caller gets it from
    /// [`start_over`](Self::start_over).
    pub(super) fn advance(
        &mut self,
        last_survey: &mut u64,
        work: &Work,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<Option<Verdict>, ClaimError> {
        let is_late = self.is_late(now);
        loop {
            let step = match self.stage {
                Stage::New => self.begin_attempt(last_survey, work, group, now)?,
                Stage::AskingClocks(_) if is_late => return Err(ClaimError::NoQuorum),
                Stage::AskingClocks(ref mut survey) => match survey.poll(group, outbox, now) {
                    Some(time) => self.append_claim(Some(time), group, now)?,
                    None => Step::Wait,
                },
                Stage::Confirming(id) => self.check_confirmation(id, group, now)?,
                Stage::Watching { since } => self.watch(since, group, now)?,
            };
            match step {
                Step::Wait => return Ok(None),
                Step::Enter(stage) => self.stage = stage,
                Step::Done(verdict) => return Ok(Some(verdict)),
            }
        }
    }

    /// Returns true if the caller waits out outages, and the present attempt has run into one. A claim that stayed
    /// unconfirmed during the outage would use up its key if this host went down meanwhile.
    pub(super) fn must_start_over(&self, group: &Group) -> bool {
        if !self.waits_out_outages {
            return false;
        }
        match self.stage {
            Stage::AskingClocks(_) => !group.has_quorum(),
            Stage::Confirming(id) if group.has_confirmed(id) => false,
            // A claim that has settled without being confirmed was dropped when two histories met.
            Stage::Confirming(id) => !group.has_quorum() || group.backlog().has_settled(id),
            Stage::New | Stage::Watching { .. } => false,
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let survey_due = match &self.stage {
            Stage::AskingClocks(survey) => survey.poll_timeout(),
            _ => None,
        };
        self.deadline.into_iter().chain(survey_due).min()
    }

    /// Decides in [`Stage::New`] whether this member may claim the key at the moment.
    fn begin_attempt(
        &self,
        last_survey: &mut u64,
        work: &Work,
        group: &mut Group,
        now: Now,
    ) -> Result<Step, ClaimError> {
        // A member whose host check fails claims nothing. It only watches whether another takes the key, so that its
        // caller can tell.
        if let Some(objection) = work.host_objection() {
            if group.is_key_taken(self.key) {
                return Ok(Step::Enter(Stage::Watching { since: now.instant }));
            }
            return if self.is_late(now) { Err(ClaimError::Barred(objection)) } else { Ok(Step::Wait) };
        }
        if self.is_late(now) {
            return Err(ClaimError::NoQuorum);
        }
        if self.waits_out_outages && !group.has_quorum() {
            return Ok(Step::Wait);
        }
        // A voter refuses this member as removed. A leader that was removed too, and whose version is too old to
        // suspend itself, would still confirm the claim.
        if group.voter_view().refused_by().is_some() {
            return Ok(Step::Wait);
        }
        // Without this wait, the first claims of a new group would get only the guarantees of level 1.
        if group.is_upgrading() {
            return Ok(Step::Wait);
        }
        if group.level() < Level::TWO {
            return Ok(self.append_claim(None, group, now)?);
        }
        *last_survey += 1;
        Ok(Step::Enter(Stage::AskingClocks(Survey::new(*last_survey, group))))
    }

    fn append_claim(&self, time: Option<ClaimTime>, group: &mut Group, now: Now) -> Result<Step, BacklogFull> {
        let id = match (&self.name, time) {
            (Some(name), _) => group.claim_named(name, time, now)?,
            (None, Some(time)) => group.claim_at(self.key, time, now)?,
            (None, None) => group.claim(self.key, now)?,
        };
        Ok(Step::Enter(Stage::Confirming(id)))
    }

    /// Looks in [`Stage::Confirming`] at who has the key, once the claim `id` is confirmed.
    fn check_confirmation(&mut self, id: MessageId, group: &Group, now: Now) -> Result<Step, ClaimError> {
        // Nobody would run the command for a caller that has gone, so even a confirmed claim must be withdrawn.
        if self.deadline.is_none() {
            return Err(ClaimError::NoQuorum);
        }
        if !group.has_confirmed(id) {
            return if self.is_late(now) { Err(ClaimError::NoQuorum) } else { Ok(Step::Wait) };
        }
        match group.run(self.key) {
            Some(run) if run.claim == id => Ok(Step::Done(Verdict::Won(id))),
            _ if group.is_key_taken(self.key) => Ok(Step::Enter(Stage::Watching { since: now.instant })),
            // Either an earlier claim had the key and has been withdrawn since, or the record had no room for the key.
            // Only the second keeps happening.
            _ if self.failed_attempts + 1 == MAX_ATTEMPTS => Err(ClaimError::Full),
            _ => {
                self.failed_attempts += 1;
                Ok(Step::Enter(Stage::New))
            }
        }
    }

    /// Waits in [`Stage::Watching`] until the other claim's run has begun, or that claim is withdrawn.
    fn watch(&self, since: Instant, group: &Group, now: Now) -> Result<Step, ClaimError> {
        if let Some(run) = group.old_run(self.key) {
            return Ok(Step::Done(Verdict::TakenLongAgo(run)));
        }
        let Some(run) = group.run(self.key) else { return Ok(Step::Enter(Stage::New)) };
        if self.has_rival_begun(&run, since, group, now) {
            Ok(Step::Done(Verdict::Taken(run)))
        } else if self.is_late(now) {
            Err(ClaimError::Undecided(run.runner))
        } else {
            Ok(Step::Wait)
        }
    }

    /// Returns true if the run of another claim has begun.
    fn has_rival_begun(&self, run: &Run, watched_since: Instant, group: &Group, now: Now) -> bool {
        // From level 2 on, only the log counts. A run also looks lost while its member is away, which proves nothing.
        if let Some(has_begun) = group.has_begun(self.key) {
            return has_begun;
        }
        if run.state != RunState::Running {
            return true;
        }
        // For a claim of level 1, this is a guess. A withdrawal would be among the unconfirmed entries, so the run has
        // probably begun if there are none, or if they have had time to be confirmed.
        group.unconfirmed() == 0 || watched_since + WITHDRAWAL_WAIT <= now.instant
    }

    /// Returns true if the caller's time is up, or the caller has gone.
    fn is_late(&self, now: Now) -> bool {
        self.deadline.is_none_or(|deadline| deadline <= now.instant)
    }
}
