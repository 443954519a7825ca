//! Symbolic links, and the place of a user's data.
//!
//! Some links point to whatever is current, such as the log file or a member's control socket. A reader must never find
//! such a link missing, so it is replaced by a rename. Windows has a file with the same two items.

use std::path::Path;
use std::{fs, io};

/// Points a symbolic link to a target in one step, by way of the unused path `new`.
pub(crate) fn replace_link(link: &Path, target: &str, new: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, new)?;
    fs::rename(new, link)
}

/// The variable that names the user's home directory, and the path from there to the data of applications.
pub(crate) const DATA_HOME: (&str, &str) = ("HOME", ".local/share");
