//! The search for a peer that still has old entries, which a member makes before it settles for a snapshot.
//!
//! Members keep different amounts of the log. Suppose that this one needs the entries after 500, and host a can offer
//! only a snapshot at 9,000. Installing that would skip all messages in between, although host b may still have them.
//! So the member asks each peer in turn. If none has the entries, it prefers the earliest snapshot, which skips the
//! fewest.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::HistoryId;
use crate::log::entry::Peer;
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::peers::Peers;

/// The longest search. A peer whose disk hangs never answers.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// The same while a peer with a working disk has yet to answer. Its answer may wait in a long queue on a thin link.
const DISK_TIMEOUT: Duration = Duration::from_secs(60);

/// A search for the entries after one index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Sources<P> {
    pub(crate) after: u64,
    began: Instant,
    timeout: Duration,
    /// The peers that have answered without those entries.
    lacking: BTreeSet<P>,
    asked: Option<P>,
    /// The earliest snapshot that a peer has offered. That peer keeps the most entries.
    earliest: Option<(u64, P)>,
}

impl<P: Peer> Sources<P> {
    pub(crate) fn new(after: u64, now: Instant) -> Self {
        Self { after, began: now, timeout: SEARCH_TIMEOUT, lacking: BTreeSet::new(), asked: None, earliest: None }
    }

    pub(crate) fn is_under_way(&self, decided: u64, now: Instant) -> bool {
        self.after == decided && now < self.began + self.timeout
    }

    pub(crate) fn rule_out(&mut self, peer: P) {
        self.lacking.insert(peer);
    }

    /// Rules out a peer that has only a snapshot at `index`. If it was the last, and another has offered an earlier
    /// snapshot, that one is asked again.
    pub(crate) fn handle_offer(&mut self, from: P, index: u64, history_id: HistoryId<P>, peers: &Peers<P>) {
        self.rule_out(from);
        match self.earliest.filter(|(earliest, peer)| *earliest < index && *peer != from) {
            Some((_, best)) if self.candidates(history_id, peers).next().is_none() => {
                self.lacking.remove(&best);
            }
            Some(_) => {}
            None => self.earliest = Some((index, from)),
        }
    }

    /// Returns the peer to ask next. They take turns, so that a silent one does not hide the others.
    pub(crate) fn next(&mut self, history_id: HistoryId<P>, peers: &Peers<P>) -> Option<P> {
        let later = self.candidates(history_id, peers).find(|peer| Some(*peer) > self.asked);
        self.asked = later.or_else(|| self.candidates(history_id, peers).next());
        self.asked
    }

    /// Returns true once there is nobody left to ask, and no member whose link may still be coming up.
    pub(crate) fn is_exhausted(&mut self, history_id: HistoryId<P>, peers: &Peers<P>, now: Instant) -> bool {
        let awaits_disk = self.candidates(history_id, peers).any(|peer| peers.has_durable_state(peer));
        self.timeout = if awaits_disk { DISK_TIMEOUT } else { SEARCH_TIMEOUT };
        let is_heard = |peer: &P| *peer == peers.me() || peers.statuses().get(*peer).is_some();
        let knows_all = peers.members().ranked().iter().all(is_heard) || self.began + TAKEOVER_TIMEOUT <= now;
        knows_all && self.candidates(history_id, peers).next().is_none() || self.began + self.timeout <= now
    }

    fn candidates(&self, history_id: HistoryId<P>, peers: &Peers<P>) -> impl Iterator<Item = P> {
        peers.statuses().members(history_id).filter(|peer| !self.lacking.contains(peer))
    }
}
