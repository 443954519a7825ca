//! The messages that have mentioned one reader, so that correcting a typo does not repeat an order to a bot.
//!
//! An edit is sent as a new message. If Ana writes `@bot deploy teh fix` and corrects it, the bot gets two messages
//! that mention it. `Mentioned` recognises the second as a version of the first.

use std::collections::VecDeque;

use group::Message;

use crate::annotation::{Annotation, Keyed};
use crate::id::Person;
use crate::messages::edits;

/// The most mentions on record. An edit of an older one counts as a new mention.
const MAX_MENTIONS: usize = 10_000;

/// How many of an author's latest mentions are compared with a message by its key. Each takes 50 hashes of its text.
const MAX_COMPARED: usize = 8;

/// The mentions that one reader has received, the oldest first.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Mentioned(VecDeque<(Person, Keyed)>);

impl Mentioned {
    /// Records a message that mentions the reader. Returns false if an earlier version of it did so too.
    pub fn insert(&mut self, message: &Message, annotation: &Annotation) -> bool {
        let is_new = !self.has_earlier_version(message, annotation);
        if self.0.len() == MAX_MENTIONS {
            self.0.pop_front();
        }
        self.0.push_back((Person::of(message.from_id), (message.id, annotation.key)));
        is_new
    }

    fn has_earlier_version(&self, message: &Message, annotation: &Annotation) -> bool {
        // Every correction has a key.
        let Some((author, key)) = annotation.key.filter(|(author, _)| *author != Person::HOOK) else { return false };
        let earlier = self.0.iter().rev().filter(|(person, _)| *person == author).map(|(_, keyed)| *keyed);
        if annotation.replaces.is_empty() {
            // After a reconnection, a correction can arrive before the fact that links it to its original.
            earlier.take(MAX_COMPARED).any(|original| edits::corrects(key, &message.text, original))
        } else {
            self.0.iter().any(|(_, (id, _))| annotation.replaces.contains(id))
        }
    }
}

#[cfg(test)]
mod tests {
    use group::Timestamp;
    use history::{MessageId, Session};
    use overlay::PeerId;

    use super::*;
    use crate::id::MessageKey;
    use crate::messages::edits::Edits;

    #[test]
    fn a_correction_that_precedes_its_fact_is_no_new_mention() {
        let mut mentioned = Mentioned::default();
        let original = message(1, "@bot restrat");
        assert!(mentioned.insert(&original, &Annotation::default()));

        let author = Person::of(original.from_id);
        let keyed = |key| Annotation { key: Some(key), ..Annotation::default() };
        let version = Edits::default().next((original.id, None), author, "@bot restart").unwrap();
        assert!(!mentioned.insert(&message(2, "@bot restart"), &keyed(version.key)));
        assert!(mentioned.insert(&message(3, "@bot restart"), &keyed((author, MessageKey(Default::default())))));
    }

    fn message(number: u64, text: &str) -> Message {
        Message {
            id: MessageId { session: Session::new(Default::default()), number },
            from: "ana".parse().unwrap(),
            from_id: PeerId::new("01890a5d-ac96-774b-bcce-b302099a8057".parse().unwrap()),
            text: text.into(),
            sent_at: Timestamp::from_millis(0),
            earlier: false,
        }
    }
}
