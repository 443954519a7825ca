//! Phase 1 of Paxos: a future leader gathers promises, and with them the entries that it lacks.
//!
//! Suppose that b is elected after the leader a has died, and that only a and c had stored Ana's last message. Before b
//! may lead, it takes a ballot above those of all earlier leaders:
//!
//! 1. It writes the ballot to its own disk, and then sends `Prepare` to the voters. It repeats that at each heartbeat.
//! 2. The voter c promises to accept nothing under a lower ballot. Its log is greater than b's, by ballot and then
//!    length, so the promise brings Ana's message. A long promise comes in pieces, and b asks for each with `More`.
//! 3. If c knows of decided entries that b lacks, b fetches those first.
//!
//! This module collects the promises, and notices when one can no longer be completed. `choice` says whether they are
//! enough, and which log to continue.
//!
//! The last decided configuration and all later ones may be in force, so each needs a quorum. A takeover needs none: a
//! person has declared the missing voters dead, and whoever answers in time begins a new history. A promiser withholds
//! a log whose history the leader does not know. Comments cite the [invariants of the log](crate::log#invariants) by
//! number.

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
use crate::log::replica::acceptor::LogState;
use crate::log::replica::{Disclosure, Replica};

/// The state of a peer that has taken a ballot, and does not have enough promises for it yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Preparing<P> {
    ballot: Ballot<P>,
    /// The promises by peer, as far as they have arrived. This peer's own is among them once it is on disk.
    promises: BTreeMap<P, Promise<P>>,
    /// The time until which a takeover waits for members that do not answer. It is `None` unless this is a takeover.
    takeover_deadline: Option<Instant>,
    /// True if something that this peer needs from a promiser will never come.
    is_withdrawn: bool,
    /// The time at which to repeat the requests that have had no answer.
    next_beat: Instant,
}

impl<P: Peer> Preparing<P> {
    /// Begins to gather promises for `ballot`.
    pub(crate) fn new(ballot: Ballot<P>, attempt: Attempt, clock: Clock) -> Self {
        let takeover_deadline = if attempt == Attempt::Takeover { Some(clock.now + TAKEOVER_TIMEOUT) } else { None };
        let next_beat = clock.now + clock.heartbeat;
        Self { ballot, promises: BTreeMap::new(), takeover_deadline, is_withdrawn: false, next_beat }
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
        self.takeover_deadline.is_some()
    }

    pub(crate) fn into_promises(self) -> BTreeMap<P, Promise<P>> {
        self.promises
    }

    /// Returns the promises so far, in the form from which a log is chosen.
    pub(super) fn promises<'a>(&'a self, me: P, doubted: &'a Doubted<P>) -> Promises<'a, P> {
        Promises { me, by_peer: &self.promises, doubted, attempt: self.attempt() }
    }

    /// Notes that a peer can no longer send the log that it promised. That matters only if a part of it is still
    /// missing.
    pub(crate) fn note_withdrawn(&mut self, peer: P) {
        self.is_withdrawn |= self.promises.get(&peer).is_some_and(|promised| !promised.is_complete());
    }

    /// Remembers if the loss of a peer has broken off this attempt. Checking later would not do, because the peer may
    /// be back by then with less on its disk, and this one would keep asking it for entries that it no longer has.
    pub(crate) fn handle_unreachable(&mut self, replica: &Replica<P>, peers: &Peers<P>) {
        self.is_withdrawn = self.is_broken_off(replica, peers);
    }

    /// Makes sure that the log of a peer is neither adopted nor counted, because that peer has decided other entries
    /// than this one. Its log is treated like one of another history, which a promiser withholds.
    pub(super) fn disregard(&mut self, peer: P) {
        if let Some(promise) = self.promises.get_mut(&peer) {
            promise.withheld = true;
        }
    }

    /// Adds this peer's own promise, once it is on disk. It needs no entries, since they are all here.
    pub(crate) fn take_own(&mut self, me: P, replica: &Replica<P>) {
        self.promises.insert(me, replica.promise_for(self.ballot, replica.len(), Disclosure::Offered));
    }

    /// Adds the promise of another peer, or a piece of it. Returns false if it cannot be an answer to this peer's
    /// request.
    pub(crate) fn take(&mut self, from: P, theirs: Promise<P>, replica: &Replica<P>) -> bool {
        // A promise reports a log from before this ballot. Nothing has been accepted under this one yet.
        if theirs.accepted >= Some(self.ballot) {
            return false;
        }
        let Some(known) = self.promises.get_mut(&from) else {
            // A withheld log is never put together, so it does not matter where it begins.
            let is_usable = theirs.withheld || leaves_no_gap(&theirs, replica);
            if is_usable {
                self.promises.insert(from, theirs);
            }
            return is_usable;
        };
        if theirs.accepted != known.accepted {
            // The promiser's log has changed between two pieces, so they must not be joined.
            self.note_withdrawn(from);
        } else if theirs.from == known.reaches() {
            // Only the very next piece is of use. A lost one is requested again at the next heartbeat.
            known.entries.extend(theirs.entries);
        }
        true
    }

    /// Asks the peers that have not answered for their promises, and the others for the pieces that are missing.
    pub(crate) fn ask(&mut self, replica: &Replica<P>, peers: &Peers<P>, clock: Clock, effects: &mut Effects<P>) {
        self.next_beat = clock.now + clock.heartbeat;
        // Invariant 5: nobody is asked to promise the ballot before it is on disk. After a crash this peer could
        // otherwise take it again with another log, and count a promise that left out the entries of the first.
        if !self.has_promise_of(peers.me()) {
            return;
        }
        let awaited = self.awaited(replica, peers);
        effects.send_all(awaited.into_iter().collect(), LogMessage::Prepare(self.request(replica)));
        for peer in self.promises.keys() {
            self.ask_more(*peer, replica, effects);
        }
    }

    /// Returns the peers whose promises may be needed, and have not arrived.
    fn awaited(&self, replica: &Replica<P>, peers: &Peers<P>) -> BTreeSet<P> {
        let mut awaited: BTreeSet<P> = if self.takes_over() {
            // The new voters are picked from all that answer.
            peers.members().reachable().collect()
        } else {
            // A voter that once dropped its log for another history may have dropped decided entries. Its promise
            // counts only beside a later log, so the members that have one are asked too.
            replica.live_voters().into_iter().chain(merge::holders_of_later_logs(replica, peers)).collect()
        };
        // A promised log may have configurations that this peer lacks. If that log is chosen, they need quorums too.
        let promised_configs = self.promises.values().flat_map(|promised| promised.entries.configs(promised.from));
        awaited.extend(promised_configs.flat_map(|(_, config)| config.voters.iter().copied()));
        awaited.retain(|peer| !self.has_promise_of(*peer));
        awaited
    }

    /// Returns the request for a promise. It describes this peer's log, so that a promiser can omit what is here
    /// already.
    fn request(&self, replica: &Replica<P>) -> Prepare<P> {
        // An accepted log that ends before the entries in memory may or may not agree with the decided ones. If this
        // peer claimed it, a promiser of the same ballot would omit the very entries by which its log can be checked.
        let is_comparable = replica.acceptor().state() != LogState::Compacted;
        Prepare {
            ballot: self.ballot,
            // In a takeover, even peers that follow another leader answer.
            is_takeover: self.takes_over(),
            decided_history: replica.decided_history(),
            history_id: replica.accepted_history(),
            config_index: replica.prefix().config_index(),
            decided: replica.decided(),
            len: if is_comparable { replica.len() } else { replica.decided() },
            accepted: if is_comparable { replica.acceptor().accepted() } else { None },
        }
    }

    /// Asks a peer for the next piece of its promise, if its log is ahead of this one.
    pub(crate) fn ask_more(&self, peer: P, replica: &Replica<P>, effects: &mut Effects<P>) {
        if let Some(known) = self.promises.get(&peer)
            && !known.is_complete()
            && is_ahead(known, replica)
        {
            effects.send(peer, LogMessage::More { ballot: self.ballot, from: known.reaches() });
        }
    }

    /// Returns a reachable promiser that knows entries to be decided which this peer lacks, and their history.
    ///
    /// Such entries need not be in any promised log, because other voters may have decided them under a greater ballot.
    /// They also show which configurations are live, and so whose promises are needed.
    pub(crate) fn knows_more(&self, replica: &Replica<P>, peers: &Peers<P>) -> Option<HistorySource<P>> {
        for (&peer, promised) in &self.promises {
            if peers.members().is_reachable(peer)
                && let Some(history) = merge::longer_prefix(promised, replica)
            {
                return Some(HistorySource { history, peer });
            }
        }
        None
    }

    /// Returns true if this peer waits in vain for a promiser that is out of reach or has moved on. It may need the
    /// rest of that promise, or entries that the promiser knows to be decided. Only a new ballot lets it go on without
    /// them.
    pub(crate) fn is_broken_off(&self, replica: &Replica<P>, peers: &Peers<P>) -> bool {
        let is_lost = |peer: P| peer != peers.me() && !peers.members().is_reachable(peer);
        let owes_entries =
            |promised: &Promise<P>| !promised.is_complete() || merge::longer_prefix(promised, replica).is_some();
        self.is_withdrawn || self.promises.iter().any(|(peer, promised)| is_lost(*peer) && owes_entries(promised))
    }

    /// Starts a takeover's wait for promises anew.
    pub(crate) fn postpone(&mut self, now: Instant) {
        if let Some(deadline) = &mut self.takeover_deadline {
            *deadline = now + TAKEOVER_TIMEOUT;
        }
    }

    /// Returns true if a log may be chosen from the promises so far. That needs at least this peer's own.
    pub(super) fn may_choose(&self, peers: &Peers<P>, now: Instant) -> bool {
        // A takeover needs no quorum. If it did not wait, it would leave out the entries and votes of all the others.
        // The deadline keeps a reachable peer that never answers from blocking it.
        let is_early = self.takeover_deadline.is_some_and(|deadline| now < deadline);
        if is_early && peers.members().reachable().any(|peer| !self.has_promise_of(peer)) {
            return false;
        }
        self.has_promise_of(peers.me())
    }
}

/// Returns true if the first piece of a promise begins within the leader's log, or is of a log that the leader does not
/// need.
///
/// A greater log that began any later could not be put together, because the entries between the two would be missing.
fn leaves_no_gap<P: Peer>(theirs: &Promise<P>, own: &Replica<P>) -> bool {
    theirs.from <= own.len().max(own.decided()) || theirs.rank() <= (own.acceptor().accepted(), own.len())
}
