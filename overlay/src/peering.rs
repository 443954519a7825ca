//! The peers to dial, and the connections that become links (pure).
//!
//! A peer dials its seeds and every member that it hears of, until it has a link to each. [`Peering`] decides, and its
//! caller opens the connections:
//!
//! 1. [`Action::Resolve`] asks for the socket addresses behind an address, and [`Peering::handle_resolved`] takes them.
//! 2. [`Action::Connect`] asks for a connection to each of them at once.
//! 3. The ends of a connection decide together if it becomes a link. They pass each other's messages to
//!    [`Peering::handle_hello`], [`Peering::handle_consent`] and [`Peering::handle_up`].
//! 4. [`Peering::handle_dialled`] takes the outcome of each connection. A target without a link gets its next dial
//!    after a pause.
//!
//! After each input, the caller drains [`Peering::poll_action`] and [`Peering::poll_event`]. [`Peering::poll_timeout`]
//! says when [`Peering::handle_timeout`] is due.

mod access;
mod backoff;
mod book;
mod dialling;
mod dials;
mod links;
mod outcome;
mod probes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use self::access::Access;
pub use self::backoff::LONGEST_MISSED as LONGEST_REDIAL_PAUSE;
use self::book::{Book, Target};
pub use self::dials::DialId;
use self::dials::Dials;
use self::links::Links;
use self::probes::Probes;
use crate::event::{Event, Unreachable};
use crate::peer::{Address, Incarnation, PeerId, PeerInfo};
use crate::refusal::Refusal;
use crate::scale::stretch;

/// The lead of the lower id, so that two members that hear of each other at the same time don't both dial.
const COURTESY: Duration = Duration::from_millis(500);

/// The jitter that spreads the dials after a link was lost, for every twelve links. All members would dial at once.
const REDIAL_JITTER: Duration = Duration::from_millis(20);

/// The time over which expired links are made anew, so that they end one by one and the overlay finds a way around.
const RENEWAL_SPREAD: Duration = Duration::from_secs(2);

/// A request to the caller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Look up every socket address behind this address, and pass them to [`Peering::handle_resolved`].
    Resolve(Address),
    /// Connect and say hello, and pass the outcome to [`Peering::handle_dialled`].
    Connect(Connection),
}

/// A connection to make.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Connection {
    /// The dial to which the connection belongs.
    pub dial: DialId,
    /// The socket address to connect to.
    pub to: SocketAddr,
    /// The member that is expected there; `None` if any will do.
    pub expected: Option<PeerId>,
    /// The time at which the connection has failed with [`TimedOut`](crate::DialError::TimedOut), unless it has
    /// an outcome by then.
    pub deadline: Instant,
}

/// The peers to which one peer keeps links.
#[derive(Debug)]
pub struct Peering {
    me: PeerId,
    incarnation: Incarnation,
    timeout: Duration,
    random: SmallRng,
    book: Book,
    links: Links,
    dials: Dials,
    /// `None` unless the caller asks for them.
    probes: Option<Probes>,
    access: Access,
    leaving: bool,
    actions: VecDeque<Action>,
    events: VecDeque<Event>,
}

impl Peering {
    /// Creates the state of a peer without links. A dial fails after `timeout`. The jitter follows from `seed`.
    pub fn new(me: &PeerInfo, timeout: Duration, seed: u64) -> Self {
        Self {
            me: me.id,
            incarnation: me.incarnation,
            timeout,
            random: SmallRng::seed_from_u64(seed),
            book: Book::default(),
            links: Links::default(),
            dials: Dials::default(),
            probes: None,
            access: Access::default(),
            leaving: false,
            actions: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    // Targets.

    /// Dials an address until it leads to a peer, and again whenever that peer is lost.
    pub fn add_seed(&mut self, address: Address, now: Instant) {
        self.book.add_seed(address.clone());
        self.pursue(Target::Seed(address), now);
    }

    /// Stops dialling an address. A link that is up stays.
    pub fn remove_seed(&mut self, address: &Address) {
        self.book.remove_seed(address);
    }

    /// Dials a member until it is linked, and again whenever it is lost, ever more rarely. The dials end when the
    /// member leaves, or another peer answers at its address.
    ///
    /// If two members hear of each other at the same time, the higher id leaves the lower one the first dial for half a
    /// second. An `eager` peer dials at once all the same, because the member has not heard of it.
    pub fn add_member(&mut self, peer: PeerId, address: Address, eager: bool, now: Instant) {
        if peer == self.me {
            return;
        }
        let has_moved = self.book.add_member(peer, address, |peer| self.links.contains(peer));
        let delay = if eager || self.me < peer { Duration::ZERO } else { COURTESY };
        let target = Target::Member(peer);
        // The pauses of dials to the old address say nothing of the new one.
        if has_moved && self.wanted(&target).is_some() {
            self.dials.begin_anew(target, now + delay);
        } else {
            self.pursue(target, now + delay);
        }
        self.pursue_alternates(peer, now + delay);
    }

    /// Dials a member of an earlier run. Until it is linked, failures are reported as those of a seed.
    pub fn remember(&mut self, peer: PeerId, address: Address, now: Instant) {
        self.add_member(peer, address, true, now);
        self.book.note_remembered(peer);
    }

    /// Replaces the further addresses at which a known member is dialled.
    pub fn set_alternates(&mut self, peer: PeerId, addresses: &[Address], now: Instant) {
        self.book.set_alternates(peer, addresses);
        self.pursue_alternates(peer, now);
    }

    /// Dials linked members now and then, to find those that are [`undialable`](Self::undialable).
    #[must_use]
    pub fn with_probes(self) -> Self {
        Self { probes: Some(Probes::default()), ..self }
    }

    /// Returns the reachable members that this peer cannot dial.
    pub fn undialable(&self) -> Vec<PeerId> {
        self.probes.iter().flat_map(|probes| probes.undialable(|peer| self.book.addresses(peer).count())).collect()
    }

    /// Replaces the voters, which are dialled every few seconds for as long as they are missing.
    pub fn set_voters(&mut self, voters: BTreeSet<PeerId>) {
        self.book.set_voters(voters);
    }

    /// Stops dialling a member. A link that is up stays.
    pub fn forget_member(&mut self, peer: PeerId) {
        self.book.forget_member(peer);
    }

    /// Makes a link anew. The peer stays linked until the new connection replaces the old one.
    pub fn renew(&mut self, peer: &PeerInfo, now: Instant) {
        if self.links.expire(peer.id) {
            let address = self.book.addresses(peer.id).next().unwrap_or(&peer.address).clone();
            self.book.add_member(peer.id, address, |peer| self.links.contains(peer));
            let due = now + RENEWAL_SPREAD.mul_f64(self.random.random());
            self.pursue(Target::Member(peer.id), due);
        }
    }

    /// Replaces the peers that the group has removed, each with the number of that decision. They get no links from
    /// now on.
    pub fn set_barred(&mut self, barred: BTreeMap<PeerId, u64>, now: Instant) {
        self.access.set_barred(barred);
        self.pursue_all(now);
    }

    /// Replaces the list of the only peers that get links. `None`: everybody does.
    pub fn set_allowed(&mut self, allowed: Option<BTreeSet<PeerId>>, now: Instant) {
        self.access.set_allowed(allowed);
        self.pursue_all(now);
    }

    /// Replaces the peers that get no links because their history cannot be mixed with this one's. A run that has had
    /// no link yet may still dial in, until the next call.
    pub fn set_foreign(&mut self, foreign: BTreeSet<PeerId>, now: Instant) {
        self.access.set_foreign(foreign, |peer| self.links.run_of(peer));
        self.pursue_all(now);
    }

    /// Returns the peer to which a seed last led.
    pub fn found_at(&self, seed: &Address) -> Option<PeerId> {
        self.book.found_at(seed)
    }

    /// Returns true if a seed has led to this peer itself. A name may lead to others too.
    pub fn is_own_seed(&self, seed: &Address) -> bool {
        self.book.is_own_seed(seed)
    }

    /// Returns the reason why a peer gets no link, if there is one.
    pub fn refusal(&self, peer: PeerId) -> Option<Refusal> {
        self.access.refusal(peer)
    }

    /// Returns the number of the decision that has removed a peer, if one has. It goes with the refusal, so that a peer
    /// which was let back in can tell whether this one has missed that.
    pub fn ban_of(&self, peer: PeerId) -> Option<u64> {
        self.access.ban_of(peer)
    }

    /// Returns the reason to end the link to a peer, if there is one.
    pub fn end_of(&self, peer: PeerId) -> Option<Unreachable> {
        self.access.end_of(peer)
    }

    /// Stops all dials, and refuses all connections from now on.
    pub fn leave(&mut self) {
        self.leaving = true;
        self.actions.clear();
    }

    /// Returns true if this peer is leaving.
    pub fn is_leaving(&self) -> bool {
        self.leaving
    }

    /// Returns the addresses of all seeds and members that are still to be linked.
    pub fn missing(&self) -> impl Iterator<Item = Address> {
        self.book.targets().filter_map(|target| self.wanted(&target).cloned())
    }

    /// Returns the time at which something is due next.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.probes.iter().filter_map(Probes::poll_timeout).chain(self.dials.poll_timeout()).min()
    }

    /// Returns the next request to the caller.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    // Connections, and the links that they become.

    /// Decides on the hello of a peer that dialled this one. `expected` is the member that it looks for here. The
    /// `token` names the connection.
    ///
    /// # Errors
    ///
    /// The refusal to answer with. Without one, this peer consents.
    pub fn handle_hello(
        &mut self,
        peer: &PeerInfo,
        expected: Option<PeerId>,
        token: u64,
        now: Instant,
    ) -> Result<(), Refusal> {
        if self.leaving {
            return Err(Refusal::Leaving);
        }
        self.access.handle_hello(peer.id, peer.incarnation);
        self.refusal(peer.id).map_or(Ok(()), Err)?;
        let is_sought = expected.is_none_or(|expected| expected == self.me);
        if !is_sought && !self.links.contains(peer.id) && !self.book.is_open_to(peer.id, self.links.is_empty()) {
            return Err(Refusal::Unexpected);
        }
        self.links.consent(peer, token, self.timeout, now)
    }

    /// Decides on a connection of this peer after the other end's consent. Returns true if it is the link now.
    pub fn handle_consent(&mut self, peer: &PeerInfo, now: Instant) -> bool {
        let is_link = self.may_link(peer.id) && self.links.decide(self.me, peer, now);
        if is_link {
            self.note_linked(peer.id, now);
        }
        is_link
    }

    /// Handles the decision of a peer to whose dial this one consented. Returns true if the connection is the link now.
    pub fn handle_up(&mut self, peer: &PeerInfo, token: u64, now: Instant) -> bool {
        if !self.may_link(peer.id) {
            self.links.withdraw(peer.id, token);
            return false;
        }
        let is_link = self.links.follow(peer, token, now);
        if is_link {
            self.note_linked(peer.id, now);
        }
        is_link
    }

    /// Returns true if a stranger has consented at the address of the `expected` member. The caller refuses it, so that
    /// a reused address merges no groups.
    pub fn is_stranger(&self, answering: &PeerInfo, expected: Option<PeerId>) -> bool {
        expected.is_some_and(|expected| self.book.is_stranger(answering, expected))
    }

    /// Handles a link that was reported down and has proved itself again. Returns true if it is the link once more.
    pub fn handle_resumed(&mut self, peer: &PeerInfo, now: Instant) -> bool {
        let is_link = self.may_link(peer.id) && self.links.resume(peer, now);
        if is_link {
            self.note_linked(peer.id, now);
        }
        is_link
    }

    /// Notes the other end of a link that is going down, and the `adaptive_timeout` that it needed. Redials get as
    /// much.
    pub fn note_last_link(&mut self, peer: &PeerInfo, adaptive_timeout: Duration) {
        self.book.note_last_link(peer, adaptive_timeout);
    }

    /// Ends the consent to a dial, because its dialler decided against it or never decided.
    pub fn handle_withdrawal(&mut self, peer: PeerId, token: u64) {
        self.links.withdraw(peer, token);
    }

    /// Handles the end of a link that no other has replaced. The next dial of the peer follows soon.
    pub fn handle_link_down(&mut self, peer: PeerId, reason: Unreachable, now: Instant) {
        let was_full = self.links.is_full();
        let Some(link) = self.links.remove(peer) else { return };
        match reason {
            Unreachable::Left => self.book.forget_member(peer),
            Unreachable::Ended => self.book.note_ended(peer),
            _ => {}
        }
        self.book.note_missing(peer);
        self.probes.iter_mut().for_each(|probes| probes.forget(peer));
        // A link that breaks soon after it came up is dialled after a longer pause.
        let is_young = now.saturating_duration_since(link.since) < self.timeout;
        let spread = if is_young { self.timeout } else { stretch(REDIAL_JITTER, self.links.count()) };
        // If the peer itself has ended, the others elect a leader first. That takes longer in a large mesh.
        let due = now + spread.mul_f64(self.random.random_range(0.25..1.0));
        for target in self.book.led_to(peer).chain([Target::Member(peer)]).collect::<Vec<_>>() {
            if self.wanted(&target).is_some() {
                self.dials.begin_anew(target, due);
            }
        }
        self.pursue_alternates(peer, due + COURTESY);
        if was_full {
            self.pursue_all(due);
        }
    }

    /// Handles the loss of a peer to which no path leads any longer.
    pub fn handle_unreachable(&mut self, peer: PeerId) {
        self.probes.iter_mut().for_each(|probes| probes.forget(peer));
        if self.book.take_vacated(peer) {
            self.report_gone(peer);
        }
    }

    /// Handles a report of a later process with this identity. The report is false if the identity is stored nowhere.
    pub fn handle_copy(&mut self) {
        if self.incarnation != Incarnation::only(self.me) {
            self.events.push_back(Event::IdInUse);
        }
    }

    fn note_linked(&mut self, peer: PeerId, now: Instant) {
        self.book.note_linked(peer);
        self.probes.iter_mut().for_each(|probes| probes.note_linked(peer, now));
    }

    fn may_link(&self, peer: PeerId) -> bool {
        !self.leaving && self.refusal(peer).is_none()
    }

    /// Returns the address to dial for a target, or `None` if the target needs no dial.
    fn wanted(&self, target: &Target) -> Option<&Address> {
        let is_full = |peer| self.links.is_full() && !self.links.contains(peer);
        let needs_none = |peer| self.links.stands(peer) || self.refusal(peer).is_some() || is_full(peer);
        if self.leaving { None } else { self.book.wanted(target, needs_none) }
    }

    /// Dials a target from `due` on, unless it is dialled already or needs no dial.
    fn pursue(&mut self, target: Target, due: Instant) {
        if self.wanted(&target).is_some() {
            self.dials.begin(target, due);
        }
    }

    fn pursue_alternates(&mut self, peer: PeerId, due: Instant) {
        let targets: Vec<_> = self.book.alternates(peer).collect();
        targets.into_iter().for_each(|target| self.pursue(target, due));
    }

    /// Dials all targets that need it, since peers that were refused may be welcome again.
    fn pursue_all(&mut self, now: Instant) {
        let targets: Vec<_> = self.book.targets().collect();
        targets.into_iter().for_each(|target| self.pursue(target, now));
    }

    fn report_gone(&mut self, peer: PeerId) {
        self.events.push_back(Event::Unreachable { peer, reason: Unreachable::Gone });
    }
}
