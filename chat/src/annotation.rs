//! What the history knows about a message beside its text.
//!
//! To the replicated log a message is only a text. When Ben replies to Ana, the id of her message therefore goes into
//! an annotation, a separate entry just before his. An annotation can also name an attached file, or the key by which
//! readers recognise a message that a client has sent twice.

use group::Draft;
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::file::Attachment;
use crate::id::{AlertId, MessageKey, Person};

/// The key of a message together with its author, so that nobody can make another's message look like a repeat.
pub(crate) type Key = (Person, MessageKey);

/// A message, with the key that its repeats share.
pub(crate) type Keyed = (MessageId, Option<Key>);

/// What the history knows about a message beside its text. Most messages have nothing of it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Annotation {
    /// The message that this one replies to.
    pub reply_to: Option<MessageId>,
    /// The file that it brings.
    pub file: Option<Attachment>,
    /// Its author, and the key that the author's client chose. Of all messages with both, readers get one.
    pub key: Option<(Person, MessageKey)>,
    /// The earlier versions of a message that was edited, the original first. Each member adds them from its facts.
    #[serde(skip)]
    pub replaces: Vec<MessageId>,
    /// If a hook's message has several alerts, the newest of those that nobody has taken. Each member adds them too.
    #[doc(hidden)]
    #[serde(skip)]
    pub untaken: Vec<AlertId>,
    /// If it is a reply that takes or closes one alert, what this member knows of that alert.
    #[doc(hidden)]
    #[serde(skip)]
    pub alert_reply: Option<Box<AlertReply>>,
}

/// The meaning of a reply such as `[TAKEN] alert ID`. Its text does not quote the alert, which may yet be retracted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlertReply {
    /// What its author does with the alert.
    pub action: AlertAction,
    /// The alert's id.
    pub id: AlertId,
    /// The alert's short form, unless its text is retracted or the member has forgotten it.
    pub name: Option<String>,
}

/// What a person does with one alert.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AlertAction {
    /// They work on it.
    Take,
    /// They end it by hand.
    Close,
}

impl Annotation {
    /// The tag of its envelope in the history.
    pub const TAG: u16 = 0;

    /// Returns the content of its envelope.
    pub fn encode(&self) -> Vec<u8> {
        overlay::encode(self).expect("an annotation has a few hundred bytes")
    }

    /// Returns a message with this annotation.
    pub fn draft(&self, text: String) -> Draft {
        Draft { text, annotation: Some((Self::TAG, self.encode())), unlisted_name: None }
    }

    /// Reads the body of an entry in the history, if it is an annotation.
    pub(crate) fn in_body(body: &[u8]) -> Option<Self> {
        let (tag, content) = group::layer::annotation(body)?;
        Self::decode(tag, content)
    }

    /// Reads the content of an envelope in the history. Returns `None` for other tags and for invalid bytes.
    pub fn decode(tag: u16, content: &[u8]) -> Option<Self> {
        (tag == Self::TAG).then(|| overlay::decode(content).ok())?
    }
}
