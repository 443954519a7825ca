//! A saved group: an ordinary data directory, with a profile that holds the choices of `folkmoot open`.
//!
//! The first `folkmoot open crew` asks for a name and an invitation. The [`Profile`], in `open.json`, keeps what the
//! member's store does not, so that the same command later resumes the group without any option.
//!
//! The profile and the secret are written before the member starts and locks its store. So a [`SavedGroup`] holds a
//! lock of its own, which keeps a second `folkmoot open crew` from changing them meanwhile.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use folkmoot::internal::private_file;
use folkmoot::{Address, Name, OpenError, PrivateFile, StartError};
use serde::{Deserialize, Serialize};
use store::lock::{DirectoryLock, LockError};

use super::directories;
use crate::platform::files;
use crate::process::exit::Failure;

const PROFILE: &str = "open.json";

/// Guards the profile and the secret, which are written before the store takes its own lock.
const LOCK: &str = "open.lock";

/// The longest profile, in bytes.
const MAX_PROFILE_BYTES: usize = 16 * 1024;

/// What `folkmoot open` remembers. The store has the rest: the identity, the history, the peers and the peer port.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Profile {
    /// True until the first start has succeeded. Meanwhile the user may try again, or choose differently.
    pub(crate) is_pending: bool,
    pub(crate) name: Option<String>,
    /// The name before the first `nick`, which alert rules may still use.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) original_name: Option<String>,
    pub(crate) web_port: Option<u16>,
    /// The secret file, if it is not the one in the data directory.
    pub(crate) secret_file: Option<PathBuf>,
    /// The addresses through which the member first joined. Empty if it created the group.
    pub(crate) seeds: Vec<Address>,
    /// The fingerprint of its invitation, which a script may give again at every start.
    pub(crate) invitation: Option<String>,
    /// The last `--rejoin`, which a script may repeat too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rejoined: Option<Rejoined>,
}

/// The fingerprints of an invitation and of the secret that it brought. They differ for a one-time invitation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Rejoined {
    pub(crate) invitation: String,
    pub(crate) secret: String,
}

/// How a saved group comes by another secret.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SecretChange {
    /// This member makes one.
    New,
    /// An invitation brings it.
    Rejoin,
}

impl SecretChange {
    pub(crate) fn option(self) -> &'static str {
        match self {
            Self::New => "--new-secret",
            Self::Rejoin => "--rejoin",
        }
    }
}

impl Profile {
    /// Reads the profile in a directory, if there is one.
    pub(crate) fn read(directory: &Path) -> Result<Option<Self>, Failure> {
        let path = directory.join(PROFILE);
        if !path.exists() {
            return Ok(None);
        }
        let text = PrivateFile::open_readable(&path)?.read(MAX_PROFILE_BYTES)?;
        serde_json::from_str(&text).map(Some).map_err(|error| {
            let remedy = "delete that file, and open the group again with your --name";
            Failure::Directory(format!("{} is damaged: {error}: {remedy}", path.display()))
        })
    }

    /// Returns the original name of a member that opens as `name`. A different `--name` makes a fresh start.
    pub(crate) fn original_of(&self, name: &Name) -> Option<Name> {
        if self.name.as_deref() != Some(name.as_str()) {
            return None;
        }
        self.original_name.as_ref()?.parse().ok()
    }
}

/// Returns the directory in which a group is saved, or will be.
///
/// # Errors
///
/// The user has no home directory, or the directory belongs to a group whose name differs only in case.
pub(crate) fn directory_of(group: &str) -> Result<PathBuf, Failure> {
    let data = directories::data()?;
    let directory = data.join(group);
    // `crew` and `Crew` are two groups, but macOS and Windows find one folder under both names. Its canonical path has
    // the spelling with which it was created.
    let (Ok(real_data), Ok(real_directory)) = (data.canonicalize(), directory.canonicalize()) else {
        return Ok(directory);
    };
    // A link may lead to a folder of any name on another disk.
    let Ok(owner) = real_directory.strip_prefix(&real_data) else { return Ok(directory) };
    let owner = owner.to_string_lossy();
    if owner != group && owner.to_lowercase() == group.to_lowercase() {
        return Err(Failure::Arguments(format!(
            "{} is the folder of the group {owner}, and {group} would be another group: run `folkmoot open {owner}`, or \
             give {group} a folder of its own with --data-dir",
            data.join(&*owner).display()
        )));
    }
    Ok(directory)
}

/// Returns the directories of the user's saved groups, without those that were never opened successfully.
pub(crate) fn all() -> Vec<PathBuf> {
    let mut all = directories::data().map(directories::entries).unwrap_or_default();
    all.retain(|path| Profile::read(path).map_or(true, |profile| profile.is_some_and(|profile| !profile.is_pending)));
    all.sort();
    all
}

/// Lists their names for a person, if there are any.
pub(crate) fn names() -> Option<String> {
    let all = all();
    let names: Vec<_> = all.iter().filter_map(|path| path.file_name()?.to_str()).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// The directory of a saved group, which no other process can open while this value lives.
#[derive(Clone, Debug)]
pub(crate) struct SavedGroup {
    pub(crate) directory: PathBuf,
    /// The change of the secret with which this run begins.
    pub(crate) change: Option<SecretChange>,
    _lock: Arc<DirectoryLock>,
}

impl SavedGroup {
    /// Locks a directory, and creates it if necessary.
    pub(crate) fn lock(directory: &Path, group: &str) -> Result<Self, Failure> {
        let unusable = |error: io::Error| StartError::from(OpenError { path: directory.into(), why: error.into() });
        fs::create_dir_all(directory).map_err(unusable)?;
        match DirectoryLock::take(&directory.join(LOCK)) {
            Ok(lock) => Ok(Self { directory: directory.into(), change: None, _lock: lock.into() }),
            Err(LockError::Io(error)) => Err(unusable(error).into()),
            Err(held @ LockError::Held(_)) => Err(Failure::Directory(format!(
                "the group {group} is already open: {held}: chat there or with `folkmoot say`, or end that process first"
            ))),
        }
    }

    pub(crate) fn write(&self, profile: &Profile) -> Result<(), Failure> {
        let path = self.directory.join(PROFILE);
        let failed = |why: String| Failure::Directory(format!("cannot save the group: {why}"));
        let text = serde_json::to_string_pretty(profile).map_err(|error| failed(error.to_string()))? + "\n";
        let write = if path.exists() { private_file::replace } else { private_file::create };
        write(&path, &text).map_err(|error| failed(error.to_string()))
    }

    /// Leaves a link to the control socket, so that commands find it whatever their runtime directory is.
    pub(crate) fn link_socket(&self, socket: &Path) -> io::Result<()> {
        let link = fs::canonicalize(&self.directory)?.join(directories::SOCKET);
        let socket = fs::canonicalize(socket)?;
        if socket == link {
            return Ok(());
        }
        let unfinished = link.with_extension("unfinished");
        let _ = fs::remove_file(&unfinished);
        files::replace_link(&link, &socket.to_string_lossy(), &unfinished)
    }
}
