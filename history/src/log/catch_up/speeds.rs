//! The choice of a source during a long catch-up: try each peer, and then stay with the fastest.
//!
//! A trial is an ordinary fetch of the next entries, so nothing is sent twice.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::log::clock::Clock;
use crate::log::entry::Peer;

/// The age at which a measurement is repeated, because links change.
const MAX_AGE: Duration = Duration::from_secs(60);

/// The latest measurement of each peer that was asked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Speeds<P>(BTreeMap<P, Sample>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Sample {
    weight: usize,
    bytes_per_second: u128,
    /// True while the peer's batches are quick and still growing, so that they understate its speed.
    is_ramping_up: bool,
    at: Instant,
}

impl<P: Peer> Speeds<P> {
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Notes the weight of the entries that a fetch has brought. It is 0 if the peer lacked them or did not answer.
    pub(super) fn note(&mut self, peer: P, weight: usize, asked_at: Instant, clock: Clock) {
        let took = clock.now.saturating_duration_since(asked_at);
        let before = self.0.get(&peer).map_or(0, |sample| sample.weight);
        let is_ramping_up = weight > before + before / 2 && took < clock.timeout / 2;
        let bytes_per_second = weight as u128 * 1_000_000 / took.as_micros().max(1);
        self.0.insert(peer, Sample { weight, bytes_per_second, is_ramping_up, at: clock.now });
    }

    pub(super) fn forget(&mut self, peer: P) {
        self.0.remove(&peer);
    }

    pub(super) fn was_asked(&self, peer: P) -> bool {
        self.0.contains_key(&peer)
    }

    /// Returns the candidate to ask next, or `None` if all have failed.
    pub(super) fn choose(&self, candidates: impl Iterator<Item = P>, leader: Option<P>, now: Instant) -> Option<P> {
        let prospect = |peer: P| match self.0.get(&peer).filter(|sample| now < sample.at + MAX_AGE) {
            None => Prospect::Untried,
            Some(sample) if sample.is_ramping_up => Prospect::OnTrial,
            // Only the leader can end the catch-up with a sync, so another peer has to be clearly faster.
            Some(sample) if leader == Some(peer) => Prospect::Measured(sample.bytes_per_second * 3 / 2),
            Some(sample) => Prospect::Measured(sample.bytes_per_second),
        };
        candidates.max_by_key(|peer| prospect(*peer)).filter(|peer| prospect(*peer) != Prospect::Measured(0))
    }
}

/// The reasons to ask a peer, weakest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Prospect {
    Measured(u128),
    Untried,
    OnTrial,
}
