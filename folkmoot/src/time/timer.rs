//! The one timer of an event loop.
//!
//! A loop waits for its next deadline or for input, whichever comes first. Under load it is woken thousands of times
//! while that deadline stays the same, and a new timer for each wait would cost system calls. So the timer lives here,
//! outside the future that waits for it.

use std::future::pending;
use std::pin::Pin;
use std::time::Instant;

use transport::runtime;

/// A timer that is replaced only when its deadline changes.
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
    /// Waits until a moment, or for ever without one. If the future is dropped, the timer stays for the next call.
    pub async fn until(&mut self, due: Option<Instant>) {
        if self.due != due {
            self.due = due;
            self.sleep = match due {
                Some(due) => Box::pin(runtime::sleep_until(due)),
                None => Box::pin(pending()),
            };
        }
        self.sleep.as_mut().await;
        // A future that has finished must not be polled again, even if the next deadline is the same.
        *self = Self::default();
    }
}
