//! The order of turns when there is no leader: who claims, who waits for whom, and when to ask.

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
    /// This peer waits for another one to claim, or for any.
    Wait(Round<P>, Option<P>, Then<P>),
    /// This peer passes its turn on, or the lead that it has.
    Yield(Round<P>, P, Then<P>),
    /// This peer asks the highest-ranked ones.
    Ask(Round<P>),
    /// No peer can lead, this one included. It looks again after a timeout.
    Rest(Reason<P>),
}

impl<P: Copy + Ord + Debug> Round<P> {
    /// Elects a new leader. The highest-ranked reachable peer claims at once, and the others wait for it.
    ///
    /// A peer that has just woken up finds all its links ended, one after the other. Until `slept_until` it asks the
    /// peers that are left, or that come back.
    pub(crate) fn elect(mut self, view: &View<P>, slept_until: Option<Instant>) -> Turn<P> {
        if slept_until.is_some() {
            self.give_up();
            self.alone_until = slept_until;
            return Turn::Ask(self);
        }
        let among = view.candidates().map(|rank| rank.peer).collect();
        self.give_turn(&among, Then::Inquire, view)
    }

    /// Waits for the highest-ranked of `among`, or takes the turn if none of them outranks this peer.
    fn give_turn(mut self, among: &BTreeSet<P>, then: Then<P>, view: &View<P>) -> Turn<P> {
        self.give_up();
        let may_come = |peer: P| among.contains(&peer) && !self.excluded.contains(&peer);
        let above = view.candidates().filter(|rank| may_come(rank.peer) && Some(*rank) > view.own_rank());
        match above.max() {
            Some(highest) => Turn::Wait(self, Some(highest.peer), then),
            None => self.take_turn(view),
        }
    }

    /// Takes this peer's turn: it claims, or passes the turn on if it should not lead.
    ///
    /// The turn passes only down the ranks, so it ends somewhere. At the end, a peer that merely lacks some history
    /// leads after all: no peer with more of it is left.
    pub(crate) fn take_turn(self, view: &View<P>) -> Turn<P> {
        let below = view.candidates().filter(|rank| Some(*rank) < view.own_rank());
        match below.filter(|rank| !self.excluded.contains(&rank.peer)).max() {
            Some(next) if !view.is_ready() => Turn::Yield(self, next.peer, Then::Inquire),
            None if !view.may_lead() => Turn::Rest(self.reason),
            _ => Turn::Claim(self.reason),
        }
    }

    /// Begins to ask, but only as one of the highest-ranked peers. Otherwise leaves them the time to settle it.
    pub(crate) fn inquire(self, view: &View<P>) -> Turn<P> {
        if view.highest(MAX_PROBED, &self.excluded).contains(&view.me()) {
            Turn::Ask(self)
        } else {
            Turn::Wait(self, None, Then::Ask)
        }
    }

    /// Claims again, because the peer to which this one yielded did not take over. If this peer may not lead, yields to
    /// the next.
    fn reclaim(self, declined: Option<P>, view: &View<P>) -> Turn<P> {
        // On a congested link the heir's claim may merely be late, and a peer that does not want the lead can ask first.
        if view.may_lead() && view.passes() {
            return Turn::Ask(Self { excluded: BTreeSet::new(), ..self });
        }
        if view.may_lead() {
            return Turn::Claim(declined.map_or(Reason::Leaderless, Reason::Declined));
        }
        let heir = view.candidates().filter(|rank| !self.excluded.contains(&rank.peer)).max();
        match heir {
            Some(heir) => Turn::Yield(self, heir.peer, Then::Reclaim),
            None => Turn::Rest(self.reason),
        }
    }
}

impl<P: Copy + Ord + Debug> Deferring<P> {
    /// Ends the wait, because no peer claimed in time.
    pub(crate) fn end(self, view: &View<P>) -> Turn<P> {
        let mut round = self.round;
        round.excluded.extend(self.awaited);
        match self.then {
            Then::Inquire => round.inquire(view),
            Then::Ask => Turn::Ask(round),
            Then::Skip(among) => round.give_turn(&among, Then::Skip(among.clone()), view),
            Then::Reclaim => round.reclaim(self.awaited, view),
        }
    }
}

impl<P: Copy + Ord + Debug> Probing<P> {
    /// Ends the round of questions if a majority hears no leader, and all peers have answered or had the time. Returns
    /// `None` while the round goes on.
    ///
    /// Without such a majority this peer may be the one that is cut off, and asks again. It excludes a peer that is
    /// reachable for a timeout and answers nothing: that process has restarted, and is in no group yet.
    pub(crate) fn end(&mut self, view: &View<P>, timeout: Duration, now: Instant) -> Option<Turn<P>> {
        let is_alone = self.asked.is_empty() && view.has_others();
        if let Some(until) = self.round.alone_until.filter(|until| is_alone && *until > now) {
            self.until = until;
            return None;
        }
        let (without, is_due) = (self.without_leader(), self.until <= now);
        let is_majority = 2 * (without.len() + 1) > self.asked.len() + 1;
        let mut round = self.round.clone();
        if is_majority && (is_due || self.is_complete()) {
            return Some(round.give_turn(&without, Then::Skip(without.clone()), view));
        }
        if is_due && *round.unanswered_since.get_or_insert(now) + timeout <= now {
            round.excluded.extend(self.silent());
            round.unanswered_since = None;
        }
        is_due.then_some(Turn::Ask(round))
    }
}
