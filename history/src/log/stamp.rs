//! The time in a ballot, which keeps fencing tokens growing when a group is restored or founded again.
//!
//! A backup knows nothing of the ballots after it, so only a clock can outbid them. The number of a [`HistoryId`] has
//! two parts:
//!
//! ```text
//! | stamp: Unix time in tenths of a second, or 0 | takeovers (16 bits) |
//! ```
//!
//! Ballots compare by the whole number. Histories rank by their takeovers alone, or a drill with an old backup would displace
//! production. A takeover inherits its stamp, and its leader prepares again with a new one once the fork is decided.

use std::time::Duration;

use crate::HistoryId;

const TAKEOVER_BITS: u32 = 16;

/// The latest stamp that a clock can cause, in the year 2841. It leaves room for later ones below the bound on numbers.
const MAX_STAMP: u64 = 1 << 38;

impl<P: Copy + Ord> HistoryId<P> {
    /// Returns this id without the time in its number, which then only counts takeovers.
    #[must_use]
    pub fn unstamped(self) -> Self {
        Self { number: self.number % (1 << TAKEOVER_BITS), ..self }
    }

    /// Returns the least id that is below neither of the two, with or without the stamps.
    pub(crate) fn join(self, other: Self) -> Self {
        self.unstamped().max(other.unstamped()).with_stamp(self.stamp().max(other.stamp()))
    }

    /// Returns a greater id with as many takeovers, even if the clock is behind.
    pub(crate) fn stamped(self, unix_time: Duration) -> Self {
        let now = u64::try_from(unix_time.as_millis() / 100).unwrap_or(MAX_STAMP).min(MAX_STAMP);
        self.with_stamp(now.max(self.stamp() + 1))
    }

    /// Returns true if `history` began with a takeover, and ballots with this id were not stamped after that.
    pub(crate) fn lacks_stamp_for(self, history: Self) -> bool {
        history.number > 0 && self.stamp() <= history.stamp()
    }

    /// Returns the Unix time at which this id was stamped.
    pub(crate) fn stamp_time(self) -> Duration {
        Duration::from_millis(self.stamp().saturating_mul(100))
    }

    fn stamp(self) -> u64 {
        self.number >> TAKEOVER_BITS
    }

    fn with_stamp(self, stamp: u64) -> Self {
        Self { number: stamp.saturating_mul(1 << TAKEOVER_BITS) | self.unstamped().number, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::limits::MAX_NUMBER;

    #[test]
    fn any_clock_raises_a_history_and_keeps_its_takeovers() {
        let before = HistoryId::founded(1).stamped(Duration::from_secs(1_800_000_000)).taken_over(2);
        for clock in [Duration::ZERO, Duration::from_secs(1_900_000_000), Duration::MAX] {
            let after = before.stamped(clock);
            assert!(before < after && after.number < MAX_NUMBER / 2 && !after.lacks_stamp_for(before));
            assert_eq!(after.unstamped(), HistoryId::founded(1).taken_over(2));
        }
    }

    #[test]
    fn a_later_stamp_of_another_history_takes_no_takeover_away() {
        let production = HistoryId::founded(1).taken_over(2).taken_over(3);
        let drill = HistoryId::founded(1).taken_over(4).stamped(Duration::from_secs(9));
        assert!(drill < production.join(drill));
        assert_eq!(production.join(drill).unstamped(), production);
    }
}
