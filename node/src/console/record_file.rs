//! A file in the data directory in which a terminal remembers what it has shown.
//!
//! After a restart, the console must know how far the person has read, and what they have missed. Each such record is a
//! small file of JSON that is replaced whole. If it changes faster than the disk writes, only the latest version is
//! stored. A missing or damaged file counts as no record, and a failed write is only logged.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use folkmoot::internal::private_file;
use folkmoot::runtime;
use futures::StreamExt as _;
use futures::channel::{mpsc, oneshot};
use serde::Serialize;
use serde::de::DeserializeOwned;

const LOG_TARGET: &str = "node::cli::console";

/// Writes in the background, so that a slow disk does not hold up the conversation.
pub(super) struct RecordFile<T> {
    path: PathBuf,
    unwritten: Arc<Mutex<Option<T>>>,
    wake: mpsc::Sender<()>,
    closed: oneshot::Receiver<()>,
}

impl<T: Clone + Serialize + DeserializeOwned + Send + 'static> RecordFile<T> {
    pub(super) fn new(path: PathBuf) -> Self {
        let (wake, mut woken) = mpsc::channel(0);
        let (open, closed) = oneshot::channel();
        let file = Self { path, unwritten: Arc::default(), wake, closed };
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

    /// Returns `None` if the file is missing or damaged.
    pub(super) async fn read(&self) -> Option<T> {
        let path = self.path.clone();
        let read = move || serde_json::from_slice::<T>(&fs::read(path).ok()?).ok();
        runtime::spawn_blocking(read).await.ok().flatten()
    }

    pub(super) fn write(&mut self, record: &T) {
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

fn store(path: &Path, record: &impl Serialize) {
    let text = serde_json::to_string(record).expect("a record has only names, numbers and ids");
    let write = if path.exists() { private_file::replace } else { private_file::create };
    if let Err(error) = write(path, &text) {
        tracing::info!(target: LOG_TARGET, %error, "cannot record what the terminal has shown");
    }
}
