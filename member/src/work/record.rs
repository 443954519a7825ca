//! A member's recent setbacks, and the waits that follow from them. It works like a circuit breaker: three failures
//! in a row open it, and after the rest a single one opens it again, for twice as long.

use std::time::{Duration, Instant};

use election::Backoff;
use serde::{Deserialize, Serialize};

/// The number of failures in a row after which a member rests.
const MAX_FAILURES: u8 = 3;

/// The first rest. Each further one is twice as long.
const FIRST_REST: Duration = Duration::from_secs(10);

/// The longest rest.
const MAX_REST: Duration = Duration::from_secs(300);

const REST: Backoff = Backoff { first: FIRST_REST, factor: 2, most: MAX_REST };

/// The number of rests after which a member may still displace a working leader. The last of them is the longest.
const MAX_RETRIES: u8 = 6;

/// The longest part of a rest that a member sits out while nobody else can work.
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// Work that has run well for this long clears a record of quick failures. A failure after it is *late*.
pub(super) const STEADY: Duration = Duration::from_secs(60);

/// The time without a setback after which a record is forgotten. An exhausted one lasts until its member restarts.
pub(super) const FORGET_AFTER: Duration = Duration::from_secs(600);

/// How work has ended badly. The text completes "it rests, because ...".
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Failure {
    /// It may succeed if it starts again.
    Transient(String),
    /// It is not worth another attempt here, so the member rests at once.
    Fatal(String),
    /// The program that held the guard is gone. That may be how it releases the guard, so the rest delays nothing unless
    /// another member can work.
    Vanished,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The failures in a row.
    pub(super) failures: u8,
    /// The rests since the work last succeeded.
    rests: u8,
    /// The short tenures in a row that ended by this member's doing: its host check failed, its program went, or it left.
    lapses: u8,
    pub(super) is_resting: bool,
    /// True if the rest holds even while nobody else can work.
    pauses: bool,
    /// The last failure.
    pub(super) reason: String,
    /// All failures so far.
    pub(super) restarts: u32,
}

impl Record {
    pub(super) fn fail(&mut self, failure: Failure) {
        self.pauses = failure != Failure::Vanished;
        (self.failures, self.reason) = match failure {
            Failure::Transient(reason) => (self.failures.saturating_add(1), reason),
            Failure::Fatal(reason) => (MAX_FAILURES, reason),
            Failure::Vanished => (self.failures.saturating_add(1), "its program ended while it held a guard".into()),
        };
        self.restarts = self.restarts.saturating_add(1);
        if self.failures >= MAX_FAILURES {
            (self.rests, self.is_resting) = (self.rests.saturating_add(1), true);
        }
    }

    /// Counts a late failure.
    pub(super) fn fail_late(&mut self, failure: Failure) {
        let is_repeated = self.failures > 0;
        self.fail(failure);
        // Each further attempt would cost healthy work more than a short rest gives it.
        if is_repeated && self.is_resting {
            self.rests = self.rests.max(MAX_RETRIES);
        }
        // This is no busy loop, so a pause would only prolong the outage.
        self.pauses = false;
    }

    /// Returns false if the last failure is known to have been quick.
    pub(super) fn may_have_failed_late(&self) -> bool {
        self.failures > 0 && !self.pauses
    }

    /// Makes the next rest the longest.
    pub(super) fn skip_to_longest_rest(&mut self) {
        self.rests = self.rests.max(MAX_RETRIES - 1);
    }

    pub(super) fn succeed(&mut self) {
        (self.failures, self.rests, self.is_resting) = (0, 0, false);
    }

    pub(super) fn lapse(&mut self, tenure: Duration) {
        self.lapses = if tenure < STEADY { self.lapses.saturating_add(1) } else { 1 };
    }

    pub(super) fn forget(&mut self) {
        *self = Self { restarts: self.restarts, ..Self::default() };
    }

    /// Returns true if members without such a record should get their turn first. One lapse is an ordinary restart.
    pub(super) fn is_suspect(&self) -> bool {
        self.rests > 0 || self.lapses > 1
    }

    /// Returns true if the work has failed even after the longest rest, so that healthy work is not stopped for it again.
    pub(super) fn is_exhausted(&self) -> bool {
        self.rests > MAX_RETRIES
    }

    /// Returns when the waits end that follow from a last setback at this time.
    pub(super) fn waits(&self, at: Instant) -> Waits {
        let rest = REST.after(self.rests.into());
        let pause = if self.pauses { rest.min(MAX_PAUSE) } else { Duration::ZERO };
        Waits { pause: at + pause, rest: at + rest, hold: at + REST.after(self.lapses.saturating_sub(1).into()) }
    }
}

/// The ends of a member's waits.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    /// From then on it takes a turn, if nobody is eligible.
    pub(super) pause: Instant,
    /// From then on it is eligible again.
    pub(super) rest: Instant,
    /// Until then it displaces no leader.
    pub(super) hold: Instant,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_failures_begin_a_rest_and_each_further_one_doubles_it() {
        let (mut record, start) = (Record::default(), testkit::start());
        let mut fail = || {
            record.fail(Failure::Transient(String::new()));
            let Waits { pause, rest, .. } = record.waits(start);
            ((pause - start).as_secs(), (rest - start).as_secs())
        };
        let waits: Vec<_> = (0..9).map(|_| fail()).collect();
        assert_eq!(waits, [(0, 0), (0, 0), (10, 10), (20, 20), (30, 40), (30, 80), (30, 160), (30, 300), (30, 300)]);
        assert_eq!((0..300).map(|_| fail()).last(), Some((30, 300)));
    }

    #[test]
    fn only_a_second_short_tenure_holds_a_member_back() {
        let (mut record, start) = (Record::default(), testkit::start());
        let holds = [1, 1, 1, 60, 1].map(|tenure| {
            record.lapse(Duration::from_secs(tenure));
            (record.waits(start).hold - start).as_secs()
        });
        assert_eq!(holds, [0, 10, 20, 0, 10]);
    }
}
