//! Counts a member's recent setbacks, and works out how long it must let others go first.
//!
//! Only the leader runs the group's job. Suppose that host a ranks highest, but its job crashes at every start. If a
//! simply kept the lead, the healthy host b would never get to run the job. So a's [`Record`] works like a circuit
//! breaker:
//!
//! 1. After three failures in a row, a *rests* (backs off) for 10 s, and b gets the job.
//! 2. Only an attempt can show a repair, so a may try again after its rest. Then a single failure begins the next rest,
//!    because three attempts would triple each interruption of b. Each rest is twice as long as the last.
//! 3. If a fails even after its longest rest, its record is *exhausted*, and it interrupts b no more.
//!
//! If nobody else can work, for example because the job's database is down, a long rest would only prolong the outage.
//! A resting member then sits out only the first part of its rest, the *pause*, and takes another turn.
//!
//! A *lapse* is the other kind of setback: the member gives up the lead by its own doing, say because its host's health
//! check flaps. That is no failure of the job and causes no rest, so lapses have a back-off of their own, the *hold*.
//!
//! A record is sent to the other members, so the order of its fields is part of the protocol.

use std::time::{Duration, Instant};

use election::Backoff;
use serde::{Deserialize, Serialize};

/// The number of failures in a row after which a member rests. After fewer, the work just starts again where it is.
const MAX_FAILURES: u8 = 3;

/// The first rest. It is short, so that a passing fault costs little. Each further one is twice as long.
const FIRST_REST: Duration = Duration::from_secs(10);

/// The longest rest, which bounds how long a member that has been repaired waits for its next attempt.
const MAX_REST: Duration = Duration::from_secs(300);

/// The lengths of successive rests, and also of successive holds.
const REST: Backoff = Backoff { first: FIRST_REST, factor: 2, most: MAX_REST };

/// The number of rests after which a member may still displace a working leader. The last of them is the longest.
/// Without this limit, a broken member would take the lead every five minutes, and a longer job would never finish.
const MAX_RETRIES: u8 = 6;

/// The longest part of a rest that a member sits out while nobody else can work. It keeps the promise that work runs
/// within 45 s of the last fault (`docs/reference/work.md`).
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// Work that has run well for this long clears a record of quick failures. A failure after it is called *late*.
pub(super) const STEADY: Duration = Duration::from_secs(60);

/// The time without a setback after which a record is forgotten. It is longer than the longest rest, so a record
/// outlives its waits. Time alone does not clear an exhausted record while its process runs and has work.
pub(super) const FORGET_AFTER: Duration = Duration::from_secs(600);

/// How work has ended badly. The text completes "it rests, because ...".
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Failure {
    /// It may succeed if it starts again.
    Transient(String),
    /// It is not worth another attempt here, so the member rests at once.
    Fatal(String),
    /// The program that held a guard of the lease is gone. That may be how it releases the guard, so the rest delays
    /// nothing unless another member can work.
    Vanished,
}

/// One member's recent setbacks.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The failures in a row. A rest does not reset them, which is why a single further one begins the next rest.
    pub(super) failures: u8,
    /// The rests since the work last succeeded.
    rests: u8,
    /// The short terms as leader in a row that ended by this member's doing: its host check failed, its program went,
    /// or it left.
    lapses: u8,
    pub(super) is_resting: bool,
    /// True if the rest begins with a pause, which holds even while nobody else can work.
    pauses: bool,
    /// The text of the last failure.
    pub(super) reason: String,
    /// All failures so far. Neither success nor time resets this count.
    pub(super) restarts: u32,
}

impl Record {
    /// Counts a failure, and begins a rest if it is one too many.
    pub(super) fn fail(&mut self, failure: Failure) {
        self.pauses = failure != Failure::Vanished;
        let is_fatal = matches!(failure, Failure::Fatal(_));
        self.failures = if is_fatal { MAX_FAILURES } else { self.failures.saturating_add(1) };
        self.reason = match failure {
            Failure::Transient(reason) | Failure::Fatal(reason) => reason,
            Failure::Vanished => "its program ended while it held a guard".into(),
        };
        self.restarts = self.restarts.saturating_add(1);
        if self.failures >= MAX_FAILURES {
            self.rests = self.rests.saturating_add(1);
            self.is_resting = true;
        }
    }

    /// Counts the failure of work that had run well for at least [`STEADY`].
    pub(super) fn fail_late(&mut self, failure: Failure) {
        let is_repeated = self.failures > 0;
        self.fail(failure);
        // Each further attempt would take the work from a healthy member for longer than a short rest gives it back, so
        // repeated late failures earn the longest rest at once.
        if is_repeated && self.is_resting {
            self.rests = self.rests.max(MAX_RETRIES);
        }
        // A pause keeps quick failures from becoming a busy loop. Here it would only prolong the outage.
        self.pauses = false;
    }

    /// Returns true if the last failure may have been late. The only sign of that is the lack of a pause, which a
    /// program that has vanished leaves too.
    pub(super) fn may_have_failed_late(&self) -> bool {
        self.failures > 0 && !self.pauses
    }

    /// Makes the next rest the longest. It is for a job that has never passed its check, because each such attempt
    /// leaves the group without work for all the time that a job gets to start.
    pub(super) fn skip_to_longest_rest(&mut self) {
        self.rests = self.rests.max(MAX_RETRIES - 1);
    }

    /// Notes that the work has ended cleanly, which clears the failures and rests, but not the lapses.
    pub(super) fn succeed(&mut self) {
        self.failures = 0;
        self.rests = 0;
        self.is_resting = false;
    }

    /// Counts a lapse after the member has led for `tenure`. A long term is no flapping, so it begins the count anew.
    pub(super) fn lapse(&mut self, tenure: Duration) {
        self.lapses = if tenure < STEADY { self.lapses.saturating_add(1) } else { 1 };
    }

    /// Clears everything but the total of failures. The caller does that once the work has run well for long enough, or
    /// after `FORGET_AFTER`.
    pub(super) fn forget(&mut self) {
        *self = Self { restarts: self.restarts, ..Self::default() };
    }

    /// Returns true if members without such a record should get their turn first. One lapse is an ordinary restart.
    pub(super) fn is_suspect(&self) -> bool {
        self.rests > 0 || self.lapses > 1
    }

    /// Returns true if the work has failed even after the longest rest, so that healthy work is not stopped for it
    /// again.
    pub(super) fn is_exhausted(&self) -> bool {
        self.rests > MAX_RETRIES
    }

    /// Returns when the member's waits end, given the time of its last setback.
    pub(super) fn waits(&self, setback_at: Instant) -> Waits {
        let rest = REST.after(self.rests.into());
        let pause = if self.pauses { rest.min(MAX_PAUSE) } else { Duration::ZERO };
        // The first lapse is free, because an ordinary restart of the leader causes one.
        let hold = REST.after(self.lapses.saturating_sub(1).into());
        Waits { pause: setback_at + pause, rest: setback_at + rest, hold: setback_at + hold }
    }
}

/// The times at which a member's waits end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    /// From this time on, a resting member takes a turn if nobody else can work.
    pub(super) pause: Instant,
    /// From this time on, a resting member may be given the work like any other.
    pub(super) rest: Instant,
    /// Until this time, the member's lapses keep it from displacing a leader.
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
