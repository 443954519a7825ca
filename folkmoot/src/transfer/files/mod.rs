//! Stores, serves and fetches the files that people share in the chat. [`member::Member`] decides where copies go.
//!
//! Files are too large for the log, so a message carries only a file's id, which follows from its content. When Ana
//! sends a photo, [`Files::import`] puts it into her member's *blob store*, and two other members copy it. When Ben
//! opens it, [`Files::fetch`] reads it from his own store or from any holder, and verifies each chunk against the
//! file's manifest, the list of its hashes.
//!
//! Each transfer has a thread of its own, because it hashes and waits for a disk. The member's timers and links never
//! wait for one.
//!
//! `blobs` is the store, `pull` reads a file from wherever it is, `serve` answers other members, `copying` takes
//! copies, and `audit` replaces damaged ones.

mod audit;
mod blobs;
mod copying;
mod error;
mod holders;
mod pull;
mod serve;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use async_channel::{Receiver, Sender};
use bytes::Bytes;
use chat::FileId;
use chat::file::{Attachment, CHUNK_BYTES, FileName, MAX_FILE_BYTES, Manifest};
use chat::files::ExtraCopy;
use chat::output::{FileDescription, Lack};
use futures::channel::oneshot;
use futures::future::select;
use futures::{Stream, StreamExt as _};
use transport::runtime;

pub(crate) use self::blobs::BlobStore;
use self::copying::{Copies, Purpose};
pub use self::error::FileError;
use self::pull::Pull;
use crate::transfer::exchange::Exchange;

/// The most transfers at once into the blob store, and the most from it. Further ones wait.
const MAX_TRANSFERS: usize = 8;

/// The most chunks that wait for the reader of a [`Download`].
const READ_AHEAD: usize = 4;

/// The files of one member, and the transfers under way.
#[derive(Debug)]
pub(crate) struct Files {
    blobs: Arc<BlobStore>,
    exchange: Arc<Exchange>,
    /// The turns of the transfers that read a file. They are apart from `writes`, so that slow downloads cannot block
    /// replication.
    reads: Turns,
    /// The turns of the transfers into the blob store.
    writes: Turns,
    copies: Copies,
    /// The files that this member was asked to copy, but had no room for.
    refused: Mutex<BTreeSet<FileId>>,
}

/// The content of a file, in verified pieces. It ends after the last piece, or after an error.
#[derive(Debug)]
pub struct Download {
    size: u64,
    chunks: Pin<Box<Receiver<Result<Bytes, FileError>>>>,
}

impl Files {
    /// Starts the tasks that answer other members and audit the copies.
    pub(crate) fn start(blobs: BlobStore, exchange: Arc<Exchange>) -> Arc<Self> {
        let files = Arc::new(Self {
            blobs: Arc::new(blobs),
            exchange,
            reads: Turns::new(),
            writes: Turns::new(),
            copies: Copies::default(),
            refused: Mutex::default(),
        });
        let served = files.clone();
        // Serving ends when the member leaves, and takes the audit with it.
        runtime::spawn_on_event_loop(async move {
            select(pin!(serve::serve(served.clone())), pin!(audit::run(&served))).await;
        });
        files
    }

    /// Deletes this member's copy of a file that no message brings.
    pub(crate) fn remove(&self, id: FileId) {
        self.delete(id, false);
    }

    /// Deletes this member's copy of a file, and takes no other.
    pub(crate) fn expire(&self, id: FileId) {
        self.delete(id, true);
    }

    /// Lets this member's copy expire, and returns its size if there was one.
    pub(crate) fn discard(&self, id: FileId) -> Option<u64> {
        let size = self.list().into_iter().find_map(|(held, size)| (held == id).then_some(size));
        if size.is_none() && !self.blobs.is_damaged(id) {
            return None;
        }
        self.expire(id);
        // The size only lets a full member refuse early. It learns the true one from the manifest.
        Some(size.unwrap_or(0))
    }

    /// Lets a file of which this member has no copy count as expired, and waits until the disk has recorded that.
    pub(crate) async fn write_off(&self, id: FileId) -> Result<(), FileError> {
        let blobs = self.blobs.clone();
        runtime::spawn_blocking(move || blobs.write_off(id)).await.map_err(FileError::Thread)?
    }

    /// Takes an extra copy of a file, if there is room to spare.
    pub(crate) async fn copy_extra(self: Arc<Self>, id: FileId, file: FileDescription) -> ExtraCopy {
        if self.has(id) {
            return ExtraCopy::Stored;
        }
        // The audit replaces a damaged copy.
        if self.has_expired(id) || self.blobs.is_damaged(id) {
            return ExtraCopy::Unwanted;
        }
        // Asking for the free space may block.
        let begun = runtime::spawn_blocking(move || {
            self.blobs.has_spare_room(file).then(|| copying::begin(&self, id, file.size, Purpose::Extra(file)))?
        });
        let Ok(Some(copy)) = begun.await else { return ExtraCopy::Failed };
        if copy.is_stored.await { ExtraCopy::Stored } else { ExtraCopy::Failed }
    }

    /// Makes any extra copies among these files ordinary ones.
    pub(crate) fn pin(&self, files: Vec<FileId>) {
        let blobs = self.blobs.clone();
        let pin_all = move || files.into_iter().for_each(|id| blobs.pin(id));
        runtime::spawn_on_event_loop(async move { drop(runtime::spawn_blocking(pin_all).await) });
    }

    /// Returns the bytes of the quota that extra copies would give up.
    pub(crate) fn extra_bytes(&self) -> u64 {
        self.blobs.extra_bytes()
    }

    pub(crate) fn request_audit(&self, id: FileId) {
        self.blobs.request_audit(id);
    }

    /// Returns the files whose copies here are damaged, and not replaced yet.
    pub(crate) fn damaged(&self) -> Vec<FileId> {
        self.blobs.damaged()
    }

    /// Returns true if the quota is too small for some files, so that refusing one is no fault.
    pub(crate) fn has_small_quota(&self) -> bool {
        let (_, quota) = self.usage();
        quota < MAX_FILE_BYTES
    }

    fn refused(&self) -> MutexGuard<'_, BTreeSet<FileId>> {
        self.refused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns those of some files that this member could hold, and does not.
    pub(crate) fn lacking(&self, mut files: Vec<FileId>) -> Vec<Lack> {
        files.retain(|id| !self.has(*id) && !self.has_expired(*id) && !self.blobs.is_damaged(*id));
        files.into_iter().map(|file| Lack { file, was_refused: self.refused().contains(&file) }).collect()
    }

    pub(crate) fn expire_older_than(&self, age: Duration) {
        self.blobs.older_than(age).into_iter().for_each(|id| self.expire(id));
    }

    pub(crate) fn has_expired(&self, id: FileId) -> bool {
        self.blobs.has_expired(id)
    }

    pub(crate) fn has_disk(&self) -> bool {
        self.blobs.has_disk()
    }

    pub(crate) fn has(&self, id: FileId) -> bool {
        self.blobs.has(id)
    }

    /// Returns the id and size of each file that this member holds.
    pub(crate) fn list(&self) -> Vec<(FileId, u64)> {
        self.blobs.list()
    }

    /// Returns the bytes that count against the quota, and the quota.
    pub(crate) fn usage(&self) -> (u64, u64) {
        self.blobs.usage()
    }

    /// Checks that this member has room for a file.
    pub(crate) fn check(&self, size: u64) -> Result<(), FileError> {
        self.blobs.check(size)
    }

    /// Puts a new file of exactly `size` bytes in this member's blob store. `stored` runs then, even if the caller no
    /// longer waits.
    pub(crate) async fn import<T: Send + 'static>(
        self: &Arc<Self>,
        (name, size): (FileName, u64),
        mut source: impl Read + Send + 'static,
        progress: impl Fn(u64) + Send + 'static,
        stored: impl FnOnce(Attachment) -> T + Send + 'static,
    ) -> Result<T, FileError> {
        self.transfer(&self.writes, move |files| {
            let mut incoming = files.blobs.begin(size, None)?;
            let mut manifest = Manifest::default();
            let mut start = None;
            loop {
                let chunk = blobs::read_chunk(&mut source).map_err(FileError::Source)?;
                // A source that is longer than announced ends the loop too, and is refused below.
                if chunk.is_empty() || manifest.size() > size {
                    break;
                }
                manifest.push(&chunk);
                incoming.push(&chunk)?;
                start.get_or_insert(chunk);
                progress(manifest.size());
            }
            if manifest.size() != size {
                return Err(FileError::Source(io::Error::other("its size changed while it was read")));
            }
            // The same file may be here as an extra copy, which could be given up for room.
            files.blobs.pin(manifest.id());
            incoming.finish(&manifest)?;
            Ok(stored(Attachment::new(&manifest, name, &start.unwrap_or_default())))
        })
        .await
    }

    /// Reads a range of a file without keeping a copy. `choose` gets the size of the whole.
    pub(crate) async fn fetch(
        self: &Arc<Self>,
        id: FileId,
        choose: impl FnOnce(u64) -> Range<u64> + Send + 'static,
    ) -> Result<Download, FileError> {
        let files = self.clone();
        let (found, size) = oneshot::channel();
        let (sender, chunks) = async_channel::bounded(READ_AHEAD);
        let errors = sender.clone();
        let read = async move |files: &Self| {
            let mut pull = Pull::begin(id, &files.blobs, &files.exchange).await?;
            let range = choose(pull.manifest.size());
            let _ = found.send(pull.manifest.size());
            pull.skip((range.start / CHUNK_BYTES as u64) as usize);
            while !range.is_empty() && pull.done() < range.end {
                let start = pull.done();
                let Some(chunk) = pull.next().await? else { break };
                let offset = |at: u64| at.saturating_sub(start).min(chunk.len() as u64) as usize;
                if sender.send(Ok(chunk.slice(offset(range.start)..offset(range.end)))).await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        runtime::spawn_on_event_loop(async move {
            if let Err(error) = files.transfer(&files.reads, |files| runtime::block_on(read(files))).await {
                let _ = errors.send(Err(error)).await;
            }
        });
        match size.await {
            Ok(size) => Ok(Download { size, chunks: Box::pin(chunks) }),
            // The transfer has ended before it knew the size, so its error is the first item in the channel.
            Err(_) => Err(chunks.recv().await.ok().and_then(Result::err).unwrap_or(FileError::Unavailable(id))),
        }
    }

    /// Writes a file to a path, and returns its size. `progress` gets the bytes done and their total.
    pub(crate) async fn save(
        self: &Arc<Self>,
        id: FileId,
        path: PathBuf,
        progress: impl Fn(u64, u64) + Send + Sync + 'static,
    ) -> Result<u64, FileError> {
        let save = async move |files: &Self| {
            let mut pull = Pull::begin(id, &files.blobs, &files.exchange).await?;
            let size = pull.manifest.size();
            let failed = |error| FileError::Path(path.clone(), error);
            if is_saved(&path, &pull.manifest)? {
                return Ok(size);
            }
            // The id in the name keeps this from meeting anybody's own file, and lets a later attempt go on with it.
            let partial = path.with_file_name(format!(".folkmoot-{:.16}.part", id.to_string()));
            let mut part = blobs::open_private(&partial).map_err(failed)?;
            part.try_lock().map_err(|_| failed(io::Error::other("the same file is being saved there already")))?;
            pull.skip(blobs::resume(&mut part, &pull.manifest).map_err(failed)?);
            while let Some(chunk) = pull.next().await? {
                part.write_all(&chunk).map_err(failed)?;
                progress(pull.done(), size);
            }
            // Another file may have appeared at the path during the transfer, and must not be replaced.
            is_saved(&path, &pull.manifest)?;
            finish_saving(&part, &partial, &path).map(|()| size).map_err(failed)
        };
        self.transfer(&self.reads, move |files| runtime::block_on(save(files))).await
    }

    /// Frees a file's room at once, and deletes it from the disk on another thread.
    fn delete(&self, id: FileId, has_expired: bool) {
        self.refused().remove(&id);
        if self.blobs.remove(id, has_expired) {
            let blobs = self.blobs.clone();
            runtime::spawn_on_event_loop(
                async move { drop(runtime::spawn_blocking(move || blobs.delete_doomed()).await) },
            );
        }
    }

    /// Runs a transfer on a thread of its own, once there is room for it.
    async fn transfer<T: Send + 'static>(
        self: &Arc<Self>,
        turns: &Turns,
        work: impl FnOnce(&Self) -> Result<T, FileError> + Send + 'static,
    ) -> Result<T, FileError> {
        let files = self.clone();
        let turn = turns.take().await;
        let work = move || {
            let _turn = turn;
            work(&files)
        };
        runtime::spawn_blocking(work).await.map_err(FileError::Thread)?
    }
}

/// A semaphore: the channel has one item for each transfer under way.
#[derive(Debug)]
struct Turns(Sender<()>, Receiver<()>);

/// A place among the transfers, which its drop frees.
struct Turn(Receiver<()>);

impl Turns {
    fn new() -> Self {
        let (sender, receiver) = async_channel::bounded(MAX_TRANSFERS);
        Self(sender, receiver)
    }

    async fn take(&self) -> Turn {
        let _ = self.0.send(()).await;
        Turn(self.1.clone())
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let _ = self.0.try_recv();
    }
}

/// Moves a fetched file from its `partial` path to its final one, where it survives a loss of power.
pub fn finish_saving(part: &File, partial: &Path, path: &Path) -> io::Result<()> {
    store::platform::sync_file(part)?;
    fs::rename(partial, path)?;
    let Err(error) = store::platform::sync_directory(&path.with_file_name(".")) else { return Ok(()) };
    match error.kind() {
        // The user may have chosen a directory that cannot be read, or a file system that has no syncs for directories.
        io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported => Ok(()),
        _ => Err(error),
    }
}

/// Returns true if a path has the wanted file, and false if it has nothing that would be lost. `is_wanted` gets the
/// size of the regular file there.
pub fn check_destination(path: &Path, is_wanted: impl Fn(u64) -> bool) -> Result<bool, FileError> {
    let Ok(metadata) = path.symlink_metadata() else { return Ok(false) };
    match metadata.len() {
        _ if metadata.is_dir() => Err(FileError::Path(path.into(), io::ErrorKind::IsADirectory.into())),
        size if metadata.is_file() && is_wanted(size) => Ok(true),
        0 if metadata.is_file() => Ok(false),
        _ => Err(FileError::Exists(path.into())),
    }
}

/// Returns true if a path has exactly this file already. Fails if it has something else that would be lost.
fn is_saved(path: &Path, manifest: &Manifest) -> Result<bool, FileError> {
    let verified = || File::open(path).and_then(|mut file| blobs::verified(&mut file, manifest)).ok();
    check_destination(path, |size| size == manifest.size() && verified() == Some(manifest.chunks()))
}

impl Download {
    /// Returns the size of the whole file in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }
}

impl Stream for Download {
    type Item = Result<Bytes, FileError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.chunks.poll_next_unpin(cx)
    }
}
