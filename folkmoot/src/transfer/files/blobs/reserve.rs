//! Keeps files from taking the last space on the disk, which the history needs.
//!
//! The quota of files may be larger than what the disk has left. If an upload filled the disk, the member could not
//! write its log, and would count as a missing voter. So with 40 MiB free and a reserve of 32 MiB, a file of 10 MiB is
//! refused.

use std::io;

use super::{BlobStore, DISK_RESERVE, FileError};

impl BlobStore {
    /// Fails if so many more bytes would leave the history too little room. Succeeds if the disk does not say.
    pub(super) fn check_reserve(&self, bytes: u64) -> Result<(), FileError> {
        let Some(directory) = &self.directory else { return Ok(()) };
        // This asks about the data directory, because the folder of files may not exist yet.
        let free = (self.free_space)(&directory.with_file_name("."));
        if free.is_none_or(|free| free >= bytes.saturating_add(DISK_RESERVE)) {
            return Ok(());
        }
        let why = format!("no storage space beyond the {} kept for the history", chat::file::size(DISK_RESERVE));
        Err(FileError::Path(directory.clone(), io::Error::new(io::ErrorKind::StorageFull, why)))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn a_file_never_takes_the_last_room_on_a_disk() {
        let home = tempfile::tempdir().unwrap();
        let blobs = BlobStore::open(Some(home.path()), None);
        let disk = rustix::fs::statvfs(home.path()).unwrap();
        blobs.check_reserve(1).unwrap();
        blobs.check_reserve(disk.f_blocks * disk.f_frsize - DISK_RESERVE / 2).unwrap_err();
    }

    #[test]
    fn concurrent_transfers_share_the_room_beyond_the_reserve() {
        let home = tempfile::tempdir().unwrap();
        let blobs = BlobStore { free_space: small_disk, ..BlobStore::open(Some(home.path()), None) };
        let mut first = blobs.begin(2 * MIB, None).unwrap();
        assert!(matches!(blobs.begin(2 * MIB, None), Err(FileError::Path(..))));
        first.push(&vec![7; 1 << 20]).unwrap();
        blobs.check(MIB).expect("written bytes count only once");
        drop(first);
        blobs.check(3 * MIB).unwrap();
    }

    #[test]
    fn a_transfer_gives_its_room_back_when_something_else_fills_the_disk() {
        let home = tempfile::tempdir().unwrap();
        let blobs = BlobStore { free_space: small_disk, ..BlobStore::open(Some(home.path()), None) };
        let mut incoming = blobs.begin(MIB, None).unwrap();
        incoming.push(b"first").unwrap();
        fs::File::create(home.path().join("files/other")).unwrap().set_len(3 * MIB).unwrap();
        incoming.push(b"second").unwrap_err();
        assert_eq!(small_disk(home.path()), Some(DISK_RESERVE));
    }

    /// Returns the free space of a disk that has 3 MiB for files.
    fn small_disk(home: &Path) -> Option<u64> {
        let files = fs::read_dir(home.join("files")).into_iter().flatten();
        (DISK_RESERVE + 3 * MIB).checked_sub(files.map(|file| file.unwrap().metadata().unwrap().len()).sum())
    }
}
