//! A line loses its place only where the log changes: it is never told unconfirmed and then confirmed where it
//! was, behind all that was before it.
//!
//! A log that begins anew is left out: it has no longer in memory what it has in common with the other.

use std::collections::BTreeMap;
use std::time::Instant;

use history::{HistoryId, Index, MessageId, RunningHash};
use overlay::PeerId;

use super::Verdict;

/// A place in a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place {
    /// Its number.
    pub index: Index,
    /// The running hash there.
    pub hash: RunningHash,
    /// The history that it is of.
    pub history_id: Option<HistoryId<PeerId>>,
}

/// The reports to each owner.
#[derive(Debug, Default)]
pub struct InPlace {
    confirmed: BTreeMap<(u32, MessageId), Place>,
    taken_back: BTreeMap<(u32, MessageId), Place>,
    /// The time at which the log of each process began anew.
    installed_snapshot: BTreeMap<u32, Instant>,
}

impl InPlace {
    /// A line has its place; `None` if that is no longer in memory.
    ///
    /// # Errors
    ///
    /// It lost that very place before.
    pub fn note_confirmed(&mut self, run: u32, id: MessageId, place: Option<Place>) -> Verdict {
        let lost = self.taken_back.remove(&(run, id));
        self.confirmed.remove(&(run, id));
        let Some(place) = place else { return Ok(()) };
        if lost.is_some_and(|lost| (lost.index, lost.hash) == (place.index, place.hash)) {
            return Err(format!("{id} is confirmed at {}, where it stood before it was told unconfirmed", place.index));
        }
        self.confirmed.insert((run, id), place);
        Ok(())
    }

    /// A line lost its place.
    pub fn note_unconfirmed(&mut self, run: u32, id: MessageId, now: Instant) {
        let lost = self.confirmed.remove(&(run, id));
        if let Some(lost) = lost.filter(|_| !self.begins_anew(run, now)) {
            self.taken_back.insert((run, id), lost);
        }
    }

    /// The log of a process after a step, as its history and the running hash at each place: a line that lost
    /// its place to another history may get it back when that history is given up.
    pub fn look(
        &mut self,
        run: u32,
        history_id: Option<HistoryId<PeerId>>,
        hash_at: impl Fn(Index) -> Option<RunningHash>,
    ) {
        let gave_way = |lost: &Place| match hash_at(lost.index) {
            Some(hash) => hash != lost.hash,
            None => history_id.is_some() && history_id != lost.history_id,
        };
        self.taken_back.retain(|(of, _), lost| *of != run || !gave_way(lost));
    }

    /// Returns true if the log of a process begins anew at this moment, and takes back what it may have again.
    pub fn begins_anew(&self, run: u32, now: Instant) -> bool {
        self.installed_snapshot.get(&run) == Some(&now)
    }

    /// The log of a process went on from a snapshot, or began anew.
    pub fn installed_snapshot(&mut self, run: u32, now: Instant) {
        self.installed_snapshot.insert(run, now);
        self.taken_back.retain(|(of, _), _| *of != run);
    }

    /// A process has ended.
    pub fn ended(&mut self, run: u32) {
        self.installed_snapshot.remove(&run);
        self.confirmed.retain(|(of, _), _| *of != run);
        self.taken_back.retain(|(of, _), _| *of != run);
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{hash, history_id, line, start};
    use super::*;

    fn place(index: u64, at: u16) -> Place {
        Place { index: Index::new(index).unwrap(), hash: hash(at), history_id: Some(history_id(1)) }
    }

    /// A line was confirmed at the fourth place, and told unconfirmed.
    fn taken_back() -> InPlace {
        let mut story = InPlace::default();
        story.note_confirmed(1, line(0), Some(place(4, 1))).unwrap();
        story.note_unconfirmed(1, line(0), start());
        story
    }

    #[test]
    fn a_line_that_is_taken_back_and_stands_there_again_is_seen() {
        assert!(taken_back().note_confirmed(1, line(0), Some(place(4, 1))).is_err());
        taken_back().note_confirmed(1, line(0), Some(place(4, 2))).unwrap();
        taken_back().note_confirmed(1, line(0), Some(place(5, 1))).unwrap();
        taken_back().note_confirmed(2, line(0), Some(place(4, 1))).unwrap();
    }

    #[test]
    fn a_line_may_have_its_place_again_after_another_history_stood_there() {
        let again = |of: u128, between: Option<RunningHash>| {
            let mut story = taken_back();
            story.look(1, Some(history_id(of)), |_| between);
            story.note_confirmed(1, line(0), Some(place(4, 1)))
        };
        again(2, Some(hash(2))).unwrap();
        again(2, None).unwrap();
        assert!(again(1, None).is_err(), "the log was cut, and went on as before");
    }

    #[test]
    fn a_log_that_begins_anew_may_have_the_same_again() {
        let now = start();
        let mut story = InPlace::default();
        story.note_confirmed(1, line(0), Some(place(4, 1))).unwrap();
        story.installed_snapshot(1, now);
        story.note_unconfirmed(1, line(0), now);
        story.note_confirmed(1, line(0), Some(place(4, 1))).unwrap();
    }
}
