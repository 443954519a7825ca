//! The links by which commands find the members that were started with `--config`.
//!
//! The socket of such a member usually lies beside its settings, which may be anywhere. A `folkmoot lock` that lacks the
//! option would overlook it, and could take its lock in another group. So the member keeps a link to its socket in the
//! user's runtime directory. The link of a member that was killed stays, as its socket does.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{fs, io};

use transport::runtime::spawn_thread;

use super::directories::{self, entries};
use super::place;
use crate::platform::files;

/// The folder of the links in a runtime directory. They lie apart, so that they can be told from other sockets.
const FOLDER: &str = "configured";

/// The time between checks that the link still exists. A runtime directory is deleted when its user logs out.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The longest path by which a socket can be reached on every system.
const MAX_SOCKET_PATH_BYTES: usize = 103;

/// A member's link, which exists until this is dropped.
pub(crate) struct Link {
    stop: Sender<()>,
    keeper: Option<JoinHandle<()>>,
}

/// The socket of a member that was started with `--config`. It may have been killed since.
pub(crate) struct Linked {
    link: PathBuf,
    /// The canonical path of the socket.
    pub(crate) socket: PathBuf,
}

impl Link {
    /// Links the socket of this process's member.
    ///
    /// # Errors
    ///
    /// The user has no usable runtime directory, or the system refuses the link or a thread.
    pub(crate) fn create(socket: &Path) -> io::Result<Self> {
        let socket = fs::canonicalize(socket)?;
        let mut link = write_link(&socket)?;
        let (stop, stopped) = mpsc::channel();
        let keep = move || {
            while stopped.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if !link.is_symlink() {
                    link = write_link(&socket).unwrap_or(link);
                }
            }
            let _ = fs::remove_file(link);
        };
        Ok(Self { stop, keeper: Some(spawn_thread("control-link", keep)?) })
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        if let Some(keeper) = self.keeper.take() {
            let _ = keeper.join();
        }
    }
}

impl Linked {
    /// Returns the path to connect to. A socket in a deep folder can be reached only through its link.
    pub(crate) fn address(&self) -> &Path {
        if self.socket.as_os_str().len() <= MAX_SOCKET_PATH_BYTES { &self.socket } else { &self.link }
    }
}

/// Returns the linked sockets that still exist, each once.
pub(crate) fn all() -> Vec<Linked> {
    let mut all: Vec<Linked> = Vec::new();
    for link in directories::runtimes().flat_map(|runtime| entries(runtime.join(FOLDER))) {
        if let Ok(socket) = fs::canonicalize(&link)
            && all.iter().all(|other| other.socket != socket)
        {
            all.push(Linked { link, socket });
        }
    }
    all
}

/// Returns the path of the new link. Its name follows from the socket, so a restart replaces that of a killed run.
fn write_link(socket: &Path) -> io::Result<PathBuf> {
    let folder = directories::create_runtime()?.join(FOLDER);
    fs::create_dir_all(&folder)?;
    let target = socket.to_string_lossy();
    let link = folder.join(place::file_name(FOLDER, &target));
    let unfinished = link.with_extension("unfinished");
    let _ = fs::remove_file(&unfinished);
    files::replace_link(&link, &target, &unfinished)?;
    Ok(link)
}
