//! The functions of `unix.rs` for Windows, where most of them have nothing to do.
//!
//! A file there inherits the access control list of its directory, which is neither checked nor changed. So every file
//! passes for a private one of this user. Free space and the limit on open files count as unknown.

use std::fs::{File, Metadata};
use std::io;
use std::path::Path;

pub(crate) fn open_at_once(path: &Path) -> io::Result<File> {
    File::open(path)
}

pub(crate) fn make_blocking(_: &File) -> io::Result<()> {
    Ok(())
}

/// Returns `None`, because owners are not checked.
pub fn other_owner(_: &Metadata) -> Option<u32> {
    None
}

/// Returns false, because only presence files are asked about, and Windows has no runtime directory for them.
pub(crate) fn is_unlinked(_: &Metadata) -> bool {
    false
}

/// Returns the mode of a private file, so that the checks of permissions pass.
pub(crate) fn mode(_: &Metadata) -> u32 {
    0o600
}

/// Fails, because Windows has no file modes.
pub fn set_mode(_: &Path, _: u32) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "Windows has no file modes: leave out --log-mode"))
}

pub(crate) fn copy_access(_: &Metadata, _: &File) -> io::Result<()> {
    Ok(())
}

/// Returns `None`, because free space is not measured.
pub fn free_space(_: &Path) -> Option<u64> {
    None
}

pub(crate) fn used_space_ratio(_: &Path) -> Option<f64> {
    None
}

pub(crate) fn free_inodes(_: &Path) -> Option<u64> {
    None
}

pub(crate) fn limit() -> Option<u64> {
    None
}
