//! Checks after each input that a replica has kept its invariants, so that a bug stops it before it can do harm.
//!
//! Paxos is safe only if no peer goes back on its word. Suppose that b has promised ballot 5, and that a bug resets
//! this to 4. Then b could vote for a superseded leader, and the group could lose a message that it has confirmed.
//!
//! So the log notes its [`Watermarks`], the values that must never fall, before and after each input. Every build
//! compares them, which is cheap, and halts the log before anything of a faulty step reaches the disk or a peer. Debug
//! builds also run [`Replica::validate`], which checks that the parts of the replica fit together.
//!
//! The numbers in the comments refer to the [invariants of the log](crate::log#invariants).

use super::Replica;
use super::acceptor::LogState;
use crate::log::Peer;
use crate::{Ballot, HistoryId};

/// What must not go back from one step to the next.
#[derive(Debug)]
pub(crate) struct Watermarks<P> {
    /// The ballot below which this peer accepts nothing.
    promised: Option<Ballot<P>>,
    /// The ballot and the length of the accepted log. A new leader ranks logs in this order, and continues the
    /// greatest.
    accepted: (Option<Ballot<P>>, u64),
    /// The greatest ballot under which this peer may have voted in a history that it has left.
    abandoned: Option<Ballot<P>>,
    /// The number of decided entries.
    decided: u64,
    /// The histories of the prefix and of the accepted log.
    histories: [Option<HistoryId<P>>; 2],
}

impl<P: Peer> Watermarks<P> {
    /// Returns what has gone back since `before`, if anything has. That breaks invariant 2.
    pub(crate) fn regression(&self, before: &Self) -> Option<&'static str> {
        // A peer that gives up its history rightly drops entries and votes. That shows in its histories, or in a
        // greater abandoned ballot. Its promise holds across histories, and so has no such excuse.
        let is_same_log = || self.histories == before.histories && self.abandoned == before.abandoned;
        if self.promised < before.promised {
            Some("its promise has gone back")
        } else if self.abandoned < before.abandoned {
            Some("its abandoned ballot has gone back")
        } else if self.accepted < before.accepted && is_same_log() {
            Some("its accepted log has gone back")
        } else if self.decided < before.decided && is_same_log() {
            Some("its decided prefix has shrunk")
        } else {
            None
        }
    }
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

    /// Panics if a step has broken an invariant. `leads` is the ballot under which this peer leads, if it does.
    pub(crate) fn validate(&self, before: &Watermarks<P>, leads: Option<Ballot<P>>) {
        let Self { acceptor, prefix, snapshots, .. } = self;
        let after = self.watermarks();
        let require = |holds: bool, invariant: &str| assert!(holds, "{invariant}: from {before:?} to {after:?}");

        if let Some(regression) = after.regression(before) {
            require(false, regression);
        }
        // Otherwise a leader of a ballot between the two could replace the accepted log by a lesser one.
        require(acceptor.accepted() <= acceptor.promised(), "accepting a ballot promises it");
        // `seen` is the greatest ballot that this peer has heard of, which the next leader's has to exceed.
        require(acceptor.promised() <= acceptor.seen(), "a promised ballot has been seen");
        if acceptor.state() == LogState::Aligned {
            // Deciding moves entries from the tail to the prefix, so a gap or an overlap would change their indexes.
            require(acceptor.tail_start() == prefix.decided(), "an aligned tail begins where the prefix ends");
        } else {
            require(acceptor.tail_start() <= prefix.decided(), "a log is set aside within the prefix");
            require(acceptor.state() == acceptor.divergent_state(prefix.base()), "the state describes the log");
        }
        let tail = acceptor.tail_start() + 1..=acceptor.len();
        require(acceptor.configs().keys().all(|index| tail.contains(index)), "undecided voters are in the tail");
        // The first entry of every log names the voters.
        require(prefix.config().is_some() == (prefix.decided() > 0), "the prefix has a configuration");
        // Invariant 7: whoever installs a snapshot takes its entries as final.
        require(snapshots.covers() <= prefix.decided(), "a snapshot covers only decided entries");
        if let Some(ballot) = leads {
            // Invariant 3: a leader that appended to any other log would have two different logs under one ballot.
            require(acceptor.is_synced(ballot) && acceptor.is_aligned(), "a leader has accepted its own log");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_watermark_may_go_back_but_another_history_may_be_shorter() {
        let history_id = HistoryId::founded(1_u8);
        let ballot = Some(Ballot { history_id, round: 1, peer: 1 });
        let histories = [Some(history_id); 2];
        let before = Watermarks { promised: ballot, accepted: (ballot, 5), abandoned: ballot, decided: 3, histories };
        for after in [
            Watermarks { promised: None, ..before },
            Watermarks { abandoned: None, ..before },
            Watermarks { accepted: (ballot, 4), ..before },
            Watermarks { decided: 2, ..before },
        ] {
            assert!(after.regression(&before).is_some(), "{after:?}");
            assert_eq!(before.regression(&after), None);
        }
        let histories = [Some(HistoryId::founded(2)); 2];
        assert_eq!(Watermarks { accepted: (None, 1), decided: 1, histories, ..before }.regression(&before), None);
    }
}
