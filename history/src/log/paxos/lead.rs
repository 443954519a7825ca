//! What a proposer remembers between inputs.

use std::time::{Duration, Instant};

use tracing::debug;

use crate::log::entry::Peer;
use crate::log::limits::MAX_UNDECIDED_BYTES;
use crate::log::paxos::leader::Leading;
use crate::log::paxos::prepare::Preparing;
use crate::log::peers::doubts::{Doubted, Inquiry};
use crate::log::replica::Replica;
use crate::{Applied, Ballot};

/// The proposer's state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Lead<P> {
    pub(super) role: Role<P>,
    /// The time since which the election has named this peer.
    pub(super) elected_at: Option<Instant>,
    /// True after an alarm: this peer does not lead until the next election.
    pub(crate) is_stopped: bool,
    /// The time to prepare again after a refusal.
    pub(super) retry_at: Option<Instant>,
    /// True while only a takeover may raise a ballot.
    pub(crate) is_held_back: bool,
    /// The exactly-once table after the whole log, decided or not. Only a leader keeps it up to date.
    pub(super) proposed: Option<Applied>,
    /// True if the voters are fixed, and the log already had an undecided fork when this peer began to lead.
    pub(super) found_fork: bool,
    /// The doubts that were known when the current ballot was taken.
    pub(super) doubted: Doubted<P>,
    /// The Unix time, if ballots are to be stamped with it.
    pub(crate) wall_clock: Option<Duration>,
}

/// The role of this peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Role<P> {
    Following,
    Preparing(Preparing<P>),
    Leading(Leading<P>),
}

impl<P: Peer> Lead<P> {
    pub(crate) fn new() -> Self {
        Self {
            role: Role::Following,
            elected_at: None,
            is_stopped: false,
            retry_at: None,
            is_held_back: false,
            proposed: None,
            found_fork: false,
            doubted: Doubted::new(),
            wall_clock: None,
        }
    }

    /// Handles the result of an election. `is_elected` is true if it names this peer.
    pub(crate) fn elect(&mut self, is_elected: bool, now: Instant) {
        self.is_stopped = false;
        self.retry_at = None;
        if is_elected {
            self.elected_at.get_or_insert(now);
        } else {
            self.elected_at = None;
            self.end();
        }
    }

    /// Ends the lead, or the attempt.
    pub(crate) fn end(&mut self) {
        if !matches!(self.role, Role::Following) {
            self.role = Role::Following;
            debug!("following");
        }
    }

    /// Returns the ballot that this peer prepares, or under which it leads.
    pub(super) fn ballot(&self) -> Option<Ballot<P>> {
        self.preparing().map(Preparing::ballot).or_else(|| self.leading().map(Leading::ballot))
    }

    pub(crate) fn inquiry(&self, peer: P) -> Option<Inquiry<P>> {
        Some(Inquiry { doubt: *self.doubted.get(&peer)?, ballot: self.ballot()? })
    }

    /// Returns true if this peer leads a takeover under a ballot that has yet to make way for a stamped one.
    pub(crate) fn is_provisional(&self, replica: &Replica<P>) -> bool {
        self.wall_clock.is_some()
            && self
                .leading()
                .zip(replica.accepted_history())
                .is_some_and(|(leading, history)| leading.ballot().regime.lacks_stamp_for(history))
    }

    /// Returns true if this peer completes a takeover that an earlier ballot began. The fork may be decided elsewhere,
    /// with new writes after it, so the lines that are pending in the old history must wait to be withheld.
    pub(crate) fn resumes_takeover(&self, replica: &Replica<P>) -> bool {
        self.found_fork && replica.has_undecided_fork()
    }

    pub(crate) fn elected_at(&self) -> Option<Instant> {
        self.elected_at
    }

    pub(crate) fn leading(&self) -> Option<&Leading<P>> {
        if let Role::Leading(leading) = &self.role { Some(leading) } else { None }
    }

    pub(crate) fn leading_mut(&mut self) -> Option<&mut Leading<P>> {
        if let Role::Leading(leading) = &mut self.role { Some(leading) } else { None }
    }

    pub(crate) fn preparing(&self) -> Option<&Preparing<P>> {
        if let Role::Preparing(preparing) = &self.role { Some(preparing) } else { None }
    }

    pub(crate) fn preparing_mut(&mut self) -> Option<&mut Preparing<P>> {
        if let Role::Preparing(preparing) = &mut self.role { Some(preparing) } else { None }
    }

    /// Returns the exactly-once table after all proposed entries, if this peer has led.
    pub(crate) fn proposed(&self) -> Option<&Applied> {
        self.proposed.as_ref()
    }

    /// Returns the time at which a leader next has something to do.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match &self.role {
            Role::Following => {
                self.retry_at.filter(|_| self.elected_at.is_some() && !self.is_stopped && !self.is_held_back)
            }
            Role::Preparing(preparing) => Some(preparing.next_beat()),
            Role::Leading(leading) => Some(leading.next_beat()),
        }
    }

    /// Returns true if this peer leads, and its log has room for another entry.
    pub(crate) fn has_room(&self, replica: &Replica<P>) -> bool {
        self.leading().is_some() && replica.acceptor().tail().weight() < MAX_UNDECIDED_BYTES
    }
}
