//! Epochs number the leaders' terms, as terms do in Raft.
//!
//! If Ada leads in epoch 4 and Bob replaces her, he claims epoch 5. A late heartbeat from Ada still carries 4, so its
//! receiver can tell that it is out of date.

use serde::{Deserialize, Serialize};

/// The number of one leadership. Each claim raises it, and all messages of a leader carry it.
///
/// Epochs are ordered by counter, then by leader; the greater is the newer. An epoch holds the id of the peer that
/// claimed it. So two peers that claim at one instant make two epochs, and no epoch ever has two leaders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Epoch<P> {
    /// One more than the greatest counter that the leader had seen when it claimed.
    pub counter: u64,
    /// The peer that claimed.
    pub leader: P,
}

/// The greatest plausible counter. No group lives to see so many claims, and as many again are left above it.
const MAX_COUNTER: u64 = u64::MAX / 2;

/// The most claims that a peer may have missed. Without this limit, one message could bring a group to the end of the
/// numbers, where no peer can claim any more.
const MAX_MISSED: u64 = 1 << 32;

impl<P> Epoch<P> {
    /// Returns true if a peer that knows of `counter` claims can have missed the others up to this one.
    pub(crate) fn may_follow(&self, counter: u64) -> bool {
        self.counter <= counter.saturating_add(MAX_MISSED)
    }

    /// Returns true if claims can have led to this epoch. A greater one is a mistake, and would leave no room to claim.
    pub(crate) fn is_plausible(&self) -> bool {
        self.counter <= MAX_COUNTER
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_counter_orders_before_the_leader() {
        let epoch = |counter, leader| Epoch { counter, leader };
        assert!(epoch(2, 'a') > epoch(1, 'z'));
        assert!(epoch(2, 'b') > epoch(2, 'a'));
    }
}
