//! The people whom this member knows: those who are here, and the last who were.
//!
//! When Ana writes privately to `ben`, who left yesterday, her member must know who that was, and whether he can be
//! recognised on his return. Anybody can take a name, so each person is remembered with an id and a `Role`. Changes are
//! returned as records for the disk, so that this knowledge outlasts a restart.

use std::collections::{BTreeMap, BTreeSet};

use group::{Name, Record, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::Person;

/// The most absent people remembered. Users are forgotten before members, and the longest absent first.
const MAX_AWAY: usize = 1024;

/// How somebody takes part, which decides how they are recognised on their return.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Role {
    /// A member with a data directory, which returns under the same id.
    Member,
    /// A member without one, which has another id at each start.
    Diskless,
    /// A guest, who returns as the same [`Person`].
    Guest,
    /// Any other user, such as a gateway's client, who has another id on each visit.
    User,
}

impl Role {
    /// Returns true if somebody can be recognised on their return. A name is not enough, since anybody can take it.
    pub fn is_lasting(self) -> bool {
        matches!(self, Self::Member | Self::Guest)
    }
}

/// Somebody who is or was in the chat.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Known {
    pub(crate) id: PeerId,
    pub(crate) name: Name,
    pub(crate) role: Role,
    /// When they last came or went.
    pub(crate) seen: Timestamp,
    pub(crate) said_goodbye: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct People {
    present: BTreeMap<PeerId, Known>,
    /// Those who have left, each by [what identifies them](Known::key).
    away: BTreeMap<String, Known>,
    /// The members that the group has removed.
    removed: BTreeSet<PeerId>,
}

impl Known {
    /// Returns true if `other` is this person, perhaps on another visit.
    pub(crate) fn is(&self, other: &Self) -> bool {
        match (self.role, other.role) {
            (Role::Guest, Role::Guest | Role::User) => Person::of(self.id) == Person::of(other.id),
            _ => self.id == other.id,
        }
    }

    pub(crate) fn is_member(&self) -> bool {
        matches!(self.role, Role::Member | Role::Diskless)
    }

    /// Makes a user a guest, if the facts say so by now. Returns true if that is a change.
    pub(crate) fn review_role(&mut self, is_guest: impl Fn(PeerId) -> bool) -> bool {
        let changes = self.role == Role::User && is_guest(self.id);
        if changes {
            self.role = Role::Guest;
        }
        changes
    }

    /// Returns the key under which this person is remembered. Those without a lasting identity share one for each name,
    /// or every visit would add an entry. The space keeps the other keys apart from every name.
    pub(crate) fn key(&self) -> String {
        match self.role {
            Role::Member | Role::Guest => format!("person {}", Person::of(self.id)),
            Role::Diskless | Role::User => self.name.key(),
        }
    }

    fn record(&self) -> Record {
        Record::put(Record::PERSON, &self.key(), self)
    }

    fn deletion(&self) -> Record {
        Record::delete(Record::PERSON, &self.key())
    }
}

impl People {
    /// Takes a stored record. Returns those that replace it if version 0.1.1 wrote it, which kept everybody by name.
    pub(crate) fn restore(&mut self, stored_key: Vec<u8>, known: Known) -> Vec<Record> {
        let record = known.record();
        self.away.insert(known.key(), known);
        if stored_key == record.key {
            return Vec::new();
        }
        vec![Record { kind: Record::PERSON.into(), key: stored_key, value: None }, record]
    }

    pub(crate) fn handle_joined(&mut self, known: Known) -> Vec<Record> {
        let record = known.record();
        self.away.remove(&known.key());
        self.present.insert(known.id, known);
        vec![record]
    }

    pub(crate) fn handle_renamed(&mut self, id: PeerId, name: Name) -> Vec<Record> {
        let Some(known) = self.present.remove(&id) else { return Vec::new() };
        [vec![known.deletion()], self.handle_joined(Known { name, ..known })].concat()
    }

    pub(crate) fn handle_left(&mut self, id: PeerId, said_goodbye: bool, now: Timestamp) -> Vec<Record> {
        let Some(known) = self.present.remove(&id) else { return Vec::new() };
        let known = Known { seen: now, said_goodbye, ..known };
        let mut records = vec![known.record()];
        self.away.insert(known.key(), known);
        while self.away.len() > MAX_AWAY {
            // No number of guests pushes out a member.
            let first = self.away.values().min_by_key(|known| (known.role == Role::Member, known.seen)).map(Known::key);
            records.extend(first.and_then(|key| self.away.remove(&key)).map(|known| known.deletion()));
        }
        records
    }

    pub(crate) fn set_removed(&mut self, removed: BTreeSet<PeerId>) {
        self.removed = removed;
    }

    /// Works out again which users are guests. Returns the changed records.
    pub(crate) fn review_roles(&mut self, is_guest: impl Fn(PeerId) -> bool) -> Vec<Record> {
        let mut records = Vec::new();
        for known in self.present.values_mut().chain(self.away.values_mut()).filter(|known| known.role == Role::User) {
            let deletion = known.deletion();
            if known.review_role(&is_guest) {
                records.extend([deletion, known.record()]);
            }
        }
        if !records.is_empty() {
            self.away = std::mem::take(&mut self.away).into_values().map(|known| (known.key(), known)).collect();
        }
        records
    }

    /// Returns whom a name or an id means. A name means its present holder, or else its [owner](Self::owner), or else
    /// whoever had it last.
    pub(crate) fn find(&self, name: &str) -> Option<&Known> {
        if let Some(id) = Name::id_in(name) {
            let is_it =
                |known: &&Known| known.id == id || known.role == Role::Guest && Person::of(known.id) == Person::of(id);
            return self.present.values().chain(self.away.values()).find(is_it);
        }
        let key = Name::key_of(name);
        let last = || self.away_as(name).max_by_key(|known| (!self.removed.contains(&known.id), known.seen));
        self.present.values().find(|known| known.name.key() == key).or_else(|| self.owner(name)).or_else(last)
    }

    /// Returns the member with a data directory that last had a name, if it is away and not removed.
    pub(crate) fn owner(&self, name: &str) -> Option<&Known> {
        let last = self.away_as(name).filter(|known| known.role == Role::Member).max_by_key(|known| known.seen);
        last.filter(|known| !self.removed.contains(&known.id))
    }

    /// Returns everybody who had a name when they left.
    pub(crate) fn away_as(&self, name: &str) -> impl Iterator<Item = &Known> {
        let key = Name::key_of(name);
        self.away.values().filter(move |known| known.name.key() == key)
    }

    pub(crate) fn get(&self, id: PeerId) -> Option<&Known> {
        self.present.get(&id)
    }

    /// Returns a person as they are now, if they are here.
    pub(crate) fn here(&self, known: &Known) -> Option<&Known> {
        self.present.get(&known.id).or_else(|| self.present.values().find(|other| known.is(other)))
    }

    /// Returns whoever is here under somebody's name, and takes part in the same way.
    pub(crate) fn here_by_name(&self, known: &Known) -> Option<&Known> {
        let key = known.name.key();
        let is_alike = |other: &Known| if known.is_member() { other.is_member() } else { other.role == Role::User };
        self.present.values().find(|other| other.name.key() == key && is_alike(other))
    }

    pub(crate) fn has_namesake(&self, known: &Known) -> bool {
        let key = known.name.key();
        self.present.values().any(|other| other.id != known.id && other.name.key() == key)
    }

    pub(crate) fn is_removed(&self, id: PeerId) -> bool {
        self.removed.contains(&id)
    }

    pub(crate) fn removed(&self) -> impl Iterator<Item = PeerId> {
        self.removed.iter().copied()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Known> {
        self.present.values().chain(self.away.values())
    }

    pub(crate) fn present(&self) -> impl Iterator<Item = &Known> {
        self.present.values()
    }

    pub(crate) fn away(&self) -> impl Iterator<Item = &Known> {
        self.away.values().filter(|known| self.here(known).is_none())
    }
}
