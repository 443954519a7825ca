//! Tasks, sleep and sockets: the only file that depends on async-std.
//!
//! All other files use the traits of `futures`, so another runtime is a change to this file only.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Once;
use std::thread;
use std::time::{Duration, Instant};

use async_global_executor::GlobalExecutorConfig;
use async_std::net::ToSocketAddrs;
pub(crate) use async_std::net::{TcpListener, TcpStream};
// Windows has no such sockets. These stand-ins are never created, and let the code that would use them compile.
#[cfg(windows)]
pub use async_std::net::{TcpListener as UnixListener, TcpStream as UnixStream};
#[cfg(unix)]
pub use async_std::os::unix::net::{UnixListener, UnixStream};
use futures::channel::oneshot;
use overlay::Address;
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tracing::debug;

use crate::platform;

/// The most unsent bytes of a connection that the kernel holds. By default it takes megabytes, which an urgent frame
/// can no longer overtake. On a slow line a long message would then starve the pings.
const UNSENT_BYTES: u32 = 64 * 1024;

/// The same for a link that has not shown itself to be fast.
const THIN_UNSENT_BYTES: u32 = 4 * 1024;

/// The most connections that the kernel holds before the mesh accepts them: a group that joins at once.
const BACKLOG: i32 = 1024;

/// Starts the runtime with one thread, unless the program has started it already. A mesh waits far more than it works,
/// so more threads only hand its tasks to each other. `ASYNC_STD_THREAD_COUNT` overrides the number.
fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let config = GlobalExecutorConfig::default().with_env_var("ASYNC_STD_THREAD_COUNT").with_min_threads(1);
        async_global_executor::init_with_config(config);
    });
}

/// Runs a future in the background until it ends.
pub fn spawn(future: impl Future<Output = ()> + Send + 'static) {
    start();
    drop(async_std::task::spawn(future));
}

/// Runs a future on this thread until it ends.
///
/// This thread only waits, while the runtime's own thread serves sockets and timers. (async-std's `block_on` takes part
/// in that work, and then the two threads keep waking each other.)
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    start();
    futures::executor::block_on(future)
}

/// Runs a function that may block, such as one that reads a file, on a thread of its own. It goes on if the caller drops
/// the future. (async-std's `spawn_blocking` waits for ever, with its caller, if the system has no thread left.)
///
/// # Errors
///
/// The system has no thread left, or the function panicked.
pub async fn spawn_blocking<T: Send + 'static>(function: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    thread::Builder::new().name("blocking".into()).spawn(move || drop(done.send(function())))?;
    result.await.map_err(|_| io::Error::other("the thread ended by a fault"))
}

/// Waits for a duration.
pub async fn sleep(duration: Duration) {
    async_std::task::sleep(duration).await;
}

/// Lets other tasks of this thread run.
pub async fn yield_now() {
    async_std::task::yield_now().await;
}

/// Waits until a moment. If it is past, the wait is a turn of the scheduler at most.
pub async fn sleep_until(moment: Instant) {
    sleep(moment.saturating_duration_since(Instant::now())).await;
}

/// Returns the outcome of `future`, or `None` if it takes longer than `limit`.
pub async fn timeout<T>(limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    async_std::future::timeout(limit, future).await.ok()
}

/// Returns every socket address that `address` stands for.
///
/// # Errors
///
/// The name has no address, or no name server answers.
pub async fn resolve(address: &Address) -> io::Result<Vec<SocketAddr>> {
    Ok(address.host_and_port().to_socket_addrs().await?.collect())
}

/// Sets the options that every connection needs: the kernel sends small frames at once and buffers few unsent bytes.
pub(crate) fn prepare(stream: &TcpStream) {
    if let Err(error) = SockRef::from(stream).set_tcp_nodelay(true) {
        debug!(%error, "a connection stays as it is by default");
    }
    limit_unsent(stream, true);
}

/// Sets how many unsent bytes the kernel holds, on systems that have such a limit.
pub(crate) fn limit_unsent(stream: &TcpStream, is_fast: bool) {
    let bytes = if is_fast { UNSENT_BYTES } else { THIN_UNSENT_BYTES };
    if let Err(error) = platform::limit_unsent(SockRef::from(stream), bytes) {
        debug!(%error, "a connection keeps its default buffer");
    }
}

/// Returns a listening socket. It can take a port right after the process that had it has ended.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    platform::allow_quick_restart(SockRef::from(&socket))?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    socket.set_nonblocking(true)?;
    let listener: std::net::TcpListener = socket.into();
    Ok(listener.into())
}
