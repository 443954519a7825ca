//! The live messages: each gets its annotation, and readers get no repeats.
//!
//! An annotation, which says for example what a message replies to, arrives as a separate entry before its message, and
//! is kept here. It may have a key that the author's client chose. If a browser loses its connection and sends a
//! message again, both copies have that key, and only the first to arrive is shown.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use history::MessageId;

use crate::annotation::{Annotation, Key};
use crate::fact::Fact;
use crate::facts::hidden::Hidden;

/// The most annotations in memory: one for each message among the 100,000 entries that a member without a disk keeps.
const MAX_ANNOTATIONS: usize = 50_000;

/// What becomes of an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Readers get it as it is.
    Pass,
    /// It is a message that they get with this annotation.
    Annotate(Annotation),
    /// It concerns a repeat or a retracted message, and they do not get it.
    Drop,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Feed {
    /// They are encoded, because most have only a key or a reply, which takes an eighth of the whole struct.
    annotations: BTreeMap<MessageId, Box<[u8]>>,
    /// Their messages, the oldest first.
    order: VecDeque<MessageId>,
    keys: BTreeMap<Key, Copies>,
}

/// The messages with one key.
#[derive(Clone, Copy, Debug, Default)]
struct Copies {
    /// The one that this member's readers got.
    shown: Option<MessageId>,
    /// The first that was confirmed.
    confirmed: Option<MessageId>,
}

impl Feed {
    pub(crate) fn handle_annotation(&mut self, id: MessageId, annotation: &Annotation) {
        if let Some(key) = annotation.key {
            self.keys.entry(key).or_default();
        }
        if self.annotations.insert(id, annotation.encode().as_slice().into()).is_none() {
            self.order.push_back(id);
        }
        if self.order.len() > MAX_ANNOTATIONS
            && let Some(oldest) = self.order.pop_front()
        {
            if let Some(key) = self.key(oldest) {
                self.keys.remove(&key);
            }
            self.annotations.remove(&oldest);
        }
    }

    pub(crate) fn handle_message(&mut self, id: MessageId, hidden: &Hidden) -> Verdict {
        let annotation = self.annotation(id);
        let key = annotation.as_ref().and_then(|annotation| annotation.key);
        let copies = key.and_then(|key| self.keys.get_mut(&key));
        if hidden.hides((id, key)) || copies.is_some_and(|copies| *copies.shown.get_or_insert(id) != id) {
            return Verdict::Drop;
        }
        annotation.map_or(Verdict::Pass, Verdict::Annotate)
    }

    /// Notes a confirmation. If it is that of a repeat, returns the fact that hides the repeat in the history. That
    /// must wait until now, because an unconfirmed original might never get there.
    pub(crate) fn handle_confirmed(&mut self, id: MessageId) -> Option<Fact> {
        let key = self.key(id)?;
        let first = *self.keys.get_mut(&key)?.confirmed.get_or_insert(id);
        (first != id).then_some(Fact::Repeated(key, first))
    }

    /// Returns true if readers never got a message, although it has a key.
    pub(crate) fn was_dropped(&self, id: MessageId) -> bool {
        self.key(id).and_then(|key| self.keys.get(&key)).is_some_and(|copies| copies.shown != Some(id))
    }

    /// Returns the ids under which readers may know the message with a key.
    pub(crate) fn aliases(&self, key: Key) -> impl Iterator<Item = MessageId> {
        self.keys.get(&key).into_iter().flat_map(|copies| [copies.shown, copies.confirmed]).flatten()
    }

    /// Returns the message that readers got for a key.
    pub(crate) fn original(&self, key: Key) -> Option<MessageId> {
        self.keys.get(&key).and_then(|copies| copies.shown.or(copies.confirmed))
    }

    pub(crate) fn annotation(&self, id: MessageId) -> Option<Annotation> {
        Annotation::decode(Annotation::TAG, self.annotations.get(&id)?)
    }

    pub(crate) fn annotates_any(&self, ids: Range<MessageId>) -> bool {
        self.annotations.range(ids).next().is_some()
    }

    fn key(&self, id: MessageId) -> Option<Key> {
        self.annotation(id)?.key
    }
}
