//! Takes a chat message from its author to its final index, by joining a pool and a log.
//!
//! Consensus needs a quorum, but people want to keep talking without one. So each message, called a record, travels in
//! two ways. Suppose that Ana says "hi":
//!
//! 1. [`History::say`] gives the record to her [`Pool`], which sends it to every reachable peer. Their pools show it to
//!    the application at once.
//! 2. The leader's pool gets it like any other, and the leader's [`Queue`] proposes it to the replicated [`Log`].
//! 3. Once a quorum has stored it, [`Confirmation`] takes it out of each pool, and reports its index.
//!
//! This module routes each input to the pool or the log, and then calls `pump`, which passes the results of each on to
//! the other. It does no I/O. The remaining fields of [`History`] deal with the exceptions: records that arrive out of
//! order (`early`, `stranded`), thin links (`flow`), records that the leader need not send again (`naming`, `inbox`),
//! and writes that must not pass between groups whose logs have forked (`withholding`).

mod erasure;

use std::collections::VecDeque;
use std::time::Instant;

use bytes::Bytes;

use crate::batch::{AuthorCheck, GrowingBatch};
use crate::compact::{CompactCatchUpBatch, Inbox, Naming, Received};
use crate::confirmation::Confirmation;
use crate::early::Early;
use crate::event::HistoryEvent;
use crate::flow::{Feed, Flow, FlowMessage};
use crate::log::{Beat, Durable, Log, LogConfig, LogMessage, Loss, Peer, TakeoverRefusal, Write};
use crate::placeholder::WriteFilter;
use crate::pool::lamport_at;
use crate::pool::{Baseline, Limits, MAX_BODY_BYTES, Message, Pool, SayError, To, Transmit};
use crate::pulls;
use crate::queue::Queue;
use crate::stranded::Stranded;
use crate::withholding::Withholding;
use crate::{Author, Batch, CompactAccept, DiskState, Holes, Index, LogRecord, LogTransmit, MessageId, Offer, Session};

/// One member's history. It shows each record as soon as a peer has said it, and then confirms all records in one
/// order.
///
/// The leader's pool is the request queue. Records reach the leader as they reach every peer. The leader proposes the
/// records that its pool has shown, in the order of (Lamport time, session). Records of one batch stay together. A pool
/// shows a record after the records that it follows, or after five seconds, so the log gets it in that order too.
/// Confirmed records leave the pool.
///
/// The application drives it as it drives [`Log`] and [`Pool`]. Each has its own messages, so there are two kinds to
/// send. A third kind, [`FlowMessage`], is optional and helps members on thin links to catch up.
#[derive(Clone, Debug)]
pub struct History<P> {
    pool: Pool<P>,
    log: Log<P>,
    queue: Queue,
    /// The records said here since the last poll.
    saying: Option<GrowingBatch>,
    /// The time of the last record said here, until the log knows of it.
    said: Option<Instant>,
    naming: Naming<P>,
    inbox: Inbox<P>,
    early: Early,
    stranded: Stranded,
    authors: AuthorCheck,
    flow: Flow<P>,
    withholding: Withholding<P>,
    events: VecDeque<HistoryEvent<P>>,
}

impl<P: Peer> History<P> {
    /// Creates the history of a group's founder.
    pub fn found(me: P, session: Session, limits: Limits, config: LogConfig, seed: u64, now: Instant) -> Self {
        Self::with(Log::found(me, config, now), session, limits, seed, now)
    }

    /// Creates the history of a newcomer.
    pub fn join(me: P, session: Session, limits: Limits, config: LogConfig, seed: u64, now: Instant) -> Self {
        Self::with(Log::new(me, config, now), session, limits, seed, now)
    }

    /// Restores the history of a returning member from its disk. `session` is the member's new session.
    pub fn restore(
        (me, session): (P, Session),
        limits: Limits,
        config: LogConfig,
        durable: Durable<P>,
        seed: u64,
        now: Instant,
    ) -> Self {
        let mut history = Self::with(Log::restore(me, config, durable, now), session, limits, seed, now);
        // The group may have confirmed these records, though this disk does not say so yet. If this member gives up its
        // log for another, the pool offers them there. In this log they leave the pool when the log decides them again.
        let waiting = Batch::gather(history.log.undecided_records().flat_map(Batch::records));
        history.take_up(waiting, now);
        history
    }

    fn with(log: Log<P>, session: Session, limits: Limits, seed: u64, now: Instant) -> Self {
        let pool = Pool::new(session, limits, seed, now);
        let mut history = Self {
            withholding: Withholding::new(&log),
            pool,
            log,
            queue: Queue::default(),
            saying: None,
            said: None,
            naming: Naming::new(),
            inbox: Inbox::new(),
            early: Early::default(),
            stranded: Stranded::default(),
            authors: AuthorCheck::default(),
            flow: Flow::new(now),
            events: VecDeque::new(),
        };
        history.pump(now);
        history
    }

    /// Founds a group's log, for a member that found no group to [`join`](Self::join). Does nothing if a log exists.
    pub fn begin(&mut self, now: Instant) {
        if self.log.history_id().is_none() {
            self.log.begin(now);
            self.pump(now);
        }
    }

    /// Takes up records that the application kept across a restart and does not know to be confirmed.
    pub fn resume(&mut self, records: Vec<LogRecord>, now: Instant) {
        let batches = Batch::gather(records);
        self.take_up(batches.clone(), now);
        self.stranded = Stranded::among(batches, &self.pool);
    }

    fn take_up(&mut self, batches: Vec<Batch>, now: Instant) {
        let me = self.log.me();
        for records in batches {
            self.pool.handle_message(me, Message::Records(records), now);
        }
        self.pump(now);
    }

    /// Starts from the state of another member's pool. Records confirmed there count as seen here.
    pub fn adopt(&mut self, baseline: Baseline, now: Instant) {
        self.pool.adopt(baseline, now);
        self.pump(now);
    }

    /// Limits the records that are offered again after losing their indexes to those with such bodies.
    pub fn repeat_only(&mut self, is_repeatable: fn(&[u8]) -> bool) {
        self.withholding.filter = WriteFilter(is_repeatable);
    }

    /// Returns true if this record is offered again after losing its index.
    pub fn repeats(&self, record: &LogRecord) -> bool {
        (self.withholding.filter.0)(&record.body)
    }

    /// Offers records again that this peer knew as confirmed, but that its log lacks. The last records come first.
    pub fn take_back(&mut self, mut records: Vec<LogRecord>, now: Instant) {
        records.retain(|record| self.repeats(record));
        if records.is_empty() {
            return;
        }
        if let Some(eraser) = self.log.eraser() {
            records.iter_mut().for_each(|record| record.erase(eraser));
        }
        let lost = |record: &&LogRecord| record.id.number >= self.log.applied().next(record.id.session);
        records.iter().filter(lost).for_each(|record| self.pool.take_back(record.clone().into(), now));
        // The pool has not passed over the others yet. It expected them from a member that may be gone.
        self.take_up(Batch::gather(records.into_iter().rev()), now);
    }

    /// Says a record in its author's session. Fails if the record is too long, or the backlog of unconfirmed records is
    /// full.
    ///
    /// Records said one after the other travel together: the next poll sends and proposes all of them.
    pub fn say(&mut self, author: Option<Author>, body: Bytes, now: Instant) -> Result<MessageId, SayError> {
        self.say_at(author, body, 0, now)
    }

    /// Does the same for an author with a wall clock. Records that do not know of each other are then ordered by their
    /// times.
    pub fn say_at(
        &mut self,
        author: Option<Author>,
        body: Bytes,
        unix_millis: u64,
        now: Instant,
    ) -> Result<MessageId, SayError> {
        let (records, bytes) = self.room();
        if body.len() <= MAX_BODY_BYTES && (records == 0 || bytes == 0) {
            return Err(SayError::BacklogFull(body));
        }
        if !self.saying.as_mut().is_some_and(|saying| saying.say(author, &body)) {
            self.end_batch(now);
            // The log would take a record at or below its floor for one that it has applied and forgotten. A clock that
            // was ahead can have raised that floor beyond the present.
            let earliest = lamport_at(unix_millis).max(self.log.applied().floor().saturating_add(1));
            self.saying = Some(self.pool.begin(author, body, earliest)?);
        }
        self.said = Some(now);
        Ok(self.saying.as_ref().expect("a batch has just taken the line").last_id())
    }

    /// Returns the number of records that this peer can say before the log confirms one of its records, and their
    /// bytes.
    pub fn room(&self) -> (u64, usize) {
        self.after_open_batch(self.pool.room())
    }

    /// Returns the same without the [extra room](Self::handle_quorum). This paces a sender while there is a quorum.
    pub fn window(&self) -> (u64, usize) {
        self.after_open_batch(self.pool.window())
    }

    /// Lets the pool hold far more of each session while there is no quorum. Repeat the call after each decision.
    pub fn handle_quorum(&mut self, is_held: bool) {
        self.pool.handle_quorum(is_held);
    }

    fn after_open_batch(&self, (records, bytes): (u64, usize)) -> (u64, usize) {
        let (said, said_bytes) = self.saying.as_ref().map_or((0, 0), |saying| (saying.count(), saying.bytes()));
        (records.saturating_sub(said), bytes.saturating_sub(said_bytes))
    }

    /// Appends a [note](crate::Entry::Note) to the log. Returns false if this peer does not lead or the log has no
    /// room.
    pub fn note(&mut self, tag: u16, body: Bytes, now: Instant) -> bool {
        let noted = self.log.note(tag, body);
        self.pump(now);
        noted
    }

    /// Gives the application's state to the log: see [`Log::keep_state`].
    pub fn keep_state(&mut self, index: Index, state: Bytes) -> bool {
        self.log.keep_state(index, state)
    }

    /// Starts to propose records. The application calls this after its notes, as [`HistoryEvent::Leads`] asks.
    pub fn lead(&mut self, now: Instant) {
        self.queue.go_on();
        self.pump(now);
    }

    /// Notes that a peer is reachable.
    pub fn handle_reachable(&mut self, peer: P, now: Instant) {
        self.pool.handle_reachable(peer, now);
        self.log.handle_reachable(peer, now);
        self.pump(now);
    }

    /// Notes that a peer is unreachable.
    pub fn handle_unreachable(&mut self, peer: P, loss: Loss, now: Instant) {
        self.pool.handle_unreachable(peer, now);
        self.log.handle_unreachable(peer, loss, now);
        self.flow.handle_unreachable(peer);
        self.naming.forget(peer);
        self.pump(now);
    }

    /// Notes the state of a peer's disk: see [`Log::handle_disk`].
    pub fn handle_disk(&mut self, peer: P, disk: DiskState, now: Instant) {
        self.log.handle_disk(peer, disk, now);
        self.pump(now);
    }

    /// Notes that this member's own disk has failed or hangs, or that it works again.
    pub fn handle_disk_failure(&mut self, has_failed: bool, now: Instant) {
        self.handle_disk(self.log.me(), DiskState { has_failed, ..DiskState::default() }, now);
    }

    /// Notes whether a peer may have forgotten its votes: see [`Log::handle_doubt`].
    pub fn handle_doubt(&mut self, peer: P, doubt: Option<u64>, now: Instant) {
        self.log.handle_doubt(peer, doubt, now);
        self.pump(now);
    }

    /// Proposes what a member's [`Salvage`](crate::Salvage) offers, if this peer leads.
    pub fn handle_offers(&mut self, offers: Vec<Offer>, now: Instant) {
        self.pump(now);
        // A member that salvages its history also offers the writes in its pool.
        for offer in
            self.erase_offers(offers).into_iter().flat_map(|offer| offer.without_writes(self.withholding.filter))
        {
            self.queue.take(offer, &mut self.pool, &mut self.log, now);
        }
        self.pump(now);
    }

    /// Keeps a leader from skipping records that a reachable disk holds: any while a salvage runs (`None`), and
    /// afterwards those that follow its holes.
    pub fn limit_skips(&mut self, holes: Option<Holes>) {
        self.queue.limit_skips(holes);
    }

    /// Compares the log with that of a peer: see [`Log::compare`].
    pub fn compare(&mut self, peer: P, now: Instant) {
        self.log.compare(peer, now);
        self.pump(now);
    }

    /// Notes the leader that the election names.
    pub fn handle_leader(&mut self, leader: Option<P>, now: Instant) {
        self.log.handle_leader(leader, now);
        self.pump(now);
    }

    /// Notes the members, the highest-ranked first.
    pub fn handle_members(&mut self, ranked: &[P], now: Instant) {
        self.log.handle_members(ranked, now);
        self.pump(now);
    }

    /// Handles a message from another pool.
    pub fn handle_pool_message(&mut self, from: P, mut message: Message, now: Instant) {
        if let Message::Records(records) = &message
            && let Some(erased) = self.erased(records)
        {
            return erased
                .into_iter()
                .for_each(|records| self.handle_pool_message(from, Message::Records(records), now));
        }
        if matches!(&message, Message::Records(records) if !self.authors.accept(records)) {
            return self.events.push_back(HistoryEvent::Forged(from));
        }
        if matches!(&message, Message::Records(records) if !self.withholding.admits(from, records, &self.log)) {
            return;
        }
        pulls::recall(&message, &mut self.pool, &self.log, now);
        let is_elsewhere = self.log.is_elsewhere(from);
        match &mut message {
            Message::Records(records) => {
                self.flow.note_received(from, records);
                self.early.offer(records, &self.pool, now);
            }
            Message::Pull { wants } => {
                wants.retain(|want| pulls::serves(from, want, &self.pool, &self.log, &self.flow, now));
                pulls::answer_from_log(from, wants, &mut self.pool, &self.log);
            }
            Message::Digest { ranges, .. } if self.queue.leads() => {
                pulls::look_for_passed_over(ranges, &mut self.pool, &self.log, now);
            }
            Message::Digest { .. } | Message::Rest { .. } => {}
        }
        // A leader has every confirmed record of its history. If it lacks a confirmed record, the sender confirmed that
        // record in a history that it has left.
        // The same holds for records that the leader has passed over, and only its answer to a pull tells that they are
        // lost.
        let is_leader = self.log.accepted().is_some_and(|ballot| ballot.peer == from && self.log.follows(ballot));
        if is_elsewhere || self.queue.leads() || is_leader {
            self.pool.handle_message_from_elsewhere(from, message, now);
        } else {
            self.pool.handle_message(from, message, now);
        }
        self.pump(now);
    }

    /// Handles a message from another log.
    pub fn handle_log_message(&mut self, from: P, message: LogMessage<P>, now: Instant) {
        if let Some(message) = self.inbox.pass(from, message, now) {
            self.pass_to_log(from, message, now);
        }
        self.pump(now);
    }

    fn pass_to_log(&mut self, from: P, message: LogMessage<P>, now: Instant) {
        match message {
            // A follower that had all entries of this leader has lost some, perhaps for want of records.
            LogMessage::Ask { ballot, accepted, .. } if accepted == Some(ballot) && self.log.follows(ballot) => {
                self.naming.handle_loss(from, now);
            }
            LogMessage::Fetch { .. } => self.naming.handle_fetch(from, self.log.decided(), now),
            LogMessage::Beat(Beat { history_id: Some(history), decided, .. }) => {
                self.flow.handle_message(from, FlowMessage::Progress { history, decided }, &mut self.log, now);
            }
            _ => {}
        }
        let was_elsewhere = self.log.is_elsewhere(from);
        let sharing = self.withholding.sharing(from, &self.log);
        self.log.handle_message(from, message, now);
        if sharing != self.withholding.sharing(from, &self.log) {
            pulls::start_over(from, &mut self.pool, &self.log, self.withholding.filter);
        } else if was_elsewhere != self.log.is_elsewhere(from) {
            self.pool.meet(from);
        }
    }

    /// Handles a message from another log that names records instead of having them.
    pub fn handle_compact(&mut self, from: P, accept: CompactAccept<P>, now: Instant) {
        self.inbox.push_compact(from, accept, now);
        self.pump(now);
    }

    /// Does the same for decided entries.
    pub fn handle_catch_up_batch(&mut self, from: P, catch_up_batch: CompactCatchUpBatch<P>, now: Instant) {
        self.inbox.push_catch_up_batch(from, catch_up_batch, now);
        self.pump(now);
    }

    /// Handles a peer's message of flow control.
    pub fn handle_flow_message(&mut self, from: P, message: FlowMessage<P>, now: Instant) {
        if !self.log.reachable().any(|peer| peer == from) {
            return;
        }
        match message {
            FlowMessage::Request(_) => self.naming.excuse(from, now),
            FlowMessage::Recap(before) => pulls::send_recap(from, before, &mut self.pool, &self.log),
            FlowMessage::Progress { .. } => {}
        }
        self.flow.handle_message(from, message, &mut self.log, now);
        self.pump(now);
    }

    /// Notes that everything up to the write with this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64, now: Instant) {
        self.log.handle_written(ticket, now);
        self.pump(now);
    }

    /// Does the work that is due at `now`.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.pool.handle_timeout(now);
        self.log.handle_timeout(now);
        if !self.is_behind() {
            self.withholding.report(now);
        }
        self.pump(now);
    }

    /// Moves the pool's next exchange of digests, so that it can share a wake-up with other work.
    pub fn reschedule_exchange(&mut self, to: impl FnOnce(Instant) -> Instant) {
        self.pool.reschedule_exchange(to);
    }

    /// Takes over the group without its lost voters: see [`Log::takeover`].
    pub fn takeover(&mut self, lost: &[P], now: Instant) -> Result<(), TakeoverRefusal> {
        let begun = self.log.takeover(lost, now);
        self.pump(now);
        begun
    }

    /// Suspends this peer, or ends that: see [`Log::suspend`].
    pub fn suspend(&mut self, is_suspended: bool, now: Instant) {
        self.log.suspend(is_suspended, now);
        self.pump(now);
    }

    /// Tells the others that this peer is about to leave: see [`Log::announce_departure`].
    pub fn announce_departure(&mut self, now: Instant) {
        self.log.announce_departure(now);
        self.pump(now);
    }

    /// Begins to leave the group: see [`Log::leave`].
    pub fn leave(&mut self, now: Instant) {
        self.log.leave(now);
        self.pump(now);
    }

    /// Returns the next batch for the disk.
    pub fn poll_write(&mut self) -> Option<Write<P>> {
        self.pump_said();
        self.log.poll_write()
    }

    /// Returns the next message of the pool.
    pub fn poll_pool_transmit(&mut self) -> Option<Transmit<P>> {
        self.pump_said();
        // During a merge the log is fetching all that the pool lacks.
        let is_needless =
            |transmit: &Transmit<P>| self.flow.is_merging() && matches!(transmit.message, Message::Pull { .. });
        std::iter::from_fn(|| self.pool.poll_transmit()).find(|transmit| !is_needless(transmit))
    }

    /// Returns the next message of flow control, with its receivers.
    pub fn poll_flow_transmit(&mut self) -> Option<(To<P>, FlowMessage<P>)> {
        self.flow.poll_transmit()
    }

    /// Returns false while a peer is catching up, and wants to be left out of the pool's messages to [`To::All`].
    pub fn is_listening(&self, peer: P) -> bool {
        self.flow.feed_of(peer) != Feed::Nothing
    }

    /// Returns true while this member fetches entries instead of having them pushed, because it has fallen behind.
    pub fn is_behind(&self) -> bool {
        self.flow.is_behind()
    }

    /// Removes from a transmit the receivers that most likely have its records, and returns them with a message that
    /// names those records by their running hashes.
    pub fn split_accept(&mut self, transmit: &mut LogTransmit<P>, now: Instant) -> Option<(Vec<P>, CompactAccept<P>)> {
        self.naming.split(transmit, &mut self.log, now)
    }

    /// Does the same for a leader's news of decided entries.
    pub fn split_catch_up_batch(
        &mut self,
        transmit: &mut LogTransmit<P>,
        now: Instant,
    ) -> Option<(Vec<P>, CompactCatchUpBatch<P>)> {
        self.log.established()?;
        self.naming.split_catch_up_batch(transmit, &mut self.log, now)
    }

    /// Returns the next message of the log.
    pub fn poll_log_transmit(&mut self) -> Option<LogTransmit<P>> {
        self.pump_said();
        self.log.poll_transmit()
    }

    /// Returns the next event.
    pub fn poll_event(&mut self) -> Option<HistoryEvent<P>> {
        self.pump_said();
        self.events.pop_front()
    }

    /// Returns the time at which [`handle_timeout`](Self::handle_timeout) next has work to do.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.pool.poll_timeout().into_iter().chain(self.log.poll_timeout()).chain(self.inbox.deadline(&self.log)).min()
    }

    /// Returns the pool: the records that were said and are not confirmed.
    pub fn pool(&self) -> &Pool<P> {
        &self.pool
    }

    /// Returns the confirmed log. Its reads from the store go through [`log_mut`](Self::log_mut).
    pub fn log(&self) -> &Log<P> {
        &self.log
    }

    /// Returns what keeps a service's writes in their history.
    pub fn withholding(&self) -> &Withholding<P> {
        &self.withholding
    }

    /// Returns the log for [`Log::poll_read`] and [`Log::handle_read`], which concern nothing else here.
    pub fn log_mut(&mut self) -> &mut Log<P> {
        &mut self.log
    }

    /// Notes whether the application lacks its state: see [`Log::handle_restoring`]. A leader's own vote counts again
    /// afterwards, which may decide entries.
    pub fn handle_restoring(&mut self, is_restoring: bool, now: Instant) {
        let before = self.log.decided();
        self.log.handle_restoring(is_restoring, now);
        if before < self.log.decided() {
            self.pump(now);
        }
    }

    /// Passes the records said here to the log.
    fn pump_said(&mut self) {
        if let Some(now) = self.said {
            self.pump(now);
        }
    }

    /// Passes the records said here to the pool.
    fn end_batch(&mut self, now: Instant) {
        if let Some(saying) = self.saying.take() {
            // A client may repeat a message after it has been retracted.
            self.erase_unconfirmed(saying.finish()).for_each(|records| self.pool.say_all(records, now));
        }
    }

    /// Passes the log's decisions to the pool, and the pool's records to the log.
    fn pump(&mut self, now: Instant) {
        self.said = None;
        self.end_batch(now);
        while let Some((from, message)) =
            self.inbox.pop(Received { pool: &self.pool, early: &self.early }, &mut self.log, now)
        {
            self.pass_to_log(from, message, now);
        }
        self.take_log_events(now);
        if self.flow.is_merging() {
            // Like a newcomer, this member would rather hear the group than wait for all that was said before it came.
            if let Some(leader) = self.log.leader() {
                self.early.due_recaps(now).for_each(|before| self.flow.ask_for_recap(leader, before));
            }
            self.early.skip_overdue(&mut self.pool, now);
        }
        self.early.release(self.log.me(), &mut self.pool, now);
        self.stranded.release(self.log.me(), &mut self.pool, self.withholding.filter, now);
        if self.queue.propose(&mut self.pool, &mut self.log, now) {
            self.events.push_back(HistoryEvent::Leads);
        }
        self.take_log_events(now);
        while let Some(event) = self.pool.poll_event() {
            self.events.push_back(HistoryEvent::Said(event));
        }
        self.flow.review(&mut self.log, now);
    }

    fn take_log_events(&mut self, now: Instant) {
        let Self { pool, log, early, flow, withholding, events, .. } = self;
        Confirmation { pool, log, early, flow, withholding, events }.run(now);
    }
}
