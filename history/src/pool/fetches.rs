//! Remembers which peer has been asked for the missing records of each author's session.
//!
//! When Ben's laptop returns, five peers may each offer it the same hundred messages of Ana. It asks only the first,
//! and notes which other peer has the most, to ask that one afterwards. A pull that brings nothing for [`PULL_TIMEOUT`]
//! expires, so that a silent peer does not keep the others from being asked.

use std::collections::BTreeMap;
use std::time::Instant;

use super::limits::PULL_TIMEOUT;
use crate::Session;

/// The pulls under way, at most one for each session. So a peer that returns to many neighbours fetches no record
/// twice.
#[derive(Clone, Debug)]
pub(super) struct Fetches<P> {
    asked: BTreeMap<Session, Pull<P>>,
    /// The most pulls at once. Above it the pool asks for nothing; a later digest offers the same records again.
    limit: usize,
}

#[derive(Clone, Copy, Debug)]
struct Pull<P> {
    peer: P,
    /// The number after the last record of the pull.
    hi: u64,
    /// The time from which the pool may ask another peer.
    expires: Instant,
    /// Another peer that has more records, and the number after its last one. The pool asks it after this pull.
    more: Option<(P, u64)>,
}

impl<P: Copy + Ord> Fetches<P> {
    pub(super) fn new(limit: usize) -> Self {
        Self { asked: BTreeMap::new(), limit }
    }

    /// Notes that `peer` has the missing records of `session` up to `hi`. Returns true if the pool is to ask for them.
    pub(super) fn ask(&mut self, session: Session, peer: P, hi: u64, now: Instant) -> bool {
        let full = self.asked.len() >= self.limit;
        match self.asked.get_mut(&session) {
            Some(pull) if now < pull.expires => {
                pull.note(peer, hi);
                return false;
            }
            None if full => return false,
            _ => {}
        }
        let pull = Pull { peer, hi, expires: now + PULL_TIMEOUT, more: None };
        self.asked.insert(session, pull);
        true
    }

    /// Notes that `next` is now the first missing number of `session`. If that ends the pull, returns the peer to ask
    /// for more records, and the number after its last one.
    pub(super) fn advance(&mut self, session: Session, next: u64, now: Instant) -> Option<(P, u64)> {
        let pull = self.asked.get_mut(&session)?;
        if next < pull.hi {
            pull.expires = now + PULL_TIMEOUT;
            return None;
        }
        let more = pull.more;
        self.asked.remove(&session);
        more.filter(|(_, hi)| next < *hi)
    }

    /// Ends the pull of `session` if `peer`, which has answered, was the one asked.
    pub(super) fn answered(&mut self, session: Session, peer: P) {
        if self.asked.get(&session).is_some_and(|pull| pull.peer == peer) {
            self.asked.remove(&session);
        }
    }

    /// Ends the pull of `session`.
    pub(super) fn forget(&mut self, session: Session) {
        self.asked.remove(&session);
    }

    /// Ends all pulls from `peer`. Returns true if there were any.
    pub(super) fn forget_peer(&mut self, peer: P) -> bool {
        let before = self.asked.len();
        self.asked.retain(|_, pull| pull.peer != peer);
        for pull in self.asked.values_mut() {
            pull.more = pull.more.filter(|(other, _)| *other != peer);
        }
        self.asked.len() < before
    }

    /// Ends the pulls that timed out. Returns one of the peers that did not answer.
    pub(super) fn expire(&mut self, now: Instant) -> Option<P> {
        let late = self.asked.values().find(|pull| pull.expires <= now).map(|pull| pull.peer);
        self.asked.retain(|_, pull| now < pull.expires);
        late
    }
}

impl<P: Copy + Ord> Pull<P> {
    fn note(&mut self, peer: P, hi: u64) {
        if peer == self.peer {
            self.hi = self.hi.max(hi);
        } else if self.more.is_none_or(|(_, best)| best < hi) {
            self.more = Some((peer, hi));
        }
    }
}
