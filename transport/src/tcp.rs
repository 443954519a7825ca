//! Plain TCP connections for clients that are no peers, such as a browser.
//!
//! A program beside the mesh listens with a [`PlainListener`], and interprets the bytes itself. The connections run on
//! the same event loop as the mesh, but have no handshake, no encryption and no pings. If Ben's laptop loses its
//! network, nothing would ever close its connection. So the operating system is asked to find dead ones, both when they
//! are idle and when bytes are under way.

use std::io;
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use socket2::{SockRef, TcpKeepalive};
use tracing::{debug, warn};

use crate::error::ListenError;
use crate::runtime::{self, TcpListener, TcpStream};

/// The silence after which the system begins to probe a connection. With the probes, a machine that is gone is found
/// after a minute and a half.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);

/// The time between two keep-alive probes.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// The number of unanswered keep-alive probes that end a connection.
const KEEPALIVE_PROBES: u32 = 3;

/// The longest time that sent bytes may stay unacknowledged. Keep-alive does not help there: it sends no probes while
/// bytes are under way. Systems without this option retry for as long as they like.
const UNACKNOWLEDGED: Duration = Duration::from_secs(90);

/// A listener that accepts connections on one port.
#[derive(Debug)]
pub struct PlainListener {
    listener: TcpListener,
    local: SocketAddr,
}

impl PlainListener {
    /// Listens on an address; port 0 takes any free one.
    ///
    /// # Errors
    ///
    /// The operating system refuses the address.
    pub fn bind(address: SocketAddr) -> Result<Self, ListenError> {
        let cannot = |source| ListenError::Bind { address, source };
        let listener = runtime::bind(address).map_err(cannot)?;
        let local = listener.local_addr().map_err(cannot)?;
        Ok(Self { listener, local })
    }

    /// Returns the address that it listens on.
    pub fn local(&self) -> SocketAddr {
        self.local
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    ///
    /// The operating system has no room for the connection: wait a little before the next try.
    pub async fn accept(&self) -> io::Result<(PlainStream, SocketAddr)> {
        let (stream, from) = runtime::accept(&self.listener).await?;
        runtime::prepare(&stream);
        if let Err(error) = enable_keepalive(stream.options()) {
            debug!(%error, "a connection is not asked whether it lives");
        }
        Ok((PlainStream(stream), from))
    }
}

/// Makes the operating system find out if a connection's other end is gone.
fn enable_keepalive(socket: SockRef<'_>) -> io::Result<()> {
    let keepalive =
        TcpKeepalive::new().with_time(KEEPALIVE_IDLE).with_interval(KEEPALIVE_INTERVAL).with_retries(KEEPALIVE_PROBES);
    socket.set_tcp_keepalive(&keepalive)?;
    crate::platform::limit_unacknowledged(socket, UNACKNOWLEDGED)
}

/// A connection. Clones share it, and it closes when the last one is dropped.
#[derive(Clone, Debug)]
pub struct PlainStream(TcpStream);

impl PlainStream {
    /// Returns the address of this end, to which the other end connected.
    ///
    /// # Errors
    ///
    /// The connection is broken.
    pub fn local(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    /// Reads as many bytes as there are, and at most as many as fit. Returns their number, or 0 at the end.
    ///
    /// # Errors
    ///
    /// The connection is broken.
    pub async fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        (&self.0).read(buffer).await
    }

    /// Writes all bytes.
    ///
    /// # Errors
    ///
    /// The connection is broken; some of the bytes may have been written.
    pub async fn write_all(&self, bytes: &[u8]) -> io::Result<()> {
        (&self.0).write_all(bytes).await
    }

    /// Ends the sending side of the connection.
    pub fn end(&self) {
        // An error means that the other end is gone already.
        let _ = self.0.shutdown(Shutdown::Write);
    }

    /// Ends the connection both ways. Pending reads and writes end too.
    pub fn abort(&self) {
        let _ = self.0.shutdown(Shutdown::Both);
    }
}

impl AsyncRead for PlainStream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut [u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut &self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for PlainStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut &self.0).poll_write(cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut &self.0).poll_flush(cx)
    }

    fn poll_close(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut &self.0).poll_close(cx)
    }
}

/// The pause after a failed accept, mostly for want of file descriptors. An immediate retry would be a busy loop.
const EXHAUSTED_PAUSE: Duration = Duration::from_millis(100);

/// Calls `accept` until it yields a connection. Each failure is logged as "cannot accept `what`".
pub async fn next_connection<T, F: Future<Output = io::Result<T>>>(what: &str, accept: impl Fn() -> F) -> T {
    loop {
        match accept().await {
            Ok(connection) => return connection,
            Err(error) => {
                warn!(%error, "cannot accept {what}: if too many files are open, raise the limit (ulimit -n)")
            }
        }
        runtime::sleep(EXHAUSTED_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    #[cfg(target_os = "linux")]
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn a_dead_machine_is_found_whether_something_is_said_to_it_or_not() {
        runtime::block_on(async {
            let listener = PlainListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
            let _client = std::net::TcpStream::connect(listener.local()).unwrap();
            let (stream, _) = listener.accept().await.unwrap();
            let socket = stream.0.options();
            assert!(socket.keepalive().unwrap() && socket.tcp_keepalive_time().unwrap() == KEEPALIVE_IDLE);
            assert_eq!(socket.tcp_user_timeout().unwrap(), Some(UNACKNOWLEDGED));
        });
    }
}
