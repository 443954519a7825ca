//! The keys with which pages encrypt the private text that they bring to this member (pure).
//!
//! That text travels in a URL, which the browser's history keeps. The URL names its key by a ticket. The key is derived
//! from the ticket and the group's secret, so the page also gets it after a restart, or from another member behind the
//! same address. No member sees the text.

use std::collections::VecDeque;
use std::time::Duration;

use folkmoot::{Person, Timestamp};
use secure::Secrets;

/// The most used tickets that are remembered. The oldest is forgotten.
const MAX_USED: usize = 16_384;

/// How long a ticket works. A device may fall asleep in the middle of a move, and stay closed for a holiday.
const TICKET_LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The words of a `ChaCha20` key.
type Key = [u32; 8];

/// Returns a new ticket, which names its secret, its time and its person. A page of 0.1.6 does not say who that is.
pub(super) fn ticket(secrets: &Secrets, nonce: u128, person: Option<Person>, now: Timestamp) -> String {
    let person = person.map(|person| format!(".{person}")).unwrap_or_default();
    format!("{}.{}.{nonce:x}{person}", secrets.first().id(), now.as_millis())
}

/// Returns false if a ticket names somebody else. Changing that name would change the key too.
pub(super) fn is_for(ticket: &str, person: Person) -> bool {
    ticket.split('.').nth(3).is_none_or(|named| named == person.to_string())
}

/// Hands out keys, except those of the pages that have already arrived here.
#[derive(Default)]
pub(super) struct MoveKeys {
    used: VecDeque<Key>,
}

impl MoveKeys {
    pub(super) fn get(&self, ticket: &str, secrets: &Secrets, now: Timestamp) -> Option<Key> {
        let mut parts = ticket.split('.');
        let id = parts.next()?;
        let secret = secrets.iter().find(|secret| secret.id().to_string() == id)?;
        let issued_at = Timestamp::from_millis(parts.next()?.parse().ok()?);
        let bytes = secret.page_key(ticket);
        let key = std::array::from_fn(|word| u32::from_le_bytes(bytes.as_chunks().0[word]));
        (now.saturating_since(issued_at) < TICKET_LIFETIME && !self.used.contains(&key)).then_some(key)
    }

    pub(super) fn retire(&mut self, key: Key) {
        if self.used.len() == MAX_USED {
            self.used.pop_front();
        }
        self.used.push_back(key);
    }
}

#[cfg(test)]
mod tests {
    use secure::Secret;

    use super::*;

    #[test]
    fn any_member_has_the_key_also_during_a_rotation() {
        let now = Timestamp::from_millis(1);
        let mut secrets = Secrets::new(Secret::random());
        let ticket = ticket(&secrets, 7, None, now);
        let key = MoveKeys::default().get(&ticket, &secrets, now).unwrap();
        secrets.add(Secret::random()).unwrap();
        secrets.promote();
        assert_eq!(MoveKeys::default().get(&ticket, &secrets, now), Some(key));
        assert_eq!(MoveKeys::default().get(&ticket, &Secrets::new(Secret::random()), now), None);
    }

    #[test]
    fn a_ticket_works_until_it_is_used_or_expires() {
        let now = Timestamp::from_millis(0);
        let later = Timestamp::from_millis(TICKET_LIFETIME.as_secs() * 1000);
        let secrets = Secrets::new(Secret::random());
        let mut keys = MoveKeys::default();
        let issued = ticket(&secrets, 7, None, now);
        let key = keys.get(&issued, &secrets, now).unwrap();
        assert_eq!(keys.get(&issued, &secrets, later), None);
        assert_ne!(keys.get(&ticket(&secrets, 7, None, later), &secrets, later), Some(key));
        keys.retire(key);
        assert_eq!(keys.get(&issued, &secrets, now), None);
    }
}
