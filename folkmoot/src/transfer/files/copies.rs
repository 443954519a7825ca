//! Keeping three copies of each file: when it is sent, and again after members have come or gone.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_channel::Receiver;
use chat::FileId;
use chat::file::{COPIES, Copying, Holdings, Request, rank};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use overlay::PeerId;
use transport::runtime;

use super::blobs::BlobStore;
use super::holders::{ask, survey};
use crate::transfer::exchange::Exchange;

/// The time after a change among the members before copies are counted again. A member that restarts is back by then.
const REPAIR_DELAY: Duration = Duration::from_secs(10);

/// The most files in one question.
const FILES_AT_ONCE: usize = 256;

/// The most questions about one copy that may go unanswered, each because a link changed.
const MAX_LOST: usize = 3;

/// Has other members copy a file of this one's. Returns the number of members that hold it in the end.
pub(super) async fn spread(
    exchange: &Arc<Exchange>,
    (id, size): (FileId, u64),
    progress: impl Fn(u64) + Sync,
) -> usize {
    let holdings: Vec<_> = survey(exchange, vec![id]).collect().await;
    copy_to_more(exchange, (id, size), &holdings, progress).await
}

/// Restores missing copies after each of the `changes`, until they end.
pub(super) async fn repair(me: PeerId, blobs: Arc<BlobStore>, exchange: Arc<Exchange>, changes: Receiver<()>) {
    while changes.recv().await.is_ok() {
        runtime::sleep(REPAIR_DELAY).await;
        let _ = changes.try_recv();
        for files in blobs.list().chunks(FILES_AT_ONCE) {
            let holdings: Vec<_> = survey(&exchange, files.iter().map(|(id, _)| *id).collect()).collect().await;
            for &(id, size) in files {
                // Only the first holder in line acts, or each would make the missing copy.
                let own = rank(id, me, blobs.has_disk());
                let is_before = |(peer, held): &(PeerId, Holdings)| {
                    held.files.contains(&id) && rank(id, *peer, held.has_disk) < own
                };
                if !holdings.iter().any(is_before) && blobs.has(id) {
                    copy_to_more(&exchange, (id, size), &holdings, |_| ()).await;
                }
            }
        }
    }
}

async fn copy_to_more(
    exchange: &Arc<Exchange>,
    (id, size): (FileId, u64),
    holdings: &[(PeerId, Holdings)],
    progress: impl Fn(u64) + Sync,
) -> usize {
    let mut lacking: Vec<_> = holdings.iter().filter(|(_, held)| !held.files.contains(&id)).collect();
    lacking.sort_by_key(|(peer, held)| rank(id, *peer, held.has_disk));
    let mut copies = 1 + holdings.len() - lacking.len();
    let furthest = AtomicU64::new(0);
    let report = |done| progress(furthest.fetch_max(done, Ordering::Relaxed).max(done));
    let (mut lacking, mut under_way) = (lacking.into_iter(), FuturesUnordered::new());
    loop {
        while copies + under_way.len() < COPIES
            && let Some((peer, _)) = lacking.next()
        {
            under_way.push(copy_to(exchange, *peer, Request::Keep(id, size), &report));
        }
        match under_way.next().await {
            Some(is_stored) => copies += usize::from(is_stored),
            None => return copies,
        }
    }
}

/// Returns true once a member has stored a file. It delays each answer while it is copying.
async fn copy_to(exchange: &Arc<Exchange>, peer: PeerId, request: Request, progress: &(impl Fn(u64) + Sync)) -> bool {
    let mut lost = 0;
    while lost < MAX_LOST {
        match ask(exchange, peer, &request).await.and_then(|answer| overlay::decode(&answer).ok()) {
            Some(Copying::UnderWay(done)) => progress(done),
            Some(outcome) => return outcome == Copying::Stored,
            None => lost += 1,
        }
    }
    false
}
