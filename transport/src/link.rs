//! One established link: its writer, its queue and its proofs of life.

use std::net::{Shutdown, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::task::Poll;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::poll_fn;
use futures::task::AtomicWaker;
use overlay::{Class, Farewell, Liveness, MAX_MESSAGE_BYTES, PeerInfo, Ping, Relay, Unreachable};
use secure::{MAX_FRAMES_BYTES, MAX_RECORD_BYTES, SEAL_BYTES, Sealer, SecretId};

use crate::congestion::Congestion;
use crate::connection_log::OtherEnd;
use crate::control::Control;
use crate::error::SendError;
use crate::frame::{self, Kind, PIECE_BYTES};
use crate::heartbeat::Heartbeat;
use crate::lock::lock;
use crate::meter::Meter;
use crate::pen::Pen;
use crate::queue::{Next, Queue};
use crate::relay::{self, RELAYED_BYTES};
use crate::runtime::{self, TcpStream};
use crate::signal::Signal;

/// The longest urgent message, in bytes. Even if other peers relay it, it is one piece.
pub const MAX_URGENT_BYTES: usize = PIECE_BYTES - RELAYED_BYTES;

/// The bytes that sealing adds to a chunk.
const RECORD_OVERHEAD: usize = MAX_RECORD_BYTES - MAX_FRAMES_BYTES;

/// The link to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) peer: PeerInfo,
    /// The secret that let the dialler in.
    pub(crate) secret: SecretId,
    /// The secrets that the peer accepts.
    accepts: Mutex<Vec<SecretId>>,
    /// The address of the other end.
    pub(crate) address: Option<SocketAddr>,
    stream: TcpStream,
    outgoing: Mutex<Outgoing>,
    queued: AtomicWaker,
    congestion: Arc<Congestion>,
    beat: Arc<Heartbeat>,
    meter: Arc<Meter>,
    timeout: Duration,
    liveness: Mutex<Liveness>,
    /// The signal for the reader that the link is suspected.
    pub(crate) suspicion: Signal,
    ended: OnceLock<Unreachable>,
    is_renewed: AtomicBool,
    is_recorded: AtomicBool,
}

/// The sending side of a link.
#[derive(Debug)]
struct Outgoing {
    queue: Queue,
    /// The pen, unless the writer has it.
    pen: Option<Box<Pen>>,
}

impl Outgoing {
    /// Returns the pen if frames may go out past the queue: nothing waits, and no write is under way.
    fn idle_pen(&mut self) -> Option<&mut Pen> {
        self.pen.as_deref_mut().filter(|pen| self.queue.is_idle() && pen.is_dry())
    }
}

/// The other end of a new link, and the secrets that concern it.
#[derive(Debug)]
pub(crate) struct Neighbour {
    pub(crate) peer: PeerInfo,
    /// The secret that let the dialler in.
    pub(crate) secret: SecretId,
    /// The secrets that the peer accepts.
    pub(crate) accepts: Vec<SecretId>,
}

impl Link {
    pub(crate) fn new(
        neighbour: Neighbour,
        (stream, sealer): (TcpStream, Sealer),
        timeout: Duration,
        congestion: Arc<Congestion>,
        beat: Arc<Heartbeat>,
        meter: Arc<Meter>,
        now: Instant,
    ) -> Self {
        let Neighbour { peer, secret, accepts } = neighbour;
        runtime::limit_unsent(&stream, false);
        let pen = Some(Box::new(Pen::new(sealer, meter.clone())));
        Self {
            peer,
            secret,
            accepts: Mutex::new(accepts),
            address: stream.peer_addr().ok(),
            stream,
            outgoing: Mutex::new(Outgoing { queue: Queue::default(), pen }),
            queued: AtomicWaker::new(),
            congestion,
            beat,
            meter,
            timeout,
            liveness: Mutex::new(Liveness::new(timeout, now)),
            suspicion: Signal::default(),
            ended: OnceLock::new(),
            is_renewed: AtomicBool::new(false),
            is_recorded: AtomicBool::new(false),
        }
    }

    /// Records that the connection is accepted, unless that is on record already.
    pub(crate) fn record_acceptance(&self) {
        if !self.is_recorded.swap(true, Ordering::Relaxed) {
            self.other().accepted();
        }
    }

    /// Returns the other end of the connection, for the record of connections.
    pub(crate) fn other(&self) -> OtherEnd<'_> {
        OtherEnd::peer(self.address, &self.peer.name)
    }

    /// Informs the other end that this connection is the link, in a record of its own ahead of all others.
    pub(crate) fn confirm(&self) {
        let body = Control::Up.to_bytes();
        let header = frame::header(Kind::Control, body.len());
        let written = self.write_in_place(&mut lock(&self.outgoing), &[&header, &body]);
        debug_assert!(written, "something came before the first frame");
    }

    /// Returns the secrets that the peer accepts.
    pub(crate) fn accepts(&self) -> Vec<SecretId> {
        lock(&self.accepts).clone()
    }

    pub(crate) fn handle_accepts(&self, accepts: Vec<SecretId>) {
        *lock(&self.accepts) = accepts;
    }

    /// Sends a message that overtakes bulk.
    pub(crate) fn send_urgent(&self, message: &[u8]) -> Result<(), SendError> {
        if message.len() > MAX_URGENT_BYTES {
            return Err(SendError::TooLong(message.len()));
        }
        self.push_urgent(Kind::Urgent, message)
    }

    /// Queues a bulk message.
    pub(crate) fn send_bulk(&self, message: &[u8], now: Instant) -> Result<(), SendError> {
        if message.len() > MAX_MESSAGE_BYTES {
            return Err(SendError::TooLong(message.len()));
        }
        self.queue_bulk(|queue| queue.push_bulk(Kind::Bulk, message, now))
    }

    /// Sends a relayed message, whose sender or receiver is another peer. Its sender has sealed it.
    pub(crate) fn send_relayed(
        &self,
        class: Class,
        relay: Relay,
        sealed: &[u8],
        now: Instant,
    ) -> Result<(), SendError> {
        let frame = [&relay::header(relay), sealed].concat();
        match class {
            Class::Urgent if sealed.len() > MAX_URGENT_BYTES + SEAL_BYTES => Err(SendError::TooLong(sealed.len())),
            Class::Urgent => self.push_urgent(relay::kind(class), &frame),
            Class::Bulk => self.queue_bulk(|queue| queue.push_bulk(relay::kind(class), &frame, now)),
        }
    }

    /// Sends a control message. If the urgent lane is full, the link is not alive, and goes down.
    pub(crate) fn send_control(&self, control: &[u8]) {
        if self.push_urgent(Kind::Control, control) == Err(SendError::Full) {
            self.end(Unreachable::Slow);
        }
    }

    /// Queues link states that are too long to overtake bulk. If they find no room, comparing tables repairs the loss.
    pub(crate) fn send_links(&self, links: &[u8], now: Instant) {
        let _ = self.queue_bulk(|queue| queue.push_bulk(Kind::Links, links, now));
    }

    /// Writes a chunk of frames in place if nothing else waits, and otherwise queues it. This spares an occasional
    /// message the way through another task.
    pub(crate) fn send_chunk_in_place(&self, chunk: &Bytes, now: Instant) -> Result<(), SendError> {
        if self.write_in_place(&mut lock(&self.outgoing), &[chunk]) {
            return Ok(());
        }
        self.send_chunks(std::slice::from_ref(chunk), now)
    }

    /// Queues chunks of frames that other links share.
    pub(crate) fn send_chunks(&self, chunks: &[Bytes], now: Instant) -> Result<(), SendError> {
        self.queue_bulk(|queue| queue.push_chunks(chunks, now))
    }

    /// Sends a ping on a beat, unless the last one is too young. Returns true if it sent one.
    pub(crate) fn ping_on_beat(&self, table: u64, now: Instant) -> bool {
        self.ping_after(self.beat.beat_age(), || table, now)
    }

    /// Answers a ping, unless the last own one is young enough to be the answer.
    pub(crate) fn answer_ping(&self, table: impl FnOnce() -> u64, now: Instant) {
        self.ping_after(self.beat.answer_age(), table, now);
    }

    fn ping_after(&self, age: Duration, table: impl FnOnce() -> u64, now: Instant) -> bool {
        let is_due = lock(&self.liveness).is_ping_older(age, now);
        if is_due {
            self.ping(table(), now);
        }
        is_due
    }

    /// Sends a ping with the hash of the table of link states. It proves this end's life, and asks for the other's.
    pub(crate) fn ping(&self, table: u64, now: Instant) {
        self.change_outgoing(|outgoing| {
            outgoing.idle_pen().into_iter().for_each(Pen::rest);
            outgoing.queue.end_interval();
        });
        let ping = lock(&self.liveness).next_ping(table, now);
        self.send_control(&Control::Ping(ping).to_bytes());
    }

    /// Says goodbye behind all queued frames, then ends the sending side. `version` is that of the last link state.
    pub(crate) fn say_goodbye(&self, farewell: Farewell, version: u64) {
        lock(&self.outgoing).queue.push_farewell(&Control::Bye { farewell, version }.to_bytes());
        self.queued.wake();
    }

    /// Takes the link down, for good. Only the first reason counts.
    pub(crate) fn end(&self, reason: Unreachable) {
        if self.ended.set(reason).is_ok() {
            let _ = self.stream.shutdown(Shutdown::Both);
            self.queued.wake();
        }
    }

    /// Notes that another connection takes the place of this one, between the same two runs.
    pub(crate) fn renew(&self) {
        self.is_renewed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_renewed(&self) -> bool {
        self.is_renewed.load(Ordering::Relaxed)
    }

    pub(crate) fn is_up(&self) -> bool {
        self.ended.get().is_none()
    }

    /// Returns the reason why the link ended, once it has.
    pub(crate) fn ended(&self) -> Option<Unreachable> {
        self.ended.get().copied()
    }

    /// Returns the time at which the link goes down, unless it proves itself before. It has as much time as is right
    /// for the present number of links, and for the load of the machine.
    pub(crate) fn expires(&self) -> Instant {
        let mut liveness = lock(&self.liveness);
        liveness.set_timeout(self.beat.patience(self.timeout));
        liveness.expires()
    }

    /// Returns the proofs of life. The caller takes no other lock while it has them.
    pub(crate) fn liveness(&self) -> MutexGuard<'_, Liveness> {
        lock(&self.liveness)
    }

    /// Returns true if the link carries messages.
    pub(crate) fn is_usable(&self) -> bool {
        self.is_up() && !self.liveness().is_suspected()
    }

    /// Suspects a link that has expired, or closes it if that has not helped.
    pub(crate) fn expire(&self, now: Instant) {
        let stays_open = self.liveness().suspect(now);
        if stays_open {
            self.change_queue(Queue::let_go);
            self.suspicion.give();
        } else {
            self.end(Unreachable::Silent);
        }
    }

    pub(crate) fn behind_since(&self) -> Option<Instant> {
        lock(&self.outgoing).queue.behind_since()
    }

    /// Releases the senders that have waited for this link longer than `limit`.
    pub(crate) fn hold_no_longer_than(&self, limit: Duration, now: Instant) {
        self.change_queue(|queue| {
            if queue.holding_since().is_some_and(|since| now.saturating_duration_since(since) > limit) {
                queue.let_go();
            }
        });
    }

    /// Returns the bytes that wait for the peer.
    pub(crate) fn queued_bytes(&self) -> usize {
        lock(&self.outgoing).queue.bytes()
    }

    /// Notes that this many bytes arrived.
    pub(crate) fn note_received(&self, bytes: usize) {
        self.meter.note_received(bytes);
        self.liveness().handle_read(bytes, Instant::now());
    }

    /// Returns true if the other end has heard this one within a timeout. Otherwise it may have given this one up. On a
    /// busy machine this end waits longer than that before it ends the link.
    pub(crate) fn is_heard(&self, now: Instant) -> bool {
        now.saturating_duration_since(lock(&self.liveness).heard()) < self.beat.stretch(self.timeout)
    }

    pub(crate) fn round_trip(&self) -> Option<Duration> {
        lock(&self.liveness).round_trip()
    }

    /// Writes queued frames until the link ends. Each write takes as many frames as wait. So the link is flushed when
    /// its queue runs empty, not at every message.
    pub(crate) async fn write(&self) {
        let mut chunks = Vec::new();
        while let Some(mut pen) = self.next_write(&mut chunks).await {
            let bytes = chunks.iter().map(Bytes::len).sum();
            self.liveness().handle_written(bytes);
            pen.reserve(bytes + chunks.len() * RECORD_OVERHEAD);
            chunks.drain(..).for_each(|chunk| pen.seal(&[&chunk]));
            if pen.write_all(&self.stream).await.is_err() {
                self.end(Unreachable::Ended);
            }
            self.change_outgoing(|outgoing| {
                outgoing.pen = Some(pen);
                outgoing.queue.wrote(bytes, Instant::now());
            });
        }
        self.change_queue(Queue::close);
    }

    /// Returns the stream for the reader.
    pub(crate) fn stream(&self) -> &TcpStream {
        &self.stream
    }

    pub(crate) fn handle_ping(&self, ping: Ping, now: Instant) {
        let mut liveness = lock(&self.liveness);
        liveness.handle_ping(ping, now);
        if liveness.is_ping_older(self.beat.beat_age(), now) {
            self.beat.tick();
        }
    }

    fn queue_bulk(&self, push: impl FnOnce(&mut Queue) -> Result<(), SendError>) -> Result<(), SendError> {
        let (pushed, idle) = self.change_queue(|queue| (push(queue), queue.is_idle()));
        if !idle {
            self.queued.wake();
        }
        pushed
    }

    fn change_queue<T>(&self, change: impl FnOnce(&mut Queue) -> T) -> T {
        self.change_outgoing(|outgoing| change(&mut outgoing.queue))
    }

    /// Changes the sending side, and updates the count of queues that hold up senders.
    fn change_outgoing<T>(&self, change: impl FnOnce(&mut Outgoing) -> T) -> T {
        let mut outgoing = lock(&self.outgoing);
        let (held, was_fast) = (outgoing.queue.holding_since().is_some(), outgoing.queue.is_fast());
        let changed = change(&mut outgoing);
        if was_fast != outgoing.queue.is_fast() {
            runtime::limit_unsent(&self.stream, !was_fast);
        }
        self.congestion.note(held, outgoing.queue.holding_since().is_some());
        changed
    }

    /// Queues a frame ahead of bulk.
    fn push_urgent(&self, kind: Kind, body: &[u8]) -> Result<(), SendError> {
        let pushed = lock(&self.outgoing).queue.push_urgent(kind, body);
        self.queued.wake();
        pushed
    }

    /// Seals whole frames past an idle queue, and writes as much of them as the connection takes. The writer writes the
    /// rest before all other frames. Returns false, and does nothing, if something else waits.
    fn write_in_place(&self, outgoing: &mut Outgoing, frames: &[&[u8]]) -> bool {
        let needs_slices = outgoing.queue.is_thin();
        let Some(pen) = outgoing.idle_pen().filter(|_| self.is_up() && !needs_slices) else { return false };
        self.liveness().handle_written(frames.iter().map(|frame| frame.len()).sum());
        pen.seal(frames);
        pen.write_now(&self.stream);
        if !pen.is_dry() {
            self.queued.wake();
        }
        true
    }

    /// Waits until there is something to write, and returns the pen with the next chunks. First comes what the
    /// connection did not take in place. Returns `None` once nothing more can follow.
    async fn next_write(&self, chunks: &mut Vec<Bytes>) -> Option<Box<Pen>> {
        poll_fn(|cx| {
            self.queued.register(cx.waker());
            if !self.is_up() {
                return Poll::Ready(None);
            }
            let Outgoing { queue, pen } = &mut *lock(&self.outgoing);
            if pen.as_ref().is_some_and(|pen| !pen.is_dry()) {
                return Poll::Ready(pen.take());
            }
            match queue.next(chunks) {
                Next::Write => Poll::Ready(pen.take()),
                Next::Idle => Poll::Pending,
                Next::End => {
                    let _ = self.stream.shutdown(Shutdown::Write);
                    Poll::Ready(None)
                }
            }
        })
        .await
    }
}
