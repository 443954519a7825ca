//! The claims and the record of jobs that run once. Only a group with fixed voters can hold their entries.

use history::{Author, MessageId};

use super::{Group, Now};
use crate::error::BacklogFull;
use crate::extension::{self, TAG_MISS};
use crate::service::once::{self, Label, Step};
use crate::service::{ClaimTime, Level, RecordedRun, Run, RunKey, RunName, RunState};
use crate::timestamp::Timestamp;

impl Group {
    /// Claims a key. Once the claim is [confirmed](Self::has_confirmed), [`run`](Self::run) tells whose it is.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn claim(&mut self, key: RunKey, now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Step::Claim { key, runner: self.name().clone(), at: now.wall }.to_body(), now)
    }

    /// Like [`claim`](Self::claim), at level 2. Only such claims let old keys expire there.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn claim_at(&mut self, key: RunKey, time: ClaimTime, now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Step::TimedClaim { key, runner: self.name().clone(), at: now.wall, time }.to_body(), now)
    }

    /// Records that the caller of [`claim_at`](Self::claim_at) knows that it has won.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn begin_run(&mut self, (key, claim): (RunKey, MessageId), now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Step::Begin { key, claim }.to_body(), now)
    }

    /// Returns the used part of the limit on new keys within an hour. At 1, further keys are refused.
    pub fn run_key_usage(&self, now: Now) -> f64 {
        self.engine.voting.fold().run_key_usage(now.wall)
    }

    /// Returns true if the run of a key is known to have begun, or `None` if it was claimed at level 1, which does not
    /// record that.
    pub fn has_begun(&self, key: RunKey) -> Option<bool> {
        self.engine.voting.fold().has_begun(key)
    }

    /// Records the end of a claim's run. Without a state the run never began, and the key is free again.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn end_run(
        &mut self,
        (key, claim): (RunKey, MessageId),
        state: Option<RunState>,
        now: Now,
    ) -> Result<MessageId, BacklogFull> {
        self.put(Step::End { key, claim, state }.to_body(), now)
    }

    /// Claims a key, and puts its text on record. From level 2 on it needs a `time`.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn claim_named(&mut self, name: &RunName, time: Option<ClaimTime>, now: Now) -> Result<MessageId, BacklogFull> {
        let key = name.key();
        let claim = match time {
            None => self.claim(key, now),
            Some(time) if self.level() < Level::THREE => self.claim_at(key, time, now),
            Some(time) => {
                let runner = self.name().clone();
                self.put(Step::FamilyClaim { key, runner, at: now.wall, time, family: name.family() }.to_body(), now)
            }
        }?;
        // The claim stands even if its text finds no room.
        let _ = self.label_run(name, claim, now);
        Ok(claim)
    }

    /// Records the text of a claim's key, and that this process of the member will report the end of its run.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn label_run(&mut self, name: &RunName, claim: MessageId, now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Label { claim, name: name.clone() }.to_body(), now)
    }

    /// Appends the report of a missed run, which reaches every member's layers as an annotation.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    #[doc(hidden)]
    pub fn report_miss(&mut self, report: &[u8], now: Now) -> Result<MessageId, BacklogFull> {
        self.put(extension::annotation_body(TAG_MISS, report), now)
    }

    /// Returns the time from which every claimed key is still on record. An earlier one may have been forgotten.
    #[doc(hidden)]
    pub fn run_horizon(&self, now: Now) -> Timestamp {
        once::horizon(self.engine.voting.fold().runs().map(|(_, run)| run.since).collect(), now.wall)
    }

    /// Returns the run of a key. It counts as lost while the process that is to report its end is not on the roster.
    pub fn run(&self, key: RunKey) -> Option<Run> {
        self.recorded_run(key).map(|recorded| recorded.run)
    }

    /// Returns all that is known about the run of a key.
    pub fn recorded_run(&self, key: RunKey) -> Option<RecordedRun> {
        let fold = self.engine.voting.fold();
        let mut run = fold.run(key)?.clone();
        let reporter = fold.labels().reporter(key, run.claim);
        let has_ended = run.state != RunState::Running;
        let mut present = self.roster().map(|it| Author::new(it.rank.peer.uuid(), it.incarnation.0).session());
        if !has_ended && !present.any(|session| session == reporter) {
            run.state = RunState::Lost;
        }
        Some(RecordedRun { key, name: fold.labels().name(key).cloned(), run, has_ended })
    }

    /// Returns the runs on record whose logged state `is_wanted`, the oldest first.
    pub fn runs(&self, is_wanted: impl Fn(RunState) -> bool) -> Vec<RecordedRun> {
        let wanted = self.engine.voting.fold().runs().filter(|(_, run)| is_wanted(run.state));
        let mut runs: Vec<_> = wanted.filter_map(|(key, _)| self.recorded_run(key)).collect();
        runs.sort_by_key(|recorded| (recorded.run.since, recorded.run.claim));
        runs
    }
}
