//! Short names for messages, which people type while a message has no index.
//!
//! A message gets its index, such as `#52`, only when a quorum confirms it. During an outage people still need to reply
//! to messages or retract them, and a full id is too long to type. So they use a hash of it, such as `%kqxvtr`.

use std::collections::BTreeSet;
use std::fmt::{self, Write as _};

use group::Group;
use history::{Index, MessageId};

/// Without digits and vowels, a handle spells neither a number nor a word. `l` would look like `1`.
const LETTERS: &[u8] = b"bcdfghjkmnpqrstvwxyz";

const BASE: u64 = LETTERS.len() as u64;

/// This gives 64 million handles, so in a full pool of 24,000 messages about one in 2,700 is ambiguous.
const LENGTH: u32 = 6;

/// Covers the messages that a newcomer has from the leader's welcome, before its log has them.
const WELCOMED: usize = 100;

/// A hash of a message's id, written like `%kqxvtr`. Every member and every version must derive the same one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MessageHandle(u64);

impl MessageHandle {
    /// The first character. It begins no index or room, and needs no quotes in a shell.
    pub const SIGN: char = '%';

    /// Returns the handle of a message.
    pub fn of(id: MessageId) -> Self {
        let (high, low) = id.session.uuid().as_u64_pair();
        Self(mix(mix(mix(high) ^ low) ^ id.number) % BASE.pow(LENGTH))
    }

    /// Reads a whole handle in upper or lower case. A part is not enough, or a slip could name another message.
    pub fn parse(text: &str) -> Option<Self> {
        let letters = text.strip_prefix(Self::SIGN).filter(|letters| letters.len() == LENGTH as usize)?;
        let mut value = 0;
        for letter in letters.bytes() {
            value = value * BASE + LETTERS.iter().position(|known| known.eq_ignore_ascii_case(&letter))? as u64;
        }
        Some(Self(value))
    }

    /// Returns the entries in a member's memory that have this handle. They need not be chat messages.
    pub fn find_in(self, group: &Group) -> BTreeSet<MessageId> {
        let confirmed = group.history().log().records().flat_map(|(_, batch)| batch.ids());
        let latest = Index::new(u64::MAX).into_iter().flat_map(|end| group.lines_before(end, WELCOMED).1.lines);
        let unconfirmed = group.history().pool().records().map(|record| record.id);
        let all = confirmed.chain(latest.map(|line| line.message.id)).chain(unconfirmed);
        all.filter(|id| Self::of(*id) == self).collect()
    }
}

impl fmt::Display for MessageHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char(Self::SIGN)?;
        for position in (0..LENGTH).rev() {
            let digit = self.0 / BASE.pow(position) % BASE;
            f.write_char(LETTERS[digit as usize].into())?;
        }
        Ok(())
    }
}

/// The finaliser of SplitMix64. A lookup hashes every id in the history, so this has to be cheap.
fn mix(value: u64) -> u64 {
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handle_never_changes_and_is_read_in_either_case() {
        let handle = MessageHandle::of("01890a5d-ac96-774b-bcce-b302099a8057:7".parse().unwrap());
        assert_eq!(handle.to_string(), "%kmpjvy");
        assert_eq!(MessageHandle::parse("%kmpjvy"), Some(handle));
        assert_eq!(MessageHandle::parse("%KMPJVY"), Some(handle));
    }

    #[test]
    fn numbers_words_rooms_and_parts_are_not_handles() {
        for text in ["", "%", "123456", "%123456", "last", "rhythm", "#kqxvtr", "%kqxvt", "%kqxvtrr", "%kqxvä"] {
            assert_eq!(MessageHandle::parse(text), None, "{text}");
        }
    }
}
