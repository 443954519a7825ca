//! Shows whether a path still leads to the same file.
//!
//! If somebody replaces `history.db` while a member runs, the path still exists, and writes to the open file still
//! succeed. But the next start will not find them. Comparing the [`FileId`] of the path with the one from when it was
//! opened reveals that.

use std::io;
use std::path::Path;

/// The identity of a file, independent of its name. No other file has it while this one is open.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    /// Returns the identity of the file at a path.
    ///
    /// # Errors
    ///
    /// The path leads to no file, or this process may not follow it.
    pub fn at(path: &Path) -> io::Result<Self> {
        crate::platform::file_numbers(path).map(|(device, inode)| Self { device, inode })
    }
}
