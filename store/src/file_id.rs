//! Identities of files. They show whether a path still leads to the same file, or to another one of the same name.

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
