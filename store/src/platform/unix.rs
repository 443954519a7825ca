//! Makes files private and durable on Linux and macOS. `windows.rs` has the same functions for Windows.
//!
//! The standard library alone is not enough for that. Its sync fails on a Mac's network share, for example, so a backup
//! to one would fail too. And a new file's name survives a loss of power only once its directory is synced as well.

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use rustix::fs::OFlags;
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// A file that can always be opened.
pub(crate) const NULL_DEVICE: &str = "/dev/null";

/// The limit of open files to ask for where the system names no maximum. macOS refuses more.
const OPEN_MAX: u64 = 10_240;

/// Returns the options for a file that only its owner may use.
pub fn private_file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

/// Creates a directory that only its owner may use.
///
/// # Errors
///
/// It exists, or its parent does not or may not be written.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}

/// Makes the names in a directory survive a loss of power. On macOS this flushes the drive's cache too.
///
/// # Errors
///
/// The directory cannot be opened, or the disk fails.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    sync_file(&File::open(path)?)
}

/// Makes the content and the metadata of a file survive a loss of power. Use it in place of [`File::sync_all`].
///
/// # Errors
///
/// The disk fails or is full.
pub fn sync_file(file: &File) -> io::Result<()> {
    or_plain_fsync(file, file.sync_all())
}

/// Makes the content of a file survive a loss of power. Use it in place of [`File::sync_data`].
///
/// # Errors
///
/// The disk fails or is full.
pub fn sync_content(file: &File) -> io::Result<()> {
    or_plain_fsync(file, file.sync_data())
}

/// Repeats a sync as a plain `fsync` if the file system does not support the first kind.
///
/// On macOS, the standard library syncs with `F_FULLFSYNC`, which SMB, WebDAV and ZFS refuse, each with an error of its
/// own. Any other error stands: the system reports lost data only once, so a second sync could succeed falsely.
fn or_plain_fsync(file: &File, first: io::Result<()>) -> io::Result<()> {
    let error = first.as_ref().err().and_then(Errno::from_io_error);
    match error {
        Some(Errno::NOTSUP | Errno::INVAL | Errno::NOTTY) => Ok(rustix::fs::fsync(file)?),
        _ => first,
    }
}

/// Raises the limit of open files as far as possible, and returns it unless there is none.
pub fn raise_file_limit() -> Option<u64> {
    let limit = getrlimit(Resource::Nofile);
    let wanted = limit.maximum.or(limit.current.map(|current| current.max(OPEN_MAX)));
    if setrlimit(Resource::Nofile, Rlimit { current: wanted, ..limit }).is_ok() { wanted } else { limit.current }
}

/// Returns the options for a path that must not be a symbolic link.
pub(crate) fn unlinked_file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
    options
}

/// Gives what root has created to the owner of the directory that holds it, so that a service can use what root has
/// restored for it. Does nothing for other users.
pub(crate) fn inherit_owner(path: &Path) -> io::Result<()> {
    let parent = fs::metadata(path.parent().unwrap_or(path))?;
    if rustix::process::geteuid().is_root() && parent.uid() != 0 {
        std::os::unix::fs::lchown(path, Some(parent.uid()), Some(parent.gid()))?;
    }
    Ok(())
}

/// Returns true if the file's group or other users have any permission.
pub(crate) fn is_open_to_others(found: &Metadata) -> bool {
    found.mode() & 0o077 != 0
}

/// Returns the numbers of a file's device, and of the file there.
pub(crate) fn file_numbers(path: &Path) -> io::Result<(u64, u64)> {
    // Once a file's times have been read, Linux updates them at its next write, and the sync after that takes longer.
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxFlags, makedev, statx};
        if let Ok(found) = statx(CWD, path, AtFlags::empty(), StatxFlags::INO) {
            return Ok((makedev(found.stx_dev_major, found.stx_dev_minor), found.stx_ino));
        }
    }
    fs::metadata(path).map(|found| (found.dev(), found.ino()))
}

/// Returns the length of a file. Like [`file_numbers`], it avoids reading the file's times.
pub(crate) fn file_len(path: &Path) -> io::Result<u64> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxFlags, statx};
        if let Ok(found) = statx(CWD, path, AtFlags::empty(), StatxFlags::SIZE) {
            return Ok(found.stx_size);
        }
    }
    Ok(fs::metadata(path)?.len())
}

pub(crate) fn write_at_start(file: &File, bytes: &[u8]) -> io::Result<()> {
    file.write_all_at(bytes, 0)
}

/// Makes the next read of a file come from the disk, on systems that allow this.
pub(crate) fn drop_from_cache(file: &File) {
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    #[cfg(not(target_os = "linux"))]
    let _ = file;
}

/// Returns true if the process or the system has reached its limit of open files.
pub(crate) fn lacks_files(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

/// Returns true for the error with which the system refuses another thread.
pub(crate) fn lacks_threads(error: &io::Error) -> bool {
    Errno::from_io_error(error) == Some(Errno::AGAIN)
}
