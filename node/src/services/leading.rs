//! The guard of the leader's lease.

use std::convert::Infallible;
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use futures::channel::oneshot;
use group::Lease;
use member::work::Failure;
use transport::{clock, runtime};

use crate::notice::{Notice, Notices};
use crate::services::handlers::Fence;

/// The longest time between two looks at the clock. Timers stand still while the machine sleeps, and the lease does not.
const MAX_NAP: Duration = Duration::from_millis(250);

/// The assurance that no other member leads: see [`Node::leading`](crate::Node::leading).
///
/// Stop the leader's work when [`lost`](Self::lost) resolves, and then drop the guard. A handover waits for that, until
/// the lease and the [stopping time](crate::Builder::stop_after) are over. Clones count as one guard.
#[derive(Clone, Debug)]
#[must_use = "the lead may move as soon as the guard is dropped"]
pub struct Leading(Arc<Guard>);

/// One guard, whose drop the member learns of.
#[derive(Debug)]
struct Guard {
    fence: Fence,
    term: Arc<Term>,
    failure: OnceLock<Failure>,
    notices: Notices,
}

/// A caller's wait for a guard. The driver learns when it ends, since a member that waits counts as having work.
pub(crate) struct Wait(pub(crate) Notices);

/// What all guards of one lease share.
#[derive(Debug)]
struct Term {
    /// The end of the lease on the clock that counts sleep. Once that has passed, it is never extended.
    until: Mutex<Instant>,
    /// A channel that closes when the driver ends the lease.
    ended: Receiver<Infallible>,
}

/// The driver's end of the guards.
#[derive(Debug)]
pub(crate) struct Guards {
    current: Option<(Arc<Term>, Sender<Infallible>)>,
    waiting: Vec<oneshot::Sender<Leading>>,
    notices: Notices,
}

impl Leading {
    /// Returns the fencing token. That of every later lease is greater, whatever the clocks do.
    pub fn fence(&self) -> Fence {
        self.0.fence
    }

    /// Returns the time at which the lease ends unless it is renewed. It is past once the lease is lost.
    pub fn valid_until(&self) -> Instant {
        crate::time::clock::alarm(*self.0.term.until())
    }

    /// Returns true if the lease holds at this moment. Once false, it stays so.
    pub fn is_valid(&self) -> bool {
        !self.remaining().is_zero()
    }

    /// Resolves when the lease has ended: it was not renewed in time, or this member is about to hand over.
    pub async fn lost(&self) {
        while self.nap().await {}
    }

    /// Drops the guard because the work has failed, for a reason that all members get to see. After three quick failures in
    /// a row this member rests, and another gets the work. A panic that drops a guard counts as well.
    ///
    /// It takes effect once all clones are gone. A guard that is simply dropped counts as a success.
    pub fn fail(self, reason: impl Display) {
        self.end_with(Failure::Transient(format!("its work failed ({reason})")));
    }

    pub(crate) fn end_with(self, failure: Failure) {
        self.0.failure.get_or_init(|| failure);
    }

    /// Returns the end of the lease as an [uptime](clock::uptime), for another process. It errs on the early side.
    #[cfg(feature = "cli")]
    pub(crate) fn deadline(&self) -> Duration {
        clock::uptime() + self.remaining()
    }

    fn remaining(&self) -> Duration {
        self.0.term.until().saturating_duration_since(clock::now())
    }

    /// Waits for a part of the remaining time, or until the lease is lost. Returns true if it still holds.
    pub(crate) async fn nap(&self) -> bool {
        runtime::timeout((self.remaining() / 4).clamp(Duration::from_millis(1), MAX_NAP), self.0.term.ended.recv())
            .await;
        self.is_valid()
    }
}

impl Term {
    fn until(&self) -> MutexGuard<'_, Instant> {
        self.until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Leading {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.failure.get_or_init(|| Failure::Transient("its work panicked".into()));
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.notices.send(Notice::GuardDropped(self.fence.0, self.failure.take()));
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        self.0.send(Notice::WaitEnded);
    }
}

impl Guards {
    pub(crate) fn new(notices: Notices) -> Self {
        Self { current: None, waiting: Vec::new(), notices }
    }

    pub(crate) fn await_next(&mut self, caller: oneshot::Sender<Leading>) {
        self.waiting.push(caller);
    }

    /// Forgets the callers that have given up. Returns true if any is left.
    pub(crate) fn is_awaited(&mut self) -> bool {
        self.waiting.retain(|caller| !caller.is_canceled());
        !self.waiting.is_empty()
    }

    /// Gives one guard to all callers that wait.
    pub(crate) fn issue(&mut self, lease: Lease) {
        let (term, _) = self.current.get_or_insert_with(|| {
            let (open, ended) = async_channel::bounded(1);
            (Arc::new(Term { until: Mutex::new(lease.until), ended }), open)
        });
        let (fence, notices) = (Fence(lease.ballot), self.notices.clone());
        let guard = Arc::new(Guard { fence, term: term.clone(), failure: OnceLock::new(), notices });
        self.waiting.drain(..).for_each(|caller| _ = caller.send(Leading(guard.clone())));
    }

    /// Moves the end of the guards, or ends them now. Returns false if they had lapsed before they could be extended.
    pub(crate) fn extend(&mut self, to: Option<Instant>) -> bool {
        let Some(term) = self.current.as_ref().map(|(term, _)| term.clone()) else { return true };
        let (mut until, now) = (term.until(), clock::now());
        let is_valid = now < *until;
        if is_valid {
            *until = to.unwrap_or(now);
        }
        self.current.take_if(|_| to.is_none());
        is_valid || to.is_none()
    }
}
