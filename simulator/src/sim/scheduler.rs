//! Simulated time, the queue of future events, and the run's source of random numbers.

use std::ops::Range;
use std::time::{Duration, Instant};

use group::{Now, Timestamp};
use rand::distr::{Distribution, StandardUniform};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use testkit::Queue;

use super::event::Event;

/// What every wall clock shows at the start of a run, in milliseconds since 1970.
const WALL_AT_START: u64 = 1_700_000_000_000;

/// Decides when things happen. A seed replays only while events are queued and numbers drawn in the same order.
pub(crate) struct Scheduler {
    seed: u64,
    start: Instant,
    now: Instant,
    queue: Queue<Event>,
    random: SmallRng,
    /// The time that wall clocks have skipped, all of them and rightly so.
    skipped: Duration,
}

impl Scheduler {
    pub(super) fn new(seed: u64) -> Self {
        // An `Instant` can only come from the real clock. The extra day leaves room to subtract right after boot.
        let start = Instant::now() + Duration::from_secs(86_400);
        let (queue, random) = (Queue::default(), SmallRng::seed_from_u64(seed));
        Self { seed, start, now: start, queue, random, skipped: Duration::ZERO }
    }

    pub(super) fn at(&mut self, when: Instant, event: Event) {
        self.queue.push(when, event);
    }

    pub(super) fn after(&mut self, delay: Duration, event: Event) {
        self.at(self.now + delay, event);
    }

    /// Advances the clock to the next event and returns it, or to `end` if there is none until then.
    pub(super) fn advance(&mut self, end: Instant) -> Option<Event> {
        let next = self.queue.pop_until(end);
        self.now = next.as_ref().map_or(end, |(at, _)| self.now.max(*at));
        next.map(|(_, event)| event)
    }

    /// Removes the next event if it is due at this very instant and `pick` returns something for it.
    pub(super) fn take_simultaneous<T>(&mut self, pick: impl FnOnce(&Event) -> Option<T>) -> Option<T> {
        let (_, event) = self.queue.peek().filter(|(at, _)| *at == self.now)?;
        let picked = pick(event)?;
        self.queue.pop_until(self.now);
        Some(picked)
    }

    /// Lets time pass for wall clocks alone, which is how a quiet month looks to a group.
    pub(super) fn skip(&mut self, time: Duration) {
        self.skipped += time;
    }

    pub(super) fn random<T>(&mut self) -> T
    where
        StandardUniform: Distribution<T>,
    {
        self.random.random()
    }

    /// Returns true with the given probability. Always draws a number.
    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.random::<f64>() < probability
    }

    /// Draws a duration from a range. An empty range gives its start without a draw.
    pub(super) fn between(&mut self, range: Range<Duration>) -> Duration {
        let (start, end) = (range.start.as_micros() as u64, range.end.as_micros() as u64);
        Duration::from_micros(if start < end { self.random.random_range(start..end) } else { start })
    }

    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    pub(super) fn now(&self) -> Instant {
        self.now
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.now.saturating_duration_since(self.start)
    }

    /// Returns the time as seen by a process whose wall clock is off by `skew_ms`.
    pub(super) fn skewed(&self, skew_ms: i64) -> Now {
        let elapsed = u64::try_from((self.elapsed() + self.skipped).as_millis()).unwrap_or(u64::MAX);
        let wall = Timestamp::from_millis((WALL_AT_START + elapsed).saturating_add_signed(skew_ms));
        Now { instant: self.now, wall }
    }
}
