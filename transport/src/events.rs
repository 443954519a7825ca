//! Carries events from the tasks of the mesh to the application, in order.
//!
//! There are two kinds, which need different treatment:
//!
//! - The messages of one *read* from a link wait for a place in a short queue. While they wait, the link's socket is
//!   not read, so TCP slows down a sender that is too fast.
//! - All other events are *notices*, and never wait. Links must be pinged and changes announced, however busy the
//!   application is.
//!
//! Two queues could mix up the order: the application might get Ben's first message before it hears that Ben is
//! reachable. So each read carries a *ticket*, the number of notices before it, and [`Events`] delivers exactly those
//! notices first.

use std::collections::{BTreeSet, VecDeque};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, Shared, select};
use futures::task::AtomicWaker;
use futures::{FutureExt, SinkExt, Stream, StreamExt};
use overlay::PeerId;

use crate::event::Event;
use crate::lock::lock;

/// The number of reads that may wait for the application, beside one for each link. Each holds a copy of what was read,
/// so a longer queue would cost memory.
const READS: usize = 1;

/// The most notices that may wait before the mesh stops reading its links. Each stands for a link that came or went, or
/// for a failed dial. An application that is this far behind will not catch up soon.
const MAX_NOTICES: usize = 4096;

/// The events of one mesh, in order. The stream ends when the mesh is closed.
#[derive(Debug)]
pub struct Events {
    reads: mpsc::Receiver<Read>,
    /// The last read from the queue, which may have to wait for a notice.
    read: Option<Read>,
    /// True once the queue of reads has been closed and emptied.
    ended: bool,
    notices: Arc<Notices>,
    /// The reachable peers, by the events delivered so far.
    reachable: BTreeSet<PeerId>,
}

/// The messages of one read from a link.
#[derive(Debug)]
struct Read {
    /// The number of notices before this read.
    ticket: u64,
    from: PeerId,
    frames: Vec<Bytes>,
}

/// All events but frames.
#[derive(Debug, Default)]
struct Notices {
    waiting: Mutex<Waiting>,
    /// Wakes the application when there is a new notice.
    awaited: AtomicWaker,
}

#[derive(Debug, Default)]
struct Waiting {
    events: VecDeque<Event>,
    /// The number of notices so far, including those that have been delivered.
    count: u64,
}

/// The mesh's own end of [`Events`].
#[derive(Clone, Debug)]
pub(crate) struct EventSender {
    reads: mpsc::Sender<Read>,
    notices: Arc<Notices>,
    /// The signal that the mesh begins to close. From then on nobody waits for the application to read events.
    closing: Shared<oneshot::Receiver<()>>,
}

/// Creates both ends of the events. `closing` resolves when the mesh begins to close.
pub(crate) fn events(closing: oneshot::Receiver<()>) -> (EventSender, Events) {
    let (sender, receiver) = mpsc::channel(READS);
    let notices = Arc::<Notices>::default();
    let event_sender = EventSender { reads: sender, notices: notices.clone(), closing: closing.shared() };
    (event_sender, Events { reads: receiver, read: None, ended: false, notices, reachable: BTreeSet::new() })
}

impl EventSender {
    /// Delivers messages as soon as there is room for them. While the mesh closes, it drops them if there is none.
    /// Returns false once nobody can ever read them.
    pub(crate) async fn emit_frames(&mut self, from: PeerId, frames: Vec<Bytes>) -> bool {
        let read = Read { ticket: lock(&self.notices.waiting).count, from, frames };
        // Most often there is room, and nothing has to be set up for a wait.
        let read = match self.reads.try_send(read) {
            Ok(()) => return true,
            Err(error) => error.into_inner(),
        };
        // An application that waits for the mesh to close may read no events meanwhile. Waiting for it would keep this
        // link from reading the end of its connection.
        match select(self.reads.send(read), self.closing.clone()).await {
            Either::Left((sent, _)) => sent.is_ok(),
            Either::Right(_) => true,
        }
    }

    /// Emits any event but frames, at once.
    pub(crate) fn emit(&self, event: Event) {
        let mut waiting = lock(&self.notices.waiting);
        waiting.count += 1;
        waiting.events.push_back(event);
        drop(waiting);
        self.notices.awaited.wake();
    }

    /// Returns true if the application is so far behind that the mesh should cause no more events.
    pub(crate) fn is_full(&self) -> bool {
        lock(&self.notices.waiting).events.len() >= MAX_NOTICES
    }

    /// Returns a future that resolves when the mesh begins to close.
    pub(crate) fn closing(&self) -> Shared<oneshot::Receiver<()>> {
        self.closing.clone()
    }

    /// Ends the stream behind the events emitted so far.
    pub(crate) fn end(&mut self) {
        self.reads.close_channel();
    }
}

impl Notices {
    /// Takes the next notice, unless it came after the read with this ticket.
    fn take_before(&self, ticket: Option<u64>) -> Option<Event> {
        let mut waiting = lock(&self.waiting);
        let delivered = waiting.count - waiting.events.len() as u64;
        let is_read_first = ticket.is_some_and(|ticket| ticket <= delivered);
        if is_read_first { None } else { waiting.events.pop_front() }
    }
}

impl Events {
    /// Returns the next event if one is ready.
    pub fn ready(&mut self) -> Option<Event> {
        self.next().now_or_never().flatten()
    }

    /// Updates the set of reachable peers.
    fn note(&mut self, event: &Event) {
        match event {
            Event::Reachable { peer, .. } => _ = self.reachable.insert(peer.id),
            Event::Unreachable { peer, .. } => _ = self.reachable.remove(peer),
            Event::Path { .. }
            | Event::Frames { .. }
            | Event::IdInUse
            | Event::Barred { .. }
            | Event::SeedFailed { .. } => {}
        }
    }
}

impl Stream for Events {
    type Item = Event;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Event>> {
        let this = &mut *self;
        this.notices.awaited.register(cx.waker());
        loop {
            if this.read.is_none() && !this.ended {
                match this.reads.poll_next_unpin(cx) {
                    Poll::Ready(Some(read)) => this.read = Some(read),
                    Poll::Ready(None) => this.ended = true,
                    Poll::Pending => {}
                }
            }
            let ticket = this.read.as_ref().map(|read| read.ticket);
            if let Some(event) = this.notices.take_before(ticket) {
                this.note(&event);
                return Poll::Ready(Some(event));
            }
            match this.read.take() {
                // The application is promised messages from reachable peers only. One that does not count as reachable
                // at this point of the stream loses its messages.
                Some(Read { from, .. }) if !this.reachable.contains(&from) => {}
                Some(Read { from, frames, .. }) => return Poll::Ready(Some(Event::Frames { from, frames })),
                None if this.ended => return Poll::Ready(None),
                None => return Poll::Pending,
            }
        }
    }
}
