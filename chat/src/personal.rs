//! What a guest's devices share: their private messages, and how far they have read.
//!
//! Two copies of any of this can be merged in any order, so members exchange it without a leader or a quorum.
//!
//! If none of a guest's devices reports what is read, a delivered message does not count as unread, or their record
//! would fill up for good.

use std::collections::BTreeMap;
use std::fmt;

use group::{Name, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::Person;

/// The most calls that are remembered as read, and the most conversations with a mute. The oldest give way.
const MAX_READ: usize = 256;
const MAX_MUTES: usize = 256;

/// The most rooms with a position. Those that were read longest ago give way.
const MAX_ROOMS: usize = 256;

/// A private message that a guest has sent or received.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The message.
    pub id: MessageId,
    pub(crate) from: Name,
    pub(crate) from_id: PeerId,
    to: Name,
    /// Its recipient.
    pub to_id: PeerId,
    pub(crate) text: String,
    pub(crate) sent_at: Timestamp,
    /// When the first member took it.
    pub(crate) kept_at: Timestamp,
    /// True if the guest has sent it.
    pub is_own: bool,
    /// How far it has come.
    pub state: EntryState,
}

/// How far a private message has come. The greater state wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EntryState {
    /// No device of its recipient is known to have it.
    Waiting,
    /// Its only attempt got no receipt.
    Unknown,
    /// Its recipient did not return in time.
    Expired,
    /// A device of its recipient has it.
    Delivered,
    /// Its recipient has read it. The sender is never told.
    Read,
}

/// How far a guest has read, and what they have muted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Marks {
    /// The history is read up to this index.
    pub index: u64,
    /// When it was. A merge of histories can give a later message an index that was read.
    pub time: Timestamp,
    /// The latest calls and private messages that were read, and when.
    pub read: BTreeMap<MessageId, Timestamp>,
    /// When each conversation was last muted (true) or unmuted.
    pub mutes: BTreeMap<String, (Timestamp, bool)>,
    /// True once the guest has had a device that reports what is read. Others' messages would stay unread for good.
    pub(crate) reports_reading: bool,
    /// The index up to which each room is read, and when it was.
    pub rooms: BTreeMap<String, (u64, Timestamp)>,
}

/// What a device reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Report {
    /// It has this private message, and those that this member gave it before.
    Received(MessageId),
    /// Its person has read these calls and private messages.
    Read(Vec<MessageId>),
    /// They had read the history up to this index at this time.
    Position(u64, Timestamp),
    /// They have muted (true) or unmuted a conversation.
    Mute(String, bool),
    /// They had read one room up to this index at this time.
    RoomPosition(String, u64, Timestamp),
}

/// The two kinds of device.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Device {
    /// It takes its guest to the member at which it connects.
    Sole,
    /// It leaves its guest at a home that serves another device.
    Sharing,
}

/// What has changed in a guest's record after some version.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// The version to ask from next. It holds only for this run of this member.
    pub version: u64,
    /// The new messages, in the order of their arrival here.
    pub added: Vec<Entry>,
    /// The earlier ones whose state has changed.
    pub updated: Vec<Entry>,
    /// The marks, if they have changed.
    pub marks: Option<Marks>,
}

impl Entry {
    pub(crate) fn new(private: Private, to_id: PeerId, is_own: bool, kept_at: Timestamp) -> Self {
        let Private { id, from, from_id, to, text, sent_at } = private;
        Self { id, from, from_id, to, to_id, text, sent_at, kept_at, is_own, state: EntryState::Waiting }
    }

    /// Returns the message.
    pub fn private(&self) -> Private {
        let Self { id, from, from_id, to, text, sent_at, .. } = self.clone();
        Private { id, from, from_id, to, text, sent_at }
    }

    /// A sender that has restarted repeats a waiting message under an id of its new session.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let is_repeat = self.id.session != other.id.session
            && self.sent_at == other.sent_at
            // A renewal changes the id of the author, and members hear of that at different times.
            && (self.author() == other.author() || self.from == other.from)
            && (self.text == other.text || self.is_tombstone() || other.is_tombstone());
        self.is_own == other.is_own && (self.id == other.id || is_repeat)
    }

    /// Makes this the tombstone of a message that nobody needs any longer.
    pub(crate) fn consume(&mut self) {
        self.state = EntryState::Read;
        self.text = String::new();
    }

    /// Returns true once the text is deleted. The rest stays for a while, so that no older copy brings the message
    /// back.
    pub(crate) fn is_tombstone(&self) -> bool {
        self.text.is_empty()
    }

    pub(crate) fn author(&self) -> Person {
        Person::of(self.from_id)
    }

    /// Returns about the bytes that it takes in memory or in an envelope.
    pub(crate) fn size(&self) -> usize {
        size_of::<Self>() + self.text.len()
    }
}

/// No log shows private text.
impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Entry({} from {} to {}, {:?})", self.id, self.from, self.to, self.state)
    }
}

impl Marks {
    /// Returns when a message was read. If its mark has given way, that was before all the marks that remain.
    pub(crate) fn read_time(&self, id: MessageId) -> Option<Timestamp> {
        let oldest = || if self.read.len() >= MAX_READ { self.read.values().min() } else { None };
        self.read.get(&id).or_else(oldest).copied()
    }

    /// Returns true if that has changed anything.
    pub(crate) fn merge(&mut self, other: Self) -> bool {
        let before = self.clone();
        self.index = self.index.max(other.index);
        self.time = self.time.max(other.time);
        self.reports_reading |= other.reports_reading;
        merge_latest(&mut self.read, other.read, MAX_READ);
        merge_latest(&mut self.mutes, other.mutes, MAX_MUTES);
        merge_latest(&mut self.rooms, other.rooms, MAX_ROOMS);
        *self != before
    }
}

/// Keeps the greater value for each key, and the keys with the `most` greatest values.
fn merge_latest<K: Ord + Clone, V: Ord + Copy>(ours: &mut BTreeMap<K, V>, theirs: BTreeMap<K, V>, most: usize) {
    for (key, value) in theirs {
        ours.entry(key).and_modify(|known| *known = value.max(*known)).or_insert(value);
        if ours.len() > most
            && let Some((oldest, _)) = ours.iter().min_by_key(|(_, value)| **value)
        {
            ours.remove(&oldest.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_states_of_an_entry_keep_their_bytes() {
        for (state, bytes) in [
            (EntryState::Waiting, [0, 0, 0, 0_u8]),
            (EntryState::Unknown, [0, 0, 0, 1]),
            (EntryState::Expired, [0, 0, 0, 2]),
            (EntryState::Delivered, [0, 0, 0, 3]),
            (EntryState::Read, [0, 0, 0, 4]),
        ] {
            assert_eq!(overlay::encode(&state).unwrap(), bytes);
            assert_eq!(overlay::decode::<EntryState>(&bytes).unwrap(), state);
        }
    }
}
