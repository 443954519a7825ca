//! A clock that keeps running while the machine is suspended.
//!
//! On Linux and macOS, [`Instant`] stands still during a suspension. If Ana makes an invitation that is good for an
//! hour and closes her laptop for the night, it would still be good in the morning. Deadlines that must pass in real
//! time therefore use this clock.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::platform;

/// The longest time of suspension that has been measured so far, in microseconds.
static SLEPT: AtomicU64 = AtomicU64::new(0);

/// Returns the current time, which includes the time for which the machine slept. [`Instant::now`] leaves that out on
/// Linux and macOS. Compare the result only with other times of this clock.
pub fn now() -> Instant {
    Instant::now() + slept()
}

/// Returns the time for which the machine slept since its start. The result never decreases.
pub fn slept() -> Duration {
    // This is the difference of two clocks that are read one after the other, so it varies a little. Without the
    // maximum, `now` could go backwards.
    let measured = u64::try_from(platform::slept().as_micros()).unwrap_or(u64::MAX);
    let longest_before = SLEPT.fetch_max(measured, Ordering::Relaxed);
    Duration::from_micros(longest_before.max(measured))
}

/// Returns the time since the machine's start, including its sleep. Other processes can read the same clock, so a
/// deadline on it stays true however long its message takes.
pub fn uptime() -> Duration {
    platform::uptime()
}
