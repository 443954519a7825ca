//! What a peer does with each kind of message. `message.rs` shows who sends which, and when.
//!
//! Messages may be late, so most decisions here begin by comparing epochs. For example, Ada's heartbeat may arrive
//! after Bob has replaced her. Its receiver then keeps following Bob, and tells Ada of the newer epoch, so that she
//! stops.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use super::Bully;
use crate::bully::Turn;
use crate::state::{Deferring, Probing, Reply, Round, State};
use crate::{Epoch, Message, Rank, Reason};

/// What decides between two leaders that meet. The greater stays, so the weight counts before the rank.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Strength<P: Ord> {
    /// What the members that the leader brings count for: see `View::weight`.
    weight: u32,
    rank: Rank<P>,
}

/// What an answer says about the leader that its sender hears.
#[derive(Clone, Copy)]
struct Hearsay<P> {
    leader: Option<P>,
    epoch: Option<Epoch<P>>,
    /// The time since the sender last heard that leader.
    age: Duration,
}

impl<P: Copy + Ord + Debug> Bully<P> {
    /// Handles a message. Drops one that cannot be true.
    pub(super) fn receive(&mut self, from: P, message: Message<P>, now: Instant) {
        let is_near = message.epoch().is_none_or(|epoch| epoch.may_follow(self.leadership.seen().counter));
        if from == self.view.me() || !message.is_sound(from) || !is_near {
            return;
        }
        // Even a peer that is in no group yet notes the epoch, so that its first claim is newer.
        if let Some(epoch) = message.epoch() {
            self.leadership.hear(epoch);
        }
        if *self.leadership.state() == State::NotMember {
            return;
        }
        if let Some(rank) = message.rank() {
            self.view.declare(rank);
        }
        match message {
            Message::Election { take_over: false, .. } => self.on_question(from, now),
            Message::Election { take_over: true, .. } => self.on_request_to_yield(from, now),
            Message::Answer { leader, epoch, age, .. } => self.on_answer(from, Hearsay { leader, epoch, age }, now),
            Message::Yield { epoch } => self.on_yield(from, epoch, now),
            // This peer cannot follow an unreachable leader. That leader sends a heartbeat when it is back.
            Message::Coordinator { .. } | Message::Heartbeat { .. } if !self.view.reaches(from) => {}
            Message::Coordinator { epoch, rank } => {
                self.view.take_in(rank);
                self.on_claim(epoch, now);
            }
            Message::Heartbeat { epoch, rank, weight, .. } => {
                self.view.take_in(rank);
                // The view's rank is preferred, because it is never above the roster's.
                let rank = self.view.rank(from).unwrap_or(rank);
                self.on_heartbeat(epoch, Strength { weight, rank }, now);
            }
        }
    }

    /// Tells a peer that misses its leader whether this one hears a leader.
    fn on_question(&mut self, from: P, now: Instant) {
        self.leadership.send_answer(from, &self.view, now);
        // If the leader has been quiet here too, this peer begins to ask without waiting for its own timer.
        if let State::Following(following) = self.leadership.state()
            && now.saturating_duration_since(following.heard) > self.leadership.config().fresh()
        {
            self.leadership.doubt_leader(&mut self.view, now);
        }
    }

    /// Yields to a reachable member of a higher rank, if this peer leads. Otherwise tells it who leads.
    fn on_request_to_yield(&mut self, from: P, now: Instant) {
        // A leader that has yielded does not yield again: of two members that ask at once, the lower-ranked may stay.
        let is_outranked = self.view.rank(from) > self.view.own_rank();
        if self.is_leader() && self.view.reaches(from) && is_outranked {
            self.yield_to(from, Reason::Outranked(self.view.me()), now);
        } else {
            self.leadership.send_answer(from, &self.view, now);
        }
    }

    /// Follows a peer that has claimed a newer epoch, whatever its rank. A peer of a higher rank asks for the lead
    /// later.
    fn on_claim(&mut self, epoch: Epoch<P>, now: Instant) {
        if self.leadership.lags(epoch) {
            self.follow(epoch, now, self.reason_for(epoch.leader, now), now);
        } else if self.epoch() != Some(epoch) {
            self.leadership.show_newer(epoch.leader, &self.view, now);
        }
    }

    /// Notes the heartbeat of a leader.
    fn on_heartbeat(&mut self, epoch: Epoch<P>, strength: Strength<P>, now: Instant) {
        let is_following = matches!(self.leadership.state(), State::Following(_));
        if self.is_leader() {
            self.meet(epoch, strength, now);
        } else if is_following && self.epoch() == Some(epoch) {
            self.leadership.heard(now, now + self.max_silence(epoch.leader));
        } else if self.is_outdated(epoch) {
            self.leadership.show_newer(epoch.leader, &self.view, now);
        } else if self.may_follow(epoch, now) {
            self.follow(epoch, now, self.reason_for(epoch.leader, now), now);
        }
    }

    /// Settles which of two leaders stays, after a heartbeat from the other one.
    ///
    /// If the two were apart, the stronger one stays, so that fewer members change their leader. If they were in
    /// contact all along, one of them was silent and has been replaced, so the newer epoch stands.
    fn meet(&mut self, rival: Epoch<P>, rival_strength: Strength<P>, now: Instant) {
        let is_newer = self.leadership.lags(rival);
        let weight = self.view.weight(now);
        // A follower may lose all its links, elect itself, and be back before this leader has missed it. It is
        // recognised by bringing fewer than half as many members. Otherwise its newer epoch would depose a healthy
        // leader.
        let was_cut_off = is_newer && rival_strength.weight.saturating_mul(2) < weight;
        let were_apart = was_cut_off || self.was_apart(rival.leader, now);

        let is_stronger = self.view.own_rank().is_some_and(|rank| Strength { weight, rank } > rival_strength);
        if were_apart && is_stronger {
            // The claim raises the epoch above both, so the rival and its followers change sides.
            self.take(Turn::Claim(Reason::Merged(rival.leader)), now);
            return;
        }
        // The rival must hear of this leader, either to win the meeting and claim, or to learn that it was replaced.
        if were_apart || !is_newer {
            self.leadership.send_heartbeat(rival.leader, &self.view, now);
        }
        if is_newer {
            let me = self.view.me();
            let reason = if were_apart { Reason::Merged(me) } else { Reason::Superseded(me) };
            self.follow(rival, now, reason, now);
        }
    }

    /// Notes which leader another peer hears, and follows that leader if the news is fresh.
    fn on_answer(&mut self, from: P, report: Hearsay<P>, now: Instant) {
        if self.is_leader() {
            self.on_answer_to_leader(report, now);
            return;
        }
        if report.leader.is_none() && report.epoch == self.epoch() {
            self.note_resignation(from, now);
        }
        let Some(leader) = self.fresh_leader(report) else {
            self.leadership.on_reply(from, Reply::HearsNone, &mut self.view, now);
            return;
        };
        if let Some(epoch) = report.epoch
            && self.may_follow(epoch, now)
            && self.view.reaches(leader)
        {
            self.follow(epoch, report.heard(now), self.reason_for(leader, now), now);
        } else {
            self.leadership.on_reply(from, Reply::HearsAnother, &mut self.view, now);
        }
    }

    /// Acts on an answer that tells this leader of a newer epoch than its own.
    fn on_answer_to_leader(&mut self, report: Hearsay<P>, now: Instant) {
        let Some(epoch) = report.epoch else { return };
        if !self.leadership.lags(epoch) {
            return;
        }
        if report.leader.is_none_or(|leader| leader == self.view.me()) {
            // No other peer leads that epoch. But while it is the newer one, a peer that knows it cannot follow this
            // leader.
            self.take(Turn::Claim(Reason::Renewed), now);
            return;
        }
        // A leader that this one has just met sends a heartbeat itself, and then their weights decide.
        if let Some(leader) = self.fresh_leader(report)
            && self.view.reaches(leader)
            && !self.was_apart(leader, now)
        {
            self.follow(epoch, report.heard(now), Reason::Superseded(self.view.me()), now);
        }
    }

    /// Returns the leader in an answer, unless that is this peer, or the news is too old to show that it is alive.
    fn fresh_leader(&self, report: Hearsay<P>) -> Option<P> {
        let leader = report.leader?;
        let is_fresh = report.age <= self.leadership.config().fresh();
        if is_fresh && leader != self.view.me() { Some(leader) } else { None }
    }

    /// Notes that a peer hears no leader. If that peer is this one's leader, it has stopped leading, and a turn that
    /// was passed to this peer meanwhile can be taken (see [`on_yield`](Self::on_yield)).
    fn note_resignation(&mut self, from: P, now: Instant) {
        let State::Following(following) = self.leadership.state() else { return };
        if following.leader != from || following.passed.is_empty() {
            return;
        }
        let mut round = following.round(Reason::Yielded(from));
        // A turn passes only down the ranks, so those above the one that passed it on will not claim either.
        let highest_passer = following.passed.iter().filter_map(|peer| self.view.rank(*peer)).max();
        if let Some(passer) = highest_passer {
            let above = self.view.candidates().filter(|rank| *rank > passer);
            round.excluded.extend(above.map(|rank| rank.peer));
        }
        self.take(round.elect(&self.view, self.waking_until(now)), now);
    }

    /// Accepts the lead from a leader that yields, or a turn that another peer passes on.
    fn on_yield(&mut self, from: P, epoch: Epoch<P>, now: Instant) {
        if self.is_outdated(epoch) {
            self.leadership.show_newer(from, &self.view, now);
            return;
        }
        let hears_leader = self.hears_leader(now);
        // A member that passes its turn on will not claim, so this peer must not wait for it if the leader is lost.
        if self.view.rank(from).is_some() && self.leader() != Some(from) {
            self.leadership.pass(from);
        }
        let round = match self.leadership.state() {
            State::NotMember => return,
            State::Leading(_) if self.epoch() == Some(epoch) => return,
            State::Leading(_) => Round::new(Reason::Yielded(from)),
            State::Following(following) if following.leader == from => {
                let outranks_leader = self.rank() > self.view.rank(from);
                Round::new(if outranks_leader { Reason::Outranked(from) } else { Reason::Yielded(from) })
            }
            // The sender may have lost a leader that still leads. A claim would depose it, so this peer asks it first.
            State::Following(following) if hears_leader => {
                self.leadership.send_question(following.leader, &self.view);
                return;
            }
            State::Following(following) => following.round(Reason::Unreachable(following.leader)),
            State::Deferring(Deferring { round, .. }) | State::Probing(Probing { round, .. }) => round.clone(),
        };
        self.take(round.take_turn(&self.view), now);
    }
}

impl<P> Hearsay<P> {
    /// Returns the time at which the sender last heard the leader.
    fn heard(&self, now: Instant) -> Instant {
        now.checked_sub(self.age).unwrap_or(now)
    }
}
