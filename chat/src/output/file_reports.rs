//! What the driver and the member tell each other about shared files, whose bytes only the driver sees.
//!
//! The member decides who should hold a copy of which file. To check that a new host is ready, for example, it asks the
//! driver which files are not there, gets a `Lack` for each, and sums up those that matter in a `FileCount`.

use group::Timestamp;

use crate::id::FileId;

/// What a message says about its file.
#[derive(Clone, Copy, Debug)]
pub struct FileDescription {
    /// The size in bytes.
    pub size: u64,
    /// The time of the message, by its author's clock.
    pub sent_at: Timestamp,
}

/// A shared file that the driver lacks, although it has neither expired nor been damaged here.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lack {
    /// The file.
    pub file: FileId,
    /// True if the driver was asked for a copy, and had no room.
    pub was_refused: bool,
}

/// The shared files that a member lacks, as far as that matters. Each is counted once at most.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FileCount {
    /// Those that need a copy here, because they are not known to have enough.
    pub missing: usize,
    /// Those that have too few copies, but do not fit this member's small quota.
    pub refused: usize,
    /// Those that would be lost with the spares, or with their only holder.
    pub at_risk: usize,
}
