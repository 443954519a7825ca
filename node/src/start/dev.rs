//! `folkmoot dev`: the directory of a throwaway group, and the instructions for using it.
//!
//! A developer who wants to try `folkmoot lock` or a Consul client should not have to set up a group first.
//! `folkmoot dev` runs one with a single member, whose data is deleted when it ends. The [`Scratch`] directory is at a
//! fixed path for each user, so that other commands find its socket without an option. [`greet()`] says that the group
//! is ready only once locks work, so that the commands which it prints succeed at once.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::{fs, io};

use folkmoot::text::escape;
use store::lock::{DirectoryLock, LockError};

use crate::display::links::links;
use crate::logs::diagnostics;
use crate::process::exit::Failure;
use crate::session::Member;
use crate::settings::place::Place;
use crate::settings::{Wanted, directories, installed};

/// How often the locks are tried before the start fails. Each try waits for 3 s.
const TRIES: usize = 10;

/// The data directory of a throwaway group, which is deleted when this is dropped.
pub(crate) struct Scratch {
    data: PathBuf,
    _lock: DirectoryLock,
}

impl Scratch {
    /// Gives a member an empty data directory, and a control socket where commands look for `dev`.
    ///
    /// # Errors
    ///
    /// This user already runs `dev`, or has no usable runtime directory.
    pub(crate) fn create(wanted: &mut Wanted) -> Result<Self, Failure> {
        let runtime = directories::create_runtime().map_err(|error| Failure::Directory(error.to_string()))?;
        let folder = runtime.join(directories::DEV);
        let unusable = |error: io::Error| Failure::Directory(format!("cannot use {}: {error}", folder.display()));
        fs::create_dir_all(&folder).map_err(unusable)?;
        let lock = DirectoryLock::take(&folder.join("lock")).map_err(|error| match error {
            LockError::Io(error) => unusable(error),
            LockError::Held(_) => Failure::Directory(format!(
                "the throwaway group is already running: {error}: end that, or give this one its own XDG_RUNTIME_DIR"
            )),
        })?;
        let data = folder.join("data");
        // A run that was killed has left its data behind.
        if data.exists() {
            fs::remove_dir_all(&data).map_err(unusable)?;
        }
        wanted.builder.config.data_dir = Some(data.clone());
        if wanted.control == Place::Usual {
            wanted.control = Place::At(folder.join(directories::SOCKET));
        }
        Ok(Self { data, _lock: lock })
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.data);
    }
}

/// Waits until locks work, and then says how to use the group.
pub(super) async fn greet(member: &Member, consul: Option<SocketAddr>) -> Result<(), Failure> {
    let mut tries = 1;
    while let Err(error) = member.node.locks().await {
        if tries == TRIES {
            return Err(Failure::Directory(format!("the throwaway group did not start: {error}: check its disk")));
        }
        tries += 1;
    }
    diagnostics::tell("a throwaway group is ready; Ctrl-C ends it and deletes its data");
    if let Some(socket) = &member.socket {
        let choice = if !socket.parent().is_some_and(|folder| folder.ends_with(directories::DEV)) {
            format!(" --control {}", socket.display())
        } else if installed::traces().is_empty() {
            String::new()
        } else {
            format!(" --group {}", member.node.group())
        };
        diagnostics::tell(&escape(&format!("  locks:   folkmoot lock a{choice} -- true")));
        diagnostics::tell(&escape(&format!("  control: {}", socket.display())));
    }
    if let Some(address) = consul {
        diagnostics::tell(&format!("  Consul:  CONSUL_HTTP_ADDR={address}"));
    }
    if let Some(links) = links() {
        diagnostics::tell(&format!("  page:    {}", links.owner));
    }
    Ok(())
}
