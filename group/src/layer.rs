//! The place where layers above a [`Group`](crate::Group) plug in, so that a new feature edits none of its parts.
//!
//! A layer has two kinds of envelope. Between members it uses the tags from [`FIRST_TAG`] on: its driver sends frames
//! that begin with a [`header`], and the group hands over those that arrive. In the history it
//! [annotates](crate::Draft::annotation) a message with the entry just before it.
//!
//! A layer gets its [`LayerInput`]s from the member, and puts all that it wants done into an [`Outbox`].

use std::collections::VecDeque;
use std::fmt::Debug;
use std::ops::Range;

use bytes::Bytes;
use history::{MessageId, Session};
use overlay::PeerId;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The first byte of a frame that holds an envelope.
pub(crate) const ENVELOPE: u8 = 2;

/// The first tag of the envelopes between members that belong to layers.
pub const FIRST_TAG: u16 = 256;

/// The beginning of an envelope in the history: variant 4 of [`Body`](crate::body::Body), which no release can read.
const IN_HISTORY: [u8; 4] = [0, 0, 0, 4];

/// The tag of the envelope in the history that carries the text of a once-key. It annotates no message.
pub(crate) const TAG_LABEL: u16 = 1;

/// The tag of the envelope in the history that reports a missed run. It annotates no message either.
pub const TAG_MISS: u16 = 2;

/// The tag of the envelope in the history with a run's duration and output. It annotates no message, but counts as
/// [chat](is_chat) as it does for 0.1.6. Repeating it in another history does no harm, because it decides nothing.
pub(crate) const TAG_OUTCOME: u16 = 3;

/// An input for the layers. It is there no later than any output that follows from it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LayerInput {
    /// A peer with layers is reachable, or is reached another way, so that messages to it may have been lost. It may not
    /// be a member yet.
    Contact(PeerId),
    /// A peer is unreachable.
    Lost(PeerId),
    /// The sender, tag and content of an envelope.
    Envelope(PeerId, u16, Bytes),
    /// A message, and the tag and content of its annotation. The same annotation may come several times.
    Annotation(MessageId, u16, Bytes),
    /// No event will show these messages of a session, even if the log confirms them later.
    Skipped(Session, Range<u64>),
}

/// The number that the driver has given to a caller's request, and with which the answer comes back.
pub type RequestNumber = u64;

/// An envelope that a layer wants sent to other members.
#[derive(Clone, Debug)]
pub struct OutgoingEnvelope {
    /// Its receivers.
    pub to: Vec<PeerId>,
    /// One of the [tags](crate::tags).
    pub tag: u16,
    /// Its content.
    pub content: Vec<u8>,
}

/// The queue into which a layer puts its outputs of the type `T`.
///
/// Each layer has its own type of output, and knows no other layer's. Yet the order of outputs matters across layers,
/// so all must share the member's one queue. This trait lends them that queue, and converts each output as it goes in.
pub trait Outbox<T>: Debug {
    /// Appends an output.
    fn push_back(&mut self, output: T);

    /// Returns the number of waiting outputs, including those of other layers.
    fn len(&self) -> usize;

    /// Returns true if no output waits.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<T, U: From<T> + Debug> Outbox<T> for VecDeque<U> {
    fn push_back(&mut self, output: T) {
        VecDeque::push_back(self, output.into());
    }

    fn len(&self) -> usize {
        VecDeque::len(self)
    }
}

impl<T> dyn Outbox<T> {
    /// Appends outputs in their order.
    pub fn extend(&mut self, outputs: impl IntoIterator<Item = T>) {
        for output in outputs {
            self.push_back(output);
        }
    }
}

/// Sends a message in an envelope with this tag, unless it has no receivers.
pub fn send<T: From<OutgoingEnvelope>>(
    to: Vec<PeerId>,
    tag: u16,
    message: &impl Serialize,
    outbox: &mut dyn Outbox<T>,
) {
    if !to.is_empty() {
        let content = overlay::encode(message).expect("its texts are short");
        outbox.push_back(OutgoingEnvelope { to, tag, content }.into());
    }
}

/// Returns the sender and the message, if the input is a valid envelope with this tag.
pub fn read<T: DeserializeOwned>(input: &LayerInput, wanted: u16) -> Option<(PeerId, T)> {
    match input {
        LayerInput::Envelope(from, tag, content) if *tag == wanted => Some((*from, overlay::decode(content).ok()?)),
        _ => None,
    }
}

/// Returns the first bytes of a frame that holds an envelope between members.
pub const fn header(tag: u16) -> [u8; 3] {
    let [high, low] = tag.to_be_bytes();
    [ENVELOPE, high, low]
}

/// Returns the tag and content of a body in the history, if it is an annotation.
pub fn annotation(body: &[u8]) -> Option<(u16, &[u8])> {
    let (tag, content) = history::readable(body).strip_prefix(&IN_HISTORY)?.split_first_chunk()?;
    Some((u16::from_be_bytes(*tag), content))
}

/// Returns true if a body is a chat message or its annotation, which stay together when histories merge.
pub fn is_chat(body: &[u8]) -> bool {
    crate::body::Body::is_line(body) || annotation(body).is_some_and(|(tag, _)| !matches!(tag, TAG_LABEL | TAG_MISS))
}

/// Returns the body in the history of an annotation with this tag and content.
pub fn annotation_body(tag: u16, content: &[u8]) -> Bytes {
    [&IN_HISTORY[..], &tag.to_be_bytes(), content].concat().into()
}

/// Splits the frame of an envelope into tag and content, if it belongs to a layer.
pub(crate) fn split(frame: &Bytes) -> Option<(u16, Bytes)> {
    let [_, tag @ ..] = *frame.first_chunk::<3>()?;
    let tag = u16::from_be_bytes(tag);
    (tag >= FIRST_TAG).then(|| (tag, frame.slice(3..)))
}
