//! [`Bully`], the state machine of one peer, with a function for each input that the application can give it.
//!
//! Suppose that the application reports the leader as unreachable. [`Bully::handle_unreachable`] notes that in the
//! *view*, which is what this peer knows of the others. It then tells the *leadership*, which holds this peer's role,
//! applies the rule in `bully.rs`, and queues the messages. Every input passes through `step`, which first checks
//! whether this process was paused, and afterwards works out the next deadline.
//!
//! `receive.rs` handles the messages, and `inspect.rs` has what can be read without changing anything.

mod inspect;
mod receive;

use std::fmt::Debug;
use std::time::{Duration, Instant};

use crate::bully::Turn;
use crate::leadership::Leadership;
use crate::preemption::Preemption;
use crate::state::{Deferring, Probing, Round, State, Then};
use crate::view::{Route, View};
use crate::{Config, Epoch, Event, Message, Rank, Reason, Transmit, Willingness};

/// One peer's part in the election.
///
/// The application drives it as the [crate] describes. It passes an input to a `handle_*` function, and calls
/// `poll_transmit` and `poll_event` until they are empty. Then it waits until `poll_timeout` or the next input.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Bully<P> {
    view: View<P>,
    leadership: Leadership<P>,
    /// The wait before this peer asks a leader of a lower rank to yield.
    hold: Preemption,
    /// The configured timeout. The one in force may be longer.
    timeout: Duration,
    /// The longest delay of a timer that does not count as a pause of this process.
    max_delay: Duration,
    /// The time until which a peer that slept believes that the peers it loses are well. Most likely they have only
    /// closed their links to it.
    slept_until: Option<Instant>,
    /// The time to call `handle_timeout`, as `poll_timeout` returned it.
    deadline: Option<Instant>,
}

impl<P: Copy + Ord + Debug> Bully<P> {
    /// Creates a peer that is in no group yet. It sends nothing, and only remembers the greatest epoch that it hears
    /// of. The application has checked `config`.
    pub fn new(me: P, config: Config, _now: Instant) -> Self {
        Self {
            timeout: config.timeout,
            max_delay: config.timeout,
            view: View::new(me),
            leadership: Leadership::new(me, config),
            hold: Preemption::new(),
            slept_until: None,
            deadline: None,
        }
    }

    /// Makes this peer the founder of its group, with this rank. It leads at once, and its history is the group's.
    pub fn handle_founded(&mut self, rank: Rank<P>, now: Instant) {
        self.step(now, |this| {
            this.view.admit(rank);
            this.take(Turn::Claim(Reason::Founded), now);
        });
    }

    /// Restores the last epoch of an earlier run under the same id. This peer claims no epoch at or below it. The
    /// application calls this before it reports the group.
    pub fn handle_restored(&mut self, epoch: Epoch<P>) {
        if epoch.is_plausible() {
            self.leadership.hear(epoch);
        }
    }

    /// Makes this peer a member, with this rank, of the group that `epoch.leader` leads. The peer follows that leader.
    ///
    /// A member that returns and knows no leader passes no epoch, or one of its own. It listens for a timeout, asks the
    /// others, and then elects. A second call, after the group admits the peer again, keeps a newer epoch than the
    /// given one. A peer that returns under an id that has led before must first restore its last epoch
    /// ([`handle_restored`](Self::handle_restored)). Otherwise it may claim one of its old epochs a second time.
    pub fn handle_admitted(&mut self, rank: Rank<P>, epoch: Option<Epoch<P>>, now: Instant) {
        self.step(now, |this| {
            let is_newcomer = this.view.admit(rank);
            let epoch = epoch.filter(Epoch::is_plausible);
            if let Some(epoch) = epoch {
                this.leadership.hear(epoch);
            }
            // An epoch of its own is from an earlier run, and says nothing about who leads today.
            let others_epoch = epoch.filter(|epoch| epoch.leader != this.view.me());
            match others_epoch {
                Some(epoch) if this.leadership.lags(epoch) => this.follow(epoch, now, Reason::Admitted, now),
                None if is_newcomer => this.take(Turn::Rest(Reason::Leaderless), now),
                _ => {}
            }
        });
    }

    /// Replaces the roster: the members that may be elected, with their ranks as far as known.
    ///
    /// A roster that names this peer also sets the peer's own rank. Other reachable peers are no candidates: this peer
    /// neither asks nor counts them. A leader that this peer meets is an exception, until it is unreachable or the next
    /// roster comes.
    pub fn handle_members(&mut self, ranks: &[Rank<P>], now: Instant) {
        self.step(now, |this| {
            let joined = this.view.list(ranks);
            // A new member learns who leads at once, and need not wait for the next heartbeat.
            if this.is_leader() {
                for member in joined {
                    this.leadership.send_heartbeat(member, &this.view, now);
                }
            }
        });
    }

    /// Notes that a peer is reachable. A leader sends it a heartbeat at once.
    pub fn handle_reachable(&mut self, peer: P, now: Instant) {
        self.step(now, |this| {
            if peer == this.view.me() {
                return;
            }
            let is_new = this.view.reach(peer, now);
            if is_new && this.is_leader() {
                this.leadership.send_heartbeat(peer, &this.view, now);
            }
        });
    }

    /// Notes that a peer is unreachable. If it led, the highest-ranked of the others claims.
    pub fn handle_unreachable(&mut self, peer: P, now: Instant) {
        self.step(now, |this| {
            this.view.lose(peer);
            this.leadership.lose(peer, this.waking_until(now), &mut this.view, now);
        });
    }

    /// Notes that the link to a peer has ended, while others still reach it. This peer then doubts a silent leader
    /// sooner.
    pub fn handle_link_lost(&mut self, peer: P, now: Instant) {
        self.relink(peer, Route::Relayed, now);
    }

    /// Notes that the link to a peer is up again.
    pub fn handle_link_restored(&mut self, peer: P, now: Instant) {
        self.relink(peer, Route::Direct, now);
    }

    /// Handles a message from `from`.
    pub fn handle_message(&mut self, from: P, message: Message<P>, now: Instant) {
        self.step(now, |this| this.receive(from, message, now));
    }

    /// Does the work that is due at `now`. Before the deadline of [`Bully::poll_timeout`] this changes nothing.
    ///
    /// After a pause of the process, the application calls this before it passes any other input. A call more than a
    /// timeout after the deadline shows that the process was stopped or starved. The peer has to settle that first.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.step(now, |this| this.expire(now));
    }

    /// Replaces the timeout with the longer one that slow or lossy links need. The configured one is the least.
    pub fn handle_adaptive_timeout(&mut self, adaptive_timeout: Duration, now: Instant) {
        self.step(now, |this| this.leadership.set_timeout(adaptive_timeout.max(this.timeout)));
    }

    /// Sets how late a timer may be before this peer assumes that the others have given it up. The configured timeout
    /// is the least, and the default.
    pub fn set_max_delay(&mut self, delay: Duration) {
        self.max_delay = delay.max(self.timeout);
    }

    /// Sets the members whose majority a leader needs for its work. When two leaders meet, one that brings such a
    /// majority stays, however many members the other has. By default there are none.
    pub fn set_voters(&mut self, voters: &[P]) {
        self.view.set_voters(voters);
    }

    /// Notes that a reachable peer cannot lead. Until it is next unreachable, it adds nothing to this peer's side when
    /// two leaders meet.
    pub fn set_observer(&mut self, peer: P) {
        self.view.set_observer(peer);
    }

    /// Notes whether the disk keeps up. A leader whose disk hangs yields, and an unfit peer passes its turn on.
    pub fn handle_fit(&mut self, fit: bool, now: Instant) {
        self.step(now, |this| {
            if this.is_leader() && !fit {
                this.hold.fell(this.leadership.config(), now);
            }
            this.view.set_fit(fit);
        });
    }

    /// Notes whether this peer has caught up with the history. Until it has, it takes no other peer's place and passes
    /// its turn on.
    pub fn handle_caught_up(&mut self, caught_up: bool, now: Instant) {
        self.step(now, |this| this.view.set_caught_up(caught_up));
    }

    /// Notes how far this peer wants the lead. That never makes a leader yield: see [`hand_over`](Self::hand_over).
    pub fn handle_willingness(&mut self, willingness: Willingness, now: Instant) {
        self.step(now, |this| this.view.set_willingness(willingness));
    }

    /// Yields the lead to a peer that the application has chosen. If that one does not take over, this peer claims
    /// again, or if it [passes](Willingness::Passes), asks who leads.
    pub fn hand_over(&mut self, to: P, now: Instant) {
        self.step(now, |this| {
            if this.is_leader() && this.view.reaches(to) {
                this.hold.fell(this.leadership.config(), now);
                this.yield_to(to, Reason::Yielded(this.view.me()), now);
            }
        });
    }

    /// Yields the lead like [`hand_over`](Self::hand_over), and does not ask for it back: this peer claims again only
    /// when the lead falls vacant.
    pub fn step_down(&mut self, to: P, now: Instant) {
        self.step(now, |this| {
            if this.is_leader() && this.view.reaches(to) {
                this.hold.abstains = true;
                this.yield_to(to, Reason::Yielded(this.view.me()), now);
            }
        });
    }

    /// Begins to leave. This peer never claims again, and if it leads, it yields to the next in rank.
    pub fn handle_leave(&mut self, now: Instant) {
        self.step(now, |this| this.view.leave());
    }

    /// Returns the next message to send.
    pub fn poll_transmit(&mut self) -> Option<Transmit<P>> {
        self.leadership.poll_transmit()
    }

    /// Returns the next event for the application.
    pub fn poll_event(&mut self) -> Option<Event<P>> {
        self.leadership.poll_event()
    }

    /// Applies one input. First checks whether this process slept, and last acts on the changes.
    fn step(&mut self, now: Instant, input: impl FnOnce(&mut Self)) {
        // The application calls by the deadline, unless the process is stopped or starved. That is settled before the
        // input, which may have waited in a socket for all that time.
        let was_paused = self.deadline.is_some_and(|deadline| now > deadline + self.max_delay);
        if was_paused {
            self.suspect_self(now);
        }
        input(self);
        // A leader that leaves, or whose disk hangs, yields to the highest-ranked reachable member.
        if self.is_leader()
            && !self.view.may_lead()
            && let Some(next) = self.view.candidates().max()
        {
            self.yield_to(next.peer, Reason::Yielded(self.view.me()), now);
        }
        self.watch_rank(now);

        // A deadline in the past would make the next input look like the end of a pause.
        let role_deadline = self.leadership.state().deadline();
        let earliest = role_deadline.into_iter().chain(self.take_over_at()).min();
        self.deadline = earliest.map(|deadline| deadline.max(now));
    }

    /// Handles a pause of this process. The peer stops leading, trusts nothing that it knew, and asks.
    ///
    /// The others have most likely closed their links to it meanwhile, and need time to come back. Until then it proves
    /// nothing that there is no peer to ask.
    fn suspect_self(&mut self, now: Instant) {
        self.slept_until = Some(now + self.leadership.config().timeout);
        let mut round = Round::new(Reason::Suspended);
        round.alone_until = self.slept_until;
        match self.leadership.state() {
            State::NotMember => return,
            State::Leading(_) => self.hold.fell(self.leadership.config(), now),
            State::Following(following) => round.doubted = Some(following.leader),
            State::Deferring(_) | State::Probing(_) => {}
        }
        self.hold.stop();
        self.take(Turn::Ask(round), now);
    }

    /// Runs the wait while this peer outranks its leader, and ends it otherwise.
    ///
    /// The wait runs on while the peers settle who leads: this peer may outrank the next leader just as well.
    fn watch_rank(&mut self, now: Instant) {
        if self.is_leader() {
            self.hold.abstains = false;
        }
        if self.is_leader() || !self.view.may_preempt() || self.hold.abstains {
            self.hold.stop();
            return;
        }
        let State::Following(following) = self.leadership.state() else { return };
        // A leader of unknown rank declares it with its next heartbeat.
        let Some(leader_rank) = self.view.rank(following.leader) else { return };
        if self.view.own_rank() > Some(leader_rank) {
            self.hold.start(self.leadership.config(), now);
        } else {
            self.hold.stop();
        }
    }

    /// Does the work that is due.
    fn expire(&mut self, now: Instant) {
        let is_hold_over = self.take_over_at().is_some_and(|at| at <= now);
        if is_hold_over && let Some(leader) = self.leader() {
            // The request may be lost, so it is repeated after a timeout unless the leader has yielded.
            self.leadership.send_request_to_yield(leader, &self.view);
            self.hold.ask_again(now + self.leadership.config().timeout);
        }
        if self.leadership.state().deadline().is_some_and(|at| at <= now) {
            self.leadership.expire(&mut self.view, now);
        }
    }

    /// Notes that messages to and from `peer` take another route.
    ///
    /// What is sent over a failed link is lost, for up to a timeout before any peer notices. That silence is not the
    /// leader's fault, and must not depose it.
    fn relink(&mut self, peer: P, route: Route, now: Instant) {
        self.step(now, |this| {
            this.view.set_route(peer, route);
            let max_silence = this.max_silence(peer);
            match this.leadership.state() {
                State::Leading(_) => this.leadership.send_heartbeat(peer, &this.view, now),
                State::Following(following) if following.leader == peer => {
                    // After a link has failed, the leader gets a fresh chance to be heard through the others.
                    let silent_since = match route {
                        Route::Direct => following.heard,
                        Route::Relayed => now,
                    };
                    this.leadership.doubt_at(silent_since + max_silence);
                }
                // The failed link explains the silence, so this peer takes back its doubt.
                State::Deferring(Deferring { round, .. }) | State::Probing(Probing { round, .. })
                    if round.doubted == Some(peer) && route == Route::Relayed =>
                {
                    this.leadership.believe_again(round.clone(), now + max_silence, now);
                }
                _ => {}
            }
        });
    }

    /// Follows the leader of `epoch`, last heard at `heard`.
    fn follow(&mut self, epoch: Epoch<P>, heard: Instant, reason: Reason<P>, now: Instant) {
        if self.is_leader() {
            self.hold.fell(self.leadership.config(), now);
        }
        if self.epoch() != Some(epoch) {
            self.hold.forget_asking();
        }
        let Config { heartbeat, timeout, .. } = self.leadership.config();
        let is_second_hand = heard < now;
        let max_silence = if is_second_hand { *timeout + *heartbeat } else { self.max_silence(epoch.leader) };
        self.leadership.follow(epoch, heard, heard + max_silence, reason);
    }

    /// Yields the lead to `heir`. If that one does not take over, this peer claims again.
    fn yield_to(&mut self, heir: P, reason: Reason<P>, now: Instant) {
        self.take(Turn::Yield { round: Round::new(reason), heir, then: Then::Reclaim }, now);
    }

    fn take(&mut self, turn: Turn<P>, now: Instant) {
        self.leadership.take(turn, &mut self.view, now);
    }
}
