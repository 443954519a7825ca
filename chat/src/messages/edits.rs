//! The versions of edited messages.
//!
//! A correction is an ordinary message, and a fact links it to the original. All versions of a message have one order,
//! even if two devices edited it at once. An edit retracts only lesser versions, so the greatest always remains.

mod corrections;

use std::collections::{BTreeMap, BTreeSet};

use group::record::encode;
use group::{HistoryError, Name, SayError};
use history::MessageId;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use self::corrections::{Correction, Corrections};
use crate::annotation::{Key, Keyed};
use crate::disk::DiskError;
use crate::id::{MessageKey, Person};
use crate::limits::Full;
use crate::messages::rooms::RoomError;

/// The most edits of one message. Readers get the ids of all earlier versions with each.
const MAX_EDITS: u32 = 50;

/// The reasons why an edit has failed. Only after [`Unfinished`](Self::Unfinished) or [`Disk`](Self::Disk) has
/// anything changed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum EditError {
    /// The message is retracted, or not in this member's history.
    #[error("this member has no public message {0}: private and retracted ones cannot be edited")]
    Unknown(MessageId),
    /// Somebody else wrote it.
    #[error("only its author can edit this message, and {0} wrote it")]
    NotAuthor(Name),
    /// It is private.
    #[error("a private message cannot be edited: send another")]
    Private,
    /// It brings a file, which its retraction would delete.
    #[error("a file cannot be edited: retract it, and send another")]
    File,
    /// It is a reaction, or would become one.
    #[error("an edit cannot change or make a reaction: use `react` and `unreact`")]
    Reaction,
    /// The new text has the label of another room.
    #[error("an edit cannot move a message to another room")]
    OtherRoom,
    /// It has been edited too often.
    #[error("this message has been edited {MAX_EDITS} times: send a new one")]
    TooOften,
    /// The correction is sent, but would not survive the death of this member yet.
    #[error("the correction is sent, but the original stays until the group has it safely: you can repeat the edit")]
    Unfinished,
    /// Its room is archived.
    #[error(transparent)]
    Room(#[from] RoomError),
    /// The guest has used up their share.
    #[error(transparent)]
    Full(#[from] Full),
    /// The message could not be looked up.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The correction cannot be sent, or the member has left.
    #[error(transparent)]
    Say(#[from] SayError),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// A correction of a message. The order of the fields decides which of two is the later.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Version {
    pub(crate) original: Keyed,
    /// One more than the greatest that its author's member knew.
    number: u32,
    pub(crate) key: Key,
}

/// An index of the facts about edits.
#[derive(Clone, Debug, Default)]
pub(crate) struct Edits {
    corrections: Corrections,
    /// The messages that were retracted for good, and not to make way for a correction.
    withdrawn: BTreeSet<MessageId>,
    withdrawn_keys: BTreeSet<Key>,
    /// The keys of the messages that facts name, unless a correction has told of them first.
    keys: BTreeMap<MessageId, Key>,
    /// The messages of which some version may have become obsolete.
    to_review: BTreeSet<MessageId>,
}

impl Edits {
    pub(crate) fn add(&mut self, version: Version, id: MessageId) {
        self.corrections.add(version, id);
        self.to_review.insert(id);
        // The key of a withdrawn original may have become known only now.
        let (original, _) = version.original;
        if self.withdrawn.contains(&original) {
            self.withdraw(original);
        }
    }

    pub(crate) fn withdraw(&mut self, id: MessageId) {
        self.withdrawn.insert(id);
        self.withdrawn_keys.extend(self.key_of(id));
        self.to_review.insert(id);
    }

    pub(crate) fn note_key(&mut self, (id, key): Keyed) {
        let Some(key) = key else { return };
        if self.key_of(id).is_some() {
            return;
        }
        self.keys.insert(id, key);
        if self.withdrawn.contains(&id) {
            self.withdraw(id);
        }
    }

    pub(crate) fn finish(&mut self, correction: MessageId) {
        self.corrections.finish(correction);
    }

    /// Returns versions that have to go: all of a withdrawn message, or those before a finished correction. Facts from
    /// the other side of a partition can add such versions at any time.
    pub(crate) fn poll_obsolete(&mut self) -> Option<Vec<Keyed>> {
        let id = self.to_review.pop_first()?;
        let all = self.all(id);
        let is_withdrawn = |(id, key): &Keyed| {
            self.withdrawn.contains(id) || key.is_some_and(|key| self.withdrawn_keys.contains(&key))
        };
        if all.iter().any(is_withdrawn) {
            return Some(all);
        }
        let finished = all.iter().rfind(|(id, _)| self.corrections.is_finished(*id));
        Some(finished.map(|(id, _)| self.before(*id)).unwrap_or_default())
    }

    /// Returns the version that gives a message a new text. Its key is a hash, so that an edit which a client repeats
    /// at another member is recognised as a repeat.
    pub(crate) fn next(&self, message: Keyed, author: Person, text: &str) -> Result<Version, EditError> {
        let latest = self.corrections_of(message.0).last().map(|correction| correction.version);
        let original = latest.map_or(message, |latest| latest.original);
        let number = latest.map_or(0, |latest| latest.number).saturating_add(1);
        let key = (author, correction_key(original, number, text));
        if number <= MAX_EDITS { Ok(Version { original, number, key }) } else { Err(EditError::TooOften) }
    }

    /// Returns all versions of a message, the original first, or none if it was never edited.
    pub(crate) fn all(&self, id: MessageId) -> Vec<Keyed> {
        let corrections = self.corrections_of(id);
        let Some(first) = corrections.first() else { return Vec::new() };
        let mut all = vec![first.version.original];
        all.extend(corrections.iter().map(|correction| (correction.id, Some(correction.version.key))));
        all
    }

    /// Returns the versions that a correction replaces, the original first.
    pub(crate) fn before(&self, id: MessageId) -> Vec<Keyed> {
        let Some(version) = self.corrections.version(id) else { return Vec::new() };
        self.all(id).into_iter().take_while(|(_, key)| *key != Some(version.key)).collect()
    }

    /// Returns the corrections of the message of which `id` is a version, the least first.
    fn corrections_of(&self, id: MessageId) -> Vec<Correction> {
        let original = match self.corrections.version(id) {
            Some(version) => version.original,
            None => (id, self.key_of(id)),
        };
        self.corrections.of(original)
    }

    fn key_of(&self, id: MessageId) -> Option<Key> {
        self.keys.get(&id).copied().or_else(|| self.corrections.key_of(id))
    }
}

/// Returns true if a message with this key and text is a correction of `original`. It needs no fact about the edit.
pub(crate) fn corrects(key: MessageKey, text: &str, original: Keyed) -> bool {
    (1..=MAX_EDITS).any(|number| correction_key(original, number, text) == key)
}

fn correction_key(original: Keyed, number: u32, text: &str) -> MessageKey {
    let hash = blake3::derive_key("folkmoot edit key v1", &encode(&(original, number, text)));
    MessageKey(*hash.first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use history::Session;

    use super::*;

    #[test]
    fn a_retraction_reaches_the_correction_of_a_repeat_in_any_order_of_the_facts() {
        let [first, repeat, correction] =
            [1, 2, 3].map(|number| MessageId { session: Session::new(Default::default()), number });
        let key = (Person([1; 6]), MessageKey([2; 16]));
        let version = Edits::default().next((repeat, Some(key)), key.0, "corrected").unwrap();
        let facts: [&dyn Fn(&mut Edits); 3] =
            [&|edits| edits.add(version, correction), &|edits| edits.withdraw(first), &|edits| {
                edits.note_key((first, Some(key)))
            }];
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let mut edits = Edits::default();
            let mut obsolete = Vec::new();
            for fact in order {
                facts[fact](&mut edits);
                obsolete.extend(std::iter::from_fn(|| edits.poll_obsolete()).flatten());
            }
            assert!(obsolete.contains(&(correction, Some(version.key))), "{order:?}");
        }
    }
}
