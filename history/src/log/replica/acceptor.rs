//! What a voter must remember for Paxos: its promise, and the log that it has accepted.
//!
//! Suppose that the voter b stores Ana's message for the leader a, which then tells Ana that it is decided, and dies.
//! The next leader may hear of that message from b alone. So b keeps two ballots:
//!
//! - It has promised one, and accepts nothing under a lower one. That stops a superseded leader from deciding more.
//! - It has accepted its log under one. A new leader continues the greatest log, by that ballot and then by length.
//!
//! Neither may go back, even across a crash, so each change also goes to the disk. Unlike in classic Paxos, one ballot
//! covers the whole log. The callers check the ballots of messages, and this module only records the result.
//!
//! The prefix of decided entries is kept elsewhere. The acceptor holds only the tail of accepted entries after it. If
//! the peer learns decided entries that it never accepted, its log is set aside: see [`LogState`].
//!
//! Ballots rank only the logs of one history, and a takeover without a quorum [forks](crate::Fork) another. A peer that
//! moves to another history does drop its votes, and must confess that in later promises. Comments cite the
//! [invariants](crate::log#invariants) by number.

use std::collections::BTreeMap;

use tracing::debug;

use crate::log::durable::{Durable, Op};
use crate::log::effects::{Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Config, Peer, RunningHash};
use crate::log::message::{LogMessage, Snapshot, SyncPiece};
use crate::log::output::LogEvent;
use crate::log::piece::Piece;
use crate::{Ballot, Batch, Eraser, HistoryId};

/// The acceptor of whole-log Paxos.
///
/// Its accepted log is the decided prefix up to `tail_start`, followed by `tail`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Acceptor<P> {
    /// The ballot below which this peer accepts nothing.
    promised: Option<Ballot<P>>,
    /// The ballot of the leader whose log this peer holds.
    accepted: Option<Ballot<P>>,
    /// The greatest ballot under which this peer may have acknowledged entries of a history that it left. A leader of
    /// that history counts this peer's promise only beside a log of a greater ballot, which has all that was decided
    /// before.
    abandoned: Option<Ballot<P>>,
    /// The greatest ballot that this peer has heard of. It binds this peer to nothing, and is not stored.
    seen: Option<Ballot<P>>,
    /// The index after which `tail` begins. This is the end of the prefix, unless the log is set aside.
    tail_start: u64,
    state: LogState,
    tail: Entries<P>,
    /// The configurations in `tail`, by index.
    configs: BTreeMap<u64, Config<P>>,
    /// The pieces so far of the log that a leader sends to replace this one.
    staged: Option<Staged<P>>,
}

/// How the accepted log relates to the decided prefix.
///
/// A peer may learn decided entries that it never accepted. Its accepted log is then *set aside*: it stays as it was
/// acknowledged, with its ballot, while the prefix grows. If the peer forgot that ballot, a stale log could be the
/// greatest among the promises to the next leader. A leader's sync aligns the log with the prefix again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum LogState {
    /// It contains the whole prefix. Only such a log takes further entries.
    Aligned,
    /// It is set aside, and agrees with the prefix but is shorter.
    Behind,
    /// It is set aside, and has an entry at whose index another was decided.
    Diverged,
    /// It is set aside, and ends before the entries in memory, so the two cannot be compared.
    Compacted,
}

/// The beginning of a sync that is too long for one message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Staged<P> {
    ballot: Ballot<P>,
    /// The index after which `entries` begin.
    start: u64,
    entries: Entries<P>,
}

impl<P: Peer> Acceptor<P> {
    /// Returns an acceptor with the state on disk. All stored entries are in its tail, until the caller decides them
    /// again.
    pub(crate) fn new(durable: &Durable<P>) -> Self {
        let mut acceptor = Self {
            // Invariant 2: a restart forgets neither the promise nor the accepted log.
            promised: durable.promised,
            accepted: durable.accepted,
            abandoned: durable.abandoned,
            seen: durable.promised,
            tail_start: durable.base,
            state: LogState::Aligned,
            tail: Entries::default(),
            configs: BTreeMap::new(),
            staged: None,
        };
        acceptor.extend(durable.entries.clone());
        acceptor
    }

    /// Restores the tail of a log that was set aside before a restart. Memory holds the decided entries after `base`.
    pub(crate) fn restore_divergent_suffix(&mut self, tail_start: u64, divergent_suffix: Entries<P>, base: u64) {
        self.tail_start = tail_start;
        self.extend(divergent_suffix);
        self.state = self.divergent_state(base);
    }

    pub(crate) fn promised(&self) -> Option<Ballot<P>> {
        self.promised
    }

    pub(crate) fn accepted(&self) -> Option<Ballot<P>> {
        self.accepted
    }

    pub(crate) fn abandoned(&self) -> Option<Ballot<P>> {
        self.abandoned
    }

    pub(crate) fn seen(&self) -> Option<Ballot<P>> {
        self.seen
    }

    pub(crate) fn tail_start(&self) -> u64 {
        self.tail_start
    }

    pub(crate) fn is_aligned(&self) -> bool {
        self.state == LogState::Aligned
    }

    pub(crate) fn state(&self) -> LogState {
        self.state
    }

    pub(crate) fn tail(&self) -> &Entries<P> {
        &self.tail
    }

    /// Returns the configurations in the tail, by index.
    pub(crate) fn configs(&self) -> &BTreeMap<u64, Config<P>> {
        &self.configs
    }

    /// Returns the length of the accepted log, including its decided part.
    pub(crate) fn len(&self) -> u64 {
        self.tail_start + self.tail.len()
    }

    /// Returns true if this acceptor has the log of the leader of `ballot`, and promised no greater ballot since.
    pub(crate) fn is_synced(&self, ballot: Ballot<P>) -> bool {
        self.promised == Some(ballot) && self.accepted == Some(ballot)
    }

    /// Returns the last history that begins within the tail, if any does.
    pub(crate) fn begun_history(&self) -> Option<HistoryId<P>> {
        // This is asked after every input, so the usual case is answered without a search. Only a configuration can
        // begin a history.
        if self.configs.is_empty() && self.tail_start > 0 {
            return None;
        }
        self.history_begun_by(u64::MAX)
    }

    /// Returns the last history that begins within the tail, at or before an index.
    pub(crate) fn history_begun_by(&self, index: u64) -> Option<HistoryId<P>> {
        let last_takeover = self.configs.range(..=index).rev().find_map(|(_, config)| config.fork);
        if let Some(fork) = last_takeover {
            return Some(fork.history_id);
        }
        // Otherwise only the very first entry of a log begins a history.
        if self.tail_start == 0 { self.tail.get(0)?.begins(1) } else { None }
    }

    /// Notes a ballot that a peer has seen. The next leader's ballot has to be above it.
    pub(crate) fn see(&mut self, ballot: Option<Ballot<P>>) {
        self.seen = self.seen.max(ballot);
    }

    /// Returns the refusal for a leader of a lesser ballot. It names the ballot that the leader has to exceed.
    pub(crate) fn refusal(&self) -> Option<LogMessage<P>> {
        self.promised.max(self.seen).map(|promised| LogMessage::Nack { promised })
    }

    /// Promises to accept nothing under a lower ballot. The caller makes sure that no greater one is promised.
    pub(crate) fn promise(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        if self.promised != Some(ballot) {
            debug!(?ballot, "promised");
        }
        self.promised = Some(ballot);
        self.staged = None;
        self.see(Some(ballot));
        effects.disk.write(Op::Promised(ballot));
    }

    /// Collects a piece of a leader's log. Returns all entries after the start of the sync once the last piece is here.
    ///
    /// Nothing is accepted before that. Under the leader's ballot, a part of its log would outrank an older log that is
    /// complete, and the next leader would lose the decided entries that the part lacks.
    pub(crate) fn stage(&mut self, piece: SyncPiece<P>) -> Option<Entries<P>> {
        let SyncPiece { ballot, start, from, entries, len, .. } = piece;
        let earlier = self.staged.take();
        let mut staged = match earlier {
            Some(staged) if staged.ballot == ballot && staged.start == start => staged,
            _ => Staged { ballot, start, entries: Entries::default() },
        };
        // A piece is of use only if it is the next one, or if the leader has begun the sync anew.
        if from == start + staged.entries.len() {
            staged.entries.extend(entries);
        } else if from == start {
            staged.entries = entries;
        }
        // A malformed entry discards the whole sync.
        if !staged.entries.is_sound(start) {
            return None;
        }
        if start + staged.entries.len() < len {
            self.staged = Some(staged);
            return None;
        }
        Some(staged.entries)
    }

    /// Replaces a log that is set aside by the `decided` entries of the prefix. The caller must accept a leader's log
    /// in the same transaction, because the old ballot does not belong to these entries.
    pub(crate) fn align(&mut self, decided: u64, effects: &mut Effects<P>) {
        if !self.is_aligned() {
            self.drop_tail(decided, effects);
            self.enter(LogState::Aligned);
            effects.disk.write(Op::DropDivergentSuffix);
        }
    }

    /// Accepts the log of the leader of `ballot`, which is the same as this one up to `start` and then has `entries`.
    /// The caller makes sure that this log is aligned, and that `start` cuts off no decided entry.
    pub(crate) fn accept(&mut self, ballot: Ballot<P>, start: u64, entries: Entries<P>, effects: &mut Effects<P>) {
        if start < self.len() {
            let replaced = self.cut(start);
            emit_dropped(&replaced, effects);
            effects.disk.write(Op::Truncate(start));
        }
        // A voter that had dropped its log counts towards a quorum again, which can change the history that the group
        // prefers if several compete. `review` has the log work that out anew.
        if self.accepted.is_none() {
            effects.review(Review::Preference);
        }
        // This peer may have missed the `Prepare`. Without a promise, a leader of a lower ballot could still replace
        // this log.
        self.promise(ballot, effects);
        debug!(?ballot, start, entries = entries.len(), "accepted a leader's log");
        self.accepted = Some(ballot);
        effects.disk.write(Op::Accepted(Some(ballot)));
        self.append(entries, effects);
    }

    /// Appends entries to the accepted log.
    pub(crate) fn append(&mut self, entries: Entries<P>, effects: &mut Effects<P>) {
        debug_assert!(self.is_aligned());
        if entries.is_empty() {
            return;
        }
        let after = self.len();
        // A new leader would need a quorum of these voters too, although they are not decided yet.
        let names_voters = entries.configs(after).next().is_some();
        if names_voters {
            effects.review(Review::Quorum);
        }
        self.extend(entries.clone());
        effects.disk.write(Op::Append { after, entries });
    }

    /// Erases records in the tail in memory, which follows the hash `before`.
    pub(crate) fn erase(&mut self, eraser: &dyn Eraser, before: RunningHash) {
        self.tail.erase(eraser, before);
    }

    /// Replaces the tail by the first entries of a takeover under `ballot`, and so leaves the previous history.
    pub(crate) fn fork_tail(&mut self, entries: Entries<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        // The messages of the old tail are among the new entries, so they are not reported as dropped.
        if !self.tail.is_empty() {
            self.cut(self.tail_start);
            effects.disk.write(Op::Truncate(self.tail_start));
        }
        self.append(entries, effects);
        self.note_abandoned(ballot, effects);
    }

    /// Records that this peer has left a history in which it may have acknowledged entries under ballots up to
    /// `ballot`.
    pub(crate) fn note_abandoned(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        self.abandoned = Some(ballot);
        effects.disk.write(Op::Abandon(ballot));
    }

    /// Removes the first piece of the tail, but nothing beyond the index `to`, and returns it for the caller to decide.
    /// A `Piece` is a batch of one author's messages, or a single entry of another kind.
    pub(crate) fn pop(&mut self, to: u64) -> Option<Piece<P>> {
        let piece = self.tail.pop_front(to.saturating_sub(self.tail_start))?;
        self.tail_start += piece.count();
        if piece.config().is_some() {
            self.configs.remove(&self.tail_start);
        }
        Some(piece)
    }

    /// Sets the accepted log aside, because other voters have decided an entry after the index `after` that it lacks.
    pub(crate) fn set_aside(&mut self, after: u64, effects: &mut Effects<P>) {
        self.staged = None;
        self.enter(if self.tail.is_empty() { LogState::Behind } else { LogState::Diverged });
        effects.disk.write(Op::KeepDivergentSuffix(after));
    }

    /// Undoes setting the log aside. The caller has cut the prefix back to where the tail begins, and the disk follows.
    pub(crate) fn bring_back(&mut self, effects: &mut Effects<P>) {
        self.enter(LogState::Aligned);
        effects.disk.write(Op::DropDivergentSuffix);
        effects.disk.write(Op::Truncate(self.tail_start));
        effects.disk.write(Op::Append { after: self.tail_start, entries: self.tail.clone() });
    }

    /// Drops the accepted log and its ballot, because this peer leaves their history after the index `decided`.
    /// `leader_ballot` is the ballot of the elected leader.
    pub(crate) fn abandon_history(&mut self, decided: u64, leader_ballot: Option<Ballot<P>>, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        self.accepted = None;
        self.staged = None;
        self.enter(LogState::Behind);
        effects.disk.write(Op::DropDivergentSuffix);
        effects.disk.write(Op::Truncate(decided));
        // The entries that follow on disk are learnt, not accepted, so an empty log is set aside before them.
        effects.disk.write(Op::KeepDivergentSuffix(decided));
        effects.disk.write(Op::Accepted(None));

        // Invariant 4: the dropped votes may have helped to decide entries, and all were cast under this ballot or a
        // lower one. Without the record, a leader of that history would count this peer's promise, and could miss those
        // entries.
        let Some(ballot) = leader_ballot.max(self.promised) else { return };
        // Later records are never below the promise, so promising this ballot keeps the record from going back.
        if self.promised < Some(ballot) {
            self.promise(ballot, effects);
        }
        self.note_abandoned(ballot, effects);
    }

    /// Returns true if the accepted log has all entries of a snapshot. `hash` is the running hash where the tail
    /// begins.
    pub(crate) fn leads_to(&self, snapshot: &Snapshot<P>, hash: RunningHash) -> bool {
        self.is_aligned()
            && (self.tail_start..=self.len()).contains(&snapshot.index)
            && self.tail.hash_after(hash, 0..snapshot.index - self.tail_start) == snapshot.hash
    }

    /// Makes the stored log begin anew at a snapshot whose entries the accepted log does not have.
    ///
    /// Installing a snapshot is learning, not accepting. So the accepted log is set aside and keeps its ballot
    /// (invariant 2). The decided entries up to `kept` stay on the disk.
    pub(crate) fn install(&mut self, snapshot: &Snapshot<P>, kept: u64, effects: &mut Effects<P>) {
        self.staged = None;
        if self.is_aligned() {
            self.set_aside(self.tail_start, effects);
        }
        effects.disk.write(Op::Restart { snapshot: Box::new(snapshot.clone()), kept });
    }

    /// Makes the accepted log the same as the `decided` entries of the prefix, without any ballot.
    pub(crate) fn accept_nothing(&mut self, decided: u64, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        self.accepted = None;
        self.enter(LogState::Aligned);
        effects.disk.write(Op::DropDivergentSuffix);
        effects.disk.write(Op::Accepted(None));
    }

    /// Updates the state of a log that is set aside, given that memory holds only the decided entries after `base`.
    pub(super) fn handle_compaction(&mut self, base: u64, effects: &mut Effects<P>) {
        let next = self.divergent_state(base);
        // All indexes of the tail are decided by now, so its messages can only get into the log by being proposed
        // again.
        if self.state == LogState::Diverged && next == LogState::Compacted {
            emit_dropped(&self.tail, effects);
        }
        if !self.is_aligned() {
            self.enter(next);
        }
    }

    /// Returns the state that this log has while it is set aside, and memory begins after `base`.
    pub(super) fn divergent_state(&self, base: u64) -> LogState {
        if self.len() <= base {
            LogState::Compacted
        } else if self.tail.is_empty() {
            LogState::Behind
        } else {
            LogState::Diverged
        }
    }

    fn enter(&mut self, state: LogState) {
        if self.state != state {
            self.state = state;
            debug!(?state, len = self.len(), "the accepted log changed its state");
        }
    }

    /// Adds entries to the tail in memory.
    fn extend(&mut self, entries: Entries<P>) {
        self.configs.extend(entries.configs(self.len()).map(|(index, config)| (index, config.clone())));
        self.tail.extend(entries);
    }

    /// Removes the entries after the index `len` from the tail in memory, and returns them.
    fn cut(&mut self, len: u64) -> Entries<P> {
        self.configs.split_off(&(len + 1));
        self.tail.split_off(len.saturating_sub(self.tail_start))
    }

    /// Empties the tail in memory, and lets it begin after the index `decided`.
    fn drop_tail(&mut self, decided: u64, effects: &mut Effects<P>) {
        let whole_tail = self.cut(0);
        emit_dropped(&whole_tail, effects);
        self.tail_start = decided;
    }
}

/// Hands the messages among dropped entries back to the application, to be proposed again. This peer may be the last
/// one that has them.
fn emit_dropped<P: Peer>(dropped: &Entries<P>, effects: &mut Effects<P>) {
    let records: Vec<Batch> = dropped.batches().cloned().collect();
    if !records.is_empty() {
        effects.emit(LogEvent::Dropped(records));
    }
}
