//! The way of a transfer's progress to the readers of updates.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use async_channel::WeakSender;
use chat::{Stage, Transfer, Update};

use super::Node;
use crate::driver::Call;

/// The time between two reports. A transfer that takes less has none.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Debug)]
pub(super) struct Progress {
    name: String,
    /// A transfer must not keep a member in its group that nobody else holds.
    calls: WeakSender<Call>,
    last: Arc<Mutex<Instant>>,
}

impl Progress {
    pub(super) fn new(node: &Node, name: String) -> Self {
        Self { name, calls: node.calls.downgrade(), last: Arc::new(Mutex::new(Instant::now())) }
    }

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
