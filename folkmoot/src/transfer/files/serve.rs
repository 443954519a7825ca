//! The answers to other members' questions about files.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::file::{Copying, Holdings, Manifest, Request};
use chat::{FileId, TAG_FILE_REQUEST};
use futures::future::{BoxFuture, Shared};
use futures::{FutureExt as _, StreamExt as _, stream};
use tracing::{info, warn};
use transport::runtime;

use super::Files;
use super::error::FileError;
use super::pull::Pull;
use crate::transfer::exchange::Asked;

const LOG_TARGET: &str = "node::transfer::files::serve";

/// The most questions that are being answered. Each holds one chunk at most.
const MAX_ANSWERING: usize = 64;

/// How long the answer about a copy waits for its end.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The time without progress after which a copy counts as failed, as on a disk that hangs.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a copy that failed is not tried again.
const FAILURE_MEMORY: Duration = Duration::from_secs(5);

/// A copy that this member is making.
#[derive(Clone)]
struct Copy {
    done: Arc<AtomicU64>,
    /// The progress when it last changed.
    seen: (u64, Instant),
    is_stored: Shared<BoxFuture<'static, bool>>,
}

/// Answers until the member leaves. The thread for that starts with the first question.
pub(super) async fn serve(files: Arc<Files>) {
    let requests = files.exchange.requests(TAG_FILE_REQUEST);
    let Ok(first) = requests.recv().await else { return };
    let serving = move || {
        let server = Server { files, copies: Arc::default(), manifest: Mutex::default() };
        let all = stream::iter([first]).chain(requests);
        runtime::block_on(all.for_each_concurrent(MAX_ANSWERING, |asked| server.answer(asked)));
    };
    if let Err(error) = runtime::spawn_blocking(serving).await {
        warn!(target: LOG_TARGET, %error, "this member cannot pass on files");
    }
}

struct Server {
    files: Arc<Files>,
    copies: Arc<Mutex<BTreeMap<FileId, Copy>>>,
    /// That of the file last served, so that it is not read again for each chunk.
    manifest: Mutex<Option<(FileId, Manifest)>>,
}

impl Server {
    async fn answer(&self, asked: Asked) {
        let Files { blobs, exchange, .. } = &*self.files;
        let answer: Option<Bytes> = match overlay::decode(&asked.content) {
            Ok(Request::Holdings(mut files)) => {
                files.retain(|id| blobs.has(*id));
                overlay::encode(&Holdings { has_disk: blobs.has_disk(), files }).ok().map(Bytes::from)
            }
            Ok(Request::Manifest(id)) => blobs.manifest(id).map(|manifest| manifest.encode().into()),
            Ok(Request::Chunk(..)) if !exchange.has_room_for(asked.from).await => return,
            Ok(Request::Chunk(id, index)) => self.verified_chunk(id, index as usize),
            Ok(Request::Keep(id, size)) => overlay::encode(&self.keep(id, size).await).ok().map(Bytes::from),
            _ => None,
        };
        exchange.answer(&asked, &answer.unwrap_or_default());
    }

    fn verified_chunk(&self, id: FileId, index: usize) -> Option<Bytes> {
        let blobs = &self.files.blobs;
        let mut cached = self.manifest.lock().unwrap_or_else(PoisonError::into_inner);
        if cached.as_ref().is_none_or(|(file, _)| *file != id) {
            *cached = Some((id, blobs.manifest(id)?));
        }
        let (_, manifest) = cached.as_ref().filter(|(_, manifest)| index < manifest.chunks())?;
        let chunk = blobs.chunk(id, index).filter(|chunk| manifest.verifies(index, chunk));
        if chunk.is_none() {
            blobs.request_audit(id);
        }
        chunk
    }

    async fn keep(&self, id: FileId, size: u64) -> Copying {
        if self.files.blobs.has(id) {
            return Copying::Stored;
        }
        if self.files.blobs.has_expired(id) {
            return Copying::Failed;
        }
        let Some(Copy { done, is_stored, .. }) = self.copy(id, size) else {
            if self.files.check(size).is_err() {
                self.files.refused().insert(id);
            }
            return Copying::Failed;
        };
        match runtime::timeout(PROGRESS_INTERVAL, is_stored).await {
            Some(true) => Copying::Stored,
            Some(false) => Copying::Failed,
            None => Copying::UnderWay(done.load(Ordering::Relaxed)),
        }
    }

    /// Returns the copy of a file that is under way, or starts one if there is room.
    fn copy(&self, id: FileId, size: u64) -> Option<Copy> {
        let mut copies = self.copies.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(copy) = copies.get_mut(&id) {
            let done = copy.done.load(Ordering::Relaxed);
            if done != copy.seen.0 {
                copy.seen = (done, Instant::now());
            }
            return (copy.seen.1.elapsed() < STALL_TIMEOUT).then(|| copy.clone());
        }
        self.files
            .blobs
            .check(size)
            .inspect_err(|error| info!(target: LOG_TARGET, file = %id, %error, "no copy here"))
            .ok()?;
        let (files, all, done) = (self.files.clone(), self.copies.clone(), Arc::<AtomicU64>::default());
        let progress = done.clone();
        let copying = async move {
            let stored =
                files.transfer(&files.writes, move |files| runtime::block_on(pull_copy(files, id, &progress))).await;
            // Whoever asks next must hear of a failure, and not start the copy again.
            let linger = if stored.is_ok() { Duration::ZERO } else { FAILURE_MEMORY };
            runtime::spawn_on_event_loop(async move {
                runtime::sleep(linger).await;
                all.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
            });
            stored
                .inspect_err(|error| warn!(target: LOG_TARGET, file = %id, %error, "a file was not copied here"))
                .is_ok()
        };
        let copy = Copy { done, seen: (0, Instant::now()), is_stored: copying.boxed().shared() };
        runtime::spawn_on_event_loop(copy.is_stored.clone().map(drop));
        Some(copies.entry(id).or_insert(copy).clone())
    }
}

pub(super) async fn pull_copy(files: &Files, id: FileId, done: &AtomicU64) -> Result<(), FileError> {
    let mut pull = Pull::begin(id, &files.blobs, &files.exchange).await?;
    let mut incoming = files.blobs.begin(pull.manifest.size(), Some(id))?;
    pull.skip(incoming.resume(&pull.manifest)?);
    while let Some(chunk) = pull.next().await? {
        incoming.push(&chunk)?;
        done.store(pull.done(), Ordering::Relaxed);
    }
    incoming.finish(&pull.manifest)
}
