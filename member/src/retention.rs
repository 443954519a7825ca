//! Log compaction: when to take snapshots of the log, and when a prefix of it may be deleted.
//!
//! With `--keep`, the log may have only a certain size or age. The driver measures it at intervals, and says which
//! prefix is beyond that limit. The log can only be cut at one of its snapshots, so several are taken within what is
//! kept. If the prefix has entries of a state machine, their result must be saved first, because a restart could not
//! replay them any more.

use std::time::{Duration, Instant};

use chat::backfill::Limit;
use group::{Group, Now};
use services::state::Replica;
use tracing::warn;

/// The pause between two measurements of the log.
const MEASURE_INTERVAL: Duration = Duration::from_millis(250);

/// The same while the log is within its limit, and nothing is written to it. Other records take room too, and age.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);

/// The least number of snapshots within what is kept. The log is cut at one, so this is how exact the limit is.
const SNAPSHOTS: u32 = 8;

/// The most bytes of state that are saved for each byte of the log, just to make that smaller.
const MAX_AMPLIFICATION: u64 = 2;

#[derive(Clone, Debug)]
pub(crate) struct Retention {
    limit: Limit,
    /// `None` before the admission, and while the driver measures or deletes.
    measure_at: Option<Instant>,
    /// The time at which the last snapshot was requested, and the least size of the log since then.
    last_snapshot: Option<(Instant, u64)>,
    /// True if the log was written since the last measurement began.
    has_written: bool,
    has_warned: bool,
}

impl Retention {
    pub(crate) fn new(limit: Limit) -> Self {
        Self { limit, measure_at: None, last_snapshot: None, has_written: false, has_warned: false }
    }

    /// Schedules the next measurement.
    pub(crate) fn schedule(&mut self, at_once: bool, now: Instant) {
        self.measure_at = Some(if at_once { now } else { now + MEASURE_INTERVAL });
    }

    /// Notes a write to the log, which ends a quiet pause.
    pub(crate) fn handle_write(&mut self, now: Instant) {
        self.has_written = true;
        self.measure_at = self.measure_at.map(|due| due.min(now + MEASURE_INTERVAL));
    }

    /// Makes the next measurement due at once, unless one is under way.
    pub(crate) fn hasten(&mut self, now: Instant) {
        if self.measure_at.is_some() {
            self.measure_at = Some(now);
        }
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.measure_at
    }

    /// Returns true once each time that a measurement is due.
    pub(crate) fn poll(&mut self, now: Instant) -> bool {
        let is_due = self.measure_at.take_if(|due| *due <= now).is_some();
        if is_due {
            self.has_written = false;
        }
        is_due
    }

    /// See [`Member::handle_usage`](crate::Member::handle_usage).
    pub(crate) fn handle_usage(
        &mut self,
        used: u64,
        expired: Option<(u64, bool)>,
        group: &mut Group,
        replica: Option<&mut Replica>,
        now: Now,
    ) -> bool {
        let last = self.last_snapshot.map(|(at, least)| (at, least.min(used)));
        let recent = last.filter(|(at, least)| match self.limit {
            Limit::Bytes(most) => used - least < most / u64::from(SNAPSHOTS),
            Limit::Age(age) => now.instant < *at + age / SNAPSHOTS,
        });
        if recent.is_none() {
            group.request_snapshot(now);
        }
        self.last_snapshot = recent.or(Some((now.instant, used)));
        let may_delete = match (expired, replica) {
            (Some((index, _)), Some(replica)) => {
                // A save writes the whole state, so beside a large one the log may outgrow a limit in bytes.
                if matches!(self.limit, Limit::Age(_)) || replica.saved().size / MAX_AMPLIFICATION <= used {
                    replica.request_save(index);
                }
                group.expire(index, now)
            }
            (Some((index, false)), None) => group.expire(index, now),
            (Some((_, true)), None) if !std::mem::replace(&mut self.has_warned, true) => {
                warn!(
                    "--keep deletes nothing further: the log has a program's entries, and this member has no state machine to save their result"
                );
                false
            }
            _ => false,
        };
        if expired.is_none() {
            self.schedule_within_limit(now.instant);
        } else if !may_delete {
            self.schedule(false, now.instant);
        }
        may_delete
    }

    /// Schedules the next measurement of a log that has nothing to delete.
    fn schedule_within_limit(&mut self, now: Instant) {
        let pause = match self.limit {
            _ if self.has_written => MEASURE_INTERVAL,
            Limit::Bytes(_) => QUIET_INTERVAL,
            // This stays well below the time between two snapshots.
            Limit::Age(age) => (age / SNAPSHOTS / 4).clamp(MEASURE_INTERVAL, QUIET_INTERVAL),
        };
        self.measure_at = Some(now + pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_log_is_rarely_measured_and_a_written_one_soon() {
        let start = testkit::start();
        let mut retention = Retention::new(Limit::Bytes(1 << 20));
        retention.schedule_within_limit(start);
        assert_eq!(retention.poll_timeout(), Some(start + QUIET_INTERVAL));

        retention.handle_write(start);
        let now = start + MEASURE_INTERVAL;
        assert!(retention.poll(now));

        // The measurement may have missed a write that came while it ran.
        retention.handle_write(now);
        assert_eq!(retention.poll_timeout(), None);
        retention.schedule_within_limit(now);
        let now = now + MEASURE_INTERVAL;
        assert!(retention.poll(now));

        retention.schedule_within_limit(now);
        assert_eq!(retention.poll_timeout(), Some(now + QUIET_INTERVAL));
    }
}
