//! The requests to join that the leader of a large group admits together.
//!
//! Each change of the roster goes to everybody, so admitting a crowd one by one costs the square of its size. Those who
//! are admitted first also begin their handshakes, which on a shared machine leaves the leader no time for the rest.

use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::message::Join;

/// The time without a further newcomer after which all are admitted.
const LULL: Duration = Duration::from_millis(250);

/// The longest wait of a request. It is well below the default time to join.
const MAX_WAIT: Duration = Duration::from_secs(3);

/// Holds at most one request for each reachable peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Applicants {
    /// In the order of arrival, which decides seniority.
    waiting: Vec<Applicant>,
}

#[derive(Clone, Debug)]
pub(super) struct Applicant {
    pub(super) peer: PeerId,
    pub(super) join: Join,
    since: Instant,
}

impl Applicants {
    pub(super) fn add(&mut self, peer: PeerId, join: Join, now: Instant) {
        match self.waiting.iter_mut().find(|applicant| applicant.peer == peer) {
            Some(applicant) => applicant.join = join,
            None => self.waiting.push(Applicant { peer, join, since: now }),
        }
    }

    pub(super) fn remove(&mut self, peer: PeerId) {
        self.waiting.retain(|applicant| applicant.peer != peer);
    }

    /// Takes all requests if it is time, and otherwise none.
    pub(super) fn take_due(&mut self, now: Instant) -> Vec<Applicant> {
        if self.poll_timeout().is_some_and(|due| due <= now) { std::mem::take(&mut self.waiting) } else { Vec::new() }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        Some((self.waiting.last()?.since + LULL).min(self.waiting.first()?.since + MAX_WAIT))
    }
}
