//! What a member tells the others about its machine and its links.
//!
//! Some faults of a network show only when the views of several members are put together. If Ana and Ben both report
//! that they cannot dial Cy, `folkmoot doctor` can point at Cy's host. The reports come from other machines, so each
//! list is cut to a limit.

use std::net::IpAddr;
use std::time::Duration;

use overlay::{Address, PeerId};
use serde::{Deserialize, Serialize};

/// The most addresses in a condition.
const MAX_ADDRESSES: usize = 8;

/// The most peers in each of its lists.
const MAX_LISTED: usize = 256;

/// A member's view of its machine and its links.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Condition {
    /// The addresses that it has learnt, the best first. Empty if it was given one.
    pub addresses: Vec<Address>,
    /// True if its machine no longer has the address on which it listens.
    pub has_lost_address: bool,
    /// True if its disk is slow or has failed.
    pub has_slow_disk: bool,
    /// Its configured timeout.
    pub timeout: Duration,
    /// The reachable members that it cannot dial.
    pub undialable: Vec<PeerId>,
    /// The neighbours whose links lose packets.
    pub lossy: Vec<PeerId>,
    /// The neighbours whose large packets seem not to arrive.
    pub black_holes: Vec<PeerId>,
    /// The neighbours whose round trip takes more than half its timeout.
    pub distant: Vec<PeerId>,
    /// The neighbours that learn their addresses, and that it sees at another than their best one.
    pub observed: Vec<(PeerId, IpAddr)>,
}

impl Condition {
    /// Cuts each list to its limit.
    pub(crate) fn bounded(mut self) -> Self {
        fn cut<T>(list: &mut Vec<T>, most: usize) {
            list.truncate(most);
            list.shrink_to_fit();
        }
        cut(&mut self.addresses, MAX_ADDRESSES);
        cut(&mut self.observed, MAX_LISTED);
        [&mut self.undialable, &mut self.lossy, &mut self.black_holes, &mut self.distant]
            .into_iter()
            .for_each(|list| cut(list, MAX_LISTED));
        self
    }
}
