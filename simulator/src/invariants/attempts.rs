//! Two attempts of one history, each under a ballot of its own, never both decide different things at a place.

use std::collections::BTreeMap;

use history::{Ballot, HistoryId, RunningHash};
use overlay::PeerId;

use super::Verdict;

/// The decisions of the leaders of each history, and the ballot under which the first of them decided.
#[derive(Debug, Default)]
pub struct Attempts(BTreeMap<(HistoryId<PeerId>, u64), (Ballot<PeerId>, RunningHash)>);

impl Attempts {
    /// A leader has decided a place under its ballot.
    ///
    /// # Errors
    ///
    /// Another attempt has decided something else there.
    pub fn note(
        &mut self,
        history_id: HistoryId<PeerId>,
        place: u64,
        ballot: Ballot<PeerId>,
        hash: RunningHash,
    ) -> Verdict {
        let (first, known) = *self.0.entry((history_id, place)).or_insert((ballot, hash));
        if known != hash {
            return Err(format!(
                "place {place} of {history_id:?} is decided under {first:?} and otherwise under {ballot:?}"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{ballot, hash, history_id};
    use super::*;

    #[test]
    fn two_attempts_that_decide_different_things_are_seen() {
        let mut attempts = Attempts::default();
        attempts.note(history_id(1), 9, ballot(1, 1), hash(1)).unwrap();
        attempts.note(history_id(1), 9, ballot(2, 2), hash(1)).unwrap();
        attempts.note(history_id(2), 9, ballot(2, 3), hash(2)).unwrap();
        assert!(attempts.note(history_id(1), 9, ballot(2, 2), hash(2)).is_err());
    }
}
