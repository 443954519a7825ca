//! Limits the rate at which a member answers handshakes, with a token bucket.
//!
//! Answering the first flight of a handshake takes costly public-key operations. If hundreds of peers dial at once,
//! that work must not crowd out the member's established links. So a burst is answered at once, and the other diallers
//! wait.

use std::time::{Duration, Instant};

/// The first flights that a member answers each second in the long run. They cost it a twentieth of a processor.
const HANDSHAKES_A_SECOND: u32 = 256;

/// The first flights that it answers at once after a pause: a group that joins, or all connections that may wait.
const HANDSHAKES_AT_ONCE: u32 = 64;

/// The allowance for answers to first flights. A dialler waits if it is used up.
///
/// Only a peer with the secret gets that far, or somebody who recorded the flight of one.
#[derive(Debug)]
pub struct HandshakeBudget(TokenBucket);

impl HandshakeBudget {
    /// Creates the allowance of a member that starts `now`.
    pub fn new(now: Instant) -> Self {
        Self(TokenBucket::new(HANDSHAKES_A_SECOND, HANDSHAKES_AT_ONCE - 1, now))
    }

    /// Pays for one answer.
    ///
    /// # Errors
    ///
    /// The allowance is used up until the returned time.
    pub fn poll_answer(&mut self, now: Instant) -> Result<(), Instant> {
        let at = self.0.ready_at(now);
        (at == now).then(|| self.0.spend(1, now)).ok_or(at)
    }
}

/// A rate limit that allows a burst after a pause.
#[derive(Clone, Copy, Debug)]
pub struct TokenBucket {
    /// The tokens that it gains in each period.
    rate: u32,
    period: Duration,
    burst: Duration,
    /// The moment at which everything spent is paid for.
    paid_at: Instant,
}

impl TokenBucket {
    /// Creates a full bucket that holds `burst` tokens and gains `rate` of them a second, which must not be zero.
    pub fn new(rate: u32, burst: u32, now: Instant) -> Self {
        Self { rate, period: Duration::from_secs(1), burst: Duration::from_secs(burst.into()) / rate, paid_at: now }
    }

    /// Creates one that gains a token in each interval.
    pub fn with_interval(interval: Duration, burst: u32, now: Instant) -> Self {
        Self { rate: 1, period: interval, burst: interval * burst, paid_at: now }
    }

    /// Takes a token if there is one.
    pub fn try_take(&mut self, now: Instant) -> bool {
        let mut after = *self;
        after.spend(1, now);
        let has_token = after.ready_at(now) == now;
        if has_token {
            *self = after;
        }
        has_token
    }

    /// Returns true if it is as good as new.
    pub fn is_full(&self, now: Instant) -> bool {
        self.paid_at <= now
    }

    /// Takes tokens, going into debt if there are too few.
    pub fn spend(&mut self, tokens: usize, now: Instant) {
        self.paid_at = self.paid_at.max(now) + self.period * u32::try_from(tokens).unwrap_or(u32::MAX) / self.rate;
    }

    /// Returns the time at which the debt is paid, or `now` if there is none.
    pub fn ready_at(&self, now: Instant) -> Instant {
        now + self.paid_at.saturating_duration_since(now + self.burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "an Instant can be had from nowhere else")]
    fn a_flood_gets_answers_at_the_long_run_rate_and_a_pause_gives_few_more() {
        let start = Instant::now();
        let mut budget = HandshakeBudget::new(start);
        let (mut now, mut taken) = (start + Duration::from_secs(3600), 0);
        let end = now + Duration::from_secs(10);
        while now < end {
            match budget.poll_answer(now) {
                Ok(()) => taken += 1,
                Err(next) => {
                    assert!(next > now, "the caller would ask for ever");
                    now = next;
                }
            }
        }
        assert!((2560..=2560 + 65).contains(&taken), "{taken}");
    }
}
