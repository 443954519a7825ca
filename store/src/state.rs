//! Keeps snapshots of an application's state, as files in the folder `state` of a data directory.
//!
//! A replicated state machine builds its state by applying the log. With a snapshot of the state at entry 5,000, a
//! restart applies only the later entries, and the earlier ones can be deleted. The snapshot may then be the only copy,
//! so a crash must never leave half of one. It is written as a [`Draft`], and [`States::publish`] syncs, checks and
//! renames that before it deletes the previous snapshot.
//!
//! ```text
//! | "folkmoot state 1\n" | length (1 byte) | position | application's bytes | BLAKE3 hash of all that |
//! ```
//!
//! A file is named by the index and running hash of its [`Position`] in the log. Every function here waits for the
//! disk.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};

use group::service::Position;
use tracing::error;

use crate::platform::{sync_directory, sync_file};

const MARK: &[u8] = b"folkmoot state 1\n";
const HASH_BYTES: u64 = blake3::OUT_LEN as u64;
const BUFFER_BYTES: usize = 256 * 1024;

/// The folder of snapshots. It holds the latest one, and the next while that is written.
#[derive(Clone, Debug)]
pub struct States(PathBuf);

/// A snapshot whose checksum was right when it was opened. It stays readable after a later one has replaced it.
#[derive(Debug)]
pub struct StateFile {
    file: File,
    position: Position,
    /// The offset of the application's bytes.
    start: u64,
    size: u64,
}

/// A snapshot that does not count yet. Its file goes when it is dropped.
#[derive(Debug)]
pub struct Draft {
    file: File,
    path: PathBuf,
}

impl States {
    /// Returns the snapshots of a data directory.
    pub fn of(data_dir: &Path) -> Self {
        Self(data_dir.join("state"))
    }

    /// Returns the latest intact snapshot, for the member that has locked the directory. Deletes unfinished ones, and
    /// sets damaged ones aside.
    ///
    /// # Errors
    ///
    /// The folder or a file cannot be read.
    pub fn recover(&self) -> io::Result<Option<StateFile>> {
        self.paths("draft")?.iter().try_for_each(fs::remove_file)?;
        for path in self.paths("snapshot")?.iter().rev() {
            match StateFile::verify(File::open(path)?) {
                Err(why) if why.kind() == io::ErrorKind::InvalidData => {
                    let aside = path.with_extension("damaged");
                    error!(
                        "{why}: it is now {}, and the state is rebuilt from the log or another member",
                        aside.display()
                    );
                    fs::rename(path, aside)?;
                }
                verified => return verified.map(Some),
            }
        }
        Ok(None)
    }

    /// Returns the latest snapshot, and changes nothing.
    ///
    /// # Errors
    ///
    /// It cannot be read, or is damaged.
    pub fn latest(&self) -> io::Result<Option<StateFile>> {
        let open = || self.paths("snapshot")?.last().map(File::open).transpose();
        // A running member may replace the snapshot between the listing and the opening.
        open().or_else(|_| open())?.map(StateFile::verify).transpose()
    }

    /// Sets the snapshots aside, because their history has given way to another.
    ///
    /// # Errors
    ///
    /// A file cannot be renamed.
    pub fn set_aside(&self) -> io::Result<()> {
        self.paths("snapshot")?.iter().try_for_each(|path| fs::rename(path, path.with_extension("displaced")))
    }

    /// Begins an empty draft, to receive the whole file of another member.
    ///
    /// # Errors
    ///
    /// The file cannot be created.
    pub fn draft(&self) -> io::Result<Draft> {
        if !self.0.is_dir() {
            fs::create_dir(&self.0)?;
            sync_directory(&self.0.join(".."))?;
        }
        let path = self.0.join(format!("{}.draft", uuid::Uuid::new_v4()));
        Ok(Draft { file: File::options().read(true).write(true).create_new(true).open(&path)?, path })
    }

    /// Writes a draft of the state at a position.
    ///
    /// # Errors
    ///
    /// The disk or `save` fails.
    pub fn write(&self, position: Position, save: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<Draft> {
        let mut draft = self.draft()?;
        let head = overlay::encode(&position).map_err(io::Error::other)?;
        let hashing = Hashing { file: &draft.file, hasher: blake3::Hasher::new() };
        let mut to = BufWriter::with_capacity(BUFFER_BYTES, hashing);
        to.write_all(&[MARK, &[head.len() as u8], &head].concat())?;
        save(&mut to)?;
        let hash = to.into_inner()?.hasher.finalize();
        draft.write_all(hash.as_bytes())?;
        Ok(draft)
    }

    /// Checks a draft, and makes it the only snapshot. It is on disk when the function returns.
    ///
    /// # Errors
    ///
    /// The disk fails, or the draft is damaged. The earlier snapshot then stays.
    pub fn publish(&self, draft: Draft) -> io::Result<StateFile> {
        sync_file(&draft.file)?;
        let state = StateFile::verify(draft.file.try_clone()?)?;
        let hash = u64::from_be_bytes(*state.position.hash().bytes().first_chunk().expect("a hash has 32 bytes"));
        // The index is padded with zeros, so that the names sort by it.
        let path = self.0.join(format!("{:020}-{hash:016x}.snapshot", state.position.index()));
        fs::rename(&draft.path, &path)?;
        sync_directory(&self.0)?;
        for other in self.paths("snapshot")? {
            if other != path {
                fs::remove_file(other)?;
            }
        }
        Ok(state)
    }

    /// Returns the files with an extension, sorted by name.
    fn paths(&self, extension: &str) -> io::Result<Vec<PathBuf>> {
        let mut paths: Vec<_> = match fs::read_dir(&self.0) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?,
        };
        paths.retain(|path| path.extension().is_some_and(|found| found == extension));
        paths.sort();
        Ok(paths)
    }
}

impl StateFile {
    /// Returns the entries that the state has applied.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Returns the size of the whole file in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns a reader of the application's bytes.
    ///
    /// # Errors
    ///
    /// The disk fails.
    pub fn content(&mut self) -> io::Result<impl Read> {
        self.file.seek(SeekFrom::Start(self.start))?;
        Ok(BufReader::with_capacity(BUFFER_BYTES, (&self.file).take(self.size - HASH_BYTES - self.start)))
    }

    /// Returns at most `most` bytes of the whole file, from an offset on.
    ///
    /// # Errors
    ///
    /// The disk fails.
    pub fn piece(&mut self, offset: u64, most: usize) -> io::Result<Vec<u8>> {
        let mut piece = Vec::with_capacity(most);
        self.file.seek(SeekFrom::Start(offset.min(self.size)))?;
        (&self.file).take(most as u64).read_to_end(&mut piece).map(|_| piece)
    }

    fn verify(mut file: File) -> io::Result<Self> {
        let size = file.metadata()?.len();
        let (position, start) = check(&mut file, size)?;
        Ok(Self { file, position, start, size })
    }
}

/// Checks the `size` bytes of a snapshot. Returns its position, and the offset of the application's bytes.
pub(super) fn check(file: &mut (impl Read + io::Seek), size: u64) -> io::Result<(Position, u64)> {
    let damaged = || io::Error::new(io::ErrorKind::InvalidData, "a snapshot of the state is damaged");
    let mut hasher = blake3::Hasher::new();
    let mut stored = [0; blake3::OUT_LEN];
    let mut head = Vec::new();
    let hashed = size.checked_sub(HASH_BYTES).ok_or_else(damaged)?;
    file.rewind()?;
    hasher.update_reader(file.take(hashed))?;
    file.read_exact(&mut stored)?;
    file.rewind()?;
    // The length of the position is one byte, so the head ends within 256 bytes after the mark.
    file.take(hashed.min(MARK.len() as u64 + 256)).read_to_end(&mut head)?;
    let position = || {
        let (length, rest) = head.strip_prefix(MARK)?.split_first()?;
        let position = overlay::decode(rest.get(..usize::from(*length))?).ok()?;
        Some((position, MARK.len() as u64 + 1 + u64::from(*length)))
    };
    match position() {
        Some(found) if hasher.finalize() == stored => Ok(found),
        _ => Err(damaged()),
    }
}

/// Checks any bytes as a snapshot, for a fuzzer. They get a right checksum, or nothing behind that would be tried.
///
/// # Panics
///
/// The application's bytes would begin beyond the end.
pub fn fuzz(bytes: &[u8]) {
    let file = [bytes, blake3::hash(bytes).as_bytes()].concat();
    assert!(
        check(&mut io::Cursor::new(&file), file.len() as u64).ok().is_none_or(|(_, start)| start <= bytes.len() as u64)
    );
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // A published draft has another name by now.
        let _ = fs::remove_file(&self.path);
    }
}

/// A writer that hashes what passes through it.
struct Hashing<'a> {
    file: &'a File,
    hasher: blake3::Hasher,
}

impl Write for Hashing<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.hasher.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_changed_byte_and_every_cut_is_found_and_the_file_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let states = States::of(directory.path());
        let mut state =
            states.publish(states.write(Position::default(), |to| to.write_all(b"state")).unwrap()).unwrap();
        assert_eq!(io::read_to_string(state.content().unwrap()).unwrap(), "state");
        let (path, whole) = (states.paths("snapshot").unwrap().remove(0), state.piece(0, 1024).unwrap());
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 1;
            for damaged in [&changed[..], &whole[..at]] {
                fs::write(&path, damaged).unwrap();
                assert!(states.recover().unwrap().is_none(), "at {at}");
                assert_eq!(fs::read(path.with_extension("damaged")).unwrap(), damaged);
            }
        }
    }
}
