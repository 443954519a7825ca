//! The listener of a control socket.

use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use async_channel::Receiver;
use futures::stream::FuturesUnordered;
use futures::{AsyncWriteExt as _, FutureExt as _, StreamExt as _, select_biased};
use transport::runtime::{UnixListener, UnixStream, sleep};

use super::client::Client;
use crate::Node;
use crate::cli::json::{Wishes, error};

/// The most clients at once. They are programs of one user, who has few.
const MAX_CLIENTS: usize = 32;

/// The pause when the operating system has no file descriptor left, instead of another try at once.
const EXHAUSTED_PAUSE: Duration = Duration::from_millis(100);

/// Serves clients until the other end of `closed` is gone. Then it writes their last lines.
pub(super) async fn serve(listener: UnixListener, node: Node, closed: Receiver<Infallible>) {
    let mut clients = FuturesUnordered::new();
    let mut closing = pin!(closed.recv().fuse());
    loop {
        let mut accepted = pin!(listener.accept().fuse());
        let accepted = select_biased! {
            _ = closing => break,
            () = clients.select_next_some() => continue,
            accepted = accepted => accepted,
        };
        match accepted {
            Ok((stream, _)) if clients.len() < MAX_CLIENTS => clients.push(attend(stream, &node, &closed)),
            Ok((mut stream, _)) => {
                let full = format!("{MAX_CLIENTS} programs ask this member already: end some of them");
                // A new connection has room for one line.
                let line = error(&Wishes::default(), "busy", &full) + "\n";
                let _ = stream.write_all(line.as_bytes()).now_or_never();
            }
            Err(error) => {
                tracing::warn!(%error, "the control socket accepts nobody: if too many files are open, raise ulimit -n");
                sleep(EXHAUSTED_PAUSE).await;
            }
        }
    }
    while clients.next().await.is_some() {}
}

async fn attend(stream: UnixStream, node: &Node, closed: &Receiver<Infallible>) {
    let outcome = Client::new(&stream, node).run(closed).await;
    tracing::debug!(?outcome, "a client of the control socket is gone");
}
