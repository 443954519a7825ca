//! The task that deletes what a member need not keep: a prefix of the log, with its search rows and files.

use std::sync::Arc;
use std::time::{Duration, Instant};

use group::Ended;
use store::{Expired, Keep};
use tracing::warn;
use transport::runtime;

use crate::driver::Handle;
use crate::files::Files;

/// The pause between two looks at the size and age of the log.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);

/// The least number of snapshots within what is kept. The log is cut at one, so this is how exact the limit is.
const SNAPSHOTS: u32 = 8;

/// The least size and age that may be kept.
pub(crate) const MIN_KEEP: (u64, Duration) = (1 << 20, Duration::from_secs(1));

/// Runs until the member has left.
pub(crate) async fn run(keep: Keep, driver: Handle, files: Arc<Files>) -> Result<(), Ended> {
    driver.with_storage(|storage| storage.upkeep(|store| store.discard_replaced())).await?;
    // The least size since the last snapshot that was asked for, and the time of that.
    let (mut since, mut has_warned) = (None::<(u64, Instant)>, false);
    loop {
        let reviewed = driver.with_storage(move |storage| storage.archive().0.upkeep().review(keep)).await?;
        let (used, expired) = reviewed.unwrap_or_default();
        since = since.map(|(least, at)| (least.min(used), at)).filter(|(least, at)| match keep {
            Keep::Bytes(most) => used - least < most / u64::from(SNAPSHOTS),
            Keep::Age(age) => at.elapsed() < age / SNAPSHOTS,
            _ => true,
        });
        if since.is_none() {
            since = Some((used, Instant::now()));
            driver.send(|cx| cx.group.request_snapshot(cx.now)).await?;
        }
        let has_deleted = match expired {
            Some(expired) if expired.has_entries && driver.call(|cx| cx.services.feed.is_none()).await? => {
                if !std::mem::replace(&mut has_warned, true) {
                    warn!(
                        "--keep deletes nothing further: the log has a program's entries, and this member has no state machine to save their result"
                    );
                }
                false
            }
            Some(expired) => delete(expired, &driver, &files).await?,
            None => false,
        };
        if !has_deleted {
            runtime::sleep(LOOK_INTERVAL).await;
        }
    }
}

/// Deletes a part of the log if the saved state covers it, and otherwise asks for a snapshot of the state.
async fn delete(expired: Expired, driver: &Handle, files: &Files) -> Result<bool, Ended> {
    let (index, part) = (expired.index, expired.clone());
    let is_covered = driver.call(move |cx| {
        cx.services.feed.iter().for_each(|feed| feed.request_snapshot(index));
        cx.group.expire(index, cx.now)
    });
    let may_delete = is_covered.await?
        && driver.with_storage(move |storage| storage.archive().0.upkeep().unindex(&part)).await?.is_ok();
    if may_delete {
        expired.files.iter().for_each(|file| files.remove(*file));
        driver.with_storage(|storage| storage.upkeep(|store| store.delete(expired))).await?;
    }
    Ok(may_delete)
}
