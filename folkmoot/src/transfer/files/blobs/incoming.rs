//! Writes a file into the blob store, where it must appear whole or not at all.
//!
//! The chunks go to `ID.part`, or into memory at a member without a disk. [`Incoming::finish`] syncs the part, and only
//! then gives it its final name, so a crash never leaves half a file that counts as a copy.
//!
//! Suppose that host a is copying a file from b, and b dies halfway. Dropping the [`Incoming`] returns the reserved
//! room, but keeps the part, so the next attempt goes on after its last good chunk. A new upload has no id until all of
//! it is read, so nothing could resume it, and its part is deleted.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::sync::{Arc, PoisonError};
use std::time::SystemTime;

use bytes::Bytes;
use chat::FileId;
use chat::file::{Manifest, charge};

use super::{BlobStore, Content, Held, open_private, resume};
use crate::transfer::files::error::FileError;

/// A file on its way into the blob store, which has reserved room for it.
pub(crate) struct Incoming<'a> {
    blobs: &'a BlobStore,
    /// The id of a copy, or a random one for a new file.
    name: FileId,
    is_copy: bool,
    /// The bytes of the quota that are reserved for it.
    reserved: u64,
    /// The part of that which is not on the disk yet.
    unwritten: u64,
    /// The unfinished file, if the member has a disk.
    part: Option<File>,
    /// The content so far, if it has none.
    chunks: Vec<Bytes>,
}

impl<'a> Incoming<'a> {
    /// Takes over the room that is reserved under a name.
    pub(super) fn open(blobs: &'a BlobStore, name: FileId, is_copy: bool, reserved: u64) -> Result<Self, FileError> {
        let mut incoming = Self { blobs, name, is_copy, reserved, unwritten: reserved, part: None, chunks: Vec::new() };
        if let Some(path) = blobs.path(name, ".part") {
            incoming.part = Some(open_private(&path).map_err(|error| FileError::Path(path, error))?);
        }
        Ok(incoming)
    }

    /// Returns the number of chunks that an earlier attempt has left. The next one goes after them.
    pub(crate) fn resume(&mut self, manifest: &Manifest) -> Result<usize, FileError> {
        let Some(part) = &mut self.part else { return Ok(0) };
        let chunks = resume(part, manifest).map_err(|error| self.failed(error))?;
        self.note_written(manifest.offset(chunks));
        Ok(chunks)
    }

    /// Appends the next chunk.
    pub(crate) fn push(&mut self, chunk: &[u8]) -> Result<(), FileError> {
        let Some(mut part) = self.part.as_ref() else {
            // A chunk from a peer is a slice of a larger buffer, which a reference would keep in memory.
            self.chunks.push(Bytes::copy_from_slice(chunk));
            return Ok(());
        };
        // The history, or another program, may have taken the room since the transfer began.
        let room = self.blobs.check_reserve(chunk.len() as u64);
        let written = room.and_then(|()| part.write_all(chunk).map_err(|error| self.failed(error)));
        // A part that has filled the disk must not stay there to be resumed.
        written.inspect_err(|_| _ = part.set_len(0))?;
        self.note_written(chunk.len() as u64);
        Ok(())
    }

    /// Puts the file in the blob store. On a disk it then survives a loss of power.
    pub(crate) fn finish(mut self, manifest: &Manifest) -> Result<(), FileError> {
        let id = manifest.id();
        // An earlier copy of the same file may be waiting for its deletion, which must not hit this one.
        let _no_deletion = self.blobs.deleting.read().unwrap_or_else(PoisonError::into_inner);
        let content = match &self.part {
            Some(part) => self
                .publish(part, manifest)
                .map(|()| Content::OnDisk(manifest.size()))
                .map_err(|error| self.failed(error))?,
            None => Content::InMemory(Arc::new((manifest.clone(), std::mem::take(&mut self.chunks)))),
        };
        let mut state = self.blobs.state();
        // The file was withdrawn on its way in. The drop of `self` deletes what has just been published.
        if state.incoming.get(&self.name) == Some(&false) {
            return Err(FileError::Retracted(id));
        }
        state.expired.remove(&id);
        state.damaged.remove(&id);
        state.doomed.remove(&id);
        state.used += charge(manifest.size());
        let former = state.held.insert(id, Held { content, since: SystemTime::now() });
        state.used -= former.map_or(0, |former| charge(former.size()));
        Ok(())
    }

    fn note_written(&mut self, bytes: u64) {
        let bytes = bytes.min(self.unwritten);
        self.unwritten -= bytes;
        self.blobs.state().unwritten -= bytes;
    }

    /// Syncs the manifest and the content, and then gives the content its final name.
    fn publish(&self, part: &File, manifest: &Manifest) -> io::Result<()> {
        let path = |id, suffix| self.blobs.path(id, suffix).ok_or(io::ErrorKind::NotFound);
        let id = manifest.id();
        let mut hashes = open_private(&path(id, ".manifest")?)?;
        let encoded = manifest.encode();
        hashes.write_all(&encoded).and_then(|()| hashes.set_len(encoded.len() as u64))?;
        store::platform::sync_file(&hashes)?;
        store::platform::sync_file(part)?;
        fs::rename(path(self.name, ".part")?, path(id, "")?)?;
        let _ = fs::remove_file(path(id, ".expired")?);
        let _ = fs::remove_file(path(id, ".damaged")?);
        // The folder itself may be new, so its name in the data directory needs a sync too.
        path(id, "")?.ancestors().skip(1).take(2).try_for_each(store::platform::sync_directory)
    }

    fn failed(&self, error: io::Error) -> FileError {
        FileError::Path(self.blobs.directory.clone().unwrap_or_default(), error)
    }
}

impl Drop for Incoming<'_> {
    fn drop(&mut self) {
        if !self.is_copy
            && let Some(path) = self.blobs.path(self.name, ".part")
        {
            let _ = fs::remove_file(path);
        }
        let mut state = self.blobs.state();
        state.used -= self.reserved;
        state.unwritten -= self.unwritten;
        // A file that was withdrawn meanwhile leaves nothing behind. Any other copy may leave a part to resume.
        let was_withdrawn = state.incoming.remove(&self.name) == Some(false);
        if was_withdrawn && !state.held.contains_key(&self.name) {
            state.doomed.insert(self.name);
            drop(state);
            self.blobs.delete_doomed();
        } else if self.is_copy && self.part.is_some() {
            state.parts.insert(self.name);
        }
    }
}
