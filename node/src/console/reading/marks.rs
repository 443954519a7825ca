//! How far a person has read (pure).

use std::collections::{BTreeMap, VecDeque};

use folkmoot::{Index, MessageId};
use serde::{Deserialize, Serialize};

/// The most authors' runs in a mark: more than the latest messages at a start can have. The index covers older ones.
const MAX_SESSIONS: usize = 256;

/// The messages up to some moment, confirmed or not.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Mark {
    pub(super) index: u64,
    /// The last message of each author's run, the most recent first. These hold without a quorum, and across merges.
    latest: VecDeque<MessageId>,
}

/// What the data directory remembers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Marks {
    /// How far the terminal has come, in all rooms together.
    pub(super) shown: Mark,
    /// What was written before the person first came.
    pub(super) before_joining: Mark,
    /// How far the terminal had come when the person was last in each room.
    rooms: BTreeMap<String, Mark>,
}

impl Mark {
    pub(super) fn add(&mut self, mut id: MessageId) {
        let position = self.latest.iter().position(|known| known.session == id.session);
        if let Some(known) = position.and_then(|position| self.latest.remove(position)) {
            id.number = id.number.max(known.number);
        }
        self.latest.push_front(id);
        self.latest.truncate(MAX_SESSIONS);
    }

    pub(super) fn advance(&mut self, index: Index) {
        self.index = self.index.max(index.number());
    }

    pub(super) fn covers(&self, id: MessageId, index: Option<Index>) -> bool {
        index.is_some_and(|index| index.number() <= self.index)
            || self.latest.iter().any(|known| known.session == id.session && id.number <= known.number)
    }
}

impl Marks {
    pub(super) fn mark_read(&mut self, room: &str) {
        self.rooms.insert(room.into(), self.shown.clone());
    }

    /// Notes that the indexes after this one will belong to other messages.
    pub(super) fn rewind(&mut self, index: u64) {
        for mark in self.rooms.values_mut().chain([&mut self.shown, &mut self.before_joining]) {
            mark.index = mark.index.min(index);
        }
    }

    pub(super) fn of_room(&self, room: &str) -> &Mark {
        self.rooms.get(room).unwrap_or(&self.before_joining)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_message_stays_read_when_another_takes_its_number() {
        let [read, other]: [MessageId; 2] = [1, 2].map(|n| format!("{}:0", uuid::Uuid::from_u128(n)).parse().unwrap());
        let mut marks = Marks::default();
        marks.shown.add(read);
        marks.shown.advance(Index::FIRST);
        marks.mark_read("db");
        marks.rewind(0);
        assert!(marks.of_room("db").covers(read, None) && marks.of_room("db").covers(read, Index::new(2)));
        assert!(!marks.of_room("db").covers(other, Index::new(1)));
        assert!(!marks.of_room("web").covers(read, None));
    }
}
