//! This peer's copy of the log: the decided entries, and the accepted ones after them.

pub(super) mod acceptor;
pub(super) mod prefix;
pub(super) mod snapshots;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::log::durable::{Durable, Op};
use crate::log::effects::{Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Fork, Peer};
use crate::log::limits::{LogConfig, MAX_PROPOSED};
use crate::log::lineage::Lineage;
use crate::log::merge::switch::Replacement;
use crate::log::message::{Promise, Snapshot, Standing, SyncPiece};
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
    /// The number of jumps, without an event for every index between.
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
                replica.acceptor.restore_aside(fork, aside);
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

    /// Returns the history of the decided entries.
    pub(crate) fn decided_history(&self) -> Option<Regime<P>> {
        self.prefix.regime()
    }

    pub(crate) fn installs(&self) -> u64 {
        self.installs
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.prefix.decided() == 0 && self.acceptor.len() == 0
    }

    /// Returns true if the decided entries include one of a user, or a change of the voters.
    pub(crate) fn is_used(&self) -> bool {
        !self.prefix.applied().is_empty() || self.prefix.config_index() > 1
    }

    /// Returns true if `founder` began this log and has accepted nothing but notes since. As its only voter ever, the
    /// founder knows that nothing else can have been decided.
    pub(crate) fn is_unused_foundation_of(&self, founder: P) -> bool {
        !self.is_used()
            && self.prefix.config().is_some_and(|(_, config)| config.voters == [founder])
            && self.acceptor.abandoned().is_none()
            && self.acceptor.tail().iter().all(|entry| matches!(*entry, Entry::Note { .. }))
    }

    /// Returns the history of the accepted log, or that of the decided entries if nothing else is accepted.
    pub(crate) fn accepted_history(&self) -> Option<Regime<P>> {
        self.acceptor.begins().or_else(|| self.prefix.regime())
    }

    /// Returns the history of this log: that of its decided entries, or else that of its accepted ones.
    pub(crate) fn history(&self) -> Option<Regime<P>> {
        self.prefix.regime().or_else(|| self.accepted_history())
    }

    /// Returns true if this log is of that history, by its decided entries or by its accepted ones.
    pub(crate) fn is_of(&self, regime: Option<Regime<P>>) -> bool {
        regime.is_some() && (regime == self.prefix.regime() || regime == self.accepted_history())
    }

    /// Returns true if the accepted log continues all entries decided here, and is of that history.
    pub(crate) fn leads_into(&self, regime: Regime<P>) -> bool {
        self.acceptor.is_aligned() && self.accepted_history() == Some(regime)
    }

    /// Returns true if the accepted log is set aside, and ends before the entries in memory. It may agree with the
    /// decided entries or not.
    pub(crate) fn has_passed_accepted(&self) -> bool {
        !self.acceptor.is_aligned() && self.len() <= self.prefix.base()
    }

    /// Returns true if the accepted log is known to differ from the decided entries.
    pub(crate) fn has_accepted_others(&self) -> bool {
        !self.acceptor.is_aligned() && !self.acceptor.tail().is_empty() && !self.has_passed_accepted()
    }

    /// Returns the ballot under which this peer accepted its log, if that log is of this history.
    pub(crate) fn accepted_here(&self) -> Option<Ballot<P>> {
        self.acceptor.accepted().filter(|_| self.accepted_history() == self.history())
    }

    /// Returns the accepted entries after `from`, which is not below the prefix's base.
    pub(crate) fn accepted_after(&self, from: u64) -> impl Iterator<Item = Piece<P>> {
        let (fork, tail) = (self.acceptor.tail_start(), self.acceptor.tail());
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
        self.live_configs().into_iter().flat_map(|config| config.voters).collect()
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

    /// Begins the history of a takeover right after the last decided entry, so it shares all entries up to there with
    /// the history before. The undecided entries follow, without their configurations.
    pub(crate) fn take_over(&mut self, mut config: Config<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        // A foundation is decided from the start, even if this peer never got that news.
        self.decide_to(1, effects);
        config.fork = Some(Fork { regime: ballot.regime, index: self.prefix.decided(), hash: self.prefix.hash() });
        let rest = self.acceptor.tail().pieces().filter(|piece| piece.config().is_none()).cloned();
        let entries = [Entry::Config(config).into()].into_iter().chain(rest).collect();
        self.acceptor.fork_tail(entries, ballot, effects);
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
        let (decided, history) = (self.prefix.decided(), self.accepted_history());
        if self.acceptor.is_synced(ballot) && start + entries.len() <= self.acceptor.len() {
            // This sync is late: entries that this peer acknowledged since must stay.
            return true;
        }
        if start < decided {
            let known = decided - start;
            let (mine, theirs) = (self.prefix.after(start), entries.range(0..known));
            if start < self.prefix.base() || entries.len() < known || Entries::from_iter(mine) != theirs.collect() {
                return false;
            }
            entries = entries.split_off(known);
        }
        self.acceptor.align(decided, effects);
        self.acceptor.accept(ballot, start.max(decided), entries, effects);
        if history.is_some() && history != self.accepted_history() {
            self.acceptor.note_abandoned(ballot, effects);
        }
        true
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
        let (decided, configs) = (self.prefix.decided(), self.acceptor.configs());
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
        let (before, is_config) = (self.prefix.decided(), piece.config().is_some());
        let repeated = self.prefix.push(piece.clone());
        // A member that restarts without a configuration needs the voters before it too, and they may be gone.
        effects.disk.write_decided(self.prefix.decided(), is_config);
        if is_config {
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

    /// Takes the next decided entries, whichever voters decided them. Stops at a takeover that left another log, or
    /// this one at another index. `leader_ballot` is the ballot of the elected leader.
    ///
    /// Returns true if the accepted entries gave way. If this peer leads, another ballot has superseded its own then,
    /// and no log would keep the entries that it appends.
    pub(crate) fn learn(
        &mut self,
        entries: Entries<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) -> bool {
        let mut is_displaced = false;
        for piece in entries.into_pieces() {
            let (after, hash) = (self.prefix.decided(), self.prefix.hash());
            let fork = piece.config().and_then(|config| config.fork);
            if fork.is_some_and(|fork| (fork.index, fork.hash) != (after, hash)) {
                break;
            }
            let accepted = if self.acceptor.is_aligned() { self.acceptor.tail().common(&piece) } else { 0 };
            self.decide_to(after + accepted, effects);
            let (after, Some(piece)) = (after + accepted, piece.slice(accepted..u64::MAX)) else {
                continue;
            };
            if self.accepted_history().is_some() && piece.begins(after + 1) {
                // The accepted entries belong to the history that ends here.
                self.acceptor.abandon_history(after, leader_ballot, effects);
                is_displaced = true;
            } else if self.acceptor.is_aligned() {
                // Other voters decided an entry that this log lacks.
                self.acceptor.set_aside(after, effects);
                is_displaced = true;
            }
            effects.disk.write(Op::Append { after, entries: Entries::from_iter([piece.clone()]) });
            self.settle(piece, effects);
        }
        is_displaced
    }

    /// Replaces this history with the other, in one transaction.
    pub(crate) fn switch_history(
        &mut self,
        replacement: Replacement<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) {
        let Replacement { start, common, entries } = replacement;
        self.mark_decided(effects);
        match start {
            Some(snapshot) => {
                self.reset_prefix(Some(&snapshot), effects);
                // The log on disk may be shorter than the snapshot, or begin after it.
                effects.disk.write(Op::Restart(snapshot.clone()));
                self.acceptor.abandon_history(snapshot.index, leader_ballot, effects);
                self.acceptor.accept_nothing(snapshot.index, effects);
                self.skip_to(*snapshot, effects);
            }
            None if common < self.prefix.decided() => self.roll_back(common, leader_ballot, effects),
            None => {}
        }
        self.learn(entries, leader_ballot, effects);
        effects.disk.write_decided(self.prefix.decided(), true);
        effects.review(Review::Preference);
    }

    /// Returns to the accepted log, of which another history has `decided` entries by now. This log had set it aside to
    /// learn entries that were decided in its own history, and gives these up. Returns false, and changes nothing, if the
    /// accepted log was not set aside, or memory no longer has the index where the two part.
    pub(crate) fn return_to_accepted(&mut self, decided: u64, effects: &mut Effects<P>) -> bool {
        let fork = self.acceptor.tail_start();
        if self.acceptor.is_aligned() || fork < self.prefix.base() || decided <= fork {
            return false;
        }
        self.mark_decided(effects);
        emit_undecided(fork, &self.prefix.cut(fork), effects);
        self.acceptor.bring_back(effects);
        self.snapshots.replace(None);
        self.decide_to(decided.min(self.len()), effects);
        effects.review(Review::Preference);
        true
    }

    /// Brings the decided length on disk up to date before a cut, since a store saves only what it knows was decided.
    fn mark_decided(&self, effects: &mut Effects<P>) {
        effects.disk.write(Op::Decided(self.prefix.decided()));
    }

    /// Gives up the entries decided here after `common`.
    fn roll_back(&mut self, common: u64, leader_ballot: Option<Ballot<P>>, effects: &mut Effects<P>) {
        if common < self.prefix.base() {
            // Memory no longer has the common part, so the log begins anew with the other's first entry.
            self.reset_prefix(None, effects);
        }
        let dropped = self.prefix.cut(common);
        emit_undecided(common, &dropped, effects);
        self.acceptor.abandon_history(self.prefix.decided(), leader_ballot, effects);
        self.snapshots.replace(None);
    }

    fn reset_prefix(&mut self, snapshot: Option<&Snapshot<P>>, effects: &mut Effects<P>) {
        self.installs += 1;
        let base = self.prefix.base();
        // The snapshot covers the entries that both histories have in common, and they keep their indexes.
        let common = snapshot.map_or(0, |there| self.prefix.lineage().shared(&there.lineage).min(there.index));
        let dropped = self.prefix.cut(base).split_off(common.saturating_sub(base));
        emit_undecided(base.max(common), &dropped, effects);
        self.prefix = snapshot.map_or_else(Prefix::new, Prefix::from_snapshot);
    }

    /// Goes on from a snapshot that continues the decided entries. `leader_ballot` is the ballot of the elected leader.
    ///
    /// If the accepted log leads through the snapshot, its entries are decided and stay on disk: this peer may be one of
    /// the majority that has them. Otherwise the log jumps.
    pub(crate) fn install(
        &mut self,
        snapshot: Snapshot<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) {
        if self.acceptor.leads_to(&snapshot, self.prefix.hash()) {
            return self.decide_to(snapshot.index, effects);
        }
        if self.accepted_history().is_some_and(|accepted| Some(accepted) != snapshot.lineage.regime()) {
            self.acceptor.abandon_history(self.prefix.decided(), leader_ballot, effects);
        }
        self.installs += 1;
        self.prefix = Prefix::from_snapshot(&snapshot);
        self.acceptor.jump(&snapshot, effects);
        self.skip_to(snapshot, effects);
    }

    fn skip_to(&mut self, snapshot: Snapshot<P>, effects: &mut Effects<P>) {
        effects.review(Review::Preference);
        if let Some(index) = Index::new(snapshot.index) {
            effects.emit(LogEvent::Skipped { index, state: snapshot.state.clone() });
        }
        self.snapshots.replace(Some(snapshot));
    }

    /// Takes a snapshot if one is due, and drops the entries from memory that a snapshot covers, except the latest
    /// ones. `prepares` is true if this peer has promised its accepted log to itself, and needs it.
    pub(crate) fn review_snapshot(&mut self, config: &LogConfig, prepares: bool, effects: &mut Effects<P>) {
        // The next snapshot begins as soon as this one is on disk.
        let old = self.prefix.decided().saturating_sub(config.keep_entries as u64);
        let covered = self.snapshots.covers().min(old.max(self.snapshots.expired));
        self.snapshots.review(&self.prefix, config, effects);
        let has_aside = !self.acceptor.is_aligned() && !self.acceptor.tail().is_empty();
        let is_outdated =
            has_aside && !prepares && self.accepted_history() == self.prefix.regime() && self.acceptor.len() <= covered;
        // The indexes of all entries that were set aside were decided long ago, and no leader may ever sync this peer if
        // it has no vote. But it keeps them if its promise would not count without their ballot.
        if is_outdated && self.acceptor.abandoned() < self.acceptor.accepted() {
            self.acceptor.accept_nothing(self.prefix.decided(), effects);
        }
        // While the acceptor has undecided entries, the prefix must reach back to their fork.
        let needed = if is_outdated || self.acceptor.tail().is_empty() { u64::MAX } else { self.acceptor.tail_start() };
        self.prefix.trim(covered.min(needed));
    }

    /// Completes a snapshot with the application's state.
    pub(crate) fn keep_state(&mut self, index: Index, state: Bytes, effects: &mut Effects<P>) -> bool {
        self.snapshots.keep_state(index, state, effects)
    }

    pub(crate) fn snapshots_mut(&mut self) -> &mut Snapshots<P> {
        &mut self.snapshots
    }

    /// Notes that the snapshot at `index` is on disk.
    pub(crate) fn snapshot_written(&mut self, index: u64) {
        self.snapshots.written(index);
    }
}

fn emit_undecided<P: Peer>(common: u64, dropped: &Entries<P>, effects: &mut Effects<P>) {
    for (at, entry) in (common + 1..).zip(dropped.iter()).collect::<Vec<_>>().into_iter().rev() {
        if let Some(index) = Index::new(at) {
            effects.emit(LogEvent::Undecided { index, entry });
        }
    }
}
