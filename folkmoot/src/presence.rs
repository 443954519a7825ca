//! The presence files on this machine, by which the members of one user prove that they run or have ended.
//!
//! Suppose that two of three members without data directories are killed. Their votes are gone for good, but over the
//! network the third cannot tell them from members that are cut off. On one machine the kernel can: each member holds a
//! lock on its file for as long as it runs, so an unlocked file proves its end. The survivor can then go on by itself.
//!
//! The files are in a folder of the user's private runtime directory. This module only writes, reads and deletes them.
//! [`member::healing`] says what they hold, and decides what follows from them.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use history::sha256;
use member::healing::{self, Found, PresenceFile};
use overlay::{Address, PeerId};
use tracing::debug;
use transport::runtime;

use crate::platform;

const LOG_TARGET: &str = "node::presence";

/// The folder of the files, in a runtime directory.
const FOLDER: &str = "presence";

/// The extension of a file that is still being written, and so is nobody's presence file yet.
const DRAFT: &str = "new";

/// The most bytes that are read of a file. A real one has at most a few thousand.
const MAX_FILE_BYTES: u64 = 64 << 10;

/// The age at which a draft or an unreadable file is deleted. A younger one may be about to be finished.
const LITTER_AGE: Duration = Duration::from_secs(60);

/// The user's private runtime directories. There can be several, because terminals differ in their environments.
#[derive(Clone, Debug)]
pub struct RuntimeDirectories {
    /// The one for this member's file.
    pub own: PathBuf,
    /// The others, in which further members may have theirs.
    pub others: Vec<PathBuf>,
}

impl RuntimeDirectories {
    /// Returns the presence files that can be read. It blocks.
    pub(crate) fn presence_files(&self) -> Vec<Found> {
        let paths = list(&self.folders()).unwrap_or_default();
        paths.iter().filter_map(|path| read(path).ok()?).collect()
    }

    fn folders(&self) -> Vec<PathBuf> {
        [&self.own].into_iter().chain(&self.others).map(|directory| directory.join(FOLDER)).collect()
    }
}

/// This member's presence file, which stays locked until the last clone is dropped. The file itself remains, as the
/// proof that the member has ended.
#[derive(Clone, Debug)]
pub(crate) struct Presence(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    folders: Vec<PathBuf>,
    /// The beginning of the names of all files that belong to groups with this one's name.
    prefix: String,
    path: PathBuf,
    /// The content that is still to be written.
    pending: Mutex<Option<PresenceFile>>,
    /// The locked file. A thread holds this mutex while it writes, so that no write overtakes an earlier one.
    locked: Mutex<File>,
}

/// What a member has and knows once it has written its first presence file.
#[derive(Debug)]
pub(crate) struct Arrival {
    pub(crate) presence: Presence,
    pub(crate) file: PresenceFile,
    /// The members to join through if the seeds fail.
    pub(crate) fallbacks: Vec<(PeerId, Address)>,
}

impl Presence {
    /// Looks for the member's group, deletes the files that nobody needs, and writes the member's own. It blocks.
    pub(crate) fn arrive(
        directories: &RuntimeDirectories,
        mut file: PresenceFile,
        seeds: &[Address],
    ) -> io::Result<Arrival> {
        let own_folder = directories.own.join(FOLDER);
        match store::platform::create_private_directory(&own_folder) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
        let folders = directories.folders();

        let mut paths = Vec::new();
        let mut found = Vec::new();
        for path in list(&folders)? {
            match read(&path) {
                Ok(Some(member)) => {
                    paths.push(path);
                    found.push(member);
                }
                Ok(None) | Err(_) => delete_if_litter(&path),
            }
        }
        let fallbacks = healing::fallbacks(&file, seeds, &found);
        file.resume(&found);
        for position in healing::unneeded(&found) {
            // Another start may have been quicker.
            let _ = fs::remove_file(&paths[position]);
        }

        let prefix = prefix_of(&file.group);
        let path = own_folder.join(format!("{prefix}{}", file.id));
        let locked = Mutex::new(write(&path, &file)?);
        let presence = Self(Arc::new(Inner { folders, prefix, path, pending: Mutex::new(None), locked }));
        Ok(Arrival { presence, file, fallbacks })
    }

    /// Replaces the content of this member's file in the background. If that fails, the earlier content stays.
    pub(crate) fn update(&self, file: PresenceFile) {
        *self.0.pending.lock().unwrap_or_else(PoisonError::into_inner) = Some(file);
        let presence = self.clone();
        let spawned = runtime::spawn_thread("presence", move || presence.write_pending());
        if let Err(error) = spawned {
            debug!(target: LOG_TARGET, %error, "the presence file is out of date");
        }
    }

    /// Returns the files of all groups with this one's name, or `None` if any cannot be read. A member that was
    /// overlooked could make a takeover seem safe.
    pub(crate) async fn read_all(self) -> Option<Vec<Found>> {
        let reading = runtime::spawn_blocking(move || -> io::Result<Vec<Found>> {
            let mut found = Vec::new();
            for path in list(&self.0.folders)? {
                if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(&self.0.prefix)) {
                    found.extend(read(&path)?);
                }
            }
            Ok(found)
        });
        let found = reading.await.flatten();
        found.inspect_err(|error| debug!(target: LOG_TARGET, %error, "the presence files cannot be read")).ok()
    }

    /// Writes the latest content, unless another thread has done so already.
    fn write_pending(&self) {
        let mut locked = self.0.locked.lock().unwrap_or_else(PoisonError::into_inner);
        let pending = self.0.pending.lock().unwrap_or_else(PoisonError::into_inner).take();
        let Some(file) = pending else { return };
        match write(&self.0.path, &file) {
            // This closes the earlier file, whose lock was needed until the replacement had its name.
            Ok(replacement) => *locked = replacement,
            Err(error) => debug!(target: LOG_TARGET, %error, "the presence file is out of date"),
        }
    }
}

/// Writes a file, and returns it locked. It gets its name last, so that nobody finds it unlocked or half written.
fn write(path: &Path, content: &PresenceFile) -> io::Result<File> {
    let bytes = overlay::encode(content).map_err(io::Error::other)?;
    let draft = path.with_extension(DRAFT);
    // An earlier run on the same data directory may have been killed here.
    let _ = fs::remove_file(&draft);
    let mut file = store::platform::private_file().write(true).create_new(true).open(&draft)?;
    file.lock()?;
    file.write_all(&bytes)?;
    fs::rename(&draft, path)?;
    Ok(file)
}

/// Reads a presence file. Returns `None` for anything else, unless a running member may be behind it.
fn read(path: &Path) -> io::Result<Option<Found>> {
    if path.extension().is_some() {
        return Ok(None);
    }
    let file = match platform::open_at_once(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    // A shared lock does not make the member seem alive to another reader.
    let is_locked = match file.try_lock_shared() {
        Ok(()) => false,
        Err(TryLockError::WouldBlock) => true,
        Err(TryLockError::Error(error)) => return Err(error),
    };
    // If the runtime directory has been deleted, another user can create it again.
    let metadata = file.metadata()?;
    // If the runtime directory has been deleted, another user can create it again, and their files prove nothing.
    if !metadata.is_file() || platform::other_owner(&metadata).is_some() {
        return Ok(None);
    }
    // A member also unlocks a file that it has just replaced, which must not pass for its end.
    let is_running = is_locked || platform::is_unlinked(&metadata);

    let mut bytes = Vec::new();
    file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
    match overlay::decode(&bytes) {
        Ok(file) => Ok(Some(Found { file, is_running })),
        Err(error) if is_running => Err(io::Error::other(error)),
        Err(_) => Ok(None),
    }
}

fn list(folders: &[PathBuf]) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for folder in folders {
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            entries => entries?,
        };
        for entry in entries {
            paths.push(entry?.path());
        }
    }
    Ok(paths)
}

/// Deletes something that is no presence file of this release, if it is old and nobody has locked it.
fn delete_if_litter(path: &Path) {
    let modified = fs::symlink_metadata(path).and_then(|metadata| metadata.modified());
    let is_old = modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > LITTER_AGE));
    if is_old && platform::open_at_once(path).is_ok_and(|file| file.try_lock_shared().is_ok()) {
        let _ = fs::remove_file(path);
    }
}

/// Returns the beginning of the names of a group's files. The group's name itself may not be a valid file name.
fn prefix_of(group: &str) -> String {
    let [a, b, c, d, e, f, g, h, ..] = sha256(&[group.as_bytes()]);
    format!("{:016x}-", u64::from_be_bytes([a, b, c, d, e, f, g, h]))
}
