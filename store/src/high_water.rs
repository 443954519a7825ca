//! Detects a database that has lost commits which were already on disk.
//!
//! SQLite discards a write-ahead log from its first damaged frame on. It cannot distinguish a torn end, which promised
//! nothing, from damage to earlier commits. So if a bit flips in commit 41 of 50, the database silently returns to
//! commit 40, and forgets promises that other members rely on.
//!
//! After each sync, the writer therefore stores the number of synced commits in a file of its own, the (high-water)
//! *mark*. The mark is never ahead of the database, so a start that finds 50 there and 40 in the database knows of the
//! loss. Without a valid mark nobody can tell, and the voter must recover with the help of the others before it votes
//! again.
//!
//! Syncing the mark with each commit would take a second sync. So the writer makes only one short system call, and
//! another thread syncs the file a moment later.

use std::fs::{File, OpenOptions};
use std::hash::Hasher as _;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fnv::FnvHasher;
use overlay::PeerId;

use crate::platform::{sync_content, sync_directory, write_at_start};

/// The time from a change of the mark to its sync. One sync covers all commits meanwhile.
const SYNC_DELAY: Duration = Duration::from_millis(800);

/// The content of the mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct HighWater {
    /// The peer whose database this is.
    pub(super) id: PeerId,
    /// The number of synced commits. The database may have more.
    pub(super) commits: u64,
}

/// The open file of the mark. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct HighWaterFile(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    path: PathBuf,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    file: Arc<File>,
    mark: HighWater,
    /// True if the file has changed since its last sync began.
    is_dirty: bool,
    is_closed: bool,
}

impl HighWater {
    /// Reads the mark. Returns `None` if the file is missing or torn.
    pub(super) fn read(path: &Path) -> io::Result<Option<Self>> {
        match std::fs::read_to_string(path) {
            Ok(text) => Ok(Self::parse(&text)),
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidData) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Overwrites the file in place, so that a crash leaves either the old mark or this one.
    fn write_to(self, path: &Path) -> io::Result<Arc<File>> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
        let line = self.line();
        write_at_start(&file, line.as_bytes())?;
        if file.metadata()?.len() > line.len() as u64 {
            file.set_len(line.len() as u64)?;
        }
        Ok(Arc::new(file))
    }

    /// Formats the mark as one line of constant length: the id, the number, and a checksum of both.
    fn line(self) -> String {
        let fields = format!("{} {:020}", self.id, self.commits);
        let sum = sum(&fields);
        format!("{fields} {sum:016x}\n")
    }

    fn parse(text: &str) -> Option<Self> {
        let (fields, check) = text.strip_suffix('\n')?.rsplit_once(' ')?;
        let (id, commits) = fields.split_once(' ')?;
        let mark = Self { id: PeerId::new(id.parse().ok()?), commits: commits.parse().ok()? };
        (u64::from_str_radix(check, 16).ok()? == sum(fields)).then_some(mark)
    }
}

impl HighWaterFile {
    /// Opens or creates the file, and puts a mark on the disk. The caller has synced whatever was there, so an
    /// unchanged mark costs no wait.
    pub(super) fn open(path: &Path, mark: HighWater) -> io::Result<Self> {
        let found = HighWater::read(path)?;
        let file = mark.write_to(path)?;
        if found != Some(mark) {
            sync_content(&file)?;
        }
        // The file may be new, and then its name must reach the disk too.
        if found.is_none_or(|found| found.id != mark.id) {
            sync_directory(&path.with_file_name("."))?;
        }
        let state = Mutex::new(State { file, mark, is_dirty: false, is_closed: false });
        Ok(Self(Arc::new(Shared { path: path.into(), state, changed: Condvar::new() })))
    }

    /// Replaces the number of commits, without waiting for the disk.
    pub(super) fn write(&self, commits: u64) -> io::Result<()> {
        let mut state = self.lock();
        state.mark.commits = commits;
        if !state.is_dirty {
            state.is_dirty = true;
            self.0.changed.notify_one();
        }
        write_at_start(&state.file, state.mark.line().as_bytes())
    }

    /// Writes the file again if it is damaged or gone, and returns true then.
    pub(super) fn repair(&self) -> io::Result<bool> {
        let mut state = self.lock();
        if HighWater::read(&self.0.path)? == Some(state.mark) {
            return Ok(false);
        }
        let file = state.mark.write_to(&self.0.path)?;
        state.file = file.clone();
        drop(state);
        sync_content(&file)?;
        sync_directory(&self.0.path.with_file_name("."))?;
        Ok(true)
    }

    /// Syncs the file soon after each change, until it is [closed](Self::close).
    pub(super) fn keep_synced(&self) {
        let changed = &self.0.changed;
        loop {
            let woken = changed.wait_while(self.lock(), |state| !state.is_dirty && !state.is_closed);
            let state = woken.unwrap_or_else(PoisonError::into_inner);
            let rested = changed.wait_timeout_while(state, SYNC_DELAY, |state| !state.is_closed);
            let (mut state, _) = rested.unwrap_or_else(PoisonError::into_inner);
            if !state.is_dirty {
                return;
            }
            state.is_dirty = false;
            // The lock is released for the sync, or the writer would wait for it after all.
            let file = state.file.clone();
            drop(state);
            if let Err(error) = sync_content(&file) {
                tracing::debug!(%error, "the mark beside the database was not synced");
            }
        }
    }

    pub(super) fn close(&self) {
        self.lock().is_closed = true;
        self.0.changed.notify_one();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn sum(fields: &str) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(fields.as_bytes());
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_read_as_it_was_written_last() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("mark");
        assert_eq!(HighWater::read(&path).unwrap(), None);
        let id = PeerId::random();
        let file = HighWaterFile::open(&path, HighWater { id, commits: 0 }).unwrap();
        for commits in [u64::MAX, 7] {
            file.write(commits).unwrap();
            assert_eq!(HighWater::read(&path).unwrap(), Some(HighWater { id, commits }));
        }
    }

    #[test]
    fn a_torn_mark_says_nothing() {
        let line = HighWater { id: PeerId::random(), commits: 12 }.line();
        assert!(HighWater::parse(&line).is_some());
        assert_eq!(HighWater::parse(&line[..line.len() - 1]), None);
        assert_eq!(HighWater::parse(&line.replace("12 ", "13 ")), None);
        assert_eq!(HighWater::parse(""), None);
    }
}
