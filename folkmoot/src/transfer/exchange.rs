//! Requests from one member to another, for files, snapshots and guests' commands.
//!
//! Transfers run on threads of their own, and their bytes must not delay the member's timers. So requests and answers
//! go straight to the links, and any thread can send them. Only incoming ones pass through the member's driver, which
//! hands them to [`Exchange::handle_envelope`].
//!
//! Suppose that host a wants a chunk from host b. [`Exchange::ask`] sends an *envelope*: a tag that names the service,
//! then the request's number and its content. At b it waits in the queue of that tag. The answer has the same number,
//! by which a finds its caller. Nothing is repeated here, so a caller that gets `None` asks again, or elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use bytes::{Buf as _, Bytes};
use futures::channel::oneshot;
use group::layer::header;
use group::tags::{TAG_ANSWER, TAG_FILE_REQUEST, TAG_GUEST_COMMAND, TAG_STATE_REQUEST};
use overlay::{Class, PeerId};
use transport::{Batch, Mesh, runtime};

const LOG_TARGET: &str = "node::transfer::exchange";

/// The most requests of one kind that wait here. Further ones are dropped, and their senders ask elsewhere.
const MAX_REQUESTS: usize = 1024;

/// The bytes in a link's queue above which a chunk waits, so that the chat always finds room there.
const MAX_QUEUED_BYTES: usize = 1024 * 1024;

/// How long a chunk waits at most for room in that queue.
const MAX_QUEUE_WAIT: Duration = Duration::from_secs(10);

/// A request from another member.
#[derive(Debug)]
pub struct Asked {
    pub(crate) from: PeerId,
    number: u64,
    /// The encoded request.
    pub content: Bytes,
}

/// Sends requests, matches answers to them, and queues the requests of others.
#[derive(Debug)]
pub struct Exchange {
    mesh: Mesh,
    state: Mutex<State>,
    /// The queue of incoming requests for each tag.
    services: BTreeMap<u16, (Sender<Asked>, Receiver<Asked>)>,
}

#[derive(Debug, Default)]
struct State {
    /// The reachable peers that understand requests.
    peers: BTreeSet<PeerId>,
    last_number: u64,
    /// The open requests by their numbers, each with the peer that was asked.
    waiting: BTreeMap<u64, (PeerId, oneshot::Sender<Bytes>)>,
}

/// Forgets a request when nobody waits for its answer any longer.
struct Waiting(Arc<Exchange>, u64);

impl Exchange {
    pub(crate) fn new(mesh: Mesh) -> Self {
        // An answer to an earlier run of this member must not fit a request of this one. The numbers with the top bit
        // set belong to the requests that `Member` makes itself.
        let state = Mutex::new(State { last_number: rand::random::<u64>() >> 1, ..State::default() });
        let services = [TAG_FILE_REQUEST, TAG_GUEST_COMMAND, TAG_STATE_REQUEST]
            .map(|tag| (tag, async_channel::bounded(MAX_REQUESTS)));
        Self { mesh, state, services: services.into() }
    }

    /// Sends a request at once. Resolves to `None` if it or its answer may be lost, or after `limit`.
    pub fn ask(
        self: &Arc<Self>,
        peer: PeerId,
        (tag, content): (u16, &[u8]),
        limit: Duration,
    ) -> impl Future<Output = Option<Bytes>> + Send + use<> {
        let (reply, answer) = oneshot::channel();
        let mut state = self.state();
        state.last_number += 1;
        let waiting = Waiting(self.clone(), state.last_number);
        // For any other peer `reply` is dropped, so the caller gets `None` at once.
        if state.peers.contains(&peer) {
            state.waiting.insert(waiting.1, (peer, reply));
            drop(state);
            self.send(&[peer], tag, &[&waiting.1.to_be_bytes(), content]);
        }
        async move {
            let _waiting = waiting;
            runtime::timeout(limit, answer).await?.ok()
        }
    }

    /// Sends the answer to a request.
    pub fn answer(&self, asked: &Asked, content: &[u8]) {
        self.send(&[asked.from], TAG_ANSWER, &[&asked.number.to_be_bytes(), content]);
    }

    /// Sends an envelope whose content is these parts.
    pub(crate) fn send(&self, to: &[PeerId], tag: u16, parts: &[&[u8]]) {
        let header = header(tag);
        let parts: Vec<&[u8]> = [&[&header[..]], parts].concat();
        if group::tags::envelope_class(tag) == Class::Urgent {
            return self.mesh.multicast_urgent(to, &parts.concat());
        }
        let mut batch = Batch::default();
        match batch.push(&parts) {
            Ok(()) => self.mesh.multicast(to, batch),
            Err(error) => tracing::error!(target: LOG_TARGET, %error, tag, "an envelope cannot be sent"),
        }
    }

    /// Returns the requests with a tag. The stream ends when the member has left.
    pub fn requests(&self, tag: u16) -> Receiver<Asked> {
        self.services[&tag].1.clone()
    }

    /// Returns the reachable peers that understand requests.
    pub fn peers(&self) -> Vec<PeerId> {
        self.state().peers.iter().copied().collect()
    }

    /// Waits until the link to a peer has room for a chunk. Returns false if that takes too long.
    pub(crate) async fn has_room_for(&self, peer: PeerId) -> bool {
        let deadline = Instant::now() + MAX_QUEUE_WAIT;
        while self.queued_for(peer) > MAX_QUEUED_BYTES && Instant::now() < deadline {
            runtime::sleep(Duration::from_millis(2)).await;
        }
        Instant::now() < deadline
    }

    /// Returns the bytes that wait on the link to a peer. Without a direct link, it returns those of the fullest one,
    /// since any may be the relay.
    fn queued_for(&self, peer: PeerId) -> usize {
        let queued = self.mesh.traffic().queued;
        let direct = queued.iter().find(|(neighbour, _)| *neighbour == peer);
        direct.or_else(|| queued.iter().max_by_key(|(_, bytes)| bytes)).map_or(0, |(_, bytes)| *bytes)
    }

    /// Notes that a peer is reachable or not. Either way, the requests to it may be lost.
    pub(crate) fn handle_peer(&self, peer: PeerId, is_reachable: bool) {
        let mut state = self.state();
        state.waiting.retain(|_, (asked, _)| *asked != peer);
        if is_reachable {
            state.peers.insert(peer);
        } else {
            state.peers.remove(&peer);
        }
    }

    /// Queues a peer's request, or passes its answer to the caller. An answer counts only from the peer that was asked.
    pub(crate) fn handle_envelope(&self, from: PeerId, tag: u16, mut content: Bytes) {
        let Ok(number) = content.try_get_u64() else { return };
        if let Some((requests, _)) = self.services.get(&tag) {
            let _ = requests.try_send(Asked { from, number, content });
        } else if tag == TAG_ANSWER {
            let waiting = &mut self.state().waiting;
            let was_asked = waiting.get(&number).is_some_and(|(asked, _)| *asked == from);
            if !was_asked {
                return;
            }
            if let Some((_, reply)) = waiting.remove(&number) {
                let _ = reply.send(content);
            }
        }
    }

    /// Ends all requests, in both directions.
    pub(crate) fn close(&self) {
        *self.state() = State::default();
        self.services.values().for_each(|(requests, _)| _ = requests.close());
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.state().waiting.remove(&self.1);
    }
}
