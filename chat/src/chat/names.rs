//! Works out whom a name means, above all as the recipient of a private message.
//!
//! That is easy while somebody of that name is here. For a person who is away there are two sources: the people whom
//! this member has *met*, that is, seen connected, and the *authors* of the messages in its history. The history is the
//! weaker one, because it records no renames.
//!
//! Suppose that Ana's member has just joined, and she writes to `dee`, who is away. If one person in the history has
//! written as `dee`, the message waits for that person. If two people have, and either could return, the name is
//! refused as ambiguous, and Ana gets both ids to choose from. A private text must not reach the wrong person.
//!
//! The rules depend on a person's [`Role`]. Only members with a data directory and guests can be recognised on their
//! return, so nobody else has a claim to a name once they have left.

use std::collections::{BTreeMap, BTreeSet};

use group::{Message, Name, Timestamp};
use overlay::PeerId;

use super::Chat;
use crate::id::Person;
use crate::names::ambiguity::{AmbiguousName, Candidate};
use crate::names::directory::{Known, Role};

/// How likely a name is to mean one of the people who have had it. The fields are compared in order, and greater is
/// likelier.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Likelihood {
    is_not_removed: bool,
    has_data_directory: bool,
    seen: Timestamp,
}

impl Chat {
    /// Notes the author of a message in the history, confirmed or not. `is_by_user` is asked only about a new author.
    /// Returns true if [`away`](Self::away) may have changed.
    pub fn note_author(&mut self, message: &Message, is_by_user: impl FnOnce() -> Option<bool>) -> bool {
        if !self.directory().is_absent_person(message.from_id) {
            return false;
        }
        self.authors.note(message, is_by_user)
    }

    /// Returns whom a name or an id most likely means, apart from accounts.
    pub(super) fn find_person(&self, given: &str) -> Option<Known> {
        let Some(id) = Name::id_in(given) else { return self.holders(given).pop() };
        if let Some(met) = self.people.find(given) {
            return Some(met.clone());
        }
        let author = self.authors.iter().find(|author| author.id == id)?;
        Some(self.with_role(author))
    }

    /// Returns whom a name or an id means as the recipient of a private message.
    pub(super) fn find_recipient(&self, given: &str) -> Option<Known> {
        if self.directory().check_unambiguous(given).is_err() {
            return None;
        }
        if let Some(known) = self.resolve(given)
            && !self.is_former_member(&known)
        {
            return Some(known);
        }
        self.people.find(given).cloned()
    }

    /// Returns the people whom a name may mean, the likeliest last. If nobody has it now, that is a member with a data
    /// directory, unless it is removed, or else whoever was heard of last.
    fn holders(&self, name: &str) -> Vec<Known> {
        let met = self.people.find(name);
        // Somebody who is here under the name leaves no doubt.
        if let Some(met) = met
            && let Some(present) = self.people.get(met.id)
        {
            return vec![present.clone()];
        }
        let key = Name::key_of(name);
        let mut holders = self.absent_authors();
        holders.retain(|author| author.name.key() == key);
        // A member keeps its name while it is away, as on the roster. Somebody who is known under another name has only
        // borrowed it.
        if met.is_some_and(|known| known.role == Role::Member) {
            holders.retain(|author| !self.has_other_name(author));
        }
        holders.extend(met.cloned());
        holders.sort_by_key(|known| Likelihood {
            is_not_removed: !self.people.is_removed(known.id),
            has_data_directory: known.role == Role::Member,
            seen: known.seen,
        });
        holders
    }

    /// Returns true if the likeliest holder of a name rests on the history alone, and something speaks against it.
    fn is_disputed(&self, likeliest: &Known, others: &[Known]) -> bool {
        let name = likeliest.name.as_str();
        if let Some(met) = self.people.find(name) {
            let mut namesakes = self.people.away_as(name).chain([met]);
            let was_met = namesakes.any(|met| met.key() == likeliest.key());
            // This member has seen them under the name itself. Or they are from before a restore, and cannot get the
            // message, so that it goes to the person whom this member has met.
            if was_met || self.is_former_member(likeliest) {
                return false;
            }
        }
        // They may only have borrowed the name.
        if self.has_other_name(likeliest) {
            return true;
        }
        // Somebody else has had the name too, and may come back.
        others.iter().any(|other| !self.is_gone(other) && !other.is(likeliest))
    }

    /// Returns the name under which this member last met somebody, or else the one in the list of guests.
    fn known_as(&self, known: &Known) -> Option<&Name> {
        if let Some(met) = self.people.find(&known.id.to_string()) {
            return Some(&met.name);
        }
        let guests = self.guests();
        guests.own_name(guests.current(Person::of(known.id)))
    }

    fn was_met(&self, known: &Known) -> bool {
        self.people.all().any(|met| met.id == known.id && met.role == known.role)
    }

    fn has_other_name(&self, author: &Known) -> bool {
        self.known_as(author).is_some_and(|name| name.key() != author.name.key())
    }

    /// Returns true if somebody cannot return, or could not be recognised, and so leaves their name to a successor.
    fn is_gone(&self, known: &Known) -> bool {
        match known.role {
            Role::Member => self.people.is_removed(known.id),
            Role::Guest => self.guests().get(Person::of(known.id)).is_none(),
            Role::Diskless | Role::User => true,
        }
    }

    /// Returns true for a member that is known only from the time before a restore.
    fn is_former_member(&self, known: &Known) -> bool {
        let predates_restore = self.guests().accounts.last_restore.is_some_and(|restore| known.seen < restore);
        known.role == Role::Member && predates_restore && !self.was_met(known)
    }

    /// Returns the authors whom this member has not met since their latest message.
    pub(super) fn absent_authors(&self) -> Vec<Known> {
        // A guest has another id on each visit, so only members are told apart by their whole id.
        let identity = |known: &Known| (Person::of(known.id), member_id(known));
        let mut authors: Vec<_> = self.authors.iter().map(|author| self.with_role(author)).collect();
        authors.sort_by_key(|author| author.seen);
        let mut latest = BTreeMap::new();
        for author in authors {
            latest.insert(identity(&author), author);
        }

        for met in self.people.all() {
            let Some(author) = latest.get(&identity(met)) else { continue };
            let is_here = self.people.get(met.id).is_some();
            if is_here || author.seen <= met.seen {
                latest.remove(&identity(met));
            }
        }
        latest.into_values().collect()
    }

    /// Returns an author with the role of a guest, if they are known to be one or to have had an account.
    fn with_role(&self, author: &Known) -> Known {
        let mut known = author.clone();
        known.review_role(|id| self.is_guest(Person::of(id)) || self.guests().has_had_account(Person::of(id)));
        known
    }
}

/// Returns the id of a member, or `None` for a guest or another user.
fn member_id(known: &Known) -> Option<PeerId> {
    if known.is_member() { Some(known.id) } else { None }
}

/// The people whom one member knows by name, present or not.
#[derive(Clone, Copy, Debug)]
pub struct Directory<'a> {
    chat: &'a Chat,
}

impl Chat {
    /// Returns the questions about whom a name means.
    pub fn directory(&self) -> Directory<'_> {
        Directory { chat: self }
    }
}

impl Directory<'_> {
    /// Returns false for an author whom [`Chat::note_author`] would ignore.
    pub fn is_absent_person(self, id: PeerId) -> bool {
        id != self.chat.me && self.chat.people.get(id).is_none() && Person::of(id) != Person::HOOK
    }

    /// Returns the members with data directories that this one has met, each with its last name.
    pub fn members_with_disks(self) -> Vec<(PeerId, Name)> {
        let members = self.chat.people.all().filter(|known| known.role == Role::Member);
        members.map(|known| (known.id, known.name.clone())).collect()
    }

    /// Returns the id of a person's member, if it has a data directory, and was met or has written in the history.
    pub fn member_with_disk(self, person: Person) -> Option<PeerId> {
        let mut known = self.chat.people.all().chain(self.chat.authors.iter());
        let member = known.find(|known| known.role == Role::Member && Person::of(known.id) == person)?;
        Some(member.id)
    }

    /// Returns the name under which somebody was last met, or else has last written.
    pub fn last_name(self, id: PeerId) -> Option<Name> {
        self.chat.find_person(&id.to_string()).map(|known| known.name)
    }

    /// Returns the members with data directories that were last known under a name, including removed ones. Each
    /// comes with the time when it last came, went or wrote, the earliest first.
    pub fn members_called(self, name: &str) -> Vec<(PeerId, Timestamp)> {
        let key = Name::key_of(name);
        // A newcomer or a restored member knows the former members only by their messages.
        let mut unmet = self.chat.absent_authors();
        unmet.retain(|author| self.chat.people.all().all(|met| met.id != author.id));

        let mut members = Vec::new();
        for known in self.chat.people.all().chain(&unmet) {
            if known.role == Role::Member && known.name.key() == key {
                members.push((known.id, known.seen));
            }
        }
        members.sort_by_key(|(_, seen)| *seen);
        members
    }

    /// Returns the other members, the accounts and the guests with a name who can still get in. They are often the same
    /// person, in another browser or on another laptop. An account's nick does not count.
    pub fn namesakes(self, name: &str) -> Vec<PeerId> {
        let key = Name::key_of(name);
        let mut namesakes = Vec::new();
        for (member, _seen) in self.members_called(name) {
            namesakes.push(member);
        }
        // A member without a data directory has another id at each start, so it counts only while it is here.
        for known in self.chat.people.present() {
            if known.role == Role::Diskless && known.name.key() == key {
                namesakes.push(known.id);
            }
        }
        namesakes.retain(|member| *member != self.chat.me && !self.chat.people.is_removed(*member));

        let guests = self.chat.guests();
        for guest in guests.iter() {
            if guests.own_name(guest.person).is_some_and(|own| own.key() == key) {
                namesakes.push(guest.person.user_id(guest.home, 0));
            }
        }
        namesakes
    }

    /// Returns the id of whoever would get a private message for a name or an id.
    pub fn recipient_id(self, given: &str) -> Option<PeerId> {
        self.chat.find_recipient(given).map(|known| known.id)
    }

    /// Refuses a name if the history leaves in doubt whom it means. It records no renames, so the last to write under
    /// a name may only have borrowed it.
    pub fn check_unambiguous(self, given: &str) -> Result<(), AmbiguousName> {
        // An id means one person, and so does the name of an account.
        if Name::id_in(given).is_some() || self.chat.guests().reserved(given).is_some() {
            return Ok(());
        }
        let holders = self.chat.holders(given);
        let Some((likeliest, others)) = holders.split_last() else { return Ok(()) };
        if !self.chat.is_disputed(likeliest, others) {
            return Ok(());
        }

        let mut listed = BTreeSet::new();
        let mut candidates = Vec::new();
        for holder in holders.iter().rev() {
            // No command would accept the id of a user who has left and is no guest.
            if holder.role == Role::User {
                continue;
            }
            // Each person is listed once. Members of the same name are different people if their ids differ.
            let is_first_entry = listed.insert((holder.key(), member_id(holder)));
            if is_first_entry {
                candidates.push(Candidate {
                    id: holder.id,
                    known_as: self.chat.known_as(holder).cloned(),
                    seen: holder.seen,
                });
            }
        }
        if candidates.is_empty() {
            return Ok(());
        }
        Err(AmbiguousName { name: likeliest.name.clone(), candidates })
    }
}
