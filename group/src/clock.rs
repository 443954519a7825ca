//! The clock of the tests.
//!
//! The crate gets the time with each input, and a lint forbids it to read a clock, so that the same inputs give the
//! same outputs. A test still needs a first `Instant` to add durations to, and this is the exception for it.

use std::time::Instant;

/// Returns the current instant. Tests read the clock only here, and count all other times from this one.
#[expect(clippy::disallowed_methods, reason = "an Instant can be had from nowhere else")]
pub(crate) fn start() -> Instant {
    Instant::now()
}
