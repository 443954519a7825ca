//! The size of what a member that catches up is sent at once.
//!
//! Chat waits behind a batch, so a batch must not take long. The time until the next fetch shows how fast the way to the
//! learner is, relays and its disk included.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::log::entry::Peer;
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_SYNC_BYTES};
use crate::log::message::Lesson;
use crate::log::replica::prefix::within;

/// The weight of the first batch: half a second at 256 kbit/s.
const MIN_BATCH_BYTES: usize = 16 * 1024;

/// The time that a batch should take. A learner of version 0.1.0 asks again after a second.
const BATCH_TIME: Duration = Duration::from_millis(800);

/// The windows of the reachable peers that have needed more than one batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pacing<P>(BTreeMap<P, Pace>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Pace {
    window: usize,
    /// The end of the last batch, and the time when it was sent.
    last: (u64, Instant),
}

impl<P: Peer> Pacing<P> {
    pub(crate) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Returns the weight of decided entries that a peer may be sent at once.
    pub(crate) fn window(&self, peer: P) -> usize {
        self.0.get(&peer).map_or(MIN_BATCH_BYTES, |pace| pace.window)
    }

    /// Shortens the answer to a fetch to the peer's window.
    pub(crate) fn fit(&mut self, peer: P, batch: &mut Lesson<P>, now: Instant) {
        let mut window = self.window(peer);
        if let Some((_, sent_at)) = self.0.get(&peer).map(|pace| pace.last).filter(|(end, _)| *end == batch.from) {
            let took = now.saturating_duration_since(sent_at).as_millis().max(1);
            let fitting = window.min(MAX_MESSAGE_BYTES) as u128 * BATCH_TIME.as_millis() / took;
            window =
                usize::try_from(fitting).unwrap_or(usize::MAX).clamp(MIN_BATCH_BYTES, MAX_SYNC_BYTES.min(2 * window));
        }
        batch.entries = within(window, batch.entries.range(0..u64::MAX));
        let end = batch.from + batch.entries.len();
        if end < batch.decided {
            self.0.insert(peer, Pace { window, last: (end, now) });
        }
    }

    pub(crate) fn forget(&mut self, peer: P) {
        self.0.remove(&peer);
    }
}
