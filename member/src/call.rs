//! The calls for which accounts are paged.

use chat::{Annotation, Person};
use group::{Message, Name, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

/// The text in a page to somebody who cannot sign in.
const LINK_ENDED: &str =
    "You were called in the chat, but your sign-in link has ended: ask a member to confirm or renew it.";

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

    /// Leaves only the id, the time and the sender. After a restore, a lapsed account may be one that was removed.
    pub(crate) fn redact(&mut self) {
        if let Some(content) = &mut self.content {
            content.text = LINK_ENDED.into();
            content.annotation = Annotation::default();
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
