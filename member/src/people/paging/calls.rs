//! The calls that a member knows: those that are open, and those that must not be paged again. Both outlast a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::Record;
use chat::retention::age;
use group::{Now, Timestamp};
use overlay::decode;
use tracing::warn;

use crate::call::{Call, CallId};

/// The kind of their rows. Each has the time of its last change, and the call unless that is closed.
const KIND: &str = "call";

/// The time in which a person can read a call instead of being paged. The pagers also hear of each other's claims in it.
const GRACE: Duration = Duration::from_secs(10);

/// How long a call is worth a page. A closed one is remembered twice as long.
pub(super) const CALL_LIFETIME: Duration = Duration::from_secs(3600);

/// The most open calls by people, and the bytes of their texts. Alerts have as much room again, so a storm displaces none.
const MAX_OPEN: usize = 2_048;
const MAX_OPEN_BYTES: usize = 16 << 20;

/// The most closed calls, which together fit one envelope.
const MAX_CLOSED: usize = 16_384;

#[derive(Clone, Debug, Default)]
pub(super) struct Calls {
    pub(super) open: BTreeMap<CallId, Open>,
    closed: BTreeSet<CallId>,
    closed_by_age: BTreeSet<(Timestamp, CallId)>,
    pub(super) rows: Vec<Record>,
}

#[derive(Clone, Debug)]
pub(super) struct Open {
    pub(super) call: Call,
    since: Timestamp,
    /// The earliest time for its next run.
    pub(super) due: Instant,
    pub(super) failures: u32,
    /// True once any run has failed here, so that all other pagers go first.
    pub(super) is_yielded: bool,
}

impl Calls {
    pub(super) fn restore(rows: &[Record], now: Instant) -> Self {
        let mut calls = Self::default();
        for row in rows.iter().filter(|row| row.kind == KIND) {
            match decode(&[&row.key, row.value.as_deref().unwrap_or_default()].concat()) {
                Ok((_, wall, Some(call))) => _ = calls.add(call, Now { instant: now, wall }),
                Ok((id, wall, None)) => calls.close(id, wall),
                Err(error) => warn!(%error, "a stored call is damaged"),
            }
        }
        calls.rows.clear();
        calls
    }

    /// Opens a call, unless it is known. Returns false if there is no room.
    pub(super) fn add(&mut self, call: Call, now: Now) -> bool {
        if self.is_closed(call.id) || self.open.contains_key(&call.id) {
            return true;
        }
        let alike = || self.open.values().map(|open| &open.call).filter(|other| other.is_alert() == call.is_alert());
        let has_room = alike().count() < MAX_OPEN && alike().map(Call::text_bytes).sum::<usize>() < MAX_OPEN_BYTES;
        if has_room {
            self.rows.push(Record::put(KIND, &call.id, &(now.wall, Some(&call))));
            self.open.insert(
                call.id,
                Open { call, since: now.wall, due: now.instant + GRACE, failures: 0, is_yielded: false },
            );
        }
        has_room
    }

    pub(super) fn close(&mut self, id: CallId, now: Timestamp) {
        self.open.remove(&id);
        if self.closed.insert(id) {
            self.closed_by_age.insert((now, id));
            self.rows.push(Record::put(KIND, &id, &(now, None::<Call>)));
        }
        while let Some(&(at, oldest)) = self.closed_by_age.first()
            && (self.closed.len() > MAX_CLOSED || age(at, now) > 2 * CALL_LIFETIME)
        {
            self.closed_by_age.pop_first();
            self.closed.remove(&oldest);
            self.rows.push(Record::delete(KIND, &oldest));
        }
    }

    /// Drops the open calls that `ends` picks, without a record that would count as a page.
    pub(super) fn forget_if(&mut self, ends: impl Fn(&Open) -> bool) {
        self.rows.extend(self.open.values().filter(|open| ends(open)).map(|open| Record::delete(KIND, &open.call.id)));
        self.open.retain(|_, open| !ends(open));
    }

    /// Gives up the calls that are too old, and returns their number.
    pub(super) fn expire(&mut self, now: Timestamp) -> usize {
        let old = self.open.values().filter(|open| age(open.since, now) > CALL_LIFETIME);
        let ids: Vec<_> = old.map(|open| open.call.id).collect();
        ids.iter().for_each(|id| self.close(*id, now));
        ids.len()
    }

    pub(super) fn is_closed(&self, id: CallId) -> bool {
        self.closed.contains(&id)
    }

    pub(super) fn closed(&self) -> Vec<CallId> {
        self.closed.iter().copied().collect()
    }
}
