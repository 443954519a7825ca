//! The roles that a peer can have, each with its own deadline.
//!
//! A peer normally follows or leads. When Carol stops hearing her leader, she *probes*: she asks the highest-ranked
//! peers whether they hear it. If most do not, and Bob outranks her, she *defers*: she waits for his claim. When that
//! arrives, she follows again. A [`Round`] carries what she has learnt from one of these roles to the next.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::Reason;

/// The role of a peer. It begins and ends in [`Leadership`](crate::leadership::Leadership).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum State<P> {
    /// The peer is in no group yet, and takes no part.
    NotMember,
    /// The peer hears a leader.
    Following(Following<P>),
    /// The peer waits for another one to claim.
    Deferring(Deferring<P>),
    /// The peer asks the highest-ranked ones whether they hear a leader.
    Probing(Probing<P>),
    /// The peer leads.
    Leading(Leading),
}

/// The role of a peer that hears a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Following<P> {
    pub(crate) leader: P,
    /// The time at which the leader was last heard, by this peer or by one that said so.
    pub(crate) heard: Instant,
    /// The time from which the silence is too long.
    pub(crate) silent_at: Instant,
    /// The peers that passed on a turn since this peer last heard the leader. If the leader is lost, this peer does not
    /// wait for them.
    pub(crate) passed: BTreeSet<P>,
}

/// The role of a peer that waits for another one to claim.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Deferring<P> {
    pub(crate) round: Round<P>,
    /// The peer whose turn it is; `None` if any peer may claim.
    pub(crate) awaited: Option<P>,
    /// The time at which the wait ends, and the peer does what `then` says.
    pub(crate) until: Instant,
    pub(crate) then: Then<P>,
}

/// The next step if no peer claims in time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Then<P> {
    /// The peer asks, if it is among the highest-ranked. Otherwise it first leaves that to them.
    Inquire,
    /// The peer asks the highest-ranked without being one of them.
    Ask,
    /// The next of these peers, which answered, gets the turn.
    Skip(BTreeSet<P>),
    /// The peer, which yielded the lead, claims again if it may.
    Reclaim,
}

/// The role of a peer that asks the highest-ranked ones whether they hear a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Probing<P> {
    pub(crate) round: Round<P>,
    /// The peers asked, with their replies.
    pub(crate) asked: BTreeMap<P, Reply>,
    /// The time by which they should have answered.
    pub(crate) until: Instant,
}

/// The reply of an asked peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Reply {
    /// The peer has not answered yet.
    Pending,
    /// The peer hears no leader, or has not heard one lately.
    HearsNone,
    /// The peer hears a leader, but the asker cannot follow that one.
    HearsAnother,
}

/// What a peer remembers during one election, from its first doubt until it follows or leads again.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Round<P> {
    /// The leader that the peer doubts but has not given up.
    pub(crate) doubted: Option<P>,
    /// The peers that this one neither asks nor waits for.
    pub(crate) excluded: BTreeSet<P>,
    /// The time since which too few of the asked peers have answered.
    pub(crate) unanswered_since: Option<Instant>,
    /// The time until which a peer that slept, and so lost all others, waits for one to return. After that it leads
    /// alone.
    pub(crate) alone_until: Option<Instant>,
    /// The reason for the round.
    pub(crate) reason: Reason<P>,
}

/// The role of a peer that leads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Leading {
    /// The time of its claim.
    pub(crate) claimed: Instant,
    /// The time of its next heartbeat.
    pub(crate) heartbeat_at: Instant,
    /// The number of heartbeats so far in this epoch.
    pub(crate) sequence: u64,
}

impl<P: Copy + Ord> State<P> {
    /// Returns the leader that this peer acknowledges, even if it doubts it. Returns `me` if this peer leads.
    pub(crate) fn leader(&self, me: P) -> Option<P> {
        match self {
            Self::NotMember => None,
            Self::Following(following) => Some(following.leader),
            Self::Deferring(deferring) => deferring.round.doubted,
            Self::Probing(probing) => probing.round.doubted,
            Self::Leading(_) => Some(me),
        }
    }

    /// Returns the time at which this role next has work to do.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self {
            Self::NotMember => None,
            Self::Following(following) => Some(following.silent_at),
            Self::Deferring(deferring) => Some(deferring.until),
            Self::Probing(probing) => Some(probing.until),
            Self::Leading(leading) => Some(leading.heartbeat_at),
        }
    }
}

impl<P: Copy + Ord> Following<P> {
    /// Returns the round that begins if the leader is lost.
    pub(crate) fn round(&self, reason: Reason<P>) -> Round<P> {
        let mut round = Round::new(reason);
        round.excluded.clone_from(&self.passed);
        round.excluded.insert(self.leader);
        round
    }
}

impl<P: Copy + Ord> Round<P> {
    /// Creates a round that excludes no peer.
    pub(crate) fn new(reason: Reason<P>) -> Self {
        Self { doubted: None, excluded: BTreeSet::new(), unanswered_since: None, alone_until: None, reason }
    }

    /// Gives up the doubted leader.
    pub(crate) fn give_up(&mut self) {
        if let Some(leader) = self.doubted.take() {
            self.excluded.insert(leader);
        }
    }
}

impl<P: Copy + Ord> Probing<P> {
    /// Returns the peers that answered and hear no leader.
    pub(crate) fn without_leader(&self) -> BTreeSet<P> {
        self.asked.iter().filter(|&(_, &reply)| reply == Reply::HearsNone).map(|(&peer, _)| peer).collect()
    }

    /// Returns the peers that have not answered.
    pub(crate) fn silent(&self) -> impl Iterator<Item = P> {
        self.asked.iter().filter(|&(_, &reply)| reply == Reply::Pending).map(|(&peer, _)| peer)
    }

    /// Returns true if all asked peers have answered.
    pub(crate) fn is_complete(&self) -> bool {
        self.asked.values().all(|&reply| reply != Reply::Pending)
    }
}
