//! Keeps two processes from using one directory at the same time.
//!
//! If a member were started twice on one data directory, both processes would vote under the same id. So the first
//! takes a lock on a file there, and the second gets [`LockError::Held`], with the number of the process to end. The
//! system releases the lock when its process ends, so a crash leaves nothing to clean up.

use std::fs::{File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::path::Path;
use std::process;

use thiserror::Error;

use crate::platform;

/// Logs a warning if other users of this machine can read the directory.
pub fn warn_if_open(directory: &Path) {
    let is_open = std::fs::metadata(directory).is_ok_and(|found| platform::is_open_to_others(&found));
    if is_open {
        let path = directory.display();
        tracing::warn!("others on this machine may look into {path}: if they must not, chmod 700 {path}");
    }
}

/// A lock that lasts until it is dropped. The file stays: if it were deleted, two processes could lock two files of the
/// same name.
#[derive(Debug)]
pub struct DirectoryLock {
    file: File,
}

/// The reasons why this process did not get the lock.
#[derive(Debug, Error)]
pub enum LockError {
    /// Another process holds it. The field is its id, if it is known.
    #[error("another process{} uses it", .0.map(|id| format!(" ({id})")).unwrap_or_default())]
    Held(Option<u32>),
    /// The file could not be created or locked.
    #[error("{0}")]
    Io(io::Error),
}

impl DirectoryLock {
    /// Takes the lock without waiting, and creates the file if it is missing. Writes the id of this process into the
    /// file, for the error message of other processes.
    ///
    /// # Errors
    ///
    /// Another process holds the lock, or the file cannot be created or locked.
    pub fn take(path: &Path) -> Result<Self, LockError> {
        // The path might be a link to another user's file, which must not be overwritten. Opening does not truncate the
        // file either, because it may have the id of the present holder.
        let opened = platform::unlinked_file().read(true).write(true).create(true).truncate(false).open(path);
        let mut file = opened.map_err(LockError::Io)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(LockError::Held(holder(&mut file))),
            Err(TryLockError::Error(error)) => return Err(LockError::Io(error)),
        }
        file.set_len(0).and_then(|()| writeln!(file, "{}", process::id())).map_err(LockError::Io)?;
        Ok(Self { file })
    }
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        // Closing the file is not enough while a child process that is just starting has a copy of it.
        let _ = self.file.unlock();
    }
}

/// Reads the id of the process that holds the lock.
fn holder(file: &mut File) -> Option<u32> {
    let mut text = String::new();
    file.take(16).read_to_string(&mut text).ok()?;
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_held_once_and_free_when_it_is_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("lock");
        let lock = DirectoryLock::take(&path).unwrap();
        let Err(LockError::Held(by)) = DirectoryLock::take(&path) else { panic!("held twice") };
        assert_eq!(by, Some(process::id()));
        drop(lock);
        DirectoryLock::take(&path).unwrap();
    }
}
