//! Voters whose disks may have lost promises or votes. Such a voter is *in doubt*.
//!
//! ```text
//! voter                                 leader
//!   │ ── its doubt, a fresh number ──▶  │  takes a new ballot
//!   │ ◀── Inquiry { doubt, ballot } ──  │
//!   │ ◀─────────── Prepare ───────────  │
//!   │ ──────────── Promise ──────────▶  │  counts it only if all voters have promised
//!   │ ◀──────────── Sync ─────────────  │
//!   │ ─────────── Accepted ──────────▶  │  the doubt has ended
//! ```
//!
//! The voter takes part in no other ballot. The number shows that all promises for this one were made after the loss, like
//! the nonce in the recovery of Viewstamped Replication (Liskov and Cowling, 2012, section 4.3). So a lost or late
//! announcement only delays the recovery.
//!
//! All voters must promise, because an absent one may be the only one that remembers what the voter in doubt helped
//! to choose. A quorum of the other voters is enough without it, so the recovery need not wait for every absent voter.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Ballot, Peer};

/// A leader's word that it knew of a voter's doubt when it took its ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Inquiry<P> {
    /// The number of the doubt.
    pub doubt: u64,
    /// The ballot under which the leader knows of it.
    pub ballot: Ballot<P>,
}

/// The peers in doubt, each with the number of its doubt.
pub(crate) type Doubted<P> = BTreeMap<P, u64>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Doubts<P> {
    me: P,
    /// This peer and the reachable ones.
    doubted: Doubted<P>,
    /// The latest inquiry of each leader into this peer's doubt.
    inquiries: BTreeMap<P, Inquiry<P>>,
}

impl<P: Peer> Doubts<P> {
    pub(super) fn new(me: P) -> Self {
        Self { me, doubted: Doubted::new(), inquiries: BTreeMap::new() }
    }

    pub(crate) fn set(&mut self, peer: P, doubt: Option<u64>) {
        match doubt {
            Some(doubt) => self.doubted.insert(peer, doubt),
            None => self.doubted.remove(&peer),
        };
        if peer == self.me {
            self.inquiries.clear();
        }
    }

    pub(crate) fn handle_inquiry(&mut self, inquiry: Inquiry<P>) {
        if self.of(self.me) == Some(inquiry.doubt) {
            self.inquiries.insert(inquiry.ballot.peer, inquiry);
        }
    }

    pub(super) fn forget(&mut self, peer: P) {
        if peer != self.me {
            self.doubted.remove(&peer);
            self.inquiries.remove(&peer);
        }
    }

    pub(crate) fn all(&self) -> &Doubted<P> {
        &self.doubted
    }

    pub(crate) fn of(&self, peer: P) -> Option<u64> {
        self.doubted.get(&peer).copied()
    }

    /// Returns true if this peer may promise a ballot, and vote under it.
    pub(crate) fn allow(&self, ballot: Ballot<P>) -> bool {
        self.of(self.me).is_none() || self.inquiries.get(&ballot.peer).is_some_and(|inquiry| inquiry.ballot == ballot)
    }
}
