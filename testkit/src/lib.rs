//! The kernel of all simulators: the events to come in simulated time, and the seeds of the runs. Also replays what a
//! fuzzer has found.
//!
//! # Where to read
//!
//! - **Simulated time:** this file has the [`Queue`] of events to come, the instant at which every run [starts](start),
//!   and [`in_order`], which keeps one message from overtaking another.
//! - **Randomised tests:** `seeds` chooses the seeds, and says how to replay one. In this file, [`play`] runs them on
//!   all processors, and [`replay`] runs a fuzzer's corpus.
//! - **Other tests:** `harness` lets a test report that it is skipped, report a timing, or run in a process of its own.

mod harness;
mod seeds;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

pub use harness::{isolated, skip, timing};
pub use seeds::{rounds, seed, seeds};

/// The events to come, in the order of their moments. Those of one moment come in the order in which they were added.
#[derive(Clone, Debug)]
pub struct Queue<T, At = Instant> {
    events: BTreeMap<(At, u64), T>,
    added: u64,
}

impl<T, At> Default for Queue<T, At> {
    fn default() -> Self {
        Self { events: BTreeMap::new(), added: 0 }
    }
}

impl<T, At: Copy + Ord> Queue<T, At> {
    /// Adds an event that happens at a moment.
    pub fn push(&mut self, at: At, event: T) {
        self.added += 1;
        self.events.insert((at, self.added), event);
    }

    /// Returns the next event, and its moment.
    pub fn peek(&self) -> Option<(At, &T)> {
        self.events.first_key_value().map(|((at, _), event)| (*at, event))
    }

    /// Takes the next event, if it happens at `end` or before.
    pub fn pop_until(&mut self, end: At) -> Option<(At, T)> {
        self.peek().filter(|(at, _)| *at <= end)?;
        self.events.pop_first().map(|((at, _), event)| (at, event))
    }
}

/// Returns the moment at which a message arrives that would be there `at` this one. Over one way, no message overtakes
/// another. `last` has the moment of the last arrival over each way.
pub fn in_order<W: Ord, At: Copy + Ord>(last: &mut BTreeMap<W, At>, way: W, at: At) -> At {
    let last = last.entry(way).or_insert(at);
    *last = at.max(*last);
    *last
}

/// Returns the instant from which a run counts all others. It never changes, so real time cannot leak into a test.
pub fn start() -> Instant {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    *START
}

/// Plays seeds on all processors at once, and returns the outcomes in the order of the seeds.
///
/// # Panics
///
/// A run panics. Those that have begun come to their end first.
pub fn play<T: Send>(seeds: &[u64], run: impl Fn(u64) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let player = || {
        let mine = std::iter::from_fn(|| {
            let at = next.fetch_add(1, Ordering::Relaxed);
            Some((at, run(*seeds.get(at)?)))
        });
        mine.collect::<Vec<_>>()
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let mut outcomes = thread::scope(|scope| {
        let players: Vec<_> = (0..threads).map(|_| scope.spawn(player)).collect();
        let outcomes = players.into_iter().map(|player| player.join().expect("a run panicked, as printed above"));
        outcomes.flatten().collect::<Vec<_>>()
    });
    outcomes.sort_unstable_by_key(|(at, _)| *at);
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}

/// Runs a fuzz target on every input of its corpus, in `fuzz/corpus/NAME`.
///
/// # Panics
///
/// There is no corpus, or the target finds a fault.
pub fn replay(name: &str, target: impl Fn(&[u8])) {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../fuzz/corpus").join(name);
    let files = fs::read_dir(&corpus).unwrap_or_else(|error| panic!("{}: {error}", corpus.display()));
    let mut inputs = 0;
    for file in files {
        let file = file.expect("the folder can be read").path();
        println!("{}", file.display());
        target(&fs::read(file).expect("the file can be read"));
        inputs += 1;
    }
    assert!(inputs > 0, "{} is empty", corpus.display());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_in_the_order_of_their_moments_and_then_as_they_were_added() {
        let mut queue = Queue::default();
        [(2, 'c'), (1, 'a'), (1, 'b'), (3, 'd')].into_iter().for_each(|(at, event)| queue.push(at, event));
        let first: Vec<_> = std::iter::from_fn(|| queue.pop_until(2)).collect();
        assert_eq!((first, queue.peek()), (vec![(1, 'a'), (1, 'b'), (2, 'c')], Some((3, &'d'))));
    }

    #[test]
    fn each_seed_is_played_once_and_outcomes_are_in_their_order() {
        let seeds: Vec<_> = (0..100).rev().collect();
        assert_eq!(play(&seeds, |seed| seed), seeds);
    }

    #[test]
    fn nothing_overtakes_what_was_sent_before_over_the_same_way() {
        let mut last = BTreeMap::new();
        let arrivals = [("a", 5), ("a", 3), ("b", 4), ("a", 6)].map(|(way, at)| in_order(&mut last, way, at));
        assert_eq!(arrivals, [5, 5, 4, 6]);
    }
}
