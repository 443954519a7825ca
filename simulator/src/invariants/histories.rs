//! There are no more histories than foundations and takeovers: each is begun by its founder, by a person's word, or
//! after a [roll call](super::healing), and by nothing else. That one of them is left in the end is for
//! [`convergence`](super::convergence) to see.

use std::collections::{BTreeMap, BTreeSet};

use history::HistoryId;
use overlay::PeerId;

/// All histories, and the takeovers that may have begun them.
#[derive(Debug, Default)]
pub struct Histories {
    known: BTreeSet<HistoryId<PeerId>>,
    /// The number of takeovers that each peer has begun.
    takeovers: BTreeMap<PeerId, usize>,
}

impl Histories {
    /// A peer begins a takeover, at a person's word or after a roll call.
    pub fn note_takeover(&mut self, by: PeerId) {
        *self.takeovers.entry(by).or_default() += 1;
    }

    /// Fixed voters have founded a history together, so any of them may be the first to be of it.
    /// [`services`](super::services) counts these.
    pub fn note_initial_config(&mut self, history_id: HistoryId<PeerId>) {
        self.known.insert(history_id);
    }

    /// A peer's log is of a history. Returns whether that is a takeover nobody was of before.
    ///
    /// # Errors
    ///
    /// Nobody began it.
    pub fn note(&mut self, id: PeerId, history_id: HistoryId<PeerId>) -> Result<bool, String> {
        if !self.known.insert(history_id) {
            return Ok(false);
        }
        let by = history_id.by.0;
        let is_takeover = history_id.number > 0;
        // What a taker began and another decided, that other may be the first to be of.
        let is_begun = is_takeover || by == id;
        let of_the_same = |known: &&HistoryId<PeerId>| known.number > 0 && known.by.0 == by;
        let takeovers = self.known.iter().filter(of_the_same).count();
        if !is_begun || takeovers > self.takeovers.get(&by).copied().unwrap_or(0) {
            return Err(format!("it is of {history_id:?}, which nobody has begun"));
        }
        Ok(is_takeover)
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{history_id, peer};
    use super::*;

    #[test]
    fn a_history_that_neither_a_foundation_nor_a_takeover_began_is_seen() {
        let mut histories = Histories::default();
        assert_eq!(histories.note(peer(1), history_id(1)), Ok(false));
        assert_eq!(histories.note(peer(2), history_id(1)), Ok(false));
        assert!(histories.note(peer(2), history_id(3)).is_err(), "its founder was not of it");
        let taken_over = history_id(1).taken_over(peer(2));
        assert!(histories.note(peer(2), taken_over).is_err(), "nobody said so");
    }

    #[test]
    fn more_takeovers_than_a_person_asked_for_are_seen() {
        let (mut histories, first) = (Histories::default(), history_id(1).taken_over(peer(2)));
        histories.note_takeover(peer(2));
        assert_eq!(histories.note(peer(2), first), Ok(true));
        assert!(histories.note(peer(2), first.taken_over(peer(2))).is_err());
    }
}
