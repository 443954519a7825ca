//! Sessions whose next record no peer seems to have any more.
//!
//! A peer may be away while the others say more records than they keep. When it returns, every neighbour's range begins
//! above its own end. It has to skip, but not at the first such range: a newcomer's range is short, and an older
//! neighbour may still have the rest. So it waits until no peer has offered its next number for [`GIVE_UP`]. Then it
//! skips to the lowest offered number.
//!
//! While an author talks fast, its oldest records keep leaving. The record that the peer skips to is then gone when its
//! pull arrives. The neighbour offers a higher range, and the peer skips to the middle of it. Half of the kept records
//! are lost, and the pull has the time of the other half to arrive. (Skips to each new beginning would never end. A
//! skip to the end would lose more.)

use std::collections::BTreeMap;
use std::time::Instant;

use super::limits::GIVE_UP;
use super::message::Range;
use crate::Session;

/// The sessions behind, with the ranges that other peers offer.
#[derive(Clone, Debug)]
pub(super) struct Missing<P> {
    sessions: BTreeMap<Session, Wait<P>>,
    /// The most sessions noted. Above it the pool does not note an offer; the next digest repeats it.
    limit: usize,
}

/// The most peers whose offers the pool notes for one session. If it loses one of them, it asks another.
const OFFERS: usize = 4;

#[derive(Clone, Debug)]
struct Wait<P> {
    /// The time since which no peer has offered the next number, or the time of the skip.
    since: Instant,
    /// The range that each peer offers; never empty.
    offers: BTreeMap<P, Range>,
    /// The peer asked after the skip, until a record comes.
    asked: Option<P>,
}

/// The number to skip to, and the peer to ask for the records from there on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Skip<P> {
    pub(super) to: u64,
    pub(super) peer: P,
    pub(super) range: Range,
}

impl<P: Copy + Ord> Missing<P> {
    pub(super) fn new(limit: usize) -> Self {
        Self { sessions: BTreeMap::new(), limit }
    }

    /// Notes that `peer` offers a range that begins above the next number. Returns another skip if the range that this
    /// pool had skipped to has moved on.
    pub(super) fn offer(&mut self, peer: P, range: Range, now: Instant) -> Option<Skip<P>> {
        let full = self.sessions.len() >= self.limit;
        let Some(wait) = self.sessions.get_mut(&range.session) else {
            if !full {
                let offers = BTreeMap::from([(peer, range)]);
                self.sessions.insert(range.session, Wait { since: now, offers, asked: None });
            }
            return None;
        };
        if let Some(asked) = wait.asked {
            let to = range.lo + (range.hi - range.lo) / 2;
            return (peer == asked).then_some(Skip { to, peer, range });
        }
        if wait.offers.len() < OFFERS || wait.offers.contains_key(&peer) {
            wait.offers.insert(peer, range);
        }
        None
    }

    /// Notes that a peer offers the next number of `session`.
    pub(super) fn met(&mut self, session: Session) {
        if self.sessions.get(&session).is_some_and(|wait| wait.asked.is_none()) {
            self.sessions.remove(&session);
        }
    }

    /// Returns a skip for each session to give up. The session then counts as skipped until a record comes, or for
    /// [`GIVE_UP`].
    pub(super) fn due(&mut self, now: Instant) -> Vec<Skip<P>> {
        self.sessions.retain(|_, wait| wait.asked.is_none() || !wait.is_over(now));
        let over = self.sessions.values_mut().filter(|wait| wait.asked.is_none() && wait.is_over(now));
        over.filter_map(|wait| {
            let (peer, range) = wait
                .offers
                .iter()
                .min_by_key(|(_, range)| (range.lo == range.hi, range.lo))
                .map(|(peer, range)| (*peer, *range))?;
            wait.asked = Some(peer);
            wait.since = now;
            Some(Skip { to: range.lo, peer, range })
        })
        .collect()
    }

    /// Returns the time to give up the next session.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.sessions.values().filter(|wait| wait.asked.is_none()).map(|wait| wait.since + GIVE_UP).min()
    }

    /// Notes that the records of `session` below `next` have come. A report that all later ones are lost still stands,
    /// with a new wait, because nobody would repeat it.
    pub(super) fn advance(&mut self, session: Session, next: u64, now: Instant) {
        let Some(wait) = self.sessions.get_mut(&session) else { return };
        wait.offers.retain(|_, range| range.lo == range.hi && next < range.lo);
        wait.since = now;
        if wait.offers.is_empty() || wait.asked.is_some() {
            self.forget(session);
        }
    }

    /// Ends the wait for `session`.
    pub(super) fn forget(&mut self, session: Session) {
        if !self.sessions.is_empty() {
            self.sessions.remove(&session);
        }
    }

    /// Forgets the offers of `peer`. If no other peer has made one, the wait begins anew with the next offer.
    pub(super) fn forget_peer(&mut self, peer: P) {
        self.sessions.retain(|_, wait| {
            wait.offers.remove(&peer);
            !wait.offers.is_empty() && wait.asked != Some(peer)
        });
    }

    pub(super) fn contains(&self, session: Session) -> bool {
        self.sessions.contains_key(&session)
    }
}

impl<P> Wait<P> {
    fn is_over(&self, now: Instant) -> bool {
        self.since + GIVE_UP <= now
    }
}
