//! The files of a data directory.

use std::fs;
use std::io;
use std::path::PathBuf;

/// The paths of the files.
#[derive(Clone, Debug)]
pub(super) struct Files {
    pub(super) directory: PathBuf,
}

impl Files {
    pub(super) fn lock(&self) -> PathBuf {
        self.directory.join("lock")
    }

    pub(super) fn identity(&self) -> PathBuf {
        self.directory.join("identity")
    }

    pub(super) fn history(&self) -> PathBuf {
        self.directory.join("history.db")
    }

    pub(super) fn write_ahead_log(&self) -> PathBuf {
        self.directory.join("history.db-wal")
    }

    pub(super) fn search(&self) -> PathBuf {
        self.directory.join("search.db")
    }

    pub(super) fn mark(&self) -> PathBuf {
        self.directory.join("mark")
    }

    /// Deletes the mark, if there is one. It does not come back after a loss of power.
    pub(super) fn forget_mark(&self) -> io::Result<()> {
        match fs::remove_file(self.mark()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => crate::platform::sync_directory(&self.directory),
        }
    }

    /// Returns the path of the note about damage. The file exists only if a running member found some.
    pub(super) fn damaged(&self) -> PathBuf {
        self.directory.join("damaged")
    }
}
