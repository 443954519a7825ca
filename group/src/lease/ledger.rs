//! What the lease needs to know of the log. Its model checker answers the same questions from an abstract one.

use history::{Ballot, Log, Regime};
use overlay::PeerId;

/// One member's view of the log. The methods are those of [`Log`].
pub(crate) trait Ledger {
    fn me(&self) -> PeerId;
    fn established(&self) -> Option<Ballot<PeerId>>;
    fn promised(&self) -> Option<Ballot<PeerId>>;
    fn decided(&self) -> u64;
    fn accepted_len(&self) -> u64;
    fn regime(&self) -> Option<Regime<PeerId>>;
    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool;
    /// Returns the history of the accepted log, if that was accepted under this ballot.
    fn accepted_under(&self, ballot: Ballot<PeerId>) -> Option<Regime<PeerId>>;
    /// Returns true if the first voters are still in force.
    fn has_first_voters(&self) -> bool;
}

impl Ledger for Log<PeerId> {
    fn me(&self) -> PeerId {
        self.me()
    }

    fn established(&self) -> Option<Ballot<PeerId>> {
        self.established()
    }

    fn promised(&self) -> Option<Ballot<PeerId>> {
        // A halted log may have forgotten a greater promise, so it renews no lease.
        self.promised().filter(|_| self.breach().is_none())
    }

    fn decided(&self) -> u64 {
        self.decided()
    }

    fn accepted_len(&self) -> u64 {
        self.accepted_len()
    }

    fn regime(&self) -> Option<Regime<PeerId>> {
        self.regime()
    }

    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool {
        self.has_majorities(agree)
    }

    fn accepted_under(&self, ballot: Ballot<PeerId>) -> Option<Regime<PeerId>> {
        self.accepted_regime().filter(|_| self.accepted() == Some(ballot))
    }

    fn has_first_voters(&self) -> bool {
        self.config().is_some_and(|(index, _)| index == 1)
    }
}
