//! The names of rooms, and the labels that put messages into them.
//!
//! A message in the room `db` is an ordinary text with a prefix: `[#db] disk full`. Older members and gateway clients,
//! which know nothing of rooms, can therefore still read and type it. This file says which names are valid, and adds
//! and splits off that prefix.

use std::fmt;
use std::str::FromStr;

use group::{Name, text};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use unicode_segmentation::UnicodeSegmentation as _;

/// The longest name in characters. The store's index `labels` looks no further into a text.
const MAX_CHARS: usize = 32;

/// The longest name in bytes, which leaves a fact enough space for the longest author and topic.
const MAX_BYTES: usize = 48;

/// The words that mean something else where a person types the name of a room.
const RESERVED: [&str; 5] = [RoomName::MAIN, "new", "archive", "reopen", "list"];

/// The name of a room, in lower case and without its `#`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct RoomName(String);

/// The reasons why a text cannot be the name of a room.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum RoomNameError {
    /// It has other characters, or too many.
    #[error(
        "`{}` is not a room's name: start with a letter, and use up to {MAX_CHARS} letters, digits, `-`, `_` or `.` \
         ({MAX_BYTES} bytes)",
        text::quote(.0)
    )]
    Invalid(String),
    /// The command `room` has another use for it.
    #[error("the name `{0}` is reserved: choose another for the room")]
    Reserved(String),
}

impl RoomName {
    /// The word for the main room, which has no name of its own.
    pub const MAIN: &str = "main";

    /// Returns the name.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the text of a message in this room. One that has the room's label already does not get a second.
    pub fn label(&self, body: &str) -> String {
        let is_labelled = split(body).is_some_and(|(name, _)| Name::key_of(name) == self.key());
        if is_labelled { body.into() } else { format!("[#{self}] {body}") }
    }

    pub(crate) fn key(&self) -> String {
        Name::key_of(&self.0)
    }
}

impl FromStr for RoomName {
    type Err = RoomNameError;

    fn from_str(given: &str) -> Result<Self, RoomNameError> {
        let name = Self(given.strip_prefix('#').unwrap_or(given).to_lowercase());
        if !is_name(&name.0) {
            return Err(RoomNameError::Invalid(given.into()));
        }
        if RESERVED.contains(&name.key().as_str()) { Err(RoomNameError::Reserved(name.0)) } else { Ok(name) }
    }
}

impl TryFrom<String> for RoomName {
    type Error = RoomNameError;

    fn try_from(given: String) -> Result<Self, RoomNameError> {
        given.parse()
    }
}

impl fmt::Display for RoomName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Splits a labelled text into the name as it is written and the body, whether or not there is such a room.
pub fn split(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = text.strip_prefix("[#")?.split_once(']')?;
    let body = rest.strip_prefix([' ', '\n'])?;
    is_name(name).then_some((name, body))
}

/// Returns a text without its label, if it has one.
pub fn strip(text: &str) -> &str {
    split(text).map_or(text, |(_, body)| body)
}

/// Keeps a text from choosing its own room.
pub(crate) fn neutralise(text: &str) -> String {
    split(text).map_or_else(|| text.into(), |(name, body)| format!("(#{name}) {body}"))
}

fn is_name(name: &str) -> bool {
    // Many scripts write a letter as several characters, of which only the first counts as one.
    let is_letter =
        |cluster: &str| cluster.starts_with(char::is_alphanumeric) && cluster.chars().skip(1).all(|c| !c.is_ascii());
    let is_blank = |c: char| c.is_whitespace() || text::is_unseen(c) || text::acts_unseen(c);
    name.len() <= MAX_BYTES
        && name.chars().count() <= MAX_CHARS
        && name.starts_with(char::is_alphabetic)
        && !name.contains(is_blank)
        && name.graphemes(true).all(|cluster| is_letter(cluster) || matches!(cluster, "-" | "_" | "."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_a_name_in_brackets_at_the_very_start() {
        assert_eq!(split("[#DB-2]  full"), Some(("DB-2", " full")));
        assert_eq!(split("[#障害]\n[#db] x"), Some(("障害", "[#db] x")));
        for text in ["[#1234] ticket", " [#db] x", "[#db]x", "[#db](https://x.org) x", "[#] x", "[#a b] x", "[#db]"] {
            assert_eq!(split(text), None, "{text}");
        }
    }

    #[test]
    fn a_name_is_folded_to_lower_case_or_refused() {
        assert_eq!("#STÖRUNG".parse::<RoomName>().unwrap().as_str(), "störung");
        for name in ["हिन्दी", "ห้อง", "İx", "A\u{308}rger"] {
            assert!(name.parse::<RoomName>().is_ok(), "{name}");
        }
        for name in ["", "#", "1st", "a b", "a]", "Main", "new", "a\u{202e}", &"a".repeat(33), &"障".repeat(17)] {
            assert!(name.parse::<RoomName>().is_err(), "{name}");
        }
    }
}
