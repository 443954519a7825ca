//! The lineage of a log: the histories that led to it, and where each began.
//!
//! When a person lets some members go on without a quorum, that takeover forks the log, and begins a new history.
//! Members that meet later must find out where their logs part. Suppose that one has the lineage "X from index 1", and
//! the other "X from 1, Y from 40". Then they share the first 39 entries, as far as both reach, and can tell so without
//! exchanging any.

use serde::{Deserialize, Serialize};

use super::entry::Peer;
use crate::HistoryId;

/// The most histories that a lineage names. Beyond the bound, the lineage drops the oldest history but the first. Two
/// logs then seem to part earlier than they do.
const MAX_HISTORIES: usize = 64;

/// The histories of a log, each with the index where it began: a foundation, then one takeover after the other.
///
/// Two logs agree at every index where both are of one history. So two lineages show where two logs part: one log
/// begins a history there and the other does not.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Lineage<P>(Vec<(u64, HistoryId<P>)>);

impl<P> Default for Lineage<P> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<P: Peer> Lineage<P> {
    /// Returns a lineage that knows only the history at this index.
    pub fn known_from(index: u64, history_id: HistoryId<P>) -> Self {
        Self(vec![(index, history_id)])
    }

    /// Returns the history at the end of the log, or `None` if the log has not begun.
    pub fn history_id(&self) -> Option<HistoryId<P>> {
        self.0.last().map(|(_, history_id)| *history_id)
    }

    /// Returns the peer that began the first history, or `None` if the log has not begun. Takeovers do not change it.
    pub fn founder(&self) -> Option<P> {
        self.0.first().map(|(_, history_id)| history_id.by.0)
    }

    /// Returns the history at an index, if it is known.
    pub fn at(&self, index: u64) -> Option<HistoryId<P>> {
        self.0.iter().rev().find(|(from, _)| *from <= index).map(|(_, history_id)| *history_id)
    }

    /// Returns true if logs of both lineages are the same up to this index, as far as they reach.
    pub fn agrees(&self, other: &Self, index: u64) -> bool {
        self.at(index) == other.at(index)
    }

    /// Returns the index up to which logs of both lineages are the same, as far as they reach. Returns `u64::MAX` for
    /// two logs of one history: the longer one continues the other.
    pub fn shared(&self, other: &Self) -> u64 {
        if self.history_id() == other.history_id() {
            return u64::MAX;
        }
        let same = self.0.iter().zip(&other.0).take_while(|(mine, theirs)| mine == theirs).count();
        let next = [self, other].into_iter().filter_map(|lineage| lineage.0.get(same));
        if same == 0 { 0 } else { next.map(|(from, _)| from.saturating_sub(1)).min().unwrap_or(u64::MAX) }
    }

    /// Returns the lineage of a log that continues with these histories, each at its index.
    #[must_use]
    pub fn then(&self, later: &[(u64, HistoryId<P>)]) -> Self {
        let mut lineage = self.clone();
        later.iter().for_each(|(index, history_id)| lineage.push(*index, *history_id));
        lineage
    }

    /// Returns true if both lineages begin with the same foundation.
    pub(crate) fn is_kin_of(&self, other: &Self) -> bool {
        matches!((self.0.first(), other.0.first()), (Some(mine), Some(theirs)) if mine == theirs)
    }

    /// Returns true if a takeover in this lineage has given that history up.
    pub(crate) fn has_left(&self, history: HistoryId<P>) -> bool {
        self.0.iter().rev().skip(1).any(|(_, history_id)| *history_id == history)
    }

    /// Adds a history that begins at this index.
    pub(crate) fn push(&mut self, index: u64, history_id: HistoryId<P>) {
        if self.0.len() == MAX_HISTORIES {
            self.0.remove(1);
        }
        self.0.push((index, history_id));
    }

    /// Removes the histories that begin after the first `len` indexes.
    pub(crate) fn cut(&mut self, len: u64) {
        self.0.retain(|(from, _)| *from <= len);
    }

    /// Returns true if an honest log could have this lineage.
    pub(crate) fn is_sound(&self) -> bool {
        let is_index = |(index, _): &(u64, HistoryId<P>)| (1..super::limits::MAX_NUMBER).contains(index);
        self.0.len() <= MAX_HISTORIES && self.0.is_sorted_by(|a, b| a.0 < b.0) && self.0.iter().all(is_index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(histories: &[(u64, u64, u8)]) -> Lineage<u8> {
        let history_id = |number, by| HistoryId { number, by: std::cmp::Reverse(by) };
        Lineage(histories.iter().map(|(index, number, by)| (*index, history_id(*number, *by))).collect())
    }

    #[test]
    fn logs_that_were_founded_apart_have_nothing_in_common() {
        assert_eq!(of(&[(1, 0, 1)]).shared(&of(&[(1, 0, 2)])), 0);
        assert!(!of(&[(1, 0, 1)]).is_kin_of(&of(&[(1, 0, 2)])));
    }

    #[test]
    fn a_takeover_parts_from_the_history_before_it_where_it_began() {
        let before = of(&[(1, 0, 1)]);
        let after = of(&[(1, 0, 1), (9, 1, 2)]);
        assert_eq!((before.shared(&after), after.shared(&before)), (8, 8));
        assert!(before.is_kin_of(&after));
    }

    #[test]
    fn of_two_takeovers_the_earlier_is_where_they_part() {
        let one = of(&[(1, 0, 1), (9, 1, 2)]);
        let other = of(&[(1, 0, 1), (12, 1, 3)]);
        assert_eq!(one.shared(&other), 8);
    }

    #[test]
    fn logs_of_one_lineage_are_one_log() {
        let lineage = of(&[(1, 0, 1), (9, 1, 2)]);
        assert_eq!(lineage.shared(&lineage), u64::MAX);
        assert_eq!((lineage.at(8), lineage.at(9)), (of(&[(1, 0, 1)]).history_id(), lineage.history_id()));
    }

    #[test]
    fn what_is_cut_off_leaves_its_history() {
        let mut lineage = of(&[(1, 0, 1), (9, 1, 2)]);
        lineage.cut(8);
        assert_eq!(lineage, of(&[(1, 0, 1)]));
        lineage.cut(0);
        assert_eq!(lineage.history_id(), None);
    }

    #[test]
    fn more_takeovers_than_are_kept_only_bring_the_parting_nearer() {
        let mut lineage = of(&[(1, 0, 1)]);
        for n in 1..=100 {
            lineage.push(10 * n, HistoryId { number: n, by: std::cmp::Reverse(1) });
        }
        assert!(lineage.is_sound());
        assert_eq!(lineage.history_id().map(|history_id| history_id.number), Some(100));
        assert!(lineage.is_kin_of(&of(&[(1, 0, 1)])));
    }
}
