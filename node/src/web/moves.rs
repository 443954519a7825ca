//! The keys with which pages encrypt the private text that they bring to this member (pure).
//!
//! That text travels in a URL, which the browser's history keeps. The URL names its key by a ticket, and the page deletes
//! the key on arrival. This member never sees the text.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The most keys that wait for their pages. The oldest gives way, so that a move is never refused.
const MAX_KEYS: usize = 16_384;

/// How long a key waits for its page. A device may fall asleep in the middle of a move.
const KEY_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The words of a `ChaCha20` key.
pub(super) type Key = [u32; 8];

struct Issued {
    ticket: u128,
    key: Key,
    at: Instant,
}

/// The keys of the moves under way, the oldest first.
#[derive(Default)]
pub(super) struct MoveKeys(VecDeque<Issued>);

impl MoveKeys {
    pub(super) fn insert(&mut self, ticket: u128, key: Key, now: Instant) {
        if self.0.len() == MAX_KEYS {
            self.0.pop_front();
        }
        self.0.push_back(Issued { ticket, key, at: now });
    }

    /// Returns a key and keeps it, since the answer may be lost.
    pub(super) fn get(&self, ticket: u128, now: Instant) -> Option<Key> {
        let issued = self.0.iter().find(|issued| issued.ticket == ticket)?;
        (now.duration_since(issued.at) < KEY_LIFETIME).then_some(issued.key)
    }

    pub(super) fn remove(&mut self, ticket: u128) {
        self.0.retain(|issued| issued.ticket != ticket);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_lasts_until_it_is_removed_or_expires() {
        let (mut keys, now) = (MoveKeys::default(), Instant::now());
        keys.insert(1, [1; 8], now);
        keys.insert(2, [2; 8], now);
        keys.remove(1);
        assert_eq!(keys.get(1, now), None);
        assert_eq!(keys.get(2, now), Some([2; 8]));
        assert_eq!(keys.get(2, now + KEY_LIFETIME), None);
    }

    #[test]
    fn the_oldest_key_gives_way() {
        let (mut keys, now) = (MoveKeys::default(), Instant::now());
        for ticket in 0..=MAX_KEYS as u128 {
            keys.insert(ticket, [7; 8], now);
        }
        assert_eq!((keys.get(0, now), keys.get(1, now)), (None, Some([7; 8])));
    }
}
