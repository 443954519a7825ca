//! A line loses its place only where the history of that place is another: for a takeover or a meeting, and never
//! for a change of leader or of ballot alone.

use std::collections::{BTreeMap, BTreeSet};

use history::{HistoryId, Index, MessageId};
use overlay::PeerId;

use super::Verdict;

/// The histories in which each line was decided, with its places.
#[derive(Debug, Default)]
pub struct Causes {
    decided: BTreeMap<MessageId, BTreeSet<(HistoryId<PeerId>, u64)>>,
    /// Places that a log forgot in the step in which it decided them. What stands there may be unknown.
    unseen: BTreeSet<(HistoryId<PeerId>, u64)>,
    /// The history in which each owner heard of a line's place.
    told: BTreeMap<(u32, MessageId), HistoryId<PeerId>>,
}

impl Causes {
    /// Somebody has decided a line.
    pub fn note_decided(&mut self, id: MessageId, history_id: HistoryId<PeerId>, place: u64) {
        self.decided.entry(id).or_default().insert((history_id, place));
    }

    /// A log has decided a place and forgotten it at once, and nobody else has decided it.
    pub fn note_unseen(&mut self, history_id: HistoryId<PeerId>, place: u64) {
        self.unseen.insert((history_id, place));
    }

    /// An owner is told that a line has a place, where the log is of this history: none, if the log is not that long.
    pub fn note_confirmed(&mut self, run: u32, id: MessageId, history_id: Option<HistoryId<PeerId>>) {
        match history_id {
            Some(history_id) => self.told.insert((run, id), history_id),
            None => self.told.remove(&(run, id)),
        };
    }

    /// An owner is told that a line lost its place, where the log is of this history now.
    ///
    /// # Errors
    ///
    /// It is still the history in which the line has that place.
    pub fn note_unconfirmed(&mut self, run: u32, id: MessageId, was: Index, now: Option<HistoryId<PeerId>>) -> Verdict {
        let told = self.told.remove(&(run, id)).or_else(|| self.only_history(id, was));
        if told.is_some() && told == now {
            return Err(format!("{id} loses its place at {was} in {now:?}, of which the log still is"));
        }
        Ok(())
    }

    /// The history in which a line has a place, if it can have that in no other.
    fn only_history(&self, id: MessageId, was: Index) -> Option<HistoryId<PeerId>> {
        let mut there = self.decided.get(&id)?.iter().filter(|(_, place)| *place == was.number());
        let (only, _) = there.next()?;
        let may_be_there = |(history_id, place): &(_, _)| history_id != only && *place == was.number();
        (there.next().is_none() && !self.unseen.iter().any(may_be_there)).then_some(*only)
    }

    /// A process has ended.
    pub fn ended(&mut self, run: u32) {
        self.told.retain(|(of, _), _| *of != run);
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{history_id, line};
    use super::*;

    #[test]
    fn a_line_that_loses_its_place_in_a_history_that_goes_on_is_seen() {
        let was = Index::new(4).unwrap();
        let lost = |causes: &mut Causes, now: u128| causes.note_unconfirmed(1, line(0), was, Some(history_id(now)));
        let mut causes = Causes::default();
        causes.note_confirmed(1, line(0), Some(history_id(1)));
        assert!(lost(&mut causes, 1).is_err());
        causes.note_confirmed(1, line(0), Some(history_id(1)));
        causes.note_decided(line(0), history_id(2), 4);
        lost(&mut causes, 2).unwrap();
    }

    #[test]
    fn a_line_that_a_newcomer_was_told_of_and_that_stands_there_is_seen() {
        let was = Index::new(4).unwrap();
        let lost = |causes: &mut Causes, now| causes.note_unconfirmed(1, line(0), was, Some(now));
        let mut causes = Causes::default();
        causes.note_decided(line(0), history_id(1), 4);
        lost(&mut causes, history_id(2)).unwrap();
        assert!(lost(&mut causes, history_id(1)).is_err());
        causes.note_decided(line(0), history_id(2), 4);
        lost(&mut causes, history_id(1)).unwrap();
    }

    #[test]
    fn a_line_may_have_stood_where_a_log_forgot_a_place_at_once() {
        let mut causes = Causes::default();
        causes.note_decided(line(0), history_id(1), 4);
        causes.note_unseen(history_id(2), 4);
        causes.note_unconfirmed(1, line(0), Index::new(4).unwrap(), Some(history_id(1))).unwrap();
    }
}
