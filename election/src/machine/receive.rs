//! A peer's reaction to each kind of message.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use super::Bully;
use crate::bully::Turn;
use crate::state::{Deferring, Probing, Reply, Round, State};
use crate::{Epoch, Message, Rank, Reason};

impl<P: Copy + Ord + Debug> Bully<P> {
    /// Handles a message. Drops one that cannot be true.
    pub(super) fn receive(&mut self, from: P, message: Message<P>, now: Instant) {
        let is_near = message.epoch().is_none_or(|epoch| epoch.may_follow(self.leadership.seen().counter));
        if from == self.view.me() || !message.is_sound(from) || !is_near {
            return;
        }
        message.epoch().into_iter().for_each(|epoch| self.leadership.hear(epoch));
        if *self.leadership.state() == State::NotMember {
            return;
        }
        if let Some(rank) = message.rank() {
            self.view.declare(rank);
        }
        match message {
            Message::Election { take_over, .. } => self.on_election(from, take_over, now),
            Message::Answer { leader, epoch, age, .. } => self.on_answer(from, leader, epoch, age, now),
            Message::Yield { epoch } => self.on_yield(from, epoch, now),
            // This peer cannot follow an unreachable leader. That leader sends a heartbeat when it is back.
            _ if !self.view.reaches(from) => {}
            Message::Coordinator { epoch, rank } => {
                self.view.take_in(rank);
                if self.leadership.lags(epoch) {
                    self.follow(epoch, now, self.reason_for(from, now), now);
                } else if self.epoch() != Some(epoch) {
                    self.leadership.show_newer(from, &self.view, now);
                }
            }
            Message::Heartbeat { epoch, rank, weight, .. } => {
                self.view.take_in(rank);
                self.on_heartbeat(epoch, (weight, self.view.rank(from).unwrap_or(rank)), now);
            }
        }
    }

    /// Answers a peer that asks.
    fn on_election(&mut self, from: P, take_over: bool, now: Instant) {
        // A leader that has yielded does not yield again: of two members that ask at once, the lower-ranked may stay.
        let rank = self.view.rank(from).filter(|_| self.is_leader() && self.view.reaches(from));
        if take_over && rank.is_some() && rank > self.view.own_rank() {
            return self.yield_to(from, Reason::Outranked(self.view.me()), now);
        }
        self.leadership.send_answer(from, &self.view, now);
        if let State::Following(following) = self.leadership.state()
            && !take_over
            && now.saturating_duration_since(following.heard) > self.leadership.config().fresh()
        {
            self.leadership.doubt_leader(&mut self.view, now);
        }
    }

    /// Notes the heartbeat of a leader.
    ///
    /// A follower whose own leader is well does not change sides. The two leaders hear each other too, and one of them
    /// will claim. Otherwise a group that meets a lone peer of a greater epoch would follow it for an instant.
    fn on_heartbeat(&mut self, epoch: Epoch<P>, standing: (u32, Rank<P>), now: Instant) {
        match self.leadership.state() {
            State::Leading(_) => self.meet(epoch, standing, now),
            State::Following(_) if self.epoch() == Some(epoch) => {
                self.leadership.heard(now, now + self.silence_borne(epoch.leader));
            }
            _ if self.epoch().is_some_and(|known| epoch < known) => {
                self.leadership.show_newer(epoch.leader, &self.view, now)
            }
            _ if self.may_follow(epoch, now) => {
                self.follow(epoch, now, self.reason_for(epoch.leader, now), now);
            }
            _ => {}
        }
    }

    /// Settles which of two leaders stays, after a heartbeat from the other one.
    ///
    /// If the two were apart, the better connected one stays, and of equals the higher-ranked. It raises its epoch
    /// above both, and the other follows. Before that, the other sends a heartbeat, so that the first one knows of the
    /// meeting. If they were in contact all along, one was silent, and the newer epoch stands.
    fn meet(&mut self, rival: Epoch<P>, standing: (u32, Rank<P>), now: Instant) {
        // A rival that brings half the members at most has been cut off, even if this leader never missed it.
        let is_newer = self.leadership.lags(rival);
        let was_cut_off = is_newer && standing.0.saturating_mul(2) < self.view.weight(now);
        let apart = was_cut_off || self.was_apart(rival.leader, now);
        if apart && self.view.own_rank().map(|rank| (self.view.weight(now), rank)) > Some(standing) {
            return self.take(Turn::Claim(Reason::Merged(rival.leader)), now);
        }
        if apart || !is_newer {
            self.leadership.send_heartbeat(rival.leader, &self.view, now);
        }
        if is_newer {
            let reason = if apart { Reason::Merged } else { Reason::Superseded };
            self.follow(rival, now, reason(self.view.me()), now);
        }
    }

    /// Notes a peer's answer: the leader that it hears, its epoch, and the age of that news.
    fn on_answer(&mut self, from: P, leader: Option<P>, epoch: Option<Epoch<P>>, age: Duration, now: Instant) {
        let (heard, is_fresh) = (now.checked_sub(age).unwrap_or(now), age <= self.leadership.config().fresh());
        let other = leader.filter(|leader| *leader != self.view.me());
        if self.is_leader() {
            let Some(epoch) = epoch.filter(|epoch| self.leadership.lags(*epoch)) else { return };
            match other {
                // No peer leads that epoch. But while it is the newer one, a peer that knows it cannot follow this
                // leader.
                None => self.take(Turn::Claim(Reason::Renewed), now),
                // A leader that this one has just met sends a heartbeat itself, with its weight.
                Some(leader) if !is_fresh || !self.view.reaches(leader) || self.was_apart(leader, now) => {}
                Some(_) => self.follow(epoch, heard, Reason::Superseded(self.view.me()), now),
            }
            return;
        }
        if leader.is_none() && epoch == self.epoch() {
            self.note_resignation(from, now);
        }
        let fresh = other.filter(|_| is_fresh);
        if let (Some(leader), Some(epoch)) = (fresh, epoch)
            && self.may_follow(epoch, now)
            && self.view.reaches(leader)
        {
            return self.follow(epoch, heard, self.reason_for(leader, now), now);
        }
        let reply = if fresh.is_some() { Reply::HearsAnother } else { Reply::HearsNone };
        self.leadership.on_reply(from, reply, &mut self.view, now);
    }

    /// Notes that a peer hears no leader. If it is the leader, and this peer asked it because of a passed turn, the
    /// turn counts.
    fn note_resignation(&mut self, from: P, now: Instant) {
        if let State::Following(following) = self.leadership.state()
            && following.leader == from
            && !following.passed.is_empty()
        {
            let mut round = following.round(Reason::Yielded(from));
            // A turn passes only down the ranks, so those above the one that passed it on will not claim either.
            if let Some(passer) = following.passed.iter().filter_map(|peer| self.view.rank(*peer)).max() {
                round.excluded.extend(self.view.candidates().filter(|rank| *rank > passer).map(|rank| rank.peer));
            }
            self.take(round.elect(&self.view, self.slept_until.filter(|until| now < *until)), now);
        }
    }

    /// Accepts a turn that another peer passes on.
    ///
    /// The other peer may have lost the leader, while that leader still leads. So if this peer still hears the leader,
    /// it asks it first. It also remembers not to wait for the peer that passed the turn on.
    fn on_yield(&mut self, from: P, epoch: Epoch<P>, now: Instant) {
        if self.epoch().is_some_and(|known| epoch < known) {
            return self.leadership.show_newer(from, &self.view, now);
        }
        let hears_leader = self.hears_leader(now);
        if self.view.rank(from).is_some() && self.leader() != Some(from) {
            self.leadership.pass(from);
        }
        let round = match self.leadership.state() {
            State::NotMember => return,
            State::Leading(_) if self.epoch() == Some(epoch) => return,
            State::Leading(_) => Round::new(Reason::Yielded(from)),
            State::Following(following) if following.leader == from => match self.rank() > self.view.rank(from) {
                true => Round::new(Reason::Outranked(from)),
                false => Round::new(Reason::Yielded(from)),
            },
            State::Following(following) if hears_leader => {
                return self.leadership.send_election(following.leader, false, &self.view);
            }
            State::Following(following) => following.round(Reason::Unreachable(following.leader)),
            State::Deferring(Deferring { round, .. }) | State::Probing(Probing { round, .. }) => round.clone(),
        };
        self.take(round.take_turn(&self.view), now);
    }
}
