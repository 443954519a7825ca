//! Reports the progress of a file transfer to the application, a few times a second.
//!
//! When Ana sends a large file, the transfer's thread calls [`Progress::report`] for each chunk. Most calls are
//! ignored, and the others become an `Update::Transfer`, from which her terminal shows how far it has got.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use async_channel::WeakSender;
use chat::{Stage, Transfer, Update};

use super::Node;
use crate::driver::Call;

/// The time between two reports. A transfer that takes less has none.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);

/// The reporter for one transfer. Its clones share one limit on the rate.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    /// The name of the file.
    name: String,
    /// The channel to the member's event loop. It is weak, because a transfer must not keep a member in its group after
    /// the program has dropped it.
    calls: WeakSender<Call>,
    /// The time of the last report, or of the beginning.
    last: Arc<Mutex<Instant>>,
}

impl Progress {
    pub(super) fn new(node: &Node, name: String) -> Self {
        Self { name, calls: node.calls.downgrade(), last: Arc::new(Mutex::new(Instant::now())) }
    }

    /// Reports that `done` of `total` bytes are through a stage, unless the last report is too recent. It never waits,
    /// so the report is lost if the channel is full.
    pub(super) fn report(&self, stage: Stage, done: u64, total: u64) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.elapsed() >= REPORT_INTERVAL
            && let Some(calls) = self.calls.upgrade()
        {
            *last = Instant::now();
            let transfer = Transfer::new(self.name.clone(), stage, done, total);
            let _ = calls.try_send(Call::Run(Box::new(|cx| cx.outputs.readers.push(Update::Transfer(transfer)))));
        }
    }
}
