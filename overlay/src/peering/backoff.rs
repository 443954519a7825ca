//! The pauses between two dials of the same target.
//!
//! A lost peer should be linked again soon after it returns, but a member that knows many dead peers must not dial all
//! the time. So the pauses grow exponentially, with jitter, and their limit depends on why the peer is missing. If
//! Ben's host does not answer, the network may heal at any moment, and the limit is seconds. If it refuses the
//! connection, nobody listens there, and the limit is an hour, because his member will dial by itself when it starts.
//! Voters and the peers that were lost last keep a short limit in either case.

use std::time::Duration;

/// The first pause after a failed dial: short enough to meet a peer that starts at the same moment.
const FIRST: Duration = Duration::from_millis(50);

/// The longest pause for a peer that may only be cut off, and so the longest delay after a network is whole again.
const LONGEST: Duration = Duration::from_secs(5);

/// The longest pause if nobody listens at the address. A peer that starts there again dials the others by itself.
const LONGEST_GONE: Duration = Duration::from_secs(3600);

/// The longest pause is this long per target, once there are many. Beside the missed ones, a member then dials fewer
/// than five times a second.
const SHARE: Duration = Duration::from_secs(1);

/// The longest pause for a missed member among many targets. It has less jitter, to keep both delay and rate low.
pub const LONGEST_MISSED: Duration = Duration::from_secs(8);

/// The number of timeouts for a dial that allows for a long round trip.
pub(super) const PATIENT_DIAL: u32 = 3;

/// The way in which a target is missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Absence {
    /// The application asked to join through that address, or a peer that answers there has no link yet.
    Sought,
    /// A voter or one of the latest peers, whatever its address answers.
    Missed,
    /// A member does not answer.
    Silent,
    /// A member's address refuses: nobody listens there.
    Gone,
}

/// The pauses between dials of one target. Each is twice as long as the one before, up to a longest one.
#[derive(Clone, Copy, Debug)]
pub(super) struct BackOff {
    next: Duration,
    failures: u32,
}

impl Default for BackOff {
    fn default() -> Self {
        Self { next: FIRST, failures: 0 }
    }
}

impl BackOff {
    /// Returns the number of timeouts that the next dial may take. Some wait longer, since the round trip is unknown.
    pub(super) fn timeouts(&self) -> u32 {
        if self.failures % 4 == 1 { PATIENT_DIAL } else { 1 }
    }

    /// Returns the next pause, while `targets` are dialled. The number `share`, from 0 to 1, picks a value between half
    /// the pause and all of it. So peers that lost each other at the same moment don't dial in step.
    pub(super) fn pause(&mut self, absence: Absence, targets: usize, share: f64) -> Duration {
        let crowd = SHARE * u32::try_from(targets).unwrap_or(u32::MAX);
        let longest = match absence {
            Absence::Sought => LONGEST,
            Absence::Missed => (crowd / 2).clamp(LONGEST, LONGEST_MISSED),
            Absence::Silent => LONGEST.max(crowd),
            Absence::Gone => LONGEST_GONE.max(crowd),
        };
        let pause = self.next.min(longest);
        self.next = pause * 2;
        self.failures = self.failures.wrapping_add(1);
        let least = if absence == Absence::Missed && pause > LONGEST { 0.75 } else { 0.5 };
        pause.mul_f64(least + share * (1.0 - least))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all pauses of one target until `time` has passed.
    fn pauses(absence: Absence, targets: usize, time: Duration) -> Vec<Duration> {
        let (mut back_off, mut passed) = (BackOff::default(), Duration::ZERO);
        let pauses = std::iter::repeat_with(|| back_off.pause(absence, targets, 1.0));
        pauses.take_while(|pause| (passed < time, passed += *pause).0).collect()
    }

    #[test]
    fn pauses_double_from_50_ms_to_5_s_and_vary_by_half() {
        let (mut shortest, mut longest) = (BackOff::default(), BackOff::default());
        let both = || (shortest.pause(Absence::Silent, 1, 0.0), longest.pause(Absence::Silent, 1, 1.0));
        let pauses: Vec<_> = std::iter::repeat_with(both).take(10).collect();
        assert_eq!(pauses[0], (FIRST / 2, FIRST));
        assert_eq!(pauses[1].1, FIRST * 2);
        assert_eq!(pauses[9], (LONGEST / 2, LONGEST));
    }

    #[test]
    fn a_member_that_is_gone_is_dialled_ever_more_slowly_up_to_once_an_hour() {
        let day = Duration::from_secs(86_400);
        let pauses = pauses(Absence::Gone, 1, day);
        assert!(pauses.len() < 50, "{}", pauses.len());
        assert_eq!(pauses.last(), Some(&LONGEST_GONE));
    }

    #[test]
    fn a_thousand_that_are_missed_are_dialled_fewer_than_five_times_a_second_after_ten_minutes() {
        let (before, after) = (Duration::from_secs(600), Duration::from_secs(1200));
        for absence in [Absence::Silent, Absence::Gone] {
            let dials = |time| pauses(absence, 1000, time).len();
            // On average a pause is three quarters of these, which are the longest.
            let a_second = (dials(after) - dials(before)) as f64 / 0.75 * 1000.0 / (after - before).as_secs_f64();
            assert!(a_second < 5.0, "{absence:?}: {a_second}");
        }
    }
}
