//! The commands about keys that run once.
//!
//! A caller first claims a key, such as `backup-monday`. If it wins, it tells the member when its command begins, and
//! later how that has ended. Each request has a number, by which these later calls name the claim.

use std::time::Duration;

use group::service::{RunKey, RunName, RunState};
use group::{Group, Now};
use history::MessageId;

use super::Claims;
use crate::output::verdict::{ClaimError, RunDetails};
use crate::output::{Outbox, Output, ServiceAnswer};

/// The commands of one member about once-keys.
#[derive(Debug)]
pub struct Runs<'a> {
    claims: &'a mut Claims,
    group: &'a mut Group,
    outbox: &'a mut Outbox,
}

impl Claims {
    /// Returns the commands about once-keys.
    pub fn runs<'a>(&'a mut self, group: &'a mut Group, outbox: &'a mut Outbox) -> Runs<'a> {
        Runs { claims: self, group, outbox }
    }
}

impl Runs<'_> {
    /// Claims a key. [`ServiceAnswer::Claimed`] follows within the [`confirm_timeout`](super::confirm_timeout).
    pub fn claim(&mut self, request: u64, key: RunKey, now: Now) {
        if let Err(error) = self.claims.claim(request, key, None, Duration::ZERO, self.group, now) {
            self.outbox.push_back(Output::Answer(request, ServiceAnswer::Claimed(Err(error))));
        }
    }

    /// Like [`claim`](Self::claim), but puts the key's text on record, and waits this long for a verdict, up to an
    /// hour.
    pub fn claim_named(&mut self, request: u64, name: RunName, wait: Duration, now: Now) {
        if let Err(error) = self.claims.claim(request, name.key(), Some(name), wait, self.group, now) {
            self.outbox.push_back(Output::Answer(request, ServiceAnswer::Claimed(Err(error))));
        }
    }

    /// Takes over a run that has outlived this member's last process, as if `request` had won its `claim`. Returns false
    /// unless that run is on record here without an end.
    pub fn resume_run(&mut self, request: u64, name: &RunName, claim: MessageId, now: Now) -> bool {
        self.claims.resume(request, name, claim, self.group, now)
    }

    /// Asks for the once-keys on record. [`ServiceAnswer::Runs`] follows within 3 s.
    pub fn list_runs(&mut self, request: u64, now: Now) {
        if let Err(error) = self.claims.list(request, self.group, now) {
            self.outbox.push_back(Output::Answer(request, ServiceAnswer::Runs(Err(error))));
        }
    }

    /// Records that the caller of a claim knows that it has won. Later claims of the key wait for this.
    pub fn begin_run(&mut self, claim: u64) {
        self.claims.begin(claim, self.group);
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

    /// Like [`end_run`](Self::end_run), for the [winning](super::Verdict::Won) claim of an earlier run of this member.
    pub fn end_earlier_run(&mut self, claim: (RunKey, MessageId), state: RunState, request: u64) {
        self.claims.report_end(claim, Some(state), Some(request));
    }

    /// Records how the run of a claim has ended; without a state it never began, and the key is free again. If there is a
    /// `request`, [`ServiceAnswer::RunEnded`] follows. Nothing happens to a claim that has failed or has ended already.
    pub fn end_run(&mut self, claim: u64, state: Option<RunState>, request: Option<u64>) {
        self.claims.end(claim, state, request);
    }

    /// Records that a caller could not start the run of a key, and withdraws the `claim` that it has won through an
    /// earlier process, if any. [`ServiceAnswer::RunEnded`] confirms that.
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
            self.claims.withdraw_earlier(request, (name.key(), claim), self.group);
        }
        self.claims.miss(request, name, reason, self.group, now);
        Ok(())
    }
}
