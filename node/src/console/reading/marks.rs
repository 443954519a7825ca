//! Records how far a person has read, in the whole chat and in each room (pure).
//!
//! An index into the history would not be enough. Messages have no index until they are confirmed, and they get other
//! indexes when two histories merge. But each has a lasting id, which consists of a *session*, one run of its author's
//! member, and a number that counts up within it. So a [`Mark`] has both an index and the last number of each session.
//!
//! For example, the mark "index 40, Ana's 7, Ben's 2" covers the confirmed messages up to 40. It also covers Ana's message
//! 6, whether that is unconfirmed or has moved to index 55.
//!
//! Marks are stored as JSON in the data directory, so the names of their fields must stay.

use std::collections::{BTreeMap, VecDeque};

use folkmoot::{Index, MessageId};
use serde::{Deserialize, Serialize};

/// The most sessions in a mark: more than the latest messages at a start can have. The index covers older ones.
const MAX_SESSIONS: usize = 256;

/// The messages up to some moment, confirmed or not.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Mark {
    /// The last confirmed index that is covered, or 0.
    pub(super) index: u64,
    /// The last covered message of each session, beginning with the session that was heard from last.
    latest: VecDeque<MessageId>,
}

/// All marks of one person, as the data directory stores them.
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
    /// Covers a message, and all earlier ones of its session.
    pub(super) fn add(&mut self, mut id: MessageId) {
        if let Some(position) = self.latest.iter().position(|known| known.session == id.session) {
            // A mark never moves back, even if an older message is shown after a newer one.
            id.number = id.number.max(self.latest[position].number);
            self.latest.remove(position);
        }
        self.latest.push_front(id);
        self.latest.truncate(MAX_SESSIONS);
    }

    /// Covers the confirmed messages up to an index.
    pub(super) fn advance(&mut self, index: Index) {
        self.index = self.index.max(index.number());
    }

    /// Returns true if a message is at or before this mark. `index` is `None` if it is unconfirmed, or not known.
    pub(super) fn covers(&self, id: MessageId, index: Option<Index>) -> bool {
        if let Some(index) = index
            && index.number() <= self.index
        {
            return true;
        }
        self.latest.iter().any(|known| known.session == id.session && id.number <= known.number)
    }
}

impl Marks {
    /// Notes that the person has read a room as far as the terminal has come.
    pub(super) fn mark_read(&mut self, room: &str) {
        self.rooms.insert(room.into(), self.shown.clone());
    }

    /// Notes that the indexes after this one will belong to other messages.
    pub(super) fn rewind(&mut self, index: u64) {
        for mark in self.rooms.values_mut().chain([&mut self.shown, &mut self.before_joining]) {
            mark.index = mark.index.min(index);
        }
    }

    /// Returns how far a room is read. In one that the person has never entered, all since they joined is unread.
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
