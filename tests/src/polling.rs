//! Waiting for a state that no event reports, such as a file that appears, by looking again every few milliseconds.

use std::thread;
use std::time::{Duration, Instant};

use crate::bell::PATIENCE;

/// The pause between two questions about a state that no event reports.
const POLL: Duration = Duration::from_millis(50);

/// Asks again and again, for what no event reports.
///
/// # Panics
///
/// If it is not so in time.
pub fn eventually(what: &str, so: impl Fn() -> bool) {
    eventually_within(PATIENCE, what, so);
}

/// Waits like [`eventually`], for something that takes longer.
///
/// # Panics
///
/// It is not so within the limit.
pub fn eventually_within(limit: Duration, what: &str, so: impl Fn() -> bool) {
    let began = Instant::now();
    while !so() {
        assert!(began.elapsed() < limit, "not so within {limit:?}: {what}");
        thread::sleep(POLL);
    }
}
