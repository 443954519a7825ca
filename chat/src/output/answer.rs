//! The chat's answers to requests that end later than the call that began them, such as an edit that must be stored.
//!
//! The chat does no I/O and cannot block. So the caller passes a number with such a request, and later finds a
//! `ChatAnswer` with the same number among the member's outputs.

use group::service::Unready;
use history::MessageId;

use super::file_reports::FileCount;
use super::settlement::{NotStored, Settlement};
use super::whereabouts::Whereabouts;
use crate::alert::AlertError;
use crate::fact::Receipt;
use crate::messages::edits::EditError;

/// The end of a request. Each method that takes a request's number says which variant follows.
#[derive(Clone, Debug)]
pub enum ChatAnswer {
    /// The answer for the sender of an alert.
    Alert(Result<(), AlertError>),
    /// The outcome of an edit: the correction, and the receipt for what it has replaced.
    Edited(Result<(MessageId, Option<Receipt>), EditError>),
    /// A guest is removed.
    GuestRemoved {
        /// The receipt for that change.
        receipt: Receipt,
        /// The number of files that went with them.
        files: usize,
    },
    /// A guest is placed.
    Placed {
        /// True if the driver must take them, and false if their home stays.
        is_here: bool,
    },
    /// The verdict on a change (`Durability::settle`).
    Settled(Settlement),
    /// The verdict on a message.
    MessageSettled(Result<(), NotStored>),
    /// The number of missing files (`FileCopies::count_missing`), unless the member has not learnt of them yet.
    FilesCounted(Option<FileCount>),
    /// What the other members know of some files (`FileCopies::search`).
    FilesSearched(Box<Whereabouts>),
    /// The verdict on this member's readiness (`FileCopies::check_readiness`).
    Readiness(Result<(), Unready>),
}
