//! The output of a pool: messages, events, errors and counts.
//!
//! The pool spreads records, such as chat messages, before the replicated log has ordered them. It does no I/O, so its
//! driver polls it for these values. When Ana says "hello", her pool yields a `Transmit` to all reachable peers, and an
//! `Event::Delivered` so that her own screen shows the text at once.

use bytes::Bytes;

use super::limits::MAX_BODY_BYTES;
use super::message::Message;
use crate::{Batch, Session};

/// A message to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transmit<P> {
    /// The receivers.
    pub to: To<P>,
    /// The message, encoded once for all receivers.
    pub message: Message,
}

/// The receivers of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To<P> {
    /// Every reachable peer.
    All,
    /// This peer.
    One(P),
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Records to show. Each record comes only once, the pool's own records included. Each author's records come in the
    /// order said.
    Delivered(Batch),
    /// Records of `session` that this peer missed, and that no reachable peer has any more. Their numbers run from
    /// `from` up to, but not including, `to`.
    Skipped {
        /// The session.
        session: Session,
        /// The first missed number.
        from: u64,
        /// The number after the last missed one.
        to: u64,
    },
}

/// The reasons why a pool refuses to say a record. The pool stays as it was.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SayError {
    /// The body is longer than [`MAX_BODY_BYTES`]. The error returns it.
    #[error("a message of {} bytes is longer than {MAX_BODY_BYTES}", .0.len())]
    TooLong(Bytes),
    /// The backlog of unconfirmed records is full: see [`Limits`](crate::Limits). The error returns the body.
    #[error("too many messages wait to be confirmed")]
    BacklogFull(Bytes),
}

/// The counts of ignored and lost items since the pool began. They count records unless a field says otherwise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Records that came again. A few are usual: a record said during a pull from its author comes both ways.
    pub duplicates: u64,
    /// Records, ranges and requests that no honest pool sends: too long, backwards, or far in the future.
    pub malformed: u64,
    /// Records that the pool may have shown before, being at or below its floor, and records for which it had no room.
    pub refused: u64,
    /// Records that left unconfirmed, because the pool forgot their session or skipped to later ones.
    pub left: u64,
    /// Numbers that the pool skipped because no peer had them any more.
    pub skipped: u64,
}
