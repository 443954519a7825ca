//! The pool of lines that were said and are not confirmed. It spreads them at once, keeps them for late peers, and
//! shows each line once.
//!
//! Each module is a small table of its own or a part of [`Pool`]. `stream` holds the lines of one session, and
//! `streams` all sessions. `frontier` knows the lines that a new line follows, and `causal` the lines that wait for one
//! they follow. `fetches` notes the peers asked for missing lines, and `missing` the lines that no peer has. `gaps`
//! notes the lines missing below the kept ones. `exchange` makes pools equal, `delivery` shows and drops lines, and
//! `confirm` removes confirmed lines. `capacity` applies the limits, and `clock` ties Lamport times to the wall clock.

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

use crate::Say;
pub(crate) use clock::lamport_at;
pub(crate) use gaps::Lost;
pub use limits::{Limits, MAX_BODY_BYTES, MAX_HEADS};
pub use message::{Baseline, Message, Range, Want};
pub use output::{Counts, Event, SayError, To, Transmit};

/// One peer's pool of unconfirmed lines, its own and those of all other peers.
///
/// # Driving it
///
/// The application reports reachable peers ([`handle_reachable`](Self::handle_reachable)), messages
/// ([`handle_message`](Self::handle_message)), lines said here ([`say`](Self::say)) and passed deadlines
/// ([`handle_timeout`](Self::handle_timeout)). After each call it takes everything from
/// [`poll_transmit`](Self::poll_transmit) and [`poll_event`](Self::poll_event), and sleeps until
/// [`poll_timeout`](Self::poll_timeout). So the queues stay bounded. One call adds at most one answer of 256 KiB, and
/// one digest for each peer. It also adds a pull for each session given up, and the lines that one line releases.
///
/// # Lines kept
///
/// The pool keeps a gapless range of lines of each session, within [`Limits`], until the log confirms them. At a limit
/// it takes no more.
///
/// After the pool forgets a session, only the `floor` remains: the greatest last Lamport time of all forgotten
/// sessions. A line of an unknown session at or below the floor counts as had, because the pool may have shown it. So
/// the pool never shows a line twice. In return it never shows some old lines at all.
///
/// # Untrusted input
///
/// Messages may have any content. The pool ignores and [counts](Self::counts) everything that no honest pool sends.
/// Nothing panics, overflows, or takes more than linear time in the size of the message. (One exception: a line of an
/// unknown session, while the table is full, costs a scan of the whole table.)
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
    /// The last confirmed place seen.
    after: Option<crate::Index>,
    /// The sessions whose lines the pool has shown since the log last asked, some more than once.
    touched: Vec<Session>,
    counts: Counts,
    transmits: VecDeque<Transmit<P>>,
    events: VecDeque<Event>,
}

impl<P: Copy + Ord + Debug> Pool<P> {
    /// Creates an empty pool that says its lines as `session`.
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

    /// Says a line. The pool shows it here at once and sends it to every reachable peer. Later peers pull it.
    ///
    /// Fails if the body is too long, or if the backlog of unconfirmed lines is full.
    pub fn say(&mut self, author: Option<Author>, body: Bytes, now: Instant) -> Result<MessageId, SayError> {
        let (lines, bytes) = self.room();
        if body.len() <= MAX_BODY_BYTES && (lines == 0 || bytes == 0) {
            return Err(SayError::BacklogFull(body));
        }
        let lines = self.begin(author, body, 0)?.finish();
        let id = lines.last_id();
        self.say_all(lines, now);
        Ok(id)
    }

    /// Begins a batch of own lines, if there is room for one. [`say_all`](Self::say_all) says them.
    ///
    /// Their Lamport times begin at `earliest`, or later if that is needed to follow all that this pool has heard of.
    pub(crate) fn begin(&self, author: Option<Author>, body: Bytes, earliest: u64) -> Result<GrowingBatch, SayError> {
        if body.len() > MAX_BODY_BYTES {
            return Err(SayError::TooLong(body));
        }
        let id = MessageId { session: self.session, number: self.streams.next(self.session) };
        let lamport = earliest.max(self.lamport.saturating_add(1));
        let heads = self.frontier.heads(self.session);
        Ok(GrowingBatch::new(Say { id, lamport, after: self.after, heads, body, author }))
    }

    /// Shows own lines here, and sends them to every reachable peer.
    pub(crate) fn say_all(&mut self, lines: Batch, now: Instant) {
        self.lamport = self.lamport.max(lines.lamports().1);
        if !self.reachable.is_empty() {
            self.send_lines(To::All, lines.clone());
        }
        self.keep(Kept { lines, came: now }, now);
    }

    /// Starts from the state of another pool. The lines confirmed there count as had: this pool neither pulls nor shows
    /// them.
    ///
    /// This is for a newcomer, before it hears of any line. If the table has no room, the pool forgets sessions as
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

    /// Notes that a peer is unreachable. Looks elsewhere for the lines that this pool was pulling from it.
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
    /// The pool takes lines from any peer. It ignores the other
    /// messages of unreachable peers: it could not answer them, and exchanges digests with these peers once they are
    /// reachable.
    pub fn handle_message(&mut self, from: P, message: Message, now: Instant) {
        if let Message::Lines(batch) = message {
            return self.handle_lines(from, &batch, now);
        }
        if !self.reachable.contains(&from) {
            return;
        }
        match message {
            Message::Lines(_) => {}
            Message::Digest { ranges, reply } => {
                self.compare(from, &ranges, now);
                self.fill_gaps(from, &ranges, now);
                if reply {
                    self.send_digest(from, false);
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
            // Perhaps no other peer has the lines that it did not send. A random choice would take about as many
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

    /// Returns the session under which this pool says its lines.
    pub fn session(&self) -> Session {
        self.session
    }

    /// Returns the state that a newcomer can [`adopt`](Self::adopt): the confirmed lines.
    pub fn baseline(&self) -> Baseline {
        let ranges = self.streams.iter().map(|(session, stream)| match stream.first() {
            Some(first) => {
                Range { session, lo: stream.lo(), hi: stream.lo(), lamport: first.lamports().0.saturating_sub(1) }
            }
            None => stream.range(session),
        });
        Baseline { ranges: ranges.collect(), floor: self.streams.floor() }
    }

    /// Returns the lines that the pool keeps and has shown, ordered by (Lamport time, session). Pools that keep the
    /// same lines return the same order.
    ///
    /// An author's lines are in the order said, and each line comes after all that its author had seen. A late line may
    /// belong before one that the pool has [shown](Event::Delivered) earlier.
    pub fn lines(&self) -> impl Iterator<Item = Say> {
        let shown = self.streams.iter().flat_map(|(_, stream)| stream.numbered(0..stream.delivered()));
        let mut lines: Vec<Say> = shown.flat_map(|lines| lines.lines().collect::<Vec<_>>()).collect();
        lines.sort_by_key(|say| (say.lamport, say.id.session));
        lines.into_iter()
    }

    /// Returns one of those lines.
    pub fn line(&self, id: MessageId) -> Option<Say> {
        let stream = self.streams.get(id.session).filter(|stream| id.number < stream.delivered())?;
        stream.numbered(id.number..id.number + 1).next()?.lines().find(|say| say.id == id)
    }

    /// Returns the weight of the kept lines in bytes. [`Limits::total_bytes`] bounds it.
    pub fn weight(&self) -> usize {
        self.streams.weight()
    }

    /// Returns the number of known sessions: at most [`Limits::sessions`], though the pool's own session always stays.
    pub fn sessions(&self) -> usize {
        self.streams.len()
    }

    /// Returns the counts of ignored and lost lines.
    pub fn counts(&self) -> &Counts {
        &self.counts
    }
}
