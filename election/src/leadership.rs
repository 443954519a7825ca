//! The role of one peer: whether it leads, follows or looks for a leader, in which epoch, and what it tells the others.
//!
//! `bully.rs` chooses the next step of a peer without a leader, and this module carries it out. If it is Bob's turn,
//! for example, `claim` raises the epoch, makes him the leader and queues a `Coordinator` for every reachable peer.
//! `state.rs` describes the roles. Every change of role passes through `enter`, so the application hears of each new
//! leader.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;
use std::time::{Duration, Instant};

use crate::bully::Turn;
use crate::config::MAX_PROBED;
use crate::state::{Deferring, Following, Leading, Probing, Reply, Round, State, Then};
use crate::view::View;
use crate::{Config, Epoch, Event, Message, Reason, Transmit};

/// The role of this peer, its epoch, and what it tells the others. A role begins only here.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Leadership<P> {
    me: P,
    config: Config,
    state: State<P>,
    /// The newest epoch that this peer has followed or led.
    epoch: Option<Epoch<P>>,
    /// The greatest counter seen in anything. A claim must exceed it.
    counter: u64,
    transmits: VecDeque<Transmit<P>>,
    events: VecDeque<Event<P>>,
}

impl<P: Copy + Ord + Debug> Leadership<P> {
    pub(crate) fn new(me: P, config: Config) -> Self {
        Self {
            me,
            config,
            state: State::NotMember,
            epoch: None,
            counter: 0,
            transmits: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    pub(crate) fn config(&self) -> &Config {
        &self.config
    }

    /// Replaces the timeout. A longer one counts for the leader's present silence too.
    pub(crate) fn set_timeout(&mut self, timeout: Duration) {
        if let State::Following(following) = &mut self.state {
            let extended = following.silent_at + timeout.saturating_sub(self.config.timeout);
            // However often the timeout changes, one silence gets no more than the new timeout allows.
            let latest = following.heard + timeout + self.config.heartbeat;
            following.silent_at = following.silent_at.max(extended.min(latest));
        }
        self.config.timeout = timeout;
    }

    pub(crate) fn state(&self) -> &State<P> {
        &self.state
    }

    /// Returns the leader that this peer acknowledges.
    pub(crate) fn leader(&self) -> Option<P> {
        self.state.leader(self.me)
    }

    pub(crate) fn epoch(&self) -> Option<Epoch<P>> {
        self.epoch
    }

    /// Returns an epoch of this peer with the greatest counter seen.
    pub(crate) fn seen(&self) -> Epoch<P> {
        Epoch { counter: self.counter, leader: self.me }
    }

    /// Returns true if `epoch` is newer than any that this peer has followed or led.
    pub(crate) fn lags(&self, epoch: Epoch<P>) -> bool {
        self.epoch.is_none_or(|known| known < epoch)
    }

    /// Notes an epoch that another peer knows.
    pub(crate) fn hear(&mut self, epoch: Epoch<P>) {
        self.counter = self.counter.max(epoch.counter);
    }

    pub(crate) fn poll_transmit(&mut self) -> Option<Transmit<P>> {
        self.transmits.pop_front()
    }

    pub(crate) fn poll_event(&mut self) -> Option<Event<P>> {
        self.events.pop_front()
    }

    /// Follows the leader of `epoch`, last heard at `heard`.
    pub(crate) fn follow(&mut self, epoch: Epoch<P>, heard: Instant, silent_at: Instant, reason: Reason<P>) {
        let following = Following { leader: epoch.leader, heard, silent_at, passed: BTreeSet::new() };
        self.enter(State::Following(following), Some(epoch), reason);
    }

    /// Notes a sign of life from the leader that this peer follows.
    pub(crate) fn heard(&mut self, now: Instant, silent_at: Instant) {
        if let State::Following(following) = &mut self.state {
            following.heard = now;
            following.silent_at = silent_at;
            following.passed.clear();
        }
    }

    /// Sets the time at which this peer doubts its leader, if it hears nothing before.
    pub(crate) fn doubt_at(&mut self, at: Instant) {
        if let State::Following(following) = &mut self.state {
            following.silent_at = at;
        }
    }

    /// Notes that `from` passed its turn on while this peer follows a leader. If that leader is lost, this peer does
    /// not wait for `from`.
    pub(crate) fn pass(&mut self, from: P) {
        if let State::Following(following) = &mut self.state {
            following.passed.insert(from);
        }
    }

    /// Notes the reply of an asked peer, and acts on it.
    pub(crate) fn on_reply(&mut self, from: P, reply: Reply, view: &mut View<P>, now: Instant) {
        if let State::Probing(probing) = &mut self.state
            && let Some(known) = probing.asked.get_mut(&from)
        {
            *known = reply;
            self.conclude(view, now);
        }
    }

    /// Follows a doubted leader again, until `silent_at` at least.
    pub(crate) fn believe_again(&mut self, round: Round<P>, silent_at: Instant, now: Instant) {
        let Some(leader) = round.doubted else { return };
        // This peer has not heard the leader yet, and must not tell others that it has.
        let heard = now.checked_sub(self.config.timeout).unwrap_or(now);
        let reason = round.reason.to_follow(leader);
        self.enter(State::Following(Following { leader, heard, silent_at, passed: round.excluded }), None, reason);
    }

    /// Begins to ask the others about a leader that has been silent for too long.
    pub(crate) fn doubt_leader(&mut self, view: &mut View<P>, now: Instant) {
        if let State::Following(following) = &self.state {
            let mut round = following.round(Reason::Silent(following.leader));
            round.doubted = Some(following.leader);
            self.take(round.inquire(view), view, now);
        }
    }

    /// Acts on the loss of a peer. A peer that slept goes on asking until `slept_until`.
    pub(crate) fn lose(&mut self, peer: P, slept_until: Option<Instant>, view: &mut View<P>, now: Instant) {
        let turn = match self.state.clone() {
            State::Following(following) if following.leader == peer => {
                following.round(Reason::Unreachable(peer)).elect(view, slept_until)
            }
            State::Deferring(Deferring { round, .. }) if round.doubted == Some(peer) => {
                Round { reason: Reason::Unreachable(peer), ..round }.elect(view, slept_until)
            }
            State::Deferring(deferring) if deferring.awaited == Some(peer) => match deferring.then {
                // The peer whose turn it was has died too, so the turn goes to the next without any question.
                Then::Inquire => deferring.round.elect(view, slept_until),
                _ => deferring.end(view),
            },
            State::Probing(mut probing) => {
                // The lost peer will not answer, so the answers so far may be enough.
                probing.asked.remove(&peer);
                if probing.round.doubted == Some(peer) {
                    probing.round.give_up();
                }
                let reason = probing.round.reason;
                self.enter(State::Probing(probing), None, reason);
                self.conclude(view, now);
                return;
            }
            _ => return,
        };
        self.take(turn, view, now);
    }

    /// Does the work for which the deadline of the present role has come.
    pub(crate) fn expire(&mut self, view: &mut View<P>, now: Instant) {
        match &mut self.state {
            State::NotMember => {}
            State::Following(_) => self.doubt_leader(view, now),
            State::Deferring(deferring) => {
                let turn = deferring.clone().end(view);
                self.take(turn, view, now);
            }
            State::Probing(_) => self.conclude(view, now),
            State::Leading(_) => self.beat(view, now),
        }
    }

    /// Ends the round of questions, if the answers so far allow that.
    fn conclude(&mut self, view: &mut View<P>, now: Instant) {
        let State::Probing(probing) = &mut self.state else { return };
        let conclusion = probing.end(view, self.config.timeout, now);
        if let Some(turn) = conclusion {
            self.take(turn, view, now);
        }
    }

    /// Takes the next step of a peer without a leader.
    pub(crate) fn take(&mut self, turn: Turn<P>, view: &mut View<P>, now: Instant) {
        let claim_due = now + self.config.answer_timeout();
        let deferring = match turn {
            Turn::Claim(reason) => return self.claim(reason, view, now),
            Turn::Ask(round) => return self.ask(round, view, now),
            Turn::Wait { round, awaited, then } => Deferring { round, awaited, until: claim_due, then },
            Turn::Yield { round, heir, then } => {
                let epoch = self.epoch.unwrap_or(self.seen());
                self.send(heir, Message::Yield { epoch });
                Deferring { round, awaited: Some(heir), until: claim_due, then }
            }
            Turn::Rest(reason) => {
                let until = now + self.config.timeout;
                Deferring { round: Round::new(reason), awaited: None, until, then: Then::Inquire }
            }
        };
        let reason = deferring.round.reason;
        self.enter(State::Deferring(deferring), None, reason);
    }

    /// Claims the lead: raises the epoch above all that this peer has seen, and notifies every reachable peer.
    fn claim(&mut self, reason: Reason<P>, view: &mut View<P>, now: Instant) {
        let Some(rank) = view.own_rank() else { return };
        // Peers follow only a newer epoch than their own. Two peers may claim the same counter at once, but the epoch
        // also holds the claimant's id, so no epoch has two leaders.
        self.counter = self.counter.saturating_add(1);
        let epoch = self.seen();
        view.set_caught_up(true);
        let leading = Leading { claimed: now, heartbeat_at: now + self.config.heartbeat, sequence: 0 };
        self.enter(State::Leading(leading), Some(epoch), reason);
        // The other side of a partition has members that this peer does not know, so the claim goes to all reachable
        // peers.
        for peer in view.reachable() {
            self.send(peer, Message::Coordinator { epoch, rank });
        }
    }

    /// Asks the highest-ranked peers that are not excluded whether they hear a leader.
    fn ask(&mut self, round: Round<P>, view: &mut View<P>, now: Instant) {
        let mut asked = BTreeMap::new();
        for peer in view.highest(MAX_PROBED, &round.excluded) {
            if peer != self.me {
                self.send_question(peer, view);
                asked.insert(peer, Reply::Pending);
            }
        }
        let asks_nobody = asked.is_empty();
        let reason = round.reason;
        let until = now + self.config.answer_timeout();
        self.enter(State::Probing(Probing { round, asked, until }), None, reason);
        if asks_nobody {
            self.conclude(view, now);
        }
    }

    /// Changes the role. Emits an event if that changes the leader or its epoch.
    fn enter(&mut self, state: State<P>, epoch: Option<Epoch<P>>, reason: Reason<P>) {
        let previous_leader = self.leader();
        let previous_epoch = self.epoch;
        self.state = state;
        // The epoch never goes back, so a late message from an old leader cannot win this peer over.
        self.epoch = self.epoch.max(epoch);
        if let Some(epoch) = self.epoch {
            self.hear(epoch);
        }
        if self.leader() != previous_leader || self.epoch != previous_epoch {
            self.events.push_back(Event::Leader { leader: self.leader(), epoch: self.epoch, reason });
        }
    }

    /// Sends a heartbeat to every reachable peer.
    fn beat(&mut self, view: &View<P>, now: Instant) {
        for peer in view.reachable() {
            self.send_heartbeat(peer, view, now);
        }
        if let State::Leading(leading) = &mut self.state {
            leading.sequence += 1;
            leading.heartbeat_at = now + self.config.heartbeat;
        }
    }

    /// Sends a heartbeat to one peer, if this peer leads.
    pub(crate) fn send_heartbeat(&mut self, to: P, view: &View<P>, now: Instant) {
        let State::Leading(Leading { sequence, .. }) = self.state else { return };
        let Some(epoch) = self.epoch else { return };
        let Some(rank) = view.own_rank() else { return };
        self.send(to, Message::Heartbeat { epoch, rank, weight: view.weight(now), sequence });
    }

    /// Tells a peer which leader this one hears.
    pub(crate) fn send_answer(&mut self, to: P, view: &View<P>, now: Instant) {
        let Some(rank) = view.own_rank() else { return };
        // A leader that this peer doubts is not named, because the asker would take that for a sign of life.
        let (leader, age) = match &self.state {
            State::Leading(_) => (Some(self.me), Duration::ZERO),
            State::Following(following) => (Some(following.leader), now.saturating_duration_since(following.heard)),
            State::NotMember | State::Deferring(_) | State::Probing(_) => (None, Duration::ZERO),
        };
        self.send(to, Message::Answer { rank, leader, epoch: self.epoch, age });
    }

    /// Sends the newer epoch to a peer that knows an older one.
    pub(crate) fn show_newer(&mut self, to: P, view: &View<P>, now: Instant) {
        match self.state {
            State::Leading(_) => self.send_heartbeat(to, view, now),
            _ => self.send_answer(to, view, now),
        }
    }

    /// Asks a peer whether it hears a leader.
    pub(crate) fn send_question(&mut self, to: P, view: &View<P>) {
        if let Some(rank) = view.own_rank() {
            self.send(to, Message::Election { rank, take_over: false });
        }
    }

    /// Asks a leader of a lower rank to yield to this peer.
    pub(crate) fn send_request_to_yield(&mut self, leader: P, view: &View<P>) {
        if let Some(rank) = view.own_rank() {
            self.send(leader, Message::Election { rank, take_over: true });
        }
    }

    fn send(&mut self, to: P, message: Message<P>) {
        self.transmits.push_back(Transmit { to, message });
    }
}
