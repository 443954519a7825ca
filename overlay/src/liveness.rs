//! Proof that a link works both ways (pure).
//!
//! A connection on which only one end hears the other is worse than none, because the two disagree about who is
//! reachable. So each end numbers its pings and echoes the last number that it saw, and only a new echo is a *proof*.
//! Bulk on a thin link delays the echoes. Its *progress* counts as life too, for [`MAX_TIMEOUT_FACTOR`] timeouts at
//! most.
//!
//! A link that is silent beyond its [`AdaptiveTimeout`] is *suspected*: it carries only pings, and the peer is
//! redialled. If it proves itself again first, both ends start over on it with a greeting, exactly as on a new
//! connection.
//!
//! ```text
//! New --greeting--> Up --silence--> Suspected --proof--> Resuming
//!                    ^-----greeting-----+--------------------+        Silence closes a link that is not Up.
//! ```

mod health;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

pub use self::health::LinkHealth;
use self::health::Symptoms;
use crate::adaptive_timeout::{AdaptiveTimeout, MAX_TIMEOUT_FACTOR};

/// The most unanswered pings on record. The echo of an older one is a proof, but no measurement.
const REMEMBERED: usize = 64;

/// How long the connection of a suspected link stays open.
const LINGER: Duration = Duration::from_secs(15);

/// The bytes between two pings that count as bulk: about a full packet, which heartbeats alone do not fill.
const BULK_BYTES: usize = 1_200;

/// A ping: a proof of life, both ways.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Ping {
    /// The number of this ping, counted from 1.
    pub sequence: u64,
    /// The number of the last ping seen from the other end; 0 before the first.
    pub echo: u64,
    /// The age of that last ping, in microseconds. The receiver subtracts it from the round trip (RFC 3550, 6.4.1).
    pub held_us: u64,
    /// The hash of the sender's table of link states.
    pub table: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    New,
    Up,
    Suspected { since: Instant },
    Resuming,
}

/// An own ping whose echo is outstanding.
#[derive(Clone, Copy, Debug)]
struct Pending {
    sequence: u64,
    sent_at: Instant,
    is_behind_bulk: bool,
}

/// The proofs of life of one link.
#[derive(Clone, Debug)]
pub struct Liveness {
    /// The configured timeout.
    timeout: Duration,
    /// The lower bound of the adaptive timeout, which is longer in a large or busy mesh.
    floor: Duration,
    phase: Phase,
    began: Instant,
    /// The number of the last ping sent, its time, and the bytes written since.
    sent: u64,
    sent_at: Instant,
    written: usize,
    pending: VecDeque<Pending>,
    /// The number of the last ping seen from the other end, its time, and the bytes read since.
    seen: u64,
    seen_at: Instant,
    read: usize,
    /// The number of the last own ping that came back, and the time when it did.
    echoed: u64,
    proved: Instant,
    /// The time at which this end sent that ping.
    heard: Instant,
    progressed: Instant,
    expires: Instant,
    round_trip: Option<Duration>,
    adaptive_timeout: AdaptiveTimeout,
    symptoms: Symptoms,
}

impl Liveness {
    /// Starts the proofs for a new link, which has `timeout` to prove itself.
    pub fn new(timeout: Duration, now: Instant) -> Self {
        Self {
            timeout,
            floor: timeout,
            phase: Phase::New,
            began: now,
            sent: 0,
            sent_at: now,
            written: 0,
            pending: VecDeque::new(),
            seen: 0,
            seen_at: now,
            read: 0,
            echoed: 0,
            proved: now,
            heard: now,
            progressed: now,
            expires: now + timeout,
            round_trip: None,
            adaptive_timeout: AdaptiveTimeout::default(),
            symptoms: Symptoms::default(),
        }
    }

    /// Takes over the measurements of the link that this one replaces.
    ///
    /// If that link stalled right after its start, and yet a handshake got through at once, then only small packets
    /// pass. TCP can recover from such an MTU black hole, but only on a connection that lasts long enough.
    pub fn succeed(&mut self, former: &Self) {
        let now = self.began;
        self.adaptive_timeout = former.adaptive_timeout;
        self.symptoms = former.symptoms;
        let handshake = self.timeout / 5 + former.round_trip.unwrap_or_default() * 4;
        if matches!(former.phase, Phase::Suspected { since } if now < since + handshake)
            && former.proved < former.began + self.timeout * 3 / 2
        {
            self.adaptive_timeout.saturate(self.timeout, now);
            self.symptoms.note_black_hole(now);
        }
        self.extend(now + self.adaptive_timeout_at(now));
    }

    /// Returns the next ping to send, with the hash of the sender's table.
    pub fn next_ping(&mut self, table: u64, now: Instant) -> Ping {
        self.discount_sleep(now);
        self.sent += 1;
        self.sent_at = now;
        if self.pending.len() == REMEMBERED {
            self.pending.pop_front();
        }
        let is_behind_bulk = std::mem::take(&mut self.written) >= BULK_BYTES;
        self.pending.push_back(Pending { sequence: self.sent, sent_at: now, is_behind_bulk });
        let held = if self.seen == 0 { Duration::ZERO } else { now.saturating_duration_since(self.seen_at) };
        Ping {
            sequence: self.sent,
            echo: self.seen,
            held_us: u64::try_from(held.as_micros()).unwrap_or(u64::MAX),
            table,
        }
    }

    /// Notes bytes that were handed to the connection.
    pub fn handle_written(&mut self, bytes: usize) {
        self.written = self.written.saturating_add(bytes);
    }

    /// Notes bytes that arrived. The next proof may be queued behind them.
    pub fn handle_read(&mut self, bytes: usize, now: Instant) {
        self.read = self.read.saturating_add(bytes);
        if self.read >= BULK_BYTES {
            self.note_progress(now);
        }
    }

    /// Handles a ping from the other end.
    pub fn handle_ping(&mut self, ping: Ping, now: Instant) {
        self.discount_sleep(now);
        if ping.sequence > self.seen {
            self.seen = ping.sequence;
            self.seen_at = now;
        }
        match self.phase {
            _ if ping.echo <= self.echoed || ping.echo > self.sent => {
                if self.pending.front().is_some_and(|next| next.is_behind_bulk) {
                    self.note_progress(now);
                }
            }
            Phase::New | Phase::Up => self.note_proof(ping, now),
            Phase::Suspected { .. } => self.enter(Phase::Resuming, now),
            Phase::Resuming => {}
        }
        self.read = 0;
    }

    /// Handles a greeting. Returns true if the other end has started over unasked, so that this one must do so too.
    pub fn handle_greeting(&mut self, now: Instant) -> bool {
        let before = std::mem::replace(&mut self.phase, Phase::Up);
        if before != Phase::New {
            self.enter(Phase::Up, now);
        }
        before == Phase::Up
    }

    /// Handles the time of [`expires`](Self::expires). Returns false if the connection should be closed.
    pub fn suspect(&mut self, now: Instant) -> bool {
        let stays_open = self.phase == Phase::Up;
        if stays_open {
            self.phase = Phase::Suspected { since: now };
            self.echoed = self.sent;
            self.expires = now + LINGER;
        }
        stays_open
    }

    /// Returns true while the link counts as down, although its connection is open.
    pub fn is_suspected(&self) -> bool {
        matches!(self.phase, Phase::Suspected { .. })
    }

    /// Returns true while arriving messages date from before a suspicion, and must be dropped.
    pub fn is_stale(&self) -> bool {
        !matches!(self.phase, Phase::New | Phase::Up)
    }

    /// Replaces the timeout. A longer one counts at once, and a shorter one from the next proof on.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.floor = timeout;
        self.extend(self.proved + timeout);
    }

    /// Extends the link's time to `until` at least. A process that slept heard nothing, so the silence proves nothing.
    pub fn extend(&mut self, until: Instant) {
        self.expires = self.expires.max(until);
    }

    /// Returns the time at which the link goes down, unless it proves itself before.
    pub fn expires(&self) -> Instant {
        self.expires
    }

    /// Returns the sending time of the last own ping that came back. The other end heard this one then, or later.
    pub fn heard(&self) -> Instant {
        self.heard
    }

    /// Returns true if the last ping was sent `age` ago, or earlier.
    pub fn is_ping_older(&self, age: Duration, now: Instant) -> bool {
        now.saturating_duration_since(self.sent_at) >= age
    }

    /// Returns the time from a message to its answer, without the other end's wait before it answers.
    pub fn round_trip(&self) -> Option<Duration> {
        self.round_trip
    }

    /// Returns what the measurements say about the link.
    pub fn health(&self, now: Instant) -> LinkHealth {
        let granted = if self.is_stale() { Duration::ZERO } else { self.expires - self.proved };
        // What the size of the mesh adds says nothing about this link.
        let measured =
            self.adaptive_timeout.at(self.timeout, now).max(self.timeout + granted.saturating_sub(self.floor));
        self.symptoms.judge(measured.min(self.timeout * MAX_TIMEOUT_FACTOR), now)
    }

    fn adaptive_timeout_at(&self, now: Instant) -> Duration {
        self.adaptive_timeout.at(self.timeout, now).max(self.floor)
    }

    /// Starts over after an outage, across which nothing is measured (Karn's rule).
    fn enter(&mut self, phase: Phase, now: Instant) {
        self.pending.clear();
        self.phase = phase;
        self.proved = now;
        self.expires = now + self.adaptive_timeout_at(now);
    }

    /// Measures no ping from before a pause of this process.
    fn discount_sleep(&mut self, now: Instant) {
        if self.sent_at + self.floor < now {
            self.pending.clear();
        }
    }

    fn note_progress(&mut self, now: Instant) {
        self.progressed = now;
        if !self.is_stale() {
            self.extend((now + self.adaptive_timeout_at(now)).min(self.proved + self.timeout * MAX_TIMEOUT_FACTOR));
        }
    }

    fn note_proof(&mut self, ping: Ping, now: Instant) {
        if let Some(answered) = self.pending.iter().find(|pending| pending.sequence == ping.echo) {
            let elapsed = now.saturating_duration_since(answered.sent_at);
            let round_trip = elapsed.saturating_sub(Duration::from_micros(ping.held_us));
            self.heard = answered.sent_at;
            self.round_trip = Some(round_trip);
            self.adaptive_timeout.measure(round_trip, now);
            let is_loaded = self.pending.iter().any(|pending| pending.is_behind_bulk) || self.proved < self.progressed;
            self.symptoms.note_round_trip(round_trip, is_loaded);
        }
        self.pending.retain(|pending| pending.sequence > ping.echo);
        self.echoed = ping.echo;
        self.proved = now;
        self.expires = now + self.adaptive_timeout_at(now);
    }
}
