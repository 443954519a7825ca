//! Sends fewer and fuller messages to the followers while a leader streams its own entries.
//!
//! - The commit index rides on the next `Accept`, instead of waking every follower again.
//! - The `Accept`s of single chat messages *linger*, and then share one frame, acknowledgement and commit. Members show
//!   such a message without waiting for the log.
//!
//! To the log, this is only a short delay on the network, and the loss of beats that a later message replaces. An entry
//! of another member ends the stream, because its author is waiting for the news.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::{Entries, LogMessage, LogTransmit, Piece, Session};
use overlay::PeerId;

use crate::body::Body;

/// The longest gap between two `Accept`s of a stream, and how long one lingers before the next takes it along. So no
/// message is held for more than twice this time.
const MAX_GAP: Duration = Duration::from_millis(4);

/// The number of `Accept`s in a row that make a stream. A short exchange, such as a lock's handover, is never delayed.
const MIN_STREAM: u8 = 16;

/// The number of entries that are worth a round of their own.
const FULL_BATCH: u64 = 16;

/// The greatest weight of `Accept`s that become one.
const MAX_JOINED_BYTES: usize = 64 * 1024;

/// How long nothing lingers after a stream has dried up meanwhile. Its author may be waiting for each confirmation.
const BACKOFF: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(super) struct Coalescing {
    session: Session,
    heartbeat: Duration,
    /// The number of `Accept`s in the stream, and the time at which it ends unless another one follows.
    length: u8,
    ends_at: Instant,
    /// A beat is also the log's heartbeat, so the first one after this time goes out in any case.
    beat_due: Instant,
    /// The number of entries that linger, and since when.
    lingering: Option<(u64, Instant)>,
    may_linger_at: Instant,
    held: VecDeque<LogTransmit<PeerId>>,
    ready: VecDeque<LogTransmit<PeerId>>,
}

impl Coalescing {
    pub(super) fn new(session: Session, heartbeat: Duration, now: Instant) -> Self {
        let (length, lingering, held, ready) = Default::default();
        Self { session, heartbeat, length, ends_at: now, beat_due: now, lingering, may_linger_at: now, held, ready }
    }

    /// Takes the log's next message.
    pub(super) fn push(&mut self, next: LogTransmit<PeerId>, now: Instant) {
        self.expire(now);
        let is_streaming = MIN_STREAM <= self.length;
        let (has_commit_index, is_held) = match &next.message {
            LogMessage::Accept { entries, .. } => (true, self.extend(entries, now) && self.linger(entries, now)),
            LogMessage::Beat(beat) if beat.sync && is_streaming && now < self.beat_due => (true, true),
            LogMessage::Beat(_) => {
                self.beat_due = now + self.heartbeat / 2;
                (true, false)
            }
            // This is for members that do not vote, so it overtakes nothing.
            LogMessage::Learn(_) if self.held.iter().flat_map(|held| &held.to).all(|to| !next.to.contains(to)) => {
                return self.ready.push_back(next);
            }
            _ => (false, false),
        };
        if has_commit_index {
            self.held.retain(|held| !matches!(held.message, LogMessage::Beat(_)) || held.to != next.to);
        }
        if is_held || !self.held.is_empty() {
            self.hold(next);
        } else {
            self.ready.push_back(next);
        }
        if !is_held {
            self.release();
        }
    }

    /// Returns the next message to send. Each peer gets its messages in the log's order.
    pub(super) fn poll_transmit(&mut self, now: Instant) -> Option<LogTransmit<PeerId>> {
        self.expire(now);
        self.ready.pop_front()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        (!self.held.is_empty()).then_some(self.ends_at)
    }

    /// Adds a message to the held ones. A small `Accept` joins the one that it continues.
    fn hold(&mut self, next: LogTransmit<PeerId>) {
        if let Some(last) = self.held.back_mut().filter(|last| last.to == next.to)
            && let LogMessage::Accept { ballot, prev_len, entries, decided } = &mut last.message
            && let LogMessage::Accept { ballot: under, prev_len: after, entries: more, decided: latest } = &next.message
            && (*ballot, *prev_len + entries.len()) == (*under, *after)
            && entries.weight() + more.weight() <= MAX_JOINED_BYTES
        {
            more.pieces().for_each(|piece| entries.push(piece.clone()));
            *decided = *latest;
        } else {
            self.held.push_back(next);
        }
    }

    /// Counts an `Accept`, and returns true if it is part of a stream.
    fn extend(&mut self, entries: &Entries<PeerId>, now: Instant) -> bool {
        let is_own = entries.pieces().all(|piece| piece.lines().is_some_and(|lines| lines.session() == self.session));
        (self.length, self.ends_at) = (if is_own { self.length.saturating_add(1) } else { 0 }, now + MAX_GAP);
        MIN_STREAM <= self.length
    }

    /// Adds entries to those that linger, and returns true if they all may go on waiting.
    fn linger(&mut self, entries: &Entries<PeerId>, now: Instant) -> bool {
        let (count, since) = self.lingering.get_or_insert((0, now));
        *count += entries.len();
        let has_time = self.may_linger_at <= now && now < *since + MAX_GAP;
        has_time
            && *count < FULL_BATCH
            && entries.pieces().filter_map(Piece::lines).all(|lines| lines.bodies().all(Body::is_line))
    }

    fn expire(&mut self, now: Instant) {
        if self.length > 0 && self.ends_at <= now {
            if self.lingering.is_some() {
                self.may_linger_at = now + BACKOFF;
            }
            self.length = 0;
            self.release();
        }
    }

    fn release(&mut self) {
        self.lingering = None;
        self.ready.append(&mut self.held);
    }
}
