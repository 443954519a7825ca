//! Changes of the voters that were interrupted, and that the members in reach cannot finish.
//!
//! Absent voters may have decided such a change, so a leader needs a quorum of its voters too. A majority of the voters
//! in force is then not enough, and the group must say whom it waits for, or nobody could give them up.

use std::collections::BTreeSet;

use crate::log::entry::Peer;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns the missing voters of each undecided configuration that has no quorum, in the log that a leader would adopt.
pub(crate) fn awaited<P: Peer>(replica: &Replica<P>, peers: &Peers<P>) -> BTreeSet<P> {
    let can_vote = |voter: P| peers.can_vote(voter, replica);
    let own = replica.status();
    let mut awaited = BTreeSet::new();
    for (index, config) in &peers.statuses().greatest(&own).proposed {
        if own.decided < *index && !config.is_quorum(QuorumRule::TieBroken, can_vote) {
            awaited.extend(config.voters.iter().filter(|voter| !can_vote(**voter)));
        }
    }
    awaited
}
