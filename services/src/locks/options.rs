//! The options with which a caller asks for a named lock.
//!
//! Suppose that host a holds a lock with the defaults, and is cut off from the others. Its lock lasts for 5 s after the
//! last renewal, which is its time to live (TTL). Its work then has 2 s to stop, and only after that does the next
//! caller get the lock. So a longer TTL survives longer outages, but keeps the others waiting longer for a dead holder.

use std::time::Duration;

use group::Group;

use crate::keyspace::{MAX_TTL, Refusal, Terms};

/// The default TTL is at least this many times the group's timeout for a silent member. With less, a pause that the
/// group itself sits out would end every lock.
const TTL_TIMEOUTS: u32 = 3;

/// The terms on which a named lock is held.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LockOptions {
    /// How long the lock lasts without a renewal: from 1 s to 24 h, by default 5 s.
    pub ttl: Duration,
    /// How long the work may take to stop once the lock has run out. The next holder waits for that. It is up to 60 s,
    /// by default 2 s.
    pub stop_after: Duration,
    /// False to fail if somebody holds the lock. By default the caller waits its turn.
    pub waits: bool,
}

impl Default for LockOptions {
    fn default() -> Self {
        Self { ttl: Duration::from_secs(5), stop_after: Duration::from_secs(2), waits: true }
    }
}

impl LockOptions {
    /// Returns the defaults for a group: the TTL grows to three of its timeouts, which are longer over slow links.
    pub fn for_group(group: &Group) -> Self {
        let usual = Self::default();
        Self { ttl: (group.adaptive_timeout() * TTL_TIMEOUTS).clamp(usual.ttl, MAX_TTL), ..usual }
    }

    /// Returns the terms of the session with which the member called `member` holds the lock called `name`.
    ///
    /// # Errors
    ///
    /// The lock's name is not usable, or a time is out of range.
    pub fn terms(self, name: &str, member: &str) -> Result<Terms, Refusal> {
        let terms = Terms { name: name.into(), member: member.into(), ttl: self.ttl, delay: self.stop_after };
        terms.check_for_lock().map(|()| terms)
    }

    pub(crate) fn if_held(self) -> IfHeld {
        if self.waits { IfHeld::Wait } else { IfHeld::Fail }
    }
}

/// What a request for a lock does if somebody else holds it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum IfHeld {
    Wait,
    Fail,
}
