//! The methods of [`Group`] for jobs that run at most once, however many hosts try.
//!
//! Suppose that cron starts the nightly backup on a, b and c, each with the *key* `backup-2026-12-30`:
//!
//! 1. Each host puts a claim for that key into the log, with [`Group::claim_named`].
//! 2. The first claim in the log wins. Every member reads the same log, so [`Group::run`] names the same winner
//!    everywhere.
//! 3. The winner records that it knows of its win ([`Group::begin_run`]), runs the job, and records the outcome
//!    ([`Group::end_run`]). The claim alone does not show that the job began, because a claim that has timed out can
//!    still be confirmed, ahead of its withdrawal.
//!
//! A claim holds only a hash of the key, so a *label* with its text follows. The form of a claim depends on the level
//! of the group's rules. From level 2 on, a claim carries the time on the voters' clocks, so that no single wrong clock
//! can expire keys. From level 3 on, it also names the key's family, all keys that differ only in their digits.
//!
//! This file only appends entries and reads the result. The rules are in `crate::service::once`. Only a group with a
//! fixed number of voters can hold these entries. The results come from the state that is folded from the confirmed
//! entries.

use std::collections::BTreeMap;
use std::time::Duration;

use history::{Author, MessageId};

use super::{Group, Now};
use crate::error::BacklogFull;
use crate::layer::{self, TAG_MISS};
use crate::service::once::{Label, Outcome, Step};
use crate::service::{
    ClaimTime, FamilyName, FamilyRecord, Horizon, Level, OldRun, RecordedRun, Run, RunKey, RunName, RunState,
};

impl Group {
    /// Claims a key. Once the claim is [confirmed](Self::has_confirmed), [`run`](Self::run) tells whose it is.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn claim(&mut self, key: RunKey, now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Step::Claim { key, runner: self.name().clone(), at: now.wall }.to_body(), now)
    }

    /// Like [`claim`](Self::claim), for a group at level 2 or above, with the time on the voters' clocks. Only such
    /// claims let old keys expire there.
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

    /// Returns how much of the room for keys under an hour old is used, as a fraction. At 1, further keys are refused.
    pub fn run_key_usage(&self, now: Now) -> f64 {
        self.engine.voting.fold().once_keys().usage(now.wall)
    }

    /// Returns true if the run of a key is known to have begun, or `None` if it was claimed at level 1, which does not
    /// record that.
    pub fn has_begun(&self, key: RunKey) -> Option<bool> {
        self.engine.voting.fold().once_keys().has_begun(key)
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

    /// Records how long a run took, and the end of its `output`. This must come before [`end_run`](Self::end_run).
    /// Without a `duration`, the time since the claim counts.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn describe_run(
        &mut self,
        (key, claim): (RunKey, MessageId),
        duration: Option<Duration>,
        output: &str,
        now: Now,
    ) -> Result<MessageId, BacklogFull> {
        let since_claim = self.run(key).map(|run| now.wall.saturating_since(run.since));
        let duration = duration.or(since_claim).unwrap_or_default();
        self.put(Outcome::new((key, claim), duration, output).to_body(), now)
    }

    /// Returns how long the run of a key took, if the group still knows that.
    pub fn run_duration(&self, key: RunKey) -> Option<Duration> {
        self.engine.voting.fold().outcomes().duration(key)
    }

    /// Returns the recorded output of a key's failed run, if the group still has it.
    pub fn run_output(&self, key: RunKey) -> Option<&str> {
        self.engine.voting.fold().outcomes().output(key)
    }

    /// Returns when each recurring job last succeeded and failed.
    pub fn run_families(&self) -> &BTreeMap<FamilyName, FamilyRecord> {
        self.engine.voting.fold().outcomes().families()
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
        // A label decides nothing, so the claim stands even if the backlog has no room for its label.
        let _ = self.label_run(name, claim, now);
        Ok(claim)
    }

    /// Records the text of a claim's key, and that this process of the member will report the end of its run. A member
    /// that has restarted during the run calls this again, or the run would count as lost.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn label_run(&mut self, name: &RunName, claim: MessageId, now: Now) -> Result<MessageId, BacklogFull> {
        self.put(Label { claim, name: name.clone() }.to_body(), now)
    }

    /// Appends the report that a job was due but did not run, for example for lack of a quorum. The report decides
    /// nothing, so it travels as an annotation, an entry that the group only passes to the layers above it.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn report_miss(&mut self, report: &[u8], now: Now) -> Result<MessageId, BacklogFull> {
        self.put(layer::annotation_body(TAG_MISS, report), now)
    }

    /// Returns how far back the record of keys is complete.
    pub fn run_horizon(&self, now: Now) -> Horizon<'_> {
        self.engine.voting.fold().once_keys().horizon(now.wall)
    }

    /// Returns true if a claim of this key would lose.
    pub fn is_key_taken(&self, key: RunKey) -> bool {
        let keys = self.engine.voting.fold().once_keys();
        keys.get(key).is_some() || keys.get_old(key).is_some()
    }

    /// Returns what is left of the run of a key that has shrunk to make room for later ones.
    pub fn old_run(&self, key: RunKey) -> Option<OldRun> {
        self.engine.voting.fold().once_keys().get_old(key)
    }

    /// Returns the run of a key, unless that is [old](Self::old_run). It counts as lost while the process that is to
    /// report its end is not in the roster.
    pub fn run(&self, key: RunKey) -> Option<Run> {
        self.recorded_run(key).map(|recorded| recorded.run)
    }

    /// Returns all that is known about the run of a key.
    pub fn recorded_run(&self, key: RunKey) -> Option<RecordedRun> {
        let fold = self.engine.voting.fold();
        let mut run = fold.once_keys().get(key)?.clone();
        let reporter = fold.labels().reporter(key, run.claim);
        let has_ended = run.state != RunState::Running;
        // A process that dies logs no end, so its run would look active for ever. A session identifies one process of a
        // member, which means that the same member after a restart does not count as the reporter.
        let mut sessions = self.roster().map(|it| Author::new(it.rank.peer.uuid(), it.incarnation.0).session());
        if !has_ended && !sessions.any(|session| session == reporter) {
            run.state = RunState::Lost;
        }
        let duration = self.run_duration(key);
        let output = self.run_output(key).map(String::from);
        Some(RecordedRun { key, name: fold.labels().name(key).cloned(), run, has_ended, duration, output })
    }

    /// Returns the runs on record that are not [old](Self::old_run), the oldest first. `is_wanted` picks them by their
    /// state in the log, in which a lost run is still running.
    pub fn runs(&self, is_wanted: impl Fn(RunState) -> bool) -> Vec<RecordedRun> {
        let wanted = self.engine.voting.fold().once_keys().iter().filter(|(_, run)| is_wanted(run.state));
        let mut runs: Vec<_> = wanted.filter_map(|(key, _)| self.recorded_run(key)).collect();
        runs.sort_by_key(|recorded| (recorded.run.since, recorded.run.claim));
        runs
    }
}
