//! A *call* is a public message that asks for the reader's attention: it mentions them or everyone, or replies to them.
//!
//! The console keeps only a limited number of unread calls. Suppose that Ana asks Ben a question, and that a webhook then
//! posts 200 alerts with `@all`. In a single list, the alerts would push the question out. So each call has a [`Kind`],
//! and the limit holds for each kind separately.
//!
//! Calls are stored as JSON in the data directory, so the names of the fields and variants must stay.

use folkmoot::mention::{Callee, mentions};
use folkmoot::{Message, MessageId, Person};
use serde::{Deserialize, Serialize};

/// The most calls listed of each [`Kind`].
pub(crate) const MAX_LISTED: usize = 50;

/// A message that mentions the reader or everyone, or replies to the reader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) id: MessageId,
    pub(crate) kind: Kind,
}

/// How a message calls the reader. If the screen has no room for all calls, the earlier kinds get it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Kind {
    /// A person mentions the reader by name, or replies to them.
    Personal,
    /// A webhook does so.
    FromHook,
    /// A person or a webhook mentions everyone, as with `@all`.
    ToEveryone,
}

impl Call {
    /// Describes a message that is known to call the reader.
    pub(crate) fn of(message: &Message, reader: &Callee) -> Self {
        let has_readers_name = mentions(&message.text, reader.name());
        // A mention that reaches the reader without their name is one of everyone.
        let kind = if reader.is_mentioned(message) && !has_readers_name {
            Kind::ToEveryone
        } else if Person::of(message.from_id) == Person::HOOK {
            Kind::FromHook
        } else {
            Kind::Personal
        };
        Self { id: message.id, kind }
    }
}
