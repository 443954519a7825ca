//! A sliding window against replays, so that each relayed message counts once.
//!
//! A peer that relays a sealed message could send it again. Demanding rising numbers would not do, because message 8
//! may overtake 7 when the path changes. So the receiver remembers which of the latest numbers have come.

/// The messages that may overtake one another when a path changes.
const WINDOW: u64 = 1024;

/// The numbers that came among the last 1,024.
#[derive(Clone, Debug, Default)]
pub(super) struct Window {
    /// The number after the highest that came.
    end: u64,
    /// One bit for each number, at its remainder.
    came: [u64; (WINDOW / 64) as usize],
}

impl Window {
    /// Returns true if the number has not come yet. A number below the window counts as come, and so does the highest
    /// of all, which no cipher may use.
    pub(super) fn is_new(&self, number: u64) -> bool {
        let has_come = || self.end - number > WINDOW || self.came[place(number)] & bit(number) != 0;
        number < u64::MAX && (number >= self.end || !has_come())
    }

    /// Records a number that is new.
    pub(super) fn insert(&mut self, number: u64) {
        // The places of the numbers between still hold those that are a window older.
        for skipped in (self.end..=number).rev().take(WINDOW as usize) {
            self.came[place(skipped)] &= !bit(skipped);
        }
        self.end = self.end.max(number + 1);
        self.came[place(number)] |= bit(number);
    }
}

fn place(number: u64) -> usize {
    (number / 64 % (WINDOW / 64)) as usize
}

fn bit(number: u64) -> u64 {
    1 << (number % 64)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_number_counts_once_and_none_that_is_too_old(steps in proptest::collection::vec((0..2100_u64, any::<bool>()), 1..400)) {
            let (mut window, mut came, mut middle) = (Window::default(), BTreeSet::new(), 0);
            for (step, moves) in steps {
                let number = middle + step;
                let end = came.last().map_or(0, |last| last + 1);
                let is_new = number >= end || (end - number <= WINDOW && !came.contains(&number));
                prop_assert_eq!(window.is_new(number), is_new);
                if is_new {
                    window.insert(number);
                    came.insert(number);
                }
                middle += if moves { step / 2 } else { 0 };
            }
        }
    }

    #[test]
    fn a_leap_forgets_all_numbers_before_it() {
        let mut window = Window::default();
        window.insert(7);
        window.insert(u64::MAX - 1);
        assert!(!window.is_new(8) && !window.is_new(u64::MAX - 1) && !window.is_new(u64::MAX));
        assert!(window.is_new(u64::MAX - 2) && window.is_new(u64::MAX - 1024));
    }
}
