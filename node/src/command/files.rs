//! Finds a file by the start of its id, and saves or discards it.
//!
//! A file that somebody has shared is known by the hash of its content, which is too long to type. So `@fetch 3fa9` and
//! `@discard 3fa9` take any start of it that matches only one file, as git does with commits.
//!
//! If the person names no path, the file is saved under the name that its sender gave it. That must not replace
//! anything, so a [`Reservation`] first creates an empty file under a free variant of the name.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use chat::file::FileName;
use folkmoot::internal::WriteOff;
use folkmoot::text::quote;
use folkmoot::{FileError, FileId, Node};
use transport::runtime;

use super::arguments::Destination;
use super::error::CommandError;
use super::file_names;
use super::reply::{Outcome, Reply};
use super::wire::Fetched;

/// The fewest digits of a file's id. With fewer, a slip would too easily discard another file.
const MIN_DIGITS: usize = 4;

/// The most files that an error lists.
const MAX_CANDIDATES: usize = 10;

/// Returns the only file whose id begins with these digits. A whole id need not be known to this member.
///
/// # Errors
///
/// The text is not the start of an id, or it matches no file or several.
pub(crate) async fn resolve_file(node: &Node, given: &str) -> Result<FileId, CommandError> {
    if let Ok(whole) = given.parse::<FileId>() {
        return Ok(whole);
    }
    if !(MIN_DIGITS..2 * size_of::<FileId>()).contains(&given.len()) || !given.chars().all(|c| c.is_ascii_hexdigit()) {
        let why = format!("`{}` is not the id of a file: give at least its first {MIN_DIGITS} digits", quote(given));
        return Err(CommandError::Invalid(why));
    }
    let start = given.to_ascii_lowercase();
    let known = node.archive().file_ids().await?;
    let found: Vec<_> = known.into_iter().filter(|id| id.to_string().starts_with(&start)).collect();
    match found[..] {
        [] => Err(CommandError::NoFile(start)),
        [only] => Ok(only),
        _ => {
            let mut choices = Vec::new();
            for id in found.iter().take(MAX_CANDIDATES) {
                let file = node.archive().attachment(*id).await.ok().flatten();
                choices.push(file.map_or_else(|| id.to_string(), |file| format!("{id} ({})", file.name.as_str())));
            }
            let why = format!("{} files' ids begin with {start}, so give more digits", found.len());
            Err(CommandError::Invalid(format!("{why}: {}", choices.join(", "))))
        }
    }
}

pub(super) async fn fetch(node: &Node, given: &str, destination: Destination) -> Outcome {
    let file = resolve_file(node, given).await?;
    let folder = match destination {
        Destination::Path(path) => return save(node, file, &path).await,
        Destination::Folder(folder) => folder,
    };
    let attachment = node.archive().attachment(file).await?;
    let name = attachment.map_or_else(|| FileName::from(file.to_string()), |attachment| attachment.name);
    let reserve = move || Reservation::new(&folder, &name);
    let mut reservation = runtime::spawn_blocking(reserve).await.map_err(FileError::Thread)??;
    let reply = save(node, file, &reservation.path).await?;
    reservation.keep();
    Ok(reply)
}

pub(super) async fn discard(node: &Node, given: &str) -> Outcome {
    let file = resolve_file(node, given).await?;
    if node.archive().discard(file) {
        return Ok(Reply::Discarded { written_off: false });
    }
    match node.lost_files().write_off(file).await? {
        WriteOff::Done => Ok(Reply::Discarded { written_off: true }),
        WriteOff::NotLost => Err(CommandError::NoCopy(file)),
        WriteOff::NeedsDisk => Err(CommandError::WriteOffNeedsDisk(file)),
    }
}

async fn save(node: &Node, file: FileId, path: &Path) -> Outcome {
    let size = node.archive().save(file, path.to_owned()).await?;
    Ok(Reply::Fetched(Fetched { size, output: path.display().to_string() }))
}

/// An empty file that holds a name during a download, so that two downloads never choose the same.
struct Reservation {
    path: PathBuf,
    is_kept: bool,
}

impl Reservation {
    fn new(folder: &Path, name: &FileName) -> Result<Self, FileError> {
        for path in file_names::candidates(name).into_iter().map(|name| folder.join(name)) {
            match File::create_new(&path) {
                Ok(_) => return Ok(Self { path, is_kept: false }),
                // Windows reports a folder of that name as a lack of permission.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists || path.is_dir() => {}
                Err(error) => return Err(FileError::Path(path, error)),
            }
        }
        Err(FileError::Exists(folder.join(name.as_str())))
    }

    fn keep(&mut self) {
        self.is_kept = true;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if !self.is_kept && self.path.symlink_metadata().is_ok_and(|found| found.len() == 0) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reservation_takes_a_free_name_and_leaves_nothing_after_a_failure() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("log.txt"), "").unwrap();
        fs::create_dir(folder.path().join("log-2.txt")).unwrap();
        let name = FileName::from("log.txt".to_owned());
        let both = [(); 2].map(|()| Reservation::new(folder.path(), &name).unwrap());
        assert!(both[0].path.ends_with("log-3.txt") && both[1].path.ends_with("log-4.txt"));
        drop(both);
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 2);
    }
}
