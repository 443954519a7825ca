//! The topic of the chat. The latest wins.
//!
//! A topic is gossiped outside the log, so Ana and Ben can each set one while their members are apart. When those meet,
//! both keep the one with the later time. A new topic is dated after the one that it replaces, so that a member with a
//! slow clock can still change it.

use group::{Name, Timestamp};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::disk::DiskError;

/// The longest topic in bytes, which keeps it within the limit of a fact.
const MAX_TOPIC_BYTES: usize = 300;

/// What the chat is about at the moment. The order of the fields decides which of two topics wins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Topic {
    /// When it was set. That is after the topic that it replaced, even if the clocks differ.
    pub at: Timestamp,
    /// The member that set it.
    pub by: Name,
    /// The text, which is empty if the topic was cleared.
    pub text: String,
}

/// The reasons why a topic was not set.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum TopicError {
    /// The text has this many bytes, which is too many.
    #[error("a topic of {0} bytes is too long: it has at most {MAX_TOPIC_BYTES}")]
    TooLong(usize),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] group::Ended),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

impl Topic {
    /// Returns a topic that wins over the `current` one. Its text is a single line.
    pub(crate) fn after(current: Option<&Self>, text: &str, by: Name, now: Timestamp) -> Result<Self, TopicError> {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        if text.len() > MAX_TOPIC_BYTES {
            return Err(TopicError::TooLong(text.len()));
        }
        let earliest = current.map(|current| Timestamp::from_millis(current.at.as_millis().saturating_add(1)));
        Ok(Self { at: now.max(earliest.unwrap_or_default()), by, text })
    }
}
