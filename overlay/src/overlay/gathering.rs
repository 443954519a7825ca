//! Decides how long news of new links is gathered before this peer announces it.
//!
//! A peer that joins a mesh of fifty makes fifty links in quick succession. Announcing each to all neighbours would
//! flood the mesh with news that is out of date at once, so one announcement covers many. This module only keeps the
//! deadlines, and `exchange` sends the messages.

use std::time::{Duration, Instant};

use crate::scale::stretch;

/// The least time to gather new links before they are announced. A peer that joins is linked to all within a few ms.
const GATHER: Duration = Duration::from_millis(10);

/// The same time per known peer, if that is longer. A thousand that join at once would otherwise cause a flood.
const GATHER_EACH: Duration = Duration::from_micros(250);

/// The most time to gather new links.
const MAX_GATHER: Duration = Duration::from_secs(1);

/// The same time per known peer, if that is longer.
const MAX_GATHER_EACH: Duration = Duration::from_millis(40);

/// The times at which gathered news is due.
///
/// News that follows an announcement closely waits twice as long as the news before, as in the back-off of RFC 8405.
/// While many members start on a busy machine, each announcement would otherwise tell all others of one more link.
///
/// In a large mesh, the states of other peers are forwarded later still. Most of those who lack one will have a link to
/// its peer by then, and so need neither the state nor a relay.
#[derive(Clone, Debug, Default)]
pub(super) struct Gathering {
    since: Option<Instant>,
    /// The time for which news gathers, and the time until which more news doubles it.
    wait: Duration,
    busy_until: Option<Instant>,
    /// The time to announce the own links.
    announce_at: Option<Instant>,
    /// The time of the oldest news that has not been forwarded.
    unforwarded_since: Option<Instant>,
    /// The time to pass on the states of peers with new links.
    forward_at: Option<Instant>,
    /// The time to send new neighbours the states of the others.
    introduce_at: Option<Instant>,
    unintroduced_since: Option<Instant>,
}

impl Gathering {
    /// Schedules the announcement of news, together with all that comes until then. New neighbours need an introduction
    /// too.
    pub(super) fn add_news(&mut self, known_peers: usize, has_new_neighbours: bool, now: Instant) {
        // A larger table means that more links are still to come, so the wait grows with it.
        let peers = u32::try_from(known_peers).unwrap_or(u32::MAX);
        let least = GATHER.max(GATHER_EACH * peers);
        let most = MAX_GATHER.max(MAX_GATHER_EACH * peers);
        let is_busy = self.is_busy(now);
        let since = *self.since.get_or_insert_with(|| {
            self.wait = if is_busy { (self.wait * 2).min(most) } else { Duration::ZERO };
            now
        });
        let time = self.wait.max(least);
        self.wait = time;
        let delay = stretch(time.min(MAX_GATHER), known_peers);
        self.busy_until = Some(since + time * 2 + delay.min(most));
        self.announce_at = Some(since + time);
        self.forward_at = Some(*self.unforwarded_since.get_or_insert(since) + delay);
        if has_new_neighbours {
            // More news puts the introduction off, but not for ever.
            let latest = *self.unintroduced_since.get_or_insert(since) + stretch(MAX_GATHER, known_peers) + MAX_GATHER;
            self.introduce_at = Some(latest.min(since + time + delay));
        }
    }

    /// Cancels the announcement, because all news has been announced.
    pub(super) fn cancel_announcement(&mut self) {
        self.since = None;
        self.announce_at = None;
        self.unforwarded_since = None;
        self.forward_at = None;
    }

    /// Returns true, once, if the announcement is due.
    pub(super) fn take_announcement(&mut self, now: Instant) -> bool {
        let is_due = self.announce_at.take_if(|at| *at <= now).is_some();
        if is_due {
            self.since = None;
        }
        is_due
    }

    /// Returns true, once, if it is time to pass on the states of other peers.
    pub(super) fn take_forwarding(&mut self, now: Instant) -> bool {
        let is_due = self.forward_at.take_if(|at| *at <= now).is_some();
        if is_due {
            self.unforwarded_since = None;
        }
        is_due
    }

    /// Returns true, once, if the introduction of new neighbours is due.
    pub(super) fn take_introduction(&mut self, now: Instant) -> bool {
        let is_due = self.introduce_at.take_if(|at| *at <= now).is_some();
        if is_due {
            self.unintroduced_since = None;
        }
        is_due
    }

    /// Returns true while news keeps coming.
    pub(super) fn is_busy(&self, now: Instant) -> bool {
        self.busy_until.is_some_and(|until| now < until)
    }

    /// Returns the time at which anything is due next.
    pub(super) fn due(&self) -> Option<Instant> {
        self.announce_at.into_iter().chain(self.forward_at).chain(self.introduce_at).min()
    }
}
