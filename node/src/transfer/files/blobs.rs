//! The files that this member holds: in `files/` of its data directory, or else in memory. Most calls here block.
//!
//! On disk a file is `ID` with its content and `ID.manifest`. A copy under way is `ID.part`. No other name is ever used, so
//! nothing that a peer sends becomes a path.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use chat::FileId;
use chat::file::{CHUNK_BYTES, MAX_FILE_BYTES, Manifest};

use super::error::FileError;

/// The default quota of a member with a data directory.
const DISK_QUOTA: u64 = 2 << 30;

/// The default quota of a member without one.
const MEMORY_QUOTA: u64 = 32 << 20;

/// The least that a file counts towards the quota, which therefore bounds their number too.
const MIN_CHARGE: u64 = 16 * 1024;

/// The free space that files leave to the history, which shares their disk.
const DISK_RESERVE: u64 = 32 * 1024 * 1024;

#[derive(Debug)]
pub(crate) struct BlobStore {
    directory: Option<PathBuf>,
    quota: u64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    held: BTreeMap<FileId, Held>,
    /// The bytes of those, and of the files on their way in.
    used: u64,
    incoming: BTreeSet<FileId>,
}

#[derive(Clone, Debug)]
enum Held {
    OnDisk(u64),
    InMemory(Arc<(Manifest, Vec<Bytes>)>),
}

/// A file on its way into the blob store, which has reserved room for it.
pub(super) struct Incoming<'a> {
    blobs: &'a BlobStore,
    /// The id of a copy, or a random one for a new file.
    name: FileId,
    is_copy: bool,
    reserved: u64,
    part: Option<File>,
    chunks: Vec<Bytes>,
}

impl BlobStore {
    pub(crate) fn open(data_dir: Option<&Path>, quota: Option<u64>) -> Self {
        let directory = data_dir.map(|path| path.join("files"));
        let entries = directory.iter().flat_map(fs::read_dir).flatten().flatten();
        let sizes =
            entries.filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry.metadata().ok()?)));
        let held: BTreeMap<_, _> = sizes.map(|(id, metadata)| (id, Held::OnDisk(metadata.len()))).collect();
        let used = held.values().map(|held| charge(held.size())).sum();
        let quota = quota.unwrap_or(if directory.is_some() { DISK_QUOTA } else { MEMORY_QUOTA });
        Self { directory, quota, state: Mutex::new(State { held, used, ..State::default() }) }
    }

    pub(super) fn has_disk(&self) -> bool {
        self.directory.is_some()
    }

    pub(super) fn has(&self, id: FileId) -> bool {
        self.state().held.contains_key(&id)
    }

    /// Returns the id and size of each file.
    pub(crate) fn list(&self) -> Vec<(FileId, u64)> {
        self.state().held.iter().map(|(id, held)| (*id, held.size())).collect()
    }

    pub(super) fn manifest(&self, id: FileId) -> Option<Manifest> {
        match self.held(id)? {
            Held::InMemory(file) => Some(file.0.clone()),
            Held::OnDisk(_) => Manifest::decode(id, &fs::read(self.path(id, ".manifest")?).ok()?),
        }
    }

    /// Returns a chunk, which the caller must verify.
    pub(super) fn chunk(&self, id: FileId, index: usize) -> Option<Bytes> {
        match self.held(id)? {
            Held::InMemory(file) => file.1.get(index).cloned(),
            Held::OnDisk(_) => {
                let mut file = File::open(self.path(id, "")?).ok()?;
                file.seek(SeekFrom::Start(index as u64 * CHUNK_BYTES as u64)).ok()?;
                read_chunk(&mut file).ok()
            }
        }
    }

    /// Reserves room for a file of this size. A copy has its id already, and goes on from its earlier attempt.
    pub(super) fn begin(&self, size: u64, copy: Option<FileId>) -> Result<Incoming<'_>, FileError> {
        let (name, reserved) = (copy.unwrap_or_else(|| FileId(rand::random())), charge(size));
        self.check_room(size)?.reserve(name, reserved);
        let mut incoming =
            Incoming { blobs: self, name, is_copy: copy.is_some(), reserved, part: None, chunks: Vec::new() };
        if let Some((directory, path)) = self.directory.as_ref().zip(self.path(name, ".part")) {
            // Not recursively: a data directory that was deleted must not come back as an empty one.
            let _ = store::platform::create_private_directory(directory);
            self.remove_abandoned(directory);
            incoming.part = Some(open_private(&path).map_err(|error| FileError::Path(path, error))?);
        }
        Ok(incoming)
    }

    pub(super) fn check(&self, size: u64) -> Result<(), FileError> {
        self.check_room(size).map(drop)
    }

    pub(crate) fn remove(&self, id: FileId) {
        let mut state = self.state();
        state.used -= state.held.remove(&id).map_or(0, |held| charge(held.size()));
        drop(state);
        ["", ".manifest"]
            .into_iter()
            .filter_map(|suffix| self.path(id, suffix))
            .for_each(|path| _ = fs::remove_file(path));
    }

    fn check_room(&self, wanted: u64) -> Result<MutexGuard<'_, State>, FileError> {
        let state = self.state();
        let (free, quota) = (self.quota.saturating_sub(state.used), self.quota);
        match wanted {
            _ if wanted > MAX_FILE_BYTES => Err(FileError::TooLarge(wanted)),
            _ if charge(wanted) > free => Err(FileError::Quota { wanted, free, quota, has_disk: self.has_disk() }),
            _ => match &self.directory {
                Some(directory) if !fits_on_disk(&directory.with_file_name("."), wanted) => {
                    Err(FileError::Path(directory.clone(), io::ErrorKind::StorageFull.into()))
                }
                _ => Ok(state),
            },
        }
    }

    /// Deletes what earlier transfers left unfinished, since the quota does not count it.
    fn remove_abandoned(&self, directory: &Path) {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let name = entry.file_name().to_str().and_then(|name| name.strip_suffix(".part")?.parse().ok());
            if name.is_some_and(|name| !self.state().incoming.contains(&name)) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }

    fn held(&self, id: FileId) -> Option<Held> {
        self.state().held.get(&id).cloned()
    }

    fn path(&self, id: FileId, suffix: &str) -> Option<PathBuf> {
        Some(self.directory.as_ref()?.join(format!("{id}{suffix}")))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn reserve(&mut self, name: FileId, bytes: u64) {
        self.used += bytes;
        self.incoming.insert(name);
    }
}

impl Held {
    fn size(&self) -> u64 {
        match self {
            Self::OnDisk(size) => *size,
            Self::InMemory(file) => file.0.size(),
        }
    }
}

impl Incoming<'_> {
    /// Returns the number of chunks that an earlier attempt has left. The next one goes after them.
    pub(super) fn resume(&mut self, manifest: &Manifest) -> Result<usize, FileError> {
        self.part.as_mut().map_or(Ok(0), |part| resume(part, manifest)).map_err(|error| self.failed(error))
    }

    pub(super) fn push(&mut self, chunk: &[u8]) -> Result<(), FileError> {
        match &mut self.part {
            Some(part) => {
                // A part that has filled the disk must not stay there to be resumed.
                let written = part.write_all(chunk).inspect_err(|_| _ = part.set_len(0));
                written.map_err(|error| self.failed(error))
            }
            None => {
                // A chunk from a peer is a slice of a larger buffer.
                self.chunks.push(Bytes::copy_from_slice(chunk));
                Ok(())
            }
        }
    }

    /// Puts the file in the blob store. On a disk it then survives a loss of power.
    pub(super) fn finish(mut self, manifest: &Manifest) -> Result<(), FileError> {
        let held = match &self.part {
            Some(part) => self
                .publish(part, manifest)
                .map(|()| Held::OnDisk(manifest.size()))
                .map_err(|error| self.failed(error))?,
            None => Held::InMemory(Arc::new((manifest.clone(), std::mem::take(&mut self.chunks)))),
        };
        let mut state = self.blobs.state();
        state.used += charge(held.size());
        state.used -= state.held.insert(manifest.id(), held).map_or(0, |former| charge(former.size()));
        Ok(())
    }

    fn publish(&self, part: &File, manifest: &Manifest) -> io::Result<()> {
        let path = |id, suffix| self.blobs.path(id, suffix).ok_or(io::ErrorKind::NotFound);
        let (id, mut hashes) = (manifest.id(), open_private(&path(manifest.id(), ".manifest")?)?);
        let encoded = manifest.encode();
        hashes.write_all(&encoded).and_then(|()| hashes.set_len(encoded.len() as u64))?;
        hashes.sync_all().and_then(|()| part.sync_all())?;
        fs::rename(path(self.name, ".part")?, path(id, "")?)?;
        store::platform::sync_directory(&path(id, "")?.with_file_name("."))
    }

    fn failed(&self, error: io::Error) -> FileError {
        FileError::Path(self.blobs.directory.clone().unwrap_or_default(), error)
    }
}

impl Drop for Incoming<'_> {
    fn drop(&mut self) {
        if let Some(path) = self.blobs.path(self.name, ".part").filter(|_| !self.is_copy) {
            let _ = fs::remove_file(path);
        }
        let mut state = self.blobs.state();
        state.used -= self.reserved;
        state.incoming.remove(&self.name);
    }
}

/// Returns false if so many more bytes would leave the history too little room. True if the disk does not say.
fn fits_on_disk(directory: &Path, bytes: u64) -> bool {
    crate::platform::files::free_space(directory).is_none_or(|free| free >= bytes.saturating_add(DISK_RESERVE))
}

fn charge(size: u64) -> u64 {
    size.max(MIN_CHARGE)
}

pub(super) fn open_private(path: &Path) -> io::Result<File> {
    store::platform::private_file().read(true).write(true).create(true).truncate(false).open(path)
}

/// Reads the next chunk, which is shorter only at the end.
pub(super) fn read_chunk(source: &mut impl io::Read) -> io::Result<Bytes> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES);
    source.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
    Ok(chunk.into())
}

/// Returns the number of chunks with which a file begins correctly.
pub(super) fn verified(file: &mut File, manifest: &Manifest) -> io::Result<usize> {
    let mut chunks = 0;
    while manifest.verifies(chunks, &read_chunk(file)?) {
        chunks += 1;
    }
    Ok(chunks)
}

/// Cuts a partial file after those chunks, and returns their number.
pub(super) fn resume(part: &mut File, manifest: &Manifest) -> io::Result<usize> {
    let chunks = verified(part, manifest)?;
    part.set_len(manifest.offset(chunks))?;
    part.seek(SeekFrom::End(0)).map(|_| chunks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_never_takes_the_last_room_on_a_disk() {
        let directory = tempfile::tempdir().unwrap();
        let disk = rustix::fs::statvfs(directory.path()).unwrap();
        assert!(fits_on_disk(directory.path(), 1));
        assert!(!fits_on_disk(directory.path(), disk.f_blocks * disk.f_frsize - DISK_RESERVE / 2));
    }

    fn manifest(chunks: &[&[u8]]) -> Manifest {
        let mut manifest = Manifest::default();
        chunks.iter().for_each(|chunk| manifest.push(chunk));
        manifest
    }

    #[test]
    fn a_copy_goes_on_after_its_last_good_chunk_and_survives_a_restart() {
        let (home, full) = (tempfile::tempdir().unwrap(), vec![7; CHUNK_BYTES]);
        let (open, manifest) = (|| BlobStore::open(Some(home.path()), None), manifest(&[&full, b"end"]));
        let (id, size) = (manifest.id(), manifest.size());
        let blobs = open();
        let mut incoming = blobs.begin(size, Some(id)).unwrap();
        [&full[..], b"torn"].iter().for_each(|chunk| incoming.push(chunk).unwrap());
        drop(incoming);
        let blobs = open();
        let mut incoming = blobs.begin(size, Some(id)).unwrap();
        assert_eq!((blobs.has(id), incoming.resume(&manifest).unwrap()), (false, 1));
        incoming.push(b"end").unwrap();
        incoming.finish(&manifest).unwrap();
        assert_eq!((open().manifest(id), open().chunk(id, 1)), (Some(manifest), Some("end".into())));
    }

    #[test]
    fn the_quota_counts_files_on_their_way_in_and_is_freed_by_a_removal() {
        let (blobs, manifest) = (BlobStore::open(None, Some(MIN_CHARGE)), manifest(&[b"a"]));
        let mut incoming = blobs.begin(1, None).unwrap();
        assert!(matches!(blobs.check(1), Err(FileError::Quota { free: 0, .. })));
        incoming.push(b"a").unwrap();
        incoming.finish(&manifest).unwrap();
        assert!(blobs.check(0).is_err());
        blobs.remove(manifest.id());
        blobs.check(MIN_CHARGE).unwrap();
        assert!(matches!(blobs.check(MAX_FILE_BYTES + 1), Err(FileError::TooLarge(_))));
    }
}
