//! The sockets of the gateway, which carry bytes from the clients to its loop, and from their queues back.
//!
//! Each connection reads only when the gateway allows it, and writes whatever its queue has. Nothing here looks at the
//! bytes.
//!
//! Ending a connection takes care. Suppose that the gateway drops Dora with a last error, while she is still sending.
//! If the socket were closed with her bytes unread, she would lose that error. So the connection writes the rest of its
//! queue, and discards her input, for a few seconds at most. Such lingering connections are the first to go when
//! descriptors run short.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_channel::Sender;
use futures::channel::oneshot;
use futures::future::{Either, select};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, select_biased};
use overlay::PeerId;
use tracing::debug;
use transport::{PlainListener, PlainStream, next_connection, runtime};

use super::{Input, MAX_CLIENTS};
use crate::clients::descriptors;
use crate::clients::queue::{Drain, Queue, queue};
use crate::messaging::user::Users;

const LOG_TARGET: &str = "node::gateway::server";

/// The most connections: those of all clients, and some more that get their last frames. One more closes the oldest of
/// these, so strangers who do not hang up cannot keep users out.
const MAX_CONNECTIONS: usize = MAX_CLIENTS + 64;

/// The most bytes in one read from a client.
const READ: usize = 4 * 1024;

/// The time that a client has to read its last frames once its connection ends.
const PARTING: Duration = Duration::from_secs(5);

/// The open connections, by their numbers. The oldest has the lowest.
type Open = BTreeMap<u64, (PlainStream, Drain)>;

/// Accepts and serves clients until the receiver of their input is gone. Then it frees the port, and serves the clients
/// to their last frames. Each connection holds a clone of `end` until it has written these.
pub(super) async fn serve(listener: PlainListener, users: Users, inputs: Sender<Input>, end: Arc<oneshot::Sender<()>>) {
    let mut connections = FuturesUnordered::new();
    let mut open = Open::new();
    let lingering = MAX_CONNECTIONS.min(descriptors::for_strangers());
    let mut closed = pin!(inputs.closed().fuse());
    for number in 0.. {
        let mut accepted = pin!(next_connection("a client", || listener.accept()).fuse());
        let (stream, from) = select_biased! {
            () = closed => break,
            ended = connections.select_next_some() => {
                open.remove(&ended);
                continue;
            }
            accepted = accepted => accepted,
        };
        while open.len() >= lingering && make_room(&mut open) {}
        if open.len() >= MAX_CONNECTIONS {
            debug!(target: LOG_TARGET, %from, "too many connections at once: this one is closed");
            continue;
        }
        let (queue, drain) = queue();
        open.insert(number, (stream.clone(), drain.clone()));
        let attended = attend(users.next_id(), from, stream, (queue, drain), inputs.clone(), end.clone());
        connections.push(attended.map(move |()| number));
        // The gateway must end surplus clients before a burst has used up the descriptors.
        runtime::yield_now().await;
    }
    drop((listener, end, open));
    while connections.next().await.is_some() {}
}

/// Aborts the oldest connection that the gateway has ended, though its client may not have read the last frames.
/// Returns false if there is none.
fn make_room(open: &mut Open) -> bool {
    let ending = open.iter().find(|(_, (_, drain))| drain.has_ended()).map(|(number, _)| *number);
    let Some(number) = ending else { return false };
    if let Some((stream, _)) = open.remove(&number) {
        stream.abort();
    }
    true
}

/// Serves one client, from its first byte to its last.
async fn attend(
    id: PeerId,
    from: SocketAddr,
    stream: PlainStream,
    (queue, drain): (Queue, Drain),
    inputs: Sender<Input>,
    end: Arc<oneshot::Sender<()>>,
) {
    debug!(target: LOG_TARGET, client = %id, %from, "a client");
    if inputs.send(Input::Arrived(id, from, queue)).await.is_ok() {
        let writing = write(&stream, &drain).map(|()| drop(end));
        futures::join!(read(id, &stream, &inputs, &drain), writing);
    }
    debug!(target: LOG_TARGET, client = %id, "a client is gone");
}

/// Forwards a client's bytes, at the pace that the gateway allows.
async fn read(id: PeerId, stream: &PlainStream, inputs: &Sender<Input>, drain: &Drain) {
    let mut buffer = vec![0; READ];
    while let Some(at) = drain.next_read().await {
        if at > Instant::now() {
            runtime::sleep_until(at).await;
        }
        let read = match select(pin!(stream.read(&mut buffer)), pin!(drain.closed())).await {
            Either::Left((Ok(read), _)) if read > 0 => read,
            Either::Left(_) => {
                // If the receiver is gone, it needs no end either.
                let _ = inputs.send(Input::Ended(id)).await;
                return;
            }
            Either::Right(_) => break,
        };
        if inputs.send(Input::Bytes(id, buffer[..read].to_vec())).await.is_err() {
            break;
        }
    }
    discard(stream, buffer).await;
}

/// Writes the queue until its end. Then the client has a little time to read the last of it.
async fn write(stream: &PlainStream, drain: &Drain) {
    let writing = async {
        let mut receipts = Vec::new();
        while let Some(batch) = drain.next(&mut receipts).await {
            if let Err(error) = stream.write_all(&batch).await {
                debug!(target: LOG_TARGET, %error, "a client's connection broke");
                stream.abort();
                break;
            }
            receipts.drain(..).for_each(|receipt| receipt());
        }
        stream.end();
    };
    let limit = async {
        drain.closed().await;
        runtime::sleep(PARTING).await;
    };
    if let Either::Right(_) = select(pin!(writing), pin!(limit)).await {
        stream.abort();
    }
}

/// Reads and discards bytes. If a connection closes with unread bytes, the client loses its last frames.
async fn discard(stream: &PlainStream, mut buffer: Vec<u8>) {
    let reading = async { while stream.read(&mut buffer).await.is_ok_and(|read| read > 0) {} };
    if runtime::timeout(PARTING, reading).await.is_none() {
        stream.abort();
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn a_client_that_does_not_hang_up_makes_room() {
        let listener = PlainListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (mut open, mut others) = (Open::new(), Vec::new());
        for number in 0..3 {
            let client = TcpStream::connect(listener.local()).unwrap();
            let (stream, _) = runtime::block_on(listener.accept()).unwrap();
            let (queue, drain) = queue();
            open.insert(number, (stream, drain));
            others.push((client, queue));
        }
        assert!(!make_room(&mut open), "the gateway serves them all");
        let (mut evicted, queue) = others.remove(1);
        drop(queue);
        assert!(make_room(&mut open) && !make_room(&mut open));
        assert_eq!((evicted.read(&mut [0]).unwrap(), open.into_keys().collect::<Vec<_>>()), (0, vec![0, 2]));
    }
}
