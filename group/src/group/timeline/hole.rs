//! The confirmed messages that a member lacks while it catches up, and which answers lack them too.
//!
//! A member that joins or returns gets the latest messages with the welcome, the leader's message that admits it, and
//! its log then fetches the earlier ones in order. Until the two meet, its history has a *hole*:
//!
//! ```text
//!   #1 ........ #500   #501 ........ #1400   #1401 ... #1500   unconfirmed messages
//!   in its log         the hole              from the welcome
//! ```
//!
//! A member that was only cut off gets no welcome. It lacks everything behind its log, so its hole has no end.
//!
//! Old messages that a member has deleted are no hole, because they will never come. Those that it has skipped with a
//! snapshot are one only while another member offers them, which the crate `member` finds out.

use history::Index;

/// The indexes that the group has confirmed, and that this member has yet to fetch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Hole {
    /// The first missing index.
    pub start: u64,
    /// The first index behind the hole, if the member has confirmed messages there.
    pub end: Option<u64>,
}

/// Where a read of the history begins, and which way it goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    /// Towards later messages, from this index on.
    Forward(Index),
    /// Towards earlier messages, from before this index or else from the very end.
    Backward(Option<Index>),
}

impl Hole {
    /// Returns true if this index is missing.
    pub fn contains(self, index: Index) -> bool {
        self.start <= index.number() && self.end.is_none_or(|end| index.number() < end)
    }

    /// Returns true if a page of results may lack messages because of this hole.
    ///
    /// `indexes` are those of the page's messages in order, with `None` for an unconfirmed one. A page speaks for the
    /// history from where its read began. If it has `more`, it does so up to its farthest message, and otherwise up to
    /// the end of the history in that direction.
    pub fn affects(self, direction: Direction, indexes: &[Option<Index>], more: bool) -> bool {
        // Unconfirmed messages come after all confirmed ones.
        const BEHIND_ALL: u64 = u64::MAX;
        let covered = match direction {
            Direction::Forward(from) => {
                let end = match indexes.last() {
                    Some(Some(last)) if more => last.number().saturating_add(1),
                    _ => BEHIND_ALL,
                };
                from.number()..end
            }
            Direction::Backward(before) => {
                let first_confirmed = indexes.iter().flatten().next();
                let start = if more { first_confirmed.map_or(BEHIND_ALL, |first| first.number()) } else { 0 };
                start..before.map_or(BEHIND_ALL, Index::number)
            }
        };
        covered.start < self.end.unwrap_or(BEHIND_ALL) && self.start < covered.end
    }
}

#[cfg(test)]
mod tests {
    use super::Direction::{Backward, Forward};
    use super::*;

    /// The member lacks #11 to #19.
    const HOLE: Hole = Hole { start: 11, end: Some(20) };

    /// Zero stands for an unconfirmed message.
    fn affects(hole: Hole, direction: Direction, page: &[u64], more: bool) -> bool {
        let indexes: Vec<_> = page.iter().copied().map(Index::new).collect();
        hole.affects(direction, &indexes, more)
    }

    fn from(index: u64) -> Direction {
        Forward(Index::new(index).unwrap())
    }

    #[test]
    fn a_forward_read_is_affected_once_it_passes_the_start_of_the_hole() {
        assert!(!affects(HOLE, from(8), &[8, 10], true));
        assert!(affects(HOLE, from(8), &[8, 10, 20], true));
        assert!(affects(HOLE, from(8), &[8, 0], true));
        assert!(affects(HOLE, from(8), &[8, 10], false));
        assert!(affects(HOLE, from(19), &[20], true));
        assert!(!affects(HOLE, from(20), &[20, 0], false));
    }

    #[test]
    fn a_backward_read_is_affected_once_it_passes_the_end_of_the_hole() {
        assert!(!affects(HOLE, Backward(None), &[0, 0], true));
        assert!(!affects(HOLE, Backward(None), &[20, 0], true));
        assert!(affects(HOLE, Backward(None), &[10, 20], true));
        assert!(affects(HOLE, Backward(None), &[25], false));
        assert!(affects(HOLE, Backward(None), &[], false));
        assert!(affects(HOLE, Backward(Index::new(12)), &[10], true));
        assert!(!affects(HOLE, Backward(Index::new(11)), &[10], false));
    }

    #[test]
    fn a_hole_without_an_end_affects_every_read_that_reaches_the_end_of_the_log() {
        let hole = Hole { end: None, ..HOLE };
        assert!(affects(hole, Backward(None), &[10, 0], true));
        assert!(affects(hole, from(30), &[], false));
        assert!(!affects(hole, from(9), &[9], true));
    }
}
