//! Phase 1: a future leader gathers promises.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::Effects;
use crate::log::entry::Peer;
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::merge::promises as merge;
use crate::log::merge::takeover::Attempt;
use crate::log::message::{LogMessage, Prepare, Promise};
use crate::log::paxos::choice::{Promises, is_ahead};
use crate::log::peers::doubts::Doubted;
use crate::log::peers::{HistorySource, Peers};
use crate::log::replica::Replica;
use crate::log::replica::acceptor::LogState;

/// The state between `Prepare` and enough promises.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Preparing<P> {
    ballot: Ballot<P>,
    /// The promises by peer. The own one is among them once it is on disk.
    promises: BTreeMap<P, Promise<P>>,
    /// The time until which a takeover waits for members that do not answer. `None` without a takeover.
    takeover: Option<Instant>,
    /// True if the rest of a promise will never come.
    is_withdrawn: bool,
    next_beat: Instant,
}

impl<P: Peer> Preparing<P> {
    /// Begins to gather promises for `ballot`. A takeover gives up on silent members at `takeover`.
    pub(crate) fn new(ballot: Ballot<P>, takeover: Option<Instant>, next_beat: Instant) -> Self {
        Self { ballot, promises: BTreeMap::new(), takeover, is_withdrawn: false, next_beat }
    }

    pub(crate) fn ballot(&self) -> Ballot<P> {
        self.ballot
    }

    pub(crate) fn next_beat(&self) -> Instant {
        self.next_beat
    }

    pub(crate) fn attempt(&self) -> Attempt {
        if self.takes_over() { Attempt::Takeover } else { Attempt::Ordinary }
    }

    pub(crate) fn has_promise_of(&self, peer: P) -> bool {
        self.promises.contains_key(&peer)
    }

    fn takes_over(&self) -> bool {
        self.takeover.is_some()
    }

    pub(crate) fn into_promises(self) -> BTreeMap<P, Promise<P>> {
        self.promises
    }

    pub(super) fn promises<'a>(&'a self, me: P, doubted: &'a Doubted<P>) -> Promises<'a, P> {
        Promises { me, by_peer: &self.promises, doubted, attempt: self.attempt() }
    }

    /// Notes that a peer no longer has the log that it promised. That matters if a part of the promise is missing.
    pub(crate) fn note_withdrawn(&mut self, peer: P) {
        self.is_withdrawn |= self.promises.get(&peer).is_some_and(|promised| !promised.is_complete());
    }

    /// Notes the loss of a peer at once, since it may be back with less on its disk before the next look.
    pub(crate) fn handle_unreachable(&mut self, replica: &Replica<P>, peers: &Peers<P>) {
        self.is_withdrawn = self.is_broken_off(replica, peers);
    }

    /// Treats the log of a peer that has diverged like one of another history: it is neither adopted nor counted.
    pub(super) fn disregard(&mut self, peer: P) {
        if let Some(promise) = self.promises.get_mut(&peer) {
            promise.withheld = true;
        }
    }

    /// Takes the promise of this peer, which is now on disk.
    pub(crate) fn take_own(&mut self, me: P, replica: &Replica<P>) {
        self.promises.insert(me, replica.promise_for(self.ballot, replica.len(), false));
    }

    /// Takes the promise of another peer, or a piece of it. Returns false if it is of no use.
    pub(crate) fn take(&mut self, from: P, theirs: Promise<P>, replica: &Replica<P>) -> bool {
        // The leader asked only for entries after an index in its own log. So the entries of a log that is ahead begin
        // there.
        let mine = (replica.acceptor().accepted(), replica.len());
        let asked_for = theirs.from <= replica.len().max(replica.decided()) || (theirs.accepted, theirs.len) <= mine;
        let known = self.promises.get_mut(&from);
        if theirs.accepted >= Some(self.ballot) || !(theirs.withheld || asked_for || known.is_some()) {
            return false;
        }
        match known {
            Some(known) if theirs.accepted != known.accepted => self.note_withdrawn(from),
            Some(known) if theirs.from == known.reaches() => known.entries.extend(theirs.entries),
            Some(_) => {}
            None => _ = self.promises.insert(from, theirs),
        }
        true
    }

    /// Asks all voters of every live configuration that have not answered, and later again. Nobody is asked before the
    /// own promise is on disk.
    pub(crate) fn ask(&mut self, replica: &Replica<P>, peers: &Peers<P>, clock: Clock, effects: &mut Effects<P>) {
        self.next_beat = clock.now + clock.heartbeat;
        // Invariant 5: the own promise is among them only once the ballot is on disk.
        if !self.promises.contains_key(&peers.me()) {
            return;
        }
        let mut asked: BTreeSet<P> = if self.takes_over() {
            peers.members().reachable().collect()
        } else {
            replica.live_voters().into_iter().chain(merge::witnesses(replica, peers)).collect()
        };
        // The voters of the greatest log will be live too.
        let promised = self.promises.values().flat_map(|promised| promised.entries.configs(promised.from));
        asked.extend(promised.flat_map(|(_, config)| config.voters.iter().copied()));
        asked.retain(|peer| !self.promises.contains_key(peer));
        // A promiser omits the entries that this peer claims to have, so it claims no log that it cannot compare.
        let is_comparable = replica.acceptor().state() != LogState::Compacted;
        let accepted = if is_comparable { replica.acceptor().accepted() } else { None };
        let len = if is_comparable { replica.len() } else { replica.decided() };
        let prepare = LogMessage::Prepare(Prepare {
            ballot: self.ballot,
            person: self.takes_over(),
            chain: replica.decided_history(),
            regime: replica.accepted_history(),
            config_index: replica.prefix().config_index(),
            decided: replica.decided(),
            len,
            accepted,
        });
        effects.send_all(asked.into_iter().collect(), prepare);
        for peer in self.promises.keys() {
            self.ask_more(*peer, replica, effects);
        }
    }

    /// Asks a peer for the rest of its promise, if its log is ahead of this one.
    pub(crate) fn ask_more(&self, peer: P, replica: &Replica<P>, effects: &mut Effects<P>) {
        if let Some(known) = self.promises.get(&peer)
            && !known.is_complete()
            && is_ahead(known, replica)
        {
            effects.send(peer, LogMessage::More { ballot: self.ballot, from: known.reaches() });
        }
    }

    /// Returns a promiser that knows entries to be decided which this peer lacks, and their history.
    ///
    /// Neither of the two need have accepted these entries: other voters may have decided them since, under a greater
    /// ballot. The decided entries show which configurations are live, and so which promises a log needs.
    pub(crate) fn knows_more(&self, replica: &Replica<P>, peers: &Peers<P>) -> Option<HistorySource<P>> {
        let mut reachable = self.promises.iter().filter(|(peer, _)| peers.members().is_reachable(**peer));
        reachable.find_map(|(peer, promised)| {
            Some(HistorySource { history: merge::longer_prefix(promised, replica)?, peer: *peer })
        })
    }

    /// Returns true if this peer can no longer get what it needs from a promiser, because that is out of reach or has
    /// moved on: the rest of its promise, or the entries that it knows to be decided.
    pub(crate) fn is_broken_off(&self, replica: &Replica<P>, peers: &Peers<P>) -> bool {
        let is_lost = |peer: P| peer != peers.me() && !peers.members().is_reachable(peer);
        let mut lost = self.promises.iter().filter(|(peer, _)| is_lost(**peer));
        self.is_withdrawn
            || lost.any(|(_, promised)| !promised.is_complete() || merge::longer_prefix(promised, replica).is_some())
    }

    /// Starts a takeover's wait for promises anew.
    pub(crate) fn postpone(&mut self, now: Instant) {
        self.takeover = self.takeover.map(|_| now + TAKEOVER_TIMEOUT);
    }

    /// Returns true once the own promise is durable. A takeover also waits a while for all reachable peers.
    pub(super) fn may_choose(&self, peers: &Peers<P>, now: Instant) -> bool {
        let is_silent = |peer: P| !self.promises.contains_key(&peer);
        let waits = self.takeover.is_some_and(|until| now < until) && peers.members().reachable().any(is_silent);
        !is_silent(peers.me()) && !waits
    }
}
