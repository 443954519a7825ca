//! The questions that the leader's lease asks of the Paxos log.
//!
//! The safety of the lease (`leasing.rs`) rests on the log: for example, host b renews a's lease only if it has not
//! promised a greater ballot to c. The lease asks through this trait so that the model checker in `model.rs` can run
//! the production code on a tiny abstract log, whose states it can explore completely.

use history::{Ballot, HistoryId, Log};
use overlay::PeerId;

/// One member's view of the log. Most methods just call those of the same name on [`Log`].
pub(crate) trait Ledger {
    fn me(&self) -> PeerId;
    /// Returns the ballot under which this member leads, once a quorum has promised it.
    fn established(&self) -> Option<Ballot<PeerId>>;
    /// Returns the greatest ballot that this member has promised, if it can be sure of that.
    fn promised(&self) -> Option<Ballot<PeerId>>;
    /// Returns the number of decided (committed) entries.
    fn decided(&self) -> u64;
    /// Returns the number of accepted entries, decided or not.
    fn accepted_len(&self) -> u64;
    /// Returns the id of the history that the decided entries belong to. It changes when a person has the group go on
    /// without lost voters.
    fn history_id(&self) -> Option<HistoryId<PeerId>>;
    /// Returns true if those who `agree` are a majority of each set of voters that may be in force. No other leader can
    /// then be established without one of them.
    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool;
    /// Returns the id of the accepted log's history, if that log was accepted under this ballot. A voter learns from it
    /// which history a leader's renewal speaks of, since the renewal names only the ballot.
    fn accepted_under(&self, ballot: Ballot<PeerId>) -> Option<HistoryId<PeerId>>;
    /// Returns true if the voters are still those that the log's first entry names. The lease asks this to recognise a
    /// founder that has never had a second voter, and so knows that no unseen entry can still be decided.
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
        // A log halts when it finds one of its own invariants broken. It may then have forgotten a greater promise, and
        // would renew the lease of a leader that has been replaced.
        if self.breach().is_some() { None } else { self.promised() }
    }

    fn decided(&self) -> u64 {
        self.decided()
    }

    fn accepted_len(&self) -> u64 {
        self.accepted_len()
    }

    fn history_id(&self) -> Option<HistoryId<PeerId>> {
        self.history_id()
    }

    fn has_majorities(&self, agree: impl Fn(PeerId) -> bool) -> bool {
        self.has_majorities(agree)
    }

    fn accepted_under(&self, ballot: Ballot<PeerId>) -> Option<HistoryId<PeerId>> {
        if self.accepted() == Some(ballot) { self.accepted_history() } else { None }
    }

    fn has_first_voters(&self) -> bool {
        self.config().is_some_and(|(index, _)| index == 1)
    }
}
