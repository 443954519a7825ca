//! Peers whose link to this one ended, while others still report one.
//!
//! Most of them have ended themselves: the others are about to report that too. So the event of a new path waits.
//! Otherwise everybody would send a dead peer whatever its link may have lost, just when they elect the next leader.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::PeerId;
use crate::scale::stretch;

/// The time for which the others may report that their links to the peer ended too, for every twelve peers.
const WAIT: Duration = Duration::from_millis(20);

/// The peers whose new path is not an event yet, each with the time at which it becomes one.
#[derive(Clone, Debug, Default)]
pub(super) struct Detours {
    due: BTreeMap<PeerId, Instant>,
}

impl Detours {
    pub(super) fn begin(&mut self, peer: PeerId, known_peers: usize, now: Instant) {
        self.due.insert(peer, now + stretch(WAIT, known_peers));
    }

    /// Ends the wait for a peer. Returns false if there was none.
    pub(super) fn end(&mut self, peer: PeerId) -> bool {
        self.due.remove(&peer).is_some()
    }

    /// Returns a peer whose new path is now an event, once.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<PeerId> {
        let peer = self.due.iter().find(|(_, due)| **due <= now).map(|(peer, _)| *peer)?;
        self.due.remove(&peer);
        Some(peer)
    }

    /// Returns the time at which the next new path becomes an event.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due.values().min().copied()
    }
}
