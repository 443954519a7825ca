//! This member's claims of keys that run once, from the request to the recorded end of the run.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use group::service::{Run, RunKey, RunState};
use group::{BacklogFull, Ended, Group, Now};
use history::MessageId;
use thiserror::Error;

/// The longest wait for the confirmation of a claim, or of the end of a run.
pub const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The log's verdict on a claim.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The caller is the only runner.
    Won,
    /// Another caller was first, at this or another member.
    Taken(Run),
}

/// The reasons why nobody was named. The caller must not do the work.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum ClaimError {
    /// The group has no fixed voters, so two parts of it could each name a runner.
    #[error("running once needs a group with fixed voters: start every member with --voters N and --data-dir")]
    NeedsVoters,
    /// The claim was not confirmed in time.
    #[error("no quorum confirmed the claim within {} s, so nothing was run", CONFIRM_TIMEOUT.as_secs())]
    NoQuorum,
    /// The group remembers as many keys as it can, and all are recent.
    #[error("the group has had too many keys within the last hour, so nothing was run")]
    Full,
    /// Too much waits for confirmation.
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
}

/// A key, and the entry that claims it.
type Claim = (RunKey, MessageId);

/// The group confirms a member's entries in their order, so only the front of each queue needs a look.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claims {
    /// The claims that have won or may still win, by the number of their request.
    open: BTreeMap<u64, Claim>,
    /// The requests that wait for a verdict, each with its deadline.
    unconfirmed: VecDeque<(Instant, u64, Claim)>,
    /// The ends that wait for room in the backlog.
    unsent_ends: VecDeque<(Claim, Option<RunState>, Option<u64>)>,
    /// The requests that wait until the entry of an end is confirmed.
    unconfirmed_ends: VecDeque<(u64, MessageId)>,
}

impl Claims {
    pub(crate) fn claim(&mut self, request: u64, key: RunKey, group: &mut Group, now: Now) -> Result<(), ClaimError> {
        group.charter().ok_or(ClaimError::NeedsVoters)?;
        let claim = (key, group.claim(key, now)?);
        self.open.insert(request, claim);
        self.unconfirmed.push_back((now.instant + CONFIRM_TIMEOUT, request, claim));
        Ok(())
    }

    pub(crate) fn end(&mut self, claim: u64, state: Option<RunState>, request: Option<u64>) {
        self.unsent_ends.extend(self.open.remove(&claim).map(|claim| (claim, state, request)));
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.unconfirmed.front().map(|(deadline, ..)| *deadline)
    }

    /// Returns the next request whose claim is confirmed or has timed out, with its outcome.
    pub(crate) fn poll_verdict(&mut self, group: &Group, now: Instant) -> Option<(u64, Result<Verdict, ClaimError>)> {
        let &(deadline, request, (key, id)) = self.unconfirmed.front()?;
        let verdict = if group.has_confirmed(id) {
            let run = group.run(key).ok_or(ClaimError::Full);
            run.map(|run| if run.claim == id { Verdict::Won } else { Verdict::Taken(run) })
        } else if deadline <= now {
            // The claim may still be confirmed, and must not hold the key then.
            self.end(request, None, None);
            Err(ClaimError::NoQuorum)
        } else {
            return None;
        };
        if verdict != Ok(Verdict::Won) {
            self.open.remove(&request);
        }
        self.unconfirmed.pop_front();
        Some((request, verdict))
    }

    /// Returns the next request whose end of a run is confirmed.
    pub(crate) fn poll_ended(&mut self, group: &Group) -> Option<u64> {
        let (request, _) = *self.unconfirmed_ends.front().filter(|(_, id)| group.has_confirmed(*id))?;
        self.unconfirmed_ends.pop_front();
        Some(request)
    }

    /// Appends the next end of a run, if the backlog has room. Returns true if it did.
    pub(crate) fn append_end(&mut self, group: &mut Group, now: Now) -> bool {
        let Some(&(claim, state, request)) = self.unsent_ends.front() else { return false };
        let Ok(id) = group.end_run(claim, state, now) else { return false };
        self.unsent_ends.pop_front();
        self.unconfirmed_ends.extend(request.map(|request| (request, id)));
        true
    }
}
