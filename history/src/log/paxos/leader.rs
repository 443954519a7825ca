//! Phase 2 of Paxos: a leader copies its log to the others, and decides the entries that a quorum has stored.
//!
//! Suppose that a has just become the leader. The members b and c are voters, and d is not. Then a sends these
//! messages:
//!
//! | message | to | meaning |
//! | --- | --- | --- |
//! | `Sync` | b or c | Replace your log after this index with mine. It answers a promise, or a request. |
//! | `Accept` | b and c | Append these new entries. |
//! | `Learn` | d | These entries are decided. |
//! | `Beat` | everybody | My log is this long, and so much of it is decided. |
//!
//! The followers b and c hold the whole log and acknowledge what they have stored. The learner d gets decided entries
//! only. Once a and b have Ana's message on disk, they are a quorum of the three voters, and a decides it.
//!
//! The leader never repeats entries by itself. If c misses an `Accept`, it notices the gap at the next message, and
//! asks for a sync. A peer that is far behind instead fetches decided entries at its own pace, and may ask for a pause
//! in the stream meanwhile.
//!
//! The caller passes on only the promises, requests and acknowledgements that name this leader's ballot. Comments cite
//! the [invariants of the log](crate::log#invariants) by number.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::Effects;
use crate::log::entry::{Peer, RunningHash};
use crate::log::message::{Beat, LogMessage, Promise, SyncPiece};
use crate::log::paxos::choice::Prior;
use crate::log::paxos::streaming::Streaming;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;
use crate::log::replica::prefix::within_message;

/// The state of a leader that has completed phase 1. It lasts for one ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Leading<P> {
    ballot: Ballot<P>,
    /// The earlier ballot under which the leader's initial log was accepted, and the length of that log.
    prior: Prior<P>,
    /// The length of the log at the end of phase 1. A sync must reach at least this far. Otherwise a follower's shorter
    /// log, under this greater ballot, could outrank those that have the decided entries of earlier ballots (invariant
    /// 4).
    initial_len: u64,
    progress: BTreeMap<P, Progress>,
    streaming: Streaming<P>,
    /// The number of decided entries when the learners were last sent any.
    sent_to_learners: u64,
    /// True if the followers should get a `Beat` before the next heartbeat, for example because more is decided.
    beat_due: bool,
    /// The time of the next heartbeat.
    next_beat: Instant,
    /// The time at which this peer began to lead.
    since: Instant,
    decided_at: DecidedAt,
    /// The members that the leader syncs in order to make them voters.
    candidates: Vec<P>,
    /// The members that the leader syncs in order to raise a fixed number of voters.
    recruits: Vec<P>,
}

/// The number of decided entries at each of the last two heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct DecidedAt {
    previous_beat: u64,
    last_beat: u64,
}

/// How much of the log a follower has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Progress {
    /// The length of the log that the follower was sent. While this is `None`, it needs a sync and gets no `Accept`.
    sent: Option<u64>,
    /// The length of the log that the follower has on disk under this ballot.
    acked: u64,
    /// The time of its last acknowledgement.
    acked_at: Option<Instant>,
}

/// The log of a follower, as it reports it.
pub(crate) struct Reported<P> {
    /// The ballot under which the follower accepted its log.
    pub(crate) accepted: Option<Ballot<P>>,
    pub(crate) len: u64,
    pub(crate) decided: u64,
    /// The running hash of the decided entries, if it is known.
    pub(crate) hash: Option<RunningHash>,
}

/// How much of the log a sync brings.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The length of the follower's log afterwards, unless it has more already. Later entries follow in an `Accept`.
    pub(crate) len: u64,
    /// The greatest weight of decided entries. A follower that lacks more has to fetch them first.
    pub(crate) window: usize,
}

/// The entries that a sync brings, with the evidence by which the follower checks that the logs agree before them.
struct SyncSpan<P> {
    /// The index up to which the follower keeps its log.
    start: u64,
    /// The length of the follower's log afterwards.
    end: u64,
    /// The ballot that vouches for the entries up to `start`, if they are not all decided at both peers.
    prior: Option<Ballot<P>>,
    /// The running hash at `start`, if the leader has decided that index.
    hash: Option<RunningHash>,
}

impl<P: Peer> Leading<P> {
    /// Returns the state of a leader whose replica has just accepted the chosen log under `ballot`.
    pub(super) fn new(ballot: Ballot<P>, prior: Prior<P>, replica: &Replica<P>, now: Instant) -> Self {
        let decided = replica.decided();
        Self {
            ballot,
            prior,
            initial_len: replica.len(),
            progress: BTreeMap::new(),
            streaming: Streaming::new(),
            sent_to_learners: decided,
            beat_due: true,
            next_beat: now,
            since: now,
            decided_at: DecidedAt { previous_beat: decided, last_beat: decided },
            candidates: Vec::new(),
            recruits: Vec::new(),
        }
    }

    pub(crate) fn ballot(&self) -> Ballot<P> {
        self.ballot
    }

    pub(crate) fn since(&self) -> Instant {
        self.since
    }

    pub(crate) fn next_beat(&self) -> Instant {
        self.next_beat
    }

    pub(crate) fn has_candidates(&self) -> bool {
        !self.candidates.is_empty()
    }

    /// Sets the members to sync in order to make them voters.
    ///
    /// The choice of voters is reviewed after every input for as long as there is a candidate. So a leader that has no
    /// vote nominates itself while it waits for its own disk.
    pub(crate) fn nominate(&mut self, candidates: Vec<P>) {
        // A beat tells a new candidate at once, so that it asks for the entries that it lacks.
        self.beat_due |= candidates.iter().any(|candidate| !self.candidates.contains(candidate));
        self.candidates = candidates;
    }

    /// Sets the spares to sync, so that they can get a vote when a fixed number of voters is raised. A beat tells a new
    /// one at once.
    pub(crate) fn recruit(&mut self, spares: Vec<P>) {
        self.beat_due |= spares.iter().any(|spare| !self.recruits.contains(spare));
        self.recruits = spares;
    }

    /// Stops streaming to a peer that is behind, because entries that it cannot use yet would crowd out its catch-up.
    pub(crate) fn pause(&mut self, peer: P) {
        self.streaming.pause(peer);
        if let Some(progress) = self.progress.get_mut(&peer) {
            progress.sent = None;
        }
    }

    /// Ends the pause of a peer that has caught up. A beat makes it ask for a sync before it falls behind again.
    pub(crate) fn resume(&mut self, peer: P) {
        self.streaming.resume(peer);
        self.beat_due = true;
    }

    /// Ends the pause of a peer without assuming that it has caught up.
    pub(crate) fn forget_pause(&mut self, peer: P) {
        self.streaming.forget(peer);
    }

    /// Returns true if a sync that is under way brings a peer the entries after `index`.
    pub(crate) fn is_syncing(&self, peer: P, index: u64, now: Instant) -> bool {
        self.streaming.is_bringing(peer, index, now)
    }

    /// Returns the length of the log that a follower has on disk.
    pub(crate) fn acked(&self, follower: P) -> u64 {
        self.progress.get(&follower).map_or(0, |progress| progress.acked)
    }

    /// Returns true if a follower has all entries that were decided a whole heartbeat ago. Requiring the very latest
    /// would keep it from ever becoming a voter while people chat, because there is always one that it has yet to
    /// acknowledge.
    pub(crate) fn keeps_up(&self, follower: P) -> bool {
        self.acked(follower) >= self.decided_at.previous_beat
    }

    /// Returns true if a peer has said that it is behind.
    pub(crate) fn is_behind(&self, peer: P) -> bool {
        self.streaming.is_paused(peer)
    }

    /// Notes that a peer has `len` entries on disk under this ballot, and decides those that thereby have a quorum.
    pub(crate) fn on_accepted(
        &mut self,
        from: P,
        len: u64,
        replica: &mut Replica<P>,
        now: Instant,
        effects: &mut Effects<P>,
    ) {
        let progress = self.progress.entry(from).or_default();
        // Acknowledgements can arrive out of order, and a log only grows under one ballot.
        progress.acked = progress.acked.max(len);
        progress.acked_at = Some(now);
        if replica.decided() < replica.len() {
            let has_decided_more = replica.decide(|voter| self.acked(voter), effects);
            self.beat_due |= has_decided_more;
        }
    }

    /// Syncs a follower that has promised this ballot, unless that has been done.
    pub(super) fn sync_promiser(
        &mut self,
        to: P,
        promise: &Promise<P>,
        peers: &Peers<P>,
        replica: &Replica<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        if self.progress.contains_key(&to) {
            return;
        }
        // A promise carries no hash, so it is left to the follower to compare the decided entries.
        let Promise { accepted, len, decided, .. } = *promise;
        let theirs = Reported { accepted, len, decided, hash: replica.prefix().hash_at(decided) };
        // Even a late promise gets only the initial log. Its sender has received the later messages from their authors
        // meanwhile. A sync would carry them a second time, whereas an `Accept` can merely name them by their ids.
        let extent = Extent { len: self.initial_len, window: peers.pacing.opening_window(to) };
        self.sync(to, theirs, extent, replica, clock, effects);
    }

    /// Sends a follower the entries that its log lacks, unless it has to fetch decided ones first.
    pub(crate) fn sync(
        &mut self,
        to: P,
        theirs: Reported<P>,
        extent: Extent,
        replica: &Replica<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let Some(span) = self.sync_span(&theirs, extent, replica) else { return };
        // A follower keeps asking until its sync arrives, and each copy would make a slow link's queue longer.
        if self.is_syncing(to, span.start, clock.now) {
            return;
        }

        // Chat would wait behind a long sync. Decided entries can be fetched in small batches instead, so only they are
        // limited. The undecided ones have to come with the sync in any case.
        let limit = self.streaming.sync_limit(to, extent.window);
        let mut decided_pieces = replica.prefix().between(span.start, span.end.min(replica.decided()));
        let room_left = decided_pieces.try_fold(limit, |room, piece| room.checked_sub(piece.weight()));
        // The follower stays out of the stream. A heartbeat shows it what is decided, and it fetches that.
        if room_left.is_none() {
            self.progress.entry(to).or_default().sent = None;
            return;
        }

        let weight = self.send_sync(to, &span, replica, effects);
        let sent = if self.streaming.is_paused(to) { None } else { Some(span.end) };
        self.progress.entry(to).or_default().sent = sent;
        self.streaming.note_sync(to, span.start..span.end, weight, clock);
    }

    /// Returns a span that starts at the last index up to which a follower's log is known to agree with this one.
    /// Returns `None` if the entries after that have left memory, or if the two peers have decided different ones
    /// before it.
    fn sync_span(&self, theirs: &Reported<P>, extent: Extent, replica: &Replica<P>) -> Option<SyncSpan<P>> {
        let prefix = replica.prefix();
        // Two logs agree as far as both know entries to be decided (invariant 1), and as far as both accepted them
        // under one ballot (invariant 3). Beyond that, the follower may have entries of a leader that was superseded.
        let decided_by_both = theirs.decided.min(prefix.decided());
        let accepted_by_both = if theirs.accepted == Some(self.ballot) {
            theirs.len.min(replica.len())
        } else {
            self.prior.shared_with(theirs.accepted, theirs.len)
        };
        let start = accepted_by_both.max(decided_by_both);
        let prior = if accepted_by_both > decided_by_both { theirs.accepted } else { None };

        let hash = prefix.hash_at(start);
        // The follower's hash is the one at the end of its decided entries, so it says nothing about any other start.
        let can_compare = start == theirs.decided && theirs.hash.is_some() && hash.is_some();
        if start < prefix.base() || (can_compare && hash != theirs.hash) {
            return None;
        }
        Some(SyncSpan { start, end: extent.len.max(start), prior, hash })
    }

    /// Sends the entries of a sync in as many pieces as they need, and returns their weight.
    fn send_sync(&self, to: P, span: &SyncSpan<P>, replica: &Replica<P>, effects: &mut Effects<P>) -> usize {
        let SyncSpan { start, end, prior, hash } = *span;
        let ballot = self.ballot;
        let history_id = replica.decided_history();
        let mut from = start;
        let mut weight = 0;
        // Even a follower that lacks nothing gets one empty piece, which makes it accept its log under this ballot.
        loop {
            let mut entries = within_message(replica.accepted_after(from));
            entries.truncate(end - from);
            let next = from + entries.len();
            weight += entries.weight();
            let piece = SyncPiece { ballot, history_id, prior, start, hash, from, entries, len: end };
            effects.send(to, LogMessage::Sync(piece));
            if next >= end || next == from {
                return weight;
            }
            from = next;
        }
    }

    /// Sends followers and learners the entries that they were not sent yet, and beats.
    ///
    /// `is_unrivalled` says whether the group prefers this log to every other history in reach, such as that of a group
    /// which was founded apart. It matters only for [`Beat::sure`].
    pub(crate) fn flush(
        &mut self,
        is_unrivalled: impl FnOnce() -> bool,
        replica: &Replica<P>,
        peers: &Peers<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let decided = replica.decided();
        let len = replica.len();
        let is_heartbeat = clock.now >= self.next_beat;
        // This runs after every input, and usually there is nothing to send.
        if !is_heartbeat && self.has_sent(len, decided) {
            return;
        }
        let followers = self.targets(replica, peers);
        let got_accept = self.send_accepts(&followers, replica, effects);
        let has_news = std::mem::take(&mut self.beat_due);
        if is_heartbeat {
            self.next_beat = clock.now + clock.heartbeat;
            self.decided_at = DecidedAt { previous_beat: self.decided_at.last_beat, last_beat: decided };
        }

        // Members of another history give up decided entries for a sure leader, so it must be able to decide new ones.
        let sure = is_unrivalled() && self.has_fresh_quorum(replica, peers);
        let beat = Beat { ballot: self.ballot, history_id: replica.decided_history(), len, decided, sync: false, sure };

        // An `Accept` carries the decided length too, and a paused follower gets only the regular heartbeats.
        let needs_news = |peer: &P| has_news && !got_accept.contains(peer) && !self.streaming.is_paused(*peer);
        let followers_to_beat = followers.iter().copied().filter(|peer| is_heartbeat || needs_news(peer)).collect();
        effects.send_all(followers_to_beat, LogMessage::Beat(Beat { sync: true, ..beat }));

        let learners: Vec<P> = peers.members().reachable().filter(|peer| !followers.contains(peer)).collect();
        let passed_over = self.send_decided(&learners, replica, peers, effects);
        // A learner that was passed over may have caught up from another source. A beat makes it fetch, which shows
        // that.
        let learners_to_beat = if is_heartbeat { learners } else { passed_over };
        effects.send_all(learners_to_beat, LogMessage::Beat(beat));
    }

    /// Returns true if every follower in the stream was sent `len` entries, and every peer the news that `decided` of
    /// them are decided.
    fn has_sent(&self, len: u64, decided: u64) -> bool {
        let is_behind = |progress: &Progress| progress.sent.is_some_and(|sent| sent < len);
        !self.beat_due && self.sent_to_learners == decided && !self.progress.values().any(is_behind)
    }

    /// Sends the followers the entries that they were not sent yet, and returns those for which there were any.
    fn send_accepts(&mut self, followers: &BTreeSet<P>, replica: &Replica<P>, effects: &mut Effects<P>) -> BTreeSet<P> {
        let ballot = self.ballot;
        let decided = replica.decided();
        let len = replica.len();
        // Followers that were sent equally much share their messages, which are then encoded only once.
        let mut by_sent: BTreeMap<u64, Vec<P>> = BTreeMap::new();
        for (peer, progress) in &mut self.progress {
            let Some(sent) = progress.sent else { continue };
            if sent >= len {
                continue;
            }
            if followers.contains(peer) {
                progress.sent = Some(len);
                by_sent.entry(sent).or_default().push(*peer);
            } else {
                // A follower that misses entries while it is away asks for them, and gets them at its own pace.
                progress.sent = None;
            }
        }
        let receivers = by_sent.values().flatten().copied().collect();
        for (mut sent, peers) in by_sent {
            // Entries that have left memory are decided, and the followers fetch them after the next heartbeat.
            while sent < len && sent >= replica.prefix().base() {
                let entries = within_message(replica.accepted_after(sent));
                let next = sent + entries.len();
                effects.send_all(peers.clone(), LogMessage::Accept { ballot, prev_len: sent, entries, decided });
                sent = next;
            }
        }
        receivers
    }

    /// Sends the learners `to` one message of newly decided entries. They fetch whatever does not fit.
    ///
    /// Returns the learners that were passed over because they may lack earlier entries, and so would discard these.
    fn send_decided(&mut self, to: &[P], replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) -> Vec<P> {
        let sent = self.sent_to_learners;
        self.sent_to_learners = replica.decided();
        if sent >= replica.decided() || sent < replica.prefix().base() {
            return Vec::new();
        }
        let Some(batch) = replica.prefix().batch(sent) else { return Vec::new() };
        let unpaused = to.iter().copied().filter(|peer| !self.streaming.is_paused(*peer));
        // A newcomer reports its log only after the leader has answered its request to join, which can take seconds on
        // a thin link. Until then, it may lack earlier entries without the leader knowing.
        let may_have_backlog = |peer: &P| peers.statuses().get(*peer).is_none() || peers.pacing.has_backlog(*peer);
        let (passed_over, up_to_date) = unpaused.partition(may_have_backlog);
        effects.send_all(up_to_date, LogMessage::Learn(batch));
        passed_over
    }

    /// Returns true if a quorum has answered since the last peer became reachable or was lost.
    fn has_fresh_quorum(&self, replica: &Replica<P>, peers: &Peers<P>) -> bool {
        let Some(config) = replica.prefix().config() else { return false };
        let changed_at = peers.members().changed_at();
        let acked_at = |voter: P| self.progress.get(&voter).and_then(|progress| progress.acked_at);
        let has_answered = |voter: P| peers.members().is_reachable(voter) && acked_at(voter) >= Some(changed_at);
        // Exactly half of the voters suffice if they include the configuration's tie-breaker.
        config.is_quorum(QuorumRule::TieBroken, |voter| voter == peers.me() || has_answered(voter))
    }

    /// Returns the reachable followers, which should hold the whole log. They are the voters, those that an undecided
    /// entry names as voters, and the members that are catching up to become voters.
    pub(crate) fn targets(&self, replica: &Replica<P>, peers: &Peers<P>) -> BTreeSet<P> {
        let mut targets = replica.live_voters();
        targets.extend(self.candidates.iter().chain(&self.recruits));
        targets.retain(|peer| *peer != peers.me() && peers.members().is_reachable(*peer));
        targets
    }
}
