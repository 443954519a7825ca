//! What a terminal remembers between its runs about the messages that mention its user or reply to them.
//!
//! Without this, every start would search the whole history, and list the same calls again. Suppose that Ben quits after
//! the history was searched up to message 800, and before he has looked at Ana's mention in 790. The [`Record`] then says
//! that the next search begins after 800, that 790 is already known, and that 790 must be offered to him again.
//!
//! It is stored as JSON in the data directory, where older versions read it too. So the names of the fields must stay,
//! and any further field needs a default.

use std::collections::VecDeque;

use folkmoot::MessageId;
use serde::{Deserialize, Serialize};

use super::call::Call;
use super::examined::Examined;

/// The name of the record's file in the data directory.
pub(super) const FILE: &str = "shown";

/// The most calls remembered one by one. Older ones lie in the part of the history that has been searched.
const MAX_SHOWN: usize = 1024;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The last confirmed message that a search has covered, or `None` before the first search.
    pub(super) searched: Option<Position>,
    /// The calls that were printed or found, the oldest first. A search skips them.
    pub(super) shown: VecDeque<MessageId>,
    /// The unconfirmed messages that a search has covered. Version 0.1.3 neither writes nor reads this.
    #[serde(default)]
    pub(super) examined: Examined,
    /// The calls that the reader has not seen yet. Versions before 0.1.5 neither write nor read this.
    #[serde(default)]
    pub(super) unseen: Vec<Call>,
}

/// A position in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Position {
    /// The number of entries up to here.
    pub(super) index: u64,
    /// The message at that index, if it is known. If it turns up at another index, two histories have merged.
    pub(super) message: Option<MessageId>,
}

impl Record {
    /// Notes calls that no search should report again.
    pub(super) fn add_shown(&mut self, calls: impl IntoIterator<Item = MessageId>) {
        self.shown.extend(calls);
        let excess = self.shown.len().saturating_sub(MAX_SHOWN);
        self.shown.drain(..excess);
    }
}

impl Position {
    /// The position before the first message.
    pub(super) const BEGINNING: Self = Self { index: 0, message: None };
}
