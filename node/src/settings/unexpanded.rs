//! Paths that only a shell would have expanded.
//!
//! Somebody who writes `FOLKMOOT_LOG_DIR=~/logs` means their home directory. But no shell reads a settings file, and bash
//! does not expand `--log-dir=~/logs` either. Taken as it stands, that path makes a folder called `~`.

use std::path::{Path, PathBuf};

/// Returns true if a path begins with something that a shell would have replaced.
pub(crate) fn is_for_a_shell(path: &str) -> bool {
    path.starts_with(['~', '$'])
}

/// Returns where a path leads from `directory` if it is taken as it stands.
pub(crate) fn literally(path: &str, directory: &Path) -> PathBuf {
    let joined = directory.join(path);
    std::path::absolute(&joined).unwrap_or(joined)
}

/// Refuses such a path. Relative paths start at `directory`.
///
/// The error says where earlier versions have put the data. Somebody who only corrected the path would otherwise start
/// a member without its history.
pub(crate) fn refuse(path: &str, directory: &Path) -> Result<(), String> {
    if !is_for_a_shell(path) {
        return Ok(());
    }
    Err(format!(
        "nothing expands the {} in `{path}`: write the whole path; version 0.1.6 used {}, so write that or move what is \
         there",
        &path[..1],
        literally(path, directory).display()
    ))
}
