//! Finds the voters that an interrupted change of the voters still needs.
//!
//! Suppose that a, b and c vote, and that the leader proposes the configuration a, d and e. Then a, d and e fail. b and
//! c have the proposal, and are a majority of the voters in force. But for all that a new leader knows, the change was
//! decided and the new voters went on to decide more. So it needs a quorum of those too, and cannot get one.
//!
//! The group must then report that it has no quorum, and say whom it waits for. Otherwise it would look healthy while
//! it confirms nothing, and would refuse the takeover with which a person gives the missing voters up.

use std::collections::BTreeSet;

use crate::log::entry::Peer;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;

/// Returns the missing voters of each undecided configuration that has no quorum in reach. A voter is missing if it
/// cannot vote, for example because it is unreachable or its disk has failed.
pub(crate) fn awaited<P: Peer>(replica: &Replica<P>, peers: &Peers<P>) -> BTreeSet<P> {
    let can_vote = |voter: P| peers.can_vote(voter, replica);
    let own = replica.status();
    let mut awaited = BTreeSet::new();
    // Each member reports the undecided configurations of its log in its status. A new leader adopts the greatest log
    // in reach, which is the one from the latest leader, so the proposals in that one count even if this member lacks
    // them.
    for (index, config) in &peers.statuses().greatest(&own).proposed {
        // A proposal at an index that is decided here is settled, and only looks open to the member that reported it.
        // For the others, the rule is the one for a new leader, by which half of the voters suffice if they include the
        // *tie-breaker*, a voter that the configuration names.
        if own.decided < *index && !config.is_quorum(QuorumRule::TieBroken, can_vote) {
            awaited.extend(config.voters.iter().filter(|voter| !can_vote(**voter)));
        }
    }
    awaited
}
