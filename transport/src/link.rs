//! Sends messages over one established link, and keeps track of whether that link is alive.
//!
//! When host a sends a message to host b over their encrypted TCP connection:
//!
//! 1. One of the `send_*` methods puts it into the link's [`Queue`], and wakes the *writer*, the task in
//!    [`Link::write`]. *Urgent* messages (elections, pings) overtake *bulk* (everything else) there.
//! 2. The writer takes the next chunks of frames together with the [`RecordWriter`], which encrypts them and writes
//!    them to the socket. There is only one record writer, because the encrypted records must stay in order.
//! 3. At b, `reader` decrypts them.
//!
//! If nothing waits, a short batch is written *in place*: the sender uses the record writer itself, and saves the
//! writer's turn.
//!
//! Both ends send numbered pings and echo the last number that they saw. [`Liveness`] takes a new echo as proof that
//! the link works both ways. A link without a proof for too long is *suspected*: it carries no messages, but stays open
//! for a while in case it recovers. `supervisor` has the timer for both, and `heartbeat` the intervals.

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
use crate::queue::{Next, Queue};
use crate::record_writer::RecordWriter;
use crate::relay::{self, RELAYED_BYTES};
use crate::runtime::{self, THIN_UNSENT_BYTES, TcpStream, UNSENT_BYTES};
use crate::signal::Signal;

/// The longest urgent message, in bytes. Even if other peers relay it, it is one piece.
pub const MAX_URGENT_BYTES: usize = PIECE_BYTES - RELAYED_BYTES;

/// The bytes that sealing adds to a chunk.
const RECORD_OVERHEAD: usize = MAX_RECORD_BYTES - MAX_FRAMES_BYTES;

/// The link to one peer.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) peer: PeerInfo,
    /// The group secret with which the handshake was made. The link is replaced if the group drops that secret.
    pub(crate) secret: SecretId,
    /// The secrets that the peer accepts.
    accepts: Mutex<Vec<SecretId>>,
    /// The pass of the last roll that the peer has sent.
    pass: Mutex<Option<SecretId>>,
    /// The address of the other end.
    pub(crate) address: Option<SocketAddr>,
    stream: TcpStream,
    outgoing: Mutex<Outgoing>,
    /// Wakes the writer when it has something to do.
    queued: AtomicWaker,
    congestion: Arc<Congestion>,
    beat: Arc<Heartbeat>,
    meter: Arc<Meter>,
    /// The configured silence after which a link is suspected, before `Heartbeat` lengthens it.
    timeout: Duration,
    liveness: Mutex<Liveness>,
    /// The signal for the reader that the link is suspected.
    pub(crate) suspicion: Signal,
    /// The reason why the link ended, once it has.
    ended: OnceLock<Unreachable>,
    /// True if a link with another secret has taken over, so that the end of this one is no loss of the peer.
    is_renewed: AtomicBool,
    /// True once the connection log says that this connection was accepted.
    is_recorded: AtomicBool,
}

/// The sending side of a link.
#[derive(Debug)]
struct Outgoing {
    queue: Queue,
    /// The record writer, unless the writer has it.
    record_writer: Option<Box<RecordWriter>>,
}

impl Outgoing {
    /// Returns the record writer if frames may bypass the queue: nothing waits that they would overtake, and no write
    /// is under way.
    fn idle_pen(&mut self) -> Option<&mut RecordWriter> {
        let record_writer = self.record_writer.as_deref_mut()?;
        if self.queue.is_idle() && record_writer.is_flushed() { Some(record_writer) } else { None }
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

/// What all links of one mesh have in common.
pub(crate) struct Common {
    pub(crate) timeout: Duration,
    pub(crate) congestion: Arc<Congestion>,
    pub(crate) beat: Arc<Heartbeat>,
    pub(crate) meter: Arc<Meter>,
}

impl Link {
    pub(crate) fn new(neighbour: Neighbour, stream: TcpStream, sealer: Sealer, common: Common, now: Instant) -> Self {
        let Neighbour { peer, secret, accepts } = neighbour;
        let Common { timeout, congestion, beat, meter } = common;
        // Until the link has shown itself to be fast, the kernel may hold only little that a ping cannot overtake.
        runtime::limit_unsent(&stream, THIN_UNSENT_BYTES);
        let record_writer = Some(Box::new(RecordWriter::new(sealer, meter.clone())));
        Self {
            peer,
            secret,
            accepts: Mutex::new(accepts),
            pass: Mutex::new(None),
            address: stream.peer_addr().ok(),
            stream,
            outgoing: Mutex::new(Outgoing { queue: Queue::default(), record_writer }),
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
        let was_recorded = self.is_recorded.swap(true, Ordering::Relaxed);
        if !was_recorded {
            self.other().accepted();
        }
    }

    /// Returns the other end of the connection, for the record of connections.
    pub(crate) fn other(&self) -> OtherEnd<'_> {
        OtherEnd::peer(self.address, &self.peer.name)
    }

    /// Tells the acceptor that the dialler has chosen this connection as the link. The acceptor is still in its
    /// handshake, and expects this message first and in a record of its own.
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

    pub(crate) fn note_pass(&self, pass: SecretId) {
        *lock(&self.pass) = Some(pass);
    }

    /// Returns true if the peer has shown that it knows of the removals which this pass follows.
    pub(crate) fn knows_pass(&self, pass: SecretId) -> bool {
        *lock(&self.pass) == Some(pass)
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

    /// Sends a message whose sender or receiver is another peer. Its sender has encrypted it for its receiver.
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

    /// Sends a control message. If even the urgent lane is full, the link is not alive, and ends.
    pub(crate) fn send_control(&self, control: &[u8]) {
        let pushed = self.push_urgent(Kind::Control, control);
        if pushed == Err(SendError::Full) {
            self.end(Unreachable::Slow);
        }
    }

    /// Queues link states (who has a link to whom) that are too long for a control frame. If they find no room, the
    /// peer notices by the hash of the table in each ping, and the two repair the loss.
    pub(crate) fn send_links(&self, links: &[u8], now: Instant) {
        let _ = self.queue_bulk(|queue| queue.push_bulk(Kind::Links, links, now));
    }

    /// Writes a chunk of frames in place if nothing else waits, and otherwise queues it. This spares an occasional
    /// message the way through another task.
    pub(crate) fn send_chunk_in_place(&self, chunk: &Bytes, now: Instant) -> Result<(), SendError> {
        let written = self.write_in_place(&mut lock(&self.outgoing), &[chunk]);
        if written {
            return Ok(());
        }
        self.send_chunks(std::slice::from_ref(chunk), now)
    }

    /// Queues chunks of frames that other links share.
    pub(crate) fn send_chunks(&self, chunks: &[Bytes], now: Instant) -> Result<(), SendError> {
        self.queue_bulk(|queue| queue.push_chunks(chunks, now))
    }

    /// Sends the regular ping, unless the last one is too recent. Returns true if it sent one.
    pub(crate) fn ping_on_beat(&self, table: u64, now: Instant) -> bool {
        self.ping_after(self.beat.beat_age(), || table, now)
    }

    /// Answers a ping with a ping, unless this end has just sent one. Without that exception, the two ends would answer
    /// each other without a pause.
    pub(crate) fn answer_ping(&self, table: impl FnOnce() -> u64, now: Instant) {
        self.ping_after(self.beat.answer_age(), table, now);
    }

    /// Sends a ping if the last one is at least `age` old, and returns true if so.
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
            if let Some(record_writer) = outgoing.idle_pen() {
                record_writer.shrink();
            }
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
        let is_first = self.ended.set(reason).is_ok();
        if is_first {
            // The shutdown also wakes the reader, and a writer that waits for the socket.
            let _ = self.stream.shutdown(Shutdown::Both);
            self.queued.wake();
        }
    }

    /// Notes that a connection with another secret takes the place of this one, while both peers keep running.
    pub(crate) fn renew(&self) {
        self.is_renewed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_renewed(&self) -> bool {
        self.is_renewed.load(Ordering::Relaxed)
    }

    /// Returns true until the link has ended, even while it is suspected.
    pub(crate) fn is_up(&self) -> bool {
        self.ended.get().is_none()
    }

    /// Returns the reason why the link ended, once it has.
    pub(crate) fn ended(&self) -> Option<Unreachable> {
        self.ended.get().copied()
    }

    /// Returns the time at which the link expires, unless it proves itself before. It first adapts the timeout to the
    /// present number of links and to the load of the machine.
    pub(crate) fn expires(&self) -> Instant {
        let mut liveness = lock(&self.liveness);
        liveness.set_timeout(self.beat.adaptive_timeout(self.timeout));
        liveness.expires()
    }

    /// Locks the proofs of life. The caller must take no other lock meanwhile: a write in place takes this lock while
    /// it holds that of the sending side, so the opposite order could deadlock.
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
            // Nobody should wait for a link that counts as down. The reader reports the suspicion to the rest.
            self.change_queue(Queue::release_senders);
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
            if let Some(since) = queue.holding_since()
                && now.saturating_duration_since(since) > limit
            {
                queue.release_senders();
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

    /// Returns true if the other end has heard this one within a timeout. If not, it may have given this one up
    /// already, although the link still counts here: on a busy machine this end waits longer than a timeout.
    pub(crate) fn is_heard(&self, now: Instant) -> bool {
        now.saturating_duration_since(lock(&self.liveness).heard()) < self.beat.stretch(self.timeout)
    }

    pub(crate) fn round_trip(&self) -> Option<Duration> {
        lock(&self.liveness).round_trip()
    }

    /// Runs the writer, which writes queued frames until the link ends. Each write takes as many of the waiting frames
    /// as the queue allows, so a flood does not cost a system call for each message.
    pub(crate) async fn write(&self) {
        let mut chunks = Vec::new();
        while let Some(mut record_writer) = self.next_write(&mut chunks).await {
            let bytes = chunks.iter().map(Bytes::len).sum();
            self.liveness().handle_written(bytes);
            record_writer.reserve(bytes + chunks.len() * RECORD_OVERHEAD);
            for chunk in chunks.drain(..) {
                record_writer.seal(&[&chunk]);
            }
            // No lock is held during this wait. Senders find the record writer gone, and queue their frames.
            if record_writer.write_all(&self.stream).await.is_err() {
                self.end(Unreachable::Ended);
            }
            self.change_outgoing(|outgoing| {
                outgoing.record_writer = Some(record_writer);
                outgoing.queue.wrote(bytes, Instant::now());
            });
        }
        self.change_queue(Queue::close);
    }

    /// Returns the stream for the reader.
    pub(crate) fn stream(&self) -> &TcpStream {
        &self.stream
    }

    /// Takes a ping from the other end. If this end's own ping is nearly due, it signals a beat, so that all links are
    /// pinged during this wake-up and not in one of their own.
    pub(crate) fn handle_ping(&self, ping: Ping, now: Instant) {
        let mut liveness = lock(&self.liveness);
        liveness.handle_ping(ping, now);
        if liveness.is_ping_older(self.beat.beat_age(), now) {
            self.beat.signal_beat();
        }
    }

    /// Adds bulk to the queue with `push`, and wakes the writer if anything waits.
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

    /// Changes the sending side, and keeps two things in step with the queue: the kernel's limit of unsent bytes, and
    /// the mesh's count of queues that hold senders. Every change that can affect either must go through here.
    fn change_outgoing<T>(&self, change: impl FnOnce(&mut Outgoing) -> T) -> T {
        let mut outgoing = lock(&self.outgoing);
        let was_holding = outgoing.queue.holding_since().is_some();
        let was_fast = outgoing.queue.is_fast();
        let changed = change(&mut outgoing);

        let is_fast = outgoing.queue.is_fast();
        if is_fast != was_fast {
            runtime::limit_unsent(&self.stream, if is_fast { UNSENT_BYTES } else { THIN_UNSENT_BYTES });
        }
        let is_holding = outgoing.queue.holding_since().is_some();
        if is_holding && !was_holding {
            self.congestion.begin_holding();
        } else if was_holding && !is_holding {
            self.congestion.end_holding();
        }
        changed
    }

    /// Queues a frame ahead of bulk.
    fn push_urgent(&self, kind: Kind, body: &[u8]) -> Result<(), SendError> {
        let pushed = lock(&self.outgoing).queue.push_urgent(kind, body);
        self.queued.wake();
        pushed
    }

    /// Seals whole frames without queueing them, and writes as much as the socket takes. The writer writes the rest
    /// before all other frames. Returns false, and does nothing, if the frames must go through the queue.
    fn write_in_place(&self, outgoing: &mut Outgoing, frames: &[&[u8]]) -> bool {
        // On a thin link the queue cuts bulk into small slices. A whole chunk would delay the urgent frames behind it.
        if outgoing.queue.is_thin() || !self.is_up() {
            return false;
        }
        let Some(record_writer) = outgoing.idle_pen() else { return false };
        self.liveness().handle_written(frames.iter().map(|frame| frame.len()).sum());
        record_writer.seal(frames);
        record_writer.write_now(&self.stream);
        if !record_writer.is_flushed() {
            self.queued.wake();
        }
        true
    }

    /// Waits until there is something to write, moves the next frames to `chunks`, and returns the record writer.
    /// Returns `None` once nothing more can follow.
    async fn next_write(&self, chunks: &mut Vec<Bytes>) -> Option<Box<RecordWriter>> {
        poll_fn(|cx| {
            // The waker is registered before the checks, or a frame that is queued between the two would wake nobody.
            self.queued.register(cx.waker());
            if !self.is_up() {
                return Poll::Ready(None);
            }
            let Outgoing { queue, record_writer } = &mut *lock(&self.outgoing);
            // The rest of a write in place is sealed already, so it goes out before anything from the queue.
            if record_writer.as_ref().is_some_and(|record_writer| !record_writer.is_flushed()) {
                return Poll::Ready(record_writer.take());
            }
            match queue.next(chunks) {
                Next::Write => Poll::Ready(record_writer.take()),
                Next::Idle => Poll::Pending,
                Next::End => {
                    // The goodbye is written. The reading side stays open until the other end closes in answer.
                    let _ = self.stream.shutdown(Shutdown::Write);
                    Poll::Ready(None)
                }
            }
        })
        .await
    }
}
