//! The state of an established leader, and what it sends: sync, accept, heartbeat.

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

/// The state of an established leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Leading<P> {
    ballot: Ballot<P>,
    /// The ballot under which the leader's initial log was accepted, and the length of that log.
    prior: Prior<P>,
    /// The length of the log when it was established. A sync must reach at least this far (invariant 4).
    initial_len: u64,
    progress: BTreeMap<P, Progress>,
    streaming: Streaming<P>,
    /// The number of decided entries that the learners were sent.
    sent_to_learners: u64,
    /// True if a peer may not know yet how much is decided.
    beat_due: bool,
    next_beat: Instant,
    since: Instant,
    /// The number of decided entries at the last heartbeat but one, and at the last.
    decided_before: (u64, u64),
    /// The members that the leader syncs in order to make them voters.
    candidates: Vec<P>,
    /// The spares that it syncs in order to add seats for them.
    recruits: Vec<P>,
}

/// The progress of a follower.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Progress {
    /// The length of the log that the follower was sent, once its sync has begun.
    sent: Option<u64>,
    /// The length of the log that the follower has on disk under this ballot.
    acked: u64,
    /// The time of its last acknowledgement.
    acked_at: Option<Instant>,
}

/// The log of a follower, as it reports it.
pub(crate) struct Reported<P> {
    pub(crate) accepted: Option<Ballot<P>>,
    pub(crate) len: u64,
    pub(crate) decided: u64,
    /// The running hash after the decided entries, if it is known.
    pub(crate) hash: Option<RunningHash>,
}

/// How much of the log a sync brings.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The length of the follower's log afterwards, unless it has more already. Later entries are streamed.
    pub(crate) len: u64,
    /// The greatest weight of decided entries. A follower that lacks more has to fetch them first.
    pub(crate) window: usize,
}

impl<P: Peer> Leading<P> {
    /// Returns the state of a new leader. `prior` is the ballot and the length of its initial log.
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
            decided_before: (decided, decided),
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

    /// Sets the members to sync in order to make them voters. The voters stay under review while there is one, so a
    /// leader that waits for its own disk nominates itself.
    pub(crate) fn nominate(&mut self, candidates: Vec<P>) {
        // The next beat tells a new candidate at once, so that it asks for the entries it lacks.
        self.beat_due |= candidates.iter().any(|candidate| !self.candidates.contains(candidate));
        self.candidates = candidates;
    }

    /// Sets the spares to sync in order to add seats for them.
    pub(crate) fn recruit(&mut self, spares: Vec<P>) {
        self.beat_due |= spares.iter().any(|spare| !self.recruits.contains(spare));
        self.recruits = spares;
    }

    /// Sends a peer no entries unless it fetches them.
    pub(crate) fn pause(&mut self, peer: P) {
        self.streaming.pause(peer);
        if let Some(progress) = self.progress.get_mut(&peer) {
            progress.sent = None;
        }
    }

    /// Ends a [pause](Self::pause). A heartbeat makes the peer ask for a sync before it falls behind again.
    pub(crate) fn resume(&mut self, peer: P) {
        self.streaming.resume(peer);
        self.beat_due = true;
    }

    /// Treats a peer like any other again, without assuming that it has caught up.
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

    /// Returns true if a follower has all entries that were decided a heartbeat ago. While members talk, there are always
    /// newer ones that it cannot have acknowledged yet.
    pub(crate) fn keeps_up(&self, follower: P) -> bool {
        self.acked(follower) >= self.decided_before.0
    }

    /// Returns true if a peer has said that it is behind.
    pub(crate) fn is_behind(&self, peer: P) -> bool {
        self.streaming.is_paused(peer)
    }

    /// Counts an acknowledgement, and decides the entries that have a quorum now.
    pub(crate) fn on_accepted(
        &mut self,
        from: P,
        len: u64,
        replica: &mut Replica<P>,
        now: Instant,
        effects: &mut Effects<P>,
    ) {
        let progress = self.progress.entry(from).or_default();
        progress.acked = progress.acked.max(len);
        progress.acked_at = Some(now);
        self.beat_due |= replica.decided() < replica.len() && replica.decide(|voter| self.acked(voter), effects);
    }

    /// Syncs a follower that has promised this ballot, unless that has been done.
    ///
    /// A late promise gets the same sync as a timely one. Its sender has heard the messages of the later entries
    /// meanwhile, and the stream only has to name them.
    pub(super) fn sync_promiser(
        &mut self,
        to: P,
        promise: &Promise<P>,
        peers: &Peers<P>,
        replica: &Replica<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        if !self.progress.contains_key(&to) {
            let Promise { accepted, len, decided, .. } = *promise;
            let theirs = Reported { accepted, len, decided, hash: replica.prefix().hash_at(decided) };
            let extent = Extent { len: self.initial_len, window: peers.pacing.opening_window(to) };
            self.sync(to, theirs, extent, replica, clock, effects);
        }
    }

    /// Sends a follower the entries that its log lacks.
    pub(crate) fn sync(
        &mut self,
        to: P,
        theirs: Reported<P>,
        extent: Extent,
        replica: &Replica<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let Reported { accepted, len, decided, hash } = theirs;
        let prefix = replica.prefix();
        let ballot = self.ballot;
        // Two logs agree as far as both know entries to be decided, and as far as both accepted them under one ballot.
        let decided_by_both = decided.min(prefix.decided());
        let accepted_by_both =
            if accepted == Some(ballot) { len.min(replica.len()) } else { self.prior.shared_with(accepted, len) };
        let start = accepted_by_both.max(decided_by_both);
        let prior = if accepted_by_both > decided_by_both { accepted } else { None };
        let known = prefix.hash_at(start);
        let is_agreed = start != decided || hash.is_none() || known.is_none() || known == hash;
        if start < prefix.base() || !is_agreed {
            return;
        }
        if self.is_syncing(to, start, clock.now) {
            return;
        }
        let total = extent.len.max(start);
        let window = self.streaming.sync_limit(to, extent.window);
        if prefix
            .between(start, total.min(prefix.decided()))
            .try_fold(window, |room, piece| room.checked_sub(piece.weight()))
            .is_none()
        {
            self.progress.entry(to).or_default().sent = None;
            return;
        }
        let mut from = start;
        let mut weight = 0;
        loop {
            let mut entries = within_message(replica.accepted_after(from));
            entries.truncate(total - from);
            let next = from + entries.len();
            weight += entries.weight();
            let regime = prefix.regime();
            let sync =
                LogMessage::Sync(SyncPiece { ballot, regime, prior, start, hash: known, from, entries, len: total });
            effects.send(to, sync);
            if next >= total || next == from {
                break;
            }
            from = next;
        }
        self.progress.entry(to).or_default().sent = (!self.streaming.is_paused(to)).then_some(total);
        self.streaming.note_sync(to, start..total, weight, clock);
    }

    /// Sends followers and learners the entries that they were not sent yet, and heartbeats. `is_unrivalled` matters
    /// only for [`Beat::sure`].
    pub(crate) fn flush(
        &mut self,
        is_unrivalled: impl FnOnce() -> bool,
        replica: &Replica<P>,
        peers: &Peers<P>,
        clock: Clock,
        effects: &mut Effects<P>,
    ) {
        let ballot = self.ballot;
        let decided = replica.decided();
        let len = replica.len();
        let beats = clock.now >= self.next_beat;
        // This runs after every input, and usually there is nothing to send.
        if !beats && self.has_sent(len, decided) {
            return;
        }
        let targets = self.targets(replica, peers);
        let told = self.send_accepts(&targets, replica, effects);
        let due = std::mem::take(&mut self.beat_due);
        if beats {
            self.next_beat = clock.now + clock.heartbeat;
            self.decided_before = (self.decided_before.1, decided);
        }
        let is_fed = |peer: &P| !self.streaming.is_paused(*peer);
        let synced =
            targets.iter().copied().filter(|peer| beats || due && !told.contains(peer) && is_fed(peer)).collect();
        let learners: Vec<P> = peers.members().reachable().filter(|peer| !targets.contains(peer)).collect();
        let regime = replica.decided_history();
        let sure = is_unrivalled() && self.has_fresh_quorum(replica, peers);
        effects.send_all(synced, LogMessage::Beat(Beat { ballot, regime, len, decided, sync: true, sure }));
        let sent_to_learners = std::mem::replace(&mut self.sent_to_learners, decided);
        let beat = LogMessage::Beat(Beat { ballot, regime, len, decided, sync: false, sure });
        if sent_to_learners < decided
            && sent_to_learners >= replica.prefix().base()
            && let Some(batch) = replica.prefix().batch(sent_to_learners)
        {
            let fed = learners.iter().copied().filter(is_fed);
            // A peer reports its log only after its welcome, which can take seconds on a thin link.
            let may_have_backlog = |peer: &P| peers.statuses().get(*peer).is_none() || peers.pacing.has_backlog(*peer);
            let (fetching, in_step) = fed.partition(may_have_backlog);
            effects.send_all(in_step, LogMessage::Learn(batch));
            // One that has caught up from another source answers with a fetch, which ends its backlog.
            if !beats {
                effects.send_all(fetching, beat.clone());
            }
        }
        if beats {
            effects.send_all(learners, beat);
        }
    }

    /// Returns true if every follower was sent `len` entries, and every peer the news that `decided` of them are
    /// decided.
    fn has_sent(&self, len: u64, decided: u64) -> bool {
        let is_behind = |progress: &Progress| progress.sent.is_some_and(|sent| sent < len);
        !self.beat_due && self.sent_to_learners == decided && !self.progress.values().any(is_behind)
    }

    /// Sends the targets the entries that they were not sent yet, and returns those that got any.
    fn send_accepts(&mut self, targets: &BTreeSet<P>, replica: &Replica<P>, effects: &mut Effects<P>) -> BTreeSet<P> {
        let ballot = self.ballot;
        let decided = replica.decided();
        let len = replica.len();
        let mut missing: BTreeMap<u64, Vec<P>> = BTreeMap::new();
        for (peer, progress) in &mut self.progress {
            // A follower that misses entries while it is away asks for them, and gets them at its own pace.
            progress.sent.take_if(|sent| *sent < len && !targets.contains(peer));
            if let Some(sent) = progress.sent.as_mut().filter(|sent| **sent < len) {
                missing.entry(std::mem::replace(sent, len)).or_default().push(*peer);
            }
        }
        let told = missing.values().flatten().copied().collect();
        for (mut sent, peers) in missing {
            while sent < len && sent >= replica.prefix().base() {
                let entries = within_message(replica.accepted_after(sent));
                let next = sent + entries.len();
                effects.send_all(peers.clone(), LogMessage::Accept { ballot, prev_len: sent, entries, decided });
                sent = next;
            }
        }
        told
    }

    /// Returns true if a quorum has answered since the last peer became reachable or was lost.
    fn has_fresh_quorum(&self, replica: &Replica<P>, peers: &Peers<P>) -> bool {
        let since = peers.members().changed_at();
        let answered = |voter: P| {
            let acked_at = || self.progress.get(&voter).and_then(|progress| progress.acked_at);
            voter == peers.me() || peers.members().is_reachable(voter) && acked_at() >= Some(since)
        };
        replica.prefix().config().is_some_and(|(_, config)| config.is_quorum(QuorumRule::TieBroken, answered))
    }

    /// Returns the reachable peers that should hold the whole log: the live voters, and the members that are to
    /// become voters.
    pub(crate) fn targets(&self, replica: &Replica<P>, peers: &Peers<P>) -> BTreeSet<P> {
        let mut targets = replica.live_voters();
        targets.extend(self.candidates.iter().chain(&self.recruits));
        targets.retain(|peer| *peer != peers.me() && peers.members().is_reachable(*peer));
        targets
    }
}
