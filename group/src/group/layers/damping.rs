//! Keeps a member in a crash loop from taking the lead at each start.
//!
//! A process cannot count its own crashes, and may come back under another id. So every member counts them by name, and
//! whoever leads ignores the request to yield for a while. A vacant lead needs no request, and is never delayed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use election::Backoff;
use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};

use crate::delay::Delay;

/// The longest time that a member must run before it may take the lead. A run of this length clears its record.
const MAX_DAMPING: Duration = Duration::from_secs(60);

/// The wait from the second crash on.
const DAMPING: Backoff = Backoff { first: Duration::from_secs(4), factor: 2, most: MAX_DAMPING };

/// The absence after which a name is forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// The most names on record. Further ones are not damped.
const MAX_DAMPED: usize = 4_096;

#[derive(Clone, Debug, Default)]
pub(crate) struct Damping(BTreeMap<String, Run>);

/// The latest run under a name.
#[derive(Clone, Debug)]
struct Run {
    of: (PeerId, Incarnation),
    began: Instant,
    lost: Option<Instant>,
    /// The number of runs in a row before it that ended without a goodbye.
    crashes: u32,
}

impl Damping {
    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo, now: Instant) {
        self.0.retain(|_, run| run.lost.is_none_or(|lost| now < lost + FORGET_AFTER));
        let (of, has_room) = ((peer.id, peer.incarnation), self.0.len() < MAX_DAMPED);
        let crashes = match self.0.get_mut(&peer.name) {
            Some(run) if run.of == of => return run.lost = None,
            Some(run) if run.lost.unwrap_or(now) < run.began + MAX_DAMPING => run.crashes.saturating_add(1),
            Some(_) => 1,
            None if has_room => 0,
            None => return,
        };
        self.0.insert(peer.name.clone(), Run { of, began: now, lost: None, crashes });
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, now: Instant) {
        self.0.retain(|_, run| run.of.0 != peer || why != Unreachable::Left);
        self.0.values_mut().filter(|run| run.of.0 == peer).for_each(|run| _ = run.lost.get_or_insert(now));
    }

    pub(crate) fn delay(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        let runs = self.0.values().filter(|run| run.crashes > 1 && run.of.0 == peer);
        let end = runs.map(|run| run.began + DAMPING.after(run.crashes - 1)).max()?;
        Delay::until(end, "it has crashed repeatedly", now)
    }
}
