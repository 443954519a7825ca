//! The record of leaders (pure). It follows from the entries of the log alone, so all members have the same one.
//!
//! Each member sees a change of leader from its own side: one lost a link, another heard a goodbye. The new leader
//! therefore notes its own view in the log, and everybody takes that over.

use std::collections::VecDeque;

use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::event::Leader;
use crate::name::Name;
use crate::timestamp::Timestamp;

/// The [tag](history::Entry::Note) of the notes about leaders.
pub(crate) const NOTE: u16 = 2;

/// The most leaders in the record.
const MAX_LEADERS: usize = 20;

/// A leader, as the record has it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Led {
    epoch: u64,
    id: PeerId,
    name: Name,
    since: Timestamp,
    reason: String,
}

/// A new leader's note about itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Note {
    /// The leader before it, for a record without an entry: a founder writes none, since its records begin the log.
    pub(crate) former: Option<Led>,
    pub(crate) leader: Led,
}

/// The last leaders, the present one at the end.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Leaders(VecDeque<Led>);

impl Leaders {
    /// Applies a note. A repeated one changes nothing.
    pub(crate) fn apply(&mut self, note: Note) {
        let Note { former, leader } = note;
        if self.0.is_empty() {
            self.0.extend(former);
        }
        if self.0.back().is_none_or(|last| (last.epoch, last.id) != (leader.epoch, leader.id)) {
            self.0.push_back(leader);
        }
        if self.0.len() > MAX_LEADERS {
            self.0.pop_front();
        }
    }

    /// Returns true if the record has no leader.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the recorded reason why a leader leads in its present epoch.
    pub(crate) fn reason(&self, leader: &Leader) -> Option<&str> {
        let led = self.0.iter().rev().find(|led| led.is(leader));
        led.map(|led| &*led.reason)
    }

    /// Returns all leaders up to the present one, which may not be in the record yet.
    pub(crate) fn view(&self, me: PeerId, present: Option<&Leader>) -> Vec<Leader> {
        let recorded = self.0.iter().map(|Led { epoch, id, name, since, reason }| Leader {
            id: *id,
            name: name.clone(),
            epoch: *epoch,
            me: *id == me,
            reason: reason.clone(),
            since: *since,
        });
        let missing = present.filter(|present| !self.0.iter().any(|led| led.is(present)));
        let missing = missing.map(|present| if self.0.is_empty() { first(present) } else { present.clone() });
        recorded.chain(missing).collect()
    }
}

/// Returns the first leader of a record, with a reason from nobody's point of view.
pub(crate) fn first(leader: &Leader) -> Leader {
    let reason = if leader.epoch == 1 { "it founded the group" } else { "it led before the record began" };
    Leader { reason: reason.into(), ..leader.clone() }
}

impl Led {
    fn is(&self, leader: &Leader) -> bool {
        (self.epoch, self.id) == (leader.epoch, leader.id)
    }
}

impl From<&Leader> for Led {
    fn from(Leader { id, name, epoch, reason, since, .. }: &Leader) -> Self {
        Self { epoch: *epoch, id: *id, name: name.clone(), since: *since, reason: reason.clone() }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const ME: PeerId = PeerId::new(Uuid::nil());

    fn leader(epoch: u64) -> Leader {
        let id = PeerId::new(Uuid::from_u128(u128::from(epoch)));
        let since = Timestamp::from_millis(epoch);
        Leader { id, name: "bob".parse().unwrap(), epoch, me: false, reason: format!("because {epoch}"), since }
    }

    fn note(former: Option<u64>, epoch: u64) -> Note {
        Note { former: former.map(|epoch| (&leader(epoch)).into()), leader: (&leader(epoch)).into() }
    }

    #[test]
    fn the_first_note_brings_the_founder_along_and_a_repeated_note_changes_nothing() {
        let mut leaders = Leaders::default();
        assert_eq!(leaders.view(ME, Some(&leader(1))), [first(&leader(1))]);
        for note in [note(Some(1), 2), note(Some(1), 2), note(Some(2), 3)] {
            leaders.apply(note);
        }
        assert_eq!(leaders.view(ME, Some(&leader(3))), [1, 2, 3].map(leader));
        assert_eq!(leaders.view(ME, Some(&leader(4))), [1, 2, 3, 4].map(leader));
        assert_eq!(leaders.reason(&leader(2)), Some("because 2"));
    }

    #[test]
    fn the_record_forgets_the_oldest_leaders() {
        let mut leaders = Leaders::default();
        (1..=30).for_each(|epoch| leaders.apply(note(None, epoch)));
        assert_eq!(leaders.view(ME, None), (11..=30).map(leader).collect::<Vec<_>>());
    }
}
