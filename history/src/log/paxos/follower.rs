//! A voter's side of Paxos: it promises ballots, stores the leader's entries, and acknowledges them.
//!
//! Suppose that a leads under ballot 1 and is cut off, and that b is elected. The voter c then goes through these
//! steps:
//!
//! 1. [`Follower::on_prepare`]: c promises ballot 2, and sends b the entries that b lacks. From then on it refuses a,
//!    so that a cannot decide anything with c's vote that b has not heard of.
//! 2. [`Follower::on_sync`]: c replaces its log by the one that b has chosen. This is called a *sync*.
//! 3. [`Follower::on_accept`]: c appends b's new entries, and acknowledges them once they are on disk.
//! 4. [`Follower::on_beat`]: b's heartbeats say how many entries are decided. They also reveal lost messages. The
//!    leader never resends entries by itself, so c then asks for another sync.
//!
//! Safety rests on the ballots alone, never on who was elected. The caller has checked that a `Prepare`, sync, `Accept`
//! or heartbeat comes from the peer that its ballot names.
//!
//! This peer is *synced* to a ballot if it has that leader's log, and has promised no greater ballot since. It can also
//! learn decided entries that it never accepted. Its accepted log is then set aside until the next sync. Ballots rank
//! only the logs of one history, so messages name their history too.
//!
//! Comments cite the [invariants of the log](crate::log#invariants) by number.

use std::time::Instant;

use tracing::trace;

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::{AfterSync, Effects};
use crate::log::entries::Entries;
use crate::log::entry::{Peer, RunningHash};
use crate::log::merge::promises::Kinship;
use crate::log::message::{Beat, LogMessage, Prepare, SyncPiece, dropped};
use crate::log::paxos::lead::Mandate;
use crate::log::replica::{Disclosure, Replica};

/// This peer as the follower of one leader, while it answers a message.
pub(crate) struct Follower<'a, P> {
    /// The sender of the message, which need not be the elected leader.
    pub(crate) leader: P,
    pub(crate) clock: Clock,
    /// The earliest time to ask a leader for a sync again.
    pub(crate) asks_at: &'a mut Option<Instant>,
    pub(crate) replica: &'a mut Replica<P>,
    pub(crate) effects: &'a mut Effects<P>,
}

/// What became of a leader's heartbeat.
#[derive(PartialEq, Eq)]
pub(crate) enum BeatOutcome {
    /// Its ballot is outdated, and this peer has told the leader so.
    Refused,
    /// Its ballot is current, so what it says about the leader's log can be used.
    Heeded,
}

/// What became of a piece of a leader's log. Only `Adopted` can change the accepted log.
#[must_use]
pub(crate) enum SyncOutcome {
    /// This peer has promised a greater ballot, and has told the leader so.
    Refused,
    /// The two logs are not known to agree up to the start of the sync.
    Mismatched,
    /// The two peers have decided different entries, at this index or before.
    Diverged(u64),
    /// Further pieces are needed, or those so far were malformed.
    Incomplete,
    /// This peer has the leader's log, and acknowledges it once it is on disk.
    Adopted,
    /// The leader's log is not known to contain the entries decided here. Another leader may have superseded it.
    LacksDecided,
}

/// The end of a leader's log.
struct Tail<P> {
    /// The index after which `entries` begin.
    start: u64,
    entries: Entries<P>,
}

impl<P: Peer> Follower<'_, P> {
    /// Answers a `Prepare` with a promise, or refuses it.
    pub(crate) fn on_prepare(&mut self, theirs: Prepare<P>) {
        let Prepare { ballot, config_index, .. } = theirs;
        let promised = self.replica.acceptor().promised();
        // Invariant 2: a promise never goes back, because the leader of the greater ballot relies on it.
        if Some(ballot) < promised {
            return self.refuse();
        }
        if self.replica.acceptor().is_synced(ballot) {
            return dropped("Prepare", self.leader, "it is a repeat");
        }
        // Invariant 4: a leader that has missed a change of the voters would count the wrong quorum, and so could
        // overlook what the new voters have decided. `config_index` is the index of the last such change that it knows
        // to be decided. It is compared only if the leader could learn this peer's decided entries, which
        // `shares_prefix` says.
        let kinship = Kinship::with(&theirs, self.replica);
        if kinship.shares_prefix && config_index < self.replica.prefix().config_index() {
            return self.send_stale();
        }

        // A ballot that is promised already gets the answer again, since the first one may have been lost.
        if Some(ballot) > promised {
            self.replica.promise(ballot, self.effects);
        }
        let after = self.needed_after(&theirs, &kinship);
        // A leader that does not know this peer's history has no use for its log, and gets the promise without it.
        let disclosure = if kinship.is_related { Disclosure::Offered } else { Disclosure::Withheld };
        self.send_promise(ballot, after, disclosure);
    }

    /// Returns the index after which a preparing leader needs the entries of this log.
    fn needed_after(&self, theirs: &Prepare<P>, kinship: &Kinship) -> u64 {
        let accepted = self.replica.acceptor().accepted();
        // Ballots rank only the logs of one history. A leader that has accepted another has just its prefix to compare.
        let their_ballot = if kinship.shares_log { theirs.accepted } else { None };
        let their_len = if kinship.shares_log { theirs.len } else { theirs.decided };
        // The leader continues the greatest log, by ballot and then length, and so needs no entry of a lesser one.
        let is_ahead = kinship.is_related && (accepted, self.replica.len()) > (their_ballot, their_len);
        if !is_ahead {
            return self.replica.len();
        }
        // Invariant 4: a greater log may hold decided entries that the leader has never seen, so it comes with the
        // promise. Only what the leader is known to have is left out. That is what both have decided (invariant 1), and
        // what both have accepted under one ballot (invariant 3).
        let decided_by_both = theirs.decided.min(self.replica.acceptor().tail_start());
        if accepted == their_ballot { their_len.max(decided_by_both) } else { decided_by_both }
    }

    /// Sends the next piece of a promise that is too long for one message.
    pub(crate) fn on_more(&mut self, ballot: Ballot<P>, after: u64) {
        // After a sync or a later promise, the next piece might be part of another log than the first.
        let acceptor = self.replica.acceptor();
        if acceptor.promised() == Some(ballot) && acceptor.accepted() != Some(ballot) {
            self.send_promise(ballot, after, Disclosure::Offered);
        } else {
            dropped("More", self.leader, "the promised log has been replaced");
        }
    }

    /// Sends a promise with as many of the entries after `after` as fit one message.
    fn send_promise(&mut self, ballot: Ballot<P>, after: u64, disclosure: Disclosure) {
        // Entries that were set aside are in memory, even if the prefix begins after them.
        let memory_start = self.replica.prefix().base().min(self.replica.acceptor().tail_start());
        // Only decided entries leave memory, so the leader can fetch those and then ask again. If the log ends at
        // `after`, the leader needs none of its entries, and the promise can go out all the same.
        if after < memory_start && after < self.replica.len() {
            return self.send_stale();
        }
        let promise = LogMessage::Promise(self.replica.promise_for(ballot, after, disclosure));
        // Invariant 5: a crash must not undo a promise that the leader has counted.
        self.effects.disk.after_writes(AfterSync::Send(self.leader, Box::new(promise)));
    }

    /// Tells the leader that it must fetch decided entries before it gets a promise.
    fn send_stale(&mut self) {
        if let Some(decided_history) = self.replica.decided_history() {
            self.effects.send(self.leader, LogMessage::Stale { decided_history, decided: self.replica.decided() });
        }
    }

    /// Takes a piece of the leader's log, and adopts that log once all pieces are here.
    pub(crate) fn on_sync(&mut self, sync: SyncPiece<P>) -> SyncOutcome {
        let SyncPiece { ballot, start, hash, .. } = sync;
        // Invariant 2: adopting a log promises its ballot, and neither may go back.
        if Some(ballot) < self.replica.acceptor().promised() {
            self.refuse();
            return SyncOutcome::Refused;
        }
        // This peer keeps its entries up to `start`, and its acknowledgement will vouch for those too.
        if !self.agrees_with(&sync) {
            dropped("Sync", self.leader, "the logs differ before its start");
            return self.disagree_with(&sync);
        }
        // A part of the log must not be accepted alone. Under the new ballot it would outrank an older log that is
        // complete, and the next leader would lose the decided entries that the part lacks.
        let Some(entries) = self.replica.stage(sync) else {
            return SyncOutcome::Incomplete;
        };
        let Some(tail) = self.beyond_base(start, hash, entries) else {
            return SyncOutcome::LacksDecided;
        };
        let is_adopted = self.replica.adopt(ballot, tail.start, tail.entries, self.effects);
        if !is_adopted {
            return SyncOutcome::LacksDecided;
        }
        self.acknowledge(ballot);
        SyncOutcome::Adopted
    }

    /// Returns true if the log up to `sync.start` is the same as the leader's.
    fn agrees_with(&self, sync: &SyncPiece<P>) -> bool {
        let prefix = self.replica.prefix();
        let acceptor = self.replica.acceptor();
        // Undecided entries are compared by ballot: the leader names one, `prior`, whose logs agree with its own up to
        // the start. That says nothing about entries which this peer has learnt in place of those that it accepted.
        let has_prior_log = acceptor.is_aligned() && sync.start <= acceptor.len() && acceptor.accepted() == sync.prior;
        if sync.start > prefix.decided() {
            return has_prior_log && sync.prior.is_some();
        }
        match (prefix.hash_at(sync.start), sync.hash) {
            // Equal hashes mean that all entries up to the start are the same.
            (Some(mine), Some(theirs)) => mine == theirs,
            // The index is decided here, but not at the leader.
            (_, None) => has_prior_log,
            // The index has left memory here. `beyond_base` compares the logs once all pieces have arrived.
            (None, Some(_)) => sync.start < prefix.base() && prefix.history_id() == sync.history_id,
        }
    }

    /// Handles a sync whose start does not fit this log.
    fn disagree_with(&mut self, sync: &SyncPiece<P>) -> SyncOutcome {
        let prefix = self.replica.prefix();
        let is_decided_by_both = sync.start <= prefix.decided() && sync.hash.is_some();
        if !is_decided_by_both {
            // Claiming no ballot makes the leader start its next sync at the entries that both have decided.
            self.ask(sync.ballot, None);
            return SyncOutcome::Mismatched;
        }
        // Within one history, different hashes mean that invariant 1 is broken. A leader of another history is no cause
        // for alarm, and the rules in `merge` say when this peer switches to it.
        if prefix.history_id() == sync.history_id && prefix.hash_at(sync.start).is_some() {
            return SyncOutcome::Diverged(sync.start);
        }
        SyncOutcome::Mismatched
    }

    /// Cuts off the leader's entries up to the base of the prefix, which cannot be compared one by one. Returns `None`
    /// unless they are the ones that were decided here. `entries` follow `start`, where the leader's log has `hash`.
    fn beyond_base(&self, start: u64, hash: Option<RunningHash>, mut entries: Entries<P>) -> Option<Tail<P>> {
        let base = self.replica.prefix().base();
        if base <= start {
            return Some(Tail { start, entries });
        }
        let skipped = base - start;
        if entries.len() < skipped {
            return None;
        }
        // The skipped entries have left memory, so only the hash can show that they are the ones decided here.
        let their_hash = entries.hash_after(hash?, 0..skipped);
        if self.replica.prefix().hash_at(base) != Some(their_hash) {
            return None;
        }
        Some(Tail { start: base, entries: entries.split_off(skipped) })
    }

    /// Appends the leader's new entries, which follow the index `prev_len`, and decides as many as the leader has.
    pub(crate) fn on_accept(&mut self, ballot: Ballot<P>, prev_len: u64, entries: Entries<P>, decided: u64) {
        let acceptor = self.replica.acceptor();
        // Invariant 4: the leader of a greater ballot relies on the log that was promised to it. An entry that this
        // peer helped to decide afterwards would be missing from that leader's log.
        if Some(ballot) < acceptor.promised() {
            return self.refuse();
        }
        let has_leaders_log = acceptor.is_synced(ballot) && acceptor.is_aligned();
        let has_gap = prev_len > acceptor.len();
        // Without the leader's log up to `prev_len`, the new entries have nothing to follow. They are empty if the
        // leader sent only the ids of chat messages, which their authors send to everybody, and this peer lacked one.
        if !has_leaders_log || has_gap || entries.is_empty() {
            return self.ask_again(ballot);
        }
        // Invariant 3: appending only at the expected index keeps this log a beginning of the leader's.
        if prev_len != acceptor.len() || !entries.is_sound(prev_len) {
            return dropped("Accept", self.leader, "it is a repeat, or malformed");
        }
        self.replica.append(entries, self.effects);
        self.acknowledge(ballot);
        self.replica.decide_to(decided.min(self.replica.len()), self.effects);
    }

    /// Handles a heartbeat. `mandate` says whether the election names its sender as the leader.
    pub(crate) fn on_beat(&mut self, beat: &Beat<P>, mandate: Mandate) -> BeatOutcome {
        // The elected leader's ballot serves as a fencing token, which must not be below any ballot that a member has
        // seen. So that leader is told even of a greater ballot that this peer has not promised, and outbids it.
        let acceptor = self.replica.acceptor();
        let least_ballot = match mandate {
            Mandate::Elected => acceptor.promised().max(acceptor.seen()),
            Mandate::NotElected => acceptor.promised(),
        };
        if Some(beat.ballot) < least_ballot {
            self.refuse();
            return BeatOutcome::Refused;
        }
        self.replica.see(Some(beat.ballot));
        // Invariant 1: the leader's decided length applies only to its own log. A log of another ballot may have other
        // entries at those indexes.
        if self.replica.acceptor().is_synced(beat.ballot) {
            self.follow_beat(beat);
        } else if beat.sync {
            // The leader wants this peer to hold its whole log, and not only to learn the decided entries.
            self.ask_again(beat.ballot);
        }
        BeatOutcome::Heeded
    }

    /// Handles a heartbeat of the leader whose log this peer has accepted.
    fn follow_beat(&mut self, beat: &Beat<P>) {
        let decided = beat.decided.min(self.replica.len());
        let is_news = decided > self.replica.decided();
        self.replica.decide_to(decided, self.effects);

        let is_up_to_date = self.replica.len() == beat.len && self.replica.acceptor().is_aligned();
        if !is_up_to_date {
            return self.ask_again(beat.ballot);
        }
        // An acknowledgement can be lost, so it is repeated at each heartbeat. But a beat also follows each decision,
        // and if that leaves nothing undecided, an answer would only cost each entry another message.
        let has_just_decided_all = is_news && decided >= beat.len;
        if !has_just_decided_all {
            self.acknowledge(beat.ballot);
        }
    }

    /// Acknowledges the whole log once it is on disk. Any earlier, a crash could lose a decided entry (invariant 5).
    fn acknowledge(&mut self, ballot: Ballot<P>) {
        self.effects.acknowledge_when_written(self.leader, ballot, self.replica.len());
    }

    /// Asks for a sync, at most once in half a heartbeat. After one lost `Accept`, all that follow show the same gap.
    fn ask_again(&mut self, ballot: Ballot<P>) {
        if self.asks_at.is_some_and(|at| self.clock.now < at) {
            return;
        }
        *self.asks_at = Some(self.clock.now + self.clock.heartbeat / 2);
        // A sync cannot continue a log that is set aside, so this peer claims no ballot for it.
        let acceptor = self.replica.acceptor();
        let accepted = if acceptor.is_aligned() { acceptor.accepted() } else { None };
        self.ask(ballot, accepted);
    }

    /// Asks the leader of `ballot` for a sync, and reports this log as one that was accepted under `accepted`.
    fn ask(&mut self, ballot: Ballot<P>, accepted: Option<Ballot<P>>) {
        let len = self.replica.len();
        let decided = self.replica.decided();
        let hash = self.replica.prefix().hash();
        self.effects.send(self.leader, LogMessage::Ask { ballot, accepted, len, decided, hash });
    }

    /// Tells the leader the greatest ballot that this peer knows, so that it gives up its own.
    fn refuse(&mut self) {
        if let Some(refusal) = self.replica.acceptor().refusal() {
            trace!(leader = ?self.leader, ?refusal, "refused a lower ballot");
            self.effects.send(self.leader, refusal);
        }
    }
}
