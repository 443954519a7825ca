//! What a member wants done with the files beside its database.
//!
//! The member decides which shared files it should hold, but never sees their bytes. To repair a lost copy, for
//! example, it first emits [`FileAction::List`], and the driver tells it what is there. A *presence file* shows the
//! other members on this machine that this one still runs.

use chat::FileId;
use history::MessageId;

use super::answer::RequestNumber;
use crate::file_description::FileDescription;
use crate::presence::PresenceFile;

/// An action on shared files or presence files.
#[derive(Clone, Debug)]
pub enum FileAction {
    /// List the shared files that are here, for [`Member::handle_files`](crate::Member::handle_files).
    List,
    /// Find out whether this file is still here, for [`Member::handle_file_check`](crate::Member::handle_file_check).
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
    /// Replace the content of this member's presence file.
    WritePresence(Box<PresenceFile>),
    /// Read all presence files, for [`Member::handle_presence`](crate::Member::handle_presence).
    ReadPresence,
}
