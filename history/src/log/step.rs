//! One step of the log: routes an input to its role, releases what has become durable, and does the work that is due.
//!
//! The log is a Paxos state machine without I/O, and one peer has several roles in it: follower, proposer, and learner
//! or server of decided entries. An input to one role can make work for another. If a follower's write completes, for
//! example, its acknowledgement may leave. If a learner gets entries, the proposer may be able to finish phase 1.
//!
//! So [`Log::step`] always runs the same sequence: the input, the output that was waiting for the disk, and then
//! [`Log::advance`], which lets each part look at the new state. Finally it checks that no promise or vote has gone
//! back. If one has, the log halts before anything of that step reaches a peer or the disk.
//!
//! Comments cite the [invariants of the log](crate::log#invariants) by number.

use std::time::Instant;

use tracing::error;

use super::catch_up::learner::{LearnOutcome, Learner};
use super::catch_up::server::Server;
use super::effects::{AfterSync, Effects, Review};
use super::limits::TAKEOVER_TIMEOUT;
use super::merge::policy;
use super::message::dropped;
use super::paxos::follower::{BeatOutcome, Follower, SyncOutcome};
use super::paxos::lead::Mandate;
use super::paxos::leader::Reported;
use super::paxos::proposer::{Need, Proposer};
use super::peers::LeaderView;
use super::reconfiguration::departure::Situation;
use super::replica::Phase;
use super::{Beat, CatchUpBatch, DiskState, Entry, Log, LogEvent, LogMessage, Peer, SyncPiece};
use crate::{Ballot, HistoryId};

impl<P: Peer> Log<P> {
    pub(super) fn step(&mut self, now: Instant, input: impl FnOnce(&mut Self)) {
        self.clock.now = self.clock.now.max(now);
        if self.breach.is_some() {
            return;
        }
        let before = self.replica.watermarks();
        input(self);
        // Invariant 5: output that waits for the disk has no other way out.
        while let Some(output) = self.effects.disk.pop_written() {
            self.release(output);
        }
        self.advance();
        let after = self.replica.watermarks();
        if let Some(breach) = after.regression(&before) {
            error!(breach, ?before, ?after, "this member has stopped voting: restart it, and report this bug");
            self.halt(breach);
        }
        if cfg!(debug_assertions) {
            self.replica.validate(&before, self.established());
        }
    }

    /// Stops this log for good. Nothing of the faulty step reaches a peer or the disk, so a restart is as safe as after
    /// a crash. The others see a failed disk.
    #[cold]
    fn halt(&mut self, breach: &'static str) {
        self.breach = Some(breach);
        self.effects = Effects::new();
        self.lead.elect(Mandate::NotElected, self.clock.now);
        self.peers.note_disk(self.peers.me(), DiskState { has_failed: true, ..DiskState::default() });
        if self.leaves_at().is_some() {
            self.effects.emit(LogEvent::Left);
        }
    }

    pub(super) fn receive(&mut self, peer: P, message: LogMessage<P>) {
        self.catch_up.watch_link(peer, &message, self.clock);
        match message {
            // Invariant 8: that leader would count the promise like any other.
            LogMessage::Prepare(theirs) if !self.peers.doubts.allow(theirs.ballot) => {
                dropped("Prepare", peer, "its sender does not know that this peer is in doubt");
            }
            LogMessage::Prepare(theirs) => {
                // In a takeover, any reachable peer gets an answer.
                if self.peers.leader() == Some(peer) || theirs.is_takeover && self.peers.members().is_reachable(peer) {
                    self.follower(peer).on_prepare(theirs);
                } else {
                    dropped("Prepare", peer, "its sender is not the elected leader");
                }
            }
            LogMessage::Promise(theirs) => {
                let need = self.proposer().on_promise(peer, theirs);
                self.supply(need);
            }
            LogMessage::More { ballot, from } => self.follower(peer).on_more(ballot, from),
            LogMessage::Sync(piece) => self.on_sync(peer, piece),
            LogMessage::Accept { ballot, prev_len, entries, decided } => {
                self.follower(peer).on_accept(ballot, prev_len, entries, decided);
            }
            LogMessage::Accepted { ballot, len } => self.proposer().on_accepted(peer, ballot, len),
            LogMessage::Beat(beat) => self.on_beat(peer, &beat),
            LogMessage::Ask { ballot, accepted, len, decided, hash } => {
                self.proposer().on_ask(peer, ballot, Reported { accepted, len, decided, hash: Some(hash) });
            }
            LogMessage::Nack { promised } => self.replica.see(Some(promised)),
            LogMessage::Stale { decided_history, decided } => self.on_stale(peer, decided_history, decided),
            LogMessage::Fetch { from, .. }
                if self.lead.leading().is_some_and(|leading| leading.is_syncing(peer, from, self.clock.now)) =>
            {
                dropped("Fetch", peer, "a sync is bringing those entries");
            }
            LogMessage::Fetch { history_id, from, hash } => self.server().on_fetch(peer, history_id, from, hash),
            LogMessage::Learn(batch) => self.on_learn(peer, batch),
            LogMessage::Snapshot(piece) => {
                let history = piece.history_id;
                if self.learner().on_snapshot(peer, piece) {
                    self.replica.remember_ballot(history, &mut self.effects);
                    self.lead.end();
                }
            }
            LogMessage::Status { log_status, reply } => self.learner().on_status(peer, log_status, reply),
            LogMessage::Leaving => self.peers.leave(peer, &mut self.effects),
        }
    }

    fn on_sync(&mut self, from: P, piece: SyncPiece<P>) {
        match self.follower(from).on_sync(piece) {
            // The status shows the leader which decisions it has missed.
            SyncOutcome::LacksDecided => self.peers.report(from, &self.replica, &mut self.effects),
            SyncOutcome::Diverged(index) => self.peers.note_diverged(from, index, &self.replica, &mut self.effects),
            SyncOutcome::Refused | SyncOutcome::Mismatched | SyncOutcome::Incomplete | SyncOutcome::Adopted => {}
        }
    }

    fn on_beat(&mut self, from: P, beat: &Beat<P>) {
        let mandate = if self.peers.leader() == Some(from) { Mandate::Elected } else { Mandate::NotElected };
        if self.follower(from).on_beat(beat, mandate) == BeatOutcome::Heeded {
            if mandate == Mandate::Elected {
                let Beat { ballot, history_id, sure, .. } = *beat;
                self.peers.note_view(LeaderView { ballot, history_id, sure }, &mut self.effects);
            }
            self.learner().on_beat(from, beat);
        }
    }

    /// Handles a voter's answer that this peer must catch up before it gets a promise.
    fn on_stale(&mut self, from: P, history: HistoryId<P>, decided: u64) {
        if let Some(preparing) = self.lead.preparing_mut() {
            preparing.note_withdrawn(from);
            if self.replica.decided() < decided && self.replica.is_of(Some(history)) {
                self.learner().fetch(from, history);
            }
        }
    }

    fn on_learn(&mut self, from: P, batch: CatchUpBatch<P>) {
        let history = batch.history_id;
        let config_index = self.replica.prefix().config_index();
        let outcome = self.learner().on_learn(from, batch);
        if config_index != self.replica.prefix().config_index() {
            self.replica.remember_ballot(history, &mut self.effects);
        }
        match outcome {
            LearnOutcome::NotAppended => {}
            LearnOutcome::Appended => {
                // Phase 1 may have been waiting for these entries.
                let need = self.proposer().establish();
                self.supply(need);
            }
            // Invariant 3: a log that continues these entries would be a second one under this peer's ballot.
            LearnOutcome::Displaced => self.lead.end(),
        }
    }

    /// Lets output go whose changes are on disk.
    fn release(&mut self, output: AfterSync<P>) {
        match output {
            AfterSync::Send(to, message) => self.effects.send(to, *message),
            AfterSync::Accepted(leader, ballot, len) => self.release_acknowledgement(leader, ballot, len),
            AfterSync::Learnt { from, history, decided } => self.learner().on_written(from, history, decided),
            AfterSync::OwnPromise(ballot) => {
                let need = self.proposer().on_own_promise(ballot);
                self.supply(need);
            }
            AfterSync::Snapshot(index) => self.replica.snapshot_written(index),
        }
    }

    /// Acknowledges a log that has reached the disk, if this peer can vouch for it. This includes a leader's vote.
    fn release_acknowledgement(&mut self, leader: P, ballot: Ballot<P>, len: u64) {
        // Invariant 5: another log, perhaps of another history, may have replaced this one during the write.
        let is_replaced = self.replica.acceptor().accepted() != Some(ballot);
        // Invariant 7: a quorum must be able to rebuild the state. Once this peer has it, the acknowledgement is
        // repeated: by a follower at the next heartbeat, and by a leader in `handle_restoring`.
        let lacks_state = self.config.has_store && !self.peers.is_state_durable;
        if is_replaced || lacks_state || !self.end_doubt(ballot) {
            return;
        }
        if leader == self.peers.me() {
            self.proposer().on_accepted(leader, ballot, len);
        } else {
            self.effects.acknowledge(leader, ballot, len);
        }
    }

    /// Ends this peer's doubt, now that it has stored the log of a ballot. Returns false if it stays (invariant 8).
    fn end_doubt(&mut self, ballot: Ballot<P>) -> bool {
        let me = self.peers.me();
        if self.peers.doubts.of(me).is_none() {
            return true;
        }
        if let Some(own) = self.lead.inquiry(me) {
            self.peers.doubts.handle_inquiry(own);
        }
        let is_allowed = self.peers.doubts.allow(ballot);
        if is_allowed {
            self.peers.doubts.set(me, None);
            self.effects.review(Review::Voters);
        }
        is_allowed
    }

    /// Does the work that is due after any change.
    fn advance(&mut self) {
        let now = self.clock.now;
        self.catch_up.review(self.replica.decided_history());
        if self.begins_at().is_some_and(|at| at <= now) {
            self.replica.begin(self.peers.foundation(), &mut self.effects);
        }
        if policy::must_adopt(&self.peers, &self.replica) {
            // Leading could put the own log to use, and then it would compete with the stored history.
            self.lead.elect(Mandate::NotElected, now);
            self.learner().pursue_switch();
        } else if self.peers.is_elected() && self.lead.elected_at().is_none() {
            self.lead.elect(Mandate::Elected, now);
        }
        self.peers.review_divergence(&self.replica);
        self.proposer().outbid();
        self.proposer().review_ballot();
        let leads = self.lead.leading().is_some();
        self.preference.review(leads, &self.replica, &self.peers, self.clock, &mut self.effects);
        let need = self.proposer().advance();
        self.supply(need);
        if let Some(leading) = self.lead.leading_mut()
            && let Some(next) = self.voters.review(leading, &self.replica, &self.peers, now, &mut self.effects)
        {
            self.proposer().append(Entry::Config(next).into());
        }
        let situation =
            Situation { leading: self.lead.leading(), replica: &self.replica, peers: &self.peers, clock: self.clock };
        self.voters.advance_departure(&situation, &mut self.effects);
        self.voters.confirm_to_leaving(&self.replica, &self.peers, &mut self.effects);
        self.voters.review_quorum(&self.replica, &self.peers, &mut self.effects);
        let phase = if self.lead.preparing().is_some() { Phase::Preparing } else { Phase::NotPreparing };
        self.replica.review_snapshot(&self.config, phase, &mut self.effects);
    }

    /// Returns the time at which a leader that finds no log anywhere begins one. An earlier log may exist at a member
    /// that died before it could share it. If that member comes back, two groups meet.
    pub(crate) fn begins_at(&self) -> Option<Instant> {
        let elected_at = self.lead.elected_at()?;
        let may_begin = self.replica.is_blank()
            && !self.peers.statuses().any_elsewhere(None)
            && !self.peers.reaches_stored_history();
        may_begin.then(|| elected_at + TAKEOVER_TIMEOUT)
    }

    /// Fetches the decided entries that the proposer needs, if any.
    fn supply(&mut self, need: Need<P>) {
        if let Need::CatchUp(source) = need {
            // The whole group waits for these entries, and a peer that has not even promised yet may be congested.
            if let Some(preparing) = self.lead.preparing() {
                self.catch_up.abandon_late_fetch(|peer| !preparing.has_promise_of(peer), self.clock);
            }
            self.learner().fetch(source.peer, source.history);
        }
    }

    fn follower(&mut self, leader: P) -> Follower<'_, P> {
        let Self { clock, asks_at, replica, effects, .. } = self;
        Follower { leader, clock: *clock, asks_at, replica, effects }
    }

    pub(super) fn proposer(&mut self) -> Proposer<'_, P> {
        let Self { lead, clock, peers, replica, effects, .. } = self;
        Proposer { lead, clock: *clock, peers, replica, effects }
    }

    fn learner(&mut self) -> Learner<'_, P> {
        let Self { catch_up, config, clock, peers, replica, effects, .. } = self;
        Learner { catch_up, has_store: config.has_store, clock: *clock, peers, replica, effects }
    }

    pub(super) fn server(&mut self) -> Server<'_, P> {
        let Self { config, clock, peers, replica, effects, .. } = self;
        Server { has_store: config.has_store, clock: *clock, peers, replica, effects }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;
    use crate::LogConfig;

    #[test]
    fn a_log_whose_promise_goes_back_neither_writes_nor_votes_again_but_can_leave() {
        let now = testkit::start();
        let vote = |log: &mut Log<u8>, round| {
            let ballot = Ballot { history_id: HistoryId::founded(1), round, peer: 2 };
            log.step(now, |log| {
                log.replica.promise(ballot, &mut log.effects);
                log.effects.acknowledge(2, ballot, 1);
            });
        };
        let mut log = Log::found(1, LogConfig::default(), now);
        vote(&mut log, 5);
        assert!(log.poll_write().is_some() && log.poll_transmit().is_some());

        let outcome = catch_unwind(AssertUnwindSafe(|| vote(&mut log, 4)));
        assert_eq!(outcome.is_err(), cfg!(debug_assertions));
        assert_eq!(log.breach(), Some("its promise has gone back"));

        log.handle_disk(1, DiskState::default(), now);
        log.handle_leader(Some(1), now);
        vote(&mut log, 6);
        assert!(log.poll_write().is_none() && log.poll_transmit().is_none() && log.poll_timeout().is_none());
        assert!(log.disk_state().has_failed);
        log.leave(now);
        assert_eq!(log.poll_event(), Some(LogEvent::Left));
    }
}
