//! The time for which a lease or a lock holds, as its guards see it.
//!
//! A guard must know by itself when its time is over, because the member that would tell it may hang. So the guard's
//! [`Term`] and the member's [`Grant`] share a deadline. The member moves it with each renewal, and the guard compares
//! it with the clock.
//!
//! Suppose that a laptop sleeps for an hour while it holds a lock. Somebody else has the lock by then, so the deadline
//! is on a clock that counts sleep. And a term that has run out is never extended, because its holder may have seen
//! that and stopped.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use transport::{clock, runtime};

/// The longest time between two looks at the clock. Timers stand still while the machine sleeps, and a term does not.
const MAX_NAP: Duration = Duration::from_millis(250);

/// A guard's view of its deadline. Clones are the same term.
#[derive(Clone, Debug)]
pub struct Term {
    /// Its end on the clock that counts sleep. Once that has passed, it is never extended.
    until: Arc<Mutex<Instant>>,
    /// A channel that closes when the driver ends it.
    ended: Receiver<Infallible>,
}

/// The driver's end of a term, which ends when this is dropped.
#[derive(Debug)]
pub(super) struct Grant {
    term: Term,
    _open: Sender<Infallible>,
}

impl Term {
    /// Returns the end on the clock of `Instant::now`, which the program uses.
    pub(super) fn valid_until(&self) -> Instant {
        crate::time::clock::alarm(*self.until())
    }

    pub(super) fn is_valid(&self) -> bool {
        !self.remaining().is_zero()
    }

    /// Returns the end as an [uptime](clock::uptime), for another process. It errs on the early side.
    pub fn deadline(&self) -> Duration {
        clock::uptime() + self.remaining()
    }

    /// Waits for a part of the remaining time, or until the end. Returns true if it still holds.
    pub async fn nap(&self) -> bool {
        runtime::timeout((self.remaining() / 4).clamp(Duration::from_millis(1), MAX_NAP), self.ended.recv()).await;
        self.is_valid()
    }

    fn remaining(&self) -> Duration {
        self.until().saturating_duration_since(clock::now())
    }

    fn until(&self) -> MutexGuard<'_, Instant> {
        self.until.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Grant {
    pub(super) fn new(until: Instant) -> Self {
        let (open, ended) = async_channel::bounded(1);
        Self { term: Term { until: Arc::new(Mutex::new(until)), ended }, _open: open }
    }

    pub(super) fn term(&self) -> Term {
        self.term.clone()
    }

    /// Moves the end. Returns false if it has passed already.
    pub(super) fn extend(&self, to: Instant) -> bool {
        let mut until = self.term.until();
        let is_valid = clock::now() < *until;
        if is_valid {
            *until = to;
        }
        is_valid
    }
}

impl Drop for Grant {
    fn drop(&mut self) {
        // This moves the end to the present. The channel closes afterwards, and wakes those who wait.
        self.extend(clock::now());
    }
}
