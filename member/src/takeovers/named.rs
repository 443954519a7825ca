//! The shell's `takeover NAMES`: the checks before it asks the leader, and what it can report afterwards.
//!
//! A takeover lets the group go on without lost voters, and loses what only they had. So the person must name exactly
//! the missing ones. If Ana types `takeover ben` while Cy is missing too, she is refused and gets the right names.
//! After a takeover she is told up to which index the old history was kept.

use std::time::{Duration, Instant};

use group::{Group, Name, TakeoverError, Timestamp};
use history::{Lineage, Log};
use overlay::PeerId;

use crate::lost::{GiveUpError, TakenOver};

/// The longest wait for this member to learn who the voters are. It may have joined only to give the command.
const CATCH_UP_TIME: Duration = Duration::from_secs(5);

/// A command whose names have not been checked yet.
#[derive(Clone, Debug)]
pub(super) struct Unchecked {
    pub(super) names: Vec<String>,
    pub(super) check_by: Instant,
}

/// The state of the log before the leader was asked. The leader's answers do not say whether it has taken over, so the
/// command compares the log with this.
#[derive(Clone, Debug)]
pub(super) struct Before {
    lineage: Lineage<PeerId>,
    attempts: u64,
}

impl Unchecked {
    pub(super) fn new(names: Vec<String>, now: Instant) -> Self {
        Self { names, check_by: now + CATCH_UP_TIME }
    }

    /// Returns true once this member knows as much as those in reach, or has waited long enough for that.
    pub(super) fn is_due(&self, group: &Group, now: Instant) -> bool {
        let log = group.history().log();
        let is_ahead = |peer| {
            log.log_status_of(peer).is_some_and(|theirs| theirs.decided > log.decided() && !log.is_elsewhere(peer))
        };
        let is_current = log.config().is_some() && (group.has_quorum() || !group.reachable().any(is_ahead));
        is_current || self.check_by <= now
    }

    /// Returns the voters to give up, if the names are exactly those of the missing ones.
    pub(super) fn check(&self, group: &Group) -> Result<Vec<PeerId>, GiveUpError> {
        let log = group.history().log();
        if group.has_quorum() && log.config().is_some() {
            return Err(GiveUpError::Refused(TakeoverError::Held));
        }
        // A member that the group has left behind misses other voters than the leader does.
        if log.is_superseded() || group.voter_view().refused_by().is_some() {
            return Err(GiveUpError::LeftBehind);
        }
        let missing = group.missing_voters();
        let mut expected: Vec<_> = missing.iter().map(|name| Name::key_of(name.as_str())).collect();
        let mut given: Vec<_> = self.names.iter().map(|name| Name::key_of(name)).collect();
        expected.sort_unstable();
        given.sort_unstable();
        let are_names_right = given == expected;
        // A wrong name is reported first, so that nobody starts more members only to hear of it then. But a member that
        // has not learnt who the voters are cannot list the right names.
        let knows_voters = log.config().is_some();
        if log.disks_lacking() > 0 && (are_names_right || !knows_voters) {
            return Err(GiveUpError::TooFewDisks(log.disks_lacking()));
        }
        if !are_names_right {
            return Err(GiveUpError::Refused(TakeoverError::Others(missing)));
        }
        // A leader whose disk has failed begins no takeover, so waiting for one would be in vain.
        if group.believes_to_lead() && log.has_failed_disk(log.me()) {
            return Err(GiveUpError::Unfinished(Vec::new()));
        }

        let mut lost = log.missing_voters();
        // At the leader, the names have always sufficed, even if a missing voter has gone over to a later history.
        if group.believes_to_lead() {
            for voter in log.missing_voters() {
                lost.extend(group.voter_view().voters_ahead(voter).iter().map(|ahead| ahead.id));
            }
        }
        Ok(lost)
    }
}

impl Before {
    pub(super) fn new(group: &Group) -> Self {
        let log = group.history().log();
        Self { lineage: log.lineage().clone(), attempts: attempts_seen(log) }
    }

    /// Turns the end of the wait for a quorum into the verdict on the command.
    pub(super) fn judge(
        &self,
        wait: Result<(), GiveUpError>,
        group: &Group,
        now: Timestamp,
    ) -> Result<TakenOver, GiveUpError> {
        let log = group.history().log();
        let has_begun = log.history_id() != self.lineage.history_id() || attempts_seen(log) > self.attempts;
        if !has_begun {
            // If there is a quorum all the same, the missing voters have come back.
            return Err(wait.err().unwrap_or(GiveUpError::Refused(TakeoverError::Held)));
        }
        let kept_through = log.lineage().shared(&self.lineage).min(log.decided());
        Ok(TakenOver {
            has_quorum: wait.is_ok(),
            was_automatic: false,
            kept_through,
            last_write: last_write(kept_through, group, now),
        })
    }
}

/// Returns a time by which everything up to an index had been written, if one is known.
pub(super) fn last_write(through: u64, group: &Group, now: Timestamp) -> Option<Timestamp> {
    let upper_bound = group.history().log().last_write_millis(through).map(Timestamp::from_millis);
    // That the last write is no later than some time in the future tells nobody anything.
    upper_bound.filter(|bound| *bound <= now)
}

/// Counts the takeovers that this member has heard of, finished or not. Each raises the history of the ballots.
fn attempts_seen(log: &Log<PeerId>) -> u64 {
    log.seen().map_or(0, |ballot| ballot.history_id.unstamped().number)
}
