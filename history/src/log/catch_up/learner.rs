//! Fetches the decided entries that this peer has missed.
//!
//! Suppose that Ben's laptop returns with 500 entries, and a peer's status or the leader's heartbeat shows 9,000. The
//! learner asks one peer for the entries after 500, appends the answer, and asks again, with one fetch under way at a
//! time. Any peer can serve them, since decided entries are final. Running hashes show that they continue the same log.
//! If no peer has them any more, the learner installs a snapshot instead.
//!
//! Learning is not voting, so it does not change the accepted log. The exception is a switch of histories, in which
//! this peer gives up its log for one that was founded apart or has forked from it.
//!
//! A log gives up decided entries in one way only. Its elected leader shows in a [`Beat`](LogMessage::Beat) that it is
//! sure of another history, and then sends the entries decided there. No status, answer or snapshot of any other peer
//! does that, except to a founder whose log nobody has used.

use crate::log::catch_up::sources::Sources;
use crate::log::catch_up::state::{CatchUp, Fetching, PartialSnapshot};
use crate::log::clock::Clock;
use crate::log::dedup::MAX_APPLIED_SESSIONS;
use crate::log::effects::{AfterSync, Effects, Review};
use crate::log::entry::{Peer, RunningHash};
use crate::log::limits::MAX_STATE_BYTES;
use crate::log::merge::policy;
use crate::log::merge::switch::{HistorySwitch, Progress, Request};
use crate::log::message::{Beat, CatchUpBatch, LogMessage, LogStatus, Snapshot, SnapshotPiece, dropped};
use crate::log::peers::{HistorySource, Peers};
use crate::log::replica::{AcceptedLog, Replica};
use crate::{DedupTable, HistoryId};

/// What became of a batch of decided entries.
#[must_use]
pub(crate) enum LearnOutcome {
    /// It was of no use, or went to a history switch.
    NotAppended,
    /// The prefix took the entries that continue it, if there were any.
    Appended,
    /// The same, and they displaced the accepted log: see [`AcceptedLog::Displaced`].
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

impl<P: Peer> Learner<'_, P> {
    /// Compares this log with that of a peer, and raises an alarm if they diverge. The shorter log fetches the rest.
    pub(crate) fn on_status(&mut self, from: P, theirs: LogStatus<P>, reply: bool) {
        let history_id = theirs.history_id();
        let decided = theirs.decided;
        let hash = theirs.hash;
        self.replica.see(theirs.seen);
        let is_reachable = self.peers.members().is_reachable(from);
        let is_news = is_reachable && self.peers.statuses().get(from).and_then(LogStatus::history_id) != history_id;
        let mine = self.replica.decided_history();
        if is_reachable {
            let is_arrival = self.peers.statuses().get(from).is_none();
            if is_arrival && self.peers.is_elected() && (history_id.is_none() || history_id == mine) {
                self.peers.pacing.note_arrival(from, decided, self.replica.prefix());
            }
            // A relay may have delayed it. Unless a newer one follows, this peer's writes stay withheld from the sender.
            if self.peers.would_go_back(from, history_id) {
                self.effects.send(from, LogMessage::Status { log_status: self.replica.status(), reply: true });
            }
            self.peers.note(from, theirs, self.effects);
        }
        let own_hash = self.replica.prefix().hash_at(decided);
        if own_hash == Some(hash) && self.peers.divergence.note_agreement(from, decided) {
            self.effects.review(Review::Quorum);
        }
        let mut answers = reply && is_reachable;
        match history_id {
            // Two peers that both know of no history have nothing to compare.
            None => answers |= self.replica.history().is_some(),
            Some(history_id) if mine == Some(history_id) => match own_hash {
                Some(mine) if mine != hash => self.peers.note_diverged(from, decided, self.replica, self.effects),
                // The rest is on its way. A fetch would bring it twice, or bring a snapshot that skips it.
                _ if self.replica.decided() < decided && self.is_fed_by_other(from) => {}
                _ if self.replica.decided() < decided => self.fetch_from_best(from, history_id),
                _ => answers |= self.replica.decided() > decided,
            },
            Some(history_id) => {
                // A history without any entry known to be decided has nothing to fetch.
                let enters = decided > 0 && policy::may_enter(self.peers, history_id, self.replica);
                if enters {
                    self.fetch(from, history_id);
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
        let is_in_step = beat.history_id == self.replica.decided_history() && beat.decided <= self.replica.decided();
        self.catch_up.in_step_with = (is_in_step && beat.sure).then_some(from);
        if self.catch_up.is_behind() {
            self.catch_up.goal = beat.decided;
        }
        let has_overtaken_fetch = self.catch_up.fetching.as_ref().is_some_and(|it| it.after < self.replica.decided());
        if has_overtaken_fetch && self.replica.acceptor().is_aligned() && !self.catch_up.is_switching() {
            // A sync has brought the entries, and the leader does not answer a fetch of those.
            self.catch_up.fetching.take_if(|fetching| fetching.peer == from);
        }
        let Some(history_id) = beat.history_id else {
            return;
        };
        let mine = self.replica.decided_history();
        let is_synced = self.replica.acceptor().is_synced(beat.ballot);
        let is_elsewhere = mine.is_some() && mine != Some(history_id);
        if is_elsewhere
            && is_synced
            && self.peers.leader() == Some(from)
            && policy::may_switch(self.peers, history_id, self.replica, self.clock.now)
            && self.replica.return_to_accepted(beat.decided, self.effects)
        {
            self.peers.report(from, self.replica, self.effects);
        } else if is_elsewhere && !is_synced {
            self.peers.report(from, self.replica, self.effects);
            if self.peers.leader() == Some(from) {
                self.pursue_switch();
            }
        } else if self.replica.decided() < beat.decided && (!is_synced || self.replica.len() < beat.decided) {
            self.fetch_from_best(from, history_id);
        }
    }

    /// Puts the next fetch behind the writes so far, or the whole history could pile up in memory before a slow disk.
    fn fetch_after_writes(&mut self, from: P, history: HistoryId<P>, decided: u64) {
        if !self.catch_up.is_waiting(self.clock) {
            self.catch_up.writing_since = Some(self.clock.now);
            self.effects.disk.after_writes(AfterSync::Learnt { from, history, decided });
        }
    }

    /// Fetches the next batch, now that the disk is ready for it. The sender of the last had `decided` entries.
    pub(crate) fn on_written(&mut self, from: P, history_id: HistoryId<P>, decided: u64) {
        let has_waited = self.catch_up.writing_since.take().is_some();
        if has_waited && self.replica.decided() < decided.max(self.catch_up.goal) {
            self.fetch_from_best(from, history_id);
        }
    }

    /// Fetches from a peer that is known to be ahead, or from a more promising one if this log is far behind.
    fn fetch_from_best(&mut self, mut ahead: P, history_id: HistoryId<P>) {
        if self.catch_up.is_waiting(self.clock) {
            return;
        }
        if let Some(silent) = self.catch_up.fetching.as_ref().map(|fetching| fetching.peer) {
            self.catch_up.end_fetch(silent, 0, self.clock);
            // Its disk may hang, although it keeps reporting that it is ahead.
            if silent == ahead {
                ahead = self.other_source(silent, history_id).unwrap_or(silent);
            }
        }
        let best = if let Some(speeds) = &self.catch_up.speeds
            && self.replica.decided_history() == Some(history_id)
        {
            let agreeing = self.peers.statuses().members(history_id).filter(|peer| !self.peers.divergence.has(*peer));
            speeds.choose(agreeing, self.peers.leader(), self.clock.now)
        } else {
            None
        };
        self.fetch(best.unwrap_or(ahead), history_id);
    }

    /// Returns another peer than `silent` that has decided more of this log's history.
    fn other_source(&self, silent: P, history_id: HistoryId<P>) -> Option<P> {
        self.replica.decided_history().filter(|own| *own == history_id)?;
        let statuses = self.peers.statuses();
        let is_ahead = |peer| statuses.get(peer).is_some_and(|theirs| self.replica.decided() < theirs.decided);
        statuses
            .members(history_id)
            .find(|peer| *peer != silent && is_ahead(*peer) && !self.peers.divergence.has(*peer))
    }

    /// Asks a peer for decided entries of this history, unless another fetch is under way.
    pub(crate) fn fetch(&mut self, peer: P, history_id: HistoryId<P>) {
        let is_usable = self.peers.members().is_reachable(peer) && !self.peers.divergence.has(peer);
        if self.catch_up.is_waiting(self.clock) || !is_usable {
            return;
        }
        self.catch_up.writing_since = None;
        let Request { from, hash } = match self.switch_to(history_id, peer) {
            Some(switch) => switch.request(self.replica.prefix()),
            None => Request { from: self.replica.decided(), hash: self.replica.prefix().hash() },
        };
        self.catch_up.fetching = Some(Fetching { peer, after: from, since: self.clock.now, idle_since: None });
        self.effects.send(peer, LogMessage::Fetch { history_id, from, hash });
    }

    /// Returns true if a leader other than `peer` sends this log each new entry, or is about to.
    fn is_fed_by_other(&self, peer: P) -> bool {
        let awaits_sync = Some(self.clock.now) < self.catch_up.awaits_sync_until;
        let awaited = if awaits_sync { self.peers.leader_ballot() } else { None };
        self.catch_up.feeder(self.peers).or(awaited.map(|ballot| ballot.peer)).is_some_and(|leader| leader != peer)
    }

    /// Returns true if this log learns from `peer`: it leads, or this log has asked it.
    fn is_source(&self, peer: P) -> bool {
        let was_asked =
            self.catch_up.awaits(peer) || self.catch_up.speeds.as_ref().is_some_and(|speeds| speeds.was_asked(peer));
        // A long snapshot comes in pieces, and this log may have asked another peer meanwhile.
        let continues = self.catch_up.partial.as_ref().is_some_and(|partial| partial.peer == peer);
        (self.peers.leader() == Some(peer) || was_asked || continues) && !self.peers.divergence.has(peer)
    }

    /// Takes decided entries from another peer.
    pub(crate) fn on_learn(&mut self, from: P, batch: CatchUpBatch<P>) -> LearnOutcome {
        let CatchUpBatch { history_id, from: after, hash, ref entries, decided } = batch;
        if !self.is_source(from) || !entries.is_sound(after) {
            dropped("Learn", from, "it is unrequested, or malformed");
            return LearnOutcome::NotAppended;
        }
        let is_answer = self.catch_up.fetching.as_ref().is_some_and(|it| it.peer == from && it.after == after);
        // The leader's news and repeated answers come beside the batch that is under way. Asking again would double it.
        let continues = (after..after + entries.len()).contains(&self.replica.decided());
        if is_answer || entries.is_empty() {
            self.catch_up.end_fetch(from, entries.weight(), self.clock);
        }
        if self.switch_to(history_id, from).is_some() {
            self.continue_switch(&batch);
            return LearnOutcome::NotAppended;
        }
        let before = self.replica.decided();
        let is_same = self.replica.decided_history() == Some(history_id);
        if !is_same && !policy::may_enter(self.peers, history_id, self.replica) {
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
            self.fetch_from_best(from, history_id);
            return LearnOutcome::NotAppended;
        }
        let mine = self.replica.prefix().hash_at(after);
        // Different hashes within one history mean that invariant 1 is broken. Learning more would spread the damage.
        if is_same && hash.is_some() && mine.is_some() && hash != mine {
            self.peers.note_diverged(from, after, self.replica, self.effects);
            return LearnOutcome::NotAppended;
        }
        // Invariant 1: a log enters another history only if its prefix belongs to that one too.
        let descends = || hash.is_none() && self.descends(from, history_id);
        if !is_same && !self.replica.leads_into(history_id) && !self.continues(&batch) && !descends() {
            dropped("Learn", from, "that history lacks entries decided here");
            return LearnOutcome::NotAppended;
        }
        let is_last = decided <= after + entries.len();
        // A batch that the leader has sent ahead may already have brought these entries. It started no fetch, because
        // this one was under way, so the catch-up would otherwise pause until the next heartbeat.
        let is_overtaken = is_answer && !entries.is_empty() && after + entries.len() <= before;
        if (continues && !is_last) || is_overtaken {
            // The next batch travels while this one is written.
            self.fetch_after_writes(from, history_id, decided);
        }
        let mut entries = batch.entries;
        let leader_ballot = self.peers.leader_ballot();
        let accepted_log = self.replica.learn(entries.split_off(before - after), leader_ballot, self.effects);
        if continues && self.replica.decided() == before {
            // The entries did not fit, and the same request would only bring them again.
            self.catch_up.writing_since = None;
        } else if continues && is_last && is_answer && self.catch_up.is_behind() {
            // More may have been decided meanwhile. By the end of the write it is known whether this log is still behind.
            self.fetch_after_writes(from, history_id, decided);
        }
        match accepted_log {
            AcceptedLog::Kept => LearnOutcome::Appended,
            AcceptedLog::Displaced => LearnOutcome::Displaced,
        }
    }

    /// Returns true if the other history contains all that is decided here, as the hashes show.
    fn continues(&self, batch: &CatchUpBatch<P>) -> bool {
        let known = self.replica.decided() - batch.from;
        let start = batch.hash.or((batch.from == 0).then(RunningHash::default));
        let there = |hash: RunningHash| batch.entries.hash_after(hash, 0..known);
        known <= batch.entries.len() && start.map(there) == Some(self.replica.prefix().hash())
    }

    /// Returns true if the lineages show the same, where no hash can: for entries from a disk, and for a snapshot.
    ///
    /// The empty hosts of a restore must pass earlier takeovers without a quorum. The entry of each fork has the hash.
    fn descends(&self, from: P, history_id: HistoryId<P>) -> bool {
        let theirs = self.peers.statuses().get(from).filter(|theirs| theirs.history_id() == Some(history_id));
        let shared = theirs.map(|theirs| theirs.lineage.shared(self.replica.prefix().lineage()));
        self.peers.founders.is_some() && Some(self.replica.decided()) <= shared
    }

    /// Returns the switch to `history_id`, if `peer` is its source.
    fn switch_to(&self, history_id: HistoryId<P>, peer: P) -> Option<&HistorySwitch<P>> {
        let switch = self.catch_up.switch.as_ref()?;
        let is_current = switch.origin() == self.replica.decided_history();
        (is_current && switch.target() == HistorySource { history: history_id, peer }).then_some(switch)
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
            let Some(theirs) = theirs.filter(|theirs| theirs.history_id() == Some(target.history)) else {
                return;
            };
            let prefix = self.replica.prefix();
            let shared = prefix.lineage().shared(&theirs.lineage);
            self.catch_up.switch = Some(HistorySwitch::new(target, shared, prefix));
            self.catch_up.stop_waiting();
        }
        self.fetch(target.peer, target.history);
    }

    /// Passes a batch from its target to the switch, and completes the switch if it is ready.
    fn continue_switch(&mut self, batch: &CatchUpBatch<P>) {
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
            if self.replica.decided() < batch.decided {
                self.fetch(target.peer, target.history);
            }
        } else if progress == Progress::Advanced && !switch.is_ready() {
            self.fetch(target.peer, target.history);
        }
    }

    /// Takes a piece of a snapshot that is ahead of the decided entries here. The snapshot may also be of the history
    /// for which this peer gives up its own. Returns true if the snapshot was installed.
    pub(crate) fn on_snapshot(&mut self, from: P, piece: SnapshotPiece<P>) -> bool {
        let SnapshotPiece { history_id, index, hash, lineage, config, config_index, floor, at, rows, of, state } =
            piece;
        let is_sound = of <= MAX_APPLIED_SESSIONS as u64
            && config.is_sound()
            && config_index <= index
            && index > 0
            && lineage.at(index).is_some()
            && state.len() <= MAX_STATE_BYTES;
        if !is_sound || !self.is_source(from) || !self.may_skip_to(from, history_id, index) {
            dropped("Snapshot", from, "it is unrequested, outdated or malformed");
            return false;
        }
        // A newcomer without a disk has missed nothing, and could not keep the old entries.
        let wants_entries = self.has_store || self.replica.decided() > 0;
        if wants_entries
            && at == 0
            && self.switch_to(history_id, from).is_none()
            && self.asks_elsewhere(from, history_id, index)
        {
            return false;
        }
        let known = self.catch_up.partial.take();
        let known = known.filter(|known| (known.peer, known.history_id, known.index) == (from, history_id, index));
        let begun = PartialSnapshot { peer: from, history_id, index, rows: Vec::new(), floor, state };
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
        let applied = DedupTable::from_rows(floor, rows);
        let snapshot = Snapshot { index, hash, lineage, config, config_index, applied, state };
        let installs = self.switch_to(history_id, from).is_none();
        if installs {
            self.replica.install(snapshot, self.peers.leader_ballot(), self.effects);
        } else if let Some(switch) = &mut self.catch_up.switch {
            switch.on_snapshot(snapshot, self.replica.prefix());
        }
        self.catch_up.stop_waiting();
        self.fetch(from, history_id);
        installs
    }

    /// Asks another peer for the entries that `from` has only as a snapshot at `index`. Returns false if nobody has more.
    fn asks_elsewhere(&mut self, from: P, history_id: HistoryId<P>, index: u64) -> bool {
        let after = self.replica.decided();
        let now = self.clock.now;
        self.catch_up.sources.take_if(|sources| sources.after != after);
        let sources = self.catch_up.sources.get_or_insert_with(|| Sources::new(after, now));
        if self.has_store {
            sources.handle_offer(from, index, history_id, self.peers);
        } else {
            sources.rule_out(from);
        }
        if sources.is_exhausted(history_id, self.peers, now) {
            return false;
        }
        let next = sources.next(history_id, self.peers);
        self.catch_up.end_fetch(from, 0, self.clock);
        if let Some(peer) = next {
            self.fetch(peer, history_id);
        }
        true
    }

    /// Returns true if a snapshot of this history may replace the log here.
    fn may_skip_to(&self, from: P, history_id: HistoryId<P>, index: u64) -> bool {
        match self.replica.decided_history() {
            None => policy::may_enter(self.peers, history_id, self.replica),
            // The accepted log may be of a takeover of this history. Only the heartbeat of a newer leader lets this
            // peer drop it.
            Some(mine) if mine == history_id => {
                let is_newer = self.peers.leader_ballot() > self.replica.acceptor().accepted();
                index > self.replica.decided() && (self.replica.accepted_history() == Some(mine) || is_newer)
            }
            Some(_) if self.switch_to(history_id, from).is_some() => {
                policy::may_switch(self.peers, history_id, self.replica, self.clock.now)
            }
            Some(_) => {
                let may_enter =
                    || self.descends(from, history_id) && policy::may_enter(self.peers, history_id, self.replica);
                index > self.replica.decided() && (self.replica.leads_into(history_id) || may_enter())
            }
        }
    }
}
