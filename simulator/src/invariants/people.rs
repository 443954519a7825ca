//! The promises to people with accounts and devices.
//!
//! - **Reserved name:** a private message for an account reaches no other identity.
//! - **Settled home:** in a stable group a guest's home stops changing, and each device gets each message once.
//! - **Private record:** a record reaches only its person, and no member serves it once it knows of their revocation.
//! - **Lasting message:** a delivered private message is shown, once the disk that took it is back.
//! - **Paged call:** a call that a working pager has is paged unless it is read, and only once if nothing fails.

use std::collections::{BTreeMap, BTreeSet};

use chat::Person;
use history::MessageId;

use super::Verdict;

/// The private messages to accounts, by their texts, and the calls.
#[derive(Debug, Default)]
pub struct People {
    letters: BTreeMap<String, Letter>,
    calls: BTreeMap<MessageId, Call>,
    /// The first identity of each renewed account. Letters and calls name people by that.
    origins: BTreeMap<Person, Person>,
    /// Those whom anybody has removed.
    removed: BTreeSet<Person>,
}

#[derive(Debug)]
struct Letter {
    id: MessageId,
    from: Person,
    to: Person,
    is_stored: bool,
    is_shown: bool,
    is_delivered: bool,
}

/// A message that calls one account.
#[derive(Debug)]
pub struct Call {
    /// That account.
    pub person: Person,
    /// The processes that have had the message.
    pub witnesses: BTreeSet<u32>,
    /// True if only its sender's process has.
    pub is_private: bool,
    /// True once the person has read it.
    pub is_read: bool,
    /// The number of runs that have reached the person.
    pub pages: usize,
}

impl People {
    /// Notes that an account has a new identity.
    pub fn note_renewed(&mut self, old: Person, new: Person) {
        self.origins.insert(new, self.origin(old));
    }

    /// Notes that a process removes somebody.
    pub fn note_removed(&mut self, person: Person) {
        self.removed.insert(self.origin(person));
    }

    /// Notes which messages have reached a disk.
    pub fn note_stored(&mut self, is_stored: impl Fn(&str) -> bool) {
        for (text, letter) in &mut self.letters {
            letter.is_stored = letter.is_stored || is_stored(text);
        }
    }

    /// Notes that a process has accepted a private message for an account.
    pub fn note_written(&mut self, run: u32, id: MessageId, from: Person, to: Person, text: String) {
        let [from, to] = [from, to].map(|person| self.origin(person));
        self.letters.insert(text, Letter { id, from, to, is_stored: false, is_shown: false, is_delivered: false });
        if from != to {
            self.calls
                .insert(id, Call { person: to, witnesses: [run].into(), is_private: true, is_read: false, pages: 0 });
        }
    }

    /// Notes a public message that mentions an account.
    pub fn note_mention(&mut self, id: MessageId, person: Person) {
        let person = self.origin(person);
        self.calls.insert(id, Call { person, witnesses: BTreeSet::new(), is_private: false, is_read: false, pages: 0 });
    }

    /// Notes that a process shows a public message.
    pub fn note_message(&mut self, run: u32, id: MessageId) {
        self.calls.entry(id).and_modify(|call| _ = call.witnesses.insert(run));
    }

    /// Notes that a device gets a private message that its person has sent (`is_own`) or received.
    ///
    /// # Errors
    ///
    /// It is somebody else's.
    pub fn note_shown(&mut self, reader: Person, text: &str, is_own: bool) -> Verdict {
        let reader = self.origin(reader);
        let letter = self.letters.get_mut(text).ok_or_else(|| format!("private record: nobody wrote {text}"))?;
        letter.is_shown |= !is_own;
        match is_own {
            true if letter.from != reader => Err(format!("private record: {reader} gets {letter:?}")),
            false if letter.to != reader => Err(format!("reserved name: {reader} gets {letter:?}")),
            _ => Ok(()),
        }
    }

    /// Notes that a sender is told of a delivery. Returns `None` for a message to somebody without an account.
    pub fn note_delivered(&mut self, id: MessageId) -> Option<Verdict> {
        let letter = self.letters.values_mut().find(|letter| letter.id == id)?;
        letter.is_delivered = true;
        Some(if letter.is_shown { Ok(()) } else { Err(format!("lasting message: no device has had {letter:?}")) })
    }

    /// Notes that a person reads all the calls that have reached them, and returns those that were unread.
    pub fn note_read(&mut self, person: Person) -> Vec<MessageId> {
        let person = self.origin(person);
        let is_unseen = |id| self.letters.values().any(|letter| letter.id == id && !letter.is_shown);
        let own = self.calls.iter_mut().filter(|(id, call)| call.person == person && !is_unseen(**id));
        own.filter_map(|(id, call)| (!std::mem::replace(&mut call.is_read, true)).then_some(*id)).collect()
    }

    /// Notes that a person's phone rings.
    pub fn note_paged(&mut self, id: MessageId, person: Person) {
        let person = self.origin(person);
        self.calls.entry(id).and_modify(|call| call.pages += usize::from(call.person == person));
    }

    /// Returns the texts of the messages that count as delivered to a person.
    pub fn delivered_to(&self, person: Person) -> impl Iterator<Item = &String> {
        let person = self.origin(person);
        self.letters.iter().filter(move |(_, letter)| letter.to == person && letter.is_delivered).map(|(text, _)| text)
    }

    /// Returns the texts of the messages to a person that have been on a disk.
    pub fn stored_for(&self, person: Person) -> impl Iterator<Item = &String> {
        let person = self.origin(person);
        self.letters.iter().filter(move |(_, letter)| letter.to == person && letter.is_stored).map(|(text, _)| text)
    }

    /// Returns true if any process has removed a person.
    pub fn was_removed(&self, person: Person) -> bool {
        self.removed.contains(&self.origin(person))
    }

    /// Returns the first identity of a person.
    pub fn origin(&self, person: Person) -> Person {
        self.origins.get(&person).copied().unwrap_or(person)
    }

    /// Returns all calls.
    pub fn calls(&self) -> &BTreeMap<MessageId, Call> {
        &self.calls
    }
}
