//! Lets the leader of a large group admit newcomers in batches.
//!
//! Suppose that a hundred members start at once. Each change of the leader's roster of members goes to everybody, so
//! admitting them one by one takes thousands of messages. Those who are admitted first also begin their handshakes with
//! each other, which on a shared machine leaves the leader no time for the rest.
//!
//! So the leader holds the requests to join until no more arrive, and then answers them all with one change. The price
//! is a slightly slower single join, so the caller answers at once in a small group. See
//! `docs/decisions/016-a-hundred-at-once.md`.

use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::message::Join;

/// The time without a further newcomer after which all are admitted. A single newcomer waits this long for nothing.
const LULL: Duration = Duration::from_millis(250);

/// The longest wait of a request while newcomers keep arriving. It is well below the 10 s after which a newcomer gives
/// up by default.
const MAX_WAIT: Duration = Duration::from_secs(3);

/// The requests to join that wait for an answer. There is at most one for each reachable peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Applicants {
    /// They are kept in the order of arrival, because the order of joining decides who leads later.
    waiting: Vec<Applicant>,
}

/// A peer that waits for an answer, with its latest request.
#[derive(Clone, Debug)]
pub(super) struct Applicant {
    pub(super) peer: PeerId,
    pub(super) join: Join,
    /// The time of its first request.
    since: Instant,
}

impl Applicants {
    pub(super) fn add(&mut self, peer: PeerId, join: Join, now: Instant) {
        match self.waiting.iter_mut().find(|applicant| applicant.peer == peer) {
            // Newcomers repeat their requests until they are answered. If that counted as an arrival, a crowd would
            // never leave a lull.
            Some(applicant) => applicant.join = join,
            None => self.waiting.push(Applicant { peer, join, since: now }),
        }
    }

    /// Forgets the request of a peer that has become unreachable.
    pub(super) fn remove(&mut self, peer: PeerId) {
        self.waiting.retain(|applicant| applicant.peer != peer);
    }

    /// Takes all requests if it is time to answer them, and otherwise none.
    pub(super) fn take_due(&mut self, now: Instant) -> Vec<Applicant> {
        if self.poll_timeout().is_some_and(|due| due <= now) { std::mem::take(&mut self.waiting) } else { Vec::new() }
    }

    /// Returns the time to answer the requests, if there are any.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let after_lull = self.waiting.last()?.since + LULL;
        let at_the_latest = self.waiting.first()?.since + MAX_WAIT;
        Some(after_lull.min(at_the_latest))
    }
}
