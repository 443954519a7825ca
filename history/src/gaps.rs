//! The indexes whose messages a disk lacks.
//!
//! A stored log has every entry after its *base*. Up to the base, a disk has an *archive*: entries that it keeps only
//! for people to read. The archive is never hashed, replayed or sent to a log, so it may have gaps. Suppose that host a
//! has 50 entries, and gets a snapshot at 90 because nobody in reach has the ones in between:
//!
//! ```text
//!   #1 ........ #50   #51 ........ #90   #91 ........
//!   the archive       a gap              the log
//! ```
//!
//! The disk and its member each keep a [`Gaps`], and show it the same changes.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::Op;

/// A set of indexes, as ascending ranges that do not touch each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Range<u64>>")]
pub struct Gaps(Vec<Range<u64>>);

impl Gaps {
    /// Returns the gaps of a disk that has nothing up to this index.
    pub fn through(index: u64) -> Self {
        let mut gaps = Self::default();
        gaps.insert_through(index);
        gaps
    }

    /// Follows a change of the stored log.
    pub fn apply<P>(&mut self, op: &Op<P>) {
        match op {
            Op::Truncate(0) => self.0.clear(),
            Op::Restart { snapshot, kept } => {
                self.remove(kept + 1..u64::MAX);
                self.insert(kept + 1..snapshot.index + 1);
            }
            _ => {}
        }
    }

    /// Adds all indexes up to this one.
    pub fn insert_through(&mut self, index: u64) {
        self.insert(1..index.saturating_add(1));
    }

    /// Adds some indexes.
    pub fn insert(&mut self, mut new: Range<u64>) {
        if new.is_empty() {
            return;
        }
        // The gaps that touch the new one become part of it.
        let touched =
            self.0.partition_point(|gap| gap.end < new.start)..self.0.partition_point(|gap| gap.start <= new.end);
        for gap in &self.0[touched.clone()] {
            new = new.start.min(gap.start)..new.end.max(gap.end);
        }
        self.0.splice(touched, [new]);
    }

    /// Removes some indexes.
    pub fn remove(&mut self, filled: Range<u64>) {
        if filled.is_empty() {
            return;
        }
        let mut left = Vec::new();
        for gap in &self.0 {
            left.push(gap.start..gap.end.min(filled.start));
            left.push(gap.start.max(filled.end)..gap.end);
        }
        left.retain(|gap| !gap.is_empty());
        self.0 = left;
    }

    /// Returns the indexes that are not among the others.
    #[must_use]
    pub fn without(mut self, others: &Self) -> Self {
        for other in &others.0 {
            self.remove(other.clone());
        }
        self
    }

    /// Returns the number of indexes.
    pub fn count(&self) -> u64 {
        self.0.iter().map(|gap| gap.end - gap.start).sum()
    }

    /// Returns the gaps in ascending order.
    pub fn ranges(&self) -> &[Range<u64>] {
        &self.0
    }

    /// Returns true if no index is missing.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if this index is missing.
    pub fn contains(&self, index: u64) -> bool {
        self.0.iter().any(|gap| gap.contains(&index))
    }

    /// Returns the last index that is missing, or 0 if none is.
    pub fn last(&self) -> u64 {
        self.0.last().map_or(0, |gap| gap.end - 1)
    }
}

impl From<Vec<Range<u64>>> for Gaps {
    fn from(mut ranges: Vec<Range<u64>>) -> Self {
        // In this order, each insertion is at the end.
        ranges.sort_by_key(|range| range.start);
        let mut gaps = Self::default();
        for range in ranges {
            gaps.insert(range);
        }
        gaps
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ranges_behave_like_a_set_of_their_indexes() {
        let all: Vec<Range<u64>> = (1..7).flat_map(|start| (1..7).map(move |end| start..end)).collect();
        for first in &all {
            for second in &all {
                for removed in &all {
                    let mut gaps = Gaps::from(vec![first.clone()]);
                    gaps.insert(second.clone());
                    gaps.remove(removed.clone());

                    let mut expected: BTreeSet<u64> = first.clone().chain(second.clone()).collect();
                    expected.retain(|index| !removed.contains(index));
                    assert!(gaps.ranges().iter().cloned().flatten().eq(expected.iter().copied()), "{gaps:?}");
                    assert!(gaps.ranges().is_sorted_by(|one, next| one.end < next.start), "{gaps:?}");
                    assert_eq!(gaps.last(), expected.last().copied().unwrap_or(0));
                }
            }
        }
    }
}
