//! The reachable members that this peer cannot dial.
//!
//! A member behind NAT has links like any other, since it dials out. Only a *probe*, a dial beside such a link, shows that
//! nobody could call it back.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::peer::PeerId;

/// The pause between any two probes of a peer, whatever the size of its group.
const PAUSE: Duration = Duration::from_secs(2);

/// The time after which a member that could not be dialled is tried again.
const RETRY: Duration = Duration::from_secs(20);

/// The same for one that could.
const RECHECK: Duration = Duration::from_secs(30);

/// The failed dials of each of its addresses after which a member counts as undialable.
const FAILURES: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Probes {
    /// The next probe of each linked member.
    due: BTreeMap<PeerId, Instant>,
    /// The failed dials in a row of each reachable member.
    failures: BTreeMap<PeerId, usize>,
    paused_until: Option<Instant>,
}

impl Probes {
    pub(super) fn note_linked(&mut self, peer: PeerId, now: Instant) {
        self.due.insert(peer, now + PAUSE * 2);
        self.failures.remove(&peer);
    }

    pub(super) fn forget(&mut self, peer: PeerId) {
        self.due.remove(&peer);
        self.failures.remove(&peer);
    }

    pub(super) fn note_answer(&mut self, peer: PeerId, now: Instant) {
        self.failures.remove(&peer);
        self.due.entry(peer).and_modify(|due| *due = now + RECHECK);
    }

    /// Counts a failed dial of a member that has this many `addresses`.
    pub(super) fn note_failure(&mut self, peer: PeerId, addresses: usize, now: Instant) {
        let failures = self.failures.entry(peer).or_default();
        *failures += 1;
        if *failures < FAILURES * addresses {
            self.due.entry(peer).and_modify(|due| *due = now);
        }
    }

    /// Returns the member to probe now, and the number of its failures so far.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<(PeerId, usize)> {
        self.poll_timeout().filter(|due| *due <= now)?;
        let (peer, due) = self.due.iter_mut().min_by_key(|(_, due)| **due)?;
        (*due, self.paused_until) = (now + RETRY, Some(now + PAUSE));
        Some((*peer, self.failures.get(peer).copied().unwrap_or(0)))
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        Some(*self.due.values().min()?).max(self.paused_until)
    }

    pub(super) fn undialable(&self, addresses: impl Fn(PeerId) -> usize) -> Vec<PeerId> {
        let failed = self.failures.iter().filter(|(peer, failures)| **failures >= FAILURES * addresses(**peer));
        failed.map(|(peer, _)| *peer).collect()
    }
}
