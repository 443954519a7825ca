//! Fetches decided entries. This changes neither the promise nor the accepted log, unless the peer switches histories.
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
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_STATE_BYTES;
use crate::log::merge::policy;
use crate::log::merge::switch::{HistorySwitch, Progress, Request};
use crate::log::message::{Beat, Lesson, LogMessage, Snapshot, SnapshotPiece, Standing, dropped};
use crate::log::output::{Alarm, LogEvent};
use crate::log::peers::{HistorySource, Peers};
use crate::log::replica::Replica;
use crate::{Applied, Regime};

/// The entries under way from other peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CatchUp<P> {
    fetching: Option<Fetching<P>>,
    switch: Option<HistorySwitch<P>>,
    partial: Option<PartialSnapshot<P>>,
    sources: Option<Sources<P>>,
    /// The leader whose last beat showed that it has a quorum, and that this log has all that it had sent.
    in_step_with: Option<P>,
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

/// What became of a batch of decided entries.
#[must_use]
pub(crate) enum LearnOutcome {
    /// It was of no use, or went to a history switch.
    NotAppended,
    /// The prefix took the entries that continue it, if there were any.
    Appended,
    /// The same, and they displaced the accepted log: see [`Replica::learn`].
    Displaced,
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
        Self { fetching: None, switch: None, partial: None, sources: None, in_step_with: None }
    }

    pub(crate) fn seeks_source(&self, decided: u64, now: Instant) -> bool {
        self.sources.as_ref().is_some_and(|sources| sources.is_under_way(decided, now))
    }

    /// Ends a fetch from `peer`, because it has answered or is gone. The next fetch may go to another.
    pub(crate) fn end_fetch(&mut self, peer: P) {
        self.fetching.take_if(|fetching| fetching.peer == peer);
    }

    /// Ends a history switch, because another leader is elected.
    pub(crate) fn cancel_switch(&mut self) {
        self.switch = None;
    }

    /// Ends a history switch if it began in another history than `regime`, the present one.
    pub(crate) fn review(&mut self, regime: Option<Regime<P>>) {
        self.switch.take_if(|switch| switch.origin() != regime);
    }
}

impl<P: Peer> Learner<'_, P> {
    /// Compares this log with that of a peer, and raises an alarm if they diverge. The shorter log fetches the rest.
    pub(crate) fn on_status(&mut self, from: P, theirs: Standing<P>, reply: bool) {
        let regime = theirs.regime();
        let decided = theirs.decided;
        let hash = theirs.hash;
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
                // The rest is on its way. A fetch would bring it twice, or bring a snapshot that skips it.
                _ if self.replica.decided() < decided && self.is_fed_by_other(from) => {}
                _ if self.replica.decided() < decided => self.fetch(from, regime),
                _ => answers |= self.replica.decided() > decided,
            },
            Some(regime) => {
                // A history without any entry known to be decided has nothing to fetch.
                let enters = decided > 0 && policy::may_enter(self.peers, regime, self.replica);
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
        let is_in_step = beat.regime == self.replica.decided_history() && beat.decided <= self.replica.decided();
        self.catch_up.in_step_with = (is_in_step && beat.sure).then_some(from);
        let Some(regime) = beat.regime else {
            return;
        };
        let mine = self.replica.decided_history();
        let is_synced = self.replica.acceptor().is_synced(beat.ballot);
        let is_elsewhere = mine.is_some() && mine != Some(regime);
        if is_elsewhere
            && is_synced
            && self.peers.leader() == Some(from)
            && policy::may_switch(self.peers, regime, self.replica, self.clock.now)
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
        let Request { from, hash } = match self.switch_to(regime, peer) {
            Some(switch) => switch.request(self.replica.prefix()),
            None => Request { from: self.replica.decided(), hash: self.replica.prefix().hash() },
        };
        Some(LogMessage::Fetch { regime, from, hash })
    }

    /// Returns true if a leader other than `peer` sends this log each new entry.
    fn is_fed_by_other(&self, peer: P) -> bool {
        let leader = self.catch_up.in_step_with.filter(|leader| self.peers.leader() == Some(*leader));
        leader.is_some_and(|leader| leader != peer && self.peers.members().is_reachable(leader))
    }

    /// Returns true if this log learns from `peer`: it leads, or this log asked it last.
    fn is_source(&self, peer: P) -> bool {
        let was_asked = self.catch_up.fetching.as_ref().is_some_and(|fetching| fetching.peer == peer);
        // A long snapshot comes in pieces, and this log may have asked another peer meanwhile.
        let continues = self.catch_up.partial.as_ref().is_some_and(|partial| partial.peer == peer);
        self.peers.leader() == Some(peer) || was_asked || continues
    }

    /// Takes decided entries from another peer.
    pub(crate) fn on_learn(&mut self, from: P, batch: Lesson<P>) -> LearnOutcome {
        let Lesson { regime, from: after, hash, ref entries, decided } = batch;
        if !self.is_source(from) || !entries.is_sound(after) {
            dropped("Learn", from, "it is unrequested, or malformed");
            return LearnOutcome::NotAppended;
        }
        // The leader's news and repeated answers come beside the batch that is under way. Asking again would double it.
        let continues = (after..after + entries.len()).contains(&self.replica.decided());
        if continues || entries.is_empty() || self.replica.decided_history() != Some(regime) {
            self.catch_up.end_fetch(from);
        }
        if self.switch_to(regime, from).is_some() {
            self.continue_switch(&batch);
            return LearnOutcome::NotAppended;
        }
        let before = self.replica.decided();
        let is_same = self.replica.decided_history() == Some(regime);
        if !is_same && !policy::may_enter(self.peers, regime, self.replica) {
            dropped("Learn", from, "this peer may not enter that history");
            return LearnOutcome::NotAppended;
        }
        if entries.is_empty()
            && decided <= before
            && let Some(sources) = &mut self.catch_up.sources
        {
            sources.rule_out(from);
        }
        if after > before {
            self.fetch(from, regime);
            return LearnOutcome::NotAppended;
        }
        let mine = self.replica.prefix().hash_at(after);
        // Different hashes within one history mean that invariant 1 is broken. Learning more would spread the damage.
        if is_same && hash.is_some() && mine.is_some() && hash != mine {
            self.emit_diverged(from, after);
            return LearnOutcome::NotAppended;
        }
        // Invariant 1: a log enters another history only if its prefix belongs to that one too.
        if !is_same && !self.replica.leads_into(regime) && !self.continues(&batch) {
            dropped("Learn", from, "that history lacks entries decided here");
            return LearnOutcome::NotAppended;
        }
        let mut entries = batch.entries;
        let leader_ballot = self.peers.leader_ballot();
        let is_displaced = self.replica.learn(entries.split_off(before - after), leader_ballot, self.effects);
        if before < self.replica.decided()
            && self.replica.decided() < decided
            && let Some(fetch) = self.begin_fetch(from, regime)
        {
            // A long catch-up goes at the pace of the disk, or the whole history would wait for it in memory.
            self.effects.disk.after_writes(AfterSync::Send(from, Box::new(fetch)));
        }
        if is_displaced { LearnOutcome::Displaced } else { LearnOutcome::Appended }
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

    /// Returns the switch to `regime`, if `peer` is its source.
    fn switch_to(&self, regime: Regime<P>, peer: P) -> Option<&HistorySwitch<P>> {
        let switch = self.catch_up.switch.as_ref()?;
        let is_current = switch.origin() == self.replica.decided_history();
        (is_current && switch.target() == HistorySource { history: regime, peer }).then_some(switch)
    }

    /// Starts or continues the switch that the [policy](policy::switch_target) allows, and cancels any if it allows
    /// none.
    pub(crate) fn pursue_switch(&mut self) {
        let Some(target) = policy::switch_target(self.peers, self.replica, self.clock.now) else {
            return self.catch_up.cancel_switch();
        };
        if self.switch_to(target.history, target.peer).is_none() {
            // The search starts from the other log's lineage, which only a status brings.
            let theirs = self.peers.statuses().get(target.peer);
            let Some(theirs) = theirs.filter(|theirs| theirs.regime() == Some(target.history)) else {
                return;
            };
            let prefix = self.replica.prefix();
            let shared = prefix.lineage().shared(&theirs.lineage);
            self.catch_up.switch = Some(HistorySwitch::new(target, shared, prefix));
            self.catch_up.fetching = None;
        }
        self.fetch(target.peer, target.history);
    }

    /// Passes a batch from its target to the switch, and completes the switch if it is ready.
    fn continue_switch(&mut self, batch: &Lesson<P>) {
        let Some(switch) = &mut self.catch_up.switch else {
            return;
        };
        let target = switch.target();
        let progress = switch.on_batch(batch, self.replica.prefix());
        // The policy must hold at the moment of the rollback, and the view may have changed since the switch began.
        let is_allowed = policy::switch_target(self.peers, self.replica, self.clock.now) == Some(target);
        if is_allowed && let Some(replacement) = switch.replacement() {
            self.catch_up.switch = None;
            self.replica.switch_history(replacement, self.peers.leader_ballot(), self.effects);
            self.peers.report(target.peer, self.replica, self.effects);
        } else if progress == Progress::Advanced && !switch.is_ready() {
            self.fetch(target.peer, target.history);
        }
    }

    /// Takes a piece of a snapshot that is ahead of the decided entries here. The snapshot may also be of the history
    /// for which this peer gives up its own. Returns true if the snapshot was installed.
    pub(crate) fn on_snapshot(&mut self, from: P, piece: SnapshotPiece<P>) -> bool {
        let SnapshotPiece { regime, index, hash, lineage, config, config_index, floor, at, rows, of, state } = piece;
        let is_sound = of <= MAX_APPLIED_SESSIONS as u64
            && config.is_sound()
            && config_index <= index
            && index > 0
            && lineage.at(index).is_some()
            && state.len() <= MAX_STATE_BYTES;
        if !is_sound || !self.is_source(from) || !self.may_skip_to(from, regime, index) {
            dropped("Snapshot", from, "it is unrequested, outdated or malformed");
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
            dropped("Snapshot", from, "an earlier piece is missing");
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
        let installs = self.switch_to(regime, from).is_none();
        if installs {
            self.replica.install(snapshot, self.peers.leader_ballot(), self.effects);
        } else if let Some(switch) = &mut self.catch_up.switch {
            switch.on_snapshot(snapshot, self.replica.prefix());
        }
        self.catch_up.fetching = None;
        self.fetch(from, regime);
        installs
    }

    /// Asks another peer for the entries that `from` has only as a snapshot. Returns false if nobody has them.
    fn asks_elsewhere(&mut self, from: P, regime: Regime<P>) -> bool {
        let after = self.replica.decided();
        let now = self.clock.now;
        self.catch_up.sources.take_if(|sources| sources.after != after);
        let sources = self.catch_up.sources.get_or_insert_with(|| Sources::new(after, now));
        sources.rule_out(from);
        if sources.is_exhausted(regime, self.peers, now) {
            return false;
        }
        let next = sources.next(regime, self.peers);
        self.catch_up.end_fetch(from);
        if let Some(peer) = next {
            self.fetch(peer, regime);
        }
        true
    }

    /// Returns true if a snapshot of this history may replace the log here.
    fn may_skip_to(&self, from: P, regime: Regime<P>, index: u64) -> bool {
        match self.replica.decided_history() {
            None => policy::may_enter(self.peers, regime, self.replica),
            // The accepted log may be of a takeover of this history. Only the heartbeat of a newer leader lets this
            // peer drop it.
            Some(mine) if mine == regime => {
                let is_newer = self.peers.leader_ballot() > self.replica.acceptor().accepted();
                index > self.replica.decided() && (self.replica.accepted_history() == Some(mine) || is_newer)
            }
            Some(_) if self.switch_to(regime, from).is_some() => {
                policy::may_switch(self.peers, regime, self.replica, self.clock.now)
            }
            Some(_) => self.replica.leads_into(regime) && index > self.replica.decided(),
        }
    }
}
