//! The lines that a person reads. `Display` formats them plain, as they go through pipes.

use std::fmt;

use crate::Timestamp;

/// One line, or several that belong together. Text from others is already escaped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Shown {
    /// A line of the conversation.
    Said(Said),
    /// News of the chat: a line between asterisks.
    News(String),
    /// A heading above lines with times of their own.
    Heading(&'static str),
    /// The answer to a question.
    Answer(String),
    /// A line with a command to copy, which stays in one piece.
    Command(String),
    /// A complaint about an error or a refused command.
    Complaint(String),
}

/// A line of the conversation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Said {
    /// The text before the name in brackets.
    pub(super) before: &'static str,
    /// The name of the other member.
    pub(super) name: String,
    /// The text behind the name in brackets.
    pub(super) after: &'static str,
    /// The text.
    pub(super) text: String,
    /// The time of the message, by the author's clock.
    pub(super) at: Timestamp,
    /// True if the text calls the reader by name.
    pub(super) calls: bool,
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Said(said) => said.fmt(f),
            Self::Heading(text) => f.write_str(text),
            Self::News(text) | Self::Answer(text) | Self::Command(text) | Self::Complaint(text) => f.write_str(text),
        }
    }
}

impl fmt::Display for Said {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, name, after, text, .. } = self;
        write!(f, "[{before}{name}{after}] {text}")
    }
}
