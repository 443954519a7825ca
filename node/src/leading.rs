//! The guard of the leader's lease.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use group::Lease;
use transport::{clock, runtime};

use crate::handlers::Fence;
use crate::inbox::{Notice, Notices};

/// The longest time between two looks at the clock. Timers stand still while the machine sleeps, and the lease does not.
const MAX_NAP: Duration = Duration::from_millis(250);

/// The assurance that no other member leads: see [`Node::leading`](crate::Node::leading).
///
/// Stop the leader's work when [`lost`](Self::lost) resolves, and then drop the guard. A handover waits for that, until
/// the lease and the [stopping time](crate::Builder::stop_after) are over. Clones count as one guard.
#[derive(Clone, Debug)]
#[must_use = "the lead may move as soon as the guard is dropped"]
pub struct Leading(Arc<Term>);

#[derive(Debug)]
struct Term {
    fence: Fence,
    /// The end of the lease on the clock that counts sleep. Once that has passed, it is never extended.
    until: Mutex<Instant>,
    /// A channel that closes when the driver ends the lease.
    ended: Receiver<Infallible>,
    notices: Notices,
}

/// The driver's end of the guards of one lease. Dropping it ends them.
#[derive(Debug)]
pub(crate) struct Guards {
    term: Weak<Term>,
    _open: Sender<Infallible>,
}

impl Leading {
    /// Returns the fencing token. That of every later lease is greater, whatever the clocks do.
    pub fn fence(&self) -> Fence {
        self.0.fence
    }

    /// Returns the time at which the lease ends unless it is renewed. It is past once the lease is lost.
    pub fn valid_until(&self) -> Instant {
        crate::clock::alarm(*self.0.until())
    }

    /// Returns true if the lease holds at this moment. Once false, it stays so.
    pub fn is_valid(&self) -> bool {
        !self.remaining().is_zero()
    }

    /// Resolves when the lease has ended: it was not renewed in time, or this member is about to hand over.
    pub async fn lost(&self) {
        while self.nap().await {}
    }

    /// Returns the end of the lease as an [uptime](clock::uptime), for another process. It errs on the early side.
    #[cfg(feature = "cli")]
    pub(crate) fn deadline(&self) -> Duration {
        clock::uptime() + self.remaining()
    }

    fn remaining(&self) -> Duration {
        self.0.until().saturating_duration_since(clock::now())
    }

    /// Waits for a part of the remaining time, or until the lease is lost. Returns true if it still holds.
    pub(crate) async fn nap(&self) -> bool {
        runtime::timeout((self.remaining() / 4).clamp(Duration::from_millis(1), MAX_NAP), self.0.ended.recv()).await;
        self.is_valid()
    }
}

impl Term {
    fn until(&self) -> MutexGuard<'_, Instant> {
        self.until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Term {
    fn drop(&mut self) {
        self.notices.send(Notice::Unguarded(self.fence.0));
    }
}

impl Guards {
    pub(crate) fn new(lease: Lease, notices: Notices) -> (Self, Leading) {
        let (open, ended) = async_channel::bounded(1);
        let term = Arc::new(Term { fence: Fence(lease.ballot), until: Mutex::new(lease.until), ended, notices });
        (Self { term: Arc::downgrade(&term), _open: open }, Leading(term))
    }

    /// Returns another guard, unless the application has dropped all.
    pub(crate) fn another(&self) -> Option<Leading> {
        self.term.upgrade().map(Leading)
    }

    /// Extends the guards. Returns false if they have lapsed meanwhile, which their holders may have seen.
    pub(crate) fn extend(&self, to: Instant) -> bool {
        let Some(term) = self.term.upgrade() else { return true };
        let mut until = term.until();
        let is_valid = clock::now() < *until;
        *until = if is_valid { to } else { *until };
        is_valid
    }
}

impl Drop for Guards {
    fn drop(&mut self) {
        if let Some(term) = self.term.upgrade() {
            let mut until = term.until();
            *until = clock::now().min(*until);
        }
    }
}
