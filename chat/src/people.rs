//! The people whom this member knows: those who are here, and the last who were.

use std::collections::BTreeMap;

use group::{Name, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::Person;
use crate::record::Record;

/// The most absent people remembered. Whoever has been away longest is forgotten first.
const MAX_AWAY: usize = 1024;

/// How somebody takes part, which decides how they are recognised on their return.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Role {
    /// A member with a data directory, which returns under the same id.
    Member,
    /// A member without one. Only its name is the same when it returns.
    Diskless,
    /// A guest, who returns as the same [`Person`].
    Guest,
    /// Any other user, such as a gateway's client. Only the name is the same.
    User,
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
    /// The last holder of each name that nobody present has, by the name's key.
    away: BTreeMap<String, Known>,
}

impl Known {
    /// Returns true if `other` is this person, back again. Anybody with the guest URL can choose any name, so a guest
    /// never counts as somebody else.
    pub(crate) fn is(&self, other: &Self) -> bool {
        match (self.role, other.role) {
            (Role::Guest, Role::Guest) => Person::of(self.id) == Person::of(other.id),
            (Role::Diskless, Role::Diskless | Role::Member) | (Role::User, Role::User) => {
                self.id == other.id || self.name.key() == other.name.key()
            }
            _ => self.id == other.id,
        }
    }

    fn record(&self) -> Record {
        Record::put(Record::PERSON, &self.name.key(), self)
    }
}

impl People {
    pub(crate) fn restore(&mut self, known: Known) {
        self.away.insert(known.name.key(), known);
    }

    pub(crate) fn handle_joined(&mut self, known: Known) -> Vec<Record> {
        let record = known.record();
        self.away.remove(&known.name.key());
        self.present.insert(known.id, known);
        vec![record]
    }

    pub(crate) fn handle_renamed(&mut self, id: PeerId, name: Name) -> Vec<Record> {
        let Some(known) = self.present.remove(&id) else { return Vec::new() };
        let former = Record::delete(Record::PERSON, &known.name.key());
        [vec![former], self.handle_joined(Known { name, ..known })].concat()
    }

    pub(crate) fn handle_left(&mut self, id: PeerId, said_goodbye: bool, now: Timestamp) -> Vec<Record> {
        let Some(known) = self.present.remove(&id) else { return Vec::new() };
        let known = Known { seen: now, said_goodbye, ..known };
        let mut records = vec![known.record()];
        self.restore(known);
        while self.away.len() > MAX_AWAY {
            let oldest = self.away.iter().min_by_key(|(_, known)| known.seen).map(|(key, _)| key.clone());
            records.extend(
                oldest.inspect(|key| _ = self.away.remove(key)).map(|key| Record::delete(Record::PERSON, &key)),
            );
        }
        records
    }

    /// Returns who has a name, or had it last.
    pub(crate) fn find(&self, name: &str) -> Option<&Known> {
        let key = Name::key_of(name);
        self.present.values().find(|known| known.name.key() == key).or_else(|| self.away.get(&key))
    }

    pub(crate) fn get(&self, id: PeerId) -> Option<&Known> {
        self.present.get(&id)
    }

    /// Returns a person as they are now, if they are here.
    pub(crate) fn here(&self, known: &Known) -> Option<&Known> {
        self.present.get(&known.id).or_else(|| self.present.values().find(|other| known.is(other)))
    }

    pub(crate) fn has_namesake(&self, known: &Known) -> bool {
        let key = known.name.key();
        self.present.values().any(|other| other.id != known.id && other.name.key() == key)
    }

    pub(crate) fn present(&self) -> impl Iterator<Item = &Known> {
        self.present.values()
    }

    pub(crate) fn away(&self) -> impl Iterator<Item = &Known> {
        self.away.values().filter(|known| self.here(known).is_none())
    }
}
