//! Keeps a newly elected leader from raising a ballot before it has heard from a quorum, as with Raft's pre-vote.
//!
//! The election needs no quorum, so when host c is cut off from a and b, it elects itself. To lead the log, it would
//! then choose a higher Paxos ballot, and promise itself to accept no lower one. That promise could never be taken
//! back. On c's return, it would force the healthy leader a to take a still higher ballot. The ballot is also the
//! fencing token, so a's work would be interrupted for nothing.
//!
//! Unlike in Raft, no message is added for this. Every follower writes to a new leader anyway, so any message that
//! arrives after the election counts as its sender's pre-vote. Only voters count towards the quorum.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use history::Log;
use overlay::PeerId;

use crate::group::members::Members;

/// Whom this member has heard since it was elected.
#[derive(Clone, Debug, Default)]
pub(crate) struct PreVote {
    /// `None` unless this member is the elected leader.
    term: Option<Term>,
}

#[derive(Clone, Debug)]
struct Term {
    elected_at: Instant,
    /// The peers that have sent a message since, and are still reachable.
    heard: BTreeSet<PeerId>,
}

impl PreVote {
    /// Notes that any message has arrived from a peer.
    pub(crate) fn handle_contact(&mut self, peer: PeerId) {
        if let Some(term) = &mut self.term {
            term.heard.insert(peer);
        }
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        if let Some(term) = &mut self.term {
            term.heard.remove(&peer);
        }
    }

    /// Begins to count when this member is elected, and forgets the count when it stops leading.
    pub(super) fn follow_election(&mut self, members: &Members, now: Instant) {
        if !members.election().is_leader() {
            self.term = None;
        } else if self.term.is_none() {
            self.term = Some(Term { elected_at: now, heard: BTreeSet::new() });
        }
    }

    /// Returns true if this member needs a ballot, and has heard from enough voters to raise one. It needs none while a
    /// quorum has promised the ballot that it has.
    pub(super) fn allows_ballot(&self, pause: Duration, members: &Members, log: &Log<PeerId>, now: Instant) -> bool {
        let Some(term) = &self.term else { return false };
        // When a partition heals, this member hears the others before it learns that they have a leader. So a peer that
        // has come into reach since the election counts only after a pause, in which the election finds that leader.
        let is_settled = |since: Instant| since <= term.elected_at || since + pause <= now;
        let counts = |voter| term.heard.contains(&voter) && members.peers().since(voter).is_some_and(is_settled);
        log.established().is_none() && log.could_lead_with(counts)
    }
}
