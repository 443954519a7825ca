//! The guard that a program holds while it has a named lock.
//!
//! A lock ends at a deadline unless its member renews it, so that a dead holder cannot keep it. A [`Lock`] shows the
//! program that deadline, and releases the lock when it is dropped.
//!
//! Suppose that Ana's program waits for the lock `migration`. Its request has a [`Ticket`], and [`Locks`], the other
//! end at the member's driver, keeps her channel under the ticket's number. When the member reports the grant, the
//! ticket moves into her `Lock`. So the same drop tells the member that she has stopped waiting, or that she has
//! finished.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use group::{Fence, Timestamp};
use serde::Serialize;
use services::locks::{LockError, LockEvent};

use crate::notice::{Notice, Notices};
use crate::services::term::{Grant, Term};

/// The assurance that nobody else holds a named lock: see [`Node::lock`](crate::Node::lock).
///
/// Stop the work when [`lost`](Self::lost) resolves, within the lock's stopping time. Dropping the guard releases the
/// lock.
#[derive(Debug)]
#[must_use = "the lock is released as soon as the guard is dropped"]
pub struct Lock {
    pub(crate) fence: Fence,
    pub(crate) term: Term,
    pub(crate) ticket: Ticket,
}

/// A named lock that is not free: see [`Node::locks`](crate::Node::locks).
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct HeldLock {
    /// Its name.
    pub name: String,
    /// The member through which it is held.
    pub holder: String,
    /// The holder's fencing token.
    pub fence: Fence,
    /// True if the holder has not renewed it in time, and its stopping time is running.
    pub expired: bool,
    /// The members through which others wait for it, the next first.
    pub waiting: Vec<String>,
    /// When the holder got it, by its member's clock. It is unknown for the first 0.1 s.
    #[serde(skip)]
    pub since: Option<Timestamp>,
    /// True if the holder has been [revoked](crate::Node::revoke_lock).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub revoked: bool,
}

/// The outcome of [`Node::revoke_lock`](crate::Node::revoke_lock).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RevokedLock {
    /// The member through which it was held.
    pub holder: String,
    /// The longest time until it passes on. If the leader fails meanwhile, that time begins again.
    pub wait: Duration,
}

/// A request for a lock. The driver learns of its drop, whether it has been granted or not.
#[derive(Debug)]
pub(crate) struct Ticket {
    pub(crate) request: u64,
    /// False if the work may outlast this, so that the lock must expire instead.
    pub(crate) has_stopped: bool,
    /// The caller of [`Lock::release`], who waits for the group's confirmation.
    caller: Option<oneshot::Sender<bool>>,
    notices: Notices,
}

type Waiter = oneshot::Sender<Result<(Fence, Term), LockError>>;

/// The driver's end of the locks, by request.
#[derive(Debug, Default)]
pub(crate) struct Locks {
    waiting: BTreeMap<u64, Waiter>,
    /// Removing a grant ends the time of its guard.
    held: BTreeMap<u64, Grant>,
    releasing: BTreeMap<u64, oneshot::Sender<bool>>,
}

impl Lock {
    /// Returns the time for which the lock is held.
    #[doc(hidden)]
    pub fn term(&self) -> &Term {
        &self.term
    }

    /// Says whether the work will have stopped when this guard is dropped. If not, the lock is left to expire.
    #[doc(hidden)]
    pub fn set_stopped(&mut self, has_stopped: bool) {
        self.ticket.has_stopped = has_stopped;
    }

    /// Returns the fencing token. That of every later holder of this name is greater, whatever the clocks do. It is not
    /// comparable with a token of the leader's lease.
    pub fn fence(&self) -> Fence {
        self.fence
    }

    /// Returns the time at which the lock ends unless it is renewed. It is past once the lock is lost.
    pub fn valid_until(&self) -> Instant {
        self.term.valid_until()
    }

    /// Returns true if the lock holds at this moment. Once false, it stays so.
    pub fn is_valid(&self) -> bool {
        self.term.is_valid()
    }

    /// Resolves when the lock has ended: it was not renewed in time, it was revoked, or this member has left.
    pub async fn lost(&self) {
        while self.term.nap().await {}
    }

    /// Releases the lock, and returns true once the group has confirmed that. After 3 s without a quorum it returns
    /// false, and the lock is released or expires later.
    pub async fn release(mut self) -> bool {
        let (caller, confirmed) = oneshot::channel();
        self.ticket.has_stopped = true;
        self.ticket.caller = Some(caller);
        drop(self);
        confirmed.await == Ok(true)
    }
}

impl From<services::keyspace::Lock> for HeldLock {
    fn from(
        services::keyspace::Lock { terms, token, has_expired, waiting, since, is_revoked, .. }: services::keyspace::Lock,
    ) -> Self {
        Self {
            name: terms.name,
            holder: terms.member,
            fence: Fence(token),
            expired: has_expired,
            waiting,
            since: since.map(Timestamp::from_millis),
            revoked: is_revoked,
        }
    }
}

impl Ticket {
    pub(crate) fn new(notices: Notices) -> Self {
        Self { request: Self::next_request(), has_stopped: true, caller: None, notices }
    }

    /// Returns a number that no other request for a lock has in this process.
    pub(crate) fn next_request() -> u64 {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        NEXT.fetch_add(1, Ordering::Relaxed)
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let Self { request, has_stopped, .. } = *self;
        self.notices.send(Notice::Unlock { request, has_stopped, caller: self.caller.take() });
    }
}

impl Locks {
    pub(crate) fn await_grant(&mut self, request: u64, caller: Waiter) {
        self.waiting.insert(request, caller);
    }

    /// Ends the wait or the hold of a request. `caller` learns later whether the release is confirmed.
    pub(crate) fn handle_dropped(&mut self, request: u64, caller: Option<oneshot::Sender<bool>>) {
        self.waiting.remove(&request);
        self.held.remove(&request);
        self.releasing.extend(caller.map(|caller| (request, caller)));
    }

    /// Passes on what the member reports about a request.
    pub(crate) fn handle_event(&mut self, request: u64, event: LockEvent) {
        match event {
            LockEvent::Granted(token, until) => {
                if let Some(caller) = self.waiting.remove(&request) {
                    let grant = self.held.entry(request).or_insert(Grant::new(until));
                    let _ = caller.send(Ok((Fence(token), grant.term())));
                }
            }
            // If the guard has lapsed meanwhile, its holder may have seen that, so it stays lapsed.
            LockEvent::Extended(until) => {
                if let Some(grant) = self.held.get(&request) {
                    grant.extend(until);
                }
            }
            LockEvent::Failed(error) => {
                if let Some(caller) = self.waiting.remove(&request) {
                    let _ = caller.send(Err(error));
                }
            }
            LockEvent::Released(is_confirmed) => {
                if let Some(caller) = self.releasing.remove(&request) {
                    let _ = caller.send(is_confirmed);
                }
            }
            // The lock is lost.
            _ => _ = self.held.remove(&request),
        }
    }
}
