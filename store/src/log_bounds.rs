//! Tracks which indexes the stored log covers, and refuses changes that do not fit. This module does no I/O.
//!
//! The writer repeats a failed write until it succeeds, so a change that can never succeed must be caught when it is
//! handed in. If the log ends at 9, for example, an append after 11 is refused. The queue checks each batch against the
//! bounds that all waiting batches will leave, and the writer later applies the same changes to its own copy.
//!
//! ```text
//! 1 ..... base | base + 1 ..... decided | ..... last
//!    archive   |         decided        | only accepted
//! ```

use history::Op;
use overlay::PeerId;

use super::batch::{MAX_ENTRY_BYTES, Refusal};

/// The range of the log. Indexes begin at 1, and 0 means the beginning of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LogBounds {
    /// The index of the last entry.
    pub(super) last: u64,
    /// The last index that is surely decided.
    pub(super) decided: u64,
    /// The index before the first entry of the log. Any rows up to it are the [archive](super::archive).
    pub(super) base: u64,
    /// The index of the latest snapshot, or 0 without one. It is never lower than `base`.
    pub(super) folded: u64,
    /// The number of times that decided entries left the log. All derived data must then be built again.
    pub(super) cuts: u64,
    /// The index after which accepted entries were moved to the table `aside`, for the next leader to settle.
    pub(super) fork: Option<u64>,
    /// The number of entries set aside.
    pub(super) divergent_suffix: u64,
}

impl LogBounds {
    /// Returns the range after all of these changes.
    pub(super) fn after(mut self, ops: &[Op<PeerId>]) -> Result<Self, Refusal> {
        ops.iter().try_for_each(|op| self.apply(op))?;
        Ok(self)
    }

    /// Applies one change. A refused change may be applied in part.
    pub(super) fn apply(&mut self, op: &Op<PeerId>) -> Result<(), Refusal> {
        match op {
            Op::Promised(_) | Op::Accepted(_) | Op::Abandon(_) => {}
            Op::Truncate(len) => self.truncate(*len)?,
            Op::Append { after, entries } => {
                if *after != self.last {
                    return Err(Refusal::Gap { given: after.saturating_add(1), last: self.last });
                }
                for entry in entries.iter() {
                    self.last = storable(self.last + 1)?;
                    let weight = entry.weight();
                    if weight > MAX_ENTRY_BYTES {
                        return Err(Refusal::TooLarge { index: self.last, weight });
                    }
                }
            }
            Op::KeepDivergentSuffix(fork) => {
                if *fork > self.last {
                    return Err(Refusal::Gap { given: fork.saturating_add(1), last: self.last });
                }
                self.fork = Some(*fork);
                self.divergent_suffix = self.last - fork;
                self.cut(*fork)?;
            }
            Op::DropDivergentSuffix => {
                self.fork = None;
                self.divergent_suffix = 0;
            }
            // No promise depends on this number. Beyond the end it is ignored, or it would count for entries that come
            // later.
            Op::Decided(decided) if *decided > self.last => {}
            Op::Decided(decided) => self.decide((*decided).max(self.base)),
            Op::Snapshot(snapshot) => {
                let given = snapshot.index;
                if given > self.last {
                    return Err(Refusal::Gap { given, last: self.last });
                }
                self.check_not_before_base(storable(given)?)?;
                self.folded = given;
            }
            Op::Restart { snapshot, kept } => {
                let index = storable(snapshot.index)?;
                if *kept > self.last.min(index) {
                    return Err(Refusal::Gap { given: *kept, last: self.last.min(index) });
                }
                if self.decided > 0 {
                    self.cuts += 1;
                }
                self.base = index;
                self.folded = index;
                self.last = index;
                self.decided = index;
            }
        }
        Ok(())
    }

    fn truncate(&mut self, len: u64) -> Result<(), Refusal> {
        if len == 0 {
            // The whole log goes, including the snapshot with which it began.
            self.base = 0;
            self.folded = 0;
        }
        self.cut(len)
    }

    /// Removes the entries after the index `len`.
    fn cut(&mut self, len: u64) -> Result<(), Refusal> {
        self.check_not_before_base(len)?;
        // The latest snapshot covers entries that are cut, so it goes too.
        if self.folded > len {
            self.folded = self.base;
        }
        self.last = self.last.min(len);
        self.decide(self.decided.min(len));
        Ok(())
    }

    /// Sets the decided length. If it falls, that counts as a cut, because whatever was derived from those entries is
    /// outdated.
    fn decide(&mut self, decided: u64) {
        if decided < self.decided {
            self.cuts += 1;
        }
        self.decided = decided;
    }

    fn check_not_before_base(&self, index: u64) -> Result<(), Refusal> {
        if index < self.base { Err(Refusal::Baseless(self.base)) } else { Ok(()) }
    }
}

/// Returns the index if SQLite can store it. SQLite's numbers end at 2^63 - 1.
fn storable(index: u64) -> Result<u64, Refusal> {
    if index > 0 && i64::try_from(index).is_ok() { Ok(index) } else { Err(Refusal::Index(index)) }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use history::{Config, DedupTable, Entry, HistoryId, Lineage, RunningHash, Snapshot};

    use super::*;

    fn append(after: u64, count: usize) -> Op<PeerId> {
        let entry = Arc::new(Entry::Note { tag: 1, body: Bytes::new() });
        Op::Append { after, entries: vec![entry; count].into() }
    }

    fn snapshot(index: u64) -> Box<Snapshot<PeerId>> {
        let peer = PeerId::new(uuid::Uuid::from_u128(9));
        let config = Config { voters: vec![peer], tie_breaker: peer, fork: None };
        let (hash, applied, state) = (RunningHash::default(), DedupTable::default(), Bytes::new());
        let lineage = Lineage::known_from(1, HistoryId::founded(peer));
        Box::new(Snapshot { index, hash, lineage, config, config_index: 1, applied, state })
    }

    fn restart(index: u64) -> Op<PeerId> {
        Op::Restart { snapshot: snapshot(index), kept: 0 }
    }

    fn extent(last: u64, decided: u64) -> LogBounds {
        LogBounds { last, decided, ..LogBounds::default() }
    }

    #[test]
    fn entries_follow_each_other() {
        let ops = [append(3, 2), Op::Decided(4)];
        assert_eq!(extent(3, 2).after(&ops), Ok(extent(5, 4)));
        assert_eq!(extent(2, 2).after(&ops), Err(Refusal::Gap { given: 4, last: 2 }));
        assert_eq!(extent(4, 2).after(&ops), Err(Refusal::Gap { given: 4, last: 4 }));
    }

    #[test]
    fn what_is_truncated_is_replaced_in_the_same_batch() {
        assert_eq!(extent(9, 2).after(&[Op::Truncate(2), append(2, 1)]), Ok(extent(3, 2)));
    }

    #[test]
    fn truncating_decided_entries_is_counted() {
        assert_eq!(extent(9, 8).after(&[Op::Truncate(2)]), Ok(LogBounds { cuts: 1, ..extent(2, 2) }));
    }

    #[test]
    fn a_log_begins_anew_after_a_snapshot() {
        let after = extent(9, 8).after(&[restart(100), append(100, 1)]).unwrap();
        assert_eq!(after, LogBounds { base: 100, folded: 100, cuts: 1, ..extent(101, 100) });
        assert_eq!(after.after(&[Op::Truncate(50)]), Err(Refusal::Baseless(100)));
        assert_eq!(after.after(&[Op::KeepDivergentSuffix(50)]), Err(Refusal::Baseless(100)));
        assert_eq!(after.after(&[Op::Truncate(0), append(0, 1)]), Ok(LogBounds { cuts: 2, ..extent(1, 0) }));
    }

    #[test]
    fn a_truncated_snapshot_gives_way_to_the_one_before() {
        let start = [restart(5), append(5, 5), Op::Snapshot(snapshot(8)), Op::Truncate(7)];
        assert_eq!(LogBounds::default().after(&start).unwrap().folded, 5);
        let start = [append(0, 5), Op::Snapshot(snapshot(4)), Op::Truncate(3)];
        assert_eq!(LogBounds::default().after(&start).unwrap().folded, 0);
    }

    #[test]
    fn a_snapshot_is_of_entries_that_are_there() {
        let ops = [append(0, 3), Op::Snapshot(snapshot(2))];
        assert_eq!(extent(0, 0).after(&ops), Ok(LogBounds { folded: 2, ..extent(3, 0) }));
        let ops = [append(0, 1), Op::Snapshot(snapshot(9))];
        assert_eq!(extent(0, 0).after(&ops), Err(Refusal::Gap { given: 9, last: 1 }));
    }

    #[test]
    fn what_is_set_aside_leaves_the_log_and_is_counted() {
        let divergent_suffix = extent(9, 6).after(&[Op::KeepDivergentSuffix(7)]).unwrap();
        assert_eq!(divergent_suffix, LogBounds { fork: Some(7), divergent_suffix: 2, ..extent(7, 6) });
        assert_eq!(divergent_suffix.after(&[append(7, 1), Op::DropDivergentSuffix]), Ok(extent(8, 6)));
        assert_eq!(extent(9, 6).after(&[Op::KeepDivergentSuffix(10)]), Err(Refusal::Gap { given: 11, last: 9 }));
    }

    #[test]
    fn what_is_decided_beyond_the_end_is_passed_over() {
        assert_eq!(extent(3, 2).after(&[Op::Decided(4), append(3, 1)]), Ok(extent(4, 2)));
    }

    #[test]
    fn no_place_is_beyond_what_can_be_stored() {
        for index in [0, u64::MAX] {
            assert_eq!(extent(0, 0).after(&[restart(index)]), Err(Refusal::Index(index)));
        }
    }

    #[test]
    fn an_entry_that_could_not_be_encoded_is_refused() {
        let entry = Arc::new(Entry::Note { tag: 1, body: Bytes::from(vec![0; MAX_ENTRY_BYTES]) });
        let refusal = extent(0, 0).after(&[Op::Append { after: 0, entries: vec![entry].into() }]).unwrap_err();
        assert!(matches!(refusal, Refusal::TooLarge { index: 1, .. }), "{refusal}");
    }
}
