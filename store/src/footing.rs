//! Notices when the files of an open store are deleted, moved or replaced.
//!
//! Suppose that somebody removes the data directory while its member runs. On Unix, writes and syncs to the open files
//! still succeed, but all of it is lost when the process ends. The member would go on acknowledging entries that it
//! cannot keep.
//!
//! So [`Footing`] remembers which file each path led to, and the writer checks that after every commit, before it
//! answers. If the directory is put back, the check passes again, and the store goes on.

use std::path::PathBuf;
use std::sync::Arc;

use thiserror::Error;

use super::files::Files;
use crate::file_id::FileId;

/// The open files: their paths and their identities.
#[derive(Clone, Debug)]
pub(super) struct Footing(Arc<[(PathBuf, Option<FileId>)]>);

/// A path no longer leads to the file that was opened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{} was deleted, moved or replaced while in use: put it back, or start this member again", .0.display())]
pub(super) struct Lost(PathBuf);

impl Footing {
    /// Notes the files that are open. One of them is the lock: without it, another process might take the directory.
    pub(super) fn new(files: &Files) -> Self {
        let log = files.history().with_extension("db-wal");
        Self([files.history(), log, files.lock()].map(|path| (path.clone(), FileId::at(&path).ok())).into())
    }

    /// Checks that all files are still in place. This takes some microseconds, while a sync takes hundreds at least.
    ///
    /// # Errors
    ///
    /// A file was deleted, moved or replaced. The error names the first one.
    pub(super) fn check(&self) -> Result<(), Lost> {
        for (path, opened) in self.0.iter() {
            let is_in_place = opened.is_some() && FileId::at(path).ok() == *opened;
            if !is_in_place {
                return Err(Lost(path.clone()));
            }
        }
        Ok(())
    }
}
