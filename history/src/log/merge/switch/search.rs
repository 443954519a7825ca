//! The search for an index at which two logs have the same running hash, and thus the same entries up to there.
//!
//! The first probe is where the lineages part. Each mismatch halves the distance to the start of memory. Any common
//! index ends the search, even if it is not the last one: gathering moves on over the entries that are equal.

use super::Request;
use crate::log::entry::{Peer, RunningHash};
use crate::log::message::CatchUpBatch;
use crate::log::replica::prefix::Prefix;

/// A search in which `floor <= probe <= shared`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Search {
    /// The first index whose hash was in memory when the search began.
    floor: u64,
    /// The index to compare next.
    probe: u64,
    /// The last decided index of the own log that both lineages assign to the same history.
    shared: u64,
}

/// What an answer shows about the two logs.
pub(super) enum Finding {
    /// Nothing, because it is about an index beyond the probe.
    Unrequested,
    /// They differ, and this search goes on further back.
    Differs(Search),
    /// They are the same up to this index.
    Common { index: u64, hash: RunningHash },
    /// A hash is missing, or they differ at every index in memory.
    Incomparable,
}

impl Search {
    /// Starts a search, unless the lineages part before the entries in memory.
    pub(super) fn new<P: Peer>(shared: u64, prefix: &Prefix<P>) -> Option<Self> {
        let floor = prefix.base();
        let shared = shared.min(prefix.decided());
        (floor <= shared).then_some(Self { floor, probe: shared, shared })
    }

    pub(super) fn request<P: Peer>(self, prefix: &Prefix<P>) -> Request {
        // If the probe has left memory meanwhile, any hash will do: the answer will be incomparable.
        Request { from: self.probe, hash: prefix.hash_at(self.probe).unwrap_or_default() }
    }

    /// Compares the logs where an answer begins: at the probe, or at the end of the other log if that is shorter.
    pub(super) fn compare<P: Peer>(self, batch: &CatchUpBatch<P>, prefix: &Prefix<P>) -> Finding {
        if batch.from > self.probe {
            return Finding::Unrequested;
        }
        let Some(mine) = prefix.hash_at(batch.from) else {
            return Finding::Incomparable;
        };
        match batch.hash {
            Some(theirs) if theirs == mine => {
                // The peer may not know yet that the indexes up to `shared` are decided. They belong to a history of
                // both logs, so it will learn the same entries (invariant 1), and this log keeps them.
                let only_lags = self.probe == self.shared && batch.from == batch.decided;
                let index = if only_lags { self.shared } else { batch.from };
                Finding::Common { index, hash: prefix.hash_at(index).unwrap_or(mine) }
            }
            Some(_) if batch.from > self.floor => {
                let last_possible = batch.from - 1;
                Finding::Differs(Self { probe: self.floor + (last_possible - self.floor) / 2, ..self })
            }
            // The entries come from the peer's store, which has no hashes. The lineages and invariant 1 vouch for
            // `shared`.
            None if batch.from == self.shared => Finding::Common { index: self.shared, hash: mine },
            Some(_) | None => Finding::Incomparable,
        }
    }
}
