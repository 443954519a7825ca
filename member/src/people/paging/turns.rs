//! Decides which call this pager runs next.
//!
//! Every pager keeps announcing the calls that it means to page. It leaves a call to any pager with a lower id that
//! claims it, and to any that is running it. So nobody waits for a pager that is silent, has failed, or lacks the message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::Person;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::calls::{CALL_LIFETIME, Calls, Open};
use crate::call::{Call, CallId};

/// How long a pager's claims hold.
const SILENCE: Duration = Duration::from_secs(5);

/// How long a run holds up its queue. Alerts have one queue, and people another.
const HEAD_START: Duration = Duration::from_secs(1);

/// The pause after a call's first failure. Each further one is five times as long, up to the limit.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_PAUSE: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Claims {
    pending: BTreeSet<CallId>,
    running: BTreeSet<CallId>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Turns {
    others: BTreeMap<PeerId, (Instant, Claims)>,
    running: BTreeMap<CallId, Run>,
    /// When each person's latest run began. They take turns, so that a storm for one does not delay the others.
    served_at: BTreeMap<Person, Instant>,
}

#[derive(Clone, Debug)]
struct Run {
    began: Instant,
    is_alert: bool,
}

impl Turns {
    pub(super) fn handle_claims(&mut self, from: PeerId, claims: Claims, now: Instant) {
        self.others.insert(from, (now, claims));
    }

    pub(super) fn handle_end(&mut self, id: CallId, has_succeeded: bool, calls: &mut Calls, now: Instant) {
        self.running.remove(&id);
        if has_succeeded {
            return;
        }
        // Whatever is wrong is likely to fail the other calls too, and perhaps slowly.
        calls.open.values_mut().for_each(|open| open.is_yielded = true);
        if let Some(open) = calls.open.get_mut(&id) {
            open.due = now + FIRST_PAUSE.saturating_mul(5_u32.saturating_pow(open.failures)).min(MAX_PAUSE);
            open.failures += 1;
        }
    }

    /// Begins the next run, if it is time for one.
    pub(super) fn begin(&mut self, me: PeerId, calls: &Calls, now: Instant) -> Option<Call> {
        self.others.retain(|_, (heard_at, _)| now < *heard_at + SILENCE);
        let is_held_up = |call: &Call| {
            self.running.values().any(|run| run.is_alert == call.is_alert() && now < run.began + HEAD_START)
        };
        let due =
            calls.open.values().filter(|open| open.due <= now && !is_held_up(&open.call) && self.is_mine(me, open));
        let call = &due.min_by_key(|open| (self.served_at.get(&open.call.id.person), open.failures, open.due))?.call;
        self.served_at.retain(|_, at| now < *at + CALL_LIFETIME);
        self.served_at.insert(call.id.person, now);
        self.running.insert(call.id, Run { began: now, is_alert: call.is_alert() });
        Some(call.clone())
    }

    pub(super) fn claims(&self, calls: &Calls) -> Claims {
        let pending = calls.open.values().filter(|open| !open.is_yielded).map(|open| open.call.id).collect();
        Claims { pending, running: self.running.keys().copied().collect() }
    }

    fn is_mine(&self, me: PeerId, open: &Open) -> bool {
        let id = &open.call.id;
        let goes_first = |(peer, (_, claims)): (&PeerId, &(Instant, Claims))| {
            claims.running.contains(id) || claims.pending.contains(id) && (*peer < me || open.is_yielded)
        };
        !self.running.contains_key(id) && !self.others.iter().any(goes_first)
    }
}
