//! Whether the group is under steady load, in which case a newcomer gets a short welcome.
//!
//! A peer cannot ask to be sent less until it is a member. On a thin link, a long welcome would compete with the live
//! traffic and could miss the deadline for joining. The log brings the same messages again in any case.

use std::time::{Duration, Instant};

use history::{Index, Say};

/// The most bytes of messages in a welcome under load. A hundred messages typed by people still fit.
const BUSY_WELCOME_BYTES: usize = 16 * 1024;

/// The period over which load is measured. It is steady once two periods in a row were busy.
const PERIOD: Duration = Duration::from_secs(2);

/// The bytes of messages that make a period busy: a quarter of 256 kbit/s.
const BUSY_BYTES: usize = 16_000;

#[derive(Clone, Debug)]
pub(super) struct Activity {
    period_ends: Instant,
    /// The bytes confirmed in this period.
    bytes: usize,
    /// The number of busy periods in a row before it.
    busy_periods: u8,
}

impl Activity {
    pub(super) fn new(now: Instant) -> Self {
        Self { period_ends: now, bytes: 0, busy_periods: 0 }
    }

    /// Counts the bytes of confirmed messages.
    pub(super) fn note(&mut self, bytes: usize, now: Instant) {
        if self.period_ends <= now {
            self.busy_periods = self.busy_periods_at(now);
            self.period_ends = now + PERIOD;
            self.bytes = 0;
        }
        self.bytes += bytes;
    }

    /// Drops the oldest messages of a welcome that is too long for the present load.
    pub(super) fn shorten(&self, welcome: &mut Vec<(Index, Say)>, now: Instant) {
        if self.busy_periods_at(now) < 2 {
            return;
        }
        let mut bytes = 0;
        let overflows = |(_, say): &(Index, Say)| {
            bytes += say.body.len();
            bytes > BUSY_WELCOME_BYTES
        };
        if let Some(last_dropped) = welcome.iter().rposition(overflows) {
            welcome.drain(..=last_dropped);
        }
    }

    fn busy_periods_at(&self, now: Instant) -> u8 {
        if now < self.period_ends {
            self.busy_periods
        } else if self.bytes >= BUSY_BYTES && now < self.period_ends + PERIOD {
            self.busy_periods.saturating_add(1)
        } else {
            0
        }
    }
}
