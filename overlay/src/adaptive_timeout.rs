//! Works out how long a link may be silent before it counts as dead, from its measured round trips (pure).
//!
//! TCP hides loss as delay: each retransmission doubles the wait (RFC 6298). So the smoothed round trip says how long a
//! few losses in a row will stall a link, and the worst recent one says how long they did.

use std::time::{Duration, Instant};

/// The greatest adaptive timeout, in multiples of the configured one.
pub const MAX_TIMEOUT_FACTOR: u32 = 10;

/// The adaptive timeout in smoothed round trips: enough for three retransmissions in a row.
const ROUND_TRIPS: u32 = 16;

/// The adaptive timeout in multiples of the worst recent round trip: enough for two more retransmissions than that one
/// needed.
const PEAKS: u32 = 5;

/// The time in which the worst round trip loses half its weight.
const HALF_LIFE: Duration = Duration::from_secs(30);

/// The estimate for one link.
#[derive(Clone, Copy, Debug, Default)]
pub struct AdaptiveTimeout {
    smoothed: Option<Duration>,
    peak: Option<(Duration, Instant)>,
}

impl AdaptiveTimeout {
    /// Returns the adaptive timeout for a link of which only one round trip is known, as in a handshake.
    pub fn for_round_trip(round_trip: Duration, timeout: Duration) -> Duration {
        bounded(round_trip * ROUND_TRIPS, timeout)
    }

    /// Takes a measured round trip.
    pub fn measure(&mut self, round_trip: Duration, now: Instant) {
        self.smoothed = Some(self.smoothed.map_or(round_trip, |smoothed| (smoothed * 7 + round_trip) / 8));
        self.peak = Some((self.peak_at(now).max(round_trip), now));
    }

    /// Raises the adaptive timeout to its limit, from which it decays.
    pub(crate) fn saturate(&mut self, timeout: Duration, now: Instant) {
        self.peak = Some((timeout * MAX_TIMEOUT_FACTOR / PEAKS, now));
    }

    /// Returns the silence to forgive: between one timeout and [`MAX_TIMEOUT_FACTOR`].
    pub fn at(&self, timeout: Duration, now: Instant) -> Duration {
        bounded((self.smoothed.unwrap_or_default() * ROUND_TRIPS).max(self.peak_at(now) * PEAKS), timeout)
    }

    fn peak_at(&self, now: Instant) -> Duration {
        let weight = |at| (-now.saturating_duration_since(at).div_duration_f64(HALF_LIFE)).exp2();
        self.peak.map_or(Duration::ZERO, |(peak, at)| peak.mul_f64(weight(at)))
    }
}

fn bounded(adaptive_timeout: Duration, timeout: Duration) -> Duration {
    adaptive_timeout.clamp(timeout, timeout.saturating_mul(MAX_TIMEOUT_FACTOR))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(1);

    #[test]
    fn adaptive_timeout_follows_the_round_trip_within_its_bounds() {
        for (round_trip, expected) in [(0, 1_000), (50, 1_000), (300, 4_800), (2_000, 10_000)] {
            let (mut adaptive_timeout, now) = (AdaptiveTimeout::default(), testkit::start());
            adaptive_timeout.measure(Duration::from_millis(round_trip), now);
            assert_eq!(adaptive_timeout.at(TIMEOUT, now).as_millis(), expected);
        }
    }

    #[test]
    fn a_stall_on_a_fast_link_is_remembered_for_a_while() {
        let (mut adaptive_timeout, now) = (AdaptiveTimeout::default(), testkit::start());
        [0, 500, 0].into_iter().for_each(|ms| adaptive_timeout.measure(Duration::from_millis(ms), now));
        assert_eq!(
            [0, 1, 2].map(|n| adaptive_timeout.at(TIMEOUT, now + HALF_LIFE * n).as_millis()),
            [2_500, 1_250, 1_000]
        );
    }
}
