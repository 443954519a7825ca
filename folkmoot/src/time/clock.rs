//! The clocks of this machine, as the group and its timers read them.
//!
//! Timers stand still while a machine sleeps. If a leader's laptop is closed for an hour, they would have it believe
//! that no time has passed, and that it still leads. So the group gets a clock that counts sleep, and [`alarm`]
//! converts its deadlines back for the timers.

use std::time::{Instant, SystemTime};

use group::Now;
use transport::clock;

/// Returns the current time on both clocks, for the group. The instant counts the time for which the machine slept. So
/// a member wakes like a process that was stopped, and knows that another may lead by now. The disk and the network go
/// by [`Instant::now`].
pub fn now() -> Now {
    Now { instant: clock::now(), wall: SystemTime::now().into() }
}

/// Returns the moment for a timer of this machine at which [`now`] reaches `due`.
pub(crate) fn alarm(due: Instant) -> Instant {
    due.checked_sub(clock::slept()).unwrap_or(due)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_never_goes_back_and_a_timer_rings_when_it_is_due() {
        let mut last = now().instant;
        for _ in 0..1_000 {
            let next = now().instant;
            assert!(last <= next && alarm(next) <= Instant::now());
            last = next;
        }
    }
}
