//! Counts how long transactions take, as a histogram for the metrics. This module does no I/O.
//!
//! A slow disk delays every confirmation, and a histogram shows that early. A transaction of 3 ms, for example, counts
//! in the class above 2 ms and up to 5 ms, and in no other.

use std::time::Duration;

/// The times that transactions took to be on disk.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Syncs {
    /// The sum of all times.
    pub sum: Duration,
    /// The number of transactions up to each of [`Syncs::BOUNDS`] and above the one before it, and then of all others.
    pub counts: [u64; Syncs::BOUNDS.len() + 1],
}

impl Syncs {
    /// The upper bounds of the classes, in milliseconds.
    pub const BOUNDS: [u64; 10] = [1, 2, 5, 10, 25, 50, 100, 250, 1_000, 5_000];

    /// Counts a transaction.
    pub(crate) fn note(&mut self, took: Duration) {
        let class = Self::BOUNDS.iter().position(|bound| took <= Duration::from_millis(*bound));
        self.counts[class.unwrap_or(Self::BOUNDS.len())] += 1;
        self.sum += took;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_time_counts_in_one_class() {
        let mut syncs = Syncs::default();
        [1, 3, 5, 60_000].iter().for_each(|ms| syncs.note(Duration::from_millis(*ms)));
        assert_eq!((syncs.counts, syncs.sum.as_millis()), ([1, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1], 60_009));
    }
}
