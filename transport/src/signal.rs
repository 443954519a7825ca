//! Lets any task wake one waiting task, to say that there is something to look at.
//!
//! For example, adding a seed gives the signal on which the dialling task waits. If that task is busy at the moment,
//! the signal is remembered and its next wait ends at once, so no work is overlooked.

use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use futures::task::AtomicWaker;

/// A signal that any task gives and one task waits for. Several signals before the next wait count as one.
#[derive(Debug, Default)]
pub(crate) struct Signal {
    is_given: AtomicBool,
    waiting: AtomicWaker,
}

impl Signal {
    pub(crate) fn give(&self) {
        // The flag is set first, so that the woken task finds it.
        self.is_given.store(true, Ordering::SeqCst);
        self.waiting.wake();
    }

    /// Waits for the next signal. Only one task may wait at a time.
    pub(crate) async fn given(&self) {
        poll_fn(|cx| {
            // The waker is registered before the check, or a signal between the two would wake nobody.
            self.waiting.register(cx.waker());
            let was_given = self.is_given.swap(false, Ordering::SeqCst);
            if was_given { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}
