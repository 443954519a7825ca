//! The reasons why a shared file was not sent or fetched.
//!
//! When Ana shares a file, her member stores it and sends a chat message that refers to it. Other members fetch the
//! content from one that has a copy. So sending can fail at the file, at the storage quota or at the message, and Ben's
//! fetch fails if, for example, everybody with a copy is offline.

use std::io;
use std::path::PathBuf;

use chat::file::{MAX_FILE_BYTES, size};
use chat::{FileId, Full};
use group::{Ended, HistoryError, SayError};
use history::MessageId;
use overlay::wording::{DATA_DIR, FILE_QUOTA};
use thiserror::Error;

/// The reasons why a file was not sent or fetched.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum FileError {
    /// The file has more than [`MAX_FILE_BYTES`].
    // Rounded sizes would be equal for a file that is only a little too large.
    #[error(
        "a file of {0} bytes is too large: at most {MAX_FILE_BYTES} bytes ({rounded}) can be sent",
        rounded = size(MAX_FILE_BYTES)
    )]
    TooLarge(u64),
    /// The file does not fit into what is left of this member's quota.
    #[error(
        "a file of {} does not fit: {} of {} are free at this member: retract files that @files lists, or raise {FILE_QUOTA}{}",
        size(*wanted), size(*free), size(*quota), if *has_disk { String::new() } else { format!(" or add {DATA_DIR}") }
    )]
    Quota {
        /// The size of the file.
        wanted: u64,
        /// The part of the quota that is free.
        free: u64,
        /// The quota.
        quota: u64,
        /// False if the member keeps files in memory.
        has_disk: bool,
    },
    /// The source failed, or did not have the announced size.
    #[error("cannot read the file: {0}: nothing was sent")]
    Source(#[source] io::Error),
    /// A file on this machine cannot be used.
    #[error("cannot use {}: {}", .0.display(), .1)]
    Path(PathBuf, #[source] io::Error),
    /// Another file is at the path already.
    #[error("{} exists and has other content: choose another path", .0.display())]
    Exists(PathBuf),
    /// No reachable member has an intact copy.
    #[error("no reachable member has the file {0}: try again when one that holds it is back")]
    Unavailable(FileId),
    /// Every message that brought the file is retracted.
    #[error("the file {0} was retracted")]
    Retracted(FileId),
    /// The system has no thread for the transfer.
    #[error("cannot start a transfer: {0}")]
    Thread(#[source] io::Error),
    /// The guest has used up their quota or their share.
    #[error(transparent)]
    Full(#[from] Full),
    /// The file's message cannot be sent.
    #[error(transparent)]
    Say(#[from] SayError),
    /// This member's copy has expired, and no reachable member has another.
    #[error("the file {0} has expired")]
    Expired(FileId),
    /// This member does not have the message that the file replies to.
    #[error("nothing was sent: this member has no message {0}")]
    UnknownReply(MessageId),
    /// Its room is unknown or archived.
    #[error(transparent)]
    Room(#[from] chat::RoomError),
    /// The message that it replies to could not be looked up, or the member is still catching up and may yet get it.
    #[error(transparent)]
    History(#[from] HistoryError),
}

impl From<Ended> for FileError {
    fn from(ended: Ended) -> Self {
        Self::Say(ended.into())
    }
}
