//! The verdicts on whether a message or a change would survive the death of its member.
//!
//! When Ana creates a room, for example, her command waits for a [`Settlement`]. It tells her whether a disk has the
//! room, and which members have yet to hear of it.

use group::Name;
use thiserror::Error;

use crate::disk::DiskError;

/// The outcome of a change (`Durability::settle`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settlement {
    /// Whether it survives a restart.
    pub storage: Storage,
    /// The members that are not known to have it.
    pub unreached: Vec<Name>,
}

/// Where a change is kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Storage {
    /// A disk has it.
    Disk,
    /// This member has no disk, and the change has reached no member with one.
    Memory,
    /// A disk should have it, but none is known to.
    Failed,
}

/// The reasons why a message that has been sent would not survive the death of its member.
///
/// The members that have the message go on trying to store and confirm it, so sending it again would double it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum NotStored {
    /// There are disks in reach, but none takes writes.
    #[error("{}", DiskError::UnstoredPost)]
    DisksFailed,
    /// The member has no disk, no quorum and no peer.
    #[error(
        "the message is shown, but not stored, because this member has no data directory and reaches no other member: \
         keep it running until one returns, and do not send the message again"
    )]
    Alone,
    /// Neither a disk nor a peer has answered in time.
    #[error(
        "the message is shown, but not stored yet, because no disk or other member has taken it in time: see `folkmoot \
         doctor`, and do not send the message again"
    )]
    Late,
}

impl Settlement {
    /// Returns the members that the change has not reached.
    ///
    /// # Errors
    ///
    /// A disk should have stored it, and none has.
    pub fn stored(self) -> Result<Vec<Name>, DiskError> {
        if self.storage == Storage::Failed { Err(DiskError::Unstored) } else { Ok(self.unreached) }
    }
}
