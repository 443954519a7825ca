//! Moves a damaged store out of the way, so that the next start can begin as a new member.
//!
//! A member must not go on with a database that may have forgotten its promises. But that database may hold the last
//! copy of some messages, so this module deletes nothing. The files go into a new folder in the data directory, whose
//! name is `damaged-` and the time. `folkmoot doctor` reports such folders until somebody removes them.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::time::SystemTime;

use group::Timestamp;

use super::files::Files;
use super::platform::sync_directory;

/// The beginning of the name of every folder with damaged data.
pub(super) const STORE: &str = "damaged-";

/// The same for a folder with only the records of the chat.
pub(super) const FACTS: &str = "damaged-facts-";

/// The most stores that one millisecond can have moved aside.
const MAX_TRIES: usize = 100;

/// Moves all files of a store but the lock into a new directory beside them. Returns that directory, or `None` if there
/// are no files.
pub(super) fn move_aside(files: &Files) -> io::Result<Option<PathBuf>> {
    let found: Vec<PathBuf> = paths(files).into_iter().filter(|path| path.exists()).collect();
    if found.is_empty() {
        return Ok(None);
    }
    let target = make_target(files, STORE)?;
    for path in found {
        if let Some(name) = path.file_name() {
            fs::rename(&path, target.join(name))?;
        }
    }
    // The target comes first, so that after a power loss each file is in at least one of the two directories.
    sync_directory(&target)?;
    sync_directory(&files.directory)?;
    Ok(Some(target))
}

/// Returns the paths of a store's files. The database comes first: if a later move fails, the files left behind are
/// useless without it.
fn paths(files: &Files) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for database in [files.history(), files.search()] {
        for suffix in ["", "-wal", "-shm"] {
            let mut path = database.clone().into_os_string();
            path.push(suffix);
            paths.push(path.into());
        }
    }
    paths.extend([files.mark(), files.identity(), files.damaged(), files.directory.join("state")]);
    paths
}

/// Returns the folders with damaged data, the oldest of each kind first.
pub(super) fn list(files: &Files, prefix: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(&files.directory).into_iter().flatten().flatten();
    let found = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix));
    let mut folders: Vec<_> = found.map(|entry| entry.path()).collect();
    folders.sort();
    folders
}

/// Returns the folders with whole stores, the oldest first.
pub(super) fn stores(files: &Files) -> Vec<PathBuf> {
    // One prefix begins with the other, so the list of stores would include these.
    let facts = list(files, FACTS);
    list(files, STORE).into_iter().filter(|folder| !facts.contains(folder)).collect()
}

/// Creates a folder that is named by a prefix and the time. If that name is taken, it adds a number.
pub(super) fn make_target(files: &Files, prefix: &str) -> io::Result<PathBuf> {
    let now = Timestamp::from(SystemTime::now()).to_string().replace(':', "-");
    let mut attempt = 0;
    loop {
        let suffix = if attempt == 0 { String::new() } else { format!("-{attempt}") };
        let target = files.directory.join(format!("{prefix}{now}{suffix}"));
        match fs::create_dir(&target) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && attempt < MAX_TRIES => attempt += 1,
            made => return made.map(|()| target),
        }
    }
}
