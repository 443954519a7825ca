//! The files that this member holds: in `files/` of its data directory, or else in memory. Most calls here block.
//!
//! A file never changes, and its id follows from its content. Its *manifest* has the hash of each chunk, so a reader
//! can verify the chunks one by one. The store keeps all files within a quota, and reserves the room before the first
//! byte comes. Otherwise two uploads that each fit could exceed it together.
//!
//! On disk, these names belong to a file. No other is ever used, so nothing that a peer sends becomes a path.
//!
//! - `ID` has the content, and `ID.manifest` the manifest.
//! - `ID.part` is a copy under way.
//! - `ID.damaged` is a rotten copy that awaits its replacement.
//! - The empty `ID.expired` marks a file that this member does not take again.
//! - The empty `ID.extra` marks an [extra] copy, which gives way to any other file.
//!
//! When Ana retracts a file, the member's event loop removes it, and must not wait for the disk. So
//! [`BlobStore::remove`] only takes it out of the books, and another thread calls [`BlobStore::delete_doomed`].

mod damage;
mod extra;
mod incoming;
mod reserve;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, SystemTime};

use async_channel::{Receiver, Sender};
use bytes::Bytes;
use chat::FileId;
use chat::file::{CHUNK_BYTES, MAX_FILE_BYTES, Manifest, charge};

use self::incoming::Incoming;
use super::error::FileError;

/// The default quota of a member with a data directory.
const DISK_QUOTA: u64 = 2 << 30;

/// The default quota of a member without one.
const MEMORY_QUOTA: u64 = 32 << 20;

/// The free space that files leave to the history, which shares their disk.
const DISK_RESERVE: u64 = 32 * 1024 * 1024;

/// The most copies that wait to be audited. Further ones wait for the next pass.
const MAX_AUDITS: usize = 64;

/// The files of one member, shared by the threads that read and write them.
#[derive(Debug)]
pub(crate) struct BlobStore {
    directory: Option<PathBuf>,
    quota: u64,
    /// Measures the disk. Tests put a small one here.
    free_space: fn(&Path) -> Option<u64>,
    state: Mutex<State>,
    /// Keeps the deletion of a file apart from the arrival of the same file.
    deleting: RwLock<()>,
    /// The queue of the copies that are to be checked for damage.
    audits: (Sender<FileId>, Receiver<FileId>),
}

#[derive(Debug, Default)]
struct State {
    held: BTreeMap<FileId, Held>,
    /// The bytes that count against the quota: those of the held files, and of the files on their way in.
    used: u64,
    /// The bytes that files on their way in have yet to write, and that the disk therefore still reports as free.
    unwritten: u64,
    /// The files on their way in, each with false if it has been withdrawn meanwhile.
    incoming: BTreeMap<FileId, bool>,
    /// The copies that may have been left unfinished.
    parts: BTreeSet<FileId>,
    expired: BTreeSet<FileId>,
    /// The files that are marked as extra copies.
    extra: BTreeMap<FileId, extra::Mark>,
    /// The files whose copies are set aside, and not replaced yet.
    damaged: BTreeSet<FileId>,
    /// The files that no longer count, and are still on the disk.
    doomed: BTreeSet<FileId>,
}

#[derive(Clone, Debug)]
struct Held {
    content: Content,
    /// When this member got its copy, from which `--file-expiry` counts.
    since: SystemTime,
}

#[derive(Clone, Debug)]
enum Content {
    /// The file has this many bytes.
    OnDisk(u64),
    InMemory(Arc<(Manifest, Vec<Bytes>)>),
}

impl BlobStore {
    /// Lists the files in a data directory, if there is one. Without a `quota`, the default applies.
    pub(crate) fn open(data_dir: Option<&Path>, quota: Option<u64>) -> Self {
        let directory = data_dir.map(|path| path.join("files"));
        let mut state = State::default();
        for entry in directory.iter().flat_map(fs::read_dir).flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let (id, suffix) = name.split_once('.').unwrap_or((&name, ""));
            let Ok(id) = id.parse() else { continue };
            match suffix {
                "" => state.held.extend(entry.metadata().ok().map(|metadata| (id, Held::on_disk(&metadata)))),
                "part" => _ = state.parts.insert(id),
                "expired" => _ = state.expired.insert(id),
                "extra" => _ = state.extra.insert(id, extra::Mark::read(&entry)),
                "damaged" => _ = state.damaged.insert(id),
                _ => {}
            }
        }
        // A crash may have left a damaged copy beside its replacement.
        state.damaged.retain(|id| !state.held.contains_key(id));
        for (id, mark) in &mut state.extra {
            mark.bytes = state.held.get(id).map_or(0, |held| charge(held.size()));
        }
        state.used = state.held.values().map(|held| charge(held.size())).sum();
        let quota = quota.unwrap_or(if directory.is_some() { DISK_QUOTA } else { MEMORY_QUOTA });
        let audits = async_channel::bounded(MAX_AUDITS);
        let free_space = crate::platform::free_space;
        Self { directory, quota, free_space, state: Mutex::new(state), deleting: RwLock::default(), audits }
    }

    /// Returns the bytes that count against the quota, and the quota.
    pub(super) fn usage(&self) -> (u64, u64) {
        (self.state().used, self.quota)
    }

    pub(super) fn has_expired(&self, id: FileId) -> bool {
        self.state().expired.contains(&id)
    }

    /// Returns the files that this member has held for at least so long.
    pub(super) fn older_than(&self, age: Duration) -> Vec<FileId> {
        let now = SystemTime::now();
        let is_old = |held: &Held| now.duration_since(held.since).is_ok_and(|held_for| held_for >= age);
        self.state().held.iter().filter(|(_, held)| is_old(held)).map(|(id, _)| *id).collect()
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

    /// Returns the manifest of a held file. If that cannot be read, the copy is queued for an audit, which repairs it.
    pub(super) fn manifest(&self, id: FileId) -> Option<Manifest> {
        match self.held(id)? {
            Content::InMemory(file) => Some(file.0.clone()),
            Content::OnDisk(_) => {
                let manifest =
                    fs::read(self.path(id, ".manifest")?).ok().and_then(|bytes| Manifest::decode(id, &bytes));
                if manifest.is_none() {
                    self.request_audit(id);
                }
                manifest
            }
        }
    }

    /// Returns a chunk, which the caller must verify.
    pub(super) fn chunk(&self, id: FileId, index: usize) -> Option<Bytes> {
        match self.held(id)? {
            Content::InMemory(file) => file.1.get(index).cloned(),
            Content::OnDisk(_) => {
                let mut file = File::open(self.path(id, "")?).ok()?;
                file.seek(SeekFrom::Start(index as u64 * CHUNK_BYTES as u64)).ok()?;
                read_chunk(&mut file).ok()
            }
        }
    }

    pub(super) fn damaged(&self) -> Vec<FileId> {
        self.state().damaged.iter().copied().collect()
    }

    pub(super) fn is_damaged(&self, id: FileId) -> bool {
        self.state().damaged.contains(&id)
    }

    pub(super) fn request_audit(&self, id: FileId) {
        let _ = self.audits.0.try_send(id);
    }

    pub(super) async fn next_to_audit(&self) -> FileId {
        self.audits.1.recv().await.expect("the blob store holds the sender too")
    }

    /// Reads a whole copy, and returns true if it is damaged. It then stops counting, but stays on the disk because it
    /// may be the last.
    pub(super) fn set_aside_if_damaged(&self, id: FileId) -> bool {
        let _alone = self.deleting.write().unwrap_or_else(PoisonError::into_inner);
        let Some(path) = self.path(id, "").filter(|path| self.has(id) && damage::is_damaged(path, id)) else {
            return false;
        };
        let aside = path.with_extension("damaged");
        // If the copy is gone, an empty file takes its place, so that a restart still knows that it must be replaced.
        let _ = fs::rename(path, &aside).or_else(|_| open_private(&aside).map(drop));
        let mut state = self.state();
        let Some(held) = state.held.remove(&id) else { return false };
        state.used -= charge(held.size());
        state.damaged.insert(id)
    }

    /// Reserves room for a file of this size. A copy has its id already, and goes on from its earlier attempt.
    pub(super) fn begin(&self, size: u64, copy: Option<FileId>) -> Result<Incoming<'_>, FileError> {
        let name = copy.unwrap_or_else(|| FileId(rand::random()));
        let reserved = charge(size);
        let is_reserved = self.check_room(size)?.reserve(name, reserved);
        if !is_reserved {
            return Err(FileError::Source(io::Error::other("it is being copied here already")));
        }
        if let Some(directory) = &self.directory {
            // Its parents are not created, because a data directory that was deleted must not come back as an empty
            // one.
            let _ = store::platform::create_private_directory(directory);
            self.remove_abandoned();
            self.make_room();
        }
        Incoming::open(self, name, copy.is_some(), reserved)
    }

    /// Checks that a file of this size would fit, without reserving the room.
    pub(super) fn check(&self, size: u64) -> Result<(), FileError> {
        self.check_room(size).map(drop)
    }

    /// Frees the space of a file without blocking. One that `has_expired` is not copied here again. Returns true if the
    /// caller must see to [`delete_doomed`](Self::delete_doomed).
    pub(super) fn remove(&self, id: FileId, has_expired: bool) -> bool {
        let mut state = self.state();
        let held = state.held.remove(&id);
        state.used -= held.as_ref().map_or(0, |held| charge(held.size()));
        state.incoming.entry(id).and_modify(|is_wanted| *is_wanted = false);
        let changes_marker = if has_expired { state.expired.insert(id) } else { state.expired.remove(&id) };
        let was_extra = state.extra.remove(&id).is_some();
        if !self.has_disk() {
            return false;
        }
        let had_part = state.parts.remove(&id);
        let was_damaged = state.damaged.remove(&id);
        let changes_disk = held.is_some() || had_part || was_damaged || was_extra || changes_marker;
        if !changes_disk {
            return false;
        }
        let is_newly_doomed = state.doomed.insert(id);
        // If other files are doomed already, somebody is about to delete them, and takes this one along.
        is_newly_doomed && state.doomed.len() == 1
    }

    /// Marks a file that this member lacks as expired.
    pub(super) fn write_off(&self, id: FileId) -> Result<(), FileError> {
        if let Some(marker) = self.path(id, ".expired") {
            create_marker(&marker).map_err(|error| FileError::Path(marker, error))?;
        }
        self.state().expired.insert(id);
        Ok(())
    }

    /// Deletes the removed files from the disk.
    pub(super) fn delete_doomed(&self) {
        loop {
            let _alone = self.deleting.write().unwrap_or_else(PoisonError::into_inner);
            let Some(id) = self.state().doomed.pop_first() else { return };
            let path = |suffix| self.path(id, suffix).unwrap_or_default();
            let _ = if self.has_expired(id) {
                open_private(&path(".expired")).map(drop)
            } else {
                fs::remove_file(path(".expired"))
            };
            // The same file may be on its way in again, and then its part is in use.
            let is_incoming = self.state().incoming.contains_key(&id);
            for suffix in ["", ".manifest", ".damaged", ".extra"] {
                let _ = fs::remove_file(path(suffix));
            }
            if !is_incoming {
                let _ = fs::remove_file(path(".part"));
            }
        }
    }

    /// Checks that a file fits, and returns the state still locked, so that the caller can reserve the room before
    /// anybody else does.
    fn check_room(&self, wanted: u64) -> Result<MutexGuard<'_, State>, FileError> {
        let state = self.state();
        let quota = self.quota;
        // Extra copies give way, so their room counts as free.
        let free = quota.saturating_sub(state.used.saturating_sub(state.extra_bytes()));
        if wanted > MAX_FILE_BYTES {
            return Err(FileError::TooLarge(wanted));
        }
        if charge(wanted) > free {
            return Err(FileError::Quota { wanted, free, quota, has_disk: self.has_disk() });
        }
        self.check_reserve(state.unwritten + charge(wanted))?;
        Ok(state)
    }

    /// Deletes what earlier transfers left unfinished, since the quota does not count it.
    fn remove_abandoned(&self) {
        let parts = std::mem::take(&mut self.state().parts);
        for name in parts.into_iter().filter(|name| !self.state().incoming.contains_key(name)) {
            self.path(name, ".part").into_iter().for_each(|path| _ = fs::remove_file(path));
        }
    }

    fn held(&self, id: FileId) -> Option<Content> {
        self.state().held.get(&id).map(|held| held.content.clone())
    }

    fn path(&self, id: FileId, suffix: &str) -> Option<PathBuf> {
        Some(self.directory.as_ref()?.join(format!("{id}{suffix}")))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Reserves room under a name. Returns false if the name is taken, as when a peer asks for a copy that the audit is
    /// already replacing.
    fn reserve(&mut self, name: FileId, bytes: u64) -> bool {
        if self.incoming.contains_key(&name) {
            return false;
        }
        self.used += bytes;
        self.unwritten += bytes;
        self.incoming.insert(name, true);
        true
    }
}

impl Held {
    fn on_disk(metadata: &fs::Metadata) -> Self {
        Self {
            content: Content::OnDisk(metadata.len()),
            since: metadata.modified().unwrap_or_else(|_| SystemTime::now()),
        }
    }

    fn size(&self) -> u64 {
        match &self.content {
            Content::OnDisk(size) => *size,
            Content::InMemory(file) => file.0.size(),
        }
    }
}

/// Opens or creates a file that only this user may use, and keeps its content.
pub(super) fn open_private(path: &Path) -> io::Result<File> {
    store::platform::private_file().read(true).write(true).create(true).truncate(false).open(path)
}

/// Creates an empty file that survives a loss of power.
fn create_marker(path: &Path) -> io::Result<()> {
    let directory = path.parent().expect("a marker is in the folder of files");
    // The folder is missing if it was lost, or if this member has never held a file.
    if !directory.exists() {
        store::platform::create_private_directory(directory)?;
        store::platform::sync_directory(&directory.join(".."))?;
    }
    open_private(path)?;
    store::platform::sync_directory(directory)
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

/// Cuts a partial file after its last correct chunk, so that writing goes on there. Returns the number of chunks.
pub(super) fn resume(part: &mut File, manifest: &Manifest) -> io::Result<usize> {
    let chunks = verified(part, manifest)?;
    part.set_len(manifest.offset(chunks))?;
    part.seek(SeekFrom::End(0)).map(|_| chunks)
}

#[cfg(test)]
mod tests {
    use super::*;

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
    fn a_copy_that_is_withdrawn_on_its_way_in_leaves_nothing() {
        let (home, manifest) = (tempfile::tempdir().unwrap(), manifest(&[b"a"]));
        let blobs = BlobStore::open(Some(home.path()), None);
        let mut incoming = blobs.begin(1, Some(manifest.id())).unwrap();
        incoming.push(b"a").unwrap();
        blobs.remove(manifest.id(), false);
        assert!(matches!(incoming.finish(&manifest), Err(FileError::Retracted(_))));
        assert_eq!((blobs.usage().0, fs::read_dir(home.path().join("files")).unwrap().count()), (0, 0));
    }

    #[test]
    fn the_quota_counts_files_on_their_way_in_and_is_freed_by_a_removal() {
        let (blobs, manifest) = (BlobStore::open(None, Some(charge(1))), manifest(&[b"a"]));
        let mut incoming = blobs.begin(1, None).unwrap();
        assert!(matches!(blobs.check(1), Err(FileError::Quota { free: 0, .. })));
        incoming.push(b"a").unwrap();
        incoming.finish(&manifest).unwrap();
        assert!(blobs.check(0).is_err());
        blobs.remove(manifest.id(), false);
        blobs.check(charge(1)).unwrap();
        assert!(matches!(blobs.check(MAX_FILE_BYTES + 1), Err(FileError::TooLarge(_))));
        let complaint = blobs.check(MAX_FILE_BYTES + 1).unwrap_err().to_string();
        assert_eq!(
            complaint,
            "a file of 104857601 bytes is too large: at most 104857600 bytes (100.0 MiB) can be sent"
        );
    }
}
