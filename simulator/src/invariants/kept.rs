//! Every decision in a history is in every log that is established later in it, or in one that descends from it.

use std::collections::BTreeMap;

use history::{Ballot, HistoryId, Lineage, RunningHash};
use overlay::PeerId;

use super::Verdict;

/// A place that somebody has decided.
#[derive(Clone, Copy, Debug)]
struct Place {
    hash: RunningHash,
    /// The greatest ballot that was established by then: a log established under a lesser one need not have it.
    by: Option<Ballot<PeerId>>,
}

/// The decisions, and the ballots under which logs were established.
#[derive(Debug, Default)]
pub struct Kept {
    decided: BTreeMap<(HistoryId<PeerId>, u64), Place>,
    greatest: BTreeMap<HistoryId<PeerId>, Ballot<PeerId>>,
}

impl Kept {
    /// Somebody has decided a place.
    pub fn note_decided(&mut self, history_id: HistoryId<PeerId>, place: u64, hash: RunningHash) {
        let by = self.greatest.get(&history_id).copied();
        self.decided.entry((history_id, place)).or_insert(Place { hash, by });
    }

    /// Returns true if anybody has decided a place.
    pub fn is_decided(&self, history_id: HistoryId<PeerId>, place: u64) -> bool {
        self.decided.contains_key(&(history_id, place))
    }

    /// A log of these histories is established, with these running hashes after `from`.
    ///
    /// # Errors
    ///
    /// It lacks something.
    pub fn note_established(
        &mut self,
        ballot: Ballot<PeerId>,
        lineage: &Lineage<PeerId>,
        from: u64,
        hashes: &[RunningHash],
    ) -> Verdict {
        let Some(history_id) = lineage.history_id() else { return Ok(()) };
        let greatest = self.greatest.entry(history_id).or_insert(ballot);
        *greatest = ballot.max(*greatest);
        let end = from + hashes.len() as u64;
        let lacks = self.decided.iter().find(|((of, place), known)| {
            let is_in_it = *place > from && lineage.at(*place) == Some(*of) && known.by < Some(ballot);
            let at = usize::try_from(place.saturating_sub(from + 1)).unwrap_or(usize::MAX);
            is_in_it && (*place > end || hashes.get(at) != Some(&known.hash))
        });
        match lacks {
            Some(((_, place), _)) => {
                Err(format!("it establishes a log without what was decided at {place}, under {ballot:?}"))
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{ballot, hash, history_id, peer};
    use super::*;

    #[test]
    fn a_log_that_lacks_what_was_decided_is_seen() {
        let (of, other) = (Lineage::known_from(1, history_id(1)), Lineage::known_from(1, history_id(2)));
        let story = || {
            let mut kept = Kept::default();
            kept.note_established(ballot(1, 1), &of, 0, &[]).unwrap();
            kept.note_decided(history_id(1), 1, hash(1));
            kept.note_decided(history_id(1), 2, hash(2));
            kept
        };
        story().note_established(ballot(2, 2), &of, 0, &[hash(1), hash(2), hash(3)]).unwrap();
        story().note_established(ballot(2, 2), &of, 1, &[hash(2)]).unwrap();
        assert!(story().note_established(ballot(2, 2), &of, 0, &[hash(1)]).is_err(), "it is too short");
        assert!(story().note_established(ballot(2, 2), &of, 0, &[hash(1), hash(9)]).is_err(), "it is another");
        story().note_established(ballot(2, 2), &other, 0, &[]).unwrap();
    }

    #[test]
    fn a_takeover_that_lacks_what_was_decided_before_it_is_seen() {
        let before = Lineage::known_from(1, history_id(1));
        let after = before.then(&[(3, history_id(1).taken_over(peer(2)))]);
        let story = || {
            let mut kept = Kept::default();
            kept.note_established(ballot(1, 1), &before, 0, &[]).unwrap();
            (1..=4).for_each(|place| kept.note_decided(history_id(1), place, hash(u16::try_from(place).unwrap())));
            kept
        };
        story().note_established(ballot(2, 2), &after, 0, &[hash(1), hash(2), hash(8), hash(9)]).unwrap();
        assert!(story().note_established(ballot(2, 2), &after, 0, &[hash(1), hash(9), hash(8), hash(9)]).is_err());
    }
}
