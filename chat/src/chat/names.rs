//! Whom a name means, among the people whom this member has met and the authors in its history.

use std::collections::BTreeMap;

use group::{Message, Name, Timestamp};
use overlay::PeerId;

use super::Chat;
use crate::id::Person;
use crate::people::{Known, Role};

impl Chat {
    /// Notes the author of a message in the history, confirmed or not. `is_by_user` is asked only about a new author.
    /// Returns true if [`away`](Self::away) may have changed.
    #[doc(hidden)]
    pub fn note_author(&mut self, message: &Message, is_by_user: impl FnOnce() -> Option<bool>) -> bool {
        self.is_absent_person(message.from_id) && self.authors.note(message, is_by_user)
    }

    /// Returns false for an author whom [`note_author`](Self::note_author) would ignore.
    #[doc(hidden)]
    pub fn is_absent_person(&self, id: PeerId) -> bool {
        id != self.me && self.people.get(id).is_none() && Person::of(id) != Person::HOOK
    }

    /// Returns the members with data directories that were last known under a name, including removed ones. Each
    /// comes with the time when it last came, went or wrote, the earliest first.
    #[doc(hidden)]
    pub fn members_called(&self, name: &str) -> Vec<(PeerId, Timestamp)> {
        let key = Name::key_of(name);
        // A newcomer or a restored member knows the former members only by their messages.
        let mut unmet = self.absent_authors();
        unmet.retain(|author| self.people.all().all(|met| met.id != author.id));
        let all = self.people.all().chain(&unmet);
        let named = all.filter(|known| known.role == Role::Member && known.name.key() == key);
        let mut members: Vec<_> = named.map(|known| (known.id, known.seen)).collect();
        members.sort_by_key(|(_, seen)| *seen);
        members
    }

    /// Returns the other members, the accounts and the guests with a name who can still get in. They are often the same
    /// person, in another browser or on another laptop. An account's nick does not count.
    #[doc(hidden)]
    pub fn namesakes(&self, name: &str) -> Vec<PeerId> {
        let key = Name::key_of(name);
        let diskless = self.people.present().filter(|known| known.role == Role::Diskless && known.name.key() == key);
        let members = self.members_called(name).into_iter().map(|(id, _)| id).chain(diskless.map(|known| known.id));
        let members = members.filter(|member| *member != self.me && !self.people.is_removed(*member));
        let guests = self.guests();
        let named = guests.iter().filter(|guest| guests.own_name(guest.person).is_some_and(|own| own.key() == key));
        members.chain(named.map(|guest| guest.person.user_id(guest.home, 0))).collect()
    }

    /// Returns the id of whoever would get a private message for a name or an id.
    #[doc(hidden)]
    pub fn recipient_id(&self, given: &str) -> Option<PeerId> {
        self.find_recipient(given).map(|known| known.id)
    }

    /// Returns whom a name or an id means, apart from accounts. Among absent namesakes, a member with a data directory
    /// goes first, unless it is removed, and then whoever was heard of last.
    pub(super) fn find_person(&self, given: &str) -> Option<Known> {
        let met = self.people.find(given).cloned();
        if let Some(id) = Name::id_in(given) {
            return met.or_else(|| self.authors.iter().find(|author| author.id == id).map(|it| self.with_role(it)));
        }
        if met.as_ref().is_some_and(|known| self.people.get(known.id).is_some()) {
            return met;
        }
        let key = Name::key_of(given);
        let authors = self.absent_authors().into_iter().filter(|author| author.name.key() == key);
        authors
            .chain(met)
            .max_by_key(|known| (!self.people.is_removed(known.id), known.role == Role::Member, known.seen))
    }

    /// Returns who gets a private message for a name or an id. An author whom this member has not met counts only if
    /// it could recognise them on their return.
    pub(super) fn find_recipient(&self, given: &str) -> Option<Known> {
        let known = self.resolve(given)?;
        let is_met = self.people.all().any(|met| met.id == known.id && met.role == known.role);
        let is_recognisable = match known.role {
            Role::Member => !self.predates_restore(&known),
            Role::User => !self.may_have_been_guest(&known),
            Role::Diskless | Role::Guest => true,
        };
        if is_met || is_recognisable {
            return Some(known);
        }
        // A member that had a user's name earlier is somebody else.
        self.people.find(given).filter(|met| known.is_member() || !met.is_member()).cloned()
    }

    /// A message does not say whether a user is a guest, whose mail no namesake may get. Only the member that the user
    /// wrote through is sure to pass on the record of that, and only until a new guest URL wipes it out.
    fn may_have_been_guest(&self, user: &Known) -> bool {
        let (number, _) = user.id.uuid().as_u64_pair();
        let is_home_here = self.people.present().any(|home| group::user_id(home.id, number) == user.id);
        !is_home_here || self.guests().generation() > 0
    }

    fn predates_restore(&self, author: &Known) -> bool {
        self.guests().accounts.last_restore.is_some_and(|restore| author.seen < restore)
    }

    /// Returns the authors whom this member has not met since their latest message.
    pub(super) fn absent_authors(&self) -> Vec<Known> {
        // A guest has another id on each visit.
        let identity = |known: &Known| (Person::of(known.id), known.is_member().then_some(known.id));
        let mut authors: Vec<_> = self.authors.iter().map(|author| self.with_role(author)).collect();
        authors.sort_by_key(|author| author.seen);
        let mut latest: BTreeMap<_, _> = authors.into_iter().map(|author| (identity(&author), author)).collect();
        for met in self.people.all() {
            let is_outdated = |author: &Known| author.seen <= met.seen || self.people.get(met.id).is_some();
            if latest.get(&identity(met)).is_some_and(is_outdated) {
                latest.remove(&identity(met));
            }
        }
        latest.into_values().collect()
    }

    /// Returns an author as a guest if the facts say so.
    fn with_role(&self, author: &Known) -> Known {
        let mut known = author.clone();
        known.review_role(|id| self.is_guest(Person::of(id)) || self.guests().has_had_account(Person::of(id)));
        known
    }
}
