//! The way of decided entries to members that did not vote on them: such a member fetches and learns them. This changes
//! no acceptor's promise or accepted log, unless the member gives up its history for another.
//!
//! A log gives up decided entries in one way only. Its elected leader shows in a [`Beat`](LogMessage::Beat) that it is
//! sure of another history, and then sends the entries decided there. No status, answer or snapshot of any other peer
//! does that, except to a founder whose log nobody has used.

use std::time::Instant;

use bytes::Bytes;

use super::clock::Clock;
use super::effects::{AfterSync, Effects};
use super::entries::Entries;
use super::entry::{Peer, RunningHash};
use super::giving_way::GivingWay;
use super::limits::MAX_STATE_BYTES;
use super::message::{Beat, Lesson, LogMessage, Snapshot, SnapshotPiece, Standing};
use super::output::{Alarm, LogEvent, Read};
use super::peers::Peers;
use super::replica::Replica;
use super::sources::Sources;
use crate::log::apply::{MAX_APPLIED_SESSIONS, SessionRow};
use crate::{Applied, Regime};

/// The entries under way from other peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct CatchUp<P> {
    fetching: Option<Fetching<P>>,
    giving_way: Option<GivingWay<P>>,
    gathering: Option<Gathering<P>>,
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
struct Gathering<P> {
    peer: P,
    regime: Regime<P>,
    index: u64,
    rows: Vec<SessionRow>,
    floor: u64,
    state: Bytes,
}

/// This peer as a learner, while it handles an input.
pub(super) struct Learner<'a, P> {
    pub(super) catch_up: &'a mut CatchUp<P>,
    /// True if a store keeps all entries.
    pub(super) has_store: bool,
    pub(super) clock: Clock,
    pub(super) peers: &'a mut Peers<P>,
    pub(super) replica: &'a mut Replica<P>,
    pub(super) effects: &'a mut Effects<P>,
}

impl<P: Peer> CatchUp<P> {
    pub(super) fn new() -> Self {
        Self { fetching: None, giving_way: None, gathering: None, sources: None }
    }

    pub(super) fn seeks_source(&self, decided: u64, now: Instant) -> bool {
        self.sources.as_ref().is_some_and(|sources| sources.is_under_way(decided, now))
    }

    /// Ends a fetch from `peer`, because it has answered or is gone. The next fetch may go to another.
    pub(super) fn end_fetch(&mut self, peer: P) {
        self.fetching.take_if(|fetching| fetching.peer == peer);
    }

    /// Ends the search for a way into another history, because another leader is elected.
    pub(super) fn stop_giving_way(&mut self) {
        self.giving_way = None;
    }

    /// Ends that search if it began in another history than `regime`, the present one.
    pub(super) fn review(&mut self, regime: Option<Regime<P>>) {
        self.giving_way.take_if(|way| way.left() != regime);
    }
}

impl<P: Peer> Learner<'_, P> {
    /// Compares this log with that of a peer, and raises an alarm if they diverge. The shorter log fetches the rest.
    pub(super) fn on_status(&mut self, from: P, theirs: Standing<P>, reply: bool) {
        let (regime, decided, hash) = (theirs.regime(), theirs.decided, theirs.hash);
        self.replica.see(theirs.seen);
        let is_reachable = self.peers.members().is_reachable(from);
        let is_news = is_reachable && self.peers.standings().get(from).and_then(Standing::regime) != regime;
        if is_reachable {
            self.peers.note(from, theirs, self.effects);
        }
        let mine = self.replica.regime();
        let mut answers = reply && is_reachable;
        match regime {
            // Two peers that both know of no history have nothing to compare.
            None => answers |= self.replica.history().is_some(),
            Some(regime) if mine == Some(regime) => match self.replica.chain().hash_at(decided) {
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
    pub(super) fn on_beat(&mut self, from: P, beat: &Beat<P>) {
        let (Some(regime), mine) = (beat.regime, self.replica.regime()) else {
            return;
        };
        let is_synced = self.replica.acceptor().is_synced(beat.ballot);
        let is_elsewhere = mine.is_some() && mine != Some(regime);
        if is_elsewhere
            && is_synced
            && self.peers.leader() == Some(from)
            && self.peers.may_give_way(regime, self.replica, self.clock.now)
            && self.replica.return_to_accepted(beat.decided, self.effects)
        {
            self.peers.report(from, self.replica, self.effects);
        } else if is_elsewhere && !is_synced {
            self.peers.report(from, self.replica, self.effects);
            if self.peers.leader() == Some(from) {
                self.pursue_giving_way();
            }
        } else if self.replica.decided() < beat.decided && (!is_synced || self.replica.len() < beat.decided) {
            self.fetch(from, regime);
        }
    }

    /// Asks a peer for decided entries of this history, unless another fetch is under way.
    pub(super) fn fetch(&mut self, peer: P, regime: Regime<P>) {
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
        let (from, hash) = match self.way_to(regime, peer) {
            Some(way) => way.next(self.replica.chain()),
            None => (self.replica.decided(), self.replica.chain().hash()),
        };
        Some(LogMessage::Fetch { regime, from, hash })
    }

    /// Answers a fetch. Entries that are no longer in memory come from the store, if there is one.
    pub(super) fn on_fetch(&mut self, from: P, regime: Regime<P>, after: u64, hash: RunningHash) {
        let (chain, decided) = (self.replica.chain(), self.replica.decided());
        if chain.regime() != Some(regime) {
            return;
        }
        match chain.hash_at(after.min(decided)) {
            Some(mine) if mine == hash && after <= decided => {
                chain.lesson(after).into_iter().for_each(|lesson| self.teach(from, lesson));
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
    pub(super) fn on_read(&mut self, read: Read<P>, mut entries: Entries<P>) {
        let Read { to, from, regime, decided } = read;
        if self.replica.regime() != Some(regime) {
            return;
        }
        // A store that began with a snapshot has no entries before it.
        if entries.is_empty() && from < self.replica.chain().base() {
            return self.replica.snapshots().send(to, regime, self.effects);
        }
        // The store's entries after `decided` were only accepted at the time of the request. Voters may have decided
        // others since.
        entries.truncate(decided.saturating_sub(from));
        self.teach(to, Lesson { regime, from, hash: None, entries, decided });
    }

    fn teach(&mut self, to: P, mut lesson: Lesson<P>) {
        self.peers.pacing.fit(to, &mut lesson, self.clock.now);
        self.effects.send(to, LogMessage::Learn(lesson));
    }

    /// Returns true if this log learns from `peer`: it leads, or this log asked it last.
    fn is_taught_by(&self, peer: P) -> bool {
        let was_asked = self.catch_up.fetching.as_ref().is_some_and(|fetching| fetching.peer == peer);
        // A long snapshot comes in pieces, and this log may have asked another peer meanwhile.
        let goes_on = self.catch_up.gathering.as_ref().is_some_and(|gathering| gathering.peer == peer);
        self.peers.leader() == Some(peer) || was_asked || goes_on
    }

    /// Takes decided entries from another peer. Returns `None` if they are of no use, and otherwise true if the
    /// accepted entries gave way to them: see [`Replica::learn`].
    pub(super) fn on_learn(&mut self, from: P, lesson: Lesson<P>) -> Option<bool> {
        let Lesson { regime, from: after, hash, ref entries, decided } = lesson;
        if !self.is_taught_by(from) {
            return None;
        }
        if !entries.is_sound(after) {
            return None;
        }
        // The leader's news and repeated answers come beside the lesson that is under way. Asking again would double it.
        let goes_on = (after..after + entries.len()).contains(&self.replica.decided());
        if goes_on || entries.is_empty() || self.replica.regime() != Some(regime) {
            self.catch_up.end_fetch(from);
        }
        if self.way_to(regime, from).is_some() {
            self.go_on_giving_way(lesson);
            return None;
        }
        let (before, is_same) = (self.replica.decided(), self.replica.regime() == Some(regime));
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
        let mine = self.replica.chain().hash_at(after);
        if is_same && hash.is_some() && mine.is_some() && hash != mine {
            self.emit_diverged(from, after);
            return None;
        }
        if !is_same && !self.replica.leads_into(regime) && !self.goes_on(&lesson) {
            return None;
        }
        let (mut entries, shown) = (lesson.entries, self.peers.shown_ballot());
        let gave_way = self.replica.learn(entries.split_off(before - after), shown, self.effects);
        if before < self.replica.decided()
            && self.replica.decided() < decided
            && let Some(fetch) = self.begin_fetch(from, regime)
        {
            // A long catch-up goes at the pace of the disk, or the whole history would wait for it in memory.
            self.effects.disk.after_writes(AfterSync::Send(from, Box::new(fetch)));
        }
        Some(gave_way)
    }

    /// Returns true if the other history contains all that is decided here, as the hashes show.
    fn goes_on(&self, lesson: &Lesson<P>) -> bool {
        let known = self.replica.decided() - lesson.from;
        let start = lesson.hash.or((lesson.from == 0).then(RunningHash::default));
        let there = |hash: RunningHash| lesson.entries.hash_after(hash, 0..known);
        known <= lesson.entries.len() && start.map(there) == Some(self.replica.chain().hash())
    }

    /// Raises an alarm: a peer of the same history has another entry at `index`, or before.
    fn emit_diverged(&mut self, peer: P, index: u64) {
        self.effects.emit(LogEvent::Alarm(Alarm::Diverged { peer, index }));
    }

    /// Returns the search for a way into `regime`, if `peer` shows it.
    fn way_to(&self, regime: Regime<P>, peer: P) -> Option<&GivingWay<P>> {
        let way = self.catch_up.giving_way.as_ref()?;
        (way.left() == self.replica.regime() && (way.regime(), way.peer()) == (regime, peer)).then_some(way)
    }

    /// Starts or continues the change to the history of [its guide](Peers::guide), if this log may give up its own.
    pub(super) fn pursue_giving_way(&mut self) {
        let may_give_way =
            |(_, regime): &(P, Regime<P>)| self.peers.may_give_way(*regime, self.replica, self.clock.now);
        let Some((leader, regime)) = self.peers.guide(self.replica).filter(may_give_way) else {
            return self.catch_up.stop_giving_way();
        };
        if self.way_to(regime, leader).is_none() {
            let theirs = self.peers.standings().get(leader);
            let Some(theirs) = theirs.filter(|theirs| theirs.regime() == Some(regime)) else {
                return;
            };
            let chain = self.replica.chain();
            let shared = chain.lineage().shared(&theirs.lineage);
            self.catch_up.giving_way = Some(GivingWay::new(regime, leader, shared, chain));
            self.catch_up.fetching = None;
        }
        self.fetch(leader, regime);
    }

    fn go_on_giving_way(&mut self, lesson: Lesson<P>) {
        let Some(mut way) = self.catch_up.giving_way.take() else {
            return;
        };
        let regime = lesson.regime;
        let leads_on = way.take(lesson, self.replica.chain());
        let (peer, is_ready) = (way.peer(), way.is_ready());
        if is_ready
            && self.peers.guide(self.replica) == Some((peer, regime))
            && self.peers.may_give_way(regime, self.replica, self.clock.now)
        {
            self.replica.give_way(way.finish(), self.peers.shown_ballot(), self.effects);
            return self.peers.report(peer, self.replica, self.effects);
        }
        self.catch_up.giving_way = Some(way);
        if leads_on && !is_ready {
            self.fetch(peer, regime);
        }
    }

    /// Takes a piece of a snapshot that is ahead of the decided entries here. The snapshot may also be of the history
    /// for which this peer gives up its own. Returns true if the log goes on from the snapshot now.
    pub(super) fn on_snapshot(&mut self, from: P, piece: SnapshotPiece<P>) -> bool {
        let SnapshotPiece { regime, index, hash, lineage, config, config_index, floor, at, rows, of, state } = piece;
        let is_sound = of <= MAX_APPLIED_SESSIONS as u64
            && config.is_sound()
            && config_index <= index
            && index > 0
            && lineage.at(index).is_some()
            && state.len() <= MAX_STATE_BYTES;
        if !is_sound || !self.is_taught_by(from) || !self.may_skip_to(from, regime, index) {
            return false;
        }
        if self.has_store && at == 0 && self.way_to(regime, from).is_none() && self.asks_elsewhere(from, regime) {
            return false;
        }
        let known = self.catch_up.gathering.take();
        let known = known.filter(|known| (known.peer, known.regime, known.index) == (from, regime, index));
        let begun = Gathering { peer: from, regime, index, rows: Vec::new(), floor, state };
        let mut gathering = known.unwrap_or(begun);
        if at != gathering.rows.len() as u64 {
            return false;
        }
        gathering.rows.extend(rows);
        if (gathering.rows.len() as u64) < of {
            self.catch_up.gathering = Some(gathering);
            return false;
        }
        let Gathering { rows, floor, state, .. } = gathering;
        let applied = Applied::from_rows(floor, rows);
        let snapshot = Snapshot { index, hash, lineage, config, config_index, applied, state };
        let is_jump = self.way_to(regime, from).is_none();
        if is_jump {
            self.replica.install(snapshot, self.peers.shown_ballot(), self.effects);
        } else if let Some(way) = &mut self.catch_up.giving_way {
            way.take_start(snapshot, self.replica.chain());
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
        match self.replica.regime() {
            None => self.peers.may_enter(regime, self.replica),
            // The accepted log may be of a takeover of this history. Only the heartbeat of a newer leader lets this
            // peer drop it.
            Some(mine) if mine == regime => {
                let is_newer = self.peers.shown_ballot() > self.replica.acceptor().accepted();
                index > self.replica.decided() && (self.replica.accepted_regime() == Some(mine) || is_newer)
            }
            Some(_) if self.way_to(regime, from).is_some() => {
                self.peers.may_give_way(regime, self.replica, self.clock.now)
            }
            Some(_) => self.replica.leads_into(regime) && index > self.replica.decided(),
        }
    }
}
