//! A history switch: finds the last index that two logs have in common, and gathers the other log from there.
//!
//! A switch only reads the own log. Its result is a [`Replacement`], which the replica applies in one transaction, so a
//! crash or a change of leader before then leaves the old history intact.
//!
//! The learner sends each [`Request`] as a `Fetch`, and passes the answer back:
//!
//! | [`Phase`] | the answer | next phase |
//! | --- | --- | --- |
//! | any | is for another request | the same |
//! | `Searching` | shows that the logs differ at the probe | `Searching`, further back |
//! | `Searching` | shows a common index | `Gathering` from there, or `Ready` if it brings enough |
//! | `Searching` | leaves no index to compare | `Gathering` from the start of the other log |
//! | `Gathering`, `Ready` | continues the suffix | `Ready` if that [suffices](Suffix::suffices), or else `Gathering` |
//! | `Gathering`, `Ready` | comes after the common index has left memory | `Gathering` from the start of the other log |
//! | any | is a snapshot | `Gathering` from the snapshot |

mod search;
mod suffix;
#[cfg(test)]
mod tests;

use search::{Finding, Search};
use suffix::Suffix;

use crate::HistoryId;
use crate::log::entry::{Peer, RunningHash};
use crate::log::message::{CatchUpBatch, Snapshot};
use crate::log::peers::HistorySource;
use crate::log::replica::histories::Replacement;
use crate::log::replica::prefix::Prefix;

/// A change to another history that is under way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct HistorySwitch<P> {
    /// The history to give up. What the switch has found is void once the own log is in another.
    origin: Option<HistoryId<P>>,
    /// The history to adopt, and the peer to ask.
    target: HistorySource<P>,
    phase: Phase<P>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase<P> {
    /// No common index is known yet.
    Searching(Search),
    /// The other log is arriving, in order.
    Gathering(Suffix<P>),
    /// Enough has arrived. This phase outlasts a step only if the [policy](super::policy) forbids the switch just then.
    Ready(Suffix<P>),
}

/// A request for decided entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    /// The index after which the wanted entries begin.
    pub(crate) from: u64,
    /// The running hash that the other log is expected to have there.
    pub(crate) hash: RunningHash,
}

/// What an answer did for a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// The switch is ready, or has another request.
    Advanced,
    /// Nothing. Repeating the request at once would only repeat the answer.
    Stalled,
}

impl<P: Peer> HistorySwitch<P> {
    /// Starts a switch. According to their lineages, the two logs are the same up to `shared`, as far as they reach.
    pub(crate) fn new(target: HistorySource<P>, shared: u64, prefix: &Prefix<P>) -> Self {
        let phase = match Search::new(shared, prefix) {
            Some(search) => Phase::Searching(search),
            None => Phase::Gathering(Suffix::from_start()),
        };
        Self { origin: prefix.history_id(), target, phase }
    }

    /// Handles the answer to a [request](Self::request).
    pub(crate) fn on_batch(&mut self, batch: &CatchUpBatch<P>, prefix: &Prefix<P>) -> Progress {
        match &mut self.phase {
            Phase::Searching(search) => {
                match search.compare(batch, prefix) {
                    Finding::Unrequested => return Progress::Stalled,
                    Finding::Differs(narrower) => *search = narrower,
                    Finding::Common { index, hash } => self.gather(Suffix::after(index, hash), batch, prefix),
                    Finding::Incomparable => self.phase = Phase::Gathering(Suffix::from_start()),
                }
                Progress::Advanced
            }
            // The prefix cannot be cut at an index that it no longer has. This check suffices, because a switch
            // completes only right after a batch.
            Phase::Gathering(suffix) | Phase::Ready(suffix) if suffix.has_lost_anchor(prefix) => {
                self.phase = Phase::Gathering(Suffix::from_start());
                Progress::Advanced
            }
            Phase::Gathering(suffix) | Phase::Ready(suffix) => {
                let has_entries = !batch.entries.is_empty();
                // An empty batch is news only if it says that the other log ends here.
                let is_news = has_entries || batch.from >= batch.decided;
                if batch.from != suffix.end() || !is_news {
                    return Progress::Stalled;
                }
                let suffix = std::mem::replace(suffix, Suffix::from_start());
                self.gather(suffix, batch, prefix);
                if has_entries || self.is_ready() { Progress::Advanced } else { Progress::Stalled }
            }
        }
    }

    /// Starts over from a snapshot, which the peer sends in place of entries that it no longer has.
    pub(crate) fn on_snapshot(&mut self, snapshot: Snapshot<P>, prefix: &Prefix<P>) {
        // Even a switch that was ready needs another batch, because the snapshot may be older than the target history.
        self.phase = Phase::Gathering(Suffix::after_snapshot(snapshot, self.target.history, prefix));
    }

    pub(crate) fn origin(&self) -> Option<HistoryId<P>> {
        self.origin
    }

    pub(crate) fn target(&self) -> HistorySource<P> {
        self.target
    }

    /// Returns what to fetch next.
    pub(crate) fn request(&self, prefix: &Prefix<P>) -> Request {
        match &self.phase {
            Phase::Searching(search) => search.request(prefix),
            Phase::Gathering(suffix) | Phase::Ready(suffix) => suffix.request(),
        }
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready(_))
    }

    /// Returns the log to adopt, once the switch is ready.
    pub(crate) fn replacement(&self) -> Option<Replacement<P>> {
        match &self.phase {
            Phase::Searching(_) | Phase::Gathering(_) => None,
            Phase::Ready(suffix) => Some(suffix.to_replacement()),
        }
    }

    fn gather(&mut self, mut suffix: Suffix<P>, batch: &CatchUpBatch<P>, prefix: &Prefix<P>) {
        suffix.extend(&batch.entries, self.target.history, prefix);
        self.phase =
            if suffix.suffices(batch.decided, prefix) { Phase::Ready(suffix) } else { Phase::Gathering(suffix) };
    }
}
