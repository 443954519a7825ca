//! The task that deletes this member's copies of files under `--file-expiry` and `--keep`.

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
    missed_through: Option<Index>,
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

async fn run(expiry: Option<Duration>, trims_log: bool, driver: Handle, files: Weak<Files>) -> Option<()> {
    let mut seen = Gap::default();
    // Every run sweeps once, because stranded messages may have expired before the first look.
    let mut swept = None;
    loop {
        runtime::sleep(expiry.map_or(INTERVAL, |age| INTERVAL.min(age / 4))).await;
        let gap = driver.call(Gap::of).await.ok()?;
        let files = files.upgrade()?;
        expiry.into_iter().for_each(|age| files.expire_older_than(age));
        // Trimming the log deletes the files of what it trims. A snapshot from a peer skips old entries too, and after one
        // interval the disk has it.
        let is_settled = gap == seen && !gap.is_filling;
        if trims_log && is_settled && Some(gap) != swept && sweep(&driver, &files).await.is_ok() {
            swept = Some(gap);
        }
        seen = gap;
    }
}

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
