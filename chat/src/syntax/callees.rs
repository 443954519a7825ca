//! Decides whom a public message calls, that is, whose attention it asks for with a bell, a notification or a page.
//!
//! A message calls the people whom it mentions, and a reply also calls the author of the message that it answers. A
//! reaction travels as a reply too, but calls nobody. Suppose that Ana has written "I am restarting db1":
//!
//! | Ben sends | it calls |
//! | --- | --- |
//! | `@cy look at this` | Cy |
//! | `why?`, as a reply to Ana | Ana |
//! | `@cy look at this`, as a reply to Ana | Cy and Ana |
//! | `[+] 👍`, as a reply to Ana | nobody |
//!
//! The result names no people, because the answered message may be only on the disk, and this crate does no I/O. The
//! caller looks that message up, searches the text with [`mention`](crate::mention), and leaves out the message's
//! author.

use group::Message;
use history::MessageId;

use super::reaction::Reaction;
use crate::annotation::Annotation;

/// The people whom a public message calls, apart from its own author.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Callees {
    /// It calls nobody, because it is a reaction.
    Nobody,
    /// It calls those whom its text mentions, if any.
    Mentioned,
    /// It calls those whom its text mentions, and the author of this message, to which it replies.
    MentionedAndAuthorOf(MessageId),
}

impl Callees {
    /// Returns whom a public message calls.
    pub fn of(message: &Message, annotation: &Annotation) -> Self {
        let Some(parent) = annotation.reply_to else { return Self::Mentioned };
        if Reaction::of(&message.text, annotation).is_some() {
            return Self::Nobody;
        }
        Self::MentionedAndAuthorOf(parent)
    }
}

#[cfg(test)]
mod tests {
    use group::Timestamp;
    use overlay::PeerId;

    use super::*;

    #[test]
    fn a_reply_calls_the_author_of_its_parent_unless_it_is_a_reaction() {
        let parent = Some(id(1));
        assert_eq!(callees("why?", parent), Callees::MentionedAndAuthorOf(id(1)));
        assert_eq!(callees("[#db] [+] ack", parent), Callees::Nobody);
        assert_eq!(callees("[+] ack", None), Callees::Mentioned);
    }

    fn id(number: u64) -> MessageId {
        format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap()
    }

    fn callees(text: &str, reply_to: Option<MessageId>) -> Callees {
        let message = Message {
            id: id(2),
            from: "ben".parse().unwrap(),
            from_id: PeerId::new(Default::default()),
            text: text.into(),
            sent_at: Timestamp::from_millis(0),
            earlier: false,
        };
        Callees::of(&message, &Annotation { reply_to, ..Annotation::default() })
    }
}
