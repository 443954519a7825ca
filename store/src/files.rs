//! Names the files of a data directory in one place, so that opening, backups and recovery agree on them.

use std::fs;
use std::io;
use std::path::PathBuf;

/// The paths of the files.
#[derive(Clone, Debug)]
pub(super) struct Files {
    pub(super) directory: PathBuf,
}

impl Files {
    /// Returns the file whose lock keeps other processes out.
    pub(super) fn lock(&self) -> PathBuf {
        self.directory.join("lock")
    }

    /// Returns the file with the member's private key.
    pub(super) fn identity(&self) -> PathBuf {
        self.directory.join("identity")
    }

    /// Returns the SQLite database with the log.
    pub(super) fn history(&self) -> PathBuf {
        self.directory.join("history.db")
    }

    /// Returns the file in which SQLite keeps the latest commits, until a checkpoint copies them into the database.
    pub(super) fn write_ahead_log(&self) -> PathBuf {
        self.directory.join("history.db-wal")
    }

    /// Returns the search index, which can be built again from the history.
    pub(super) fn search(&self) -> PathBuf {
        self.directory.join("search.db")
    }

    /// Returns the file that counts the synced commits, and so reveals a database that has lost some.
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
