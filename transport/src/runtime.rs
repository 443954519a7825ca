//! Runs tasks, timers and sockets. This is the only file that depends on async-std.
//!
//! There are two executors. async-std runs the application's tasks, resolves names, listens, dials and serves Unix
//! sockets. The members' own tasks, the timers and the established TCP connections share the one thread of an *event
//! loop*. When a ping arrives, that thread wakes, reads it and writes the answer. With async-std alone, one thread
//! would wake another for that, which costs more than a small message does (decision 14 in `docs/decisions`). The price
//! is that no task on the event loop may block.
//!
//! All other files use the traits of `futures`, so another runtime is a change to this module only.
//!
//! The functions that start a task or a thread box their argument at once. Without the box, the compiler would generate
//! the whole machinery of a task or a thread again for every caller.

mod event_loop;
mod readiness;
mod stream;
#[cfg(test)]
mod tests;
mod timer;

use std::any::Any;
use std::future::{Future, pending};
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{LazyLock, Once};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use async_global_executor::GlobalExecutorConfig;
pub(crate) use async_std::net::TcpListener;
use async_std::net::ToSocketAddrs;
// Windows has no such sockets. These stand-ins are never created, and let the code that would use them compile.
#[cfg(windows)]
pub use async_std::net::{TcpListener as UnixListener, TcpStream as UnixStream};
#[cfg(unix)]
pub use async_std::os::unix::net::{UnixListener, UnixStream};
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, select};
use overlay::Address;
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tracing::debug;

use self::event_loop::EventLoop;
pub(crate) use self::stream::TcpStream;
use self::timer::Timer;
use crate::platform;

/// The most unsent bytes of a connection that the kernel holds. By default it takes megabytes, which an urgent frame
/// can no longer overtake. On a slow line a long message would then starve the pings.
pub(crate) const UNSENT_BYTES: u32 = 64 * 1024;

/// The most unsent bytes that the kernel holds for a link that has not shown itself to be fast. At 256 kbit/s they
/// delay a ping by an eighth of a second, where [`UNSENT_BYTES`] would take two seconds.
pub(crate) const THIN_UNSENT_BYTES: u32 = 4 * 1024;

/// The most connections that the kernel holds before the mesh accepts them: a group that joins at once.
const BACKLOG: i32 = 1024;

/// The result of a function, in a box that hides its type.
type AnyResult = Box<dyn Any + Send>;

/// Starts async-std with one thread, unless the program has started it already. `ASYNC_STD_THREAD_COUNT` overrides the
/// number.
fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let config = GlobalExecutorConfig::default().with_env_var("ASYNC_STD_THREAD_COUNT").with_min_threads(1);
        async_global_executor::init_with_config(config);
    });
}

/// The event loop of this process, which starts when it is first needed.
static EVENT_LOOP: LazyLock<EventLoop> = LazyLock::new(|| {
    start();
    let (event_loop, poller) = EventLoop::new().expect("cannot open the event loop's descriptors");
    // The loop runs as a task of async-std, so that an application's handlers can use `task::current` and task-local
    // values.
    let run = || async_std::task::block_on(async { EVENT_LOOP.run(poller) });
    spawn_thread("event-loop", run).expect("cannot start the event loop's thread");
    event_loop
});

/// Runs a future in the background until it ends, as a task of async-std.
///
/// A task that blocks, for example in [`block_on`], delays other such tasks but no member.
pub fn spawn(future: impl Future<Output = ()> + Send + 'static) {
    spawn_boxed(Box::pin(future));
}

fn spawn_boxed(future: BoxFuture<'static, ()>) {
    start();
    drop(async_std::task::spawn(future));
}

/// Runs a future on the thread that serves every member of this process, which saves a wake-up for each message.
///
/// The future must never block or call [`block_on`], because the members would stop with it. If in doubt, use
/// [`spawn`].
pub fn spawn_on_event_loop(future: impl Future<Output = ()> + Send + 'static) {
    EVENT_LOOP.spawn(Box::pin(future));
}

/// Runs a future on this thread until it ends.
///
/// This thread only waits, while the runtime's own thread serves sockets and timers. (async-std's `block_on` takes part
/// in that work, and then the two threads keep waking each other.)
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    LazyLock::force(&EVENT_LOOP);
    futures::executor::block_on(future)
}

/// Runs a function that may block, such as one that reads a file, on a thread of its own. It goes on if the caller
/// drops the future. (async-std's `spawn_blocking` waits for ever, with its caller, if the system has no thread left.)
///
/// # Errors
///
/// The system has no thread left, or the function panicked.
pub async fn spawn_blocking<T: Send + 'static>(function: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let result = spawn_blocking_boxed(Box::new(move || Box::new(function()))).await?;
    Ok(*result.downcast().expect("the function returned this type"))
}

async fn spawn_blocking_boxed(function: Box<dyn FnOnce() -> AnyResult + Send>) -> io::Result<AnyResult> {
    let (done, result) = oneshot::channel();
    spawn_thread("blocking", move || drop(done.send(function())))?;
    result.await.map_err(|_| io::Error::other("the thread ended by a fault"))
}

/// Runs a function on a new thread with this name.
///
/// # Errors
///
/// The system has no thread left.
#[doc(hidden)]
pub fn spawn_thread(name: &str, function: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    spawn_thread_boxed(name, Box::new(function))
}

fn spawn_thread_boxed(name: &str, function: Box<dyn FnOnce() + Send>) -> io::Result<JoinHandle<()>> {
    thread::Builder::new().name(name.to_owned()).spawn(function)
}

/// Waits for a duration, or for ever if its end is beyond what the clock can express.
pub async fn sleep(duration: Duration) {
    match Instant::now().checked_add(duration) {
        Some(moment) => sleep_until(moment).await,
        None => pending().await,
    }
}

/// Lets other tasks of this thread run.
pub async fn yield_now() {
    async_std::task::yield_now().await;
}

/// Waits until a moment. If it is past, the wait is a turn of the scheduler at most.
pub async fn sleep_until(moment: Instant) {
    Timer::new(moment, &EVENT_LOOP).await;
}

/// Returns the outcome of `future`, or `None` if it takes longer than `limit`.
pub async fn timeout<T>(limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    match select(pin!(future), pin!(sleep(limit))).await {
        Either::Left((outcome, _)) => Some(outcome),
        Either::Right(_) => None,
    }
}

/// Returns every socket address that `address` stands for.
///
/// # Errors
///
/// The name has no address, or no name server answers.
pub async fn resolve(address: &Address) -> io::Result<Vec<SocketAddr>> {
    Ok(address.host_and_port().to_socket_addrs().await?.collect())
}

/// Opens a connection.
pub(crate) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    start();
    TcpStream::new(async_std::net::TcpStream::connect(address).await?.try_into()?, &EVENT_LOOP)
}

/// Waits for the next connection. It is safe to cancel.
pub(crate) async fn accept(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
    let (stream, from) = listener.accept().await?;
    Ok((TcpStream::new(stream.try_into()?, &EVENT_LOOP)?, from))
}

/// Sets the options that every connection needs: the kernel sends small frames at once and buffers few unsent bytes.
pub(crate) fn prepare(stream: &TcpStream) {
    if let Err(error) = stream.options().set_tcp_nodelay(true) {
        debug!(%error, "a connection stays as it is by default");
    }
    limit_unsent(stream, UNSENT_BYTES);
}

/// Sets how many unsent bytes the kernel holds, on systems that have such a limit.
pub(crate) fn limit_unsent(stream: &TcpStream, bytes: u32) {
    if let Err(error) = platform::limit_unsent(stream.options(), bytes) {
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
