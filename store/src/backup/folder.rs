//! Keeps the shared files of backups in a folder, laid out like `files/` of a data directory.
//!
//! A backup's database only describes the files that people have posted. Their bytes go here, under these names:
//!
//! - `ID` has the content, and `ID.manifest` the list of its chunks.
//! - `ID.expired` says that a member has deleted the file on purpose.
//! - `ID.away` says that only a laptop that was away could have had it.
//!
//! Without the last two, a restore could not tell a file whose absence is expected from one that the backup has lost.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use chat::FileId;
use chat::file::{CHUNK_BYTES, MAX_FILE_BYTES, Manifest};

use crate::platform::{private_file, sync_directory, sync_file};

/// A folder of shared files. Each is named by its id, which is a hash of its content, so backups can share one folder.
#[derive(Clone, Debug)]
pub struct FileFolder(PathBuf);

/// The reasons why a folder cannot supply a file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Absence {
    /// A member has deleted the file on purpose.
    #[error("it has expired")]
    Expired,
    /// When the folder was last filled, only a laptop that was away could have had the file.
    #[error("only a laptop that was away can have it")]
    Away,
    /// There is no such file.
    #[error("there is no copy of it")]
    Missing,
    /// The content does not match the id.
    #[error("its copy is damaged")]
    Damaged,
    /// The system cannot read it.
    #[error("its copy cannot be read: {0}")]
    Unreadable(#[source] io::Error),
}

/// The whole content of a file, which matches its id.
#[derive(Debug)]
pub struct VerifiedFile {
    bytes: Vec<u8>,
    manifest: Manifest,
}

impl FileFolder {
    /// Names a folder, which need not exist for reading.
    pub fn at(path: &Path) -> Self {
        Self(path.into())
    }

    /// Reads a file.
    ///
    /// # Errors
    ///
    /// See [`Absence`].
    pub fn read(&self, id: FileId) -> Result<VerifiedFile, Absence> {
        let mut bytes = Vec::new();
        // One byte more than any file may have is enough for the check of the id to fail.
        match File::open(self.path(id, "")).and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)) {
            Ok(_) => VerifiedFile::new(id, bytes),
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Absence::Unreadable(error)),
            Err(_) if self.path(id, ".expired").exists() => Err(Absence::Expired),
            Err(_) if self.path(id, ".away").exists() => Err(Absence::Away),
            Err(_) => Err(Absence::Missing),
        }
    }

    /// Stores a file durably, in place of any earlier copy. Only one process at a time may write to a folder.
    ///
    /// # Errors
    ///
    /// The disk fails or is full. No partial file is left behind.
    pub fn write(&self, file: &VerifiedFile) -> io::Result<()> {
        let id = file.manifest.id();
        self.replace(&self.path(id, ".manifest"), &file.manifest.encode())?;
        self.replace(&self.path(id, ""), &file.bytes)?;
        let _ = fs::remove_file(self.path(id, ".expired"));
        let _ = fs::remove_file(self.path(id, ".away"));
        sync_directory(&self.0)
    }

    /// Notes that a file has expired, so that a restore does not miss it.
    ///
    /// # Errors
    ///
    /// The disk fails or is full.
    pub fn mark_expired(&self, id: FileId) -> io::Result<()> {
        self.replace(&self.path(id, ".expired"), &[])?;
        sync_directory(&self.0)
    }

    /// Notes that only a laptop that is away can have a file, so that a restore judges its lack as the backup did.
    ///
    /// # Errors
    ///
    /// The disk fails or is full.
    pub fn mark_away(&self, id: FileId) -> io::Result<()> {
        self.replace(&self.path(id, ".away"), &[])?;
        sync_directory(&self.0)
    }

    /// Removes that note, once the file has turned out to be lost.
    ///
    /// # Errors
    ///
    /// There is no such note, or the disk fails.
    pub fn unmark_away(&self, id: FileId) -> io::Result<()> {
        fs::remove_file(self.path(id, ".away"))?;
        sync_directory(&self.0)
    }

    /// Writes a file under a temporary name first, so that a crash never leaves half of it at `path`.
    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let partial = self.0.join(".folkmoot.part");
        let _ = fs::remove_file(&partial);
        let mut file = private_file().write(true).create_new(true).open(&partial)?;
        let written = file.write_all(bytes).and_then(|()| sync_file(&file)).and_then(|()| fs::rename(&partial, path));
        if written.is_err() {
            let _ = fs::remove_file(&partial);
        }
        written
    }

    fn path(&self, id: FileId, suffix: &str) -> PathBuf {
        self.0.join(format!("{id}{suffix}"))
    }
}

impl VerifiedFile {
    /// Checks the content of a file.
    ///
    /// # Errors
    ///
    /// [`Absence::Damaged`] if it does not match the id.
    pub fn new(id: FileId, bytes: Vec<u8>) -> Result<Self, Absence> {
        let mut manifest = Manifest::default();
        bytes.chunks(CHUNK_BYTES).for_each(|chunk| manifest.push(chunk));
        if manifest.id() == id { Ok(Self { bytes, manifest }) } else { Err(Absence::Damaged) }
    }
}
