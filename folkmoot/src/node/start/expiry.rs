//! The task that deletes this member's copies of old files.
//!
//! Under `--file-expiry`, a copy goes once the member has held it for that long. Under `--keep`, it goes with its
//! message, and trimming the log usually sees to that. But suppose that host a returns after a month, and gets a
//! snapshot in place of the entries that it has missed. Messages can then vanish without being trimmed here, and their
//! files would stay for good.
//!
//! So whenever the part before the log has changed, the task *sweeps*: it looks for files whose messages are gone.

use std::sync::{Arc, Weak};
use std::time::Duration;

use chat::FileId;
use group::HistoryError;
use history::Index;
use transport::runtime;

use crate::driver::{Context, Handle};
use crate::settings::extras::Extras;
use crate::transfer::files::Files;

/// The longest time between two looks at the files.
const INTERVAL: Duration = Duration::from_secs(5);

/// What lies before the log. When this changes, files may have lost their messages.
#[derive(Clone, Copy, Default, PartialEq)]
struct Gap {
    /// The last index whose entry this member has skipped by a snapshot.
    missed_through: Option<Index>,
    /// The number of messages that are on this disk, but not in the history.
    stranded: u64,
    /// True while older messages are on their way, which may bring any of the files.
    is_filling: bool,
}

impl Gap {
    fn of(cx: Context<'_>) -> Self {
        let stranded = cx.outputs.storage.as_ref().map_or(0, |storage| storage.details().displaced.stranded);
        Self {
            missed_through: cx.member.group().missed_through(),
            stranded,
            is_filling: cx.member.holes().are_filling(),
        }
    }
}

/// Starts the task, if anything expires. It ends with the member.
pub(super) fn start(extras: &Extras, driver: Handle, files: &Arc<Files>) {
    if extras.file_expiry.is_some() || extras.keep.is_some() {
        let task = run(extras.file_expiry, extras.keep.is_some(), driver, Arc::downgrade(files));
        runtime::spawn_on_event_loop(async { task.await.unwrap_or_default() });
    }
}

/// Looks at the files again and again. Returns `None` when the member has ended.
async fn run(expiry: Option<Duration>, trims_log: bool, driver: Handle, files: Weak<Files>) -> Option<()> {
    let mut seen = Gap::default();
    // Every run sweeps once, because stranded messages may have expired before the first look.
    let mut swept = None;
    loop {
        runtime::sleep(expiry.map_or(INTERVAL, |age| INTERVAL.min(age / 4))).await;
        let gap = driver.call(Gap::of).await.ok()?;
        let files = files.upgrade()?;
        if let Some(age) = expiry {
            files.expire_older_than(age);
        }
        // Trimming the log deletes the files of what it trims. A snapshot from a peer skips old entries too, and after
        // one interval the disk has it.
        let is_settled = gap == seen && !gap.is_filling;
        if trims_log && is_settled && Some(gap) != swept {
            let outcome = sweep(&driver, &files).await;
            if outcome.is_ok() {
                swept = Some(gap);
            }
        }
        seen = gap;
    }
}

/// Lets each file expire whose messages this member does not keep any more.
async fn sweep(driver: &Handle, files: &Files) -> Result<(), HistoryError> {
    for (file, _) in files.list() {
        if is_before_the_log(driver, file).await? {
            files.expire(file);
        }
    }
    Ok(())
}

/// Returns true if each message that brings a file is confirmed, and lies before what this member keeps of the log. A
/// message that is merely missing here may still be on its way.
async fn is_before_the_log(driver: &Handle, file: FileId) -> Result<bool, HistoryError> {
    let confirmed = move |cx: Context<'_>| {
        let messages = cx.member.chat().bringers(file);
        (!messages.is_empty() && messages.iter().all(|id| cx.member.group().has_confirmed(*id))).then_some(messages)
    };
    let Some(messages) = driver.call(confirmed).await? else { return Ok(false) };
    for id in messages {
        if driver.call(move |cx| cx.find(id)).await?.await?.is_some() {
            return Ok(false);
        }
    }
    Ok(true)
}
