//! Remembers whether a socket can be read or written, and wakes the task that waits for it.
//!
//! The event loop is edge-triggered: the system reports only that a socket has become ready, and does so once. Suppose
//! that 40 KiB arrive and the reader takes 32. No further event comes for the rest, so a reader that waited for one
//! would hang. A direction therefore counts as ready until a call shows that it is not, and then as *blocked* until the
//! next event.

use std::io;
use std::sync::Mutex;
use std::task::{Context, Poll, Waker};

use mio::event::Event;

use crate::lock::lock;

/// Both directions of a socket.
#[derive(Debug, Default)]
pub(super) struct Readiness {
    pub(super) read: Direction,
    pub(super) write: Direction,
}

impl Readiness {
    /// Takes an event of the system. An error closes both directions, so that the waiting tasks call and learn of it.
    pub(super) fn handle(&self, event: &Event) {
        if event.is_read_closed() || event.is_error() {
            self.read.unblock(Change::Closed);
        } else if event.is_readable() {
            self.read.unblock(Change::Ready);
        }
        if event.is_write_closed() || event.is_error() {
            self.write.unblock(Change::Closed);
        } else if event.is_writable() {
            self.write.unblock(Change::Ready);
        }
    }
}

/// What has happened to one direction of a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Change {
    /// Another call may succeed.
    Ready,
    /// The direction has ended, although bytes may still be unread.
    Closed,
}

/// One direction of a socket.
///
/// Its lock is held during the system call. Otherwise an event could arrive between a call that would block and the
/// note of that, and be lost.
#[derive(Debug, Default)]
pub(super) struct Direction(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// True if another call is pointless before the next event.
    is_blocked: bool,
    /// True once the end has been reported. No further event will come, so a short read must not block the direction.
    is_closed: bool,
    waker: Option<Waker>,
}

impl Direction {
    /// Makes a non-blocking call, unless the direction is blocked. In that case the task is woken at the next event.
    ///
    /// A call that moves fewer than `full` bytes shows that the next one would block, which saves making it. A `full`
    /// of 0 turns that shortcut off.
    pub(super) fn poll(
        &self,
        cx: &Context<'_>,
        full: usize,
        mut call: impl FnMut() -> io::Result<usize>,
    ) -> Poll<io::Result<usize>> {
        let mut state = lock(&self.0);
        while !state.is_blocked {
            match call() {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => state.is_blocked = true,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                result => {
                    let is_short = result.as_ref().is_ok_and(|bytes| (1..full).contains(bytes));
                    state.is_blocked = is_short && !state.is_closed;
                    return Poll::Ready(result);
                }
            }
        }
        let former = state.waker.replace(cx.waker().clone());
        drop(state);
        // There is room for one waker. Another task that waited here is woken to ask again, or it would wait for ever.
        if let Some(former) = former
            && !former.will_wake(cx.waker())
        {
            former.wake();
        }
        Poll::Pending
    }

    pub(super) fn is_closed(&self) -> bool {
        lock(&self.0).is_closed
    }

    /// Allows calls again, and wakes the task that waits.
    pub(super) fn unblock(&self, change: Change) {
        let mut state = lock(&self.0);
        state.is_blocked = false;
        if change == Change::Closed {
            state.is_closed = true;
        }
        let waker = state.waker.take();
        // Waking can run any code, so that happens outside the lock.
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}
