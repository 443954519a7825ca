//! The commands about keys that run once.

use std::time::Duration;

use group::Now;
use group::service::{RunKey, RunName, RunState};
use history::MessageId;

use super::Member;
use crate::output::{Answer, Output};
use crate::verdict::{ClaimError, MissedRun, RunDetails};

impl Member {
    /// Claims a key. [`Answer::Claimed`] follows within the [`confirm_timeout`](crate::confirm_timeout).
    pub fn claim(&mut self, request: u64, key: RunKey, now: Now) {
        if let Err(error) = self.claims.claim(request, key, None, Duration::ZERO, &self.group, now) {
            self.outbox.push_back(Output::Answer(request, Answer::Claimed(Err(error))));
        }
    }

    /// Like [`claim`](Self::claim), and puts the key's text on record.
    pub fn claim_named(&mut self, request: u64, name: RunName, now: Now) {
        self.claim_waiting(request, name, Duration::ZERO, now);
    }

    /// Like [`claim_named`](Self::claim_named), but waits this long for a verdict, up to an hour.
    pub fn claim_waiting(&mut self, request: u64, name: RunName, wait: Duration, now: Now) {
        if let Err(error) = self.claims.claim(request, name.key(), Some(name), wait, &self.group, now) {
            self.outbox.push_back(Output::Answer(request, Answer::Claimed(Err(error))));
        }
    }

    /// Takes over a run that has outlived this member's last process, as if `request` had won its `claim`. Returns false
    /// unless that run is on record here without an end.
    pub fn resume_run(&mut self, request: u64, name: &RunName, claim: MessageId, now: Now) -> bool {
        self.claims.resume(request, name, claim, &mut self.group, now)
    }

    /// Asks for the once-keys on record. [`Answer::Runs`] follows within 3 s.
    pub fn list_runs(&mut self, request: u64, now: Now) {
        if let Err(error) = self.claims.list(request, &mut self.group, now) {
            self.outbox.push_back(Output::Answer(request, Answer::Runs(Err(error))));
        }
    }

    /// Records that the caller of a claim knows that it has won. Later claims of the key wait for this.
    pub fn begin_run(&mut self, claim: u64) {
        self.claims.begin(claim, &self.group);
    }

    /// Like [`end_run`](Self::end_run), for a run with an exit code, and also records its details.
    pub fn finish_run(&mut self, claim: u64, code: u8, details: RunDetails, request: u64) {
        if let Some(won) = self.claims.won_by(claim) {
            self.finish_earlier_run(won, code, details, request);
        }
    }

    /// Like [`end_earlier_run`](Self::end_earlier_run), for a run with an exit code, and also records its details.
    pub fn finish_earlier_run(&mut self, claim: (RunKey, MessageId), code: u8, details: RunDetails, request: u64) {
        self.claims.describe(claim, code, details);
        self.end_earlier_run(claim, RunState::Finished(code), request);
    }

    /// Like [`end_run`](Self::end_run), for the [winning](crate::Verdict::Won) claim of an earlier run of this member.
    pub fn end_earlier_run(&mut self, claim: (RunKey, MessageId), state: RunState, request: u64) {
        self.claims.report_end(claim, Some(state), Some(request));
    }

    /// Records how the run of a claim has ended; without a state it never began, and the key is free again. If there is a
    /// `request`, [`Answer::RunEnded`] follows. Nothing happens to a claim that has failed or has ended already.
    pub fn end_run(&mut self, claim: u64, state: Option<RunState>, request: Option<u64>) {
        self.claims.end(claim, state, request);
    }

    /// Records that a caller could not start the run of a key, and withdraws the `claim` that it has won through an
    /// earlier process, if any. [`Answer::RunEnded`] confirms that.
    ///
    /// # Errors
    ///
    /// The group has no fixed voters.
    pub fn miss_run(
        &mut self,
        request: u64,
        name: RunName,
        claim: Option<MessageId>,
        reason: Option<&str>,
        now: Now,
    ) -> Result<(), ClaimError> {
        self.group.initial_config().ok_or(ClaimError::NeedsVoters)?;
        if let Some(claim) = claim {
            self.claims.withdraw_earlier(request, (name.key(), claim), &self.group);
        }
        self.claims.miss(request, name, reason, &self.group, now);
        Ok(())
    }

    /// Returns the runs that no host has started, as far as this member knows.
    pub fn missed_runs(&self, now: Now) -> Vec<MissedRun> {
        self.claims.misses.list(&self.group, now)
    }
}
