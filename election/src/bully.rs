//! The bully rule: when there is no leader, the highest-ranked reachable member claims the lead.
//!
//! Suppose that Ada leads Bob and Carol, who rank in this order, and that Ada is killed. Both survivors run
//! [`Round::elect`]. Bob reaches nobody of a higher rank, so it is his *turn*, and he claims. Carol reaches Bob, so she
//! waits for him. If his claim does not come in time, she excludes him and goes on without him. A [`Round`] is what a
//! peer remembers during one such election.
//!
//! This is the order of García-Molina's bully algorithm (*Elections in a Distributed Computing System*, 1982), with
//! three departures:
//!
//! - There, a candidate first asks every peer of a higher rank whether it is alive. Here the application reports which
//!   peers are reachable, so a leader that has died is replaced without any question.
//! - A leader that is reachable but silent is replaced only if most of the highest-ranked peers miss it too.
//! - A peer that should not lead, for example because its disk hangs, passes its turn to the next in rank.
//!
//! The functions here only choose the next step, a [`Turn`]. `leadership.rs` carries it out, and `rank.rs` has the
//! order.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use crate::Reason;
use crate::config::MAX_PROBED;
use crate::state::{Deferring, Probing, Round, Then};
use crate::view::View;

/// The next step of a peer that has no leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Turn<P> {
    /// It is this peer's turn, and it claims the lead.
    Claim(Reason<P>),
    /// This peer waits for the claim of `awaited`, or of anybody if that is `None`.
    Wait { round: Round<P>, awaited: Option<P>, then: Then<P> },
    /// This peer passes its turn, or the lead that it has, to `heir`.
    Yield { round: Round<P>, heir: P, then: Then<P> },
    /// This peer asks the highest-ranked ones whether they hear a leader.
    Ask(Round<P>),
    /// No peer can lead, this one included. It looks again after a timeout.
    Rest(Reason<P>),
}

impl<P: Copy + Ord + Debug> Round<P> {
    /// Elects a new leader. The highest-ranked reachable peer claims at once, and the others wait for it.
    ///
    /// `slept_until` is set if this process has just resumed from a pause.
    pub(crate) fn elect(mut self, view: &View<P>, slept_until: Option<Instant>) -> Turn<P> {
        // A peer that has just woken up finds all its links ended, one after the other. The others have most likely
        // only given up on it, so it must not conclude that they are dead. It asks those that are left, or that come
        // back.
        if slept_until.is_some() {
            self.give_up();
            self.alone_until = slept_until;
            return Turn::Ask(self);
        }
        let everybody = view.candidates().map(|rank| rank.peer).collect();
        self.wait_or_take_turn(&everybody, Then::Inquire, view)
    }

    /// Waits for the highest-ranked of `contenders`, or takes the turn if none of them outranks this peer.
    fn wait_or_take_turn(mut self, contenders: &BTreeSet<P>, then: Then<P>, view: &View<P>) -> Turn<P> {
        self.give_up();
        let may_claim = |peer: P| contenders.contains(&peer) && !self.excluded.contains(&peer);
        let above = view.candidates().filter(|rank| may_claim(rank.peer) && Some(*rank) > view.own_rank());
        match above.max() {
            Some(highest) => Turn::Wait { round: self, awaited: Some(highest.peer), then },
            None => self.take_turn(view),
        }
    }

    /// Takes this peer's turn: it claims, or passes the turn on if it should not lead.
    pub(crate) fn take_turn(self, view: &View<P>) -> Turn<P> {
        if view.is_ready() {
            return Turn::Claim(self.reason);
        }
        // The turn passes only down the ranks, so it cannot go round in a circle.
        let below = view.candidates().filter(|rank| Some(*rank) < view.own_rank());
        let next_in_rank = below.filter(|rank| !self.excluded.contains(&rank.peer)).max();
        if let Some(next) = next_in_rank {
            return Turn::Yield { round: self, heir: next.peer, then: Then::Inquire };
        }
        // Nobody is left to pass it to. A peer that merely lacks some history, or is unwilling, then leads after all.
        if view.may_lead() { Turn::Claim(self.reason) } else { Turn::Rest(self.reason) }
    }

    /// Begins to ask, but only as one of the highest-ranked peers. Any other peer first leaves them time to settle it,
    /// so that a large group does not flood itself with questions.
    pub(crate) fn inquire(self, view: &View<P>) -> Turn<P> {
        let is_among_highest = view.highest(MAX_PROBED, &self.excluded).contains(&view.me());
        if is_among_highest { Turn::Ask(self) } else { Turn::Wait { round: self, awaited: None, then: Then::Ask } }
    }

    /// Claims again, because the peer to which this one yielded did not take over. If this peer may not lead, yields to
    /// the next.
    fn reclaim(self, declined: Option<P>, view: &View<P>) -> Turn<P> {
        // On a congested link the heir's claim may merely be late, and a peer that does not want the lead can ask
        // first.
        if view.may_lead() && view.passes() {
            return Turn::Ask(Self { excluded: BTreeSet::new(), ..self });
        }
        if view.may_lead() {
            return Turn::Claim(declined.map_or(Reason::Leaderless, Reason::Declined));
        }
        let next_heir = view.candidates().filter(|rank| !self.excluded.contains(&rank.peer)).max();
        match next_heir {
            Some(heir) => Turn::Yield { round: self, heir: heir.peer, then: Then::Reclaim },
            None => Turn::Rest(self.reason),
        }
    }
}

impl<P: Copy + Ord + Debug> Deferring<P> {
    /// Ends the wait, because no peer claimed in time.
    pub(crate) fn end(self, view: &View<P>) -> Turn<P> {
        let mut round = self.round;
        // The awaited peer has had its chance. If it stayed in the round, this peer would wait for it for ever.
        if let Some(awaited) = self.awaited {
            round.excluded.insert(awaited);
        }
        match self.then {
            Then::Inquire => round.inquire(view),
            Then::Ask => Turn::Ask(round),
            Then::Skip(contenders) => round.wait_or_take_turn(&contenders, Then::Skip(contenders.clone()), view),
            Then::Reclaim => round.reclaim(self.awaited, view),
        }
    }
}

impl<P: Copy + Ord + Debug> Probing<P> {
    /// Draws the conclusion from the answers so far. Returns `None` while this peer should wait for more of them.
    pub(crate) fn end(&mut self, view: &View<P>, timeout: Duration, now: Instant) -> Option<Turn<P>> {
        // A peer that slept may have nobody to ask only because the others have not connected again yet.
        let has_nobody_to_ask = self.asked.is_empty() && view.has_others();
        if has_nobody_to_ask
            && let Some(until) = self.round.alone_until
            && until > now
        {
            self.until = until;
            return None;
        }

        // This peer counts itself, both among those that miss the leader and among all.
        let without_leader = self.without_leader();
        let is_majority = 2 * (without_leader.len() + 1) > self.asked.len() + 1;
        let is_due = self.until <= now;
        let mut round = self.round.clone();
        // Even with a majority it waits for the other answers, because a peer of a higher rank may be among them.
        if is_majority && (is_due || self.is_complete()) {
            return Some(round.wait_or_take_turn(&without_leader, Then::Skip(without_leader.clone()), view));
        }
        if !is_due {
            return None;
        }

        // Without a majority, this peer may be the one that is cut off, so it asks again. But a process that has
        // restarted is reachable and answers nothing until it is in a group. Waiting for it would leave the group
        // without a leader.
        let unanswered_since = *round.unanswered_since.get_or_insert(now);
        if unanswered_since + timeout <= now {
            round.excluded.extend(self.silent());
            round.unanswered_since = None;
        }
        Some(Turn::Ask(round))
    }
}
