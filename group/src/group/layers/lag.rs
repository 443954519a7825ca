//! How far this member is behind its leader, from the heartbeats of the leader's log.
//!
//! A busy follower is always a little behind. So lag is measured in time: the age of the oldest length that the leader has
//! shown and this member has not reached.

use std::time::{Duration, Instant};

use history::{Ballot, Log};
use overlay::PeerId;

/// The greatest lag of a member that counts as caught up, unless the timeout is longer.
const MAX_LAG: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(crate) struct Lag {
    /// The leader's decided length that this member is working towards, and when it was shown.
    target: Option<(u64, Instant)>,
    /// When the last length that it has reached was shown.
    reached: Option<Instant>,
    /// The leader's ballot.
    ballot: Option<Ballot<PeerId>>,
}

impl Lag {
    pub(super) fn handle_beat(&mut self, ballot: Ballot<PeerId>, decided: u64, now: Instant) {
        // Another leader may have another history, with a shorter log.
        if self.ballot.replace(ballot) != Some(ballot) || self.target.is_none() {
            self.target = Some((decided, now));
        }
    }

    pub(super) fn review(&mut self, log: &Log<PeerId>, now: Instant) {
        if log.established().is_some() {
            (self.target, self.reached, self.ballot) = (None, Some(now), log.established());
        } else if let Some((_, shown)) = self.target.take_if(|(length, _)| *length <= log.decided()) {
            self.reached = Some(shown);
        }
    }

    /// Returns true if this member has never caught up in this run, or is known to lag.
    pub(crate) fn is_behind(&self, timeout: Duration, now: Instant) -> bool {
        self.reached.is_none() || self.target.is_some_and(|(_, shown)| shown + MAX_LAG.max(timeout) <= now)
    }

    /// Returns true if this member is known to keep up, and as a voter to have accepted the leader's log.
    pub(crate) fn is_current(&self, log: &Log<PeerId>, timeout: Duration, now: Instant) -> bool {
        let is_synced = log.accepted() == self.ballot || !log.voters().contains(&log.me());
        is_synced && self.reached.is_some_and(|shown| now < shown + MAX_LAG.max(timeout))
    }
}
