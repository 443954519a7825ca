//! The bounded queue of the bytes that wait to be written to one client of the gateway.
//!
//! The gateway serves all its clients from one loop, so it must never wait for one socket. It puts each frame into the
//! client's [`Queue`] and goes on. The task of that connection takes the frames from the [`Drain`], and writes them.
//!
//! Suppose that Dora's client stops reading while the others chat on. Her queue grows until [`Queue::push`] refuses a
//! frame. The gateway then replaces all that waits by one error, which says that she reads too slowly, and drops its
//! end. The connection writes that error and closes.
//!
//! The pair also paces the other direction. The connection reads from its socket once for each call of
//! [`Queue::allow_read`], so a client cannot send faster than the gateway handles its frames.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use async_channel::{Receiver, Sender};
use bytes::Bytes;

/// The most bytes that may wait for one client: some minutes of conversation. A client further behind reads too slowly.
pub(crate) const MAX_WAITING_BYTES: usize = 1024 * 1024;

/// The bytes that are counted for each frame beside its own. Without them, tiny frames could fill the memory while they
/// stay below the limit.
const OVERHEAD: usize = 64;

/// The size in bytes at which no further frame is joined to a write.
const BATCH: usize = 64 * 1024;

/// A function that is called once its frames have been written to the socket, and dropped if they never are. The sender
/// of a private message learns in this way whether it was delivered.
pub(crate) type Receipt = Box<dyn FnOnce() + Send>;

/// Some encoded frames, and their receipt.
type Item = (Bytes, Option<Receipt>);

/// The gateway's end. When it is dropped, the connection writes the rest of the queue, and ends.
#[derive(Debug)]
pub(crate) struct Queue {
    frames: Sender<Item>,
    /// A second receiver of `frames`, with which [`Queue::replace`] takes back those that wait.
    waiting: Receiver<Item>,
    /// The cost of all that waits. This end adds to it, and the connection subtracts.
    bytes: Arc<AtomicUsize>,
    /// The permission for the connection's next read, with the earliest time for it.
    reads: Sender<Instant>,
    /// Nothing is sent here. The channel closes when this end is dropped, which the connection can wait for without
    /// taking frames.
    _open: Sender<()>,
}

/// The connection's end. Its fields are the other ends of those in [`Queue`].
#[derive(Clone, Debug)]
pub(crate) struct Drain {
    frames: Receiver<Item>,
    bytes: Arc<AtomicUsize>,
    reads: Receiver<Instant>,
    open: Receiver<()>,
}

/// Creates both ends of a queue.
pub(crate) fn queue() -> (Queue, Drain) {
    let (frames, waiting) = async_channel::unbounded();
    let (reads, may_read) = async_channel::bounded(1);
    let (open_sender, open) = async_channel::bounded(1);
    let bytes = Arc::<AtomicUsize>::default();
    let drain = Drain { frames: waiting.clone(), bytes: bytes.clone(), reads: may_read, open };
    (Queue { frames, waiting, bytes, reads, _open: open_sender }, drain)
}

impl Queue {
    /// Adds bytes at the end. Returns false, and adds nothing, if too much waits.
    pub(crate) fn push(&self, frames: Bytes) -> bool {
        self.push_with(frames, None)
    }

    /// Like [`push`](Self::push), with a receipt for these bytes.
    pub(crate) fn push_with(&self, frames: Bytes, receipt: Option<Receipt>) -> bool {
        let cost = frames.len() + OVERHEAD;
        let fits = self.bytes.load(Ordering::Relaxed) + cost <= MAX_WAITING_BYTES;
        if fits {
            self.bytes.fetch_add(cost, Ordering::Relaxed);
            // This cannot fail: the queue has a receiver itself.
            let _ = self.frames.try_send((frames, receipt));
        }
        fits
    }

    /// Replaces everything that waits with these bytes, so that a last error fits even into a full queue. The receipts
    /// of the replaced frames are dropped.
    pub(crate) fn replace(&self, frames: Bytes) {
        while let Ok((frames, _)) = self.waiting.try_recv() {
            self.bytes.fetch_sub(frames.len() + OVERHEAD, Ordering::Relaxed);
        }
        self.push(frames);
    }

    /// Allows the connection one more read from the client, at the time `at` or later.
    pub(crate) fn allow_read(&self, at: Instant) {
        // If the channel is full, the connection has a permission that it has not used yet.
        let _ = self.reads.try_send(at);
    }
}

impl Drain {
    /// Waits for frames, and returns those that are there joined for one write. Their receipts are added to `receipts`,
    /// for the caller to call after the write. Returns `None` once the gateway's end is gone and the queue is empty.
    pub(crate) async fn next(&self, receipts: &mut Vec<Receipt>) -> Option<Vec<u8>> {
        // The gateway's end has a receiver too, but takes frames only to replace them.
        let mut batch = Vec::from(self.taken(self.frames.recv().await.ok()?, receipts));
        while batch.len() < BATCH
            && let Ok(frames) = self.frames.try_recv()
        {
            batch.extend_from_slice(&self.taken(frames, receipts));
        }
        Some(batch)
    }

    /// Frees the room of an item that has left the queue, and returns its bytes.
    fn taken(&self, (frames, receipt): Item, receipts: &mut Vec<Receipt>) -> Bytes {
        self.bytes.fetch_sub(frames.len() + OVERHEAD, Ordering::Relaxed);
        receipts.extend(receipt);
        frames
    }

    /// Waits for the permission to read, and returns the time from which it holds. Returns `None` once the gateway's
    /// end is gone.
    pub(crate) async fn next_read(&self) -> Option<Instant> {
        self.reads.recv().await.ok()
    }

    /// Returns true if the gateway's end is gone.
    pub(crate) fn has_ended(&self) -> bool {
        self.open.is_closed()
    }

    /// Waits until the gateway's end is gone.
    pub(crate) async fn closed(&self) {
        let _ = self.open.recv().await;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn what_waits_is_written_joined_and_the_queue_ends_with_its_owner() {
        let (queue, drain) = queue();
        assert!(queue.push("a".into()) && queue.push("b".into()));
        assert_eq!(drain.next(&mut Vec::new()).now_or_never(), Some(Some(b"ab".to_vec())));
        assert!(drain.next(&mut Vec::new()).now_or_never().is_none() && drain.closed().now_or_never().is_none());
        queue.push("c".into());
        drop(queue);
        assert_eq!(drain.next(&mut Vec::new()).now_or_never(), Some(Some(b"c".to_vec())));
        assert_eq!(drain.next(&mut Vec::new()).now_or_never(), Some(None));
        assert!(drain.closed().now_or_never().is_some() && drain.next_read().now_or_never() == Some(None));
    }

    #[test]
    fn who_reads_too_slowly_is_not_waited_for() {
        let (queue, drain) = queue();
        let frame = Bytes::from(vec![b'x'; 1000]);
        let fit = (0..).take_while(|_| queue.push(frame.clone())).count();
        assert_eq!(fit, MAX_WAITING_BYTES / (1000 + OVERHEAD));
        queue.replace("too slow".into());
        assert_eq!(drain.next(&mut Vec::new()).now_or_never(), Some(Some(b"too slow".to_vec())));
        assert!(queue.push(frame));
    }

    #[test]
    fn the_smallest_frames_are_bounded_too() {
        let (queue, _drain) = queue();
        assert!((0..).take_while(|_| queue.push(Bytes::new())).count() <= MAX_WAITING_BYTES / OVERHEAD);
    }
}
