//! Which calls a terminal has shown.

use std::collections::VecDeque;

use folkmoot::MessageId;
use serde::{Deserialize, Serialize};

use super::examined::Examined;
use super::search::{Call, Position};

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
    /// The calls that the reader has not seen yet. Versions before 0.1.5 neither write nor read this.
    #[serde(default)]
    pub(super) unseen: Vec<Call>,
}

impl Record {
    pub(super) fn add(&mut self, calls: impl Iterator<Item = MessageId>) {
        self.shown.extend(calls);
        self.shown.drain(..self.shown.len().saturating_sub(MAX_SHOWN));
    }
}
