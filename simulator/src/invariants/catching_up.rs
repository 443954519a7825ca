//! A member catches up while writes fill up to 80 % of its link, and receives at most 1.5 times what it lacks.

use std::time::Duration;

use super::Verdict;

/// The share of a link that a catch-up must put to use. Heartbeats and the pauses between batches take the rest.
const EFFICIENCY: f64 = 0.88;

/// The time for finding the group and a good source, during which the backlog grows.
const START: Duration = Duration::from_secs(4);

/// What a member may receive before it starts to fetch: its welcome, and live messages.
const JOINING_BYTES: f64 = 128.0 * 1024.0;

/// What a member faces when it returns. Sizes are those of log entries on the wire.
#[derive(Clone, Copy, Debug)]
pub struct Backlog {
    /// The bytes that it lacks.
    pub bytes: u64,
    /// The bytes a second that the group goes on writing.
    pub growth: u64,
    /// The bytes a second that it can receive from its best source.
    pub bandwidth: u64,
}

impl Backlog {
    /// Returns the time within which the member must have caught up.
    pub fn deadline(&self) -> Duration {
        let spare = self.bandwidth as f64 * EFFICIENCY - self.growth as f64;
        let start = START + Duration::from_secs_f64(JOINING_BYTES / self.bandwidth as f64);
        start + Duration::from_secs_f64(self.missing_after(start) / spare)
    }

    /// Judges a catch-up by the time that it took, if it ended, and by the bytes that the member received meanwhile.
    ///
    /// # Errors
    ///
    /// It was too slow or too wasteful.
    pub fn check(&self, took: Option<Duration>, received: u64) -> Verdict {
        let Some(took) = took.filter(|took| *took <= self.deadline()) else {
            return Err(format!("still behind after {:?}: {self:?}", self.deadline()));
        };
        let missing = self.missing_after(took);
        if received as f64 > 1.5 * missing {
            return Err(format!("received {received} bytes for {missing:.0} that were missing: {self:?}"));
        }
        Ok(())
    }

    /// Returns the bytes that the member needs if its catch-up takes this long.
    pub fn missing_after(&self, time: Duration) -> f64 {
        self.bytes as f64 + self.growth as f64 * time.as_secs_f64()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_or_wasteful_catch_up_is_seen() {
        let backlog = Backlog { bytes: 10_000_000, growth: 0, bandwidth: 1_000_000 };
        let after = |seconds| Some(Duration::from_secs(seconds));
        backlog.check(after(15), 15_000_000).unwrap();
        assert!(backlog.check(after(15), 15_000_001).is_err());
        assert!(backlog.check(after(16), 10_000_000).is_err());
        assert!(backlog.check(None, 0).is_err());
    }
}
