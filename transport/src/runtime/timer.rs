//! A timer of the event loop.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Instant;

use super::event_loop::{EventLoop, TimerId};

/// A future that is ready at its deadline, and never earlier.
pub(super) struct Timer {
    id: TimerId,
    event_loop: &'static EventLoop,
}

impl Timer {
    pub(super) fn new(due: Instant, event_loop: &'static EventLoop) -> Self {
        Self { id: (due, event_loop.new_id()), event_loop }
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.id.0 <= Instant::now() {
            return Poll::Ready(());
        }
        self.event_loop.set_timer(self.id, cx.waker());
        Poll::Pending
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.event_loop.cancel_timer(self.id);
    }
}
