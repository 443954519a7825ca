//! The state of an acceptor: its promise, and the log that it accepted.

use std::collections::BTreeMap;

use tracing::debug;

use crate::log::durable::{Durable, Op};
use crate::log::effects::{Effects, Review};
use crate::log::entries::Entries;
use crate::log::entry::{Config, Peer, RunningHash};
use crate::log::message::{LogMessage, Snapshot, SyncPiece};
use crate::log::output::LogEvent;
use crate::log::piece::Piece;
use crate::{Ballot, Batch, Regime};

/// The acceptor of whole-log Paxos.
///
/// Its log is the decided prefix up to `tail_start`, followed by `tail`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Acceptor<P> {
    promised: Option<Ballot<P>>,
    accepted: Option<Ballot<P>>,
    /// The greatest ballot under which this peer may have acknowledged entries of a history that it left.
    abandoned: Option<Ballot<P>>,
    /// The greatest ballot that this peer has seen.
    seen: Option<Ballot<P>>,
    tail_start: u64,
    state: LogState,
    tail: Entries<P>,
    /// The configurations in `tail`, by index.
    configs: BTreeMap<u64, Config<P>>,
    /// An incomplete sync from a leader.
    staged: Option<Staged<P>>,
}

/// How the accepted log relates to the decided prefix.
///
/// A peer may learn decided entries that it never accepted. Its accepted log is then *set aside*: it stays as it was
/// acknowledged, with its ballot, while the prefix grows. A leader's sync aligns the two again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum LogState {
    /// It contains the whole prefix. Only such a log takes further entries.
    Aligned,
    /// Set aside: it is a proper beginning of the prefix.
    Behind,
    /// Set aside: it has an entry at whose index another was decided.
    Diverged,
    /// Set aside: it ends before the entries in memory, so the two cannot be compared.
    Compacted,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Staged<P> {
    ballot: Ballot<P>,
    start: u64,
    entries: Entries<P>,
}

impl<P: Peer> Acceptor<P> {
    /// Returns an acceptor that begins with the state on disk.
    pub(crate) fn new(durable: &Durable<P>) -> Self {
        let mut acceptor = Self {
            // Invariant 2: a restart forgets neither the promise nor the accepted log.
            promised: durable.promised,
            accepted: durable.accepted,
            abandoned: durable.left,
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

    /// Puts the log `aside` after `fork`, as it was before a restart.
    pub(crate) fn restore_aside(&mut self, fork: u64, aside: Entries<P>, base: u64) {
        self.tail_start = fork;
        self.extend(aside);
        self.state = self.state_aside(base);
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

    pub(crate) fn len(&self) -> u64 {
        self.tail_start + self.tail.len()
    }

    /// Returns true if this acceptor has the log of the leader of `ballot`, and promised no greater ballot since.
    pub(crate) fn is_synced(&self, ballot: Ballot<P>) -> bool {
        self.promised == Some(ballot) && self.accepted == Some(ballot)
    }

    /// Returns the regime that the tail begins, if it begins one.
    pub(crate) fn begins(&self) -> Option<Regime<P>> {
        if self.configs.is_empty() && self.tail_start > 0 { None } else { self.begins_by(u64::MAX) }
    }

    /// Does the same for the entries up to an index.
    pub(crate) fn begins_by(&self, index: u64) -> Option<Regime<P>> {
        let taken_over = self.configs.range(..=index).rev().find_map(|(_, config)| config.fork).map(|fork| fork.regime);
        // Every step asks this, and fetching an entry may allocate.
        let founded = || if self.tail_start == 0 { self.tail.get(0)?.begins(1) } else { None };
        taken_over.or_else(founded)
    }

    /// Notes a ballot that a peer has seen. The next leader's ballot has to be above it.
    pub(crate) fn see(&mut self, ballot: Option<Ballot<P>>) {
        self.seen = self.seen.max(ballot);
    }

    /// Returns the refusal for a leader of a lesser ballot.
    pub(crate) fn refusal(&self) -> Option<LogMessage<P>> {
        self.promised.max(self.seen).map(|promised| LogMessage::Nack { promised })
    }

    /// Promises to accept nothing under a lower ballot.
    pub(crate) fn promise(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        if self.promised != Some(ballot) {
            debug!(?ballot, "promised");
        }
        self.promised = Some(ballot);
        self.staged = None;
        self.see(Some(ballot));
        effects.disk.write(Op::Promised(ballot));
    }

    /// Takes a piece of a leader's log. Returns all entries after `start` once the last piece is here.
    pub(crate) fn stage(&mut self, piece: SyncPiece<P>) -> Option<Entries<P>> {
        let SyncPiece { ballot, start, from, entries, len, .. } = piece;
        let staged = self.staged.take().filter(|staged| staged.ballot == ballot && staged.start == start);
        let mut staged = staged.unwrap_or(Staged { ballot, start, entries: Entries::default() });
        if from == start + staged.entries.len() {
            staged.entries.extend(entries);
        } else if from == start {
            staged.entries = entries;
        }
        if !staged.entries.is_sound(start) {
            return None;
        }
        if start + staged.entries.len() < len {
            self.staged = Some(staged);
            return None;
        }
        Some(staged.entries)
    }

    /// Ends the accepted log with the decided entries, if it was set aside.
    pub(crate) fn align(&mut self, decided: u64, effects: &mut Effects<P>) {
        if !self.is_aligned() {
            self.drop_tail(decided, effects);
            self.enter(LogState::Aligned);
            effects.disk.write(Op::DropAside);
        }
    }

    /// Accepts the log of the leader of `ballot`: the same up to `start`, and then `entries`.
    pub(crate) fn accept(&mut self, ballot: Ballot<P>, start: u64, entries: Entries<P>, effects: &mut Effects<P>) {
        if start < self.len() {
            emit_dropped(&self.cut(start), effects);
            effects.disk.write(Op::Truncate(start));
        }
        if self.accepted.is_none() {
            effects.review(Review::Preference);
        }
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
        if entries.configs(after).next().is_some() {
            effects.review(Review::Quorum);
        }
        self.extend(entries.clone());
        effects.disk.write(Op::Append { after, entries });
    }

    /// Replaces the tail by the beginning of a takeover under `ballot`.
    pub(crate) fn fork_tail(&mut self, entries: Entries<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        if !self.tail.is_empty() {
            self.cut(self.tail_start);
            effects.disk.write(Op::Truncate(self.tail_start));
        }
        self.append(entries, effects);
        self.note_abandoned(ballot, effects);
    }

    /// Records that this peer may have acknowledged entries of another history up to `ballot`.
    pub(crate) fn note_abandoned(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        self.abandoned = Some(ballot);
        effects.disk.write(Op::Left(ballot));
    }

    /// Removes the first entries of the tail, up to the index `to`, and returns them. They are now decided. A longer
    /// tail takes several calls.
    pub(crate) fn pop(&mut self, to: u64) -> Option<Piece<P>> {
        let piece = self.tail.pop_front(to.saturating_sub(self.tail_start))?;
        self.tail_start += piece.count();
        if piece.config().is_some() {
            self.configs.remove(&self.tail_start);
        }
        Some(piece)
    }

    /// Keeps the accepted log aside from `fork` on, because other voters decided an entry that it lacks there.
    pub(crate) fn set_aside(&mut self, fork: u64, effects: &mut Effects<P>) {
        self.staged = None;
        self.enter(if self.tail.is_empty() { LogState::Behind } else { LogState::Diverged });
        effects.disk.write(Op::SetAside(fork));
    }

    /// Takes the accepted log back that was set aside, in place of the entries decided after its fork.
    pub(crate) fn bring_back(&mut self, effects: &mut Effects<P>) {
        self.enter(LogState::Aligned);
        let entries = self.tail.clone();
        for op in [Op::DropAside, Op::Truncate(self.tail_start), Op::Append { after: self.tail_start, entries }] {
            effects.disk.write(op);
        }
    }

    /// Drops the accepted entries, since they belong to a history that this log leaves after `decided` indexes. `leader_ballot`
    /// is the ballot of the elected leader.
    ///
    /// Records a ballot in `abandoned`: until this peer accepts again, its promise counts only where another peer accepted
    /// under a greater one.
    pub(crate) fn abandon_history(&mut self, decided: u64, leader_ballot: Option<Ballot<P>>, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        self.accepted = None;
        self.staged = None;
        self.enter(LogState::Behind);
        for op in [Op::DropAside, Op::Truncate(decided), Op::SetAside(decided), Op::Accepted(None)] {
            effects.disk.write(op);
        }
        // Invariant 4: this bounds the ballots of all votes that were just dropped. `promises::counted` relies on it.
        if let Some(ballot) = leader_ballot.max(self.promised) {
            if self.promised < Some(ballot) {
                self.promise(ballot, effects);
            }
            self.note_abandoned(ballot, effects);
        }
    }

    /// Returns true if the accepted log has all entries of a snapshot. `hash` is the running hash where the tail begins.
    pub(crate) fn leads_to(&self, snapshot: &Snapshot<P>, hash: RunningHash) -> bool {
        self.is_aligned()
            && (self.tail_start..=self.len()).contains(&snapshot.index)
            && self.tail.hash_after(hash, 0..snapshot.index - self.tail_start) == snapshot.hash
    }

    /// Continues after a snapshot to which the accepted log does not [lead](Self::leads_to). That log is set aside and
    /// keeps its ballot, as when other entries are learnt (invariant 2).
    pub(crate) fn install(&mut self, snapshot: &Snapshot<P>, effects: &mut Effects<P>) {
        self.staged = None;
        if self.is_aligned() {
            self.set_aside(self.tail_start, effects);
        }
        effects.disk.write(Op::Restart(Box::new(snapshot.clone())));
    }

    /// Drops all accepted entries that are not decided, so that the accepted log ends at `decided`.
    pub(crate) fn accept_nothing(&mut self, decided: u64, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        self.accepted = None;
        self.enter(LogState::Aligned);
        effects.disk.write(Op::DropAside);
        effects.disk.write(Op::Accepted(None));
    }

    /// Notes that memory holds only the decided entries after `base`. The messages of a log that ends before them can no
    /// longer be chosen at their indexes, so they are offered again.
    pub(super) fn handle_compaction(&mut self, base: u64, effects: &mut Effects<P>) {
        let next = self.state_aside(base);
        if self.state == LogState::Diverged && next == LogState::Compacted {
            emit_dropped(&self.tail, effects);
        }
        if !self.is_aligned() {
            self.enter(next);
        }
    }

    /// Returns the state that this log has while it is set aside, and memory begins after `base`.
    pub(super) fn state_aside(&self, base: u64) -> LogState {
        if self.len() <= base {
            LogState::Compacted
        } else if self.tail.is_empty() {
            LogState::Behind
        } else {
            LogState::Diverged
        }
    }

    fn enter(&mut self, state: LogState) {
        if std::mem::replace(&mut self.state, state) != state {
            debug!(?state, len = self.len(), "the accepted log changed its state");
        }
    }

    fn extend(&mut self, entries: Entries<P>) {
        self.configs.extend(entries.configs(self.len()).map(|(index, config)| (index, config.clone())));
        self.tail.extend(entries);
    }

    /// Removes the entries after `len` and returns them.
    fn cut(&mut self, len: u64) -> Entries<P> {
        self.configs.split_off(&(len + 1));
        self.tail.split_off(len.saturating_sub(self.tail_start))
    }

    fn drop_tail(&mut self, decided: u64, effects: &mut Effects<P>) {
        emit_dropped(&self.cut(0), effects);
        self.tail_start = decided;
    }
}

fn emit_dropped<P: Peer>(dropped: &Entries<P>, effects: &mut Effects<P>) {
    let lines: Vec<Batch> = dropped.batches().cloned().collect();
    if !lines.is_empty() {
        effects.emit(LogEvent::Dropped(lines));
    }
}
