//! The requests of `folkmoot unlock`. The entry names a session and not a lock, so a late one cannot hit the next holder.

use std::time::{Duration, Instant};

use group::service::Level;
use group::{Group, Now};
use keyspace::{Command, Keyspace, Lock, Query, SessionId};

use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use super::timers::with_drift;
use crate::response::{LockError, Response};

/// A barrier that passes this soon shows the holder at the time of the request better than this member's copy did.
const PROMPT: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Default)]
pub(super) struct Revocations(Vec<Revocation>);

#[derive(Clone, Debug)]
struct Revocation {
    request: u64,
    name: String,
    /// The holder that this member knew of when it was asked. During a failover, the barrier can take seconds.
    meant: Option<SessionId>,
    barrier: Barrier,
    /// The lock as it was when the barrier had passed.
    found: Option<Lock>,
    is_sent: bool,
    asked_at: Instant,
}

impl Revocations {
    pub(super) fn add(&mut self, request: u64, name: String, keyspace: &Keyspace, group: &mut Group, now: Now) {
        let meant = find(keyspace, &name).map(|lock| lock.session);
        let barrier = Barrier::Requested(group.request_barrier(now));
        self.0.push(Revocation { request, name, meant, barrier, found: None, is_sent: false, asked_at: now.instant });
    }

    pub(super) fn poll(&mut self, cx: &mut Context<'_>) {
        self.0.retain_mut(|revocation| {
            let Some(answer) = revocation.advance(cx).transpose() else { return true };
            cx.answer(revocation.request, answer);
            false
        });
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }
}

impl Revocation {
    fn advance(&mut self, cx: &mut Context<'_>) -> Result<Option<Response>, LockError> {
        if cx.is_due(self.asked_at + REQUEST_TIMEOUT) {
            return Err(if self.is_sent { LockError::Unknown } else { cx.obstacle() });
        }
        if !cx.has_passed(&mut self.barrier) {
            return Ok(None);
        }
        if cx.group.level() < Level::THREE {
            return Err(LockError::NeedsLevel3);
        }
        if self.found.is_none() {
            self.found = find(cx.keyspace, &self.name);
            self.meant.take_if(|_| cx.now.instant < self.asked_at + PROMPT);
        }
        let Lock { terms, session, has_expired, .. } = self.found.as_ref().ok_or(LockError::NotHeld)?;
        if self.meant.is_some_and(|meant| meant != *session) {
            return Err(LockError::ChangedHands);
        }
        if cx.keyspace.session(*session).is_some() {
            self.is_sent = self.is_sent || cx.submit(|| Command::Revoke(*session)).is_some();
            return Ok(None);
        }
        let wait = with_drift(if *has_expired { terms.delay } else { terms.ttl + terms.delay });
        Ok(Some(Response::Revoked { holder: terms.member.clone(), wait }))
    }
}

fn find(keyspace: &Keyspace, name: &str) -> Option<Lock> {
    keyspace.read(&Query::Locks).locks.into_iter().find(|lock| lock.terms.name == name)
}
