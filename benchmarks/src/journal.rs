//! The least that a disk takes: one entry after the other is appended to a file and synced.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

/// A page of a database with its header: what the smallest transaction of a member writes.
const ENTRY: [u8; 4096 + 24] = [1; 4096 + 24];

/// The length of the file. It is written from the start again, as a write-ahead log is: nothing but the data is synced.
const BYTES: u64 = 4 << 20;

/// The file.
pub(crate) struct Journal {
    file: File,
    end: u64,
}

impl Journal {
    /// Makes the file, in a directory that need not exist.
    pub(crate) fn create(directory: &Path) -> io::Result<Self> {
        fs::create_dir_all(directory)?;
        let mut file = File::create(directory.join("journal"))?;
        file.write_all(&vec![0; BYTES as usize])?;
        file.sync_all()?;
        Ok(Self { file, end: 0 })
    }

    /// Appends an entry, and returns when it is on disk.
    pub(crate) fn append(&mut self) -> io::Result<()> {
        let length = ENTRY.len() as u64;
        if self.end + length > BYTES {
            self.end = 0;
        }
        self.file.write_all_at(&ENTRY, self.end)?;
        self.end += length;
        self.file.sync_data()
    }
}
