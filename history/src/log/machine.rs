//! The state machine of one member's log: it hands each input to the parts that it concerns.

use std::time::{Duration, Instant};

use bytes::Bytes;

use super::catch_up::learner::{CatchUp, Learner};
use super::clock::Clock;
use super::effects::{AfterSync, Effects, Review};
use super::limits::TAKEOVER_TIMEOUT;
use super::merge::preference::Preference;
use super::message::{Beat, Lesson};
use super::paxos::follower::Follower;
use super::paxos::leader::Reported;
use super::paxos::proposer::{Lead, Proposer};
use super::peers::{LeaderView, Peers};
use super::reconfiguration::voters::Voters;
use super::replica::Replica;
use super::{
    Config, DiskState, Durable, Entries, Entry, Log, LogConfig, LogEvent, LogMessage, LogTransmit, Loss, Peer, Piece,
    Read, Write,
};
use crate::{Batch, Index, Regime, Session};

impl<P: Peer> Log<P> {
    /// Returns the log of a newcomer: empty, and of no regime until a peer sends entries.
    pub fn new(me: P, config: LogConfig, now: Instant) -> Self {
        Self::restore(me, config, Durable::default(), now)
    }

    /// Returns the log of a group's founder. It begins with a configuration of the founder alone, which is decided at
    /// once.
    pub fn found(me: P, config: LogConfig, now: Instant) -> Self {
        let mut log = Self::new(me, config, now);
        log.begin(now);
        log
    }

    /// Returns the log of a member that restarts with the content of its disk. It delivers the decided entries again
    /// from the start.
    pub fn restore(me: P, config: LogConfig, durable: Durable<P>, now: Instant) -> Self {
        let mut effects = Effects::new();
        let mut replica = Replica::new(me, durable, &mut effects);
        replica.review_snapshot(&config, false, &mut effects);
        let mut peers = Peers::new(me, now);
        peers.is_state_durable = config.has_store;
        Self {
            config,
            clock: Clock { now, heartbeat: config.heartbeat, patience: 4 * config.heartbeat },
            replica,
            peers,
            lead: Lead::new(),
            asks_at: None,
            catch_up: CatchUp::new(),
            preference: Preference::new(),
            voters: Voters::new(),
            effects,
        }
    }

    /// Turns a newcomer's log into a founder's: see [`found`](Self::found). Does nothing if the log has entries.
    pub fn begin(&mut self, now: Instant) {
        if self.replica.is_blank() {
            self.step(now, |log| log.replica.begin(log.peers.foundation(), &mut log.effects));
        }
    }

    /// Fixes the number of voters at that of the `founders`, which must be odd and at most
    /// [`MAX_VOTERS`](crate::MAX_VOTERS). From now on this peer can begin only one log, whose first configuration names
    /// the founders. A voter is replaced only by a peer that reports a [disk with the history](Self::handle_disk).
    pub fn fix_voters(&mut self, founders: &[P], now: Instant) {
        let mut founders = founders.to_vec();
        founders.sort_unstable();
        self.step(now, |log| log.peers.founders = Config::of(&founders));
    }

    /// Notes whether the application still lacks the state that replaces entries missing from this peer's disk.
    /// Meanwhile the peer acknowledges nothing and takes no other voter's place, so a majority always has the state.
    pub fn handle_restoring(&mut self, is_restoring: bool, now: Instant) {
        let is_state_durable = self.config.has_store && !is_restoring;
        if self.peers.is_state_durable != is_state_durable {
            self.effects.review(Review::Voters);
            // A follower repeats its acknowledgement at each heartbeat, but a leader does not.
            if let Some(leading) = self.lead.leading() {
                self.effects.acknowledge_when_written(self.peers.me(), leading.ballot(), self.replica.len());
            }
            self.step(now, |log| log.peers.is_state_durable = is_state_durable);
        }
    }

    /// Gives up the ballot under which this peer leads. If it is still elected, it prepares a greater one.
    pub fn resign(&mut self, now: Instant) {
        self.step(now, |log| log.lead.end());
    }

    /// Takes a snapshot soon, unless the last one covers all decided entries.
    pub fn request_snapshot(&mut self, now: Instant) {
        let decided = self.replica.decided();
        self.step(now, |log| log.replica.snapshots_mut().request(decided));
    }

    /// Drops the entries up to `index` from memory, as far as a snapshot covers them. A store may then delete those
    /// before [`first_in_memory`](Self::first_in_memory).
    pub fn expire(&mut self, index: u64, now: Instant) {
        self.step(now, |log| log.replica.snapshots_mut().expired = index);
    }

    /// Handles the result of an election. The leader may be this peer itself.
    pub fn handle_leader(&mut self, leader: Option<P>, now: Instant) {
        self.step(now, |log| {
            if log.peers.elect(leader) {
                log.catch_up.cancel_switch();
                log.effects.review(Review::Preference);
                log.peers.report_to_leader(&log.replica, &mut log.effects);
            }
            log.lead.elect(log.peers.is_elected(), now);
        });
    }

    /// Handles a peer that became reachable: the two compare their decided entries.
    pub fn handle_reachable(&mut self, peer: P, now: Instant) {
        self.step(now, |log| {
            if peer != log.peers.me() {
                log.peers.reach(peer, now);
                log.effects.review(Review::Voters);
                log.peers.report(peer, &log.replica, &mut log.effects);
            }
        });
    }

    /// Compares the decided entries here with a peer's. The caller does this now and then, with a reachable peer chosen
    /// at random. While a leader has a quorum, its heartbeats do more than this. A peer that has not sent its standing
    /// is asked too, since that message may be lost.
    pub fn compare(&mut self, peer: P, now: Instant) {
        self.step(now, |log| {
            let (members, statuses) = (log.peers.members(), log.peers.statuses());
            let unheard =
                members.reachable().find(|other| statuses.get(*other).is_none()).filter(|other| *other != peer);
            for peer in unheard.into_iter().chain(members.is_reachable(peer).then_some(peer)) {
                log.peers.report(peer, &log.replica, &mut log.effects);
            }
        });
    }

    /// Handles the loss of a peer. The caller may repeat the call when it learns more about the reason.
    pub fn handle_unreachable(&mut self, peer: P, loss: Loss, now: Instant) {
        self.step(now, |log| {
            log.peers.lose(peer, loss, now);
            log.catch_up.end_fetch(peer);
            log.effects.review(Review::Voters);
            log.effects.review(Review::Preference);
        });
    }

    /// Notes the [state of another peer's disk](Self::disk_state), or the default once that peer is out of reach.
    pub fn handle_disk(&mut self, peer: P, disk: DiskState, now: Instant) {
        self.step(now, |log| {
            log.peers.note_disk(peer, disk);
            log.effects.review(if log.peers.founders.is_some() { Review::Voters } else { Review::Quorum });
        });
    }

    /// Handles the list of members, the highest-ranked first, this peer among them.
    pub fn handle_members(&mut self, ranked: &[P], now: Instant) {
        self.step(now, |log| {
            log.peers.rank(ranked, &log.replica);
            log.effects.review(Review::Voters);
        });
    }

    /// Handles a message from a peer.
    pub fn handle_message(&mut self, from: P, message: LogMessage<P>, now: Instant) {
        self.step(now, |log| {
            if from != log.peers.me() && message.is_sound(from) {
                log.receive(from, message);
            }
        });
    }

    /// Handles the news that all writes up to this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Instant) {
        self.step(now, |log| log.effects.disk.written(ticket));
    }

    /// Handles the entries that [`poll_read`](Self::poll_read) asked for: those after `read.from`, at most
    /// [`MAX_MESSAGE_BYTES`](crate::MAX_MESSAGE_BYTES) and [`MAX_MESSAGE_ENTRIES`](crate::MAX_MESSAGE_ENTRIES) of them.
    /// The caller reads them after all writes that it polled before.
    pub fn handle_read(&mut self, read: Read<P>, entries: Entries<P>, now: Instant) {
        self.step(now, |log| log.learner().on_read(read, entries));
    }

    /// Stops this peer from raising a ballot, except in a takeover, or lets it again. One that no quorum can answer would
    /// only unseat a healthy leader later.
    pub fn hold_back(&mut self, is_held_back: bool, now: Instant) {
        if self.lead.is_held_back != is_held_back {
            self.step(now, |log| log.lead.is_held_back = is_held_back);
        }
    }

    /// Sets how much longer than usual an answer may take, because links are slow.
    pub fn set_slack(&mut self, slack: Duration) {
        self.clock.patience = 4 * self.clock.heartbeat + slack;
    }

    /// Advances the time to `now`. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.step(now, |_| {});
    }

    /// Appends lines to the log. Returns true if this peer leads, has room, and the lines are the next of their
    /// session. Otherwise nothing changes.
    pub fn propose(&mut self, lines: Batch) -> bool {
        self.proposer().propose(Piece::Lines(lines))
    }

    /// Appends an [`Entry::Skip`]: nobody has the lines of `session` below `next`. Returns true if this peer leads, has
    /// room, and the log still waits for such lines.
    pub fn skip(&mut self, session: Session, next: u64) -> bool {
        self.proposer().propose(Entry::Skip { session, next }.into())
    }

    /// Appends a note to the log. Returns true if this peer leads and has room.
    pub fn note(&mut self, tag: u16, body: Bytes) -> bool {
        self.proposer().propose(Entry::Note { tag, body }.into())
    }

    /// Completes a snapshot with the application's state at a place, as [`LogEvent::SnapshotDue`] asked. Returns true
    /// if the log takes it. Returns false if the state is longer than [`MAX_STATE_BYTES`](crate::MAX_STATE_BYTES), or
    /// if the log no longer waits for that place.
    pub fn keep_state(&mut self, index: Index, state: Bytes) -> bool {
        self.replica.keep_state(index, state, &mut self.effects)
    }

    /// Begins a takeover: a person has said that the [missing voters](Self::missing_voters), exactly `lost`, are dead.
    /// The reachable members go on without them, in a new regime. Returns false if no voter is missing, if `lost`
    /// differs, if this peer is not the elected leader, or if [disks are lacking](Self::disks_lacking).
    pub fn takeover(&mut self, lost: &[P], now: Instant) -> bool {
        let missing = self.missing_voters();
        let mut lost = lost.to_vec();
        lost.sort_unstable();
        let may = self.peers.is_elected() && !missing.is_empty() && missing == lost && self.disks_lacking() == 0;
        if may {
            self.step(now, |log| log.proposer().prepare(true));
        }
        may
    }

    /// Begins to leave the group. [`LogEvent::Left`] says when this peer may go, after 2 s at the latest.
    pub fn leave(&mut self, now: Instant) {
        self.step(now, |log| {
            log.voters.leave(now, log.clock);
            log.effects.review(Review::Voters);
        });
    }

    /// Returns the next batch for the disk.
    pub fn poll_write(&mut self) -> Option<Write<P>> {
        self.effects.disk.poll()
    }

    /// Returns the next message to send, in the order to send them.
    pub fn poll_transmit(&mut self) -> Option<LogTransmit<P>> {
        if self.effects.is_idle() {
            self.effects.send_ack();
            if let Some(leading) = self.lead.leading_mut() {
                leading.flush(self.preference.best(), &self.replica, &self.peers, self.clock, &mut self.effects);
            }
        }
        self.effects.poll_transmit()
    }

    /// Returns the next event, in the order in which they happened.
    pub fn poll_event(&mut self) -> Option<LogEvent<P>> {
        self.effects.poll_event()
    }

    /// Returns the next request to read the store. The caller passes the result to [`handle_read`](Self::handle_read).
    pub fn poll_read(&mut self) -> Option<Read<P>> {
        self.effects.poll_read()
    }

    fn step(&mut self, now: Instant, input: impl FnOnce(&mut Self)) {
        self.clock.now = self.clock.now.max(now);
        input(self);
        while let Some(output) = self.effects.disk.pop_written() {
            self.release(output);
        }
        self.advance();
    }

    fn receive(&mut self, peer: P, message: LogMessage<P>) {
        match message {
            LogMessage::Prepare(theirs) => {
                // In a takeover, any reachable peer gets an answer.
                if self.peers.leader() == Some(peer) || theirs.person && self.peers.members().is_reachable(peer) {
                    self.follower(peer).on_prepare(theirs);
                }
            }
            LogMessage::Promise(theirs) => {
                let lacks = self.proposer().on_promise(peer, theirs);
                self.fetch(lacks);
            }
            LogMessage::More { ballot, from } => self.follower(peer).on_more(ballot, from),
            LogMessage::Sync(piece) => {
                if !self.follower(peer).on_sync(piece) {
                    self.peers.report(peer, &self.replica, &mut self.effects);
                }
            }
            LogMessage::Accept { ballot, prev_len, entries, decided } => {
                self.follower(peer).on_accept(ballot, prev_len, entries, decided);
            }
            LogMessage::Accepted { ballot, len } => self.proposer().on_accepted(peer, ballot, len),
            LogMessage::Beat(beat) => self.on_beat(peer, &beat),
            LogMessage::Ask { ballot, accepted, len, decided, hash } => {
                self.proposer().on_ask(peer, ballot, Reported { accepted, len, decided, hash: Some(hash) });
            }
            LogMessage::Nack { promised } => self.replica.see(Some(promised)),
            LogMessage::Stale { chain, decided } => {
                self.lead.preparing_mut().into_iter().for_each(|preparing| preparing.note_withdrawn(peer));
                let is_behind = self.replica.decided() < decided && self.replica.is_of(Some(chain));
                self.fetch(self.lead.preparing().filter(|_| is_behind).map(|_| (peer, chain)));
            }
            LogMessage::Fetch { regime, from, hash } => self.learner().on_fetch(peer, regime, from, hash),
            LogMessage::Learn(batch) => self.on_learn(peer, batch),
            LogMessage::Snapshot(piece) => {
                if self.learner().on_snapshot(peer, piece) {
                    self.lead.end();
                }
            }
            LogMessage::Status { standing, reply } => self.learner().on_status(peer, standing, reply),
            LogMessage::Leaving => self.peers.leave(peer, &mut self.effects),
        }
    }

    fn on_beat(&mut self, from: P, beat: &Beat<P>) {
        let is_elected = self.peers.leader() == Some(from);
        if self.follower(from).on_beat(beat, is_elected) {
            if is_elected {
                let Beat { ballot, regime, sure, .. } = *beat;
                self.peers.note_view(LeaderView { ballot, regime, sure }, &mut self.effects);
            }
            self.learner().on_beat(from, beat);
        }
    }

    fn on_learn(&mut self, from: P, batch: Lesson<P>) {
        if let Some(is_displaced) = self.learner().on_learn(from, batch) {
            if is_displaced {
                self.lead.end();
            }
            let lacks = self.proposer().establish();
            self.fetch(lacks);
        }
    }

    /// Lets output go whose changes are on disk.
    fn release(&mut self, output: AfterSync<P>) {
        match output {
            AfterSync::Send(to, message) => self.effects.send(to, *message),
            // Another log has replaced the accepted one since, perhaps one of another regime.
            AfterSync::Accepted(_, ballot, _) if self.replica.acceptor().accepted() != Some(ballot) => {}
            AfterSync::Accepted(..) if self.config.has_store && !self.peers.is_state_durable => {}
            AfterSync::Accepted(to, ballot, len) if to == self.peers.me() => {
                self.proposer().on_accepted(to, ballot, len);
            }
            AfterSync::Accepted(to, ballot, len) => self.effects.acknowledge(to, ballot, len),
            AfterSync::OwnPromise(ballot) => {
                let lacks = self.proposer().on_own_promise(ballot);
                self.fetch(lacks);
            }
            AfterSync::Snapshot(index) => self.replica.snapshot_written(index),
        }
    }

    /// Does the work that is due after any change.
    fn advance(&mut self) {
        let now = self.clock.now;
        self.catch_up.review(self.replica.decided_history());
        if self.begins_at().is_some_and(|at| at <= now) {
            self.replica.begin(self.peers.foundation(), &mut self.effects);
        }
        if self.peers.must_adopt(&self.replica) {
            self.lead.elect(false, now);
            self.learner().pursue_switch();
        } else if self.peers.is_elected() && self.lead.elected_at().is_none() {
            self.lead.elect(true, now);
        }
        self.proposer().outbid();
        let leads = self.lead.leading().is_some();
        self.preference.review(leads, &self.replica, &self.peers, self.clock, &mut self.effects);
        let lacks = self.proposer().advance();
        self.fetch(lacks);
        if let Some(leading) = self.lead.leading_mut()
            && let Some(next) = self.voters.review(leading, &self.replica, &self.peers, now, &mut self.effects)
        {
            self.proposer().append(Entry::Config(next).into());
        }
        let leading = self.lead.leading();
        self.voters.advance_departure(leading, &self.replica, &self.peers, self.clock, &mut self.effects);
        self.voters.confirm_to_leaving(&self.replica, &self.peers, &mut self.effects);
        self.voters.review_quorum(&self.replica, &self.peers, &mut self.effects);
        let prepares = self.lead.preparing().is_some();
        self.replica.review_snapshot(&self.config, prepares, &mut self.effects);
    }

    /// Returns the time at which a leader that finds no log anywhere begins one. An earlier log may exist at a member
    /// that died before it could share it. If that member comes back, two groups meet.
    pub(crate) fn begins_at(&self) -> Option<Instant> {
        let may_begin = self.replica.is_blank()
            && !self.peers.statuses().any_elsewhere(None)
            && !self.peers.reaches_stored_history();
        self.lead.elected_at().filter(|_| may_begin).map(|since| since + TAKEOVER_TIMEOUT)
    }

    /// Fetches decided entries that a future leader lacks.
    fn fetch(&mut self, lacks: Option<(P, Regime<P>)>) {
        if let Some((peer, regime)) = lacks {
            self.learner().fetch(peer, regime);
        }
    }

    fn follower(&mut self, leader: P) -> Follower<'_, P> {
        let Self { clock, asks_at, replica, effects, .. } = self;
        Follower { leader, clock: *clock, asks_at, replica, effects }
    }

    fn proposer(&mut self) -> Proposer<'_, P> {
        let Self { lead, clock, peers, replica, effects, .. } = self;
        Proposer { lead, clock: *clock, peers, replica, effects }
    }

    fn learner(&mut self) -> Learner<'_, P> {
        let Self { catch_up, config, clock, peers, replica, effects, .. } = self;
        Learner { catch_up, has_store: config.has_store, clock: *clock, peers, replica, effects }
    }
}
