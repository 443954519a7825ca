//! Keeps a leader from flooding the peers that are catching up.
//!
//! A leader normally streams each new entry of the log to its followers at once. Suppose that Ben's laptop returns
//! after a day, on a thin link. It cannot use new entries before it has the old ones, and they would crowd those out:
//!
//! 1. The laptop says that it is behind, and the leader pauses its stream. The laptop fetches the decided entries in
//!    batches, from any member.
//! 2. When it has almost caught up, it asks the leader to resume.
//! 3. The leader sends it a sync, which brings all the rest of the log at once, and then streams to it again.
//!
//! A follower repeats its request for a sync until that has arrived. So the leader also remembers which syncs are in
//! transit, because each further copy would make the link's queue longer.
//!
//! Nothing here affects safety, since Paxos allows for lost messages.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Instant;

use crate::log::clock::Clock;
use crate::log::entry::Peer;
use crate::log::limits::{MAX_MESSAGE_BYTES, MAX_SYNC_BYTES, longest_transit};

/// The weight below which a sync is simply sent again on request. A copy does no harm, since it takes less than a tenth
/// of a second even at 256 kbit/s.
const SMALL_SYNC_BYTES: usize = 2 * 1024;

/// The longest time for which a sync counts as in transit, as a multiple of the time that an answer may take. The sync
/// may have been lost, and its follower gets no other until then.
const MAX_TRANSIT: u32 = 3;

/// The peers that are not in the stream as usual, and the syncs that are on their way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Streaming<P> {
    /// The stage of each peer that has said that it is behind, until it is back in the stream.
    stages: BTreeMap<P, Stage>,
    /// The last sync to each peer that was too large to repeat at once.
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

/// A sync on its way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Transit {
    /// The sync brings the entries after the start of this range, up to its end.
    entries: Range<u64>,
    /// The time after which the sync counts as lost if its follower still asks for it.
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
        // This puts a resumed peer back into the stream. A paused one stays paused until it says otherwise.
        if !self.is_paused(peer) {
            self.stages.remove(&peer);
        }
        if weight >= SMALL_SYNC_BYTES {
            // On a slow link the sync first waits in the queue, and then has to travel. The slack that slow links add
            // to the timeout allows for the queue.
            let expected = clock.slack() + longest_transit(weight);
            let until = clock.now + expected.min(clock.timeout * MAX_TRANSIT);
            self.syncs.insert(peer, Transit { entries, until });
        }
    }

    /// Treats a peer like any other again, for example because its link is gone, and with it any sync in transit.
    pub(super) fn forget(&mut self, peer: P) {
        self.stages.remove(&peer);
        self.syncs.remove(&peer);
    }

    pub(super) fn is_paused(&self, peer: P) -> bool {
        self.stages.get(&peer) == Some(&Stage::Paused)
    }

    /// Returns the greatest weight of decided entries in a sync to a peer. If it lacks more, it has to fetch them.
    ///
    /// `window` is the weight that the peer's link is known to carry promptly. It grows as the peer fetches from this
    /// leader.
    pub(super) fn sync_limit(&self, peer: P, window: usize) -> usize {
        match self.stages.get(&peer) {
            // The peer may have fetched from others, so its window here says nothing about its link.
            Some(Stage::Resumed) => MAX_SYNC_BYTES,
            // A sync sends all its messages at once, whereas a fetch waits for each. That is faster only on a link that
            // carries several messages in a round trip.
            Some(Stage::Paused) if window <= 2 * MAX_MESSAGE_BYTES => 0,
            Some(Stage::Paused) | None => window,
        }
    }

    /// Returns true if a sync in transit brings a peer the entries after `index`.
    pub(super) fn is_bringing(&self, peer: P, index: u64, now: Instant) -> bool {
        self.syncs.get(&peer).is_some_and(|sync| sync.entries.contains(&index) && now < sync.until)
    }
}
