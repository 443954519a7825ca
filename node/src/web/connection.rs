//! Adapts a TCP or TLS stream, and the runtime's timer, to the traits of the HTTP library hyper.
//!
//! [`Connection`] also handles two kinds of client. One that stops reading would hold its connection for ever, so a
//! write that makes no progress fails after a while. One that closes its sending side right after its request still
//! expects an answer, but hyper would drop the request. So the end of the input is hidden from hyper until the answer
//! begins, or a timeout passes.

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use futures::{AsyncRead as _, AsyncWrite as _};
use hyper::rt::{Read, ReadBufCursor, Sleep, Timer, Write};
use transport::runtime;

use super::tls::Duplex;

/// The most bytes of one read. Only an upload needs that many.
const READ: usize = 16 * 1024;

/// The longest time for which a client may take nothing of what waits for it.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long the page's answer may take to begin once the client has closed its sending side.
pub(super) const HALF_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

thread_local! {
    /// The buffer for all reads of a thread. hyper tries one whenever a connection wakes, and a fresh buffer would have to be
    /// zeroed each time.
    static BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; READ]);
}

/// A connection that ends when its client stops reading.
pub(super) struct Connection {
    stream: Box<dyn Duplex>,
    /// The deadline of a write that waits.
    stalled: Option<Pin<Box<dyn Sleep>>>,
    /// True from the first byte of a request to the first byte of its answer.
    is_unanswered: bool,
    /// The deadline of an answer to a client that has closed its sending side.
    half_closed: Option<Pin<Box<dyn Sleep>>>,
    half_close_timeout: Duration,
}

impl Connection {
    pub(super) fn new(stream: Box<dyn Duplex>, half_close_timeout: Duration) -> Self {
        Self { stream, stalled: None, is_unanswered: false, half_closed: None, half_close_timeout }
    }

    /// Passes on the outcome of sending, or fails once that has waited for too long.
    fn unless_stalled<T>(&mut self, cx: &mut Context<'_>, outcome: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if outcome.is_pending() {
            ready!(self.stalled.get_or_insert_with(|| Clock.sleep(WRITE_TIMEOUT)).as_mut().poll(cx));
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        outcome
    }
}

impl Read for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, mut into: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        let most = into.remaining().min(READ);
        let polled = BUFFER.with_borrow_mut(|buffer| {
            let polled = Pin::new(&mut self.stream).poll_read(cx, &mut buffer[..most]);
            if let Poll::Ready(Ok(read)) = polled {
                into.put_slice(&buffer[..read]);
            }
            polled
        });
        let read = match ready!(polled) {
            // Many clients end TLS without a word. HTTP itself notices a request that is cut short.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => 0,
            read => read?,
        };
        // At the end of input hyper drops the request. Its `half_close` option would leave abandoned streams open.
        if read == 0 && self.is_unanswered {
            let timeout = self.half_close_timeout;
            ready!(self.half_closed.get_or_insert_with(|| Clock.sleep(timeout)).as_mut().poll(cx));
        }
        self.is_unanswered = read > 0;
        Poll::Ready(Ok(()))
    }
}

impl Write for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if let Poll::Ready(written) = Pin::new(&mut self.stream).poll_write(cx, bytes) {
            self.stalled = None;
            self.is_unanswered = false;
            if self.half_closed.take().is_some() {
                cx.waker().wake_by_ref();
            }
            return Poll::Ready(written);
        }
        self.unless_stalled(cx, Poll::Pending)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        if flushed.is_ready() {
            self.stalled = None;
        }
        self.unless_stalled(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.stream).poll_close(cx);
        self.unless_stalled(cx, closed)
    }
}

/// The timer of the runtime, for hyper.
pub(super) struct Clock;

struct Nap(Pin<Box<dyn Future<Output = ()> + Send + Sync>>);

impl Future for Nap {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(cx)
    }
}

impl Sleep for Nap {}

impl Timer for Clock {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        Box::pin(Nap(Box::pin(runtime::sleep(duration))))
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        Box::pin(Nap(Box::pin(runtime::sleep_until(deadline))))
    }
}
