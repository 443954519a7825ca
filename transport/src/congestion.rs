//! Tells the application when to pause, because a link cannot keep up with it.
//!
//! If Ana's member sends faster than Ben's reads, the queue of that link grows. Past a high-water mark the queue asks
//! the senders that can wait to do so, for a limited time (see `queue`). This module counts such queues over all links,
//! so that a sender reads one number and need not lock each queue.

use std::future::poll_fn;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;

use futures::task::AtomicWaker;

/// A count of the queues that senders wait for.
#[derive(Debug, Default)]
pub(crate) struct Congestion {
    holding: AtomicUsize,
    waiting: AtomicWaker,
}

impl Congestion {
    /// Counts a queue that has begun to hold senders.
    pub(crate) fn begin_holding(&self) {
        self.holding.fetch_add(1, Ordering::SeqCst);
    }

    /// Stops counting a queue that held senders, and wakes the waiting task if it was the last one.
    pub(crate) fn end_holding(&self) {
        let count_before = self.holding.fetch_sub(1, Ordering::SeqCst);
        if count_before == 1 {
            self.waiting.wake();
        }
    }

    /// Returns true if any queue holds up senders.
    pub(crate) fn any(&self) -> bool {
        self.holding.load(Ordering::SeqCst) > 0
    }

    /// Waits until no queue holds up senders. One task at a time may wait; a second takes the first one's place.
    pub(crate) async fn cleared(&self) {
        poll_fn(|cx| {
            // The waker is registered before the check, or a queue that clears between the two would wake nobody.
            self.waiting.register(cx.waker());
            if self.any() { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
    }
}
