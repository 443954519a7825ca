//! The state of an acceptor: its promise, and the log that it accepted.

use std::collections::BTreeMap;

use super::durable::{Durable, Op};
use super::effects::{Effects, Review};
use super::entries::Entries;
use super::entry::{Config, Peer, RunningHash};
use super::message::{LogMessage, Snapshot, SyncPiece};
use super::output::LogEvent;
use super::piece::Piece;
use crate::{Ballot, Batch, Regime};

/// The acceptor of whole-log Paxos.
///
/// Its log is the chain up to `fork`, followed by `tail`. Usually `fork` is the end of the decided entries (*aligned*).
/// An acceptor may learn decided entries that it never accepted. Its log then stays at `fork` while the chain grows,
/// until a leader syncs it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Acceptor<P> {
    promised: Option<Ballot<P>>,
    accepted: Option<Ballot<P>>,
    /// The greatest ballot under which this peer may have acknowledged entries of a history that it left.
    left: Option<Ballot<P>>,
    /// The greatest ballot that this peer has seen.
    seen: Option<Ballot<P>>,
    fork: u64,
    aligned: bool,
    tail: Entries<P>,
    /// The configurations in `tail`, by place.
    configs: BTreeMap<u64, Config<P>>,
    /// An incomplete sync from a leader.
    staged: Option<Staged<P>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Staged<P> {
    ballot: Ballot<P>,
    start: u64,
    entries: Entries<P>,
}

impl<P: Peer> Acceptor<P> {
    /// Returns an acceptor that begins with the state on disk.
    pub(super) fn new(durable: &Durable<P>) -> Self {
        let mut acceptor = Self {
            promised: durable.promised,
            accepted: durable.accepted,
            left: durable.left,
            seen: durable.promised,
            fork: durable.base,
            aligned: true,
            tail: Entries::default(),
            configs: BTreeMap::new(),
            staged: None,
        };
        acceptor.extend(durable.entries.clone());
        acceptor
    }

    /// Puts the log `aside` after `fork`, as it was before a restart.
    pub(super) fn restore_aside(&mut self, fork: u64, aside: Entries<P>) {
        (self.aligned, self.fork) = (false, fork);
        self.extend(aside);
    }

    pub(super) fn promised(&self) -> Option<Ballot<P>> {
        self.promised
    }

    pub(super) fn accepted(&self) -> Option<Ballot<P>> {
        self.accepted
    }

    pub(super) fn left(&self) -> Option<Ballot<P>> {
        self.left
    }

    pub(super) fn seen(&self) -> Option<Ballot<P>> {
        self.seen
    }

    pub(super) fn fork(&self) -> u64 {
        self.fork
    }

    pub(super) fn is_aligned(&self) -> bool {
        self.aligned
    }

    pub(super) fn tail(&self) -> &Entries<P> {
        &self.tail
    }

    /// Returns the configurations in the tail, by place.
    pub(super) fn configs(&self) -> &BTreeMap<u64, Config<P>> {
        &self.configs
    }

    pub(super) fn len(&self) -> u64 {
        self.fork + self.tail.len()
    }

    /// Returns true if this acceptor has the log of the leader of `ballot`, and promised no greater ballot since.
    pub(super) fn is_synced(&self, ballot: Ballot<P>) -> bool {
        self.promised == Some(ballot) && self.accepted == Some(ballot)
    }

    /// Returns the regime that the tail begins, if it begins one.
    pub(super) fn begins(&self) -> Option<Regime<P>> {
        let taken_over = self.configs.values().rev().find_map(|config| config.fork).map(|fork| fork.regime);
        let founded = || self.tail.get(0).filter(|_| self.fork == 0)?.begins(1);
        taken_over.or_else(founded)
    }

    /// Notes a ballot that a peer has seen. The next leader's ballot has to be above it.
    pub(super) fn see(&mut self, ballot: Option<Ballot<P>>) {
        self.seen = self.seen.max(ballot);
    }

    /// Returns the refusal for a leader of a lesser ballot.
    pub(super) fn refusal(&self) -> Option<LogMessage<P>> {
        self.promised.max(self.seen).map(|promised| LogMessage::Nack { promised })
    }

    /// Promises to accept nothing under a lower ballot.
    pub(super) fn promise(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        (self.promised, self.staged) = (Some(ballot), None);
        self.see(Some(ballot));
        effects.disk.write(Op::Promised(ballot));
    }

    /// Takes a piece of a leader's log. Returns all entries after `start` once the last piece is here.
    pub(super) fn stage(&mut self, piece: SyncPiece<P>) -> Option<Entries<P>> {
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
    pub(super) fn align(&mut self, decided: u64, effects: &mut Effects<P>) {
        if !self.aligned {
            self.drop_tail(decided, effects);
            self.aligned = true;
            effects.disk.write(Op::DropAside);
        }
    }

    /// Accepts the log of the leader of `ballot`: the same up to `start`, and then `entries`.
    pub(super) fn accept(&mut self, ballot: Ballot<P>, start: u64, entries: Entries<P>, effects: &mut Effects<P>) {
        if start < self.len() {
            emit_dropped(&self.cut(start), effects);
            effects.disk.write(Op::Truncate(start));
        }
        if self.accepted.is_none() {
            effects.review(Review::Histories);
        }
        self.promise(ballot, effects);
        self.accepted = Some(ballot);
        effects.disk.write(Op::Accepted(Some(ballot)));
        self.append(entries, effects);
    }

    /// Appends entries to the accepted log.
    pub(super) fn append(&mut self, entries: Entries<P>, effects: &mut Effects<P>) {
        debug_assert!(self.aligned);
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
    pub(super) fn fork_tail(&mut self, entries: Entries<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        if !self.tail.is_empty() {
            self.cut(self.fork);
            effects.disk.write(Op::Truncate(self.fork));
        }
        self.append(entries, effects);
        self.note_left(ballot, effects);
    }

    /// Records that this peer may have acknowledged entries of another history up to `ballot`.
    pub(super) fn note_left(&mut self, ballot: Ballot<P>, effects: &mut Effects<P>) {
        self.left = Some(ballot);
        effects.disk.write(Op::Left(ballot));
    }

    /// Removes the first entries of the tail, up to the place `to`, and returns them. They are now decided. A longer
    /// tail takes several calls.
    pub(super) fn pop(&mut self, to: u64) -> Option<Piece<P>> {
        let piece = self.tail.pop_front(to.saturating_sub(self.fork))?;
        self.fork += piece.count();
        if piece.config().is_some() {
            self.configs.remove(&self.fork);
        }
        Some(piece)
    }

    /// Keeps the accepted log aside from `fork` on, because other voters decided an entry that it lacks there.
    pub(super) fn set_aside(&mut self, fork: u64, effects: &mut Effects<P>) {
        (self.aligned, self.staged) = (false, None);
        effects.disk.write(Op::SetAside(fork));
    }

    /// Takes the accepted log back that was set aside, in place of the entries decided after its fork.
    pub(super) fn bring_back(&mut self, effects: &mut Effects<P>) {
        self.aligned = true;
        let entries = self.tail.clone();
        for op in [Op::DropAside, Op::Truncate(self.fork), Op::Append { after: self.fork, entries }] {
            effects.disk.write(op);
        }
    }

    /// Drops the accepted entries, since they belong to a history that this log leaves after `decided` places. `shown`
    /// is the ballot of the elected leader.
    ///
    /// Records a ballot in `left`: until this peer accepts again, its promise counts only where another peer accepted
    /// under a greater one.
    pub(super) fn leave_history(&mut self, decided: u64, shown: Option<Ballot<P>>, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        (self.aligned, self.accepted, self.staged) = (false, None, None);
        for op in [Op::DropAside, Op::Truncate(decided), Op::SetAside(decided), Op::Accepted(None)] {
            effects.disk.write(op);
        }
        if let Some(ballot) = shown.max(self.promised) {
            if self.promised < Some(ballot) {
                self.promise(ballot, effects);
            }
            self.note_left(ballot, effects);
        }
    }

    /// Returns true if the accepted log has all entries of a snapshot. `hash` is the running hash where the tail begins.
    pub(super) fn leads_to(&self, snapshot: &Snapshot<P>, hash: RunningHash) -> bool {
        self.aligned
            && (self.fork..=self.len()).contains(&snapshot.index)
            && self.tail.hash_after(hash, 0..snapshot.index - self.fork) == snapshot.hash
    }

    /// Goes on after a snapshot to which the accepted log does not [lead](Self::leads_to). That log is set aside and
    /// keeps its ballot, as when other entries are learnt.
    pub(super) fn jump(&mut self, snapshot: &Snapshot<P>, effects: &mut Effects<P>) {
        self.staged = None;
        if self.aligned {
            self.set_aside(self.fork, effects);
        }
        effects.disk.write(Op::Restart(Box::new(snapshot.clone())));
    }

    /// Drops all accepted entries that are not decided, so that the accepted log ends at `decided`.
    pub(super) fn accept_nothing(&mut self, decided: u64, effects: &mut Effects<P>) {
        self.drop_tail(decided, effects);
        (self.aligned, self.accepted) = (true, None);
        effects.disk.write(Op::DropAside);
        effects.disk.write(Op::Accepted(None));
    }

    fn extend(&mut self, entries: Entries<P>) {
        self.configs.extend(entries.configs(self.len()).map(|(place, config)| (place, config.clone())));
        self.tail.extend(entries);
    }

    /// Removes the entries after `len` and returns them.
    fn cut(&mut self, len: u64) -> Entries<P> {
        self.configs.split_off(&(len + 1));
        self.tail.split_off(len.saturating_sub(self.fork))
    }

    fn drop_tail(&mut self, decided: u64, effects: &mut Effects<P>) {
        emit_dropped(&self.cut(0), effects);
        self.fork = decided;
    }
}

fn emit_dropped<P: Peer>(dropped: &Entries<P>, effects: &mut Effects<P>) {
    let lines: Vec<Batch> = dropped.batches().cloned().collect();
    if !lines.is_empty() {
        effects.emit(LogEvent::Dropped(lines));
    }
}
