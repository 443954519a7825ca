//! Which calls a terminal has shown.

use std::collections::VecDeque;

use folkmoot::MessageId;
use serde::{Deserialize, Serialize};

use super::examined::Examined;

pub(super) const FILE: &str = "shown";

/// The most calls remembered one by one. Older ones lie in the part of the history that has been searched.
const MAX_SHOWN: usize = 1024;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The end of the last search.
    pub(super) searched: Option<Position>,
    pub(super) shown: VecDeque<MessageId>,
    /// Version 0.1.3 neither writes nor reads this.
    #[serde(default)]
    pub(super) examined: Examined,
}

/// A position in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Position {
    /// The number of entries up to here.
    pub(super) index: u64,
    /// The message at that index. If it has moved, histories have merged.
    pub(super) message: Option<MessageId>,
}

impl Record {
    pub(super) fn add(&mut self, calls: impl Iterator<Item = MessageId>) {
        self.shown.extend(calls);
        self.shown.drain(..self.shown.len().saturating_sub(MAX_SHOWN));
    }
}
