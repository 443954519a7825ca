//! A log file per day, and a link that always leads to the newest.
//!
//! For example, lines are appended to `chat.2026-11-21.log`, and `chat.log` is a symbolic link to that file, so that a
//! reader needs only one name. Before each write, [`DailyFile`] checks whether the day has changed or the file was
//! moved away, so logrotate needs to send no signal.
//!
//! Programs read these logs line by line. So a write that fails is cut off again, and a line that a killed process has
//! left unfinished is ended before the next one.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use folkmoot::Timestamp;
use folkmoot::file_id::FileId;
use folkmoot::internal::set_mode;
use tracing::warn;

use crate::platform::files::replace_link;

const LOG_TARGET: &str = "node::cli::logs::file";

/// The length of the day in a [`Timestamp`].
const DAY: usize = "2026-11-21".len();

/// The file `NAME.DAY.log`, and the link `NAME.log` to it.
#[derive(Debug)]
pub(super) struct DailyFile {
    directory: PathBuf,
    name: &'static str,
    mode: Option<u32>,
    file: File,
    /// The name of the file, and its identity.
    file_name: String,
    id: FileId,
    /// True if the file may end within a line.
    may_be_torn: bool,
}

impl DailyFile {
    /// Opens the file of this day.
    ///
    /// # Errors
    ///
    /// The file is not writable, or another file has the name of the link.
    pub(super) fn open(directory: &Path, name: &'static str, mode: Option<u32>) -> io::Result<Self> {
        free_for_a_link(&directory.join(format!("{name}.log")))?;
        let opened = Self::open_today(directory, name, mode)?;
        opened.lead()?;
        Ok(opened)
    }

    fn open_today(directory: &Path, name: &'static str, mode: Option<u32>) -> io::Result<Self> {
        create_directory(directory, mode)?;
        let file_name = of_today(name);
        let path = directory.join(&file_name);
        let file = File::options().append(true).create(true).open(&path)?;
        mode.map_or(Ok(()), |mode| set_mode(&path, mode))?;
        let id = FileId::at(&path)?;
        Ok(Self { directory: directory.to_owned(), name, mode, file, file_name, id, may_be_torn: true })
    }

    /// Appends lines. After an error, it removes the part that was written.
    ///
    /// # Errors
    ///
    /// The disk does not take the lines.
    pub(super) fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        self.follow()?;
        if self.may_be_torn && ends_within_a_line(&self.path())? {
            self.file.write_all(b"\n")?;
        }
        self.may_be_torn = true;
        write_whole(&self.file, |mut file| file.write_all(lines))?;
        self.may_be_torn = false;
        Ok(())
    }

    /// Opens another file on a new day, and if somebody removed or replaced the file, as logrotate does. Further lines
    /// would be lost, or belong to another file.
    fn follow(&mut self) -> io::Result<()> {
        let is_there = FileId::at(&self.path()).is_ok_and(|id| id == self.id);
        if is_there && self.file_name == of_today(self.name) {
            return Ok(());
        }
        *self = Self::open_today(&self.directory, self.name, self.mode)?;
        if !is_there {
            warn!(target: LOG_TARGET, "{}.log was removed or replaced while it was written: it begins anew", self.name);
        }
        if let Err(error) = self.lead() {
            warn!(target: LOG_TARGET, %error, "{}.log does not lead to {}", self.name, self.file_name);
        }
        Ok(())
    }

    /// Points the link to the file by its name alone, so that the directory may be moved or copied.
    fn lead(&self) -> io::Result<()> {
        let link = self.directory.join(format!("{}.log", self.name));
        let new = self.directory.join(format!(".{}.log.new", self.name));
        free_for_a_link(&link)?;
        match fs::remove_file(&new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        replace_link(&link, &self.file_name, &new)
    }

    fn path(&self) -> PathBuf {
        self.directory.join(&self.file_name)
    }
}

/// Creates the missing directories of a path, so that whoever may read files of `mode` can reach them.
pub(super) fn create_directory(directory: &Path, mode: Option<u32>) -> io::Result<()> {
    let missing: Vec<_> = directory.ancestors().take_while(|path| *path != Path::new("") && !path.exists()).collect();
    fs::create_dir_all(directory)?;
    let Some(readers) = mode.map(|mode| mode & 0o044) else { return Ok(()) };
    missing.iter().try_for_each(|path| set_mode(path, 0o700 | readers | readers >> 2))
}

/// Returns the name of this day's file.
fn of_today(name: &str) -> String {
    let now = Timestamp::from(SystemTime::now()).to_string();
    format!("{name}.{}.log", now.get(..DAY).unwrap_or(&now))
}

/// Fails if the path has something other than a link: that is somebody's file, and must stay.
fn free_for_a_link(path: &Path) -> io::Result<()> {
    if fs::symlink_metadata(path).is_ok_and(|found| !found.is_symlink()) {
        let why = format!("{} is there already and no link: it is not replaced", path.display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, why));
    }
    Ok(())
}

/// Writes to a file, and restores its length if that fails.
fn write_whole(file: &File, write: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    let length = file.metadata()?.len();
    write(file).inspect_err(|_| _ = file.set_len(length))
}

/// Returns true if the file ends within a line, as a killed program may leave it.
fn ends_within_a_line(path: &Path) -> io::Result<bool> {
    let found = fs::metadata(path)?;
    if !found.is_file() || found.len() == 0 {
        return Ok(false);
    }
    let mut file = File::open(path)?;
    let mut last = [0];
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut last)?;
    Ok(last != *b"\n")
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    fn opened() -> (TempDir, DailyFile) {
        let directory = TempDir::new().unwrap();
        let file = DailyFile::open(directory.path(), "chat", None).unwrap();
        (directory, file)
    }

    fn read(directory: &TempDir) -> String {
        fs::read_to_string(directory.path().join("chat.log")).unwrap()
    }

    #[test]
    fn the_link_has_the_name_of_the_file_alone() {
        let (directory, mut file) = opened();
        file.append(b"one\n").unwrap();
        let target = fs::read_link(directory.path().join("chat.log")).unwrap();
        assert_eq!(target, PathBuf::from(of_today("chat")));
        assert_eq!(read(&directory), "one\n");
    }

    #[test]
    fn the_link_follows_a_day_that_begins() {
        let (directory, mut file) = opened();
        file.append(b"one\n").unwrap();
        file.file_name = "chat.2000-01-01.log".into();
        fs::hard_link(directory.path().join(of_today("chat")), file.path()).unwrap();
        file.lead().unwrap();
        file.append(b"two\n").unwrap();
        assert_eq!((read(&directory), file.file_name), ("one\ntwo\n".into(), of_today("chat")));
    }

    #[test]
    fn somebodys_file_is_not_replaced_by_a_link() {
        let directory = TempDir::new().unwrap();
        fs::write(directory.path().join("chat.log"), "mine").unwrap();
        let error = DailyFile::open(directory.path(), "chat", None).unwrap_err();
        assert!(error.to_string().contains("chat.log is there already"), "{error}");
        assert_eq!(read(&directory), "mine");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_log_that_is_removed_begins_anew() {
        let (directory, mut file) = opened();
        file.append(b"one\n").unwrap();
        fs::remove_dir_all(directory.path()).unwrap();
        file.append(b"two\n").unwrap();
        assert_eq!(read(&directory), "two\n");
    }

    #[test]
    fn a_log_that_was_rotated_goes_on_in_the_file_that_took_its_name() {
        let (directory, mut file) = opened();
        file.append(b"one\n").unwrap();
        let rotated = directory.path().join("chat.log.1");
        fs::rename(file.path(), &rotated).unwrap();
        fs::write(file.path(), "").unwrap();
        file.append(b"two\n").unwrap();
        assert_eq!((fs::read_to_string(rotated).unwrap(), read(&directory)), ("one\n".into(), "two\n".into()));
    }

    #[test]
    fn a_line_that_does_not_fit_leaves_nothing_behind() {
        let (directory, mut file) = opened();
        file.append(b"one\n").unwrap();
        let full = |mut file: &File| file.write_all(b"tw").and(Err(io::ErrorKind::StorageFull.into()));
        write_whole(&file.file, full).unwrap_err();
        assert_eq!(read(&directory), "one\n");
        file.append(b"three\n").unwrap();
        assert_eq!(read(&directory), "one\nthree\n");
    }

    #[test]
    fn what_was_torn_before_ends_before_the_next_line() {
        let (directory, mut file) = opened();
        fs::write(file.path(), "tor").unwrap();
        file.append(b"one\n").unwrap();
        file.append(b"two\n").unwrap();
        assert_eq!(read(&directory), "tor\none\ntwo\n");
    }
}
