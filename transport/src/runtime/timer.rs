//! The future behind `sleep` and `timeout`.
//!
//! When a task first waits for a [`Timer`], the timer leaves the task's waker with the event loop, the thread that runs
//! the members' tasks, which wakes it at the deadline. Many timers never fire, for example the time limit of a
//! handshake that succeeds. So dropping a timer removes it from the loop, where it would cause a needless wake-up.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use super::event_loop::{EventLoop, TimerId};

/// A future that is ready at its deadline, and never earlier.
pub(super) struct Timer {
    id: TimerId,
    event_loop: &'static EventLoop,
    /// A copy of the waker that the loop has. Most polls bring the same one, and then need not take the loop's lock.
    waker: Option<Waker>,
}

impl Timer {
    pub(super) fn new(due: Instant, event_loop: &'static EventLoop) -> Self {
        Self { id: TimerId { due, number: event_loop.new_id() }, event_loop, waker: None }
    }
}

impl Future for Timer {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.id.due <= Instant::now() {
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
