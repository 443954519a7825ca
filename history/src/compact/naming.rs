//! The leader's choice of the followers to which it names messages instead of sending them.
//!
//! An author sends its messages to everybody, so a follower usually has them already in its pool of unconfirmed
//! messages. If one is still on its way, the follower waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::{CompactAccept, CompactCatchUpBatch, is_worth_a_name};
use crate::{Log, LogMessage, LogTransmit, Peer};

/// The time for which a follower gets whole entries after it has lost some. During a flood, its pool may lack messages
/// for longer than its log.
const WHOLE_TIME: Duration = Duration::from_secs(10);

/// The time for which a follower is expected to ask for entries after a request of flow control.
const EXCUSE_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) struct Naming<P> {
    whole_until: BTreeMap<P, Instant>,
    excused_until: BTreeMap<P, Instant>,
    /// The decided length at each peer's last fetch. Entries up to there answer that fetch, and so must be whole.
    fetched_through: BTreeMap<P, u64>,
    /// The peers that were sent a compact catch-up batch since their last fetch.
    learners: BTreeSet<P>,
}

impl<P: Peer> Naming<P> {
    pub(crate) fn new() -> Self {
        Self {
            whole_until: BTreeMap::new(),
            excused_until: BTreeMap::new(),
            fetched_through: BTreeMap::new(),
            learners: BTreeSet::new(),
        }
    }

    /// Notes that a follower has asked for entries again, perhaps because it could not resolve a name.
    pub(crate) fn handle_loss(&mut self, follower: P, now: Instant) {
        if self.excused_until.get(&follower).is_none_or(|until| *until <= now) {
            self.whole_until.insert(follower, now + WHOLE_TIME);
        }
    }

    /// Notes a fetch while this log has `decided` entries. That is how a member without a vote reports a loss.
    pub(crate) fn handle_fetch(&mut self, peer: P, decided: u64, now: Instant) {
        self.fetched_through.insert(peer, decided);
        if self.learners.remove(&peer) {
            self.handle_loss(peer, now);
        }
    }

    /// Notes that a follower lacks entries because it has fallen behind. Whole entries would only set it back again.
    pub(crate) fn excuse(&mut self, follower: P, now: Instant) {
        self.whole_until.remove(&follower);
        self.excused_until.insert(follower, now + EXCUSE_TIME);
    }

    pub(crate) fn forget(&mut self, follower: P) {
        self.whole_until.remove(&follower);
        self.excused_until.remove(&follower);
        self.fetched_through.remove(&follower);
        self.learners.remove(&follower);
    }

    /// See [`History::split_accept`](crate::History::split_accept).
    pub(crate) fn split(
        &self,
        transmit: &mut LogTransmit<P>,
        log: &mut Log<P>,
        now: Instant,
    ) -> Option<(Vec<P>, CompactAccept<P>)> {
        let LogMessage::Accept { entries, .. } = &transmit.message else { return None };
        entries.batches().find(|records| is_worth_a_name(records))?;
        let resolves = |follower: &P| self.suits(*follower, now);
        let (resolving, others): (Vec<P>, Vec<P>) = transmit.to.iter().copied().partition(resolves);
        if resolving.is_empty() {
            return None;
        }
        let accept = CompactAccept::new(&transmit.message, Some(log))?;
        transmit.to = others;
        Some((resolving, accept))
    }

    /// Does the same for the news of decided entries.
    pub(crate) fn split_catch_up_batch(
        &mut self,
        transmit: &mut LogTransmit<P>,
        log: &mut Log<P>,
        now: Instant,
    ) -> Option<(Vec<P>, CompactCatchUpBatch<P>)> {
        let LogMessage::Learn(catch_up_batch) = &transmit.message else { return None };
        let is_news = |peer: &P| self.fetched_through.get(peer).is_none_or(|end| *end <= catch_up_batch.from);
        let resolves = |peer: &P| is_news(peer) && self.suits(*peer, now);
        transmit.to.iter().find(|peer| resolves(peer))?;
        let compact = CompactCatchUpBatch::new(catch_up_batch, Some(log))?;
        let resolving: Vec<P> = transmit.to.extract_if(.., |peer| resolves(peer)).collect();
        self.learners.extend(&resolving);
        Some((resolving, compact))
    }

    fn suits(&self, follower: P, now: Instant) -> bool {
        self.whole_until.get(&follower).is_none_or(|until| *until <= now)
    }
}
