//! Sends fewer and fuller messages to the followers while a leader writes many entries in a row.
//!
//! The leader sends each new entry to the voters in an `Accept`. When a quorum has stored it, a `Beat` tells them the
//! new commit index. So if a program at the leader sends a thousand chat messages a second, each follower wakes up to
//! two thousand times, and waking is what costs the time (`docs/decisions/029-fewer-wake-ups.md`).
//!
//! A *stream* is a long run of `Accept`s, a few milliseconds apart, with nothing but the leader's own entries. During a
//! stream, two things are held back:
//!
//! - A `Beat` waits for the next `Accept`, which carries the commit index too, and replaces it.
//! - An `Accept` of a few chat messages *lingers*, so that the next ones can share its frame, its acknowledgement and
//!   its write to the disk. Nobody sees a message later for that, because members show it without waiting for the log.
//!
//! This is safe because the log cannot tell it from a network that delays messages and loses some beats. An entry of
//! another member ends the stream, since its author is waiting for the confirmation.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::{Entries, LogMessage, LogTransmit, Piece, Session};
use overlay::PeerId;

use crate::body::Body;

/// The longest gap between two `Accept`s of a stream, which therefore has at least 250 entries a second. An `Accept`
/// that has lingered for this long goes out with the next one. So no message is held for more than twice this time.
const MAX_GAP: Duration = Duration::from_millis(4);

/// The number of `Accept`s in a row that make a stream. A short exchange, such as a lock's handover, is never delayed.
const MIN_STREAM: u8 = 16;

/// The number of entries that are worth a round trip of their own, and so do not linger.
const FULL_BATCH: u64 = 16;

/// The most bytes in `Accept`s that are joined into one, so that joining never makes a large frame.
const MAX_JOINED_BYTES: usize = 64 * 1024;

/// How long nothing lingers after a stream has stopped while something was lingering. Its author may be waiting for
/// each confirmation before it sends more, and then lingering would slow down every message.
const BACKOFF: Duration = Duration::from_millis(100);

/// A queue for the log's outgoing messages that holds some of them back for a few milliseconds.
#[derive(Clone, Debug)]
pub(super) struct Coalescing {
    /// The session of this member's own entries, which identifies this process as their author.
    session: Session,
    heartbeat: Duration,
    /// The number of `Accept`s in the present run. It is a stream from `MIN_STREAM` on.
    run_length: u8,
    /// The time at which the run ends unless another `Accept` follows.
    run_ends_at: Instant,
    /// The time from which the next `Beat` goes out even during a stream.
    beat_due: Instant,
    lingering: Option<Lingering>,
    /// The end of the back-off.
    may_linger_at: Instant,
    held: VecDeque<LogTransmit<PeerId>>,
    ready: VecDeque<LogTransmit<PeerId>>,
}

/// The entries in the `Accept`s that are held.
#[derive(Clone, Copy, Debug)]
struct Lingering {
    count: u64,
    since: Instant,
}

impl Coalescing {
    pub(super) fn new(session: Session, heartbeat: Duration, now: Instant) -> Self {
        Self {
            session,
            heartbeat,
            run_length: 0,
            run_ends_at: now,
            beat_due: now,
            lingering: None,
            may_linger_at: now,
            held: VecDeque::new(),
            ready: VecDeque::new(),
        }
    }

    /// Takes the log's next message.
    pub(super) fn push(&mut self, next: LogTransmit<PeerId>, now: Instant) {
        self.end_run_if_over(now);
        let may_wait = match &next.message {
            LogMessage::Accept { entries, .. } => {
                self.drop_held_beats(&next.to);
                self.extend_run(entries, now);
                if self.run_length >= MIN_STREAM { self.linger(entries, now) } else { false }
            }
            LogMessage::Beat(beat) => {
                self.drop_held_beats(&next.to);
                // A beat has `sync` set if its receivers hold undecided entries too, and only those get the `Accept`s
                // that can replace it. And a beat is also the log's heartbeat, by which a follower notices lost
                // entries, so one must get through regularly.
                let may_wait = beat.sync && self.run_length >= MIN_STREAM && now < self.beat_due;
                if !may_wait {
                    self.beat_due = now + self.heartbeat / 2;
                }
                may_wait
            }
            // A `Learn` takes decided entries to members that do not vote. It need not disturb the stream, as long as
            // it overtakes nothing on its way to the same member.
            LogMessage::Learn(_) if self.held.iter().flat_map(|held| &held.to).all(|peer| !next.to.contains(peer)) => {
                return self.ready.push_back(next);
            }
            _ => false,
        };
        // An urgent message must not overtake the held ones, so it queues up behind them, and releases them all.
        if may_wait || !self.held.is_empty() {
            self.hold(next);
        } else {
            self.ready.push_back(next);
        }
        if !may_wait {
            self.release();
        }
    }

    /// Returns the next message to send. Each peer gets its messages in the log's order.
    pub(super) fn poll_transmit(&mut self, now: Instant) -> Option<LogTransmit<PeerId>> {
        self.end_run_if_over(now);
        self.ready.pop_front()
    }

    /// Returns the time at which the held messages become ready, unless the stream goes on.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        if self.held.is_empty() { None } else { Some(self.run_ends_at) }
    }

    /// Drops the held beats to exactly these receivers, who are about to get a later commit index.
    fn drop_held_beats(&mut self, receivers: &[PeerId]) {
        self.held.retain(|held| !matches!(held.message, LogMessage::Beat(_)) || held.to != receivers);
    }

    /// Adds a message to the held ones. An `Accept` is joined to the one before it if that changes nothing for the
    /// receivers: they are the same, the ballot is the same, and its entries follow without a gap.
    fn hold(&mut self, next: LogTransmit<PeerId>) {
        if let Some(last) = self.held.back_mut()
            && last.to == next.to
            && let LogMessage::Accept { ballot, prev_len, entries, decided } = &mut last.message
            && let LogMessage::Accept { ballot: other, prev_len: start, entries: more, decided: latest } = &next.message
            && *ballot == *other
            && *prev_len + entries.len() == *start
            && entries.weight() + more.weight() <= MAX_JOINED_BYTES
        {
            more.pieces().for_each(|piece| entries.push(piece.clone()));
            *decided = *latest;
        } else {
            self.held.push_back(next);
        }
    }

    /// Counts an `Accept` towards the run, or starts again from zero if any of its entries is not this member's own.
    fn extend_run(&mut self, entries: &Entries<PeerId>, now: Instant) {
        // A *piece* is a batch of one author's records, or an entry of the log itself, which is nobody's own.
        let is_own = entries.pieces().all(|piece| piece.records().is_some_and(|lines| lines.session() == self.session));
        self.run_length = if is_own { self.run_length.saturating_add(1) } else { 0 };
        self.run_ends_at = now + MAX_GAP;
    }

    /// Adds entries to those that linger, and returns true if they may all go on waiting.
    fn linger(&mut self, entries: &Entries<PeerId>, now: Instant) -> bool {
        let lingering = self.lingering.get_or_insert(Lingering { count: 0, since: now });
        lingering.count += entries.len();
        let has_time = self.may_linger_at <= now && now < lingering.since + MAX_GAP;
        // Any entry but chat takes effect only when it is confirmed, so somebody would notice its delay.
        let is_chat = || entries.pieces().filter_map(Piece::records).all(|lines| lines.bodies().all(Body::is_line));
        has_time && lingering.count < FULL_BATCH && is_chat()
    }

    /// Ends the run if no `Accept` has come in time. Nothing would then take the held messages along.
    fn end_run_if_over(&mut self, now: Instant) {
        if self.run_length > 0 && self.run_ends_at <= now {
            if self.lingering.is_some() {
                self.may_linger_at = now + BACKOFF;
            }
            self.run_length = 0;
            self.release();
        }
    }

    /// Makes all held messages ready.
    fn release(&mut self) {
        self.lingering = None;
        self.ready.append(&mut self.held);
    }
}
