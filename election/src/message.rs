//! The messages of the bully election, in which the highest-ranked reachable member claims the lead.
//!
//! Each claim begins a new epoch, like a term in Raft, by which receivers recognise the late messages of an earlier
//! leader.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{Epoch, Rank};

/// A message of the election.
///
/// Messages may be lost, repeated or late. The transport vouches for `from`, and the receiver drops a message that
/// names another sender. The five kinds, in the cases where they meet (`A` outranks `B` outranks `C`):
///
/// ```text
/// the leader L is unreachable          L is silent                       A, of higher rank, arrives
///
///   A ── Coordinator ──> B, C            A ── Election ──> B, C            A ── Election, take_over ──> L
///                                        A <── Answer ──── B, C            A <── Yield ──────────────── L
///                                        A ── Coordinator ──> B, C         A ── Coordinator ──> L, B, C
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Message<P> {
    /// A question: does the receiver hear a leader? With `take_over`, to a live leader: may the sender take over?
    ///
    /// A peer that doubts its leader asks the highest-ranked reachable peers. A peer that gets a turn, but still hears
    /// its leader, asks that leader. With `take_over`, a peer asks a leader that it outranks and has been with for long
    /// enough. The receiver answers with [`Message::Answer`], whatever its role. Only a leader that yields to
    /// `take_over` stops and answers with [`Message::Yield`] instead. The message never makes its receiver claim. A
    /// receiver that misses its leader too just begins to ask as well.
    Election {
        /// The sender's rank.
        rank: Rank<P>,
        /// True if the sender asks a live leader to yield.
        take_over: bool,
    },
    /// A sign of life, with the leader that the sender hears.
    ///
    /// It answers [`Message::Election`], and any message from an epoch older than the sender's. A fresh leader (`age`
    /// well below the timeout) proves to the receiver that it is itself the slow one, and it goes on following. A
    /// receiver that led an older epoch learns here that it is over. No peer answers this message.
    Answer {
        /// The sender's rank.
        rank: Rank<P>,
        /// The leader that the sender follows: itself if it leads, `None` if it doubts its leader or has none.
        leader: Option<P>,
        /// The newest epoch that the sender has followed or led, even while `leader` is `None`.
        epoch: Option<Epoch<P>>,
        /// The time since the sender last heard `leader`; zero without one.
        age: Duration,
    },
    /// A claim: the sender leads from now on.
    ///
    /// A peer that claims sends it once, to every reachable peer. The receiver follows if the epoch is newer than its
    /// own. Otherwise it answers with the newer epoch.
    Coordinator {
        /// The epoch just claimed; its leader is the sender.
        epoch: Epoch<P>,
        /// The sender's rank.
        rank: Rank<P>,
    },
    /// A sign that the sender still leads.
    ///
    /// A leader sends it to every reachable peer at each heartbeat. It also sends it at once to a new peer or member,
    /// which so learns the leader. A follower restarts its timer. A receiver without a leader follows the sender. A
    /// receiver whose own leader is well does not: the two leaders hear each other, and settle which of them stays.
    Heartbeat {
        /// The epoch in which the sender leads.
        epoch: Epoch<P>,
        /// The sender's rank.
        rank: Rank<P>,
        /// The number of members that could lead and that the sender has reached without a break for two seconds. A
        /// majority of the [voters](crate::Bully::set_voters) adds 65,536. When two leaders meet, the heavier stays.
        weight: u32,
        /// The number of heartbeats that the sender has sent in this epoch, so that logs show lost ones.
        sequence: u64,
    },
    /// A request to take over from the sender.
    ///
    /// A leader sends it to a higher-ranked member that asked. If it leaves or its disk hangs, it sends it to the
    /// highest-ranked reachable member. A peer that has the turn but cannot lead sends it to the next. The receiver
    /// claims at once or, if it cannot lead, passes the turn on. A leader that yielded claims again if no other peer
    /// does.
    Yield {
        /// The epoch that ends.
        epoch: Epoch<P>,
    },
}

impl<P: Copy + Ord> Message<P> {
    /// Returns the epoch that the message carries.
    pub fn epoch(&self) -> Option<Epoch<P>> {
        match self {
            Message::Election { .. } => None,
            Message::Answer { epoch, .. } => *epoch,
            Message::Coordinator { epoch, .. } | Message::Heartbeat { epoch, .. } | Message::Yield { epoch } => {
                Some(*epoch)
            }
        }
    }

    /// Returns the sender's rank, as the message declares it.
    pub fn rank(&self) -> Option<Rank<P>> {
        match self {
            Message::Election { rank, .. }
            | Message::Answer { rank, .. }
            | Message::Coordinator { rank, .. }
            | Message::Heartbeat { rank, .. } => Some(*rank),
            Message::Yield { .. } => None,
        }
    }

    /// Returns true if the message agrees with itself and with its sender.
    pub(crate) fn is_sound(&self, from: P) -> bool {
        let claims_own_epoch = match self {
            Message::Coordinator { epoch, .. } | Message::Heartbeat { epoch, .. } => epoch.leader == from,
            Message::Answer { leader, epoch, .. } => leader.is_none() || *leader == epoch.map(|epoch| epoch.leader),
            Message::Election { .. } | Message::Yield { .. } => true,
        };
        let plausible = self.epoch().is_none_or(|epoch| epoch.is_plausible());
        plausible && claims_own_epoch && self.rank().is_none_or(|rank| rank.peer == from)
    }
}
