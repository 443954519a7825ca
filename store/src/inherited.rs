//! Syncs what a member finds in its data directory, before it relies on that.
//!
//! A file that can be read need not be on disk. The last run may have been killed between a rename and its sync, or a
//! person may have just created or moved the directory. Suppose that the member started on such a directory, and
//! acknowledged entries. A loss of power could then take the whole directory away, although each commit in it was
//! synced.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::thread;

use tracing::warn;

use super::files::Files;
use crate::platform::{sync_directory, sync_file};

/// Syncs the directory and its own name, the database and its mark, the keys, the snapshots, and the names in `files`.
/// The contents of those could take long, and other members have copies.
///
/// The database must not be open yet, because closing a file releases SQLite's locks on it.
pub(super) fn sync(files: &Files) {
    let parent = files.directory.join("..");
    let secret = files.directory.join("secret");
    let state = files.directory.join("state");
    let blobs = files.directory.join("files");
    let snapshots = fs::read_dir(&state).into_iter().flatten().flatten().map(|entry| entry.path());
    let snapshots = snapshots.filter(|path| path.extension().is_some_and(|found| found == "snapshot"));
    let others =
        [files.history(), files.mark(), files.identity(), secret, state, blobs, files.directory.clone(), parent];
    let paths: Vec<_> = snapshots.chain(others).filter(|path| path.exists()).collect();
    // The holders of locks are waiting for this member. Side by side, the syncs take as long as one.
    thread::scope(|scope| {
        for path in &paths {
            let spawned = thread::Builder::new().spawn_scoped(scope, || sync_or_warn(path));
            // Without another thread, the sync is only slower.
            if spawned.is_err() {
                sync_or_warn(path);
            }
        }
    });
}

fn sync_or_warn(path: &Path) {
    // The parent may be closed to this user, or on a read-only file system that has no syncs.
    if let Err(error) = sync_if_present(path)
        && !matches!(
            error.kind(),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem | ErrorKind::InvalidInput
        )
    {
        warn!(%error, path = %path.display(), "cannot sync this path, so it may not survive a loss of power");
    }
}

fn sync_if_present(path: &Path) -> io::Result<()> {
    match fs::metadata(path) {
        Ok(found) if found.is_dir() => sync_directory(path),
        // Windows syncs only files that are open for writing.
        Ok(found) if found.is_file() => {
            let file = File::options().write(true).open(path).or_else(|_| File::open(path))?;
            sync_file(&file)
        }
        _ => Ok(()),
    }
}
