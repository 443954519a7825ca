//! The task that checks this member's copies of files, and replaces the damaged ones.
//!
//! A rotten copy would still count as one of a file's three, so a file could lose them all unnoticed. The member
//! therefore names copies to check now and then, and so does any reader that gets a wrong chunk. If host a's copy of a
//! runbook does not match its hash, it stops counting, and a fetches it again from another member. While nobody in
//! reach has it, a keeps asking.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use futures::StreamExt as _;
use tracing::warn;
use transport::runtime;

use super::Files;
use super::copying::{Purpose, pull_copy};
use super::holders::survey;

const LOG_TARGET: &str = "node::transfer::files::audit";

/// The pause between two searches for a replacement.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The most files in one search.
const FILES_AT_ONCE: usize = 256;

/// Runs until it is dropped.
pub(super) async fn run(files: &Arc<Files>) {
    loop {
        let next = if files.blobs.damaged().is_empty() {
            Some(files.blobs.next_to_audit().await)
        } else {
            runtime::timeout(RETRY_PAUSE, files.blobs.next_to_audit()).await
        };
        if let Some(id) = next {
            let blobs = files.blobs.clone();
            if runtime::spawn_blocking(move || blobs.set_aside_if_damaged(id)).await.unwrap_or(false) {
                warn!(target: LOG_TARGET, file = %id, "this member's copy of a file is damaged: check its disk");
            }
        }
        replace_damaged(files).await;
    }
}

/// Fetches each damaged file that some member in reach holds.
async fn replace_damaged(files: &Arc<Files>) {
    for damaged in files.blobs.damaged().chunks(FILES_AT_ONCE) {
        let answers: Vec<_> = survey(&files.exchange, damaged.to_vec()).collect().await;
        let available: BTreeSet<_> = answers.into_iter().flat_map(|(_, holdings)| holdings.files).collect();
        for id in available {
            // The file may have been retracted or discarded meanwhile.
            if !files.blobs.is_damaged(id) {
                continue;
            }
            let pull =
                move |files: &Files| runtime::block_on(pull_copy(files, id, Purpose::Needed, &AtomicU64::default()));
            if files.transfer(&files.writes, pull).await.is_ok() {
                warn!(target: LOG_TARGET, file = %id, "a damaged copy of a file is replaced from another member");
            }
        }
    }
}
