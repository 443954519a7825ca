//! Copies a file from other members into this one's store, once for all who want it.
//!
//! When Ana sends a file, her member asks host b to keep a copy, and asks again and again to learn the progress. Host b
//! may also want the file by itself. The first of these starts the transfer, and the others find it in [`Copies`]. A
//! failure stays there for a few seconds, so that the next question learns of it instead of starting anew.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use chat::FileId;
use chat::output::FileDescription;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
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

/// The copies that are under way or have just failed, by their files.
pub(super) type Copies = Arc<Mutex<BTreeMap<FileId, Copy>>>;

/// A copy that is under way, or has just failed.
#[derive(Clone, Debug)]
pub(super) struct Copy {
    /// The bytes that have arrived.
    pub(super) done: Arc<AtomicU64>,
    /// The value of `done` when somebody last saw it change, and the time of that.
    seen: (u64, Instant),
    /// Resolves when the transfer ends, to true if it has succeeded.
    pub(super) is_stored: Shared<BoxFuture<'static, bool>>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    /// One of a file's three copies, or the replacement for a damaged one.
    Needed,
    /// An extra copy of a file that its message describes so.
    Extra(FileDescription),
}

/// Returns the copy of a file that is under way, or starts one. Returns `None` if there is no room, or if the copy has
/// stalled.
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
    // The transfer must go on while nobody waits for it.
    runtime::spawn_on_event_loop(is_stored.clone().map(drop));
    Some(copies.entry(id).or_insert(Copy { done, seen: (0, Instant::now()), is_stored }).clone())
}

/// Makes a copy on a thread of its own. Returns true if it is stored.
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

/// Fetches a file into the store, going on from an earlier attempt, and counts its bytes in `done`. It blocks on the
/// disk.
pub(super) async fn pull_copy(files: &Files, id: FileId, purpose: Purpose, done: &AtomicU64) -> Result<(), FileError> {
    let mut pull = Pull::begin(id, &files.blobs, &files.exchange).await?;
    let size = pull.manifest.size();
    let mut incoming = match purpose {
        Purpose::Needed => files.blobs.begin(size, Some(id))?,
        // The member has chosen this file by the size that its message gives, so a larger one is not taken.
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
