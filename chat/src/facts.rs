//! The set of facts. Members that have taken the same facts, in any order, have the same set.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use history::MessageId;
use thiserror::Error;

use crate::annotation::Key;
use crate::fact::{Access, Fact, Receipt};
use crate::guests::{Guests, SecretTag};
use crate::id::FileId;

/// The number of parts that members compare, so that a small difference does not cost the whole set.
pub(crate) const BUCKETS: usize = 64;

/// The most facts about messages to which a member adds its own. It takes twice as many from others, so that members who
/// filled the last places at the same time still agree.
const MAX_MESSAGE_FACTS: usize = 100_000;

/// The same for the guests who have joined since the URL was last replaced.
const MAX_GUESTS: usize = 10_000;

/// The number of latest facts that go with each greeting. They cover the messages that a newcomer is about to show.
const LATEST: usize = 256;

/// The sum of the hashes in each bucket.
pub(crate) type Digest = Vec<u64>;

/// The group has recorded as much as it can.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum Full {
    /// There is no room for another retraction or file.
    #[error("the group has recorded {MAX_MESSAGE_FACTS} retractions and files, and takes no more")]
    Messages,
    /// There is no room for another guest.
    #[error("{MAX_GUESTS} guests have used this URL: a member can replace it with @web new")]
    Guests,
}

#[derive(Clone, Debug)]
pub(crate) struct Facts {
    buckets: Vec<BTreeSet<Fact>>,
    digest: Digest,
    latest: VecDeque<Fact>,
    message_facts: usize,
    retracted: BTreeSet<MessageId>,
    retracted_keys: BTreeSet<Key>,
    /// The message that stays of those with the same key. Histories that merge may name several, and the least wins.
    originals: BTreeMap<Key, MessageId>,
    attached: BTreeMap<FileId, Vec<(MessageId, Option<Key>)>>,
    guests: Arc<Guests>,
}

impl Default for Facts {
    fn default() -> Self {
        Self {
            buckets: vec![BTreeSet::new(); BUCKETS],
            digest: vec![0; BUCKETS],
            latest: VecDeque::new(),
            message_facts: 0,
            retracted: BTreeSet::new(),
            retracted_keys: BTreeSet::new(),
            originals: BTreeMap::new(),
            attached: BTreeMap::new(),
            guests: Arc::default(),
        }
    }
}

impl Facts {
    /// Takes a fact. If it is news, returns the facts that it has made obsolete.
    pub(crate) fn insert(&mut self, fact: &Fact) -> Option<Vec<Fact>> {
        let is_obsolete =
            matches!(fact, Fact::Access(generation, access) if self.guests.supersedes(*generation, access));
        if is_obsolete || self.check_room(fact, 2).is_err() || self.buckets[Self::receipt(fact).0].contains(fact) {
            return None;
        }
        let obsolete = self.index(fact.clone());
        obsolete.iter().chain([fact]).for_each(|fact| self.toggle(fact));
        self.message_facts += usize::from(!matches!(fact, Fact::Access(..)));
        self.latest.push_back(fact.clone());
        if self.latest.len() > LATEST {
            self.latest.pop_front();
        }
        Some(obsolete)
    }

    /// See [`Guests::set_secrets`].
    pub(crate) fn set_secrets(&mut self, secrets: Vec<SecretTag>) -> Vec<Fact> {
        Arc::make_mut(&mut self.guests).set_secrets(secrets)
    }

    /// Checks a fact against `times` its limit. There is always room to revoke what is known.
    pub(crate) fn check_room(&self, fact: &Fact, times: usize) -> Result<(), Full> {
        let has_room = match fact {
            Fact::Access(generation, _) if *generation > self.guests.generation() => return Ok(()),
            Fact::Access(_, Access::Guest(seat)) if self.guests.seat(seat.person()).is_some() => return Ok(()),
            Fact::Access(_, Access::Guest(_) | Access::Link(..)) => self.guests.len() < times * MAX_GUESTS,
            Fact::Access(..) => self.len() - self.message_facts < 4 * MAX_GUESTS,
            _ => return self.check_message_room(times),
        };
        has_room.then_some(()).ok_or(Full::Guests)
    }

    pub(crate) fn check_message_room(&self, times: usize) -> Result<(), Full> {
        (self.message_facts < times * MAX_MESSAGE_FACTS).then_some(()).ok_or(Full::Messages)
    }

    pub(crate) fn receipt(fact: &Fact) -> Receipt {
        Receipt((fact.hash() % BUCKETS as u64) as usize)
    }

    pub(crate) fn digest(&self) -> &Digest {
        &self.digest
    }

    pub(crate) fn bucket(&self, number: usize) -> &BTreeSet<Fact> {
        &self.buckets[number]
    }

    /// Returns the facts that a peer should have before it shows a message or admits a guest.
    pub(crate) fn greeting(&self) -> Vec<Fact> {
        self.guests.link_facts().take(LATEST).chain(self.latest.iter().cloned()).collect()
    }

    pub(crate) fn guests(&self) -> &Arc<Guests> {
        &self.guests
    }

    pub(crate) fn is_retracted(&self, id: MessageId, key: Option<Key>) -> bool {
        self.retracted.contains(&id) || key.is_some_and(|key| self.retracted_keys.contains(&key))
    }

    /// Returns true if a message is retracted or a repeat.
    pub(crate) fn hides(&self, id: MessageId, key: Option<Key>) -> bool {
        self.is_retracted(id, key) || key.and_then(|key| self.originals.get(&key)).is_some_and(|first| *first != id)
    }

    pub(crate) fn retracts_any(&self, ids: Range<MessageId>) -> bool {
        self.retracted.range(ids).next().is_some()
    }

    /// Returns true if every message that brought a file is retracted.
    pub(crate) fn is_withdrawn(&self, file: FileId) -> bool {
        self.attached.get(&file).is_some_and(|all| all.iter().all(|(id, key)| self.is_retracted(*id, *key)))
    }

    /// Returns the files that a message or one of its repeats brought.
    pub(crate) fn files_of(&self, message: MessageId, key: Option<Key>) -> impl Iterator<Item = FileId> {
        let brings = move |(id, other): &(MessageId, Option<Key>)| *id == message || key.is_some() && *other == key;
        self.attached.iter().filter(move |(_, all)| all.iter().any(brings)).map(|(file, _)| *file)
    }

    fn len(&self) -> usize {
        self.buckets.iter().map(BTreeSet::len).sum()
    }

    fn index(&mut self, fact: Fact) -> Vec<Fact> {
        match fact {
            Fact::Retracted(id, key) => {
                self.retracted.insert(id);
                self.retracted_keys.extend(key);
            }
            Fact::Repeated(key, id) => {
                _ = self.originals.entry(key).and_modify(|old| *old = id.min(*old)).or_insert(id)
            }
            Fact::Attached(file, id, key) => self.attached.entry(file).or_default().push((id, key)),
            Fact::Access(generation, access) => return Arc::make_mut(&mut self.guests).apply(generation, access),
        }
        Vec::new()
    }

    /// Adds a fact to its bucket, or removes it if it is there.
    fn toggle(&mut self, fact: &Fact) {
        let Receipt(number) = Self::receipt(fact);
        self.digest[number] ^= fact.hash();
        if !self.buckets[number].remove(fact) {
            self.buckets[number].insert(fact.clone());
        }
    }
}
