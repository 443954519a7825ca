//! The time of this machine, which goes on while the machine sleeps.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::platform;

/// The time for which this machine slept so far, in microseconds.
static SLEPT: AtomicU64 = AtomicU64::new(0);

/// Returns the current time, which includes the time for which the machine slept. [`Instant::now`] leaves that out on
/// Linux and macOS. Compare the result only with other times of this clock.
pub fn now() -> Instant {
    Instant::now() + slept()
}

/// Returns the time for which the machine slept since its start. It never gets less.
pub fn slept() -> Duration {
    // Two clocks are read one after the other, so their difference varies.
    let read = u64::try_from(platform::slept().as_micros()).unwrap_or(u64::MAX);
    Duration::from_micros(SLEPT.fetch_max(read, Ordering::Relaxed).max(read))
}

/// Returns the time since the machine's start, including its sleep. Other processes can read the same clock, so a
/// deadline on it stays true however long its message takes.
pub fn uptime() -> Duration {
    platform::uptime()
}
