//! The inputs and outputs of one member's replicated log, a Paxos state machine that does no I/O.
//!
//! The caller reports what happens through the `handle_*` methods, and takes what is to be done from the `poll_*`
//! methods. For example, when a follower gets new entries:
//!
//! 1. [`Log::handle_message`] takes the leader's `Accept`.
//! 2. [`Log::poll_write`] returns the entries for the disk, with a ticket.
//! 3. [`Log::handle_written`] takes that ticket once they would survive a crash.
//! 4. Only then does [`Log::poll_transmit`] return the acknowledgement, because the leader counts it as a vote.
//!
//! The methods here decide little themselves. Most pass their input through [`Log::step`], which then does all work
//! that has become due, and checks the invariants. The election is outside the log, and only says who should try to
//! lead.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::catch_up::state::CatchUp;
use super::clock::Clock;
use super::effects::{Effects, Review};
use super::merge::policy;
use super::merge::preference::Preference;
use super::merge::takeover::Attempt;
use super::message::dropped;
use super::paxos::lead::{Lead, Mandate};
use super::peers::Peers;
use super::reconfiguration::fixed;
use super::reconfiguration::voters::Voters;
use super::refusal::TakeoverRefusal;
use super::replica::{Phase, Replica};
use super::{
    Chain, Config, DiskState, Durable, Entries, Entry, Log, LogConfig, LogEvent, LogMessage, LogTransmit, Loss, Peer,
    Piece, Read, Swap, Write,
};
use crate::{Batch, Eraser, Index, Session, Snapshot};

impl<P: Peer> Log<P> {
    /// Returns the log of a newcomer: empty, and of no history until a peer sends entries.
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
        replica.review_snapshot(&config, Phase::NotPreparing, &mut effects);
        let mut peers = Peers::new(me, now);
        peers.is_state_durable = config.has_store;
        Self {
            config,
            clock: Clock { now, heartbeat: config.heartbeat, timeout: 4 * config.heartbeat },
            replica,
            peers,
            lead: Lead::new(),
            asks_at: None,
            catch_up: CatchUp::new(),
            preference: Preference::new(),
            voters: Voters::new(),
            effects,
            breach: None,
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

    /// Moves a group with [fixed voters](Self::fix_voters) towards `count` of them, if this peer leads. Call it after every
    /// input until [`fixed_voters`](Self::fixed_voters) has that number, which must be odd and at most
    /// [`MAX_VOTERS`](crate::MAX_VOTERS).
    pub fn resize(&mut self, count: usize) {
        let is_valid = self.peers.founders.is_some() && count % 2 == 1 && count <= super::MAX_VOTERS;
        if is_valid
            && let Some(leading) = self.lead.leading_mut()
            && let Some(next) = fixed::resized(count, leading, &self.replica, &self.peers)
        {
            self.proposer().append(Entry::Config(next).into());
        }
    }

    /// Asks for a [fixed voter](Self::fix_voters)'s seat to go to a spare, or withdraws that request. If this peer leads,
    /// it proposes the change once the spare has caught up, and no voter is lost.
    pub fn swap_seat(&mut self, swap: Option<Swap<P>>, now: Instant) {
        if self.peers.swap != swap {
            self.step(now, |log| {
                log.peers.swap = swap;
                log.effects.review(Review::Voters);
            });
        }
    }

    /// Notes whether the application still lacks the state that replaces entries missing from this peer's disk.
    /// Meanwhile the peer acknowledges nothing and takes no other voter's seat, so a majority always has the state.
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

    /// Erases the `news` among the entries in memory, and from now on `all` of them in the entries that arrive. The
    /// caller erases what the store has got so far.
    pub fn erase(&mut self, news: &dyn Eraser, all: Arc<dyn Eraser>) {
        self.replica.erase(news);
        self.replica.set_eraser(all);
    }

    /// Returns what the last call of [`erase`](Self::erase) has said must be erased.
    pub fn eraser(&self) -> Option<&dyn Eraser> {
        self.replica.eraser()
    }

    /// Handles the result of an election. The leader may be this peer itself.
    pub fn handle_leader(&mut self, leader: Option<P>, now: Instant) {
        self.step(now, |log| {
            if log.peers.elect(leader) {
                log.catch_up.cancel_switch();
                log.effects.review(Review::Preference);
                log.peers.report_to_leader(&log.replica, &mut log.effects);
            }
            let mandate = if log.peers.is_elected() { Mandate::Elected } else { Mandate::NotElected };
            log.lead.elect(mandate, now);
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
    /// at random. While a leader has a quorum, its heartbeats do more than this. A peer that has not sent its log
    /// status is asked too, since that message may be lost.
    pub fn compare(&mut self, peer: P, now: Instant) {
        self.step(now, |log| {
            let members = log.peers.members();
            let statuses = log.peers.statuses();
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
            log.catch_up.handle_unreachable(peer);
            if let Some(preparing) = log.lead.preparing_mut() {
                preparing.handle_unreachable(&log.replica, &log.peers);
            }
            log.forget_pause(peer);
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
            } else {
                dropped(message.kind(), from, "it is malformed");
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
        self.step(now, |log| log.server().on_read(read, entries));
    }

    /// Handles a read that found no entries, because the store begins later, at the snapshot `start`. An empty answer to
    /// [`handle_read`](Self::handle_read) works too, but then the peer skips all entries up to the latest snapshot.
    pub fn handle_trimmed(&mut self, read: Read<P>, start: &Snapshot<P>, now: Instant) {
        self.step(now, |log| log.server().on_trimmed(read, start));
    }

    /// Stops this peer from raising a ballot, except in a takeover, or lets it again. One that no quorum can answer would
    /// only unseat a healthy leader later.
    pub fn hold_back(&mut self, is_held_back: bool, now: Instant) {
        if self.lead.is_held_back != is_held_back {
            self.step(now, |log| log.lead.is_held_back = is_held_back);
        }
    }

    /// Suspends this peer, or ends that. A suspended peer reports that there is no quorum, and leads nothing, not even
    /// a takeover. It still votes, so that it costs no other leader a quorum.
    pub fn suspend(&mut self, is_suspended: bool, now: Instant) {
        if self.peers.is_suspended != is_suspended {
            self.step(now, |log| {
                log.peers.is_suspended = is_suspended;
                log.effects.review(Review::Quorum);
            });
        }
    }

    /// Sets how much longer than usual an answer may take, because links are slow.
    pub fn set_slack(&mut self, slack: Duration) {
        self.clock.timeout = 4 * self.clock.heartbeat + slack;
    }

    /// Notes whether this log is far behind its leader's. It then fetches without a break, from the fastest peer.
    pub(crate) fn set_behind(&mut self, is_behind: bool) {
        self.catch_up.set_behind(is_behind, self.clock);
    }

    /// Stops sending new entries to a peer, if this one leads.
    pub(crate) fn pause_entries(&mut self, peer: P) {
        self.peers.pacing.note_behind(peer);
        if let Some(leading) = self.lead.leading_mut() {
            leading.pause(peer);
        }
    }

    /// Undoes [`pause_entries`](Self::pause_entries) for a peer that may still be far behind.
    pub(crate) fn forget_pause(&mut self, peer: P) {
        if let Some(leading) = self.lead.leading_mut() {
            leading.forget_pause(peer);
        }
    }

    /// Does the same for a peer that has caught up.
    pub(crate) fn resume_entries(&mut self, peer: P) {
        self.peers.pacing.note_caught_up(peer);
        if let Some(leading) = self.lead.leading_mut() {
            leading.resume(peer);
        }
    }

    /// Advances the time to `now`. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.step(now, |_| {});
    }

    /// Appends records to the log. Returns true if this peer leads, has room, and the records are the next of their
    /// session. Otherwise nothing changes.
    pub fn propose(&mut self, records: Batch) -> bool {
        self.proposer().propose(Piece::Records(records))
    }

    /// Appends an [`Entry::Skip`]: nobody has the records of `session` below `next`. Returns true if this peer leads,
    /// has room, and the log still waits for such records.
    pub fn skip(&mut self, session: Session, next: u64) -> bool {
        self.proposer().propose(Entry::Skip { session, next }.into())
    }

    /// Appends a note to the log. Returns true if this peer leads and has room.
    pub fn note(&mut self, tag: u16, body: Bytes) -> bool {
        self.proposer().propose(Entry::Note { tag, body }.into())
    }

    /// Completes a snapshot with the application's state at an index, as [`LogEvent::SnapshotDue`] asked. Returns true
    /// if the log takes it. Returns false if the state is longer than [`MAX_STATE_BYTES`](crate::MAX_STATE_BYTES), or
    /// if the log no longer waits for that index.
    pub fn keep_state(&mut self, index: Index, state: Bytes) -> bool {
        self.breach.is_none() && self.replica.keep_state(index, state, &mut self.effects)
    }

    /// Begins a takeover: a person has said that the [missing voters](Self::missing_voters), exactly `lost`, are dead.
    /// The reachable members go on without them, in a new history.
    ///
    /// # Errors
    ///
    /// Nothing has changed, for the reason that the error gives.
    pub fn takeover(&mut self, lost: &[P], now: Instant) -> Result<(), TakeoverRefusal> {
        if self.breach.is_some() {
            return Err(TakeoverRefusal::Halted);
        }
        if self.peers.is_suspended {
            return Err(TakeoverRefusal::Suspended);
        }
        // This peer is about to hand over to a voter of that history. A rival takeover would leave each side without
        // its quorum.
        if self.is_superseded() {
            return Err(TakeoverRefusal::Superseded);
        }
        if !self.peers.is_elected() {
            return Err(TakeoverRefusal::NotElected);
        }
        let missing = self.missing_voters();
        let mut lost = lost.to_vec();
        lost.sort_unstable();
        if missing.is_empty() || missing != lost {
            return Err(TakeoverRefusal::OtherVoters);
        }
        // Without its own disk, the takeover would wait, and happen at some later time that nobody has chosen.
        if self.peers.has_failed_disk(self.me()) {
            return Err(TakeoverRefusal::FailedDisk);
        }
        if self.disks_lacking() > 0 {
            return Err(TakeoverRefusal::TooFewDisks);
        }
        self.step(now, |log| log.proposer().prepare(Attempt::Takeover));
        Ok(())
    }

    /// Begins to leave the group. [`LogEvent::Left`] says when this peer may go, after 2 s at the latest. A fixed
    /// voter waits for up to 5.5 s while a spare is taking its seat.
    pub fn leave(&mut self, now: Instant) {
        if self.breach.is_some() {
            return self.effects.emit(LogEvent::Left);
        }
        self.step(now, |log| {
            let has_fixed_voters = log.peers.founders.is_some();
            log.voters.depart(&log.replica, log.clock.now).ask_to_go(has_fixed_voters, log.clock.now);
            log.effects.review(Review::Voters);
        });
    }

    /// Tells the others that this peer is about to [leave](Self::leave), so that a spare can take its seat meanwhile.
    pub fn announce_departure(&mut self, now: Instant) {
        self.step(now, |log| {
            log.voters.depart(&log.replica, log.clock.now);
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
                let is_unrivalled =
                    || policy::is_unrivalled(&self.peers, self.preference.best(), &self.replica, self.clock);
                leading.flush(is_unrivalled, &self.replica, &self.peers, self.clock, &mut self.effects);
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

    /// Returns the running hash after `len` entries, to be continued along those of a message.
    pub(crate) fn chain_at(&mut self, len: u64) -> Option<Chain<'_, P>> {
        self.replica.chain_at(len)
    }
}
