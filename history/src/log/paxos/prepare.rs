//! The promises that a future leader gathers, and the log that it may go on with.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::log::clock::Clock;
use crate::log::effects::Effects;
use crate::log::entries::Entries;
use crate::log::entry::Peer;
use crate::log::message::{LogMessage, Prepare, Promise};
use crate::log::paxos::choice::Fit;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;
use crate::{Ballot, Regime};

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

/// The greatest log among the promises.
pub(crate) struct Established<P> {
    /// True if that is the log of this peer.
    pub(crate) mine: bool,
    /// True if that log is known to differ from the decided entries, and is longer than they are.
    pub(crate) is_aside: bool,
    pub(crate) start: u64,
    pub(crate) entries: Entries<P>,
    /// The ballot under which that log was accepted, and its length.
    pub(crate) prior: (Option<Ballot<P>>, u64),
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

    pub(crate) fn takes_over(&self) -> bool {
        self.takeover.is_some()
    }

    pub(crate) fn into_promises(self) -> BTreeMap<P, Promise<P>> {
        self.promises
    }

    /// Returns true if this peer learnt decided entries since its own promise. Another leader decided them under a
    /// greater ballot.
    pub(crate) fn is_superseded(&self, me: P, decided: u64) -> bool {
        self.promises.get(&me).is_some_and(|own| own.decided < decided)
    }

    /// Returns true if a promiser has entries, but has forgotten the ballot under which it last accepted. The greatest
    /// log among the promises may then be older than the decided entries.
    pub(crate) fn lacks_a_ballot(&self) -> bool {
        self.promises.values().any(|promised| promised.accepted.is_none() && promised.len > 0)
    }

    /// Returns a promiser whose log is the greatest, but begins too early to be compared with the decided entries.
    pub(crate) fn incomparable(&self, me: P, replica: &Replica<P>) -> Option<P> {
        let (mut candidates, is_current) =
            (self.candidates(me).into_iter(), !self.is_superseded(me, replica.decided()));
        candidates.find(|(_, greatest)| greatest.fit(replica, is_current) == Fit::Unknown).map(|(peer, _)| peer)
    }

    /// Notes that a peer no longer has the log that it promised. That matters if a part of the promise is missing.
    pub(crate) fn note_withdrawn(&mut self, peer: P) {
        self.is_withdrawn |= self.promises.get(&peer).is_some_and(|promised| !promised.is_complete());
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
        if !self.promises.contains_key(&peers.me()) {
            return;
        }
        let mut asked: BTreeSet<P> = match self.takes_over() {
            true => peers.members().reachable().collect(),
            // A peer with a greater log makes the promises of peers count that gave theirs up, even if it has no vote:
            // see `counted`.
            false => {
                let beyond = peers.statuses().accepted_beyond(replica.history(), replica.accepted_here());
                replica.live_voters().into_iter().chain(beyond).collect()
            }
        };
        // The voters of the greatest log will be live too.
        let promised = self.promises.values().flat_map(|promised| promised.entries.configs(promised.from));
        asked.extend(promised.flat_map(|(_, config)| config.voters.iter().copied()));
        asked.retain(|peer| !self.promises.contains_key(peer));
        // A promiser omits the entries that this peer claims to have, so it claims no log that a jump has passed.
        let (accepted, len) = match replica.has_passed_accepted() {
            true => (None, replica.decided()),
            false => (replica.acceptor().accepted(), replica.len()),
        };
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
            && known.is_ahead(replica)
        {
            effects.send(peer, LogMessage::More { ballot: self.ballot, from: known.reaches() });
        }
    }

    /// Returns a promiser that knows entries to be decided which this peer lacks, and their history.
    ///
    /// Neither of the two need have accepted these entries: other voters may have decided them since, under a greater
    /// ballot. The decided entries show which configurations are live, and so which promises a log needs.
    pub(crate) fn knows_more(&self, replica: &Replica<P>, peers: &Peers<P>) -> Option<(P, Regime<P>)> {
        let mut reachable = self.promises.iter().filter(|(peer, _)| peers.members().is_reachable(**peer));
        reachable.find_map(|(peer, promised)| Some((*peer, promised.knows_more(replica)?)))
    }

    /// Returns true if this peer can no longer get what it needs from a promiser, because that is out of reach or has
    /// moved on: the rest of its promise, or the entries that it knows to be decided.
    pub(crate) fn is_broken_off(&self, replica: &Replica<P>, peers: &Peers<P>) -> bool {
        let is_lost = |peer: P| peer != peers.me() && !peers.members().is_reachable(peer);
        let mut lost = self.promises.iter().filter(|(peer, _)| is_lost(**peer));
        self.is_withdrawn || lost.any(|(_, promised)| !promised.is_complete() || promised.knows_more(replica).is_some())
    }

    /// Returns the log to go on with, if its promises are a quorum of each configuration that is live in it. The log of
    /// the latest takeover comes first, since that may have been decided. The logs of earlier histories follow. A
    /// person's takeover needs no quorum: it waits for all reachable peers, or for two seconds.
    pub(crate) fn established(&self, replica: &Replica<P>, peers: &Peers<P>, now: Instant) -> Option<Established<P>> {
        let is_silent = |peer: P| !self.promises.contains_key(&peer);
        let waits = self.takeover.is_some_and(|until| now < until) && peers.members().reachable().any(is_silent);
        if is_silent(peers.me()) || waits {
            return None;
        }
        let mut candidates = self.candidates(peers.me()).into_iter();
        candidates.find_map(|(peer, greatest)| self.established_log(peers.me(), peer, greatest, replica))
    }

    /// Returns the greatest log of a history, if enough peers have promised for this peer to lead it. `peer` promised it.
    fn established_log(&self, me: P, peer: P, greatest: &Promise<P>, replica: &Replica<P>) -> Option<Established<P>> {
        let mine = peer == me || !greatest.is_ahead(replica);
        let fit = greatest.fit(replica, !self.is_superseded(me, replica.decided()));
        let is_usable = match mine {
            true => !is_left_behind(replica),
            false if greatest.regime == replica.accepted_history() && is_left_behind(replica) => false,
            false => fit != Fit::Unknown && greatest.is_complete() && greatest.leads_on(replica),
        };
        let is_aside = match mine {
            true => !replica.acceptor().is_aligned() && replica.len() > replica.decided(),
            false => fit == Fit::Aside,
        };
        if !is_usable {
            return None;
        }
        let (start, entries) = match mine {
            true => (replica.len(), Entries::default()),
            false if is_aside => (replica.decided(), Entries::default()),
            false if fit == Fit::Continues => {
                (replica.decided(), greatest.entries.range(replica.decided() - greatest.from..u64::MAX).collect())
            }
            false => (greatest.from, greatest.entries.clone()),
        };
        if !self.takes_over() {
            let counted = self.counted(greatest.regime, greatest.accepted);
            let live = replica.live_in(start, &entries);
            let quorum_index =
                live.iter().all(|config| config.is_quorum(QuorumRule::TieBroken, |voter| counted.contains(&voter)));
            if live.is_empty() || !quorum_index {
                return None;
            }
        }
        Some(Established { mine, is_aside, start, entries, prior: (greatest.accepted, greatest.len) })
    }

    /// Returns the greatest log of each history among the promises, each with its peer. The log of the latest takeover
    /// comes first. If a person takes over again, the log that was accepted last comes first.
    fn candidates(&self, me: P) -> Vec<(P, &Promise<P>)> {
        let mut greatest: BTreeMap<Regime<P>, (P, &Promise<P>)> = BTreeMap::new();
        let weight = |peer: P, promised: &Promise<P>| (promised.accepted, promised.len, peer == me);
        for (peer, promised) in &self.promises {
            let Some(regime) = promised.regime.filter(|_| !promised.withheld) else { continue };
            let known = greatest.entry(regime).or_insert((*peer, promised));
            if weight(known.0, known.1) < weight(*peer, promised) {
                *known = (*peer, promised);
            }
        }
        let mut candidates: Vec<_> = greatest.into_values().rev().collect();
        if self.takes_over() {
            candidates.sort_by_key(|(peer, promised)| std::cmp::Reverse(weight(*peer, promised)));
        }
        candidates
    }

    /// Returns the peers whose promises count in a history. `accepted` is the greatest ballot under which any of them
    /// accepted entries of it.
    ///
    /// A peer that left its entries behind counts like one with an empty log, if it acknowledged them before that
    /// ballot. The log accepted under that ballot then contains them. Otherwise only the peer itself would know them,
    /// and it has forgotten.
    fn counted(&self, regime: Option<Regime<P>>, accepted: Option<Ballot<P>>) -> BTreeSet<P> {
        let counts = |promised: &Promise<P>| match promised.regime == regime && promised.accepted.is_some() {
            true => !promised.withheld,
            false => promised.left.is_none() || promised.left < accepted,
        };
        self.promises.iter().filter(|(_, promised)| counts(promised)).map(|(peer, _)| *peer).collect()
    }
}

/// Returns true if the accepted log is of a takeover that the entries decided here have passed by. No leader may go on
/// with such a log, neither this peer nor a peer that it sends the log to.
pub(crate) fn is_left_behind<P: Peer>(replica: &Replica<P>) -> bool {
    let mut forks = replica.acceptor().configs().values().filter_map(|config| config.fork);
    forks.any(|fork| {
        fork.index < replica.decided() && replica.prefix().lineage().at(fork.index + 1) != Some(fork.regime)
    })
}
