//! The invariants of one replica, which debug builds check after every step.

use super::Replica;
use super::acceptor::LogState;
use crate::log::Peer;
use crate::{Ballot, Regime};

/// What must not go back from one step to the next.
#[derive(Debug)]
pub(crate) struct Watermarks<P> {
    promised: Option<Ballot<P>>,
    accepted: (Option<Ballot<P>>, u64),
    abandoned: Option<Ballot<P>>,
    decided: u64,
    /// The histories of the prefix and of the accepted log.
    histories: [Option<Regime<P>>; 2],
}

impl<P: Peer> Replica<P> {
    pub(crate) fn watermarks(&self) -> Watermarks<P> {
        Watermarks {
            promised: self.acceptor.promised(),
            accepted: (self.acceptor.accepted(), self.len()),
            abandoned: self.acceptor.abandoned(),
            decided: self.decided(),
            histories: [self.decided_history(), self.accepted_history()],
        }
    }

    /// Panics if a step has broken an invariant. `leads` is the ballot under which this peer leads.
    pub(crate) fn validate(&self, before: &Watermarks<P>, leads: Option<Ballot<P>>) {
        let Self { acceptor, prefix, snapshots, .. } = self;
        let after = self.watermarks();
        let require = |holds: bool, invariant: &str| assert!(holds, "{invariant}: from {before:?} to {after:?}");

        // Invariant 2.
        require(before.promised <= after.promised, "a promise never goes back");
        require(before.abandoned <= after.abandoned, "the abandoned ballot never goes back");
        if (before.histories, before.abandoned) == (after.histories, after.abandoned) {
            require(before.accepted <= after.accepted, "the accepted log never goes back");
            require(before.decided <= after.decided, "the prefix only grows");
        }

        require(acceptor.accepted() <= acceptor.promised(), "accepting a ballot promises it");
        require(acceptor.promised() <= acceptor.seen(), "a promised ballot has been seen");
        if acceptor.state() == LogState::Aligned {
            require(acceptor.tail_start() == prefix.decided(), "an aligned tail begins where the prefix ends");
        } else {
            require(acceptor.tail_start() <= prefix.decided(), "a log is set aside within the prefix");
            require(acceptor.state() == acceptor.state_aside(prefix.base()), "the state describes the log");
        }
        let tail = acceptor.tail_start() + 1..=acceptor.len();
        require(acceptor.configs().keys().all(|index| tail.contains(index)), "undecided voters are in the tail");
        require(prefix.config().is_some() == (prefix.decided() > 0), "the prefix has a configuration");
        // Invariant 7.
        require(snapshots.covers() <= prefix.decided(), "a snapshot covers only decided entries");
        if let Some(ballot) = leads {
            require(acceptor.is_synced(ballot) && acceptor.is_aligned(), "a leader has accepted its own log");
        }
    }
}
