//! Answers other members' questions about files.
//!
//! When host a fetches a file, it asks who holds it, and then asks one holder for its manifest (the list of its hashes)
//! and for each chunk. A member may also be asked to keep a copy. The answers read the disk, so they run on a thread of
//! their own. An empty answer means that this member cannot help.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use chat::FileId;
use chat::file::{Copying, Holdings, Manifest, Request};
use futures::{StreamExt as _, stream};
use group::tags::TAG_FILE_REQUEST;
use tracing::warn;
use transport::runtime;

use super::Files;
use super::copying::{self, Copy, Purpose};
use crate::transfer::exchange::Asked;

const LOG_TARGET: &str = "node::transfer::files::serve";

/// The most questions that are being answered. Each holds one chunk at most.
const MAX_ANSWERING: usize = 64;

/// How long the answer about a copy waits for its end.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Answers until the member leaves. The thread for that starts with the first question.
pub(super) async fn serve(files: Arc<Files>) {
    let requests = files.exchange.requests(TAG_FILE_REQUEST);
    let Ok(first) = requests.recv().await else { return };
    let serving = move || {
        let server = Server { files, manifest: Mutex::default() };
        let all = stream::iter([first]).chain(requests);
        runtime::block_on(all.for_each_concurrent(MAX_ANSWERING, |asked| server.answer(asked)));
    };
    if let Err(error) = runtime::spawn_blocking(serving).await {
        warn!(target: LOG_TARGET, %error, "this member cannot pass on files");
    }
}

struct Server {
    files: Arc<Files>,
    /// The manifest of the file last served, so that it is not read again for each chunk.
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
            Ok(Request::Expired(mut files)) => {
                files.retain(|id| blobs.has_expired(*id));
                overlay::encode(&files).ok().map(Bytes::from)
            }
            Ok(Request::Manifest(id)) => blobs.manifest(id).map(|manifest| manifest.encode().into()),
            // A chunk waits for room on the link, which the chat needs too. If none comes, the asker times out.
            Ok(Request::Chunk(..)) if !exchange.has_room_for(asked.from).await => return,
            Ok(Request::Chunk(id, index)) => self.verified_chunk(id, index as usize),
            Ok(Request::Keep(id, size)) => overlay::encode(&self.keep(id, size).await).ok().map(Bytes::from),
            _ => None,
        };
        exchange.answer(&asked, &answer.unwrap_or_default());
    }

    /// Returns a chunk if it is intact. Otherwise the copy is queued for an audit, which replaces it.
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

    /// Starts a copy or looks at the one under way, and says how far it has got. The asker repeats its question until
    /// the copy has ended.
    async fn keep(&self, id: FileId, size: u64) -> Copying {
        // The group counts on this copy from now on, so it must not be given up as an extra one.
        self.files.blobs.pin(id);
        if self.files.blobs.has(id) {
            return Copying::Stored;
        }
        if self.files.blobs.has_expired(id) {
            return Copying::Failed;
        }
        let Some(Copy { done, is_stored, .. }) = copying::begin(&self.files, id, size, Purpose::Needed) else {
            if self.files.check(size).is_err() {
                self.files.refused().insert(id);
            }
            return Copying::Failed;
        };
        match runtime::timeout(PROGRESS_INTERVAL, is_stored).await {
            Some(true) => {
                // The transfer may have begun as that of an extra copy.
                self.files.blobs.pin(id);
                Copying::Stored
            }
            Some(false) => Copying::Failed,
            None => Copying::UnderWay(done.load(Ordering::Relaxed)),
        }
    }
}
