//! Turns a backup into a data directory, completely or not at all.
//!
//! Suppose that a restore is killed halfway, and the service then starts. If it found no `history.db`, it would found
//! an empty group that looks healthy. Filling another directory and renaming it is no way out, because the data
//! directory may be a mount point. So it is filled in place:
//!
//! 1. [`Restore::begin`] locks it, and writes a placeholder as `history.db`. That is no database, so a member of any
//!    release refuses to start there. It also tells the next restore that it may clear the directory.
//! 2. The caller copies the backup to a temporary name, checks it, and adds the shared files.
//! 3. [`Restore::finish`] renames the copy over the placeholder.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use overlay::wording::DATA_DIR;
use thiserror::Error;

use super::FileFolder;
use crate::error::Unusable;
use crate::files::Files;
use crate::lock::{DirectoryLock, LockError};
use crate::platform::{create_private_directory, inherit_owner, private_file, sync_directory, sync_file};

const PLACEHOLDER: &[u8] = b"A restore of this directory has not finished. Run `folkmoot restore` again.\n";

/// The name of the backup's copy until the restore is complete.
const STAGED: &str = "restore.unfinished";

/// The folder of shared files.
const SHARED: &str = "files";

/// A restore under way. Dropping it before [`finish`](Self::finish) removes all that it has made.
#[derive(Debug)]
pub struct Restore {
    files: Files,
    has_made_directory: bool,
    is_finished: bool,
    _lock: DirectoryLock,
}

/// The reasons why a directory takes no backup. Each message continues a sentence that begins with its name.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The directory holds a file of this name. It is unchanged.
    #[error("is not empty (it has {0}): stop its member and move the directory away, or choose another {DATA_DIR}")]
    Used(String),
    /// The directory cannot be created, locked or written.
    #[error(transparent)]
    Unusable(#[from] Unusable),
}

impl From<io::Error> for RestoreError {
    fn from(error: io::Error) -> Self {
        Self::Unusable(error.into())
    }
}

impl Restore {
    /// Takes a directory that is missing, is empty, or has only the remains of a killed restore.
    ///
    /// # Errors
    ///
    /// See [`RestoreError`].
    pub fn begin(directory: &Path) -> Result<Self, RestoreError> {
        let files = Files { directory: std::path::absolute(directory)? };
        let has_made_directory = make_directory(&files.directory)?;
        // The first look keeps a lock file out of somebody else's directory, and the second excludes a race.
        check_unused(&files)?;
        let lock = match DirectoryLock::take(&files.lock()) {
            Ok(lock) => lock,
            Err(LockError::Held(by)) => return Err(Unusable::Locked(by).into()),
            Err(LockError::Io(error)) => {
                release(&files, has_made_directory);
                return Err(error.into());
            }
        };
        check_unused(&files)?;
        let restore = Self { files, has_made_directory, is_finished: false, _lock: lock };
        restore.clear()?;
        restore.create_staged()?.write_all(PLACEHOLDER)?;
        restore.publish_staged()?;
        Ok(restore)
    }

    /// Creates the file that takes the backup's bytes.
    ///
    /// # Errors
    ///
    /// The disk fails or is full.
    pub fn create_staged(&self) -> io::Result<File> {
        private_file().write(true).create_new(true).open(self.staged())
    }

    /// Returns the path of that file, which the caller must [check](super::check()).
    pub fn staged(&self) -> PathBuf {
        self.files.directory.join(STAGED)
    }

    /// Returns the folder for the shared files, and creates it if necessary.
    ///
    /// # Errors
    ///
    /// The disk fails or is full.
    pub fn folder(&self) -> io::Result<FileFolder> {
        if !self.shared().is_dir() {
            create_private_directory(&self.shared())?;
        }
        Ok(FileFolder::at(&self.shared()))
    }

    /// Makes the directory ready for a member. What root has created goes to the owner of the directory around it.
    ///
    /// # Errors
    ///
    /// The disk fails or is full, in which case the restore is undone.
    pub fn finish(mut self) -> io::Result<()> {
        if self.has_made_directory {
            inherit_owner(&self.files.directory)?;
            sync_directory(&self.files.directory.join(".."))?;
        }
        if self.shared().is_dir() {
            inherit_owner(&self.shared())?;
            fs::read_dir(self.shared())?.try_for_each(|entry| inherit_owner(&entry?.path()))?;
        }
        inherit_owner(&self.files.lock())?;
        inherit_owner(&self.staged())?;
        sync_directory(&self.files.directory)?;
        // Everything else is on disk by now, so a member that finds the database finds the files too.
        self.publish_staged()?;
        self.is_finished = true;
        Ok(())
    }

    /// Replaces `history.db` by the staged file, atomically and durably.
    fn publish_staged(&self) -> io::Result<()> {
        sync_file(&File::options().write(true).open(self.staged())?)?;
        fs::rename(self.staged(), self.files.history())?;
        sync_directory(&self.files.directory)
    }

    /// Removes the staged file and the shared files. It tries both, and returns the first error.
    fn clear(&self) -> io::Result<()> {
        let removals = [fs::remove_file(self.staged()), fs::remove_dir_all(self.shared())];
        for removal in removals {
            match removal {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    fn shared(&self) -> PathBuf {
        self.files.directory.join(SHARED)
    }
}

impl Drop for Restore {
    fn drop(&mut self) {
        // The placeholder stays for as long as anything else does.
        if !self.is_finished && self.clear().is_ok() {
            let _ = fs::remove_file(self.files.history());
            release(&self.files, self.has_made_directory);
        }
    }
}

/// Removes the lock file, because one that root leaves behind would keep a service out of its directory.
fn release(files: &Files, has_made_directory: bool) {
    let _ = fs::remove_file(files.lock());
    if has_made_directory {
        let _ = fs::remove_dir(&files.directory);
    }
}

/// Returns true if the directory was missing.
fn make_directory(path: &Path) -> Result<bool, Unusable> {
    let Err(error) = create_private_directory(path) else { return Ok(true) };
    match error.kind() {
        _ if path.is_dir() => Ok(false),
        io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => Err(Unusable::NotADirectory),
        io::ErrorKind::NotFound => Err(Unusable::NoParent(path.parent().unwrap_or(path).into())),
        _ => Err(error.into()),
    }
}

/// Fails if the directory holds anything but what a killed restore or a fresh file system leaves there.
fn check_unused(files: &Files) -> Result<(), RestoreError> {
    let was_interrupted = is_placeholder(&files.history());
    if files.history().exists() && !was_interrupted {
        return Err(RestoreError::Used("history.db".into()));
    }
    for entry in fs::read_dir(&files.directory)? {
        match &*entry?.file_name().to_string_lossy() {
            "lost+found" | "lock" | STAGED => {}
            "history.db" | SHARED if was_interrupted => {}
            other => return Err(RestoreError::Used(other.into())),
        }
    }
    Ok(())
}

/// Returns true if a restore of this directory was killed.
pub(crate) fn is_unfinished(files: &Files) -> bool {
    // The file `mark` shows that a member has run here.
    let has_only_staged = files.directory.join(STAGED).exists() && !files.mark().exists();
    has_only_staged || is_placeholder(&files.history())
}

fn is_placeholder(path: &Path) -> bool {
    let mut bytes = [0; PLACEHOLDER.len()];
    // The size comes first: closing a database that this process uses would drop SQLite's locks on it.
    fs::metadata(path).is_ok_and(|found| found.len() == PLACEHOLDER.len() as u64)
        && File::open(path).and_then(|mut file| file.read_exact(&mut bytes)).is_ok()
        && bytes == PLACEHOLDER
}
