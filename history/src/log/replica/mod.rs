//! One peer's copy of the log, and the rules by which its entries become final.
//!
//! A peer must keep apart what it has voted for and what it knows to be final. Suppose that the leader a sends Ana's
//! message to b. Then b accepts it under a's ballot, and a later leader may still replace it. Once a quorum of the
//! voters has stored it, the message is decided, and stays at its index for good.
//!
//! ```text
//! index     1 ......... base ......... decided ......... len
//!           | left memory |   in memory   |   undecided   |
//!           |            prefix           |     tail      |
//! ```
//!
//! The [`Prefix`] holds the decided entries, and the [`Acceptor`] the tail with the ballots. Deciding moves entries
//! from the front of the tail to the end of the prefix. [`Snapshots`] summarise the prefix, so that old entries can
//! leave memory.
//!
//! A peer can also learn decided entries from another one, without having accepted them. That is no vote, so its
//! accepted log stays as it was, with its ballot. It is *set aside* until a leader replaces it, and otherwise called
//! *aligned*.
//!
//! When a person has declared the missing voters dead, a takeover appends a configuration with a [fork](crate::Fork),
//! which ends one history and begins another. `histories` deals with there being several.
//!
//! `effects.review` has the log work something out anew, such as who should vote or which history the group prefers.
//! Comments cite the [invariants of the log](crate::log#invariants) by number, and `validate` checks some of them.

pub(super) mod acceptor;
pub(super) mod chain;
pub(super) mod checkpoint;
mod compaction;
mod erasure;
pub(super) mod histories;
mod lookahead;
pub(super) mod prefix;
pub(super) mod snapshots;
#[cfg(test)]
mod tests;
mod validate;

use std::collections::{BTreeMap, BTreeSet};

use tracing::debug;

use crate::erasure::Installed;
use crate::log::durable::{Durable, Op};
use crate::log::effects::{Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Peer};
use crate::log::limits::MAX_PROPOSED;
use crate::log::lineage::Lineage;
use crate::log::message::{LogStatus, Promise, SyncPiece};
use crate::log::output::LogEvent;
use crate::log::piece::Piece;
use crate::log::quorum::QuorumRule;
use crate::log::replica::acceptor::Acceptor;
use crate::log::replica::prefix::{Prefix, within_message};
use crate::log::replica::snapshots::Snapshots;
use crate::{Ballot, DedupTable, HistoryId, Index};

/// The copy of the log at one peer. It does no I/O, but adds each change to the next batch for the disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Replica<P> {
    prefix: Prefix<P>,
    acceptor: Acceptor<P>,
    snapshots: Snapshots<P>,
    /// How often the prefix was replaced as a whole, by a snapshot or by an empty log. No event reports each entry
    /// then, so whoever remembers indexes has to watch this number.
    installs: u64,
    eraser: Installed,
}

/// Whether this peer is gathering promises in order to lead.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Preparing,
    NotPreparing,
}

/// What learning decided entries from another peer did to the accepted log.
pub(crate) enum AcceptedLog {
    /// It is as it was, except that some of its entries may have become decided.
    Kept,
    /// It was set aside or abandoned. If this peer leads, it must stop: another ballot has superseded its own, and no
    /// log would keep the entries that it appends.
    Displaced,
}

/// Whether a promise offers its log to the leader.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disclosure {
    Offered,
    /// The log is of a history that the leader does not know, and so is of no use to it.
    Withheld,
}

impl<P: Peer> Replica<P> {
    /// Returns the copy of a member that starts with the content of its disk.
    pub(crate) fn new(me: P, durable: Durable<P>, effects: &mut Effects<P>) -> Self {
        // All stored entries begin in the tail. Deciding them again rebuilds the prefix, and delivers them once more.
        // `start` is the snapshot after which the stored entries begin, if there is one.
        let acceptor = Acceptor::new(&durable);
        let Durable { decided, fork: diverges_at, divergent_suffix, start, .. } = durable;
        let prefix = start.as_deref().map_or_else(Prefix::new, Prefix::from_snapshot);
        if let Some(start) = &start
            && let Some(index) = Index::new(start.index)
        {
            effects.emit(LogEvent::Skipped { index, state: start.state.clone() });
        }
        let snapshots = Snapshots::new(start.map(|start| *start));
        let mut replica = Self { prefix, acceptor, snapshots, installs: 0, eraser: Installed::default() };
        let stored = replica.acceptor.len();
        match diverges_at {
            None => {
                replica.decide_to(decided, effects);
                // The decided length on disk may lag behind. If this peer is a quorum by itself, its stored entries are
                // decided all the same.
                replica.decide(|voter| if voter == me { stored } else { 0 }, effects);
            }
            Some(tail_start) => {
                // While the accepted entries are set aside, the stored log has only decided ones.
                replica.decide_to(stored, effects);
                replica.acceptor.restore_divergent_suffix(tail_start, divergent_suffix, replica.prefix.base());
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

    /// Returns the length of the accepted log, decided or not. A log that is set aside may be shorter than the prefix.
    pub(crate) fn len(&self) -> u64 {
        self.acceptor.len()
    }

    pub(crate) fn installs(&self) -> u64 {
        self.installs
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.prefix.decided() == 0 && self.acceptor.len() == 0
    }

    /// Returns the accepted entries after `from`. The caller makes sure that they are still in memory.
    pub(crate) fn accepted_after(&self, from: u64) -> impl Iterator<Item = Piece<P>> {
        let tail_start = self.acceptor.tail_start();
        let from_prefix = self.prefix.between(from, tail_start);
        let from_tail = self.acceptor.tail().range(from.saturating_sub(tail_start)..u64::MAX);
        from_prefix.chain(from_tail)
    }

    /// Returns the promise for a ballot, with as many of the accepted entries after `from` as fit one message.
    pub(crate) fn promise_for(&self, ballot: Ballot<P>, from: u64, disclosure: Disclosure) -> Promise<P> {
        Promise {
            ballot,
            decided_history: self.decided_history(),
            history_id: self.accepted_history(),
            withheld: disclosure == Disclosure::Withheld,
            abandoned: self.acceptor.abandoned(),
            accepted: self.acceptor.accepted(),
            decided: self.decided(),
            len: self.len(),
            from,
            entries: within_message(self.accepted_after(from)),
        }
    }

    /// Returns the deduplication table, which has the number of each author's next message, as it would be if the whole
    /// tail were decided.
    pub(crate) fn applied_to_all(&self) -> DedupTable {
        let mut table = self.prefix.applied().clone();
        for (index, piece) in self.acceptor.tail().indexed(self.acceptor.tail_start()) {
            table.fold(piece, index);
        }
        table
    }

    /// Returns the state of this log, as it reports it to other peers.
    pub(crate) fn status(&self) -> LogStatus<P> {
        let Self { prefix, acceptor, .. } = self;
        // The lineage lists the histories of the decided entries. Without any, that of the accepted log stands in.
        let lineage = match self.history() {
            Some(history) if prefix.history_id().is_none() => Lineage::known_from(1, history),
            _ => prefix.lineage().clone(),
        };
        // The tail may be of a takeover that is undecided or has failed. Its voters are no part of this history.
        let proposed = if self.accepted_history() == self.history() {
            let undecided = acceptor.configs().iter().filter(|(index, _)| prefix.decided() < **index);
            undecided.take(MAX_PROPOSED).map(|(index, config)| (*index, config.clone())).collect()
        } else {
            Vec::new()
        };
        LogStatus {
            lineage,
            decided: prefix.decided(),
            hash: prefix.hash(),
            config: prefix.config().cloned(),
            accepted: self.accepted_here(),
            abandoned: acceptor.abandoned(),
            proposed,
            seen: acceptor.seen(),
        }
    }

    /// Returns the configurations that would be *live* in a log of this peer's entries up to `from`, and then `staged`.
    ///
    /// These are the last decided configuration and every later one. Any of the later ones may have been decided
    /// without this peer's knowledge, and its voters may have decided more. So a new leader needs a quorum of each.
    pub(crate) fn live_in(&self, from: u64, staged: &Entries<P>) -> Vec<Config<P>> {
        // A configuration does not count if something else was decided in its place, or in that of an entry before it.
        let decided = self.prefix.decided();
        let mut undecided: BTreeMap<u64, &Config<P>> = BTreeMap::new();
        if self.acceptor.is_aligned() {
            undecided.extend(self.acceptor.configs().range(..=from).map(|(index, config)| (*index, config)));
        }
        undecided.extend(staged.configs(from).filter(|(index, _)| decided < *index));

        // A takeover replaces all configurations before it, whose voters a person has declared dead.
        let last_takeover = undecided.iter().rev().find(|(_, config)| config.fork.is_some());
        if let Some((&takeover_index, _)) = last_takeover {
            return undecided.range(takeover_index..).map(|(_, config)| *config).cloned().collect();
        }
        let in_force = self.prefix.config();
        in_force.into_iter().chain(undecided.values().copied()).cloned().collect()
    }

    /// Returns every configuration that may be in force: the last decided one, and those in the tail.
    pub(crate) fn live_configs(&self) -> Vec<Config<P>> {
        self.live_in(self.acceptor.len(), &Entries::default())
    }

    /// Returns the voters of every configuration that may be in force.
    pub(crate) fn live_voters(&self) -> BTreeSet<P> {
        let mut voters = BTreeSet::new();
        match self.sole_config() {
            // A leader asks this for each message, so the usual case copies no configuration.
            Some(config) => voters.extend(&config.voters),
            None => voters.extend(self.live_configs().into_iter().flat_map(|config| config.voters)),
        }
        voters
    }

    /// Returns the configuration in force if no other is proposed, which is the usual case.
    pub(crate) fn sole_config(&self) -> Option<&Config<P>> {
        if !self.acceptor.configs().is_empty() {
            return None;
        }
        self.prefix.config()
    }

    /// Notes a ballot that a peer has seen.
    pub(crate) fn see(&mut self, ballot: Option<Ballot<P>>) {
        self.acceptor.see(ballot);
    }

    /// Promises to accept nothing under a lower ballot.
    pub(crate) fn promise(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        self.acceptor.promise(ballot, effects);
    }

    /// Promises the greatest ballot seen, after learning of a change of the voters of `history` (invariant 9).
    ///
    /// The previous voters alone may have decided that change. Unless its ballot travels with it, even through
    /// restarts, the new voters could go on under a lesser one, and a stale log would later outrank what they have
    /// decided.
    pub(crate) fn remember_ballot(&mut self, history: HistoryId<P>, effects: &mut Effects<P>) {
        // A newcomer that is passing through earlier histories must stay free to enter the next.
        let has_reached_history = self.decided_history() == Some(history);
        // The first configuration founds the log without any ballot, so there is none to pass on until the next.
        let have_voters_changed = self.prefix.config_index() > 1;
        if has_reached_history
            && have_voters_changed
            && let Some(seen) = self.acceptor.seen()
            && self.acceptor.promised() < Some(seen)
        {
            self.acceptor.promise(seen, effects);
        }
    }

    /// Collects a piece of a leader's log. Returns all entries after the start of the sync once the last piece is here.
    pub(crate) fn stage(&mut self, piece: SyncPiece<P>) -> Option<Entries<P>> {
        self.acceptor.stage(piece)
    }

    /// Appends entries to the accepted log.
    pub(crate) fn append(&mut self, mut entries: Entries<P>, effects: &mut Effects<P>) {
        self.erase_incoming(self.len(), &mut entries);
        self.acceptor.append(entries, effects);
    }

    /// Founds the log with its first configuration. That is decided at once, since there are no earlier voters to ask.
    pub(crate) fn begin(&mut self, first: Config<P>, effects: &mut Effects<P>) {
        self.acceptor.append(Entries::from_iter([Piece::from(Entry::Config(first))]), effects);
        effects.disk.write(Op::Decided(1));
        self.decide_to(1, effects);
    }

    /// Adopts the log of the leader of `ballot`, which is the same as this one up to `start` and then has `entries`.
    /// The caller has checked that, and that no greater ballot is promised.
    ///
    /// Returns false, and changes nothing, if that would replace or cut decided entries, or if those after `start` have
    /// left memory and so cannot be compared.
    pub(crate) fn adopt(
        &mut self,
        ballot: Ballot<P>,
        start: u64,
        mut entries: Entries<P>,
        effects: &mut Effects<P>,
    ) -> bool {
        // Invariant 2: a late copy of a sync must not cut off entries that this peer has acknowledged since.
        let is_late = self.acceptor.is_synced(ballot) && start + entries.len() <= self.acceptor.len();
        if is_late {
            return true;
        }
        // Invariants 1 and 2: a leader that was superseded may have other entries than were decided since. So the part
        // that overlaps the prefix must be the same here.
        let decided = self.prefix.decided();
        if start < decided {
            let overlap = decided - start;
            if start < self.prefix.base() || entries.len() < overlap {
                return false;
            }
            let mine: Entries<P> = self.prefix.after(start).collect();
            let theirs: Entries<P> = entries.range(0..overlap).collect();
            // Entries that only one of the two has erased differ, but lead to the same hash.
            let has_same_hash = || {
                let before = self.prefix.hash_at(start);
                before.is_some_and(|before| theirs.hash_after(before, 0..overlap) == self.prefix.hash())
            };
            if mine != theirs && !has_same_hash() {
                return false;
            }
            entries = entries.split_off(overlap);
        }
        self.accept(ballot, start.max(decided), entries, effects);
        true
    }

    /// Replaces the log after `start` with `entries`, and accepts all of it under `ballot`, in one transaction. The
    /// caller makes sure that `start` is not before the end of the prefix.
    pub(crate) fn accept(&mut self, ballot: Ballot<P>, start: u64, mut entries: Entries<P>, effects: &mut Effects<P>) {
        let previous_history = self.accepted_history();
        // The hashes that were computed in advance belong to the tail that is being replaced.
        self.prefix.lookahead.clear();
        self.acceptor.align(self.prefix.decided(), effects);
        self.erase_incoming(start, &mut entries);
        self.acceptor.accept(ballot, start, entries, effects);
        if previous_history.is_some() && previous_history != self.accepted_history() {
            // Invariant 4: the votes cast in the previous history are gone, and later promises must say so. A leader of
            // that history would otherwise count this peer as one that had never helped to decide anything there.
            self.acceptor.note_abandoned(ballot, effects);
        }
    }

    /// Decides the accepted entries up to the index `len`.
    pub(crate) fn decide_to(&mut self, len: u64, effects: &mut Effects<P>) {
        // The tail of a log that is set aside does not continue the prefix.
        if !self.acceptor.is_aligned() {
            return;
        }
        while let Some(piece) = self.acceptor.pop(len) {
            self.settle(piece, effects);
        }
    }

    /// Decides the accepted entries that have a quorum, and returns true if there were any. `acked` is the length of
    /// this log that a voter has stored under the same ballot.
    pub(crate) fn decide(&mut self, acked: impl Fn(P) -> u64, effects: &mut Effects<P>) -> bool {
        let before = self.prefix.decided();
        // Invariant 1: what a quorum has stored is final, since the logs of all later leaders contain it (invariant 4).
        // Each round ends at the next configuration, because the entries after that need a quorum of the new voters.
        loop {
            let quorum_index = self.quorum_index(&acked);
            if quorum_index <= self.prefix.decided() {
                return before < self.prefix.decided();
            }
            self.decide_to(quorum_index, effects);
        }
    }

    /// Returns the index up to which entries have a quorum, but not beyond the configuration that comes into force
    /// next.
    fn quorum_index(&self, acked: impl Fn(P) -> u64) -> u64 {
        let decided = self.prefix.decided();
        let undecided = self.acceptor.configs();
        // The voters of a takeover decide its entry themselves, and with it all before. The earlier voters decide
        // nothing.
        if let Some((&index, takeover)) = undecided.iter().rev().find(|(_, config)| config.fork.is_some()) {
            let has_quorum = takeover.quorum_index(QuorumRule::TieBroken, &acked) >= index;
            return if has_quorum { index } else { decided };
        }
        let Some(in_force) = self.prefix.config() else { return decided };
        let Some((&next_config_index, _)) = undecided.first_key_value() else {
            return in_force.quorum_index(QuorumRule::Strict, acked);
        };
        // Messages need a majority. For a change of the voters, exactly half is enough if it includes the
        // *tie-breaker*, a voter that the configuration names, so that a group can shrink to one member. This is
        // dynamic-linear voting (Jajodia and Mutchler, 1990).
        if in_force.quorum_index(QuorumRule::TieBroken, &acked) >= next_config_index {
            return next_config_index;
        }
        in_force.quorum_index(QuorumRule::Strict, acked).min(next_config_index - 1)
    }

    /// Appends the next decided entries to the prefix, and delivers them to the application.
    fn settle(&mut self, piece: Piece<P>, effects: &mut Effects<P>) {
        self.snapshots.weigh(&piece);
        let first = self.prefix.decided() + 1;
        let repeated = self.prefix.push(piece.clone());
        // The decided length usually waits for the next write, but after a configuration it is worth one of its own. A
        // member that restarted without it would need a quorum of the previous voters too, and they may be gone.
        let is_config = piece.config().is_some();
        effects.disk.write_decided(self.prefix.decided(), is_config);
        if let Some(config) = piece.config() {
            debug!(index = first, voters = ?config.voters, "decided a configuration");
            effects.review(Review::Voters);
            effects.review(Review::Preference);
        }
        // A message can be in the log twice. Its repeat takes up an index, but must not take effect again.
        if let Some(index) = Index::new(first)
            && let Some(piece) = piece.slice(0..repeated)
        {
            effects.emit(LogEvent::Decided { index, piece, applies: false });
        }
        if let Some(index) = Index::new(first + repeated)
            && let Some(piece) = piece.slice(repeated..u64::MAX)
        {
            effects.emit(LogEvent::Decided { index, piece, applies: true });
        }
    }

    /// Appends entries to the prefix that another peer knows to be decided. The caller makes sure that they directly
    /// follow it. `leader_ballot` is the ballot of the elected leader, which is recorded if these entries take this
    /// peer into another history.
    pub(crate) fn learn(
        &mut self,
        mut entries: Entries<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) -> AcceptedLog {
        self.erase_incoming(self.prefix.decided(), &mut entries);
        let mut accepted_log = AcceptedLog::Kept;
        for piece in entries.into_pieces() {
            let decided = self.prefix.decided();
            // A takeover names the log that it continues. Appending it to any other would join two unrelated logs.
            if let Some(fork) = piece.config().and_then(|config| config.fork)
                && (fork.index != decided || fork.hash != self.prefix.hash())
            {
                break;
            }
            // Entries that this peer has accepted already are on its disk, and only need to be decided.
            let accepted =
                if self.acceptor.is_aligned() { self.acceptor.tail().common(&piece, self.prefix.hash()) } else { 0 };
            let after = decided + accepted;
            self.decide_to(after, effects);
            let Some(unknown) = piece.slice(accepted..u64::MAX) else { continue };

            if self.accepted_history().is_some() && unknown.begins(after + 1) {
                // Another history begins here, and the accepted entries belong to the one that ends.
                self.acceptor.abandon_history(after, leader_ballot, effects);
                accepted_log = AcceptedLog::Displaced;
            } else if self.acceptor.is_aligned() {
                // Other voters decided an entry that the accepted log lacks. That log keeps its ballot and length, or
                // a stale one could outrank it at the next change of leader (invariant 2).
                self.acceptor.set_aside(after, effects);
                accepted_log = AcceptedLog::Displaced;
            }
            effects.disk.write(Op::Append { after, entries: Entries::from_iter([unknown.clone()]) });
            self.settle(unknown, effects);
        }
        self.acceptor.handle_compaction(self.prefix.base(), effects);
        accepted_log
    }
}
