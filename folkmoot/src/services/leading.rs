//! The guard that a program holds while it works as the leader.
//!
//! Only the holder of the lease may work, and the lease ends at a deadline unless a majority renews it. A [`Leading`]
//! shows the program that deadline, and shows the member that the work may still be running.
//!
//! Suppose that host a steps down. Its member ends the guard's time, so `lost` resolves. The program stops its work and
//! drops the guard, which sends the member a notice. Only then does the lease pass on, or else when the time for
//! stopping is over. So the two hosts never work at once.
//!
//! [`Guards`] is the other end, at the member's driver.

use std::fmt::Display;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Instant;

use futures::channel::oneshot;
use group::{Fence, Lease};
use services::work::Failure;

use crate::notice::{Notice, Notices};
use crate::services::term::{Grant, Term};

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
    term: Term,
    /// Why the work has failed, if it has. The first reason stands.
    failure: OnceLock<Failure>,
    notices: Notices,
}

/// A caller's wait for a guard. The driver learns when it ends, since a member that waits counts as having work.
pub(crate) struct Wait(pub(crate) Notices);

/// The driver's end of the guards.
#[derive(Debug)]
pub(crate) struct Guards {
    /// The time of the present lease, which all its guards share.
    current: Option<Grant>,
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
        self.term().valid_until()
    }

    /// Returns true if the lease holds at this moment. Once false, it stays so.
    pub fn is_valid(&self) -> bool {
        self.term().is_valid()
    }

    /// Resolves when the lease has ended: it was not renewed in time, or this member is about to hand over.
    pub async fn lost(&self) {
        while self.term().nap().await {}
    }

    /// Drops the guard because the work has failed, for a reason that all members get to see. After three failures in
    /// a row this member rests, and another gets the work. A panic that drops a guard counts as well.
    ///
    /// It takes effect once all clones are gone. A guard that is simply dropped counts as a success.
    pub fn fail(self, reason: impl Display) {
        self.end_with(Failure::Transient(format!("its work failed ({reason})")));
    }

    /// Like [`fail`](Self::fail), for any kind of failure.
    #[doc(hidden)]
    pub fn end_with(self, failure: Failure) {
        self.0.failure.get_or_init(|| failure);
    }

    /// Returns the time for which the lease is held.
    #[doc(hidden)]
    pub fn term(&self) -> &Term {
        &self.0.term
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

    /// Adds a caller that gets the next guard.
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
        let term = self.current.get_or_insert_with(|| Grant::new(lease.until)).term();
        let fence = Fence(lease.ballot);
        let notices = self.notices.clone();
        let guard = Arc::new(Guard { fence, term, failure: OnceLock::new(), notices });
        for caller in self.waiting.drain(..) {
            let _ = caller.send(Leading(guard.clone()));
        }
    }

    /// Moves the end of the guards to `to`, or ends them at once if that is `None`.
    ///
    /// Returns false if they had lapsed before they could be extended. The program may have seen that and stopped, so
    /// they stay lapsed, and the member must give up this lease.
    pub(crate) fn extend(&mut self, to: Option<Instant>) -> bool {
        let Some(to) = to else {
            self.current = None;
            return true;
        };
        match &self.current {
            Some(grant) => grant.extend(to),
            None => true,
        }
    }
}
