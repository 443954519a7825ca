//! The settings and the stored data with which the chat of a member starts.
//!
//! The chat reads no disk and does not know what program it runs in, so the driver tells it here. A member at a
//! terminal, for example, keeps each private message until it is read, while a program may take each at once. To page
//! somebody is to notify them outside the chat, usually on their phone.

use group::Record;

use crate::call::PagingSetup;
use crate::chat::uploads::FileLimits;

/// What the chat starts from.
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// All stored records, in the order in which they were stored.
    pub records: Vec<Record>,
    /// The limits on guests' files.
    pub files: FileLimits,
    /// True if the driver holds files, and the member should replace their lost copies.
    pub repairs_files: bool,
    /// True if the member should also copy every recent small file, unless its group has fixed voters.
    pub takes_extra_copies: bool,
    /// True if the driver is meant to hold no files, so that it lacks none.
    pub refuses_files: bool,
    /// How private messages reach the member's reader.
    pub reading: Reading,
    /// True if guests get their private messages from their [records](crate::personal), and not as the group's outputs.
    pub serves_devices: bool,
    /// True if the driver can page accounts.
    pub is_pager: bool,
    /// Whom else it pages, and how often.
    pub paging: PagingSetup,
}

impl Setup {
    /// Returns true if the member pages accounts or its owner.
    pub fn pages(&self) -> bool {
        self.is_pager || self.paging.owner.is_some()
    }
}

/// How private messages to the member itself reach its reader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Reading {
    /// The reader sees each event at once, and also gets what an earlier run has kept.
    #[default]
    AtOnce,
    /// There may be no reader. What an earlier run has kept stays.
    Unattended,
    /// The reader looks from time to time. Each message is on the disk before it counts as delivered, and stays until
    /// it is [seen](crate::chat::Chat::mark_seen).
    Later,
    /// A terminal shows each message at once, but its owner may be away. A message is on the disk before it counts as
    /// delivered, and stays until it is read.
    AtTerminal,
}
