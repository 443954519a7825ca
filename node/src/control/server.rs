//! Accepts the clients of a member's control socket, through which local programs such as `folkmoot status` ask it.
//!
//! All clients are served in one task, and their number is limited. Suppose that a script starts a thousand commands at
//! once. Most end within moments, so those beyond the limit are left waiting in the operating system's queue instead of
//! being refused. Only if no place becomes free for a while do they get the error `busy`, so that they do not hang.
//!
//! Clients that hold or await the leader's lease, a lock or a once-key are *holders*. They may stay for days, so they
//! have a limit of their own, and do not count against this one.
//!
//! The socket's file can be deleted under a running member, as happens to a user's runtime directory at logout. Nobody
//! could connect after that, so the server looks for the file regularly, and creates it again.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::{Mutex, Weak};
use std::time::{Duration, Instant};

use async_channel::Receiver;
use folkmoot::Node;
use futures::stream::FuturesUnordered;
use futures::{AsyncWriteExt as _, FutureExt as _, StreamExt as _, select_biased};
use tracing::{debug, warn};
use transport::runtime::{UnixListener, UnixStream, sleep, sleep_until};

use super::client::{Client, Places};
use crate::command::json::{Wishes, error};
use crate::platform::socket::Socket;

/// Released `RUST_LOG` filters select by this name, so it does not follow the module's path.
const LOG_TARGET: &str = "node::cli::control::server";

/// The most clients at once, not counting holders. Each takes a file descriptor, and memory for what it has not read.
const MAX_CLIENTS: usize = 256;

/// Clients beyond the limit are refused once no place has become free for this long.
const MAX_STANDSTILL: Duration = Duration::from_secs(3);

/// The time between two looks for a free place. Waiting for a client to end would not do, because one that becomes a
/// holder frees its place too.
const FULL_NAP: Duration = Duration::from_millis(2);

/// The time between checks that the socket's file still exists, and so about the longest that it can be missing.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Serves clients until the other end of `closed` is gone. Then it writes their last lines.
pub(super) async fn serve(
    mut listener: UnixListener,
    socket: Weak<Mutex<Socket>>,
    node: Node,
    closed: Receiver<Infallible>,
) {
    let places = Places::new();
    let mut clients = FuturesUnordered::new();
    let mut closing = pin!(closed.recv().fuse());
    let mut file = SocketFile { socket, check_at: Instant::now() + CHECK_INTERVAL, is_lost: false };
    let mut full_since: Option<Instant> = None;
    loop {
        let has_room = |clients: usize| clients < MAX_CLIENTS + places.holders.count();
        full_since = if has_room(clients.len()) { None } else { full_since.or_else(|| Some(Instant::now())) };
        let next = async {
            // Not accepting leaves the next client in the queue. After a standstill it is accepted, in order to refuse
            // it.
            if full_since.is_some_and(|since| since.elapsed() < MAX_STANDSTILL) {
                sleep(FULL_NAP).await;
                return None;
            }
            Some(transport::next_connection("a command", || listener.accept()).await)
        };
        let accepted = select_biased! {
            _ = closing => break,
            () = sleep_until(file.check_at).fuse() => None,
            () = clients.select_next_some() => continue,
            accepted = next.fuse() => accepted,
        };
        match accepted {
            Some((stream, _)) if has_room(clients.len()) => {
                clients.push(attend(stream, &node, &places, &closed));
                full_since = None;
            }
            Some((mut stream, _)) => {
                let full = format!("{MAX_CLIENTS} programs ask this member already: end some of them");
                turn_away(&mut stream, "busy", &full);
            }
            // The nap is over, so the loop looks for a free place again.
            None if Instant::now() < file.check_at => {}
            None => {
                listener = file.restore().unwrap_or(listener);
                file.check_at = Instant::now() + CHECK_INTERVAL;
            }
        }
    }
    // Each client sees `closed` too, and ends after its last lines.
    while clients.next().await.is_some() {}
}

/// Answers every client with the error `waiting`, and hangs up. This stands in for [`serve`] until the member has
/// started.
pub(super) async fn refuse(listener: UnixListener, why: impl Fn() -> String) {
    loop {
        let (mut stream, _) = transport::next_connection("a command", || listener.accept()).await;
        turn_away(&mut stream, "waiting", &why());
    }
}

/// Writes an error to a client that will not be served. A new connection has room for one line, so this need not wait.
fn turn_away(stream: &mut UnixStream, code: &str, message: &str) {
    let line = error(&Wishes::default(), code, &message) + "\n";
    let _ = stream.write_all(line.as_bytes()).now_or_never();
}

/// Serves one client until it is gone.
async fn attend(stream: UnixStream, node: &Node, places: &Places, closed: &Receiver<Infallible>) {
    let outcome = Client::new(&stream, node, places).run(closed).await;
    debug!(target: LOG_TARGET, ?outcome, "a client of the control socket is gone");
}

/// The socket's file, which the server keeps in existence. The reference is weak, so that the file goes as soon as the
/// member drops the socket, even if this thread is still writing.
struct SocketFile {
    socket: Weak<Mutex<Socket>>,
    check_at: Instant,
    /// True if the last attempt to restore the file has failed, so that the warning is not repeated at every check.
    is_lost: bool,
}

impl SocketFile {
    /// Creates the file again if it was deleted, and then returns the listener that replaces the old one.
    fn restore(&mut self) -> Option<UnixListener> {
        let restored = self.socket.upgrade()?.lock().ok()?.restore();
        match &restored {
            Ok(Some(_)) => warn!(target: LOG_TARGET, "the control socket was deleted and has been created again"),
            Err(error) if !self.is_lost => {
                warn!(target: LOG_TARGET, %error, "the control socket is gone: choose a lasting path with --control");
            }
            _ => {}
        }
        self.is_lost = restored.is_err();
        restored.ok()?
    }
}
