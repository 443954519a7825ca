//! Makes a backup inside a running member, for `folkmoot backup` to receive over the control socket.
//!
//! The history is a SQLite database that goes on changing. So a consistent copy is first written into a scratch folder
//! of the data directory, opened, and deleted at once. The open file is then streamed, and its space is freed however
//! the transfer ends.
//!
//! The backup must not harm the member. It runs on another thread, one at a time, and is refused if it would fill the
//! disk. It is given up only if it makes no progress and the disk is known to have failed, since a slow disk is no
//! reason to go without one.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::backup::{self, BackupError, Contents};
use folkmoot::internal::free_space;
use folkmoot::{FileError, Node};
use transport::runtime;

use super::error::CommandError;
use super::wire::Progress;

/// The time between two reports on a backup that is being made.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);

/// How long a backup may make no progress on a disk that has failed. On one that is merely slow, there is no limit.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest wait for a member's disk to mark all that the member has confirmed.
const MARK_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause between two looks at that mark.
const POLL: Duration = Duration::from_millis(20);

/// The directory in which a backup is made. What a killed member leaves there goes with the next backup.
const SCRATCH: &str = "backup.unfinished";

/// The space that a backup leaves on the member's disk, so that the history can grow meanwhile.
const RESERVE: u64 = 64 << 20;

/// A backup that no longer has a name, so that its space is freed with the handle.
pub(crate) struct Unnamed {
    pub(crate) file: File,
    pub(crate) contents: Contents,
}

/// Waits a while for a data directory to have all entries up to `confirmed`.
pub(crate) fn wait_for_mark(directory: &Path, confirmed: u64) -> Result<(), BackupError> {
    let deadline = Instant::now() + MARK_TIMEOUT;
    while backup::decided(directory)? < confirmed && Instant::now() < deadline {
        thread::sleep(POLL);
    }
    Ok(())
}

/// Makes a backup on another thread, and reports its progress. Gives up on a disk that hangs.
///
/// The backup waits a while for the disk to reach `confirmed`, and is current if it reaches the read index `vouched`.
pub(crate) async fn make(
    node: &Node,
    directory: PathBuf,
    confirmed: u64,
    vouched: Option<u64>,
    report: impl Fn(Progress),
) -> Result<Unnamed, CommandError> {
    // A failed disk may lack retractions and hooks, whichever index it has reached.
    let vouched = if has_disk_failed(node).await { None } else { vouched };
    let (sender, latest) = async_channel::bounded(1);
    let note = move |done, total| _ = sender.force_send(Progress { done, total });
    let mut work = pin!(runtime::spawn_blocking(move || beside(&directory, confirmed, vouched, note)));
    let mut checked_at = Instant::now();
    loop {
        if let Some(made) = runtime::timeout(REPORT_INTERVAL, &mut work).await {
            return made.map_err(FileError::Thread)?.map_err(|failed| CommandError::Backup(failed.to_string()));
        }
        if let Ok(progress) = latest.try_recv() {
            checked_at = Instant::now();
            report(progress);
        } else if checked_at.elapsed() >= STALL_TIMEOUT {
            if has_disk_failed(node).await {
                return Err(CommandError::StalledBackup);
            }
            node.doctor().probe_disk().await?;
            checked_at = Instant::now();
        }
    }
}

/// Makes a backup on the disk of a member's own data directory, unless that would fill the disk.
fn beside(
    directory: &Path,
    confirmed: u64,
    vouched: Option<u64>,
    progress: impl FnMut(u64, u64),
) -> Result<Unnamed, BackupError> {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let scratch = directory.join(SCRATCH);
    let _ = fs::remove_dir_all(&scratch);
    wait_for_mark(directory, confirmed)?;
    if free_space(directory).is_some_and(|free| free < size(directory).saturating_add(RESERVE)) {
        return Err(BackupError::Write(scratch, std::io::ErrorKind::StorageFull.into()));
    }
    by_way_of(&scratch, directory, vouched, progress)
}

/// Makes a backup in the new directory `scratch`, and removes that again.
pub(crate) fn by_way_of(
    scratch: &Path,
    directory: &Path,
    vouched: Option<u64>,
    progress: impl FnMut(u64, u64),
) -> Result<Unnamed, BackupError> {
    let path = scratch.join("history.db");
    let unwritable = |error| BackupError::Write(scratch.into(), error);
    store::platform::create_private_directory(scratch).map_err(unwritable)?;
    let made = backup::write_vouched(directory, &path, vouched, progress)
        .and_then(|_| Ok(Unnamed { contents: backup::contents(&path)?, file: File::open(&path).map_err(unwritable)? }));
    let _ = fs::remove_dir_all(scratch);
    made
}

/// Returns the bytes in a directory, without the files that members have sent, which no backup has.
fn size(directory: &Path) -> u64 {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten().filter(|entry| entry.file_name() != "files");
    let of = |entry: fs::DirEntry| {
        entry.metadata().map_or(0, |found| if found.is_dir() { size(&entry.path()) } else { found.len() })
    };
    entries.map(of).sum()
}

/// Returns true if this member has a data directory, and its writes fail or hang.
async fn has_disk_failed(node: &Node) -> bool {
    node.status().await.is_ok_and(|status| status.details.disk.is_some_and(|disk| !disk.fit))
}
