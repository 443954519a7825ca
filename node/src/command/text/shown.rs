//! The lines that a person reads in the chat, sorted by kind, before it is decided how they look.
//!
//! The code that words an event or an answer returns a [`Shown`], and does not know where it goes. For a pipe,
//! `Display` writes it plain, as in `[ana] hi`. For a terminal, `paint.rs` uses the kind and the parts to add colours
//! and times, and to wrap it.
//!
//! The text of a message stays raw until then, because a terminal shows its line breaks, while a pipe must get them
//! escaped to keep one message on one line.

use std::borrow::Cow;
use std::fmt;

use folkmoot::internal::MessageHandle;
use folkmoot::text::escape;
use folkmoot::{AlertState, Index, MessageId, Timestamp};
use serde::{Deserialize, Serialize};

/// One line, or several that belong together. The text of a message is raw; all other text is already escaped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Shown {
    /// A line of the conversation.
    Said(Said),
    /// The reader's own message, once it has its number or its handle.
    Sent(Said),
    /// A divider between messages: a date, or the start of the unread.
    Rule(String),
    /// Messages from the history below an optional note. Each is a head, which is a row of a table, and a text.
    Messages(Option<&'static str>, Vec<(String, Body)>),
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
pub(crate) struct Said {
    /// The room before the brackets, which only a terminal shows there.
    pub(crate) room: String,
    /// The text before the name in brackets.
    pub(crate) before: &'static str,
    /// The name of the other member.
    pub(crate) name: String,
    /// The text behind the name in brackets.
    pub(crate) after: &'static str,
    /// The text.
    pub(crate) body: Body,
    /// The time of the message, by the author's clock.
    pub(crate) at: Timestamp,
    /// True if the text calls the reader by name.
    pub(crate) calls: bool,
    /// True for `/me`, whose text continues the name.
    pub(crate) is_action: bool,
    /// Only a terminal shows this.
    pub(crate) reference: Option<Reference>,
    /// What a terminal watches it as, if it needs the reader.
    pub(crate) watched: Option<Watched>,
}

/// A line that needs the reader. A terminal watches whether it is on the screen when they press a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Watched {
    Private(MessageId),
    /// A mention of the reader, or a reply to them.
    Call(MessageId),
    /// What the reader has to do after a start, such as passing on a new invitation.
    Instruction,
    /// The line that counts the others.
    Count,
}

/// What a person types to name a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reference {
    Index(Index),
    Handle(MessageHandle),
}

/// The text of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Body {
    /// The state of the alert whose headline this is.
    pub(crate) state: Option<AlertState>,
    pub(crate) text: String,
    /// True if asterisks and underscores give no emphasis.
    pub(crate) is_verbatim: bool,
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Said(said) | Self::Sent(said) => {
                write!(f, "{} {}", said.head(), escape(&said.body.plain()))?;
                said.reference.map_or(Ok(()), |reference| write!(f, "  {reference}"))
            }
            Self::Messages(note, messages) => {
                let rows = messages.iter().map(|(head, body)| format!("{head} {}", escape(&body.plain())));
                f.write_str(&note.map(String::from).into_iter().chain(rows).collect::<Vec<_>>().join("\n"))
            }
            Self::Rule(text) => write!(f, "-- {text} --"),
            Self::Heading(text) => f.write_str(text),
            Self::News(text) | Self::Answer(text) | Self::Command(text) | Self::Complaint(text) => f.write_str(text),
        }
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Index(index) => write!(f, "#{index}"),
            Self::Handle(handle) => write!(f, "{handle}"),
        }
    }
}

impl Said {
    /// Returns the room, and the name in its brackets.
    pub(crate) fn head(&self) -> String {
        self.head_with(&self.name)
    }

    /// Does the same with a painted name.
    pub(super) fn head_with(&self, name: &str) -> String {
        let Self { room, before, after, .. } = self;
        if self.is_action { format!("{room}* {name}") } else { format!("{room}[{before}{name}{after}]") }
    }
}

impl Body {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self { state: None, text: text.into(), is_verbatim: false }
    }

    pub(crate) fn verbatim(text: String) -> Self {
        Self { state: None, text, is_verbatim: true }
    }

    /// Returns the state and the text with all its marks.
    pub(super) fn plain(&self) -> Cow<'_, str> {
        self.state.map_or(Cow::Borrowed(&self.text), |state| format!("{}{}", badge(state), self.text).into())
    }
}

/// Returns what precedes a headline. The states differ in shape and word, for those who see no colours.
pub(super) fn badge(state: AlertState) -> &'static str {
    match state {
        AlertState::Firing => "▲ FIRING ",
        AlertState::Resolved => "✓ RESOLVED ",
    }
}
