//! Counts the bytes that a mesh has sent and received, and the links that it has lost, for metrics.
//!
//! The links to all peers add to one [`Meter`]. So when the link to host b breaks and is made anew, the sums do not
//! fall back. They decide nothing, which is why the counters need no ordering and may be read at slightly different
//! moments.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use overlay::{PeerId, Unreachable};

use crate::lock::lock;

/// The sums that all links of a mesh share.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    sent: AtomicU64,
    received: AtomicU64,
    /// The number of ended links for each reason. There are only a few reasons, so a list will do.
    ended: Mutex<Vec<(Unreachable, u64)>>,
}

/// The traffic of a mesh since its start, and what waits at this moment.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    /// The bytes written to all links.
    pub sent: u64,
    /// The bytes read from all links.
    pub received: u64,
    /// The number of ended links for each reason.
    pub ended: Vec<(Unreachable, u64)>,
    /// The bytes that wait for each linked peer.
    pub queued: Vec<(PeerId, usize)>,
}

impl Meter {
    pub(crate) fn note_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn note_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn note_end(&self, reason: Unreachable) {
        let mut ended = lock(&self.ended);
        match ended.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, count)) => *count += 1,
            None => ended.push((reason, 1)),
        }
    }

    /// Returns the sums. `queued` are the bytes that wait for each linked peer.
    pub(crate) fn read(&self, queued: Vec<(PeerId, usize)>) -> Traffic {
        let sent = self.sent.load(Ordering::Relaxed);
        let received = self.received.load(Ordering::Relaxed);
        Traffic { sent, received, ended: lock(&self.ended).clone(), queued }
    }
}
