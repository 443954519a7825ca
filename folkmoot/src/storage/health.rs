//! Whether a disk keeps up, is slow, or has failed (pure).

use std::time::{Duration, Instant};

/// The time after which a write that has not returned counts as failed, in multiples of `timeout`.
const HANG_TIMEOUTS: u32 = 5;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Health {
    /// True if another member should lead.
    pub(crate) is_behind: bool,
    /// The reason why nothing is written.
    pub(crate) trouble: Option<String>,
}

impl Health {
    /// Judges a disk by the error of its last write, and by the time since which a write has waited.
    pub(super) fn of(error: Option<&String>, waiting: Option<Instant>, timeout: Duration, now: Instant) -> Self {
        let (waited, limit) = (waiting.map_or(Duration::ZERO, |since| now - since), timeout * HANG_TIMEOUTS);
        let hang = || (waited >= limit).then(|| format!("a write has hung for {limit:?}: check the disk or its mount"));
        Self { is_behind: error.is_some() || waited >= timeout, trouble: error.cloned().or_else(hang) }
    }

    /// Returns the time at which a waiting write changes the judgement.
    pub(super) fn worsens_at(&self, waiting: Instant, timeout: Duration) -> Option<Instant> {
        self.trouble.is_none().then(|| waiting + timeout * if self.is_behind { HANG_TIMEOUTS } else { 1 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_never_returns_is_first_slow_and_then_a_failure() {
        let (began, timeout) = (testkit::start(), Duration::from_secs(1));
        let next = |health: &Health| Health::of(None, Some(began), timeout, health.worsens_at(began, timeout).unwrap());
        let slow = next(&Health::default());
        assert_eq!(slow, Health { is_behind: true, trouble: None });
        let hung = next(&slow);
        assert!(hung.trouble.is_some() && hung.worsens_at(began, timeout).is_none());
    }
}
