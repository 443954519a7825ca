//! Takes a named lock away from its holder, for `folkmoot unlock`.
//!
//! Suppose that a command on host a hangs while it holds the lock `mail`, and that Ana runs `folkmoot unlock mail` at
//! b:
//!
//! 1. b waits for a [`Barrier`], so that its copy of the replicated keyspace is up to date, and looks up the holder.
//! 2. It appends `Revoke` to the log. That entry names the holder's session, which lasts for this one hold, rather than
//!    the lock. So an entry that is confirmed late cannot hit the next holder.
//! 3. Once the entry is applied, b tells Ana how long it may take until the lock passes on.
//!
//! The lock is not free at once, because a may be out of reach with its command still running. A revocation only makes
//! the leader refuse further renewals. The lock passes on when a releases it, or when its timers have run out.

use std::time::{Duration, Instant};

use group::service::Level;
use group::{Group, Now};

use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use super::timers::with_drift;
use crate::keyspace::{Command, Keyspace, Lock, Query, SessionId};
use crate::output::response::{LockError, Response};

/// If the barrier passes this soon, the holder that it shows is taken as the one that the caller meant. This member's
/// copy may have lagged when it was asked, and is the better guess only if the barrier takes longer.
const PROMPT: Duration = Duration::from_millis(200);

/// The requests to revoke a lock that have not been answered yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Revocations(Vec<Revocation>);

#[derive(Clone, Debug)]
struct Revocation {
    request: u64,
    name: String,
    /// The holder that this member knew of when it was asked. During a failover the barrier can take seconds, in which
    /// the lock may pass to somebody whom the caller never meant to stop. If it is `None`, whoever the barrier shows is
    /// revoked.
    meant: Option<SessionId>,
    barrier: Barrier,
    /// The lock as it was when the barrier had passed. It is looked up only once, so the request sticks to that holder.
    found: Option<Lock>,
    /// True once the `Revoke` command is appended.
    is_sent: bool,
    asked_at: Instant,
}

impl Revocations {
    /// Begins to revoke whoever holds the lock of this name.
    pub(super) fn add(&mut self, request: u64, name: String, keyspace: &Keyspace, group: &mut Group, now: Now) {
        let meant = find(keyspace, &name).map(|lock| lock.session);
        let barrier = Barrier::Requested(group.request_barrier(now));
        self.0.push(Revocation { request, name, meant, barrier, found: None, is_sent: false, asked_at: now.instant });
    }

    /// Answers the requests that have succeeded or failed.
    pub(super) fn poll(&mut self, cx: &mut Context) {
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
    /// Takes the next step. Returns `Ok(None)` while the request has to wait.
    fn advance(&mut self, cx: &mut Context) -> Result<Option<Response>, LockError> {
        if cx.is_due_or_wake(self.asked_at + REQUEST_TIMEOUT) {
            // An entry that is appended may still be confirmed, so the caller cannot be told that nothing has changed.
            return Err(if self.is_sent { LockError::Unknown } else { cx.obstacle() });
        }
        if !cx.has_passed(&mut self.barrier) {
            return Ok(None);
        }
        // Below level 3, the members ignore `Revoke`.
        if cx.group.level() < Level::THREE {
            return Err(LockError::NeedsLevel3);
        }
        if self.found.is_none() {
            self.found = find(cx.keyspace, &self.name);
            if cx.now.instant < self.asked_at + PROMPT {
                self.meant = None;
            }
        }
        let Lock { terms, session, has_expired, .. } = self.found.as_ref().ok_or(LockError::NotHeld)?;
        if self.meant.is_some_and(|meant| meant != *session) {
            return Err(LockError::ChangedHands);
        }
        // The keyspace stops showing a session once it is revoked or has ended, and either is what the caller wants.
        if cx.keyspace.session(*session).is_some() {
            if !self.is_sent {
                self.is_sent = cx.submit(|| Command::Revoke(*session)).is_some();
            }
            return Ok(None);
        }
        // The holder may have renewed just before, so it has up to its time to live, and then its delay, in which it
        // stops its work. If it had expired already, only the delay is left. The leader's timers run a little longer
        // than both, to allow for the drift of clocks.
        let wait = with_drift(if *has_expired { terms.delay } else { terms.ttl + terms.delay });
        Ok(Some(Response::Revoked { holder: terms.member.clone(), wait }))
    }
}

/// Returns the lock of this name, unless it is free.
fn find(keyspace: &Keyspace, name: &str) -> Option<Lock> {
    keyspace.read(&Query::Locks).locks.into_iter().find(|lock| lock.terms.name == name)
}
