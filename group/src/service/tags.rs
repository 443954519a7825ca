//! Tags, the pairs of a key and a value by which a member describes itself to the others.
//!
//! Suppose that hosts a, b and c each run a web server, and that clients should use the one on the leader. If each
//! member has a tag such as `http=10.0.0.5:80`, a client can ask any member for the leader's tags, and knows where to
//! connect.
//!
//! Every member keeps the tags of all its peers and shows them in terminals. So their number and size are limited, they
//! have no control characters, and a peer's tags are checked by the same rules as this member's own.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::text;

/// The most tags of one member.
const MAX_TAGS: usize = 16;

/// The longest key, in bytes.
const MAX_KEY_BYTES: usize = 64;

/// The longest value, in bytes.
const MAX_VALUE_BYTES: usize = 256;

/// A key with its value. Its text is `KEY=VALUE`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tag(String, String);

/// The tags of one member.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Tags(BTreeMap<String, String>);

/// The reasons why a tag is refused.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum TagError {
    /// The text has no `=`, or its key is not allowed.
    #[error("write a tag as KEY=VALUE, with a key of 1 to {MAX_KEY_BYTES} ASCII letters, digits or . _ - /")]
    Key,
    /// The value is too long, or has a control character.
    #[error("the value of a tag is one line of at most {MAX_VALUE_BYTES} bytes")]
    Value,
    /// The key has another value already.
    #[error("the tag `{0}` is given twice")]
    Repeated(String),
    /// There are too many tags.
    #[error("a member has at most {MAX_TAGS} tags")]
    TooMany,
}

impl Tag {
    /// Creates a tag.
    ///
    /// # Errors
    ///
    /// The key or the value is not allowed.
    pub fn new(key: &str, value: &str) -> Result<Self, TagError> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-/".contains(c);
        if !(1..=MAX_KEY_BYTES).contains(&key.len()) || !key.chars().all(is_plain) {
            return Err(TagError::Key);
        }
        if value.len() > MAX_VALUE_BYTES || value.chars().any(char::is_control) {
            return Err(TagError::Value);
        }
        Ok(Self(key.into(), value.into()))
    }
}

impl FromStr for Tag {
    type Err = TagError;

    fn from_str(text: &str) -> Result<Self, TagError> {
        let (key, value) = text.split_once('=').ok_or(TagError::Key)?;
        Self::new(key.trim(), value)
    }
}

impl Tags {
    /// Adds a tag.
    ///
    /// # Errors
    ///
    /// The key has another value, or there are too many tags.
    pub fn insert(&mut self, Tag(key, value): Tag) -> Result<(), TagError> {
        match self.0.get(&key) {
            Some(known) if *known != value => Err(TagError::Repeated(key)),
            None if self.0.len() == MAX_TAGS => Err(TagError::TooMany),
            // Giving the same tag twice is no error.
            _ => {
                self.0.insert(key, value);
                Ok(())
            }
        }
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Returns the keys in order, with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Returns true if there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if a peer's tags are within the limits. Decoding them does not check that.
    pub(crate) fn are_sound(&self) -> bool {
        self.0.len() <= MAX_TAGS && self.iter().all(|(key, value)| Tag::new(key, value).is_ok())
    }
}

/// Shows the tags on one line that is safe for a terminal.
impl std::fmt::Display for Tags {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let each: Vec<_> = self.iter().map(|(key, value)| format!("{key}={}", text::escape(value))).collect();
        f.write_str(&each.join(" "))
    }
}
