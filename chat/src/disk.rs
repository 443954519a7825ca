//! The failures of a change that has to outlast a restart.
//!
//! A change such as the revocation of a webhook takes effect in memory at once, even if every disk is full. Its caller
//! must then learn that a restart would undo it. Each variant says what has happened all the same, and what to do.

use thiserror::Error;

/// No disk has stored a change. A group without any data directory never reports this.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum DiskError {
    /// Nothing has changed. This is checked beforehand wherever a token would be issued, since that is shown only once.
    #[error("nothing was done, because no disk in reach takes writes: make room or repair one, and try again")]
    NoWorkingDisk,
    /// The change holds in memory, and is stored as soon as a disk works.
    #[error(
        "this is done, but a restart would undo it, because no disk in reach takes writes: make room or repair one \
         while the members keep running"
    )]
    Unstored,
    /// A hook or an account exists in memory, but its token is withheld.
    #[error("it was created, but no disk in reach could store it: repair one, then remove it and create it again")]
    UnstoredToken,
    /// A private message waits for its recipient in this member's memory only.
    #[error(
        "the message waits, but this member's disk does not work, so a restart can lose it: repair the disk, or send \
         it from another member"
    )]
    UnstoredMessage,
    /// A public message is in the members' memory only, and is stored as soon as a disk works.
    #[error(
        "the message is shown, but not stored, because no disk in reach takes writes: make room or repair one while \
         the members keep running, and do not send the message again"
    )]
    UnstoredPost,
}
