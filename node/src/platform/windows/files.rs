//! Symbolic links, and the place of a user's data.
//!
//! This mirrors `unix/files.rs`, so that callers need no `cfg`. Where Unix gets a link, for example to the current log
//! file, Windows goes without. Saved groups live directly under `%LOCALAPPDATA%`.

use std::io;
use std::path::Path;

/// Symbolic links need a privilege, so there are none.
pub(crate) fn replace_link(_: &Path, _: &str, _: &Path) -> io::Result<()> {
    Ok(())
}

pub(crate) const DATA_HOME: (&str, &str) = ("LOCALAPPDATA", "");
