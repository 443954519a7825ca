//! Decides which pager runs a call.
//!
//! Every pager keeps announcing the calls that it means to page. It leaves a call to any pager with a lower id that
//! claims it, and to any that is running it. So nobody waits for a pager that is silent, has failed, or lacks the message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::calls::{Calls, Open};
use crate::call::CallId;

/// How long a pager's claims hold.
const SILENCE: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    pending: BTreeSet<CallId>,
    running: BTreeSet<CallId>,
}

/// The claims of the other pagers.
#[derive(Clone, Debug, Default)]
pub(super) struct Rivals(BTreeMap<PeerId, (Instant, Claims)>);

impl Claims {
    pub(super) fn new(calls: &Calls, running: BTreeSet<CallId>) -> Self {
        Self { pending: calls.select(|open| !open.is_yielded).into_iter().collect(), running }
    }
}

impl Rivals {
    pub(super) fn handle_claims(&mut self, from: PeerId, claims: Claims, now: Instant) {
        self.0.insert(from, (now, claims));
    }

    pub(super) fn forget_silent(&mut self, now: Instant) {
        self.0.retain(|_, (heard_at, _)| now < *heard_at + SILENCE);
    }

    /// Returns true if this pager sends a bundle. That uses up the person's turn at every pager, so the first one that
    /// claims any of its calls sends them all.
    pub(super) fn leave_bundle_to(&self, me: PeerId, bundle: &[&Open]) -> bool {
        let goes_first = |(peer, (_, claims)): (&PeerId, &(Instant, Claims))| {
            let mut ids = bundle.iter().map(|open| &open.call.id);
            ids.any(|id| claims.running.contains(id) || claims.pending.contains(id) && *peer < me)
        };
        !self.0.iter().any(goes_first) && bundle.iter().any(|open| self.leave_to(me, open))
    }

    /// Returns true if no other pager goes first with a call.
    pub(super) fn leave_to(&self, me: PeerId, open: &Open) -> bool {
        let id = &open.call.id;
        !self.0.iter().any(|(peer, (_, claims))| {
            claims.running.contains(id) || claims.pending.contains(id) && (*peer < me || open.is_yielded)
        })
    }
}
