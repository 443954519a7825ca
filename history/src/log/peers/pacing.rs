//! The size of what a member that catches up is sent at once.
//!
//! Chat waits behind a batch, so a batch must not take long. The time until the next fetch shows how fast the way to the
//! learner is, relays and its disk included. The link is idle while that fetch travels, so in a long catch-up the source
//! *reads ahead*: it stays one batch in front of the fetches.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use crate::log::entry::Peer;
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_SYNC_BYTES};
use crate::log::message::CatchUpBatch;
use crate::log::replica::prefix::{Prefix, within};

/// The weight of the first batch: half a second at 256 kbit/s.
const MIN_BATCH_BYTES: usize = 16 * 1024;

/// The time that a batch should take.
const BATCH_TIME: Duration = Duration::from_millis(800);

/// The number of batches in a row after which a source reads ahead. Until then the learner may only be trying it.
const READ_AHEAD_AFTER: u8 = 8;

/// The windows of the reachable peers that have fallen behind, or needed more than one batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pacing<P>(BTreeMap<P, Pace>);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pace {
    window: usize,
    /// The end of the last batch, and the time when it was sent, if the next one can be timed by it.
    last: Option<(u64, Instant)>,
    /// The number of batches that have each continued the one before.
    streak: u8,
    /// The entries that were sent before their fetch. It is empty while they are being read, or if they are the last.
    ahead: Option<Range<u64>>,
    /// True from the arrival of a peer that lacks more than a batch, until it has reached the end of this log.
    has_backlog: bool,
}

impl<P: Peer> Pacing<P> {
    pub(crate) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Returns the weight of decided entries that a peer may be sent at once.
    pub(crate) fn window(&self, peer: P) -> usize {
        self.0.get(&peer).map_or(MIN_BATCH_BYTES, |pace| pace.window)
    }

    /// Returns the same for a new leader's first sync. A link counts as fast then unless it has shown otherwise.
    pub(crate) fn opening_window(&self, peer: P) -> usize {
        self.0.get(&peer).map_or(MAX_SYNC_BYTES, |pace| pace.window)
    }

    /// Notes that a peer has fallen behind.
    pub(crate) fn note_behind(&mut self, peer: P) {
        self.0.entry(peer).or_insert(Pace::FIRST);
    }

    /// Notes how many entries a peer has on its arrival. It needs seconds to find out by itself that it is behind.
    pub(crate) fn note_arrival(&mut self, peer: P, decided: u64, prefix: &Prefix<P>) {
        let room = prefix.after(decided).try_fold(MIN_BATCH_BYTES, |room, piece| room.checked_sub(piece.weight()));
        if room.is_none() {
            self.0.entry(peer).or_insert(Pace::FIRST).has_backlog = true;
        }
    }

    /// Notes that a peer has the latest entries, or that they are on their way to it.
    pub(crate) fn note_caught_up(&mut self, peer: P) {
        if let Some(pace) = self.0.get_mut(&peer) {
            pace.has_backlog = false;
        }
    }

    /// Returns true if a peer would have to discard new entries, because it lacks those before them.
    pub(crate) fn has_backlog(&self, peer: P) -> bool {
        self.0.get(&peer).is_some_and(|pace| pace.has_backlog)
    }

    /// Returns the index after which to send entries in answer to a fetch, unless all are under way.
    pub(crate) fn handle_fetch(&mut self, peer: P, after: u64, decided: u64) -> Option<u64> {
        let Some(pace) = self.0.get_mut(&peer) else { return Some(after) };
        // Any other fetch, such as a repetition after a loss, gets just what it asks for.
        let Some(sent) = pace.ahead.take().filter(|sent| sent.start == after) else { return Some(after) };
        let next = Some(sent.end).filter(|end| after < *end && *end < decided)?;
        pace.ahead = Some(next..next);
        Some(next)
    }

    /// Shortens the answer to a fetch to the peer's window.
    pub(crate) fn fit(&mut self, peer: P, batch: &mut CatchUpBatch<P>, now: Instant) {
        let mut pace = self.0.get(&peer).cloned().unwrap_or(Pace::FIRST);
        match pace.last {
            Some((end, sent_at)) if end == batch.from => pace.adapt(now.saturating_duration_since(sent_at)),
            Some(_) => pace.streak = 0,
            None => {}
        }
        batch.entries = within(pace.window, batch.entries.range(0..u64::MAX));
        let end = batch.from + batch.entries.len();
        // The last batch is not full, and would overstate the speed.
        if end < batch.decided {
            pace.last = Some((end, now));
            pace.ahead = pace.ahead.map(|_| batch.from..end);
            self.0.insert(peer, pace);
        } else {
            self.note_caught_up(peer);
        }
    }

    /// Returns true if the entries after the batch that has just been sent, which ends here, should follow at once.
    pub(crate) fn begin_reading_ahead(&mut self, peer: P, end: u64) -> bool {
        let is_due = |pace: &&mut Pace| pace.ahead.is_none() && pace.streak >= READ_AHEAD_AFTER;
        let Some(pace) = self.0.get_mut(&peer).filter(is_due) else { return false };
        pace.ahead = Some(end..end);
        pace.last = None;
        true
    }

    pub(crate) fn forget(&mut self, peer: P) {
        self.0.remove(&peer);
    }
}

impl Pace {
    const FIRST: Self = Self { window: MIN_BATCH_BYTES, last: None, streak: 0, ahead: None, has_backlog: false };

    /// Takes the time between two batches.
    fn adapt(&mut self, took: Duration) {
        // Chat waits behind both of the batches that are under way.
        let target = if self.ahead.is_some() { BATCH_TIME / 2 } else { BATCH_TIME };
        let fitting = self.window.min(MAX_MESSAGE_BYTES) as u128 * target.as_millis() / took.as_millis().max(1);
        let most = MAX_SYNC_BYTES.min(2 * self.window);
        self.window = usize::try_from(fitting).unwrap_or(usize::MAX).clamp(MIN_BATCH_BYTES, most);
        self.streak = self.streak.saturating_add(1);
    }
}
