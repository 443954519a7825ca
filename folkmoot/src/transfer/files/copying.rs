//! The copies that this member is making. All who want the same file share one transfer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use chat::FileId;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use member::FileDescription;
use tracing::{info, warn};
use transport::runtime;

use super::Files;
use super::error::FileError;
use super::pull::Pull;

const LOG_TARGET: &str = "node::transfer::files::serve";

/// The time without progress after which a copy counts as failed, as on a disk that hangs.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a copy that failed is not tried again.
const FAILURE_MEMORY: Duration = Duration::from_secs(5);

pub(super) type Copies = Arc<Mutex<BTreeMap<FileId, Copy>>>;

/// A copy that is under way, or has just failed.
#[derive(Clone, Debug)]
pub(super) struct Copy {
    pub(super) done: Arc<AtomicU64>,
    /// The progress when it last changed.
    seen: (u64, Instant),
    pub(super) is_stored: Shared<BoxFuture<'static, bool>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    /// One of a file's three copies, or the replacement for a damaged one.
    Needed,
    /// An extra copy of a file that its message describes so.
    Extra(FileDescription),
}

/// Returns the copy of a file that is under way, or starts one if there is room.
pub(super) fn begin(files: &Arc<Files>, id: FileId, size: u64, purpose: Purpose) -> Option<Copy> {
    let mut copies = files.copies.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(copy) = copies.get_mut(&id) {
        let done = copy.done.load(Ordering::Relaxed);
        if done != copy.seen.0 {
            copy.seen = (done, Instant::now());
        }
        return (copy.seen.1.elapsed() < STALL_TIMEOUT).then(|| copy.clone());
    }
    files.blobs.check(size).inspect_err(|error| info!(target: LOG_TARGET, file = %id, %error, "no copy here")).ok()?;
    let done = Arc::<AtomicU64>::default();
    let is_stored = run(files.clone(), id, purpose, done.clone()).boxed().shared();
    runtime::spawn_on_event_loop(is_stored.clone().map(drop));
    Some(copies.entry(id).or_insert(Copy { done, seen: (0, Instant::now()), is_stored }).clone())
}

async fn run(files: Arc<Files>, id: FileId, purpose: Purpose, done: Arc<AtomicU64>) -> bool {
    let pull = move |files: &Files| runtime::block_on(pull_copy(files, id, purpose, &done));
    let stored = files.transfer(&files.writes, pull).await;
    // Whoever asks next must hear of a failure, and not start the copy again.
    let linger = if stored.is_ok() { Duration::ZERO } else { FAILURE_MEMORY };
    let copies = files.copies.clone();
    runtime::spawn_on_event_loop(async move {
        runtime::sleep(linger).await;
        copies.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
    });
    match (stored, purpose) {
        (Ok(()), _) => return true,
        (Err(error), Purpose::Needed) => warn!(target: LOG_TARGET, file = %id, %error, "a file was not copied here"),
        (Err(error), Purpose::Extra(_)) => info!(target: LOG_TARGET, file = %id, %error, "no extra copy here"),
    }
    false
}

pub(super) async fn pull_copy(files: &Files, id: FileId, purpose: Purpose, done: &AtomicU64) -> Result<(), FileError> {
    let mut pull = Pull::begin(id, &files.blobs, &files.exchange).await?;
    let size = pull.manifest.size();
    let mut incoming = match purpose {
        Purpose::Needed => files.blobs.begin(size, Some(id))?,
        Purpose::Extra(announced) if size > announced.size => return Err(FileError::TooLarge(size)),
        Purpose::Extra(announced) => files.blobs.begin_extra(id, FileDescription { size, ..announced })?,
    };
    pull.skip(incoming.resume(&pull.manifest)?);
    while let Some(chunk) = pull.next().await? {
        incoming.push(&chunk)?;
        done.store(pull.done(), Ordering::Relaxed);
    }
    incoming.finish(&pull.manifest)
}
