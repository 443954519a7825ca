//! The order in which members should lead.
//!
//! In a bully election the highest reachable member wins, so all members must compare any two of them alike. If Ana
//! founds a group and Ben joins it, Ana leads. If Ben was started with a higher `--priority`, he does.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

/// The rank of one member. Its `Ord` is the bully order, and the greatest leads.
///
/// The member with the highest priority leads. Among equals the first to join leads, and among those the lowest id.
/// (Two groups founded apart both have a member number 0.) The order is total, so every set of members has exactly one
/// highest. Clocks play no part: a machine that believes it is 1970 must not lead every group.
///
/// Each message declares its sender's rank. A member that joins again gets a new number, and so a new rank. The others
/// learn it from the member's next message. They ignore a rank above that of the roster, which only the leader writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rank<P> {
    /// The priority that the user set at start; the greater leads.
    pub priority: u16,
    /// The join number from the leader that admitted the member. The lesser leads, so by default the first member does.
    pub seniority: u64,
    /// The peer itself; the lesser leads.
    pub peer: P,
}

impl<P: Ord> Ord for Rank<P> {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_priority = self.priority.cmp(&other.priority);
        // For the other two, the lesser number is the higher rank.
        let by_seniority = other.seniority.cmp(&self.seniority);
        by_priority.then(by_seniority).then_with(|| other.peer.cmp(&self.peer))
    }
}

impl<P: Ord> PartialOrd for Rank<P> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rank(priority: u16, seniority: u64, peer: u8) -> Rank<u8> {
        Rank { priority, seniority, peer }
    }

    #[test]
    fn a_higher_priority_outranks_an_older_member() {
        assert!(rank(1, 9, 9) > rank(0, 0, 0));
    }

    #[test]
    fn among_equal_priorities_the_older_member_leads() {
        assert!(rank(0, 1, 9) > rank(0, 2, 0));
    }

    #[test]
    fn the_lower_id_breaks_a_tie() {
        assert!(rank(0, 0, 1) > rank(0, 0, 2));
        assert_eq!(rank(0, 0, 1).cmp(&rank(0, 0, 1)), Ordering::Equal);
    }
}
