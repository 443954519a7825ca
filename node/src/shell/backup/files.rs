//! The shared files that `folkmoot backup` saves beside the history.
//!
//! The history only refers to the files that people have sent, by the hashes of their contents. The files go into a
//! folder that successive backups share, so a nightly backup fetches only what is new or damaged there.
//!
//! A file may be unavailable for a harmless reason: it has expired, or only a laptop that is away has it. The folder
//! gets a mark for those, so that a restore can tell them from a loss. The [`Tally`] counts each kind, and only the
//! missing and damaged ones fail the backup.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, fs, io, thread};

use folkmoot::backup::{Absence, BackupError, FileFolder, VerifiedFile};
use folkmoot::lock::{DirectoryLock, LockError};
use folkmoot::text::escape;
use folkmoot::{Attachment, FileId};
use serde::Serialize;

use super::super::fetch::download;
use super::super::member::Member;
use super::Origin;
use crate::command::wire::Cause;
use crate::process::exit::Failure;
use crate::stdio::stderr;

/// The pause between two attempts to get a folder that another backup is writing.
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// The folder of shared files, which no other backup writes meanwhile.
pub(super) struct Saving {
    path: PathBuf,
    _lock: DirectoryLock,
}

/// What became of the files that a backup refers to.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Tally {
    verified: usize,
    expired: usize,
    /// The ids of those that are missing or damaged.
    pub(crate) missing: Vec<String>,
    /// The ids of those that only laptops which were away can have. Their lack is no failure.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    away: Vec<String>,
}

impl Saving {
    pub(super) fn begin(path: &Path) -> Result<Self, BackupError> {
        let unwritable = |error| BackupError::Write(path.into(), error);
        match fs::create_dir(path) {
            Ok(()) => store::platform::sync_directory(&path.join("..")).map_err(unwritable)?,
            Err(_) if path.is_dir() => {}
            Err(error) => return Err(unwritable(error)),
        }
        // The nightly backups of two groups may begin in the same minute, and in the same directory. They take turns.
        let mut has_told = false;
        loop {
            match DirectoryLock::take(&path.join(".folkmoot.lock")) {
                Ok(lock) => return Ok(Self { path: path.into(), _lock: lock }),
                Err(LockError::Io(error)) => return Err(unwritable(error)),
                Err(held @ LockError::Held(_)) if !has_told => {
                    stderr::write(&escape(&format!("waiting for {}, because {held}", path.display())));
                    has_told = true;
                }
                Err(LockError::Held(_)) => thread::sleep(LOCK_PAUSE),
            }
        }
    }

    /// Saves each file of which the folder has no intact copy yet. It deletes none, since older backups may need them.
    pub(super) fn save(&self, files: &[Attachment], origin: &mut Origin<'_>) -> Result<Tally, Failure> {
        let folder = FileFolder::at(&self.path);
        let mut tally = Tally::default();
        for file in files {
            let Err(before) = folder.read(file.id) else {
                tally.count(file, None);
                continue;
            };
            let found = match origin {
                Origin::Directory(directory) => FileFolder::at(&directory.join("files")).read(file.id),
                Origin::Member(member) => fetch(member, file.id)?,
            };
            let absence = match (found, before) {
                (Ok(verified), _) => folder.write(&verified).map(|()| None),
                (Err(Absence::Expired), Absence::Missing | Absence::Away) => {
                    folder.mark_expired(file.id).map(|()| Some(Absence::Expired))
                }
                // With this mark, an operator can also write off a lost file.
                (Err(_), Absence::Expired) => Ok(Some(Absence::Expired)),
                (Err(Absence::Away), Absence::Missing) => folder.mark_away(file.id).map(|()| Some(Absence::Away)),
                // The laptops have come back without the file, or were removed. A restore must miss it too.
                (Err(absence @ (Absence::Damaged | Absence::Unreadable(_))), Absence::Away) => {
                    folder.unmark_away(file.id).map(|()| Some(absence))
                }
                // A damaged copy in the folder would fail a restore, even if the file has expired since.
                (Err(Absence::Expired | Absence::Away | Absence::Missing), before) => Ok(Some(before)),
                (Err(absence), _) => Ok(Some(absence)),
            };
            tally.count(file, absence.map_err(|error| BackupError::Write(self.path.clone(), error))?);
        }
        Ok(tally)
    }
}

impl Tally {
    /// Returns the tally of files whose whole folder is missing.
    pub(crate) fn all_missing(files: &[Attachment]) -> Self {
        Self { missing: files.iter().map(|file| file.id.to_string()).collect(), ..Self::default() }
    }

    /// Counts a file, and names it on stderr if it is left out.
    pub(crate) fn count(&mut self, file: &Attachment, absence: Option<Absence>) {
        match absence {
            None => self.verified += 1,
            Some(Absence::Expired) => self.expired += 1,
            Some(why) => {
                stderr::write(&escape(&format!("{} ({}) is left out: {why}", file.name.as_str(), file.id)));
                let list = if matches!(why, Absence::Away) { &mut self.away } else { &mut self.missing };
                list.push(file.id.to_string());
            }
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} verified", self.verified)?;
        let others = [
            (self.expired, "expired"),
            (self.away.len(), "on absent laptops"),
            (self.missing.len(), "missing or damaged"),
        ];
        others.iter().filter(|(count, _)| *count > 0).try_for_each(|(count, what)| write!(f, ", {count} {what}"))
    }
}

/// Gets a file through a member, which asks the others if it has no intact copy. Fails only if the member does.
fn fetch(member: &mut Member, id: FileId) -> Result<Result<VerifiedFile, Absence>, Failure> {
    let mut bytes = Vec::new();
    let answer = download(member, id, 0, |chunk| {
        bytes.extend_from_slice(chunk);
        Ok(())
    })?;
    Ok(match answer.failed() {
        None => VerifiedFile::new(id, bytes),
        Some(failed) if failed.cause == Some(Cause::Expired) => Err(Absence::Expired),
        Some(failed) if failed.cause == Some(Cause::Away) => Err(Absence::Away),
        Some(failed) => Err(Absence::Unreadable(io::Error::other(failed.message))),
    })
}
