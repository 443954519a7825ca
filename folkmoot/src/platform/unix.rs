//! The owners and permissions of files on Unix, and the room for more.
//!
//! Callers use these to refuse a secret that other users could read, to warn of a disk that is nearly full, and to
//! share out the file descriptors. `windows.rs` has the same functions, so the callers need no `cfg`.

use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown};
use std::path::Path;

use rustix::fs::{OFlags, fcntl_setfl, statvfs};
use rustix::process::{Resource, geteuid, getrlimit};

/// Opens a file for reading. A pipe without a writer does not stop the caller here.
pub(crate) fn open_at_once(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(OFlags::NONBLOCK.bits().cast_signed()).open(path)
}

/// Makes reads of a pipe from [`open_at_once`] wait for its writer.
pub(crate) fn make_blocking(file: &File) -> io::Result<()> {
    Ok(fcntl_setfl(file, OFlags::empty())?)
}

/// Returns the owner of a file, unless that is this user.
pub fn other_owner(found: &Metadata) -> Option<u32> {
    Some(found.uid()).filter(|owner| *owner != geteuid().as_raw())
}

/// Returns true if an open file has been deleted or replaced.
pub(crate) fn is_unlinked(found: &Metadata) -> bool {
    found.nlink() == 0
}

pub(crate) fn mode(found: &Metadata) -> u32 {
    found.mode()
}

/// Sets a file's permissions.
pub fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(mode))
}

/// Gives a file the owner, the group and the permissions of another.
///
/// Few processes may change an owner, and the Debian unit forbids even the attempt. So that is tried only if there is a
/// difference, and a refusal counts only if it changes who has access: root reads any file, and a group may have no
/// rights.
pub(crate) fn copy_access(from: &Metadata, to: &File) -> io::Result<()> {
    let new = to.metadata()?;
    let owner = Some(from.uid()).filter(|owner| *owner != new.uid());
    let group = Some(from.gid()).filter(|group| *group != new.gid());
    let matters = owner.is_some_and(|owner| owner != 0) || (group.is_some() && from.mode() & 0o070 != 0);
    if owner.or(group).is_some() {
        fchown(to, owner, group).or_else(|refusal| if matters { Err(refusal) } else { Ok(()) })?;
    }
    to.set_permissions(from.permissions())
}

/// Returns the bytes that this user may still write to a directory's disk, if the system says.
pub fn free_space(directory: &Path) -> Option<u64> {
    statvfs(directory).ok().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Returns the used part of a directory's disk, as `df` counts it: 1 means that this user can write no more.
pub(crate) fn used_space_ratio(directory: &Path) -> Option<f64> {
    let disk = statvfs(directory).ok()?;
    // The blocks that are reserved for root count neither as used nor as available.
    let used = disk.f_blocks.saturating_sub(disk.f_bfree);
    let usable = used.saturating_add(disk.f_bavail);
    if usable == 0 { None } else { Some(used as f64 / usable as f64) }
}

/// Returns the files that this user may still create there. Some file systems, such as Btrfs, do not count them.
pub(crate) fn free_inodes(directory: &Path) -> Option<u64> {
    statvfs(directory).ok().filter(|disk| disk.f_files > 0).map(|disk| disk.f_favail)
}

/// Returns the most files and connections that this process may open, unless there is no limit.
pub(crate) fn limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}
