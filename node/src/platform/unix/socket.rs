//! Creates, finds and removes the file of the Unix socket through which commands such as `folkmoot status` ask a
//! member.
//!
//! Whoever can connect can act as the member. So the socket is for its user alone, and usually lies in that user's
//! private runtime directory.
//!
//! A socket's file and its process can each outlive the other. A killed member leaves its file behind, which
//! [`Socket::bind()`] replaces only if nobody answers there. A logout may delete the file of a running member, which
//! [`Socket::restore()`] creates again.

use std::fs::{self, DirBuilder, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::os::unix::net::UnixListener;
pub(crate) use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use rustix::process::geteuid;
use transport::runtime;

/// The longest `TMPDIR` below which the path of a socket still fits into 104 bytes. `scripts/spawn_mesh.sh` has it too.
const MAX_TMPDIR_BYTES: usize = 60;

/// What to do about a neighbour that cannot be reached. Without its permission, macOS says "No route to host".
pub(crate) const UNREACHABLE_ADVICE: &str = if cfg!(target_os = "macos") {
    "allow your terminal in System Settings > Privacy & Security > Local Network, or look at that member's firewall"
} else {
    "look at its firewall"
};

/// Why there is no [`directory`], and the remedy.
pub(crate) const NO_DIRECTORY: &str = "no such member was found: start `folkmoot open GROUP` or `folkmoot dev`; since \
    XDG_RUNTIME_DIR names no directory, any other member needs --config FILE or --control PATH, both at its start and here";

/// Returns this user's private directory for sockets, if the system has one. On macOS the temporary one is that.
pub(crate) fn directory() -> Option<PathBuf> {
    let temporary = || cfg!(target_os = "macos").then(std::env::temp_dir).filter(|path| is_private(path));
    std::env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from).or_else(temporary).filter(|path| path.is_dir())
}

/// Returns the [`directory`] of this user's login sessions. Under cron or `su`, no variable names it.
pub(crate) fn login_directory() -> Option<PathBuf> {
    Some(format!("/run/user/{}", geteuid().as_raw()).into())
}

/// Returns the path that stands in for a missing [`directory`]. Anybody could have created it, so check [`is_own`].
pub(crate) fn fallback_directory() -> Option<PathBuf> {
    let fits = |path: &PathBuf| path.is_absolute() && path.as_os_str().len() <= MAX_TMPDIR_BYTES;
    let temporary = Some(std::env::temp_dir()).filter(fits).unwrap_or_else(|| "/tmp".into());
    Some(temporary.join(format!("folkmoot-{}", geteuid().as_raw())))
}

/// Returns true for a directory that belongs to this user, is closed to others, and is not a symbolic link.
pub(crate) fn is_own(directory: &Path) -> bool {
    let owns = |found: Metadata| found.is_dir() && found.uid() == geteuid().as_raw();
    fs::symlink_metadata(directory).is_ok_and(owns) && is_private(directory)
}

fn is_private(directory: &Path) -> bool {
    fs::metadata(directory).is_ok_and(|found| found.mode() & 0o077 == 0)
}

/// Lets a UDP socket use a port beside those of other programs. macOS needs both options for that.
pub(crate) fn share_port(socket: &socket2::Socket) -> io::Result<()> {
    socket.set_reuse_address(true)?;
    socket.set_reuse_port(true)
}

pub(crate) fn connect(path: &Path) -> io::Result<UnixStream> {
    UnixStream::connect(path)
}

/// Returns true if the process at the other end is known to have exited. Only Linux tells.
#[cfg(target_os = "linux")]
pub(crate) fn has_peer_exited(stream: &runtime::UnixStream) -> bool {
    use nix::sys::socket::getsockopt;
    use nix::sys::socket::sockopt::PeerCredentials;
    // A process in another namespace has the id 0 here.
    let peer = getsockopt(stream, PeerCredentials).ok().and_then(|peer| rustix::process::Pid::from_raw(peer.pid()));
    let Some(peer) = peer else { return false };
    // In this order, a process that is reaped between the two questions fails the second.
    fs::read_to_string(format!("/proc/{}/stat", peer.as_raw_nonzero())).is_ok_and(|stat| is_exiting(&stat))
        || rustix::process::test_kill_process(peer) == Err(rustix::io::Errno::SRCH)
}

/// Reads the flag that the kernel sets before it closes a process's connections. On a busy host, the process becomes a
/// zombie only much later.
#[cfg(target_os = "linux")]
fn is_exiting(stat: &str) -> bool {
    const PF_EXITING: u64 = 0x4;
    // The flags are the seventh field after the name, which may itself contain anything.
    let flags = stat.rsplit_once(") ").and_then(|(_, fields)| fields.split(' ').nth(6)?.parse::<u64>().ok());
    flags.is_some_and(|flags| flags & PF_EXITING != 0)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn has_peer_exited(_: &runtime::UnixStream) -> bool {
    false
}

/// A listening socket of which only this user can make use. Its file goes when this is dropped.
#[derive(Debug)]
pub(crate) struct Socket {
    listener: UnixListener,
    path: PathBuf,
    /// The device and the number of the file.
    file: (u64, u64),
}

impl Socket {
    /// Listens at a path. Replaces a socket that nobody serves any longer, and creates the directory if it is missing.
    ///
    /// # Errors
    ///
    /// Another process serves a socket there, another file has the path, or the system refuses it.
    pub(crate) fn bind(path: &Path) -> io::Result<Self> {
        if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        }
        if is_abandoned(path) {
            fs::remove_file(path)?;
        }
        let listener = UnixListener::bind(path)?;
        fs::set_permissions(path, Permissions::from_mode(0o600))?;
        let file = identity(&fs::symlink_metadata(path)?);
        Ok(Self { listener, path: path.to_owned(), file })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Binds the path again if its file was deleted, as happens to a runtime directory at logout. Returns the new handle.
    pub(crate) fn restore(&mut self) -> io::Result<Option<runtime::UnixListener>> {
        if fs::exists(&self.path)? {
            return Ok(None);
        }
        *self = Self::bind(&self.path)?;
        self.listener().map(Some)
    }

    /// Returns a handle to accept clients with.
    pub(crate) fn listener(&self) -> io::Result<runtime::UnixListener> {
        Ok(self.listener.try_clone()?.into())
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        // By now the path may belong to another process.
        if fs::symlink_metadata(&self.path).is_ok_and(|found| identity(&found) == self.file) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn identity(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// Returns true for a socket that nobody serves: its process was killed.
fn is_abandoned(path: &Path) -> bool {
    // The system refuses a connection to an ordinary file as well.
    let is_socket = fs::symlink_metadata(path).is_ok_and(|found| found.file_type().is_socket());
    is_socket && UnixStream::connect(path).is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_socket_is_for_its_user_alone_and_goes_with_its_member() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("new/a.sock");
        let socket = Socket::bind(&path).unwrap();
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(&path), mode(path.parent().unwrap())), (0o600, 0o700));
        drop(socket);
        assert!(!path.exists());
    }

    #[test]
    fn only_a_socket_that_nobody_serves_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.sock");
        let first = Socket::bind(&path).unwrap();
        assert_eq!(Socket::bind(&path).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(first);
        // Without a `Socket`, the file stays as after a kill.
        drop(UnixListener::bind(&path).unwrap());
        drop(Socket::bind(&path).unwrap());
        fs::write(&path, "mine").unwrap();
        assert!(Socket::bind(&path).is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "mine");
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_process_counts_as_exited_before_it_is_a_zombie() {
        assert!(is_exiting("7 (a) b) R 1 7 7 0 -1 4195340 90 0"));
        assert!(!is_exiting("7 (a) b) R 1 7 7 0 -1 4194304 90 0"));
        assert!(!is_exiting(&fs::read_to_string("/proc/self/stat").unwrap()));
    }

    #[test]
    fn the_file_of_another_process_stays() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.sock");
        let first = Socket::bind(&path).unwrap();
        fs::remove_file(&path).unwrap();
        let second = Socket::bind(&path).unwrap();
        drop(first);
        assert!(path.exists());
        drop(second);
    }
}
