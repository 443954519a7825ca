//! The messages and files that the facts hide.
//!
//! Retractions are gossiped as an unordered set of facts, but each message on its way to a reader needs a quick answer:
//! is it retracted, or a second copy of one that a client sent twice? This index gives that answer, and tracks files
//! too. If two messages bring the same file, it is withdrawn only when both are retracted.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use history::MessageId;

use crate::annotation::{Key, Keyed};
use crate::fact::Sent;
use crate::id::{FileId, MessageKey, Person};
use crate::messages::retractions::Retractions;

/// An index of the facts about messages. No lookup scans it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hidden {
    retractions: Retractions,
    /// The message that stays of those with the same key. Histories that merge may name several, and the least wins.
    originals: BTreeMap<Key, MessageId>,
    /// The messages that bring each file. A file whose upload has failed may have none.
    attached: BTreeMap<FileId, Vec<Keyed>>,
    files_by_id: BTreeMap<MessageId, Vec<FileId>>,
    files_by_key: BTreeMap<Key, Vec<(FileId, MessageId)>>,
    files_by_guest: BTreeMap<Person, Vec<Sent>>,
}

impl Hidden {
    /// Notes a retraction. Returns the files that the message or one of its repeats brought.
    pub(crate) fn retract(&mut self, (id, key): Keyed) -> BTreeSet<FileId> {
        self.retractions.insert((id, key));
        let of_repeats = key.and_then(|key| self.files_by_key.get(&key)).into_iter().flatten().map(|(file, _)| file);
        self.files_by_id.get(&id).into_iter().flatten().chain(of_repeats).copied().collect()
    }

    pub(crate) fn note_original(&mut self, key: Key, id: MessageId) {
        self.originals.entry(key).and_modify(|old| *old = id.min(*old)).or_insert(id);
    }

    pub(crate) fn attach(&mut self, file: FileId, (id, key): Keyed) {
        let messages = self.attached.entry(file).or_default();
        if !messages.contains(&(id, key)) {
            messages.push((id, key));
            self.files_by_id.entry(id).or_default().push(file);
            key.into_iter().for_each(|key| self.files_by_key.entry(key).or_default().push((file, id)));
        }
    }

    pub(crate) fn attach_for(&mut self, guest: Person, sent: Sent) {
        self.attach(sent.file, (sent.message, sent.key));
        self.files_by_guest.entry(guest).or_default().push(sent);
    }

    pub(crate) fn abandon(&mut self, file: FileId) {
        self.attached.entry(file).or_default();
    }

    pub(crate) fn retractions(&self) -> &Retractions {
        &self.retractions
    }

    pub(crate) fn is_retracted(&self, message: Keyed) -> bool {
        self.retractions.covers(message)
    }

    /// Returns true if a retraction of this message would change nothing.
    pub(crate) fn has_retraction(&self, (id, key): Keyed) -> bool {
        self.retractions.messages.find(id).is_some() && key.is_none_or(|key| self.retractions.keys.contains(&key))
    }

    /// Returns true if a message is retracted or a repeat.
    pub(crate) fn hides(&self, (id, key): Keyed) -> bool {
        self.is_retracted((id, key)) || key.and_then(|key| self.originals.get(&key)).is_some_and(|first| *first != id)
    }

    pub(crate) fn retracts_any(&self, ids: Range<MessageId>) -> bool {
        self.retractions.messages.has_any(ids)
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = FileId> {
        self.attached.keys().copied()
    }

    pub(crate) fn file_count(&self) -> usize {
        self.attached.len()
    }

    /// Returns true if a file is known, and no message brings it.
    pub(crate) fn is_withdrawn(&self, file: FileId) -> bool {
        self.attached.contains_key(&file) && self.bringers(file).next().is_none()
    }

    /// Returns the messages that bring a file and are not retracted.
    pub(crate) fn bringers(&self, file: FileId) -> impl Iterator<Item = Keyed> {
        self.attached.get(&file).into_iter().flatten().copied().filter(|message| !self.is_retracted(*message))
    }

    /// Returns the files of a guest that are not retracted, as far as members of this version took them.
    pub(crate) fn files_of(&self, guest: Person) -> impl Iterator<Item = &Sent> {
        self.files_by_guest
            .get(&guest)
            .into_iter()
            .flatten()
            .filter(|sent| !self.is_retracted((sent.message, sent.key)))
    }

    /// Returns the messages that are known to bring a guest's files, and are not retracted. Those that a member of
    /// version 0.1.1 took are known by their keys.
    pub(crate) fn messages_with_files(&self, guest: Person) -> BTreeSet<Keyed> {
        let keyed = self.files_by_key.range((guest, MessageKey([0; 16]))..=(guest, MessageKey([u8::MAX; 16])));
        let keyed = keyed.flat_map(|(key, files)| files.iter().map(|(_, id)| (*id, Some(*key))));
        let known = self.files_of(guest).map(|sent| (sent.message, sent.key));
        keyed.filter(|message| !self.is_retracted(*message)).chain(known).collect()
    }

    /// Returns the messages with files that are not retracted, and whose author no key names.
    pub(crate) fn keyless_messages_with_files(&self) -> Vec<MessageId> {
        let all = self.attached.keys().flat_map(|file| self.bringers(*file));
        all.filter_map(|(id, key)| key.is_none().then_some(id)).collect()
    }
}
