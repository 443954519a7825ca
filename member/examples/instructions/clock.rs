//! Simulated time.

use std::time::{Duration, Instant};

use group::{Now, Timestamp};

/// The wall clock at the start of every run.
const START_MILLIS: u64 = 1_800_000_000_000;

pub(crate) struct Clock {
    start: Instant,
    now: Now,
}

impl Clock {
    pub(crate) fn new() -> Self {
        let start = whole_second();
        Self { start, now: Now { instant: start, wall: Timestamp::from_millis(START_MILLIS) } }
    }

    pub(crate) fn advance_to(&mut self, instant: Instant) {
        let elapsed = (instant - self.start).as_millis() as u64;
        self.now = Now { instant, wall: Timestamp::from_millis(START_MILLIS + elapsed) };
    }

    pub(crate) fn now(&self) -> Now {
        self.now
    }
}

/// Returns an instant without a fraction of a second, on which the cost of adding and comparing times would depend.
#[expect(clippy::disallowed_methods, reason = "there is no other way to make an `Instant`")]
fn whole_second() -> Instant {
    let now = Instant::now();
    // An instant hides its fraction, but the earliest possible one has none.
    let seconds = (0..u64::BITS).rev().map(|bit| Duration::from_secs(1 << bit));
    let nanoseconds = (0..u32::BITS).rev().map(|bit| Duration::from_nanos(1 << bit));
    let earliest = seconds.chain(nanoseconds).fold(now, |instant, step| instant.checked_sub(step).unwrap_or(instant));
    now - Duration::from_nanos((now - earliest).subsec_nanos().into())
}
