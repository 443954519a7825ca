//! No promise goes back, on disks across crashes too. No acceptance and no decision goes back within a run, save
//! where a history is given up for another.

use std::collections::BTreeMap;

use history::{Ballot, HistoryId};
use overlay::PeerId;

use super::Verdict;

/// The progress of a member's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Position {
    /// The history of what is decided.
    pub history_id: Option<HistoryId<PeerId>>,
    /// The number of decided places.
    pub decided: u64,
    /// Nothing below this is accepted.
    pub promised: Option<Ballot<PeerId>>,
    /// The ballot under which the log was accepted.
    pub accepted: Option<Ballot<PeerId>>,
    /// The ballot under which it went over to this history.
    pub abandoned: Option<Ballot<PeerId>>,
    /// The length of the log.
    pub len: u64,
    /// The ballot that it leads under.
    pub established: Option<Ballot<PeerId>>,
}

/// The promise on a disk, and the ballot under which its peer went over to its history.
type Written = [Option<Ballot<PeerId>>; 2];

/// The progress of each process, and the promise on each disk.
#[derive(Debug, Default)]
pub struct Advance {
    runs: BTreeMap<u32, Position>,
    disks: BTreeMap<PeerId, Written>,
}

impl Advance {
    /// Returns the progress of a process at the last look.
    pub fn last(&self, run: u32) -> Position {
        self.runs.get(&run).copied().unwrap_or_default()
    }

    /// Notes the progress of a process.
    ///
    /// # Errors
    ///
    /// It was further.
    pub fn note(&mut self, run: u32, now: Position) -> Verdict {
        let before = self.runs.insert(run, now).unwrap_or_default();
        let same_history = before.abandoned == now.abandoned;
        for (goes_back, what) in [
            (now.abandoned < before.abandoned, "what it left"),
            (now.promised < before.promised, "what it promised"),
            (before.history_id.is_some() && now.history_id.is_none() && same_history, "its history"),
            (before.history_id == now.history_id && now.decided < before.decided, "what it decided"),
            (same_history && now.accepted < before.accepted, "its ballot"),
            (now.accepted.is_some() && now.accepted == before.accepted && now.len < before.len, "what it accepted"),
        ] {
            if goes_back {
                return Err(format!("{what} goes back, from {before:?} to {now:?}"));
            }
        }
        Ok(())
    }

    /// Notes that the test has put a disk back to an earlier state.
    pub fn note_reverted(&mut self, id: PeerId) {
        self.disks.remove(&id);
    }

    /// Notes the content of a disk.
    ///
    /// # Errors
    ///
    /// It had more.
    pub fn note_written(
        &mut self,
        id: PeerId,
        promised: Option<Ballot<PeerId>>,
        abandoned: Option<Ballot<PeerId>>,
    ) -> Verdict {
        let before = self.disks.insert(id, [promised, abandoned]).unwrap_or_default();
        if promised < before[0] || abandoned < before[1] {
            return Err(format!("its disk goes back from {before:?} to {:?}", [promised, abandoned]));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{ballot, history_id, peer};
    use super::*;

    #[test]
    fn whatever_goes_back_is_seen() {
        let at = Position {
            history_id: Some(history_id(1)),
            decided: 4,
            promised: Some(ballot(3, 1)),
            accepted: Some(ballot(2, 1)),
            abandoned: Some(ballot(1, 1)),
            len: 6,
            established: None,
        };
        for back in [
            Position { decided: 3, ..at },
            Position { promised: Some(ballot(2, 1)), ..at },
            Position { accepted: Some(ballot(1, 1)), ..at },
            Position { accepted: None, ..at },
            Position { len: 5, ..at },
            Position { history_id: None, ..at },
            Position { abandoned: None, ..at },
        ] {
            let mut advance = Advance::default();
            advance.note(1, at).unwrap();
            advance.note(2, back).unwrap();
            assert!(advance.note(1, back).is_err(), "{back:?}");
        }
    }

    #[test]
    fn a_disk_that_forgets_is_seen() {
        let mut advance = Advance::default();
        advance.note_written(peer(1), Some(ballot(2, 1)), Some(ballot(2, 1))).unwrap();
        assert!(advance.note_written(peer(1), Some(ballot(1, 1)), Some(ballot(2, 1))).is_err());
    }

    #[test]
    fn who_goes_over_to_another_history_may_begin_anew() {
        let mut advance = Advance::default();
        let at = Position {
            history_id: Some(history_id(1)),
            decided: 4,
            accepted: Some(ballot(2, 1)),
            len: 6,
            ..Default::default()
        };
        advance.note(1, at).unwrap();
        let gone_over = Position {
            history_id: Some(history_id(2)),
            decided: 1,
            abandoned: Some(ballot(3, 2)),
            len: 1,
            ..Default::default()
        };
        advance.note(1, gone_over).unwrap();
    }
}
