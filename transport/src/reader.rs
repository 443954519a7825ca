//! Reads the socket of one link, and turns its bytes back into messages.
//!
//! When host b sends to host a, the bytes arrive as encrypted records, each of which holds whole frames (see `frame`).
//! At a, [`Reader::next`] reads what has arrived, decrypts the complete records in place, and takes their frames apart.
//! It joins the pieces of long messages, handles the control messages that concern only this link, and returns
//! everything else to `connection`, in order.
//!
//! The end of the stream ends the link at once, so a peer whose process has died is noticed without any timeout.
//! Malformed bytes end the link too, because nothing behind them could be understood.
//!
//! One buffer holds all stages:
//!
//! ```text
//! | frames, taken | frames, still to take | ... | an incomplete record | free |
//!                 ^ taken                 ^ opened.frames              ^ filled
//!                                               ^ opened.rest
//! ```

use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures::AsyncReadExt;
use futures::future::{Either, select};
use overlay::{Class, DecodeError, Farewell, MAX_MESSAGE_BYTES, Unreachable};
use secure::{MAX_RECORD_BYTES, Opened, Opener, RecordError, Roll};
use tracing::{debug, trace};

use crate::certificates::Links;
use crate::control::Control;
use crate::frame::{Frame, HEADER_BYTES, Kind, check_whole, first_frame};
use crate::link::Link;
use crate::relay::RELAYED_BYTES;
use crate::runtime;

/// The size of the buffer, in bytes: two of the longest records. A buffer twice as large makes a flood no faster, and
/// every read that waits for the application would take that much memory.
const READ_BYTES: usize = 2 * MAX_RECORD_BYTES;

/// The number of reads without messages for the application after which the reader lets other tasks run. Messages make
/// it wait for the application, but control messages do not. Without this bound, a peer that sends nothing else could
/// keep the only thread busy.
const READS_BEFORE_YIELD: u32 = 4;

/// An item that came over a link.
#[derive(Debug)]
pub(crate) enum Received {
    /// Messages for the layers above. They share one copy of what was read.
    Frames(Vec<Bytes>),
    /// A relayed message and its class, for this peer or for another.
    Relayed(Class, Bytes),
    /// A message about link states (who has a link to whom). Its certificates have not been checked yet.
    Links(Links),
    /// The other end's roll.
    Roll(Roll),
    /// A ping, with the hash of the other end's table of link states.
    Hash(u64),
    /// The other end's goodbye, with the version of its last link state. Nothing follows.
    Farewell { farewell: Farewell, version: u64 },
    /// The link has timed out. It counts as down, but stays open in case it recovers.
    Silence,
    /// The end of the link, with the reason.
    Ended(Unreachable),
}

/// The receiving side of a link.
#[derive(Debug)]
pub(crate) struct Reader {
    link: Arc<Link>,
    opener: Opener,
    /// Frames, then records that have not wholly arrived.
    buffer: Vec<u8>,
    /// The end of the frames, and the start of the records.
    opened: Opened,
    /// The start of the frames that are still to be taken apart.
    taken: usize,
    /// The end of the received bytes.
    filled: usize,
    /// Why the next record is malformed. The error waits here until the good frames before it have been returned.
    malformed: Option<DecodeError>,
    /// The pieces of a long message so far.
    message: Vec<u8>,
    /// An item that was found behind the messages returned last, and is returned next.
    pending: Option<Received>,
    /// The number of reads in a row without frames for the layers above.
    reads_without_frames: u32,
}

/// The items taken from the buffer at once.
#[derive(Default)]
struct Taken {
    frames: Vec<Bytes>,
    /// The item of another kind that ended the run of messages, if any.
    then: Option<Received>,
}

impl Reader {
    pub(crate) fn new(link: Arc<Link>, opener: Opener) -> Self {
        Self {
            link,
            opener,
            buffer: vec![0; READ_BYTES],
            opened: Opened::default(),
            taken: 0,
            filled: 0,
            malformed: None,
            message: Vec::new(),
            pending: None,
            reads_without_frames: 0,
        }
    }

    /// Returns the next item, in order. Nothing follows [`Received::Ended`].
    pub(crate) async fn next(&mut self) -> Received {
        if let Some(item) = self.pending.take() {
            return item;
        }
        loop {
            if let Some(reason) = self.link.ended() {
                return Received::Ended(reason);
            }
            let error = match self.take() {
                Ok(Taken { frames, then }) if !frames.is_empty() => {
                    self.reads_without_frames = 0;
                    self.pending = then;
                    return Received::Frames(frames);
                }
                Ok(Taken { then: Some(item), .. }) => return item,
                // All good frames are used up, so it is the turn of a malformed record behind them.
                Ok(_) => self.malformed.take(),
                Err(error) => Some(error),
            };
            if let Some(error) = error {
                debug!(peer = %self.link.peer.id, %error, "malformed bytes");
                self.link.end(Unreachable::Malformed);
                continue;
            }
            // A silent link brings no bytes that would end the read, so the suspicion has to interrupt it.
            let link = self.link.clone();
            if let Either::Left(_) = select(pin!(link.suspicion.given()), pin!(self.read())).await {
                return Received::Silence;
            }
        }
    }

    /// Reads once, and opens all complete records. The caller must have taken all earlier frames, because they are
    /// overwritten. It is safe to cancel: the fields are consistent at each `await`.
    async fn read(&mut self) {
        self.reads_without_frames += 1;
        if self.reads_without_frames >= READS_BEFORE_YIELD {
            self.reads_without_frames = 0;
            runtime::yield_now().await;
        }
        // The incomplete record moves to the front, so that the rest of it has room.
        self.buffer.copy_within(self.opened.rest..self.filled, 0);
        self.filled -= self.opened.rest;
        self.opened = Opened::default();
        self.taken = 0;
        let mut stream = self.link.stream();
        match stream.read(&mut self.buffer[self.filled..]).await {
            Ok(read @ 1..) => {
                self.filled += read;
                self.link.note_received(read);
            }
            Ok(0) | Err(_) => self.link.end(Unreachable::Ended),
        }
        self.malformed = self.open().err();
    }

    /// Opens all whole records, up to the first one that is malformed.
    fn open(&mut self) -> Result<(), DecodeError> {
        let received = &mut self.buffer[..self.filled];
        let forged = |error: RecordError| DecodeError::Malformed(error.to_string());
        let mut opened = self.opened;
        while let Some(frames) = self.opener.open_next(received, &mut opened).map_err(forged)? {
            // The record counts as opened only after this check. Otherwise a frame that is cut off would run on into
            // the next record.
            check_whole(frames)?;
            self.opened = opened;
        }
        Ok(())
    }

    /// Takes the opened frames apart, up to the first item that is not a direct message for the layers above.
    fn take(&mut self) -> Result<Taken, DecodeError> {
        let buffer = &self.buffer[self.taken..self.opened.frames];
        // The next read overwrites the buffer. One copy of it serves all short messages, which saves an allocation for
        // each.
        let mut copy: Option<Bytes> = None;
        let mut taken = Taken::default();
        let mut at = 0;
        while let Some(Frame { kind, body }) = first_frame(&buffer[at..])? {
            let start = at + HEADER_BYTES;
            at = start + body.len();
            match kind {
                Kind::Control => taken.then = self.link.handle_control(overlay::decode(body)?),
                Kind::Part => append_piece(&mut self.message, body)?,
                // This is the last piece of a long message.
                Kind::Bulk if !self.message.is_empty() => {
                    append_piece(&mut self.message, body)?;
                    // `append_piece` leaves room for a relay's header and seal, which a direct message does not have.
                    if self.message.len() > MAX_MESSAGE_BYTES {
                        return Err(DecodeError::MessageLength(MAX_MESSAGE_BYTES));
                    }
                    taken.frames.push(std::mem::take(&mut self.message).into());
                }
                // This is a whole message. An urgent one may come between two pieces of bulk, and leaves them alone.
                Kind::Bulk | Kind::Urgent => {
                    let copy = copy.get_or_insert_with(|| Bytes::copy_from_slice(buffer));
                    taken.frames.push(copy.slice(start..at));
                }
                Kind::RelayedUrgent => {
                    taken.then = Some(Received::Relayed(Class::Urgent, Bytes::copy_from_slice(body)))
                }
                Kind::RelayedBulk => {
                    append_piece(&mut self.message, body)?;
                    taken.then = Some(Received::Relayed(Class::Bulk, std::mem::take(&mut self.message).into()));
                }
                Kind::Links => {
                    append_piece(&mut self.message, body)?;
                    let message = std::mem::take(&mut self.message);
                    taken.then = Some(Received::Links(overlay::decode(&message)?));
                }
            }
            if taken.then.is_some() {
                break;
            }
        }
        self.taken += at;
        Ok(taken)
    }
}

impl Link {
    /// Handles a control message, and returns the part that concerns more than this link.
    fn handle_control(&self, control: Control) -> Option<Received> {
        trace!(peer = %self.peer.id, ?control, "received");
        match control {
            Control::Ping(ping) => {
                self.handle_ping(ping, Instant::now());
                return Some(Received::Hash(ping.table));
            }
            Control::Bye { farewell, version } => return Some(Received::Farewell { farewell, version }),
            Control::Links(links) => return Some(Received::Links(links)),
            Control::Roll(roll) => return Some(Received::Roll(roll)),
            Control::Accepts(accepts) => self.handle_accepts(accepts),
            Control::Refused(_) => self.end(Unreachable::Ended),
            // These belong to the handshake, which is over.
            Control::Hello(_) | Control::Up | Control::Secret(_) | Control::Ban(_) => self.end(Unreachable::Malformed),
        }
        None
    }
}

/// Adds a piece to a long message. Without the bound, a peer could fill the memory with pieces that never end.
fn append_piece(message: &mut Vec<u8>, piece: &[u8]) -> Result<(), DecodeError> {
    if message.len() + piece.len() > MAX_MESSAGE_BYTES + RELAYED_BYTES {
        return Err(DecodeError::MessageLength(MAX_MESSAGE_BYTES));
    }
    message.extend_from_slice(piece);
    Ok(())
}
