//! A TCP connection that the event loop serves, with the `AsyncRead` and `AsyncWrite` of `futures`.
//!
//! The event loop's one thread waits for the sockets of all members in this process. A read or write goes straight to
//! the non-blocking socket. If it would block, the task waits in [`Readiness`] until the loop wakes it. The traits are
//! implemented for a shared reference, so that a link's reader and writer can use one socket at the same time.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::{AsyncRead, AsyncWrite};
use mio::Token;
use socket2::SockRef;

use super::event_loop::EventLoop;
use super::readiness::{Change, Readiness};
use crate::platform::SHORT_READ_DRAINS;

/// A connection. Clones share it, and it closes when the last one is dropped.
#[derive(Clone, Debug)]
pub(crate) struct TcpStream(Arc<Registered>);

/// A socket that the event loop knows by `token`, until this is dropped.
#[derive(Debug)]
struct Registered {
    socket: mio::net::TcpStream,
    readiness: Arc<Readiness>,
    token: Token,
    event_loop: &'static EventLoop,
}

impl TcpStream {
    pub(super) fn new(socket: std::net::TcpStream, event_loop: &'static EventLoop) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let mut socket = mio::net::TcpStream::from_std(socket);
        let readiness = Arc::<Readiness>::default();
        let token = event_loop.register(&mut socket, readiness.clone())?;
        Ok(Self(Arc::new(Registered { socket, readiness, token, event_loop })))
    }

    pub(crate) fn options(&self) -> SockRef<'_> {
        SockRef::from(&self.0.socket)
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.socket.local_addr()
    }

    pub(crate) fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.socket.peer_addr()
    }

    /// Returns true if nothing more will arrive, although some bytes may be unread.
    pub(crate) fn is_read_closed(&self) -> bool {
        self.0.readiness.read.is_closed()
    }

    /// Ends one direction or both. It wakes the waiting tasks itself, because not every system reports a shutdown as an
    /// event.
    pub(crate) fn shutdown(&self, how: Shutdown) -> io::Result<()> {
        let result = self.0.socket.shutdown(how);
        self.0.readiness.read.unblock(if how == Shutdown::Write { Change::Ready } else { Change::Closed });
        self.0.readiness.write.unblock(if how == Shutdown::Read { Change::Ready } else { Change::Closed });
        result
    }
}

impl Drop for Registered {
    fn drop(&mut self) {
        self.event_loop.deregister(&mut self.socket, self.token);
    }
}

impl AsyncRead for &TcpStream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
        // Where a read that leaves room proves the socket empty, no second call is needed to find that out.
        let full = if SHORT_READ_DRAINS { buffer.len() } else { 0 };
        self.0.readiness.read.poll(cx, full, || (&self.0.socket).read(buffer))
    }
}

impl AsyncWrite for &TcpStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.0.readiness.write.poll(cx, 0, || (&self.0.socket).write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // This type has no buffer of its own.
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(cx)
    }
}
