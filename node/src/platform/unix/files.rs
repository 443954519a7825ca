//! Symbolic links, and the place of a user's data.

use std::path::Path;
use std::{fs, io};

/// Points a symbolic link to a target in one step, by way of the unused path `new`.
pub(crate) fn replace_link(link: &Path, target: &str, new: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, new)?;
    fs::rename(new, link)
}

/// The variable that names the user's home directory, and the path from there to the data of applications.
pub(crate) const DATA_HOME: (&str, &str) = ("HOME", ".local/share");
