//! Makes files private and durable on Windows, as far as it allows. `unix.rs` has the same functions for Unix.
//!
//! Several of them do little here. A new file inherits its permissions from its directory, for example, so a key is
//! only as private as the data directory. They exist so that callers need no `cfg`.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Seek as _, Write as _};
use std::os::windows::fs::OpenOptionsExt as _;
use std::path::Path;

use winapi_util::{Handle, file};

/// A file that can always be opened.
pub(crate) const NULL_DEVICE: &str = "NUL";

/// Without this flag, Windows does not open a directory.
const FILE_FLAG_BACKUP_SEMANTICS: u32 = 0x0200_0000;
/// Opens a symbolic link itself, and not its target.
const FILE_FLAG_OPEN_REPARSE_POINT: u32 = 0x0020_0000;
const ERROR_INVALID_FUNCTION: i32 = 1;
const ERROR_TOO_MANY_OPEN_FILES: i32 = 4;
const ERROR_ACCESS_DENIED: i32 = 5;
const ERROR_NOT_SUPPORTED: i32 = 50;
const ERROR_INVALID_PARAMETER: i32 = 87;
const WSAEMFILE: i32 = 10_024;

/// Returns the options for a file that is as private as its directory.
pub fn private_file() -> OpenOptions {
    OpenOptions::new()
}

/// Creates a directory that is as private as its parent.
///
/// # Errors
///
/// It exists, or its parent does not or may not be written.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    fs::create_dir(path)
}

/// Makes the names in a directory survive a loss of power, on file systems that can flush one.
///
/// # Errors
///
/// There is no such directory, or the disk fails.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    let opened = OpenOptions::new().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path);
    let Ok(directory) = opened else {
        // The user may write files there without having the right to change the directory itself.
        return fs::metadata(path).map(drop);
    };
    let Err(error) = directory.sync_all() else { return Ok(()) };
    match error.raw_os_error() {
        // Network shares and some other file systems cannot flush a directory.
        Some(ERROR_INVALID_FUNCTION | ERROR_ACCESS_DENIED | ERROR_NOT_SUPPORTED | ERROR_INVALID_PARAMETER) => Ok(()),
        _ => Err(error),
    }
}

/// Makes the content and the metadata of a file survive a loss of power.
///
/// # Errors
///
/// The disk fails or is full.
pub fn sync_file(file: &File) -> io::Result<()> {
    file.sync_all()
}

/// Makes the content of a file survive a loss of power.
///
/// # Errors
///
/// The disk fails or is full.
pub fn sync_content(file: &File) -> io::Result<()> {
    file.sync_data()
}

/// Returns the limit of open files: there is none.
pub fn raise_file_limit() -> Option<u64> {
    None
}

/// Returns the options for a path whose symbolic link must not be followed.
pub(crate) fn unlinked_file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.custom_flags(FILE_FLAG_OPEN_REPARSE_POINT);
    options
}

/// Access control lists are not inspected.
pub(crate) fn is_open_to_others(_: &Metadata) -> bool {
    false
}

/// Returns the numbers of a file's volume, and of the file there.
pub(crate) fn file_numbers(path: &Path) -> io::Result<(u64, u64)> {
    file::information(Handle::from_path_any(path)?).map(|found| (found.volume_serial_number(), found.file_index()))
}

pub(crate) fn file_len(path: &Path) -> io::Result<u64> {
    Ok(path.metadata()?.len())
}

pub(crate) fn write_at_start(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    file.rewind()?;
    file.write_all(bytes)
}

/// Windows cannot drop the pages of a file that is in use.
pub(crate) fn drop_from_cache(_: &File) {}

pub(crate) fn lacks_files(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(ERROR_TOO_MANY_OPEN_FILES | WSAEMFILE))
}

/// Only memory limits the number of threads.
pub(crate) fn lacks_threads(_: &io::Error) -> bool {
    false
}

/// Does nothing, because a new file inherits the access rights of its directory.
pub(crate) fn inherit_owner(_: &Path) -> io::Result<()> {
    Ok(())
}
