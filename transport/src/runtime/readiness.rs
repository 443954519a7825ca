//! What the event loop knows about a socket. The system reports each change only once, so it is remembered here.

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
    pub(super) fn handle(&self, event: &Event) {
        let changes = [
            (&self.read, event.is_readable(), event.is_read_closed() || event.is_error()),
            (&self.write, event.is_writable(), event.is_write_closed() || event.is_error()),
        ];
        for (direction, is_ready, is_closed) in changes {
            if is_ready || is_closed {
                direction.unblock(is_closed);
            }
        }
    }
}

/// One direction. Its lock is held during a system call, so an event cannot slip in between the call and its verdict.
#[derive(Debug, Default)]
pub(super) struct Direction(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// True if another call is pointless before the next event.
    is_blocked: bool,
    /// True once the end has been reported. No event follows the last bytes then.
    is_closed: bool,
    waker: Option<Waker>,
}

impl Direction {
    /// Makes a non-blocking call, unless it is known to block. A result below `full` shows that the next one would.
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
                    state.is_blocked = !state.is_closed && result.as_ref().is_ok_and(|bytes| (1..full).contains(bytes));
                    return Poll::Ready(result);
                }
            }
        }
        let former = state.waker.replace(cx.waker().clone());
        drop(state);
        // Another task that still waits here must get the chance to say so again.
        former.filter(|former| !former.will_wake(cx.waker())).into_iter().for_each(Waker::wake);
        Poll::Pending
    }

    pub(super) fn is_closed(&self) -> bool {
        lock(&self.0).is_closed
    }

    pub(super) fn unblock(&self, is_closed: bool) {
        let mut state = lock(&self.0);
        (state.is_blocked, state.is_closed) = (false, state.is_closed || is_closed);
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }
}
