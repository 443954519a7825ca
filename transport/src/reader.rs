//! The receiving side of a link: it opens the records, and takes their frames apart.

use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures::AsyncReadExt;
use futures::future::{Either, select};
use overlay::{Class, DecodeError, Farewell, MAX_MESSAGE_BYTES, Unreachable};
use secure::{MAX_RECORD_BYTES, Opened, Opener, RecordError};
use tracing::{debug, trace};

use crate::certificates::Links;
use crate::control::Control;
use crate::frame::{Frame, HEADER_BYTES, Kind, check_whole, first_frame};
use crate::link::Link;
use crate::relay::RELAYED_BYTES;
use crate::runtime;

/// The size of the buffer, in bytes: two of the longest records. Twice the size makes a flood no faster, and every read
/// that waits for the application takes that much memory.
const READ_BYTES: usize = 2 * MAX_RECORD_BYTES;

/// The number of reads without frames after which other tasks have their turn. Frames wait for room, but control
/// messages do not. A peer that sends nothing else would keep the only thread busy.
const UNHELD: u32 = 4;

/// An item that came over a link.
#[derive(Debug)]
pub(crate) enum Received {
    /// Messages for the layers above. They share one copy of what was read.
    Frames(Vec<Bytes>),
    /// A relayed message and its class, for this peer or for another.
    Relayed(Class, Bytes),
    /// A message about link states, whose certificates nobody has checked.
    Links(Links),
    /// A ping, with the hash of the other end's table.
    Hash(u64),
    /// The other end's goodbye, with the version of its last link state. Nothing follows.
    Farewell(Farewell, u64),
    /// The link has just become suspected.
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
    /// The reason why the next record is malformed.
    malformed: Option<DecodeError>,
    /// The pieces of a long message so far.
    message: Vec<u8>,
    /// The item that follows the frames returned last.
    behind: Option<Received>,
    /// The number of reads in a row without frames for the layers above.
    unheld: u32,
}

/// The items taken from the buffer at once.
#[derive(Default)]
struct Taken {
    frames: Vec<Bytes>,
    /// The item that follows the frames.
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
            behind: None,
            unheld: 0,
        }
    }

    /// Returns the next item, in order. Nothing follows [`Received::Ended`].
    pub(crate) async fn next(&mut self) -> Received {
        if let Some(heard) = self.behind.take() {
            return heard;
        }
        loop {
            if let Some(reason) = self.link.ended() {
                return Received::Ended(reason);
            }
            let error = match self.take() {
                Ok(Taken { frames, then }) if !frames.is_empty() => {
                    self.unheld = 0;
                    self.behind = then;
                    return Received::Frames(frames);
                }
                Ok(Taken { then: Some(heard), .. }) => return heard,
                Ok(_) => self.malformed.take(),
                Err(error) => Some(error),
            };
            match error {
                None => {
                    let link = self.link.clone();
                    if let Either::Left(_) = select(pin!(link.suspicion.given()), pin!(self.read())).await {
                        return Received::Silence;
                    }
                }
                Some(error) => {
                    debug!(peer = %self.link.peer.id, %error, "malformed bytes");
                    self.link.end(Unreachable::Malformed);
                }
            }
        }
    }

    /// Reads once, and opens all whole records. All frames before them were taken. It is safe to cancel.
    async fn read(&mut self) {
        self.unheld += 1;
        if self.unheld >= UNHELD {
            self.unheld = 0;
            runtime::yield_now().await;
        }
        self.buffer.copy_within(self.opened.rest..self.filled, 0);
        self.filled -= self.opened.rest;
        (self.opened, self.taken) = (Opened::default(), 0);
        match { self.link.stream() }.read(&mut self.buffer[self.filled..]).await {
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
            check_whole(frames)?;
            self.opened = opened;
        }
        Ok(())
    }

    /// Takes the whole frames at the front of the buffer, up to the first one that is not for the layers above.
    fn take(&mut self) -> Result<Taken, DecodeError> {
        let buffer = &self.buffer[self.taken..self.opened.frames];
        let mut shared: Option<Bytes> = None;
        let mut taken = Taken::default();
        let mut at = 0;
        while let Some(Frame { kind, body }) = first_frame(&buffer[at..])? {
            let start = at + HEADER_BYTES;
            at = start + body.len();
            let whole = || Bytes::copy_from_slice(body);
            taken.then = match kind {
                Kind::Control => self.link.handle_control(overlay::decode(body)?),
                Kind::Part => {
                    extend(&mut self.message, body)?;
                    None
                }
                Kind::Bulk if self.message.is_empty() => {
                    let shared = shared.get_or_insert_with(|| Bytes::copy_from_slice(buffer));
                    taken.frames.push(shared.slice(start..at));
                    None
                }
                Kind::Urgent => {
                    let shared = shared.get_or_insert_with(|| Bytes::copy_from_slice(buffer));
                    taken.frames.push(shared.slice(start..at));
                    None
                }
                Kind::Bulk => {
                    extend(&mut self.message, body)?;
                    if self.message.len() > MAX_MESSAGE_BYTES {
                        return Err(DecodeError::MessageLength(MAX_MESSAGE_BYTES));
                    }
                    taken.frames.push(std::mem::take(&mut self.message).into());
                    None
                }
                Kind::RelayedUrgent => Some(Received::Relayed(Class::Urgent, whole())),
                Kind::RelayedBulk => {
                    extend(&mut self.message, body)?;
                    Some(Received::Relayed(Class::Bulk, std::mem::take(&mut self.message).into()))
                }
                Kind::Links => {
                    extend(&mut self.message, body)?;
                    Some(Received::Links(overlay::decode(&std::mem::take(&mut self.message))?))
                }
            };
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
            Control::Bye { farewell, version } => return Some(Received::Farewell(farewell, version)),
            Control::Links(links) => return Some(Received::Links(links)),
            Control::Accepts(accepts) => self.handle_accepts(accepts),
            Control::Refused(_) => self.end(Unreachable::Ended),
            Control::Hello(_) | Control::Up | Control::Secret(_) => self.end(Unreachable::Malformed),
        }
        None
    }
}

fn extend(message: &mut Vec<u8>, piece: &[u8]) -> Result<(), DecodeError> {
    if message.len() + piece.len() > MAX_MESSAGE_BYTES + RELAYED_BYTES {
        return Err(DecodeError::MessageLength(MAX_MESSAGE_BYTES));
    }
    message.extend_from_slice(piece);
    Ok(())
}
