//! Measures whether the group is under steady load, in which case a newcomer gets a short welcome.
//!
//! The leader admits a newcomer with a welcome, which carries the last confirmed messages, up to 256 KiB of them.
//! Suppose that Ben joins over a thin link while a program floods the chat. He cannot ask to be sent less before he is
//! a member, so the welcome competes with the live messages, and may miss his deadline for joining. A short one gets
//! through. Nothing is lost by that, because his log fetches the same messages in any case.

use std::time::{Duration, Instant};

use history::{Index, LogRecord};

/// The most bytes of messages in a welcome under load. A hundred messages typed by people still fit.
const BUSY_WELCOME_BYTES: usize = 16 * 1024;

/// The period over which load is measured.
const PERIOD: Duration = Duration::from_secs(2);

/// The bytes of messages that make a period busy: a quarter of what a thin link of 256 kbit/s carries in that time.
const BUSY_BYTES: usize = 16_000;

/// The number of busy periods in a row that count as steady load. A single burst does not shorten a welcome.
const STEADY_PERIODS: u8 = 2;

/// The recent rate of confirmed messages. It needs no timer, because a period only begins when something is confirmed.
#[derive(Clone, Debug)]
pub(super) struct Activity {
    period_ends: Instant,
    /// The bytes confirmed in the latest period.
    bytes: usize,
    /// The number of busy periods in a row before the latest one.
    busy_periods: u8,
}

impl Activity {
    pub(super) fn new(now: Instant) -> Self {
        Self { period_ends: now, bytes: 0, busy_periods: 0 }
    }

    /// Counts the bytes of newly confirmed messages.
    pub(super) fn note(&mut self, bytes: usize, now: Instant) {
        if self.period_ends <= now {
            self.busy_periods = self.busy_periods_at(now);
            self.period_ends = now + PERIOD;
            self.bytes = 0;
        }
        self.bytes += bytes;
    }

    /// Drops the oldest messages of a welcome that is too long for the present load.
    pub(super) fn shorten(&self, welcome: &mut Vec<(Index, LogRecord)>, now: Instant) {
        if self.busy_periods_at(now) < STEADY_PERIODS {
            return;
        }
        let mut bytes = 0;
        for (position, (_, record)) in welcome.iter().enumerate().rev() {
            bytes += record.body.len();
            if bytes > BUSY_WELCOME_BYTES {
                welcome.drain(..=position);
                return;
            }
        }
    }

    /// Returns the number of finished busy periods in a row that lead up to `now`.
    fn busy_periods_at(&self, now: Instant) -> u8 {
        if now < self.period_ends {
            return self.busy_periods;
        }
        // The latest period is over. If another whole period has passed since, that one was silent.
        let was_busy = self.bytes >= BUSY_BYTES;
        if was_busy && now < self.period_ends + PERIOD { self.busy_periods.saturating_add(1) } else { 0 }
    }
}
