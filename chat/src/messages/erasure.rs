//! Decides which entries of the history are erased, and what remains of each.
//!
//! Ana writes `[#db] @ben the password is hunter2`, and retracts it. Every copy of that entry, in memory or on a disk,
//! is then replaced by a tombstone, whose text is only `[#db] (retracted) @ben`. The entry keeps its author's name and
//! its time, so replies and edits can still refer to it. [`remains`] says what else stays.
//!
//! An [`Eraser`] is a copy of all that this decision needs. It is cheap to make, and the log, the disk's threads and a
//! backup each use their own.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use group::body::Body;
use group::record::encode;
use group::{Message, Name, layer};
use history::{Batch, LogRecord, MessageId};

use crate::annotation::{Annotation, Key, Keyed};
use crate::mention::Audience;
use crate::messages::remains;
use crate::messages::retractions::{Messages, Retractions};
use crate::messages::rooms::RoomList;
use crate::syntax::RETRACTED;

/// Some retracted messages, and the rooms and names that may remain in their tombstones.
#[derive(Clone, Debug, Default)]
pub struct Eraser {
    pub(crate) retractions: Retractions,
    /// The messages that no retraction names, but whose annotations have shown them to have a retracted key. An
    /// annotation and its message do not always come together.
    pub(crate) repeats: Messages,
    pub(crate) rooms: Arc<RoomList>,
    pub(crate) names: Arc<[Name]>,
}

impl Eraser {
    /// Returns the ids of the messages to erase.
    pub fn messages(&self) -> impl Iterator<Item = MessageId> {
        self.retractions.messages.iter().chain(self.repeats.iter()).map(|(id, _)| id)
    }

    /// Returns true if there may be further messages to erase, which only their annotations can show.
    pub fn may_have_repeats(&self) -> bool {
        !self.retractions.keys.is_empty()
    }

    /// Adds the message that follows an entry, if that is an annotation with a retracted key.
    pub fn note_annotation(&mut self, entry: &LogRecord) {
        if let Some(key) = self.retracted_key_in(&entry.body) {
            self.repeats.insert((annotated_by(entry.id), Some(key)));
        }
    }

    /// Stops looking for repeats, once all annotations are [noted](Self::note_annotation).
    pub fn end_search(&mut self) {
        self.retractions.keys = Default::default();
    }

    /// Adds the messages of a later eraser, and takes its rooms and names.
    pub fn absorb(&mut self, later: Self) {
        later.retractions.messages.iter().for_each(|message| self.retractions.insert(message));
        later.repeats.iter().for_each(|message| self.repeats.insert(message));
        self.rooms = later.rooms;
        self.names = later.names;
    }

    /// Returns an eraser with only the rooms and names of this one.
    #[must_use]
    pub fn without_messages(self) -> Self {
        Self { rooms: self.rooms, names: self.names, ..Self::default() }
    }

    /// Returns true if the entry with this id may be a message to erase, or the annotation of one.
    pub fn concerns(&self, id: MessageId) -> bool {
        self.has_any(id..annotated_by(annotated_by(id)))
    }

    /// Returns the text that remains of a message, unless the message is to stay as it is.
    pub fn remaining_text(&self, message: &Message, key: Option<Key>) -> Option<String> {
        let (_, key) = self.find((message.id, key))?;
        let text = remains::of(message, key, &self.rooms, &self.audience());
        if text == message.text { None } else { Some(text) }
    }

    /// Returns what remains of a message's annotation, unless that is to stay as it is. Its only text is a file's name.
    pub fn remaining_annotation(&self, message: MessageId, annotation: &Annotation) -> Option<Annotation> {
        self.find((message, annotation.key))?;
        let mut remaining = annotation.clone();
        remaining.file.as_mut()?.name = RETRACTED.to_owned().into();
        if remaining == *annotation { None } else { Some(remaining) }
    }

    /// Returns the people whose mentions remain.
    pub fn audience(&self) -> Audience {
        Audience::default().with_reserved(self.names.to_vec())
    }

    /// Returns a message with the key that is known for it, if it is to be erased.
    fn find(&self, (id, key): Keyed) -> Option<Keyed> {
        match self.retractions.messages.find(id).max(self.repeats.find(id)) {
            Some((_, known)) => Some((id, key.or(known))),
            None if self.retractions.covers((id, key)) => Some((id, key)),
            None => None,
        }
    }

    fn has_any(&self, ids: Range<MessageId>) -> bool {
        self.retractions.messages.has_any(ids.clone()) || self.repeats.has_any(ids)
    }

    fn retracted_key_in(&self, body: &[u8]) -> Option<Key> {
        let key = Annotation::in_body(body)?.key?;
        if self.retractions.keys.contains(&key) { Some(key) } else { None }
    }

    /// Returns the body that remains of a chat message. Only its text changes, which is its last field.
    fn remaining_body(&self, entry: &LogRecord, key: Option<Key>) -> Option<Bytes> {
        self.find((entry.id, key))?;
        let (from_id, Body::Line(line)) = Body::read(entry)? else { return None };
        let start = &entry.body[..entry.body.len() - encode(&line.text).len()];
        let message =
            Message { id: entry.id, from: line.name, from_id, text: line.text, sent_at: line.sent_at, earlier: true };
        let text = self.remaining_text(&message, key)?;
        Some([start, &encode(&text)].concat().into())
    }
}

impl history::Eraser for Eraser {
    fn remains(&self, lines: &Batch) -> BTreeMap<u64, Bytes> {
        let mut all_remains = BTreeMap::new();
        let [first, end] =
            [lines.numbers().start, lines.numbers().end].map(|number| MessageId { session: lines.session(), number });
        // The last entry may be the annotation of a message in the next batch.
        let has_message = self.has_any(first..annotated_by(end));
        let has_repeat = || self.may_have_repeats() && lines.bodies().any(|body| self.retracted_key_in(body).is_some());
        if !has_message && !has_repeat() {
            return all_remains;
        }

        let mut previous: Option<Annotation> = None;
        for entry in lines.records() {
            let annotation = Annotation::in_body(&entry.body);
            let remains = match &annotation {
                _ if history::is_tombstone(&entry.body) => None,
                Some(annotation) => self
                    .remaining_annotation(annotated_by(entry.id), annotation)
                    .map(|remaining| layer::annotation_body(Annotation::TAG, &remaining.encode())),
                None => self.remaining_body(&entry, previous.and_then(|previous| previous.key)),
            };
            if let Some(remains) = remains {
                all_remains.insert(entry.id.number, remains);
            }
            previous = annotation;
        }
        all_remains
    }
}

/// Returns the id of the message to which an annotation with this id belongs.
fn annotated_by(annotation: MessageId) -> MessageId {
    MessageId { number: annotation.number.saturating_add(1), ..annotation }
}
