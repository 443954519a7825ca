//! This peer's copy of the log: the decided entries, and the accepted ones after them.

pub(super) mod acceptor;
pub(super) mod chain;
mod compaction;
pub(super) mod histories;
mod lookahead;
pub(super) mod prefix;
pub(super) mod snapshots;
mod validate;

use std::collections::{BTreeMap, BTreeSet};

use tracing::debug;

use crate::log::durable::{Durable, Op};
use crate::log::effects::{Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer};
use crate::log::limits::MAX_PROPOSED;
use crate::log::lineage::Lineage;
use crate::log::message::{Promise, Standing, SyncPiece};
use crate::log::output::LogEvent;
use crate::log::piece::Piece;
use crate::log::quorum::QuorumRule;
use crate::log::replica::acceptor::Acceptor;
use crate::log::replica::prefix::{Prefix, within_message};
use crate::log::replica::snapshots::Snapshots;
use crate::{Applied, Ballot, Index, Regime};

/// The copy of the log at one peer. Every change of it adds to the next batch for the disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Replica<P> {
    prefix: Prefix<P>,
    acceptor: Acceptor<P>,
    snapshots: Snapshots<P>,
    /// Counts snapshot installs and resets, which skip indexes.
    installs: u64,
}

impl<P: Peer> Replica<P> {
    /// Returns the copy of a member that starts with the content of its disk.
    pub(crate) fn new(me: P, durable: Durable<P>, effects: &mut Effects<P>) -> Self {
        let acceptor = Acceptor::new(&durable);
        let Durable { decided, fork, aside, start, .. } = durable;
        let prefix = start.as_deref().map_or_else(Prefix::new, Prefix::from_snapshot);
        if let Some(start) = &start
            && let Some(index) = Index::new(start.index)
        {
            effects.emit(LogEvent::Skipped { index, state: start.state.clone() });
        }
        let mut replica = Self { prefix, acceptor, snapshots: Snapshots::new(start.map(|start| *start)), installs: 0 };
        match fork {
            None => {
                replica.decide_to(decided, effects);
                // The vote of this peer may be enough. The entries are on its disk, though the note that they were
                // decided may not be.
                let len = replica.acceptor.len();
                replica.decide(|voter| if voter == me { len } else { 0 }, effects);
            }
            Some(fork) => {
                replica.decide_to(replica.acceptor.len(), effects);
                replica.acceptor.restore_aside(fork, aside, replica.prefix.base());
            }
        }
        replica
    }

    pub(crate) fn prefix(&self) -> &Prefix<P> {
        &self.prefix
    }

    pub(crate) fn acceptor(&self) -> &Acceptor<P> {
        &self.acceptor
    }

    pub(crate) fn snapshots(&self) -> &Snapshots<P> {
        &self.snapshots
    }

    /// Returns the number of decided entries.
    pub(crate) fn decided(&self) -> u64 {
        self.prefix.decided()
    }

    /// Returns the number of accepted entries, decided or not.
    pub(crate) fn len(&self) -> u64 {
        self.acceptor.len()
    }

    pub(crate) fn installs(&self) -> u64 {
        self.installs
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.prefix.decided() == 0 && self.acceptor.len() == 0
    }

    /// Returns the accepted entries after `from`, which is not below the prefix's base.
    pub(crate) fn accepted_after(&self, from: u64) -> impl Iterator<Item = Piece<P>> {
        let fork = self.acceptor.tail_start();
        let tail = self.acceptor.tail();
        self.prefix.between(from, fork).chain(tail.range(from.saturating_sub(fork)..u64::MAX))
    }

    /// Returns the promise for a ballot, with a piece of the accepted log after `from`. `withheld` is true if that log
    /// is of another history than the leader's.
    pub(crate) fn promise_for(&self, ballot: Ballot<P>, from: u64, withheld: bool) -> Promise<P> {
        Promise {
            ballot,
            chain: self.decided_history(),
            regime: self.accepted_history(),
            withheld,
            left: self.acceptor.abandoned(),
            accepted: self.acceptor.accepted(),
            decided: self.decided(),
            len: self.len(),
            from,
            entries: within_message(self.accepted_after(from)),
        }
    }

    /// Returns the exactly-once table after all accepted entries, decided or not.
    pub(crate) fn applied_to_all(&self) -> Applied {
        let mut table = self.prefix.applied().clone();
        for (index, piece) in self.acceptor.tail().indexed(self.acceptor.tail_start()) {
            table.fold(piece, index);
        }
        table
    }

    /// Returns the state of this log, as it reports it to other peers.
    pub(crate) fn status(&self) -> Standing<P> {
        let Self { prefix, acceptor, .. } = self;
        let lineage = match self.history() {
            Some(regime) if prefix.regime().is_none() => Lineage::known_from(1, regime),
            _ => prefix.lineage().clone(),
        };
        // A takeover that failed may have left proposals here. They are no part of this history.
        let is_of_this = self.accepted_history() == self.history();
        let proposed = acceptor.configs().iter().filter(|(at, _)| is_of_this && prefix.decided() < **at);
        Standing {
            lineage,
            decided: prefix.decided(),
            hash: prefix.hash(),
            config: prefix.config().map(|(_, config)| config.clone()),
            accepted: self.accepted_here(),
            left: acceptor.abandoned(),
            proposed: proposed.take(MAX_PROPOSED).map(|(at, config)| (*at, config.clone())).collect(),
            seen: acceptor.seen(),
        }
    }

    /// Returns the configurations whose quorums a ballot needs, if the log is this peer's up to `from` and then
    /// `staged`. These are the one in force after the last decided entry, and every later one. A takeover replaces
    /// those before it. Entries at indexes that were decided otherwise do not count.
    pub(crate) fn live_in(&self, from: u64, staged: &Entries<P>) -> Vec<Config<P>> {
        let decided = self.prefix.decided();
        let in_force = self.prefix.config().map(|(_, config)| config);
        let mut later: BTreeMap<u64, &Config<P>> = BTreeMap::new();
        if self.acceptor.is_aligned() {
            later.extend(self.acceptor.configs().range(..=from).map(|(at, config)| (*at, config)));
        }
        later.extend(staged.configs(from).filter(|(at, _)| decided < *at));
        let fork = later.iter().rev().find(|(_, config)| config.fork.is_some()).map(|(at, _)| *at);
        let later = later.range(fork.unwrap_or(0)..).map(|(_, config)| *config);
        in_force.filter(|_| fork.is_none()).into_iter().chain(later).cloned().collect()
    }

    /// Returns the voters of every configuration that is live in this log.
    pub(crate) fn live_voters(&self) -> BTreeSet<P> {
        let mut voters = BTreeSet::new();
        match self.sole_config() {
            Some(config) => voters.extend(&config.voters),
            None => voters.extend(self.live_configs().into_iter().flat_map(|config| config.voters)),
        }
        voters
    }

    /// Returns the configuration in force if no other is proposed, which is the usual case.
    pub(crate) fn sole_config(&self) -> Option<&Config<P>> {
        self.prefix.config().filter(|_| self.acceptor.configs().is_empty()).map(|(_, config)| config)
    }

    /// Returns every configuration that may be in force.
    pub(crate) fn live_configs(&self) -> Vec<Config<P>> {
        self.live_in(self.acceptor.len(), &Entries::default())
    }

    /// Notes a ballot that a peer has seen.
    pub(crate) fn see(&mut self, ballot: Option<Ballot<P>>) {
        self.acceptor.see(ballot);
    }

    /// Promises to accept nothing under a lower ballot.
    pub(crate) fn promise(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        self.acceptor.promise(ballot, effects);
    }

    /// Promises the greatest ballot seen, after learning of a change of the voters of this history (invariant 9).
    ///
    /// The previous voters alone may have decided that change. Unless its ballot travels with it, even through restarts,
    /// the new voters could go on under a lesser one, and a stale log would later outrank what they have chosen.
    pub(crate) fn remember_ballot(&mut self, history: Regime<P>, effects: &mut Effects<P>) {
        // A newcomer that is passing through earlier histories must stay free to enter the next.
        if self.decided_history() == Some(history)
            && self.prefix.config_index() > 1
            && let Some(seen) = self.acceptor.seen()
            && self.acceptor.promised() < Some(seen)
        {
            self.acceptor.promise(seen, effects);
        }
    }

    /// Takes a piece of a leader's log: see [`Acceptor::stage`].
    pub(crate) fn stage(&mut self, piece: SyncPiece<P>) -> Option<Entries<P>> {
        self.acceptor.stage(piece)
    }

    /// Appends entries to the accepted log.
    pub(crate) fn append(&mut self, entries: Entries<P>, effects: &mut Effects<P>) {
        self.acceptor.append(entries, effects);
    }

    /// Begins the log with its first configuration, which is decided at once.
    pub(crate) fn begin(&mut self, first: Config<P>, effects: &mut Effects<P>) {
        self.acceptor.append(Entries::from_iter([Piece::from(Entry::Config(first))]), effects);
        effects.disk.write(Op::Decided(1));
        self.decide_to(1, effects);
    }

    /// Replaces the log after `start` with `entries`, all under `ballot`, in one transaction. Returns false, and
    /// changes nothing, if that would cut decided entries, or if `start` is too early to compare them.
    pub(crate) fn adopt(
        &mut self,
        ballot: Ballot<P>,
        start: u64,
        mut entries: Entries<P>,
        effects: &mut Effects<P>,
    ) -> bool {
        let decided = self.prefix.decided();
        if self.acceptor.is_synced(ballot) && start + entries.len() <= self.acceptor.len() {
            // Invariant 2: this sync is late, and entries that this peer acknowledged since must stay.
            return true;
        }
        // Invariants 1 and 2: no leader can replace or cut a decided entry.
        if start < decided {
            let known = decided - start;
            let mine = self.prefix.after(start);
            let theirs = entries.range(0..known);
            if start < self.prefix.base() || entries.len() < known || Entries::from_iter(mine) != theirs.collect() {
                return false;
            }
            entries = entries.split_off(known);
        }
        self.accept(ballot, start.max(decided), entries, effects);
        true
    }

    /// Like [`adopt`](Self::adopt), for a `start` that is not within the prefix.
    pub(crate) fn accept(&mut self, ballot: Ballot<P>, start: u64, entries: Entries<P>, effects: &mut Effects<P>) {
        let history = self.accepted_history();
        self.prefix.lookahead.clear();
        self.acceptor.align(self.prefix.decided(), effects);
        self.acceptor.accept(ballot, start, entries, effects);
        if history.is_some() && history != self.accepted_history() {
            // Invariant 4: the votes cast in the previous history are gone, and later promises must say so.
            self.acceptor.note_abandoned(ballot, effects);
        }
    }

    /// Decides the accepted entries up to `len`.
    pub(crate) fn decide_to(&mut self, len: u64, effects: &mut Effects<P>) {
        while self.acceptor.is_aligned()
            && let Some(piece) = self.acceptor.pop(len)
        {
            self.settle(piece, effects);
        }
    }

    /// Decides the accepted entries that have a quorum of the configuration that governs their index, if each voter
    /// acknowledged the length `acked`. Returns true if there are any.
    pub(crate) fn decide(&mut self, acked: impl Fn(P) -> u64, effects: &mut Effects<P>) -> bool {
        let before = self.prefix.decided();
        // Invariant 1: what a quorum has acknowledged is final, since all later logs contain it (invariant 4).
        while let quorum_index = self.quorum_index(&acked)
            && self.prefix.decided() < quorum_index
        {
            self.decide_to(quorum_index, effects);
        }
        before < self.prefix.decided()
    }

    /// Returns the length that is decided if each voter acknowledged the length `acked`. Stops at the next
    /// configuration.
    fn quorum_index(&self, acked: impl Fn(P) -> u64) -> u64 {
        let decided = self.prefix.decided();
        let configs = self.acceptor.configs();
        let fork = configs.iter().rev().find(|(_, config)| config.fork.is_some());
        let (config, next) = match (fork, self.prefix.config()) {
            (Some((at, config)), _) => (config, Some(*at)),
            (None, Some((_, config))) => (config, configs.first_key_value().map(|(at, _)| *at)),
            (None, None) => return decided,
        };
        match next {
            Some(at) if config.quorum_index(QuorumRule::TieBroken, &acked) >= at => at,
            Some(_) if fork.is_some() => decided,
            Some(at) => config.quorum_index(QuorumRule::Strict, acked).min(at - 1),
            None => config.quorum_index(QuorumRule::Strict, acked),
        }
    }

    /// Appends the next decided entries to the prefix.
    fn settle(&mut self, piece: Piece<P>, effects: &mut Effects<P>) {
        self.snapshots.weigh(&piece);
        let before = self.prefix.decided();
        let is_config = piece.config().is_some();
        let repeated = self.prefix.push(piece.clone());
        // A member that restarts without a configuration needs the voters before it too, and they may be gone.
        effects.disk.write_decided(self.prefix.decided(), is_config);
        if let Some(config) = piece.config() {
            debug!(index = before + 1, voters = ?config.voters, "decided a configuration");
            effects.review(Review::Voters);
            effects.review(Review::Preference);
        }
        for (range, applies) in [(0..repeated, false), (repeated..u64::MAX, true)] {
            if let Some(index) = Index::new(before + range.start + 1)
                && let Some(piece) = piece.slice(range)
            {
                effects.emit(LogEvent::Decided { index, piece, applies });
            }
        }
    }

    /// Takes the next decided entries, whichever voters decided them. Stops at a takeover whose fork point differs
    /// from the end of the prefix. `leader_ballot` is the ballot of the elected leader.
    ///
    /// Returns true if they displaced the accepted log. If this peer leads, another ballot has superseded its own then,
    /// and no log would keep the entries that it appends.
    pub(crate) fn learn(
        &mut self,
        entries: Entries<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) -> bool {
        let mut is_displaced = false;
        for piece in entries.into_pieces() {
            let after = self.prefix.decided();
            let hash = self.prefix.hash();
            let fork = piece.config().and_then(|config| config.fork);
            if fork.is_some_and(|fork| (fork.index, fork.hash) != (after, hash)) {
                break;
            }
            let accepted = if self.acceptor.is_aligned() { self.acceptor.tail().common(&piece) } else { 0 };
            self.decide_to(after + accepted, effects);
            let after = after + accepted;
            let Some(piece) = piece.slice(accepted..u64::MAX) else {
                continue;
            };
            if self.accepted_history().is_some() && piece.begins(after + 1) {
                // The accepted entries belong to the history that ends here.
                self.acceptor.abandon_history(after, leader_ballot, effects);
                is_displaced = true;
            } else if self.acceptor.is_aligned() {
                // Other voters decided an entry that this log lacks. It keeps its ballot and length (invariant 2).
                self.acceptor.set_aside(after, effects);
                is_displaced = true;
            }
            effects.disk.write(Op::Append { after, entries: Entries::from_iter([piece.clone()]) });
            self.settle(piece, effects);
        }
        self.acceptor.handle_compaction(self.prefix.base(), effects);
        is_displaced
    }
}
