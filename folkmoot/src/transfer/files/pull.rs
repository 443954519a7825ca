//! Reads the chunks of a file, verified and in order, from wherever it can be had.
//!
//! The source is this member's own store if that has the file, and otherwise the first holder to answer. Each chunk is
//! checked against the file's manifest, the list of its hashes, so any source can continue where another has stopped.
//!
//! Suppose that host a reads from b, which dies after chunk 7. Host a asks everybody again, and gets chunk 8 from c. It
//! may return to a holder that was only out of reach, but never to one that has answered wrongly.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::FileId;
use chat::file::{Manifest, Request};
use futures::StreamExt as _;
use overlay::PeerId;
use tracing::warn;
use transport::runtime;

use super::blobs::BlobStore;
use super::error::FileError;
use super::holders::{ask, survey};
use crate::transfer::download::Pipeline;
use crate::transfer::exchange::Exchange;

const LOG_TARGET: &str = "node::transfer::files::pull";

/// The most searches for a holder in a row without a chunk. Links may be coming up, so one is not enough.
const MAX_SEARCHES: u32 = 8;

/// The pause after a search that found nobody.
const SEARCH_PAUSE: Duration = Duration::from_millis(400);

/// A file that is being read. It blocks on the disk, so it needs a thread of its own.
pub(super) struct Pull<'a> {
    sources: Sources<'a>,
    pub(super) manifest: Manifest,
    /// The index of the next chunk.
    next: usize,
    pipeline: Pipeline,
}

/// The present source of a file, and what is known about the others.
struct Sources<'a> {
    id: FileId,
    /// The blob store, until it turns out to lack an intact copy.
    blobs: Option<&'a BlobStore>,
    exchange: &'a Arc<Exchange>,
    holder: Option<PeerId>,
    /// The members that sent something else than they were asked for.
    distrusted: BTreeSet<PeerId>,
    /// The searches for a holder since the last good chunk.
    searches: u32,
}

impl<'a> Pull<'a> {
    /// Gets the manifest of a file. Fails if no member in reach has it.
    pub(super) async fn begin(
        id: FileId,
        blobs: &'a BlobStore,
        exchange: &'a Arc<Exchange>,
    ) -> Result<Self, FileError> {
        let own = blobs.manifest(id);
        let has_expired = blobs.has_expired(id);
        let blobs = own.is_some().then_some(blobs);
        let mut sources = Sources { id, blobs, exchange, holder: None, distrusted: BTreeSet::new(), searches: 0 };
        let manifest = match own {
            Some(manifest) => manifest,
            // An expired file is usually gone everywhere, and a backup may ask for thousands of them. So it gets one
            // search, without the usual repeats.
            None if has_expired && sources.search().await.is_none() => return Err(FileError::Expired(id)),
            None => sources.manifest().await?,
        };
        Ok(Self { sources, manifest, next: 0, pipeline: Pipeline::default() })
    }

    /// Leaves out the first chunks, before any is read.
    pub(super) fn skip(&mut self, chunks: usize) {
        self.next = chunks;
    }

    /// Returns the number of bytes read or left out.
    pub(super) fn done(&self) -> u64 {
        self.manifest.offset(self.next)
    }

    /// Returns the next chunk, or `None` after the last. Fails if no source is left.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, FileError> {
        while self.next < self.manifest.chunks() {
            let chunk = match self.sources.blobs {
                Some(blobs) => blobs.chunk(self.sources.id, self.next),
                None => self.ask_holder().await?,
            };
            match chunk {
                Some(chunk) if self.manifest.verifies(self.next, &chunk) => {
                    self.next += 1;
                    self.sources.searches = 0;
                    return Ok(Some(chunk));
                }
                failed => {
                    self.pipeline.clear();
                    self.sources.give_up(failed.is_some());
                }
            }
        }
        Ok(None)
    }

    async fn ask_holder(&mut self) -> Result<Option<Bytes>, FileError> {
        let holder = self.sources.holder().await?;
        let Sources { id, exchange, .. } = &self.sources;
        let ask = |index| ask(exchange, holder, &Request::Chunk(*id, index as u32));
        Ok(self.pipeline.next(self.next..self.manifest.chunks(), ask).await)
    }
}

impl Sources<'_> {
    async fn manifest(&mut self) -> Result<Manifest, FileError> {
        loop {
            let holder = self.holder().await?;
            let answer = ask(self.exchange, holder, &Request::Manifest(self.id)).await;
            match answer.as_ref().and_then(|bytes| Manifest::decode(self.id, bytes)) {
                Some(manifest) => return Ok(manifest),
                None => self.give_up(answer.is_some()),
            }
        }
    }

    /// Returns the present holder, or searches for one.
    async fn holder(&mut self) -> Result<PeerId, FileError> {
        while self.holder.is_none() && self.searches < MAX_SEARCHES {
            self.searches += 1;
            self.holder = self.search().await;
            if self.holder.is_none() {
                runtime::sleep(SEARCH_PAUSE).await;
            }
        }
        self.holder.ok_or(FileError::Unavailable(self.id))
    }

    /// Returns the first trusted member to answer that it holds the file.
    async fn search(&self) -> Option<PeerId> {
        let holds = |(peer, holdings): &(PeerId, chat::file::Holdings)| {
            std::future::ready(holdings.files.contains(&self.id) && !self.distrusted.contains(peer))
        };
        survey(self.exchange, vec![self.id]).filter(holds).next().await.map(|(peer, _)| peer)
    }

    /// Stops using the present source, for good if it `is_wrong` rather than out of reach.
    fn give_up(&mut self, is_wrong: bool) {
        if let Some(blobs) = self.blobs.take() {
            blobs.request_audit(self.id);
            warn!(
                target: LOG_TARGET,
                file = %self.id,
                "this member's copy of a file is damaged or gone: asking another"
            );
            return;
        }
        let holder = self.holder.take();
        if is_wrong && let Some(holder) = holder {
            warn!(
                target: LOG_TARGET,
                file = %self.id,
                %holder,
                "a member's copy of a file is damaged or gone: asking another"
            );
            self.distrusted.insert(holder);
        }
    }
}
