//! A line is shown as it was said, in the name of its author. A private line is shown to its receiver alone.
//!
//! A gateway's user says nothing itself: its host says it, in its name.

use std::collections::BTreeMap;

use group::{Message, Name, Private};
use history::MessageId;
use overlay::PeerId;

use super::Verdict;

/// Something that was said.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Said {
    /// The peer that said it.
    pub author: PeerId,
    /// The name of that peer at the time.
    pub name: Name,
    /// The words that it said.
    pub text: String,
    /// The only recipient, if it is a private message.
    pub to: Option<PeerId>,
    /// True if a gateway's user said it.
    pub by_user: bool,
    /// True if it was said to a gateway's user alone.
    pub to_user: bool,
}

/// All that was said.
#[derive(Debug, Default)]
pub struct Authors(BTreeMap<MessageId, Said>);

impl Authors {
    /// Somebody says something.
    pub fn note_said(&mut self, id: MessageId, said: Said) {
        self.0.insert(id, said);
    }

    /// Returns true if a message is a new one of `--announce`, which members send without being asked.
    pub fn note_if_announced(&mut self, message: &Message, annotation: &chat::Annotation) -> bool {
        let is_announced = annotation.key.is_some_and(|(by, _)| [b"\xffruns\xff", b"\xffwork\xff"].contains(&&by.0));
        let is_new = is_announced && self.said(message.id).is_none();
        if is_new {
            let Message { id, from: name, from_id: author, text, .. } = message.clone();
            self.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        }
        is_new
    }

    /// Counts the messages that contain a text.
    pub fn count(&self, text: &str) -> usize {
        self.0.values().filter(|said| said.text.contains(text)).count()
    }

    /// Returns the line that was said under an id.
    pub fn said(&self, id: MessageId) -> Option<&Said> {
        self.0.get(&id)
    }

    /// A line is shown.
    ///
    /// # Errors
    ///
    /// It was not said so.
    pub fn note_shown(&self, message: &Message) -> Verdict {
        let Message { id, from, from_id, text, .. } = message;
        let same = |said: &Said| (said.author, &said.name, &said.text, said.to) == (*from_id, from, text, None);
        match self.0.get(id) {
            Some(said) if same(said) => Ok(()),
            said => Err(format!("{message:?} is shown, and {said:?} was said")),
        }
    }

    /// A private line is shown to this member.
    ///
    /// # Errors
    ///
    /// It was not said so, or to another.
    pub fn note_private(&self, shown_to: PeerId, private: &Private) -> Verdict {
        // What its author is called is the receiver's own word for that one, and may be a name that it has only just
        // got.
        let Private { id, from_id, text, .. } = private;
        let same = |said: &Said| (said.author, &said.text, said.to) == (*from_id, text, Some(shown_to));
        match self.0.get(id) {
            Some(said) if same(said) => Ok(()),
            said => Err(format!("{private:?} is shown to {shown_to}, and {said:?} was said")),
        }
    }
}

#[cfg(test)]
mod tests {
    use group::Timestamp;

    use super::super::forged::{line, peer};
    use super::*;

    fn said(to: Option<PeerId>) -> Authors {
        let mut authors = Authors::default();
        let (name, text) = ("dora".parse().unwrap(), "Hi".into());
        authors.note_said(line(0), Said { author: peer(7), name, text, to, by_user: true, to_user: false });
        authors
    }

    fn message() -> Message {
        let (from, text, sent_at) = ("dora".parse().unwrap(), "Hi".into(), Timestamp::default());
        Message { id: line(0), from, from_id: peer(7), text, sent_at, earlier: false }
    }

    #[test]
    fn a_line_in_the_name_of_another_or_in_other_words_is_seen() {
        let authors = said(None);
        authors.note_shown(&message()).unwrap();
        assert!(authors.note_shown(&Message { from_id: peer(1), ..message() }).is_err());
        assert!(authors.note_shown(&Message { from: "bob".parse().unwrap(), ..message() }).is_err());
        assert!(authors.note_shown(&Message { text: "Ho".into(), ..message() }).is_err());
        assert!(authors.note_shown(&Message { id: line(1), ..message() }).is_err());
        assert!(said(Some(peer(2))).note_shown(&message()).is_err(), "it was said to one alone");
    }

    #[test]
    fn what_was_said_to_another_alone_is_seen() {
        let Message { id, from, from_id, text, sent_at, .. } = message();
        let private = Private { id, from, from_id, to: "bob".parse().unwrap(), text, sent_at };
        said(Some(peer(2))).note_private(peer(2), &private).unwrap();
        assert!(said(Some(peer(2))).note_private(peer(3), &private).is_err());
        assert!(said(None).note_private(peer(2), &private).is_err());
    }
}
