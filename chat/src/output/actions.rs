//! What the chat wants from the disk, from the store of shared files, and from the program around the member.
//!
//! The chat decides, and never waits. To repair a lost copy of a file, for example, it first emits
//! [`FileAction::List`], and the driver later tells it what is there. An action that has a result names the method that
//! takes it.

use std::ops::Range;
use std::sync::Arc;

use group::layer::RequestNumber;
use history::MessageId;
use overlay::PeerId;

use super::barrier::Barrier;
use super::file_reports::FileDescription;
use crate::archive::ArchivePage;
use crate::call::{Call, OwnCall};
use crate::guests::Guests;
use crate::id::FileId;
use crate::messages::erasure::Eraser;
use crate::messages::rooms::RoomList;

/// An action on the database in the data directory. Each read is served after all writes so far.
#[derive(Clone, Debug)]
pub enum ChatDiskAction {
    /// Hand this to `Member::handle_flushed` once the disk has passed it.
    Flush(Barrier),
    /// Write old messages after all writes so far, and before any later one, for
    /// `Member::handle_archive_stored`.
    StoreArchive(Box<ArchivePage>),
    /// Erase messages after all writes and records so far, for `Member::handle_erased`.
    /// The disk's files must then lose every earlier version of the records too.
    Erase(Eraser),
    /// Read the stored log, for `Member::handle_stored_log`.
    ReadLog {
        /// The index after which the entries begin.
        after: u64,
    },
    /// Read the newest page within these indexes for a peer, and give it to
    /// `Member::handle_archive_read`.
    ReadArchive(PeerId, Range<u64>),
}

/// An action on shared files, whose bytes never pass through the member.
#[derive(Clone, Debug)]
pub enum FileAction {
    /// List the shared files that are here, for `Member::handle_files`.
    List,
    /// Find out whether this file is still here, for `FileCopies::handle_file_check`.
    Check(FileId),
    /// Find out which of these files are not here, for `FileCopies::handle_lacking`.
    FindLacking(RequestNumber, Vec<FileId>),
    /// Look up what a message says about its file, for `FileCopies::handle_description`.
    Describe(MessageId),
    /// Take an extra copy of a file, for `FileCopies::handle_extra_copy`.
    Copy(FileId, FileDescription),
    /// Let none of these copies give way as an extra one, because they count among the three that a file needs.
    Pin(Vec<FileId>),
    /// Verify this member's copy of a file, and replace it if it is damaged.
    Audit(FileId),
    /// Delete a file that no message refers to any longer.
    Delete(FileId),
}

/// An action of the program around the member.
#[derive(Clone, Debug)]
pub enum ChatAction {
    /// Judge tokens by these guests from now on.
    Guests(Arc<Guests>),
    /// Read messages by these rooms from now on.
    Rooms(Arc<RoomList>),
    /// Tell the sender of a new file how far the copying has come.
    Replicating {
        /// The number of the upload.
        upload: u64,
        /// The bytes that another member has copied.
        bytes: u64,
    },
    /// Tell the sender of a new file that the copying has ended.
    Replicated {
        /// The number of the upload.
        upload: u64,
        /// The members that hold the file, this one included.
        copies: usize,
    },
    /// Look up a message in the history, for `Member::handle_author`.
    FindAuthor(RequestNumber, MessageId),
    /// Look up a message in the history, for `Member::handle_found`.
    FindMessage(MessageId),
    /// Page an account, for `Member::handle_paged`.
    Page(Box<Call>),
    /// Report that this pager has given up calls, or has not seen messages that may have had some.
    CallsMissed,
    /// Pass on news of a call for the person who runs the member.
    OwnCall(OwnCall),
}
