//! Events on their way to the application, in a form that keeps a whole batch of them in one value.
//!
//! Suppose that a batch brings a hundred messages from Ana. That makes one [`News`], which shares the batch's encoded
//! bytes, and a second one when the log confirms the batch. So the queues on the way to the application handle two
//! items instead of two hundred, and a message is decoded only when somebody takes it from the iterator. A program's
//! casts, which bypass the log, stay together in the same way if they came together.

use std::ops::Range;
use std::vec;

use bytes::Bytes;
use history::{Batch, Bodies, Index, MessageId};
use overlay::PeerId;
use serde::Deserialize;
use tracing::warn;

use crate::body::Body;
use crate::event::{Entry, Event, Message};
use crate::name::Name;
use crate::text;
use crate::timestamp::Timestamp;

/// One event, or several in a row: casts, or about the records of one batch. The iterator returns them one by one.
#[derive(Clone, Debug)]
pub struct News(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Event(Option<Event>),
    Casts(PeerId, vec::IntoIter<Bytes>),
    Messages(Messages),
    Entries(Entries),
    /// The next confirmed message, its index, and the number of messages left.
    Confirmed(MessageId, Index, u64),
}

impl From<Event> for News {
    fn from(event: Event) -> Self {
        Self(Kind::Event(Some(event)))
    }
}

impl News {
    /// Returns the casts of a member, in their order.
    pub(crate) fn casts(from: PeerId, casts: Vec<Bytes>) -> Self {
        Self(Kind::Casts(from, casts.into_iter()))
    }

    /// Returns the messages in a batch. Returns `None` if its records do not name their author, as in earlier versions.
    pub fn messages(lines: &Batch) -> Option<Self> {
        let from_id = PeerId::new(lines.author()?.id());
        let id = lines.ids().next()?;
        let left = lines.count();
        Some(Self(Kind::Messages(Messages { id, left, from_id, from: None, bodies: lines.clone().into_bodies() })))
    }

    /// Returns the confirmations of a batch of messages, from `index` on.
    pub(crate) fn confirmed(index: Index, lines: &Batch) -> Option<Self> {
        Some(Self(Kind::Confirmed(lines.ids().next()?, index, lines.count())))
    }

    /// Returns a batch of a program's own entries, which are confirmed from `index` on. Returns `None` if it has any
    /// other record, or if its records do not name their author, as in earlier versions.
    pub(crate) fn of_entries(index: Index, batch: &Batch) -> Option<Self> {
        if !batch.bodies().all(Body::is_entry) {
            return None;
        }
        let from = PeerId::new(batch.author()?.id());
        let id = batch.ids().next()?;
        Some(Self(Kind::Entries(Entries { id, index, left: batch.count(), from, bodies: batch.clone().into_bodies() })))
    }

    /// Returns the ids and indexes of the program's own entries among the events that are left.
    pub fn entries(&self) -> impl Iterator<Item = (MessageId, Index)> {
        let run = match &self.0 {
            Kind::Event(Some(Event::Entry(entry))) => Some((entry.id, entry.index, 1)),
            Kind::Entries(entries) => Some((entries.id, entries.index, entries.left)),
            _ => None,
        };
        run.into_iter().flat_map(|(id, index, count)| {
            let ids = (id.number..id.number + count).map(move |number| MessageId { number, ..id });
            ids.zip((index.number()..).filter_map(Index::new))
        })
    }

    /// Copies casts out of the buffer in which they came, which may be much larger.
    pub fn detach(&mut self) {
        match &mut self.0 {
            Kind::Event(Some(Event::Cast { bytes, .. })) => *bytes = Bytes::copy_from_slice(bytes),
            Kind::Casts(_, casts) => {
                let copy = |cast: &Bytes| Bytes::copy_from_slice(cast);
                *casts = casts.as_slice().iter().map(copy).collect::<Vec<_>>().into_iter();
            }
            _ => {}
        }
    }

    /// Returns the event, if it is a single one and nobody has taken it.
    pub fn event(&self) -> Option<&Event> {
        if let Kind::Event(event) = &self.0 { event.as_ref() } else { None }
    }

    /// Returns true if these are messages: see [`Event::Message`].
    pub fn are_messages(&self) -> bool {
        matches!(&self.0, Kind::Event(Some(Event::Message(_))) | Kind::Messages(_))
    }

    /// Returns the author, if these are messages.
    pub fn author(&self) -> Option<PeerId> {
        match &self.0 {
            Kind::Event(Some(Event::Message(Message { from_id, .. }))) | Kind::Messages(Messages { from_id, .. }) => {
                Some(*from_id)
            }
            _ => None,
        }
    }

    /// Returns the messages that these events concern, if they are those of a batch.
    pub fn batch(&self) -> Option<Range<MessageId>> {
        let (Kind::Messages(Messages { id, left, .. }) | Kind::Confirmed(id, _, left)) = &self.0 else { return None };
        Some(*id..MessageId { number: id.number.saturating_add(*left), ..*id })
    }

    /// Returns the number of events left.
    pub fn left(&self) -> usize {
        match &self.0 {
            Kind::Event(event) => event.iter().len(),
            Kind::Casts(_, casts) => casts.len(),
            Kind::Messages(Messages { left, .. })
            | Kind::Entries(Entries { left, .. })
            | Kind::Confirmed(_, _, left) => *left as usize,
        }
    }

    /// Returns the size of the texts or bytes from a member that the events hold.
    pub fn bytes(&self) -> usize {
        match &self.0 {
            Kind::Event(event) => event.as_ref().map_or(0, Event::bytes),
            Kind::Casts(_, casts) => casts.as_slice().iter().map(Bytes::len).sum(),
            Kind::Messages(messages) => messages.bodies.bytes(),
            Kind::Entries(entries) => entries.bodies.bytes(),
            Kind::Confirmed(..) => 0,
        }
    }
}

impl Iterator for News {
    type Item = Event;

    #[inline]
    fn next(&mut self) -> Option<Event> {
        match &mut self.0 {
            Kind::Event(event) => event.take(),
            Kind::Casts(from, casts) => casts.next().map(|bytes| Event::Cast { from: *from, bytes }),
            Kind::Messages(messages) => messages.next().map(Event::Message),
            Kind::Entries(entries) => entries.next().map(Event::Entry),
            Kind::Confirmed(_, _, 0) => None,
            Kind::Confirmed(next, next_index, left) => {
                let id = *next;
                let index = *next_index;
                *left -= 1;
                next.number += 1;
                *next_index = Index::new(index.number() + 1)?;
                Some(Event::Confirmed { id, index })
            }
        }
    }
}

/// The chat messages in a batch.
#[derive(Clone, Debug)]
struct Messages {
    /// The id of the next message.
    id: MessageId,
    left: u64,
    from_id: PeerId,
    /// The name in the last message. Most messages have the same.
    from: Option<Name>,
    bodies: Bodies,
}

/// A chat message, without the number of its kind of [`Body`].
#[derive(Deserialize)]
struct EncodedLine<'a> {
    name: &'a [u8],
    sent_at: Timestamp,
    text: &'a str,
}

impl Iterator for Messages {
    type Item = Message;

    #[inline]
    fn next(&mut self) -> Option<Message> {
        loop {
            let id = self.id;
            let from_id = self.from_id;
            let line = self.bodies.read_next(|body| read(id, body, &mut self.from))?;
            self.id.number += 1;
            self.left -= 1;
            if let Some((from, text, sent_at)) = line {
                return Some(Message { id, from, from_id, text, sent_at, earlier: false });
            }
        }
    }
}

/// Reads a chat message. Returns `None` for other entries, and for messages that this version cannot read.
#[inline]
fn read(id: MessageId, body: &[u8], from: &mut Option<Name>) -> Option<(Name, String, Timestamp)> {
    if let Ok(EncodedLine { name, sent_at, text }) = overlay::decode(Body::line(body)?) {
        if from.as_ref().is_none_or(|from| from.as_str().as_bytes() != name) {
            *from = str::from_utf8(name).ok().and_then(|name| Name::from_stored(name).ok());
        }
        if let (Some(from), Ok(())) = (from, text::check(text)) {
            return Some((from.clone(), text.to_owned(), sent_at));
        }
    }
    warn!(%id, "an invalid line");
    None
}

/// A program's own entries in one batch, which are still encoded.
#[derive(Clone, Debug)]
struct Entries {
    /// The id of the next entry, and its index.
    id: MessageId,
    index: Index,
    left: u64,
    from: PeerId,
    bodies: Bodies,
}

impl Iterator for Entries {
    type Item = Entry;

    fn next(&mut self) -> Option<Entry> {
        loop {
            let Self { id, index, from, .. } = *self;
            let body = self.bodies.read_next(|body| overlay::decode(body))?;
            self.id.number += 1;
            self.index = Index::new(index.number() + 1)?;
            self.left -= 1;
            // A peer may have sent an invalid entry, which takes up its index and has no event.
            if let Ok(Body::Entry { kind, bytes }) = body {
                return Some(Entry { index, id, from, kind, bytes });
            }
        }
    }
}
