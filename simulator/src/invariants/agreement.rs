//! Any two members agree on every place that both have decided, in the same history.

use std::collections::BTreeMap;

use history::{HistoryId, RunningHash};
use overlay::PeerId;

use super::Verdict;

/// The entry at a place and all before it, as the running hash, which stands for both.
#[derive(Debug, Default)]
pub struct Agreement(BTreeMap<(HistoryId<PeerId>, u64), RunningHash>);

impl Agreement {
    /// A member has decided a place.
    ///
    /// # Errors
    ///
    /// Another has decided something else there.
    pub fn note(&mut self, history_id: HistoryId<PeerId>, place: u64, hash: RunningHash) -> Verdict {
        if *self.0.entry((history_id, place)).or_insert(hash) != hash {
            return Err(format!("place {place} of {history_id:?} or one before it is decided differently elsewhere"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{hash, history_id};
    use super::*;

    #[test]
    fn two_entries_at_one_place_are_seen() {
        let mut agreement = Agreement::default();
        agreement.note(history_id(1), 4, hash(1)).unwrap();
        agreement.note(history_id(1), 4, hash(1)).unwrap();
        agreement.note(history_id(2), 4, hash(2)).unwrap();
        assert!(agreement.note(history_id(1), 4, hash(2)).is_err());
    }
}
