//! The calls for which accounts are paged.

use chat::{Annotation, Person};
use group::{Message, Name, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

/// Names a call, in the same way at every member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CallId {
    /// The message that calls.
    pub message: MessageId,
    /// The account that it calls.
    pub person: Person,
}

/// A message that mentions an account, replies to it, or is for it alone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Call {
    /// Its id.
    pub id: CallId,
    /// The name of its author.
    pub from: Name,
    /// The account's reserved name.
    pub to: Name,
    /// Of a private message, pagers learn only the two names.
    content: Option<Content>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Content {
    from_id: PeerId,
    text: String,
    sent_at: Timestamp,
    annotation: Annotation,
}

impl Call {
    pub(crate) fn private(id: CallId, from: Name, to: Name) -> Self {
        Self { id, from, to, content: None }
    }

    pub(crate) fn public(message: Message, annotation: Annotation, person: Person, to: Name) -> Self {
        let Message { id, from, from_id, text, sent_at, .. } = message;
        Self {
            id: CallId { message: id, person },
            from,
            to,
            content: Some(Content { from_id, text, sent_at, annotation }),
        }
    }

    /// Returns the message, unless it is private.
    pub fn message(&self) -> Option<(Message, Annotation)> {
        let Content { from_id, text, sent_at, annotation } = self.content.clone()?;
        Some((
            Message { id: self.id.message, from: self.from.clone(), from_id, text, sent_at, earlier: false },
            annotation,
        ))
    }

    pub(crate) fn annotation(&self) -> Annotation {
        self.content.as_ref().map(|content| content.annotation.clone()).unwrap_or_default()
    }

    pub(crate) fn is_alert(&self) -> bool {
        self.content.as_ref().is_some_and(|content| Person::of(content.from_id) == Person::HOOK)
    }

    pub(crate) fn text_bytes(&self) -> usize {
        self.content.as_ref().map_or(0, |content| content.text.len())
    }
}
