//! The way of decided entries to members that did not vote on them: such a member fetches and learns them. This changes
//! no acceptor's promise or accepted log, unless the member gives up its history for another.
//!
//! A log gives up decided entries in one way only. Its elected leader shows in a [`Beat`](LogMessage::Beat) that it is
//! sure of another history, and then sends the entries decided there. No status, answer or snapshot of any other peer
//! does that, except to a founder whose log nobody has used.

use std::time::Instant;

use bytes::Bytes;

use crate::log::catch_up::sources::Sources;
use crate::log::clock::Clock;
use crate::log::dedup::{MAX_APPLIED_SESSIONS, SessionRow};
use crate::log::effects::{AfterSync, Effects};
use crate::log::entries::Entries;
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_STATE_BYTES;
use crate::log::merge::switch::HistorySwitch;
use crate::log::message::{Beat, Lesson, LogMessage, Snapshot, SnapshotPiece, Standing};
use crate::log::output::{Alarm, LogEvent, Read};
use crate::log::peers::Peers;
use crate::log::replica::Replica;
use crate::{Applied, Regime};

/// The entries under way from other peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CatchUp<P> {
    fetching: Option<Fetching<P>>,
    switch: Option<HistorySwitch<P>>,
    partial: Option<PartialSnapshot<P>>,
    sources: Option<Sources<P>>,
}

/// The fetch under way; there is one at a time. If no answer comes in time, the log may ask another peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Fetching<P> {
    peer: P,
    until: Instant,
}

/// A snapshot that still lacks rows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PartialSnapshot<P> {
    peer: P,
    regime: Regime<P>,
    index: u64,
    rows: Vec<SessionRow>,
    floor: u64,
    state: Bytes,
}

/// This peer as a learner, while it handles an input.
pub(crate) struct Learner<'a, P> {
    pub(crate) catch_up: &'a mut CatchUp<P>,
    /// True if a store keeps all entries.
    pub(crate) has_store: bool,
    pub(crate) clock: Clock,
    pub(crate) peers: &'a mut Peers<P>,
    pub(crate) replica: &'a mut Replica<P>,
    pub(crate) effects: &'a mut Effects<P>,
}

impl<P: Peer> CatchUp<P> {
    pub(crate) fn new() -> Self {
        Self { fetching: None, switch: None, partial: None, sources: None }
    }

    pub(crate) fn seeks_source(&self, decided: u64, now: Instant) -> bool {
        self.sources.as_ref().is_some_and(|sources| sources.is_under_way(decided, now))
    }

    /// Ends a fetch from `peer`, because it has answered or is gone. The next fetch may go to another.
    pub(crate) fn end_fetch(&mut self, peer: P) {
        self.fetching.take_if(|fetching| fetching.peer == peer);
    }

    /// Ends the search for a way into another history, because another leader is elected.
    pub(crate) fn cancel_switch(&mut self) {
        self.switch = None;
    }

    /// Ends that search if it began in another history than `regime`, the present one.
    pub(crate) fn review(&mut self, regime: Option<Regime<P>>) {
        self.switch.take_if(|switch| switch.left() != regime);
    }
}

impl<P: Peer> Learner<'_, P> {
    /// Compares this log with that of a peer, and raises an alarm if they diverge. The shorter log fetches the rest.
    pub(crate) fn on_status(&mut self, from: P, theirs: Standing<P>, reply: bool) {
        let (regime, decided, hash) = (theirs.regime(), theirs.decided, theirs.hash);
        self.replica.see(theirs.seen);
        let is_reachable = self.peers.members().is_reachable(from);
        let is_news = is_reachable && self.peers.statuses().get(from).and_then(Standing::regime) != regime;
        if is_reachable {
            self.peers.note(from, theirs, self.effects);
        }
        let mine = self.replica.decided_history();
        let mut answers = reply && is_reachable;
        match regime {
            // Two peers that both know of no history have nothing to compare.
            None => answers |= self.replica.history().is_some(),
            Some(regime) if mine == Some(regime) => match self.replica.prefix().hash_at(decided) {
                Some(mine) if mine != hash => self.emit_diverged(from, decided),
                _ if self.replica.decided() < decided => self.fetch(from, regime),
                _ => answers |= self.replica.decided() > decided,
            },
            Some(regime) => {
                // A history without any entry known to be decided has nothing to fetch.
                let enters = decided > 0 && self.peers.may_enter(regime, self.replica);
                if enters {
                    self.fetch(from, regime);
                }
                // The peer may have missed an earlier status, sent before it had met this one.
                let differs = mine.is_some() && (is_news || !enters && self.peers.is_elected());
                answers = answers || differs && self.peers.answers(from, self.clock);
            }
        }
        if answers {
            self.peers.report(from, self.replica, self.effects);
        }
    }

    /// Fetches the entries that a leader knows to be decided and this log lacks. The leader cannot sync entries that it
    /// no longer has in memory, but a store may have them.
    pub(crate) fn on_beat(&mut self, from: P, beat: &Beat<P>) {
        let (Some(regime), mine) = (beat.regime, self.replica.decided_history()) else {
            return;
        };
        let is_synced = self.replica.acceptor().is_synced(beat.ballot);
        let is_elsewhere = mine.is_some() && mine != Some(regime);
        if is_elsewhere
            && is_synced
            && self.peers.leader() == Some(from)
            && self.peers.may_switch(regime, self.replica, self.clock.now)
            && self.replica.return_to_accepted(beat.decided, self.effects)
        {
            self.peers.report(from, self.replica, self.effects);
        } else if is_elsewhere && !is_synced {
            self.peers.report(from, self.replica, self.effects);
            if self.peers.leader() == Some(from) {
                self.pursue_switch();
            }
        } else if self.replica.decided() < beat.decided && (!is_synced || self.replica.len() < beat.decided) {
            self.fetch(from, regime);
        }
    }

    /// Asks a peer for decided entries of this history, unless another fetch is under way.
    pub(crate) fn fetch(&mut self, peer: P, regime: Regime<P>) {
        if let Some(fetch) = self.begin_fetch(peer, regime) {
            self.effects.send(peer, fetch);
        }
    }

    fn begin_fetch(&mut self, peer: P, regime: Regime<P>) -> Option<LogMessage<P>> {
        let waits = self.catch_up.fetching.as_ref().is_some_and(|fetching| self.clock.now < fetching.until);
        if waits || !self.peers.members().is_reachable(peer) {
            return None;
        }
        self.catch_up.fetching = Some(Fetching { peer, until: self.clock.now + self.clock.patience });
        let (from, hash) = match self.switch_to(regime, peer) {
            Some(switch) => switch.next(self.replica.prefix()),
            None => (self.replica.decided(), self.replica.prefix().hash()),
        };
        Some(LogMessage::Fetch { regime, from, hash })
    }

    /// Answers a fetch. Entries that are no longer in memory come from the store, if there is one.
    pub(crate) fn on_fetch(&mut self, from: P, regime: Regime<P>, after: u64, hash: RunningHash) {
        let (prefix, decided) = (self.replica.prefix(), self.replica.decided());
        if prefix.regime() != Some(regime) {
            return;
        }
        match prefix.hash_at(after.min(decided)) {
            Some(mine) if mine == hash && after <= decided => {
                prefix.batch(after).into_iter().for_each(|batch| self.send_batch(from, batch));
            }
            // The peer has another log, or a longer one. It gets a hash of this log, and searches for the common part.
            Some(mine) => {
                let (at, entries) = (after.min(decided), Entries::default());
                self.effects
                    .send(from, LogMessage::Learn(Lesson { regime, from: at, hash: Some(mine), entries, decided }));
            }
            None if self.has_store => {
                let most = self.peers.members().reachable().count().max(16);
                self.effects.read(Read { to: from, from: after, regime, decided }, most);
            }
            None => self.replica.snapshots().send(from, regime, self.effects),
        }
    }

    /// Sends the entries that the store has read.
    pub(crate) fn on_read(&mut self, read: Read<P>, mut entries: Entries<P>) {
        let Read { to, from, regime, decided } = read;
        if self.replica.decided_history() != Some(regime) {
            return;
        }
        // A store that began with a snapshot has no entries before it.
        if entries.is_empty() && from < self.replica.prefix().base() {
            return self.replica.snapshots().send(to, regime, self.effects);
        }
        // The store's entries after `decided` were only accepted at the time of the request. Voters may have decided
        // others since.
        entries.truncate(decided.saturating_sub(from));
        self.send_batch(to, Lesson { regime, from, hash: None, entries, decided });
    }

    fn send_batch(&mut self, to: P, mut batch: Lesson<P>) {
        self.peers.pacing.fit(to, &mut batch, self.clock.now);
        self.effects.send(to, LogMessage::Learn(batch));
    }

    /// Returns true if this log learns from `peer`: it leads, or this log asked it last.
    fn is_source(&self, peer: P) -> bool {
        let was_asked = self.catch_up.fetching.as_ref().is_some_and(|fetching| fetching.peer == peer);
        // A long snapshot comes in pieces, and this log may have asked another peer meanwhile.
        let continues = self.catch_up.partial.as_ref().is_some_and(|partial| partial.peer == peer);
        self.peers.leader() == Some(peer) || was_asked || continues
    }

    /// Takes decided entries from another peer. Returns `None` if they are of no use, and otherwise true if the
    /// accepted entries gave way to them: see [`Replica::learn`].
    pub(crate) fn on_learn(&mut self, from: P, batch: Lesson<P>) -> Option<bool> {
        let Lesson { regime, from: after, hash, ref entries, decided } = batch;
        if !self.is_source(from) {
            return None;
        }
        if !entries.is_sound(after) {
            return None;
        }
        // The leader's news and repeated answers come beside the batch that is under way. Asking again would double it.
        let continues = (after..after + entries.len()).contains(&self.replica.decided());
        if continues || entries.is_empty() || self.replica.decided_history() != Some(regime) {
            self.catch_up.end_fetch(from);
        }
        if self.switch_to(regime, from).is_some() {
            self.continue_switch(batch);
            return None;
        }
        let (before, is_same) = (self.replica.decided(), self.replica.decided_history() == Some(regime));
        if !is_same && !self.peers.may_enter(regime, self.replica) {
            return None;
        }
        if entries.is_empty()
            && decided <= before
            && let Some(sources) = &mut self.catch_up.sources
        {
            sources.rule_out(from);
        }
        if after > before {
            self.fetch(from, regime);
            return None;
        }
        let mine = self.replica.prefix().hash_at(after);
        if is_same && hash.is_some() && mine.is_some() && hash != mine {
            self.emit_diverged(from, after);
            return None;
        }
        if !is_same && !self.replica.leads_into(regime) && !self.continues(&batch) {
            return None;
        }
        let (mut entries, leader_ballot) = (batch.entries, self.peers.leader_ballot());
        let is_displaced = self.replica.learn(entries.split_off(before - after), leader_ballot, self.effects);
        if before < self.replica.decided()
            && self.replica.decided() < decided
            && let Some(fetch) = self.begin_fetch(from, regime)
        {
            // A long catch-up goes at the pace of the disk, or the whole history would wait for it in memory.
            self.effects.disk.after_writes(AfterSync::Send(from, Box::new(fetch)));
        }
        Some(is_displaced)
    }

    /// Returns true if the other history contains all that is decided here, as the hashes show.
    fn continues(&self, batch: &Lesson<P>) -> bool {
        let known = self.replica.decided() - batch.from;
        let start = batch.hash.or((batch.from == 0).then(RunningHash::default));
        let there = |hash: RunningHash| batch.entries.hash_after(hash, 0..known);
        known <= batch.entries.len() && start.map(there) == Some(self.replica.prefix().hash())
    }

    /// Raises an alarm: a peer of the same history has another entry at `index`, or before.
    fn emit_diverged(&mut self, peer: P, index: u64) {
        self.effects.emit(LogEvent::Alarm(Alarm::Diverged { peer, index }));
    }

    /// Returns the search for a way into `regime`, if `peer` shows it.
    fn switch_to(&self, regime: Regime<P>, peer: P) -> Option<&HistorySwitch<P>> {
        let switch = self.catch_up.switch.as_ref()?;
        (switch.left() == self.replica.decided_history() && (switch.regime(), switch.peer()) == (regime, peer))
            .then_some(switch)
    }

    /// Starts or continues the change to the history of [its guide](Peers::guide), if this log may give up its own.
    pub(crate) fn pursue_switch(&mut self) {
        let may_switch = |(_, regime): &(P, Regime<P>)| self.peers.may_switch(*regime, self.replica, self.clock.now);
        let Some((leader, regime)) = self.peers.guide(self.replica).filter(may_switch) else {
            return self.catch_up.cancel_switch();
        };
        if self.switch_to(regime, leader).is_none() {
            let theirs = self.peers.statuses().get(leader);
            let Some(theirs) = theirs.filter(|theirs| theirs.regime() == Some(regime)) else {
                return;
            };
            let prefix = self.replica.prefix();
            let shared = prefix.lineage().shared(&theirs.lineage);
            self.catch_up.switch = Some(HistorySwitch::new(regime, leader, shared, prefix));
            self.catch_up.fetching = None;
        }
        self.fetch(leader, regime);
    }

    fn continue_switch(&mut self, batch: Lesson<P>) {
        let Some(mut switch) = self.catch_up.switch.take() else {
            return;
        };
        let regime = batch.regime;
        let leads_on = switch.take(batch, self.replica.prefix());
        let (peer, is_ready) = (switch.peer(), switch.is_ready());
        if is_ready
            && self.peers.guide(self.replica) == Some((peer, regime))
            && self.peers.may_switch(regime, self.replica, self.clock.now)
        {
            self.replica.switch_history(switch.finish(), self.peers.leader_ballot(), self.effects);
            return self.peers.report(peer, self.replica, self.effects);
        }
        self.catch_up.switch = Some(switch);
        if leads_on && !is_ready {
            self.fetch(peer, regime);
        }
    }

    /// Takes a piece of a snapshot that is ahead of the decided entries here. The snapshot may also be of the history
    /// for which this peer gives up its own. Returns true if the log goes on from the snapshot now.
    pub(crate) fn on_snapshot(&mut self, from: P, piece: SnapshotPiece<P>) -> bool {
        let SnapshotPiece { regime, index, hash, lineage, config, config_index, floor, at, rows, of, state } = piece;
        let is_sound = of <= MAX_APPLIED_SESSIONS as u64
            && config.is_sound()
            && config_index <= index
            && index > 0
            && lineage.at(index).is_some()
            && state.len() <= MAX_STATE_BYTES;
        if !is_sound || !self.is_source(from) || !self.may_skip_to(from, regime, index) {
            return false;
        }
        if self.has_store && at == 0 && self.switch_to(regime, from).is_none() && self.asks_elsewhere(from, regime) {
            return false;
        }
        let known = self.catch_up.partial.take();
        let known = known.filter(|known| (known.peer, known.regime, known.index) == (from, regime, index));
        let begun = PartialSnapshot { peer: from, regime, index, rows: Vec::new(), floor, state };
        let mut partial = known.unwrap_or(begun);
        if at != partial.rows.len() as u64 {
            return false;
        }
        partial.rows.extend(rows);
        if (partial.rows.len() as u64) < of {
            self.catch_up.partial = Some(partial);
            return false;
        }
        let PartialSnapshot { rows, floor, state, .. } = partial;
        let applied = Applied::from_rows(floor, rows);
        let snapshot = Snapshot { index, hash, lineage, config, config_index, applied, state };
        let is_jump = self.switch_to(regime, from).is_none();
        if is_jump {
            self.replica.install(snapshot, self.peers.leader_ballot(), self.effects);
        } else if let Some(switch) = &mut self.catch_up.switch {
            switch.take_start(snapshot, self.replica.prefix());
        }
        self.catch_up.fetching = None;
        self.fetch(from, regime);
        is_jump
    }

    /// Asks another peer for the entries that `from` has only as a snapshot. Returns false if nobody has them.
    fn asks_elsewhere(&mut self, from: P, regime: Regime<P>) -> bool {
        let (after, now) = (self.replica.decided(), self.clock.now);
        self.catch_up.sources.take_if(|sources| sources.after != after);
        let sources = self.catch_up.sources.get_or_insert_with(|| Sources::new(after, now));
        sources.rule_out(from);
        if sources.is_exhausted(regime, self.peers, now) {
            return false;
        }
        let next = sources.next(regime, self.peers);
        self.catch_up.end_fetch(from);
        next.into_iter().for_each(|peer| self.fetch(peer, regime));
        true
    }

    /// Returns true if a snapshot of this history may replace the log here.
    fn may_skip_to(&self, from: P, regime: Regime<P>, index: u64) -> bool {
        match self.replica.decided_history() {
            None => self.peers.may_enter(regime, self.replica),
            // The accepted log may be of a takeover of this history. Only the heartbeat of a newer leader lets this
            // peer drop it.
            Some(mine) if mine == regime => {
                let is_newer = self.peers.leader_ballot() > self.replica.acceptor().accepted();
                index > self.replica.decided() && (self.replica.accepted_history() == Some(mine) || is_newer)
            }
            Some(_) if self.switch_to(regime, from).is_some() => {
                self.peers.may_switch(regime, self.replica, self.clock.now)
            }
            Some(_) => self.replica.leads_into(regime) && index > self.replica.decided(),
        }
    }
}
