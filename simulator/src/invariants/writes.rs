//! Confined writes: with fixed voters, only chat crosses between histories.
//!
//! A *write* is any line other than chat. It belongs to the history in which it was made, and no other may confirm it.
//! The exception is a takeover, which inherits what its leader has put into its log by the time the fork is decided.

use std::collections::{BTreeMap, BTreeSet};

use group::Group;
use history::{DedupTable, Entry, HistoryId, Index, Log, MessageId, Pool};
use overlay::PeerId;

use super::Verdict;

/// Where each write was made, and where it was confirmed.
#[derive(Debug, Default)]
pub struct Writes {
    /// The history of each write's author at the time, or several if it was just changing over.
    origins: BTreeMap<MessageId, BTreeSet<HistoryId<PeerId>>>,
    /// The history that confirmed each write, other than by inheritance.
    confirmed: BTreeMap<MessageId, HistoryId<PeerId>>,
    inheritances: BTreeMap<HistoryId<PeerId>, Inheritance>,
    cursors: BTreeMap<u32, Cursor>,
}

/// The lines in the log of the first process that was seen in a history.
#[derive(Debug)]
struct Inheritance {
    decided: DedupTable,
    undecided: BTreeSet<MessageId>,
}

/// How far a process has been examined.
#[derive(Clone, Copy, Debug, Default)]
struct Cursor {
    history: Option<HistoryId<PeerId>>,
    decided: u64,
    /// The number of its next own line.
    said: u64,
    /// True for a blank member until it reaches its leader's history. It only passes through the earlier ones.
    is_arriving: bool,
}

impl Writes {
    /// Examines the writes that a process has made or confirmed in a step.
    ///
    /// # Errors
    ///
    /// It has confirmed a write of another history.
    pub fn look(&mut self, run: u32, group: &Group) -> Verdict {
        let log = group.history().log();
        let Some(history) = log.history_id().filter(|_| log.fixed_voters().is_some()) else {
            self.cursors.entry(run).or_insert(Cursor { is_arriving: true, ..Cursor::default() });
            return Ok(());
        };
        self.inheritances.entry(history).or_insert_with(|| Inheritance::of(log));
        let before = self.cursors.get(&run).copied().unwrap_or_default();
        let said = self.note_made(before, log, group.history().pool());
        let is_arriving =
            before.is_arriving && group.leader().is_none_or(|leader| !leader.me && log.may_be_elsewhere(leader.id));
        self.cursors.insert(run, Cursor { history: Some(history), decided: log.decided(), said, is_arriving });
        let examined = if before.history == Some(history) { before.decided } else { 0 };
        for index in (log.first_in_memory().max(examined + 1)..=log.decided()).filter_map(Index::new) {
            if let Some(Entry::Record(record)) = log.get(index).as_deref()
                && !group::layer::is_chat(&record.body)
                && let Some(history) = log.lineage().at(index.number())
            {
                self.note_confirmed(record.id, history)?;
            }
        }
        Ok(())
    }

    /// Records the origin of a process's new lines, and returns the number of its next one.
    fn note_made(&mut self, before: Cursor, log: &Log<PeerId>, pool: &Pool<PeerId>) -> u64 {
        let session = pool.session();
        let mut id = MessageId { session, number: before.said.max(log.applied().next(session)) };
        while pool.record(id).is_some() {
            let histories = [before.history, log.history_id(), log.accepted_history()];
            if !before.is_arriving {
                self.origins.insert(id, histories.into_iter().flatten().collect());
            }
            id.number += 1;
        }
        id.number
    }

    fn note_confirmed(&mut self, id: MessageId, history: HistoryId<PeerId>) -> Verdict {
        if self.inheritances.get(&history).is_some_and(|inheritance| inheritance.has(id)) {
            return Ok(());
        }
        let first = *self.confirmed.entry(id).or_insert(history);
        if first != history {
            return Err(format!("confined writes: {id} was confirmed in {first:?}, and again in {history:?}"));
        }
        match self.origins.get(&id).filter(|origins| !origins.contains(&history)) {
            Some(origins) => {
                Err(format!("confined writes: {id} was pending in {origins:?}, and {history:?} confirms it"))
            }
            None => Ok(()),
        }
    }
}

impl Inheritance {
    fn of(log: &Log<PeerId>) -> Self {
        let undecided = log.undecided_records().flat_map(|batch| batch.records()).map(|record| record.id).collect();
        Self { decided: log.applied().clone(), undecided }
    }

    fn has(&self, id: MessageId) -> bool {
        id.number < self.decided.next(id.session) || self.undecided.contains(&id)
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{history_id, line};
    use super::*;

    #[test]
    fn a_confirmed_or_pending_write_that_another_history_confirms_is_noticed() {
        let mut writes = Writes::default();
        writes.note_confirmed(line(0), history_id(1)).unwrap();
        writes.origins.insert(line(1), [history_id(1)].into());
        assert!(writes.note_confirmed(line(0), history_id(2)).is_err());
        assert!(writes.note_confirmed(line(1), history_id(2)).is_err());
    }
}
