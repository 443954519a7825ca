//! The listener of a control socket.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::{Mutex, Weak};
use std::time::{Duration, Instant};

use async_channel::Receiver;
use folkmoot::Node;
use futures::stream::FuturesUnordered;
use futures::{AsyncWriteExt as _, FutureExt as _, StreamExt as _, select_biased};
use transport::runtime::{UnixListener, UnixStream, sleep, sleep_until};

use super::client::{Client, Places};
use crate::command::json::{Wishes, error};
use crate::platform::socket::Socket;

const LOG_TARGET: &str = "node::cli::control::server";

/// The most clients at once, beside those that hold a guard or a run.
const MAX_CLIENTS: usize = 256;

/// Further clients wait in the system's queue. They are refused once no place has become free for this long.
const MAX_STANDSTILL: Duration = Duration::from_secs(3);

/// The time between two looks for a free place. A client that begins to hold something frees one without ending.
const FULL_NAP: Duration = Duration::from_millis(2);

/// The time between checks that the socket's file still exists.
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
    let (mut check_at, mut is_lost) = (Instant::now() + CHECK_INTERVAL, false);
    let mut full_since = None;
    loop {
        let is_full = clients.len() >= MAX_CLIENTS + places.holders.count();
        full_since = is_full.then(|| full_since.unwrap_or_else(Instant::now));
        let next = async {
            if full_since.is_some_and(|since| since.elapsed() < MAX_STANDSTILL) {
                sleep(FULL_NAP).await;
                return None;
            }
            Some(transport::next_connection("a command", || listener.accept()).await)
        };
        let accepted = select_biased! {
            _ = closing => break,
            () = sleep_until(check_at).fuse() => None,
            () = clients.select_next_some() => continue,
            accepted = next.fuse() => accepted,
        };
        match accepted {
            Some((stream, _)) if clients.len() < MAX_CLIENTS + places.holders.count() => {
                clients.push(attend(stream, &node, &places, &closed));
                full_since = None;
            }
            Some((mut stream, _)) => {
                let full = format!("{MAX_CLIENTS} programs ask this member already: end some of them");
                // A new connection has room for one line.
                let line = error(&Wishes::default(), "busy", &full) + "\n";
                let _ = stream.write_all(line.as_bytes()).now_or_never();
            }
            None if Instant::now() < check_at => {}
            None => {
                listener = restore(&socket, &mut is_lost).unwrap_or(listener);
                check_at = Instant::now() + CHECK_INTERVAL;
            }
        }
    }
    while clients.next().await.is_some() {}
}

/// Answers every client with the error `waiting`, and hangs up.
pub(super) async fn refuse(listener: UnixListener, why: impl Fn() -> String) {
    loop {
        let (mut stream, _) = transport::next_connection("a command", || listener.accept()).await;
        let line = error(&Wishes::default(), "waiting", &why()) + "\n";
        let _ = stream.write_all(line.as_bytes()).now_or_never();
    }
}

/// Restores a deleted socket, and warns once if that fails.
fn restore(socket: &Weak<Mutex<Socket>>, is_lost: &mut bool) -> Option<UnixListener> {
    let restored = socket.upgrade()?.lock().ok()?.restore();
    match &restored {
        Ok(Some(_)) => tracing::warn!(target: LOG_TARGET, "the control socket was deleted and has been created again"),
        Err(error) if !*is_lost => {
            tracing::warn!(
                target: LOG_TARGET,
                %error,
                "the control socket is gone: choose a lasting path with --control"
            )
        }
        _ => {}
    }
    *is_lost = restored.is_err();
    restored.ok()?
}

async fn attend(stream: UnixStream, node: &Node, places: &Places, closed: &Receiver<Infallible>) {
    let outcome = Client::new(&stream, node, places).run(closed).await;
    tracing::debug!(target: LOG_TARGET, ?outcome, "a client of the control socket is gone");
}
