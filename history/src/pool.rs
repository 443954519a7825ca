//! The pool of records that were said and are not confirmed. It spreads them at once, keeps them for late peers, and
//! shows each record once.
//!
//! The replicated log needs a quorum, and the chat must work without one. So when Ana says something, her pool
//! broadcasts it, and each other pool shows it to its application on arrival. If Ben's laptop was closed, his pool
//! later compares digests with any other, and pulls the record, even if Ana has gone. The record stays in the pools
//! until the log has confirmed it. Records are numbered within their *session*, one run of their author's program,
//! which reveals gaps and repeats.
//!
//! Each module is a small table of its own or a part of [`Pool`]. `stream` holds the records of one session, and
//! `streams` all sessions. `frontier` knows the records that a new record follows, and `causal` the records that wait
//! for one they follow. `fetches` notes the peers asked for missing records, and `missing` the records that no peer
//! has. `gaps` notes the records missing below the kept ones. `exchange` makes pools equal, `delivery` shows and drops
//! records, and `confirm` removes confirmed records. `capacity` applies the limits, and `clock` ties Lamport times to
//! the wall clock.

mod capacity;
mod causal;
pub(crate) mod clock;
mod confirm;
mod delivery;
mod exchange;
mod fetches;
mod frontier;
mod gaps;
mod limits;
mod message;
mod missing;
mod output;
mod stream;
mod streams;

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Debug;
use std::time::Instant;

use bytes::Bytes;
use causal::Causal;
use fetches::Fetches;
use frontier::Frontier;
use gaps::Gaps;
use limits::EXCHANGE_INTERVAL;
use missing::Missing;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use stream::{Kept, Stream};
use streams::Streams;

use crate::batch::GrowingBatch;
use crate::{Author, Batch, MessageId, Session};

use crate::LogRecord;
pub(crate) use clock::lamport_at;
pub(crate) use gaps::Lost;
pub use limits::{Limits, MAX_BODY_BYTES, MAX_HEADS};
pub use message::{Baseline, Message, Range, Want};
pub use output::{Counts, Event, SayError, To, Transmit};

/// One peer's pool of unconfirmed records, its own and those of all other peers.
///
/// # Driving it
///
/// The application reports reachable peers ([`handle_reachable`](Self::handle_reachable)), messages
/// ([`handle_message`](Self::handle_message)), records said here ([`say`](Self::say)) and passed deadlines
/// ([`handle_timeout`](Self::handle_timeout)). After each call it takes everything from
/// [`poll_transmit`](Self::poll_transmit) and [`poll_event`](Self::poll_event), and sleeps until
/// [`poll_timeout`](Self::poll_timeout). So the queues stay bounded. One call adds at most one answer of 256 KiB, and
/// one digest for each peer. It also adds a pull for each session given up, and the records that one record releases.
///
/// # Records kept
///
/// The pool keeps a gapless range of records of each session, within [`Limits`], until the log confirms them. At a
/// limit it takes no more.
///
/// After the pool forgets a session, only the `floor` remains: the greatest last Lamport time of all forgotten
/// sessions. A record of an unknown session at or below the floor counts as had, because the pool may have shown it. So
/// the pool never shows a record twice. In return it never shows some old records at all.
///
/// # Untrusted input
///
/// Messages may have any content. The pool ignores and [counts](Self::counts) everything that no honest pool sends.
/// Nothing panics, overflows, or takes more than linear time in the size of the message and of its answer.
#[derive(Clone, Debug)]
pub struct Pool<P> {
    session: Session,
    limits: Limits,
    /// True while sessions may exceed their limits, for want of a quorum.
    is_extended: bool,
    rng: SmallRng,
    /// The greatest Lamport time heard of.
    lamport: u64,
    streams: Streams,
    frontier: Frontier,
    causal: Causal,
    reachable: BTreeSet<P>,
    fetches: Fetches<P>,
    missing: Missing<P>,
    gaps: Gaps<P>,
    next_exchange: Instant,
    /// True while the pool handles a message from a peer whose log is of another history.
    from_elsewhere: bool,
    /// The last confirmed index seen.
    after: Option<crate::Index>,
    /// The sessions whose records the pool has shown since the log last asked, some more than once.
    touched: Vec<Session>,
    counts: Counts,
    transmits: VecDeque<Transmit<P>>,
    events: VecDeque<Event>,
}

impl<P: Copy + Ord + Debug> Pool<P> {
    /// Creates an empty pool that says its records as `session`.
    ///
    /// `seed` decides which peers it exchanges digests with, and when within each second. Each peer needs a different
    /// one.
    pub fn new(session: Session, limits: Limits, seed: u64, now: Instant) -> Self {
        let mut rng = SmallRng::seed_from_u64(seed);
        let phase = EXCHANGE_INTERVAL.mul_f64(rng.random());
        let mut streams = Streams::default();
        streams.open(session, Stream::starting_at(0, 0));
        Self {
            session,
            limits,
            is_extended: false,
            rng,
            lamport: 0,
            streams,
            frontier: Frontier::default(),
            causal: Causal::default(),
            reachable: BTreeSet::new(),
            fetches: Fetches::new(limits.sessions),
            missing: Missing::new(limits.sessions),
            gaps: Gaps::new(),
            next_exchange: now + phase,
            from_elsewhere: false,
            after: None,
            touched: Vec::new(),
            counts: Counts::default(),
            transmits: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    /// Says a record. The pool shows it here at once and sends it to every reachable peer. Later peers pull it.
    ///
    /// Fails if the body is too long, or if the backlog of unconfirmed records is full.
    pub fn say(&mut self, author: Option<Author>, body: Bytes, now: Instant) -> Result<MessageId, SayError> {
        let (records, bytes) = self.room();
        if body.len() <= MAX_BODY_BYTES && (records == 0 || bytes == 0) {
            return Err(SayError::BacklogFull(body));
        }
        let records = self.begin(author, body, 0)?.finish();
        let id = records.last_id();
        self.say_all(records, now);
        Ok(id)
    }

    /// Begins a batch of own records, if there is room for one. [`say_all`](Self::say_all) says them.
    ///
    /// Their Lamport times begin at `earliest`, or later if that is needed to follow all that this pool has heard of.
    pub(crate) fn begin(&self, author: Option<Author>, body: Bytes, earliest: u64) -> Result<GrowingBatch, SayError> {
        if body.len() > MAX_BODY_BYTES {
            return Err(SayError::TooLong(body));
        }
        let id = MessageId { session: self.session, number: self.streams.next(self.session) };
        let lamport = earliest.max(self.lamport.saturating_add(1));
        let heads = self.frontier.heads(self.session);
        Ok(GrowingBatch::new(LogRecord { id, lamport, after: self.after, heads, body, author }))
    }

    /// Shows own records here, and sends them to every reachable peer.
    pub(crate) fn say_all(&mut self, records: Batch, now: Instant) {
        self.lamport = self.lamport.max(records.lamports().1);
        if !self.reachable.is_empty() {
            self.send_records(To::All, records.clone());
        }
        self.keep(Kept { records, came: now }, now);
    }

    /// Starts from the state of another pool. The records confirmed there count as had: this pool neither pulls nor
    /// shows them.
    ///
    /// This is for a newcomer, before it hears of any record. If the table has no room, the pool forgets sessions as
    /// always. It also forgets those that the other pool has forgotten.
    pub fn adopt(&mut self, baseline: Baseline, now: Instant) {
        for range in self.within_table(&baseline.ranges) {
            if !range.is_sound(self.horizon()) {
                self.counts.malformed += 1;
                continue;
            }
            let stream = Stream::starting_at(range.hi, range.lamport);
            if self.streams.get(range.session).is_some_and(|stream| stream.lo() < range.hi) {
                self.confirmed_below(range.session, range.hi, range.lamport, now);
            }
            if self.streams.get(range.session).is_none() && self.admit(range.session, stream, now) {
                self.lamport = self.lamport.max(range.lamport);
                self.fetches.forget(range.session);
                self.missing.forget(range.session);
                self.settle(range.session, now);
            }
        }
        if baseline.floor <= self.horizon() {
            self.streams.raise_floor(baseline.floor);
            self.lamport = self.lamport.max(baseline.floor);
        }
    }

    /// Notes that a peer is reachable. Sends it this pool's digest and asks for its own.
    pub fn handle_reachable(&mut self, peer: P, _now: Instant) {
        self.reachable.insert(peer);
        self.send_digest(peer, true);
    }

    /// Notes that a peer is unreachable. Looks elsewhere for the records that this pool was pulling from it.
    pub fn handle_unreachable(&mut self, peer: P, _now: Instant) {
        self.reachable.remove(&peer);
        self.missing.forget_peer(peer);
        self.gaps.forget_peer(peer);
        if self.fetches.forget_peer(peer) {
            self.exchange();
        }
    }

    /// Handles a message from `from`.
    ///
    /// The pool takes records from any peer. It ignores the other
    /// messages of unreachable peers: it could not answer them, and exchanges digests with these peers once they are
    /// reachable.
    pub fn handle_message(&mut self, from: P, message: Message, now: Instant) {
        if let Message::Records(batch) = message {
            return self.handle_records(from, &batch, now);
        }
        if !self.reachable.contains(&from) {
            return;
        }
        match message {
            Message::Records(_) => {}
            Message::Digest { ranges, reply } => {
                self.compare(from, &ranges, now);
                self.fill_gaps(from, &ranges, now);
                if reply {
                    self.answer_digest(from, &ranges);
                }
            }
            Message::Pull { wants } => self.answer(from, &wants),
            Message::Rest { ranges } => self.handle_rest(from, &ranges, now),
        }
    }

    /// Does the work that is due at `now`. An early call does nothing.
    pub fn handle_timeout(&mut self, now: Instant) {
        while let Some(session) = self.causal.pop_due(now) {
            self.settle(session, now);
        }
        self.give_up(now);
        if self.next_exchange <= now {
            self.next_exchange = now + EXCHANGE_INTERVAL;
            let silent = self.fetches.expire(now);
            self.exchange();
            // Perhaps no other peer has the records that it did not send. A random choice would take about as many
            // seconds as there are peers to ask it again.
            if let Some(peer) = silent {
                self.send_digest(peer, true);
            }
        }
    }

    pub(crate) fn reschedule_exchange(&mut self, to: impl FnOnce(Instant) -> Instant) {
        self.next_exchange = to(self.next_exchange);
    }

    /// Returns the next message to send, in order.
    pub fn poll_transmit(&mut self) -> Option<Transmit<P>> {
        self.transmits.pop_front()
    }

    /// Returns the next event, in order.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// Returns the time at which [`handle_timeout`](Self::handle_timeout) next has work to do.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let exchange = (!self.reachable.is_empty()).then_some(self.next_exchange);
        exchange.into_iter().chain(self.causal.deadline()).chain(self.missing.deadline()).min()
    }

    /// Returns the session under which this pool says its records.
    pub fn session(&self) -> Session {
        self.session
    }

    /// Returns the state that a newcomer can [`adopt`](Self::adopt): the confirmed records.
    pub fn baseline(&self) -> Baseline {
        let ranges = self.streams.iter().map(|(session, stream)| match stream.first() {
            Some(first) => {
                Range { session, lo: stream.lo(), hi: stream.lo(), lamport: first.lamports().0.saturating_sub(1) }
            }
            None => stream.range(session),
        });
        Baseline { ranges: ranges.collect(), floor: self.streams.floor() }
    }

    /// Returns the records that the pool keeps and has shown, ordered by (Lamport time, session). Pools that keep the
    /// same records return the same order.
    ///
    /// An author's records are in the order said, and each record comes after all that its author had seen. A late
    /// record may belong before one that the pool has [shown](Event::Delivered) earlier.
    pub fn records(&self) -> impl Iterator<Item = LogRecord> {
        let shown = self.streams.with_records().flat_map(|(_, stream)| stream.numbered(0..stream.delivered()));
        let mut records: Vec<LogRecord> = shown.flat_map(|records| records.records().collect::<Vec<_>>()).collect();
        records.sort_by_key(|record| (record.lamport, record.id.session));
        records.into_iter()
    }

    /// Returns one of those records.
    pub fn record(&self, id: MessageId) -> Option<LogRecord> {
        let stream = self.streams.get(id.session).filter(|stream| id.number < stream.delivered())?;
        stream.numbered(id.number..id.number + 1).next()?.records().find(|record| record.id == id)
    }

    /// Returns the weight of the kept records in bytes. [`Limits::total_bytes`] bounds it.
    pub fn weight(&self) -> usize {
        self.streams.weight()
    }

    /// Returns the number of known sessions: at most [`Limits::sessions`], though the pool's own session always stays.
    pub fn sessions(&self) -> usize {
        self.streams.len()
    }

    /// Returns the counts of ignored and lost records.
    pub fn counts(&self) -> &Counts {
        &self.counts
    }
}
