//! The one timer of a loop.

use std::future::pending;
use std::pin::Pin;
use std::time::Instant;

use transport::runtime;

/// A timer that stays while its deadline is the same, since a new one costs system calls.
pub struct Timer {
    due: Option<Instant>,
    sleep: Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl Default for Timer {
    fn default() -> Self {
        Self { due: None, sleep: Box::pin(pending()) }
    }
}

impl Timer {
    /// Waits until a moment, or for ever without one.
    pub async fn until(&mut self, due: Option<Instant>) {
        if self.due != due {
            self.due = due;
            self.sleep = match due {
                Some(due) => Box::pin(runtime::sleep_until(due)),
                None => Box::pin(pending()),
            };
        }
        self.sleep.as_mut().await;
        *self = Self::default();
    }
}
