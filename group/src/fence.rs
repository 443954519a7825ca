//! The fencing token, by which a resource outside the group can refuse the writes of a former leader.
//!
//! Suppose that leader a is paused in the middle of its work, and b is elected. When a wakes up, it may write to a
//! database before it learns of b. If each write carries its leader's token, the database has seen b's greater one and
//! can refuse. It need not understand the token, because a plain comparison of the bytes or the text gives the order.

use std::fmt;

use overlay::PeerId;
use secure::hex;
use serde::{Serialize, Serializer};

/// The ballot of a leader. Of two leaders, the later has the greater one.
///
/// A resource outside of the group should remember the greatest fence, and refuse requests with a lesser one. A leader
/// that was stopped may not know that another leads by now, and its fence is lesser.
///
/// As a text, a fence is 96 hexadecimal digits, which compare as the fence does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fence(#[doc(hidden)] pub history::Ballot<PeerId>);

impl Fence {
    /// Returns bytes of constant length that compare as the fence does.
    pub fn to_bytes(self) -> [u8; 48] {
        let history::Ballot { history_id, round, peer } = self.0;
        let by = !u128::from_be_bytes(*history_id.by.0.uuid().as_bytes());
        let mut bytes = [0; 48];
        bytes[..8].copy_from_slice(&history_id.number.to_be_bytes());
        bytes[8..24].copy_from_slice(&by.to_be_bytes());
        bytes[24..32].copy_from_slice(&round.to_be_bytes());
        bytes[32..].copy_from_slice(peer.uuid().as_bytes());
        bytes
    }
}

impl fmt::Display for Fence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(&self.to_bytes()))
    }
}

impl Serialize for Fence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
