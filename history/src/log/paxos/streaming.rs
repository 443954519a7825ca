//! The peers to which a leader does not stream entries as usual, because they are catching up.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Instant;

use crate::log::clock::Clock;
use crate::log::entry::Peer;
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_SYNC_BYTES, longest_transit};

/// The weight below which a repeated sync does no harm.
const SMALL_SYNC_BYTES: usize = 2 * 1024;

/// The longest time for which a sync counts as under way, in times that an answer may take. It may have been lost.
const MAX_TRANSIT: u32 = 3;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Streaming<P> {
    stages: BTreeMap<P, Stage>,
    syncs: BTreeMap<P, Transit>,
}

/// The stages by which a peer gets from fetching back to the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// It is behind, and gets only heartbeats and what it asks for.
    Paused,
    /// It has almost caught up, and awaits its sync.
    Resumed,
}

/// A sync on its way. Its receiver keeps asking until it arrives, and must not get the same entries again.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Transit {
    entries: Range<u64>,
    until: Instant,
}

impl<P: Peer> Streaming<P> {
    pub(super) fn new() -> Self {
        Self { stages: BTreeMap::new(), syncs: BTreeMap::new() }
    }

    pub(super) fn pause(&mut self, peer: P) {
        self.stages.insert(peer, Stage::Paused);
    }

    pub(super) fn resume(&mut self, peer: P) {
        self.stages.insert(peer, Stage::Resumed);
    }

    /// Notes that a peer was sent a sync of these entries, which have this weight.
    pub(super) fn note_sync(&mut self, peer: P, entries: Range<u64>, weight: usize, clock: Clock) {
        if !self.is_paused(peer) {
            self.stages.remove(&peer);
        }
        if weight >= SMALL_SYNC_BYTES {
            // On a slow link the sync first waits in the queue, and each repetition would make that longer.
            let transit = (clock.slack() + longest_transit(weight)).min(clock.patience * MAX_TRANSIT);
            self.syncs.insert(peer, Transit { entries, until: clock.now + transit });
        }
    }

    pub(super) fn forget(&mut self, peer: P) {
        self.stages.remove(&peer);
        self.syncs.remove(&peer);
    }

    pub(super) fn is_paused(&self, peer: P) -> bool {
        self.stages.get(&peer) == Some(&Stage::Paused)
    }

    /// Returns the greatest weight of decided entries in a sync to a peer whose fetches have earned it this `window`.
    pub(super) fn sync_limit(&self, peer: P, window: usize) -> usize {
        match self.stages.get(&peer) {
            // It may have fetched from others, so its window here says nothing.
            Some(Stage::Resumed) => MAX_SYNC_BYTES,
            // A sync beats a fetch only on a link that carries several messages in a round trip.
            Some(Stage::Paused) if window <= 2 * MAX_MESSAGE_BYTES => 0,
            Some(Stage::Paused) | None => window,
        }
    }

    /// Returns true if a sync that is under way brings a peer the entries after `index`.
    pub(super) fn is_bringing(&self, peer: P, index: u64, now: Instant) -> bool {
        self.syncs.get(&peer).is_some_and(|sync| sync.entries.contains(&index) && now < sync.until)
    }
}
