//! Locks a mutex without passing on another task's panic.
//!
//! A panic ends only the task in which it happens. But if that task held a lock, the mutex would be poisoned, and every
//! other task that unwrapped it would panic too. One link's fault could then stop all links. So this crate takes its
//! locks through [`lock`].

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex, even if a holder panicked. The data is still whole, because no holder leaves it half changed.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
