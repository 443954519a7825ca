//! Which calls a terminal has shown, and the file in the data directory that remembers it.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use folkmoot::internal::private_file;
use folkmoot::{MessageId, runtime};
use futures::StreamExt as _;
use futures::channel::{mpsc, oneshot};
use serde::{Deserialize, Serialize};

use super::examined::Examined;

const LOG_TARGET: &str = "node::cli::console";

const FILE: &str = "shown";

/// The most calls remembered one by one. Older ones lie in the part of the history that has been searched.
const MAX_SHOWN: usize = 1024;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The end of the last search.
    pub(super) searched: Option<Position>,
    pub(super) shown: VecDeque<MessageId>,
    /// Version 0.1.3 neither writes nor reads this.
    #[serde(default)]
    pub(super) examined: Examined,
}

/// A position in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Position {
    /// The number of entries up to here.
    pub(super) index: u64,
    /// The message at that index. If it has moved, histories have merged.
    pub(super) message: Option<MessageId>,
}

impl Record {
    pub(super) fn add(&mut self, calls: impl Iterator<Item = MessageId>) {
        self.shown.extend(calls);
        self.shown.drain(..self.shown.len().saturating_sub(MAX_SHOWN));
    }
}

/// Writes in the background, so that a slow disk does not hold up the conversation.
pub(super) struct RecordFile {
    path: PathBuf,
    unwritten: Arc<Mutex<Option<Record>>>,
    wake: mpsc::Sender<()>,
    closed: oneshot::Receiver<()>,
}

impl RecordFile {
    pub(super) fn new(data_dir: &Path) -> Self {
        let (wake, mut woken) = mpsc::channel(0);
        let (open, closed) = oneshot::channel();
        let file = Self { path: data_dir.join(FILE), unwritten: Arc::default(), wake, closed };
        let path = file.path.clone();
        let unwritten = file.unwritten.clone();
        runtime::spawn_on_event_loop(async move {
            while woken.next().await.is_some() {
                let Some(record) = unwritten.lock().unwrap_or_else(PoisonError::into_inner).take() else { continue };
                let path = path.clone();
                let _ = runtime::spawn_blocking(move || store(&path, &record)).await;
            }
            drop(open);
        });
        file
    }

    /// A missing or damaged file reads as an empty record.
    pub(super) async fn read(&self) -> Record {
        let path = self.path.clone();
        let read = move || serde_json::from_slice(&fs::read(path).ok()?).ok();
        runtime::spawn_blocking(read).await.ok().flatten().unwrap_or_default()
    }

    pub(super) fn write(&mut self, record: &Record) {
        *self.unwritten.lock().unwrap_or_else(PoisonError::into_inner) = Some(record.clone());
        // If the channel is full, the writer wakes anyway.
        let _ = self.wake.try_send(());
    }

    /// Waits for the last write.
    pub(super) async fn close(self) {
        drop(self.wake);
        let _ = self.closed.await;
    }
}

fn store(path: &Path, record: &Record) {
    let text = serde_json::to_string(record).expect("a record has only numbers and ids");
    let write = if path.exists() { private_file::replace } else { private_file::create };
    if let Err(error) = write(path, &text) {
        tracing::info!(target: LOG_TARGET, %error, "cannot record the calls that were shown");
    }
}
