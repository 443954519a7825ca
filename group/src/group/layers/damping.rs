//! Keeps a member in a crash loop from taking the lead at each start.
//!
//! Suppose that host a has the highest rank, so that the election prefers it to any other leader, but crashes a few
//! seconds after each start, and is restarted each time. It would ask the leader to yield, take the lead and crash
//! again, and each turn would interrupt the leader's work.
//!
//! A process cannot count its own crashes, and may come back under another id. So every member counts the crashes of
//! all others, by name. One run of a process counts as crashed if another run appears under its name although it never
//! said goodbye. From the second crash in a row, a is *damped*: whoever leads ignores its requests to yield until it
//! has been running for a while. A vacant lead needs no request, and is never delayed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use election::Backoff;
use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};

use crate::delay::Delay;

/// The longest time that a member must run before it may take the lead. A run of this length has outlasted any damping,
/// so the crashes before it are forgiven.
const MAX_DAMPING: Duration = Duration::from_secs(60);

/// The wait from the second crash on. It doubles until it is longer than the runs of the crashing member.
const DAMPING: Backoff = Backoff { first: Duration::from_secs(4), factor: 2, most: MAX_DAMPING };

/// The absence after which a name is forgotten, so that members which never return do not fill the table.
const FORGET_AFTER: Duration = Duration::from_secs(600);

/// The most names on record, which bounds the memory. Further ones are not damped.
const MAX_DAMPED: usize = 4_096;

/// The crashes that this member has seen.
#[derive(Clone, Debug, Default)]
pub(crate) struct Damping {
    /// The latest run under each name, unless it has said goodbye.
    runs: BTreeMap<String, Run>,
    /// The end of the damping of each peer that is in a crash loop. It follows from `runs`, which has an entry for each
    /// member that was killed lately, and so is too long to search at each input.
    damped_until: BTreeMap<PeerId, Instant>,
}

#[derive(Clone, Debug)]
struct Run {
    peer: PeerId,
    /// The number that tells this run from others with the same id.
    incarnation: Incarnation,
    /// When this member first reached it.
    began: Instant,
    /// Since when it has been unreachable.
    lost: Option<Instant>,
    /// The number of runs in a row before it that ended without a goodbye.
    crashes: u32,
}

impl Damping {
    /// Notes that a peer is reachable, and counts a crash if it replaces an earlier run under its name.
    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo, now: Instant) {
        self.note_run(peer, now);
        self.review();
    }

    fn note_run(&mut self, peer: &PeerInfo, now: Instant) {
        self.runs.retain(|_, run| run.lost.is_none_or(|lost| now < lost + FORGET_AFTER));
        let has_room = self.runs.len() < MAX_DAMPED;
        let crashes = match self.runs.get_mut(&peer.name) {
            // The same run is back, so it was only cut off.
            Some(run) if run.peer == peer.id && run.incarnation == peer.incarnation => {
                run.lost = None;
                return;
            }
            // The earlier run was short, so the series of crashes goes on.
            Some(run) if run.lost.unwrap_or(now) < run.began + MAX_DAMPING => run.crashes.saturating_add(1),
            // The earlier run was long, so its crash is the first of a series.
            Some(_) => 1,
            None if has_room => 0,
            None => return,
        };
        let run = Run { peer: peer.id, incarnation: peer.incarnation, began: now, lost: None, crashes };
        self.runs.insert(peer.name.clone(), run);
    }

    /// Notes that a peer is out of reach. A goodbye clears its record, so that orderly restarts are never damped.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, now: Instant) {
        if why == Unreachable::Left {
            self.runs.retain(|_, run| run.peer != peer);
            return self.review();
        }
        for run in self.runs.values_mut().filter(|run| run.peer == peer) {
            // This is called again when more is known of the reason, and the first time stands.
            run.lost.get_or_insert(now);
        }
    }

    /// Works out anew who is damped. A single crash is no loop, and costs nothing.
    fn review(&mut self) {
        self.damped_until.clear();
        for run in self.runs.values().filter(|run| run.crashes > 1) {
            let end = run.began + DAMPING.after(run.crashes - 1);
            // One id may be on record under several names.
            let latest = self.damped_until.entry(run.peer).or_insert(end);
            *latest = end.max(*latest);
        }
    }

    /// Returns how long a peer is still damped, if it is.
    pub(crate) fn delay(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        let end = *self.damped_until.get(&peer)?;
        Delay::until(end, "it has crashed repeatedly", now)
    }
}
