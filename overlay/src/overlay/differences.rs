//! Neighbours whose tables differ from this peer's, and the time to compare the two.
//!
//! Each peer keeps a table of who has links to whom, and each ping carries a hash of it. If Ben has missed the news of
//! a new link, his hash differs from Ana's until the two compare the versions of their rows. But hashes also differ
//! while news is still on its way, so only a difference that lasts leads to a comparison.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::PeerId;

/// The time for which a neighbour's table may differ before the two are compared: long enough for many floods.
pub(super) const COMPARE_AFTER: Duration = Duration::from_secs(1);

/// The time since which each neighbour's table has differed.
#[derive(Clone, Debug, Default)]
pub(super) struct Differences {
    since: BTreeMap<PeerId, Instant>,
    /// The last time that this peer compared its table with a neighbour's.
    compared: Option<Instant>,
}

impl Differences {
    /// Notes that a neighbour's table is the same, or that there is no neighbour any more.
    pub(super) fn end(&mut self, peer: PeerId) {
        self.since.remove(&peer);
    }

    /// Notes that a neighbour's table differs. Returns true if the two are to be compared now.
    ///
    /// One comparison at a time usually mends all differences. While a large group starts on a busy machine, one with
    /// each neighbour would keep everybody busy, and so the tables different.
    pub(super) fn note(&mut self, peer: PeerId, wait: Duration, now: Instant) -> bool {
        let is_over = |since: Instant| now.saturating_duration_since(since) >= wait;
        let since = self.since.entry(peer).or_insert(now);
        let is_due = is_over(*since) && self.compared.is_none_or(is_over);
        if is_due {
            *since = now;
            self.compared = Some(now);
        }
        is_due
    }
}
