//! Reads and writes the files that hold a secret or a token.
//!
//! Whoever can read such a file can join the group, and whoever can change it decides who else may. So only its owner
//! may change it, and nobody beyond its Unix group may read it. If Ana's secret has mode 644, the member refuses it,
//! and tells her to run `chmod 600`.
//!
//! The checks concern the open file and not its path, so nobody can exchange the file between the check and the read. A
//! write goes to a file beside the real one, which gets its name last, so neither a crash nor a reader meets half a
//! secret.

use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use secure::Zeroizing;
use store::platform::{private_file, sync_directory, sync_file};
use thiserror::Error;

use crate::admission::input;
use crate::platform;

/// The permissions that a private file must not have: writing by its group, reading and writing by others. Services
/// often get their secrets through a group, so the group may read.
const FORBIDDEN_MODE: u32 = 0o026;

/// The permissions that a file must not have even if everybody may read it: writing by its group or by others.
const FORBIDDEN_CHANGES: u32 = 0o022;

/// The reasons why a private file is not usable. None of them quotes the file.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum PrivateFileError {
    /// The system refused to open, read or write the file.
    #[error("cannot use {}: {source}: {}", path.display(), remedy(path, source))]
    System {
        /// The path of the file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A new file would replace this one.
    #[error("there is a file {} already: choose another path", .0.display())]
    Exists(PathBuf),
    /// The path is that of a directory.
    #[error("{} is a directory: name a file", .0.display())]
    Directory(PathBuf),
    /// A pipe has taken the place of a file that a member reads again and again.
    #[error("{} is no ordinary file any more: put the file back", .0.display())]
    NotRegular(PathBuf),
    /// Another user owns the file, and could change it.
    #[error("{} belongs to user {owner}: run as that user, make a copy of your own, or chown it", path.display())]
    Owner {
        /// The path of the file.
        path: PathBuf,
        /// The id of its owner.
        owner: u32,
    },
    /// The permissions are too wide.
    #[error("other users of this machine can read or change {path}: mount it with mode 0440 (defaultMode in Kubernetes), \
         give it mode 640 if a service reads it through its group, or chmod 600 {path}", path = .0.display())]
    Open(PathBuf),
    /// The file is longer than any of its kind.
    #[error("{} has more than {most} bytes: name another file, or remove comments", path.display())]
    TooLong {
        /// The path of the file.
        path: PathBuf,
        /// The most bytes of such a file.
        most: usize,
    },
    /// The content is neither UTF-8 nor UTF-16.
    #[error("{} is not a text: save it as UTF-8 or UTF-16, or name another file", .0.display())]
    NotText(PathBuf),
}

/// An open private file that passed the checks.
#[derive(Debug)]
pub struct PrivateFile {
    path: PathBuf,
    file: File,
    is_regular: bool,
}

impl PrivateFile {
    /// Opens a file. It may also be a pipe, which needs no checks.
    ///
    /// # Errors
    ///
    /// The file cannot be opened, or others can change or read it.
    pub fn open(path: &Path) -> Result<Self, PrivateFileError> {
        Self::open_unless(FORBIDDEN_MODE, path)
    }

    /// Opens a file that everybody may read, and nobody else may change.
    #[doc(hidden)]
    pub fn open_readable(path: &Path) -> Result<Self, PrivateFileError> {
        Self::open_unless(FORBIDDEN_CHANGES, path)
    }

    /// Opens a file, unless it has one of the `forbidden` permissions.
    fn open_unless(forbidden: u32, path: &Path) -> Result<Self, PrivateFileError> {
        let opened = platform::open_at_once(path);
        let (file, found) = opened.and_then(|file| file.metadata().map(|found| (file, found))).map_err(system(path))?;
        if found.is_dir() {
            return Err(PrivateFileError::Directory(path.to_owned()));
        }
        let is_regular = found.is_file();
        if is_regular {
            check(forbidden, path, &found)?;
        }
        Ok(Self { path: path.to_owned(), file, is_regular })
    }

    /// Returns false for a pipe, which gives its text only once.
    pub fn is_regular(&self) -> bool {
        self.is_regular
    }

    /// Reads the text of the file. A pipe may keep the caller waiting.
    ///
    /// # Errors
    ///
    /// The file cannot be read, has more than `most` bytes, or is not a text.
    pub fn read(self, most: usize) -> Result<Zeroizing<String>, PrivateFileError> {
        let Self { path, file, is_regular } = self;
        // The file was opened without blocking, in case it is a pipe without a writer.
        if !is_regular {
            platform::make_blocking(&file).map_err(system(&path))?;
        }
        // A buffer that grew would leave copies of the secret behind. One more byte shows that the file is too long.
        let mut bytes = Zeroizing::new(Vec::with_capacity(most + 1));
        match file.take(most as u64 + 1).read_to_end(&mut bytes) {
            Ok(read) if read > most => Err(PrivateFileError::TooLong { path, most }),
            Ok(_) => input::decode(&bytes).ok_or(PrivateFileError::NotText(path)),
            Err(source) => Err(PrivateFileError::System { path, source }),
        }
    }
}

/// Returns the advice for an error of the system. A file that exists but cannot be read was usually made by root for a
/// service.
fn remedy(path: &Path, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::PermissionDenied if path.is_file() && File::open(path).is_err() => format!(
            "let this user's group read it, for a service with `sudo chown root:folkmoot {0} && sudo chmod 640 {0}`",
            path.display()
        ),
        io::ErrorKind::PermissionDenied => "check the permissions of the directories that lead to it".into(),
        _ => "check the path".into(),
    }
}

fn system(path: &Path) -> impl FnOnce(io::Error) -> PrivateFileError {
    |source| PrivateFileError::System { path: path.to_owned(), source }
}

fn check(forbidden: u32, path: &Path, found: &Metadata) -> Result<(), PrivateFileError> {
    // Root can change every file anyway.
    if let Some(owner) = platform::other_owner(found).filter(|owner| *owner != 0) {
        return Err(PrivateFileError::Owner { path: path.to_owned(), owner });
    }
    if platform::mode(found) & forbidden != 0 {
        return Err(PrivateFileError::Open(path.to_owned()));
    }
    Ok(())
}

/// Takes back the group's write permission on a file that a member wrote itself. Kubernetes grants it at every start of
/// a pod with `fsGroup`. If this fails, opening the file reports the mode.
pub fn reclaim(path: &Path) {
    if let Ok(found) = fs::symlink_metadata(path)
        && found.is_file()
        && platform::other_owner(&found).is_none()
        && platform::mode(&found) & FORBIDDEN_MODE == 0o020
    {
        let _ = platform::set_mode(path, platform::mode(&found) & !FORBIDDEN_MODE);
    }
}

/// Writes a new file for its owner alone.
///
/// # Errors
///
/// There is a file already, or the disk takes none.
pub fn create(path: &Path, text: &str) -> Result<(), PrivateFileError> {
    if link_whole(path, text).is_ok() {
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        return sync_directory(folder).map_err(system(path));
    }
    // Some file systems have no hard links. There an empty file takes the place, and the whole one replaces it.
    let taken = private_file().write(true).create_new(true).open(path);
    taken.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => PrivateFileError::Exists(path.to_owned()),
        _ => system(path)(error),
    })?;
    replace(path, text).inspect_err(|_| _ = fs::remove_file(path))
}

/// Gives a file its name only once it is complete, so that a crash cannot leave an empty one in the way. Unlike a
/// rename, the hard link fails if the name is taken.
fn link_whole(path: &Path, text: &str) -> io::Result<()> {
    let beside = path.with_file_name(format!(".{:016x}.unfinished", rand::random::<u64>()));
    let mut file = private_file().write(true).create_new(true).open(&beside)?;
    let linked =
        file.write_all(text.as_bytes()).and_then(|()| sync_file(&file)).and_then(|()| fs::hard_link(&beside, path));
    drop(file);
    let _ = fs::remove_file(&beside);
    linked
}

/// Replaces the content of a file at once, so that no reader finds half of it. Owner and permissions stay.
///
/// # Errors
///
/// There is no file, or the disk takes no other.
pub fn replace(path: &Path, text: &str) -> Result<(), PrivateFileError> {
    // If the path is a symbolic link, its target is replaced, so that it stays a link.
    let whole = fs::canonicalize(path).map_err(system(path))?;
    // No person gives a file such a name.
    let mut beside = OsString::from(".");
    beside.push(whole.file_name().unwrap_or_default());
    beside.push(".unfinished");
    let beside = whole.with_file_name(beside);
    write_beside(&whole, &beside, text).map_err(|error| {
        let _ = fs::remove_file(&beside);
        system(path)(error)
    })
}

/// Writes the text to `beside`, with the owner and permissions of `path`, and renames it to that.
fn write_beside(path: &Path, beside: &Path, text: &str) -> io::Result<()> {
    let before = fs::metadata(path)?;
    // A program that died may have left one behind. Nobody else's file may take the secrets.
    let _ = fs::remove_file(beside);
    let mut file = private_file().write(true).create_new(true).open(beside)?;
    platform::copy_access(&before, &file)?;
    file.write_all(text.as_bytes())?;
    sync_file(&file)?;
    fs::rename(beside, path)?;
    let folder = path.parent().unwrap_or(Path::new("/"));
    sync_directory(folder)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    use super::*;

    fn set_mode(path: &Path, mode: u32) {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o777
    }

    fn read(path: &Path) -> Result<Zeroizing<String>, String> {
        PrivateFile::open(path).and_then(|file| file.read(10)).map_err(|error| error.to_string())
    }

    #[test]
    fn a_new_file_is_never_seen_empty() {
        let folder = tempfile::tempdir().unwrap();
        for number in 0..10 {
            let path = folder.path().join(number.to_string());
            std::thread::scope(|scope| {
                let writer = scope.spawn(|| create(&path, "whole").unwrap());
                while !writer.is_finished() {
                    assert_ne!(fs::read(&path).ok(), Some(Vec::new()));
                }
            });
        }
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 10);
    }

    #[test]
    fn a_file_that_others_may_read_or_its_group_may_change_is_refused_with_the_remedy() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        fs::write(&path, "psst").unwrap();
        for (mode, is_private) in
            [(0o600, true), (0o400, true), (0o640, true), (0o644, false), (0o660, false), (0o602, false)]
        {
            set_mode(&path, mode);
            match read(&path) {
                Ok(text) => assert!(is_private && *text == "psst", "{mode:o}"),
                Err(why) => assert!(!is_private && why.ends_with(&format!("chmod 600 {}", path.display())), "{why}"),
            }
        }
    }

    #[test]
    fn what_is_no_private_text_is_refused_and_not_quoted() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        assert!(read(folder.path()).unwrap_err().contains("is a directory"));
        assert!(read(&path).unwrap_err().contains("check the path"));
        fs::write(&path, "psst psst psst").unwrap();
        set_mode(&path, 0o600);
        let why = read(&path).unwrap_err();
        assert!(why.contains("more than 10 bytes") && !why.contains("psst"), "{why}");
        fs::write(&path, b"psst\xff").unwrap();
        let why = read(&path).unwrap_err();
        assert!(why.contains("not a text") && !why.contains("psst"), "{why}");
        assert!(read(Path::new("/dev/zero")).unwrap_err().contains("more than 10 bytes"));
    }

    #[test]
    fn a_pipe_gives_its_text_and_one_without_a_writer_stops_nobody() {
        use std::os::fd::AsRawFd as _;
        let (reader, mut writer) = io::pipe().unwrap();
        let path = PathBuf::from(format!("/dev/fd/{}", reader.as_raw_fd()));
        let file = PrivateFile::open(&path).unwrap();
        assert!(!file.is_regular());
        writer.write_all(b"psst").unwrap();
        drop(writer);
        assert_eq!(*file.read(10).unwrap(), "psst");
        assert_eq!(*read(&path).unwrap(), "");
    }

    #[test]
    fn a_new_file_is_its_owners_alone_and_takes_nobodys_place() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        create(&path, "one").unwrap();
        assert_eq!((fs::read_to_string(&path).unwrap().as_str(), mode(&path)), ("one", 0o600));
        assert!(matches!(create(&path, "two"), Err(PrivateFileError::Exists(_))));
        assert_eq!(fs::read_to_string(&path).unwrap(), "one");
    }

    #[test]
    fn a_replaced_file_keeps_its_permissions_and_its_link_and_leaves_nothing_beside_it() {
        let folder = tempfile::tempdir().unwrap();
        let (path, link) = (folder.path().join("secret"), folder.path().join("link"));
        create(&path, "one").unwrap();
        set_mode(&path, 0o640);
        std::os::unix::fs::symlink(&path, &link).unwrap();
        fs::write(folder.path().join(".secret.unfinished"), "left behind").unwrap();
        fs::write(folder.path().join("secret.new"), "another file").unwrap();
        replace(&link, "two").unwrap();
        assert_eq!((fs::read_to_string(&path).unwrap().as_str(), mode(&path)), ("two", 0o640));
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 3);
    }
}
