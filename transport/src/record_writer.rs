//! Encrypts the frames of one link and writes them to its socket, in an order that the receiver can decrypt.
//!
//! Frames are sealed (encrypted) in records. Both ends count the records and use the count as the nonce. If host a
//! sealed records 7 and 8 but wrote 8 first, or only half of 7, host b could not decrypt them and would end the link.
//!
//! So each link has a single [`RecordWriter`], which holds the cipher and the sealed bytes that the socket has not
//! taken yet. Only the task that has the record writer may write, and it writes those bytes first. This is also why
//! frames are sealed as late as possible: while they are in the queue, urgent ones can still overtake them.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures::{AsyncWrite, AsyncWriteExt};
use secure::Sealer;

use crate::meter::Meter;

/// The largest buffer that an idle link keeps, in bytes. It is enough for the longest write that bypasses the queue
/// (`IN_PLACE_BYTES` in `mesh`), so occasional messages need no new buffer.
const KEPT_BYTES: usize = 9 * 1024;

/// The sending half of an encrypted connection.
#[derive(Debug)]
pub(crate) struct RecordWriter {
    sealer: Sealer,
    /// The sealed records, of which the socket has taken the first `written` bytes.
    sealed: Vec<u8>,
    written: usize,
    meter: Arc<Meter>,
}

impl RecordWriter {
    pub(crate) fn new(sealer: Sealer, meter: Arc<Meter>) -> Self {
        Self { sealer, sealed: Vec::new(), written: 0, meter }
    }

    /// Returns true if the socket has taken everything that was sealed.
    pub(crate) fn is_flushed(&self) -> bool {
        self.written == self.sealed.len()
    }

    /// Seals the next record. The `parts` together must be whole frames.
    pub(crate) fn seal(&mut self, parts: &[&[u8]]) {
        self.sealer.seal(parts, &mut self.sealed);
    }

    /// Makes room for records of this many bytes in all.
    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.sealed.reserve(bytes);
    }

    /// Writes as much as the socket takes without waiting. The link's writer task writes the rest, and so it is the one
    /// that meets and handles an error.
    pub(crate) fn write_now(&mut self, mut stream: impl AsyncWrite + Unpin) {
        let mut no_wake_up = Context::from_waker(Waker::noop());
        let outcome = Pin::new(&mut stream).poll_write(&mut no_wake_up, &self.sealed[self.written..]);
        if let Poll::Ready(Ok(written)) = outcome {
            self.note_written(written);
        }
    }

    /// Writes everything.
    ///
    /// # Errors
    ///
    /// The connection is broken.
    pub(crate) async fn write_all(&mut self, mut stream: impl AsyncWrite + Unpin) -> io::Result<()> {
        stream.write_all(&self.sealed[self.written..]).await?;
        self.note_written(self.sealed.len() - self.written);
        Ok(())
    }

    /// Frees a buffer that only a flood needs. An idle link calls this at each ping and not after each write, so that
    /// the buffer is reused while the flood lasts.
    pub(crate) fn shrink(&mut self) {
        if self.is_flushed() && self.sealed.capacity() > KEPT_BYTES {
            self.sealed = Vec::new();
        }
    }

    fn note_written(&mut self, written: usize) {
        self.meter.note_sent(written);
        self.written += written;
        if self.is_flushed() {
            self.sealed.clear();
            self.written = 0;
        }
    }
}
