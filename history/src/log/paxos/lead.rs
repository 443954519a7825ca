//! Remembers, between inputs, how far this peer has got in leading the log.
//!
//! Winning the election does not make a member the leader of the log. Suppose that a dies and b is elected. Then b
//! first has to prepare: it takes a ballot above those of all earlier leaders, and gathers promises from a quorum of
//! the voters. The promises bring it whatever a has decided. Only then does it lead, and append entries.
//!
//! ```text
//! Following ── elected ──▶ Preparing ── enough promises ──▶ Leading
//!     ▲                        │                               │
//!     └─── a greater ballot appears, or another is elected ────┘
//! ```
//!
//! `Proposer` makes these changes. This module holds the state, and answers questions about it.
//!
//! Some of that state concerns takeovers. Once a person has declared the missing voters dead, the leader appends a
//! [fork](crate::Fork), and so begins a new history with other voters.

use std::time::{Duration, Instant};

use tracing::debug;

use crate::log::entry::Peer;
use crate::log::limits::MAX_UNDECIDED_BYTES;
use crate::log::paxos::leader::Leading;
use crate::log::paxos::prepare::Preparing;
use crate::log::peers::doubts::{Doubted, Inquiry};
use crate::log::replica::Replica;
use crate::{Ballot, DedupTable};

/// Whether the election names a given peer as the leader.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mandate {
    Elected,
    NotElected,
}

/// The proposer's state. None of it is on disk, so a leader that restarts prepares a new ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Lead<P> {
    pub(super) role: Role<P>,
    /// The time since which the election has named this peer.
    pub(super) elected_at: Option<Instant>,
    /// True after the promises have shown that a voter lost decided entries. Leading could then lose more, so this peer
    /// does not try again until the next election.
    pub(crate) is_stopped: bool,
    /// The time to prepare again, after a greater ballot has superseded this peer's.
    pub(super) retry_at: Option<Instant>,
    /// True while only a takeover may take a new ballot. One that no quorum can answer would merely unseat a healthy
    /// leader later.
    pub(crate) is_held_back: bool,
    /// The deduplication table after the whole log, decided or not. It has the number of each author's next message, so
    /// that none is proposed twice. Only a leader keeps it up to date.
    pub(super) proposed: Option<DedupTable>,
    /// True if the group has a fixed number of voters, and this peer began to lead a log that already had the undecided
    /// fork of an earlier ballot.
    pub(super) found_fork: bool,
    /// The voters whose disks may have lost promises or votes, as of when the current ballot was taken. Each comes with
    /// the fresh number by which it announced its doubt.
    pub(super) doubted: Doubted<P>,
    /// The Unix time, if ballots are to be stamped with it. A ballot serves as a fencing token, and after a restore
    /// from a backup only a clock can exceed the tokens that were issued since.
    pub(crate) wall_clock: Option<Duration>,
}

/// The role of this peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Role<P> {
    /// It has no ballot of its own.
    Following,
    /// It gathers promises, which is phase 1 of Paxos.
    Preparing(Preparing<P>),
    /// It appends and decides entries, which is phase 2.
    Leading(Leading<P>),
}

impl<P: Peer> Lead<P> {
    pub(crate) fn new() -> Self {
        Self {
            role: Role::Following,
            elected_at: None,
            is_stopped: false,
            retry_at: None,
            is_held_back: false,
            proposed: None,
            found_fork: false,
            doubted: Doubted::new(),
            wall_clock: None,
        }
    }

    /// Handles the result of an election, which is this peer's own `mandate`.
    pub(crate) fn elect(&mut self, mandate: Mandate, now: Instant) {
        self.is_stopped = false;
        self.retry_at = None;
        if mandate == Mandate::Elected {
            // A leader that is elected again keeps its role, its ballot and the time of its first election.
            self.elected_at.get_or_insert(now);
        } else {
            self.elected_at = None;
            self.end();
        }
    }

    /// Stops leading or preparing. If this peer is still elected, the proposer goes on to prepare a greater ballot.
    pub(crate) fn end(&mut self) {
        if !matches!(self.role, Role::Following) {
            self.role = Role::Following;
            debug!("following");
        }
    }

    /// Returns the ballot that this peer prepares, or under which it leads.
    pub(super) fn ballot(&self) -> Option<Ballot<P>> {
        match &self.role {
            Role::Following => None,
            Role::Preparing(preparing) => Some(preparing.ballot()),
            Role::Leading(leading) => Some(leading.ballot()),
        }
    }

    /// Returns this peer's word that it knew of a voter's doubt when it took its ballot, if it did. That voter takes
    /// part in no other ballot, because another leader would count its promise as if it had forgotten nothing.
    pub(crate) fn inquiry(&self, peer: P) -> Option<Inquiry<P>> {
        let doubt = *self.doubted.get(&peer)?;
        let ballot = self.ballot()?;
        Some(Inquiry { doubt, ballot })
    }

    /// Returns true if this peer leads under a ballot that only serves to decide a takeover. That ballot was not
    /// stamped after the takeover, so it is no fencing token, and makes way for a stamped one once the fork is decided.
    pub(crate) fn is_provisional(&self, replica: &Replica<P>) -> bool {
        if self.wall_clock.is_none() {
            return false;
        }
        let Some(leading) = self.leading() else { return false };
        // The high part of a ballot holds the stamp and the number of takeovers so far.
        replica.accepted_history().is_some_and(|history| leading.ballot().history_id.lacks_stamp_for(history))
    }

    /// Returns true if this peer completes a takeover that an earlier ballot began.
    ///
    /// The fork may already be decided elsewhere, with new writes after it. A write that is still pending from the old
    /// history would land behind those and overwrite them. So this leader proposes no messages until it has decided the
    /// fork too, from when on such writes are kept out of the log.
    pub(crate) fn resumes_takeover(&self, replica: &Replica<P>) -> bool {
        self.found_fork && replica.has_undecided_fork()
    }

    pub(crate) fn elected_at(&self) -> Option<Instant> {
        self.elected_at
    }

    pub(crate) fn leading(&self) -> Option<&Leading<P>> {
        if let Role::Leading(leading) = &self.role { Some(leading) } else { None }
    }

    pub(crate) fn leading_mut(&mut self) -> Option<&mut Leading<P>> {
        if let Role::Leading(leading) = &mut self.role { Some(leading) } else { None }
    }

    pub(crate) fn preparing(&self) -> Option<&Preparing<P>> {
        if let Role::Preparing(preparing) = &self.role { Some(preparing) } else { None }
    }

    pub(crate) fn preparing_mut(&mut self) -> Option<&mut Preparing<P>> {
        if let Role::Preparing(preparing) = &mut self.role { Some(preparing) } else { None }
    }

    /// Returns the deduplication table after all proposed entries, if this peer has led.
    pub(crate) fn proposed(&self) -> Option<&DedupTable> {
        self.proposed.as_ref()
    }

    /// Returns true if this peer should take a new ballot when it has none.
    pub(super) fn wants_to_lead(&self) -> bool {
        self.elected_at.is_some() && !self.is_stopped && !self.is_held_back
    }

    /// Returns the time at which the proposer next has something to do.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match &self.role {
            Role::Following if self.wants_to_lead() => self.retry_at,
            // No retry would follow, so its time would stay due and wake the caller without end.
            Role::Following => None,
            Role::Preparing(preparing) => Some(preparing.next_beat()),
            Role::Leading(leading) => Some(leading.next_beat()),
        }
    }

    /// Returns true if this peer leads, and its log has room for another entry. Without this bound on their size, the
    /// undecided entries would pile up while there is no quorum.
    pub(crate) fn has_room(&self, replica: &Replica<P>) -> bool {
        self.leading().is_some() && replica.acceptor().tail().weight() < MAX_UNDECIDED_BYTES
    }
}
