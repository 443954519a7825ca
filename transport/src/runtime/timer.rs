//! A timer of the event loop.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use super::event_loop::{EventLoop, TimerId};

/// A future that is ready at its deadline, and never earlier.
pub(super) struct Timer {
    id: TimerId,
    event_loop: &'static EventLoop,
    /// The waker that the loop keeps until the deadline. Most polls bring the same one, and then need not take its lock.
    waker: Option<Waker>,
}

impl Timer {
    pub(super) fn new(due: Instant, event_loop: &'static EventLoop) -> Self {
        Self { id: (due, event_loop.new_id()), event_loop, waker: None }
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.id.0 <= Instant::now() {
            return Poll::Ready(());
        }
        if self.waker.as_ref().is_none_or(|known| !known.will_wake(cx.waker())) {
            self.event_loop.set_timer(self.id, cx.waker());
            self.waker = Some(cx.waker().clone());
        }
        Poll::Pending
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.event_loop.cancel_timer(self.id);
    }
}
