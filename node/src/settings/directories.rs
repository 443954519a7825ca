//! The user's own directories, in which `open`, `dev` and `spawn_mesh.sh` leave what other commands must find.
//!
//! After `folkmoot open team` in one terminal, `folkmoot status` in another must find that member without being given a
//! path. So both derive the same places from the environment: a data directory for the groups that `open` saves, and a
//! private runtime directory for control sockets and for the presence files that members lock while they run.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use folkmoot::internal::RuntimeDirectories;

use super::place;
use crate::platform::{files, socket};
use crate::process::exit::Failure;

/// The folder of `folkmoot dev` in a runtime directory. It lies apart, where no search for ordinary members finds it.
pub(crate) const DEV: &str = "dev";

/// The name of the control socket in that folder, and of the link to one in the directory of a saved group.
pub(crate) const SOCKET: &str = "control.sock";

/// Returns the directory that holds one directory for each saved group. It may not exist yet.
///
/// # Errors
///
/// The user has no home directory.
pub(crate) fn data() -> Result<PathBuf, Failure> {
    // The XDG specification says to ignore relative paths.
    let absolute = |variable| env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    let (home, below) = files::DATA_HOME;
    let in_home = || absolute(home).filter(|home| home.is_dir()).map(|home| home.join(below));
    absolute("XDG_DATA_HOME").or_else(in_home).map(|data| data.join("folkmoot")).ok_or_else(|| {
        Failure::Arguments(format!(
            "there is no home directory to save the group in: set {home} or XDG_DATA_HOME, or give --data-dir"
        ))
    })
}

/// Returns this user's runtime directory, and creates it if necessary.
///
/// # Errors
///
/// It cannot be created, or other users have access to it.
pub(crate) fn create_runtime() -> io::Result<PathBuf> {
    let mut failure = io::Error::new(io::ErrorKind::Unsupported, socket::NO_DIRECTORY);
    // After `su`, XDG_RUNTIME_DIR may still name another user's directory.
    for path in [place::directory(), socket::fallback_directory()].into_iter().flatten() {
        // The program's umask keeps others out.
        let why = match fs::create_dir(&path) {
            _ if socket::is_own(&path) => return Ok(path),
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => error.to_string(),
            _ => "it is not a private directory of this user".into(),
        };
        failure = io::Error::other(format!("cannot use {}: {why}: set XDG_RUNTIME_DIR or TMPDIR", path.display()));
    }
    Err(failure)
}

/// Returns the runtime directories that exist. There can be several, because terminals differ in their environments.
pub(crate) fn runtimes() -> impl Iterator<Item = PathBuf> {
    possible_runtimes().filter(|path| socket::is_own(path))
}

/// Returns the runtime directories for presence files, unless this user can have none.
pub(crate) fn for_presence() -> Option<RuntimeDirectories> {
    let own = create_runtime().ok()?;
    // These need not exist yet, because a member in another terminal may create one later.
    let others = possible_runtimes().filter(|path| *path != own && (socket::is_own(path) || !path.exists())).collect();
    Some(RuntimeDirectories { own, others })
}

fn possible_runtimes() -> impl Iterator<Item = PathBuf> {
    let usual = place::directory().or_else(|| Some(socket::login_directory()?.join("folkmoot")));
    [usual, socket::fallback_directory()].into_iter().flatten()
}

/// Lists a directory. One that cannot be read counts as empty.
pub(crate) fn entries(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
