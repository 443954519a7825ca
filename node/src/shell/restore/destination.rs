//! The directory that a restore fills, and that a failure or a signal clears again.
//!
//! `folkmoot restore` copies a backup into an empty data directory. If Ana presses Ctrl-C halfway, what is left must
//! neither pass for a history nor be in the way of her next attempt.
//!
//! The library's `Restore` undoes its work when it is dropped unfinished, but a signal would end the process without
//! dropping anything. So a [`Destination`] shares it with a thread that waits for signals, drops it, and exits.

use std::io::{self, Read, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{env, fs, process};

use folkmoot::backup::{Restore, RestoreError};
use futures::StreamExt as _;
use transport::runtime::{block_on, spawn_thread};

use crate::platform::process::requests_to_end;
use crate::process::exit::Failure;
use crate::process::program;
use crate::settings::installed::SERVICE_DATA;
use crate::stdio::stderr;

/// The size of the pieces in which a backup is copied.
const PIECE_BYTES: u64 = 1 << 20;

pub(super) struct Destination {
    path: PathBuf,
    /// The mutex keeps a signal's cleanup apart from the creation of files. It is empty once the restore has ended.
    restore: Arc<Mutex<Option<Restore>>>,
}

impl Destination {
    pub(super) fn begin(path: &Path) -> Result<Self, Failure> {
        let signals = requests_to_end(true).map_err(|source| Failure::System { what: "listen for signals", source })?;
        let restore = make_parent_of_service(path).map_err(RestoreError::from).and_then(|()| Restore::begin(path));
        let restore = Arc::new(Mutex::new(Some(restore.map_err(|error| failure(path, error))?)));
        let destination = Self { path: path.into(), restore: restore.clone() };
        let undo_at_signal = move || {
            let Some(number) = block_on(signals.boxed().next()) else { return };
            let mut restore = lock(&restore);
            if restore.take().is_some() {
                stderr::write(&format!("{}: interrupted, so nothing was restored", program::name()));
                stderr::finish();
            }
            process::exit(128 + number);
        };
        spawn_thread("signals", undo_at_signal).map_err(Failure::no_thread)?;
        Ok(destination)
    }

    /// Begins a restore that is never finished.
    pub(super) fn temporary() -> Result<Self, Failure> {
        let parent = env::temp_dir();
        let why = format!("cannot copy the backup to {}: set TMPDIR, or name the backup's file", parent.display());
        Self::begin(&parent.join(format!("folkmoot-{}", uuid::Uuid::new_v4()))).map_err(|_| Failure::Directory(why))
    }

    /// Copies the backup into the directory, and returns the path of the copy.
    pub(super) fn stage(
        &self,
        from: &mut dyn Read,
        unreadable: impl Fn(io::Error) -> Failure,
    ) -> Result<PathBuf, Failure> {
        let mut copy = self.change(Restore::create_staged)?;
        let mut piece = Vec::new();
        while from.take(PIECE_BYTES).read_to_end(&mut piece).map_err(&unreadable)? > 0 {
            copy.write_all(&piece).map_err(|error| failure(&self.path, error.into()))?;
            piece.clear();
        }
        self.change(|restore| Ok(restore.staged()))
    }

    pub(super) fn change<T>(&self, change: impl FnOnce(&Restore) -> io::Result<T>) -> Result<T, Failure> {
        let restore = lock(&self.restore);
        let changed = change(restore.as_ref().expect("a signal keeps the lock until the process ends"));
        changed.map_err(|error| failure(&self.path, error.into()))
    }

    pub(super) fn finish(self) -> Result<(), Failure> {
        let mut restore = lock(&self.restore);
        restore.take().map_or(Ok(()), Restore::finish).map_err(|error| failure(&self.path, error.into()))
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        *lock(&self.restore) = None;
    }
}

/// Returns the name of the group, if this is the data directory of the packaged service.
pub(super) fn service_of(directory: &Path) -> Option<&str> {
    if directory.parent() != Some(Path::new(SERVICE_DATA)) {
        return None;
    }
    directory.file_name()?.to_str()
}

/// Does on a new host what systemd would do at the unit's first start. That start also hands the data to the unit's user.
fn make_parent_of_service(directory: &Path) -> io::Result<()> {
    let parent = Path::new(SERVICE_DATA);
    if service_of(directory).is_some() && !parent.exists() {
        fs::create_dir(parent)?;
        folkmoot::internal::set_mode(parent, 0o755)?;
    }
    Ok(())
}

fn lock(restore: &Mutex<Option<Restore>>) -> MutexGuard<'_, Option<Restore>> {
    restore.lock().unwrap_or_else(PoisonError::into_inner)
}

fn failure(path: &Path, error: RestoreError) -> Failure {
    Failure::Directory(format!("nothing was restored: {} {error}", path.display()))
}
