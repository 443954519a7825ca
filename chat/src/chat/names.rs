//! Whom a name means, among the people whom this member has met and the authors in its history.

use std::collections::{BTreeMap, BTreeSet};

use group::{Message, Name, Timestamp};
use overlay::PeerId;

use super::Chat;
use crate::ambiguity::{AmbiguousName, Candidate};
use crate::id::{Person, is_client_id};
use crate::people::{Known, Role};

impl Chat {
    /// Notes the author of a message in the history, confirmed or not. `is_by_user` is asked only about a new author.
    /// Returns true if [`away`](Self::away) may have changed.
    #[doc(hidden)]
    pub fn note_author(&mut self, message: &Message, is_by_user: impl FnOnce() -> Option<bool>) -> bool {
        self.is_absent_person(message.from_id) && self.authors.note(message, is_by_user)
    }

    /// Notes that an author, who must have been noted first, has given a message a key.
    #[doc(hidden)]
    pub fn note_key(&mut self, author: PeerId) {
        self.authors.note_key(author);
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

    /// Refuses a name if the history leaves in doubt whom it means. It records no renames, so the last to write under
    /// a name may only have borrowed it.
    #[doc(hidden)]
    pub fn check_unambiguous(&self, given: &str) -> Result<(), AmbiguousName> {
        if Name::id_in(given).is_some() || self.guests().reserved(given).is_some() {
            return Ok(());
        }
        let holders = self.holders(given);
        let Some((likeliest, others)) = holders.split_last() else { return Ok(()) };
        if !self.is_disputed(likeliest, others) {
            return Ok(());
        }
        // No command would accept the id of an unrecognisable user.
        let usable = holders.iter().rev().filter(|known| known.is_member() || self.is_recognisable(known));
        let mut listed = BTreeSet::new();
        let candidates: Vec<_> = usable
            .filter(|known| listed.insert((known.key(), known.is_member().then_some(known.id))))
            .map(|known| Candidate { id: known.id, known_as: self.known_as(known).cloned(), seen: known.seen })
            .collect();
        if candidates.is_empty() { Ok(()) } else { Err(AmbiguousName { name: likeliest.name.clone(), candidates }) }
    }

    /// Returns whom a name or an id most likely means, apart from accounts.
    pub(super) fn find_person(&self, given: &str) -> Option<Known> {
        let Some(id) = Name::id_in(given) else { return self.holders(given).pop() };
        let author = || self.authors.iter().find(|author| author.id == id).map(|author| self.with_role(author));
        self.people.find(given).cloned().or_else(author)
    }

    /// Returns who gets a private message for a name or an id. An author whom this member has not met counts only if
    /// it could recognise them on their return.
    pub(super) fn find_recipient(&self, given: &str) -> Option<Known> {
        self.check_unambiguous(given).ok()?;
        self.resolve(given).filter(|known| self.is_recognisable(known)).or_else(|| self.people.find(given).cloned())
    }

    /// Returns the people whom a name may mean, the likeliest last. If nobody has it now, that is a member with a data
    /// directory, unless it is removed, or else whoever was heard of last.
    fn holders(&self, name: &str) -> Vec<Known> {
        let met = self.people.find(name);
        if let Some(present) = met.and_then(|known| self.people.get(known.id)) {
            return vec![present.clone()];
        }
        let key = Name::key_of(name);
        let mut holders = self.absent_authors();
        holders.retain(|author| author.name.key() == key);
        // As on the roster, a nick is no claim to the name of a member who is away.
        if met.is_some_and(|known| known.role == Role::Member) {
            holders.retain(|author| !self.has_other_name(author));
        }
        holders.extend(met.cloned());
        holders.sort_by_key(|known| (!self.people.is_removed(known.id), known.role == Role::Member, known.seen));
        holders
    }

    /// Returns true if the likeliest holder of a name rests on the history alone, and something speaks against it.
    fn is_disputed(&self, likeliest: &Known, others: &[Known]) -> bool {
        if let Some(met) = self.people.find(likeliest.name.as_str()) {
            let mut namesakes = self.people.away_as(likeliest.name.as_str()).chain([met]);
            let was_met = namesakes.any(|met| met.key() == likeliest.key() && self.is_same_person(met, likeliest));
            if was_met || self.is_former_member(likeliest) {
                return false;
            }
        }
        let is_rival = |other: &Known| !self.is_gone(other) && !self.is_same_person(other, likeliest);
        self.has_other_name(likeliest) || others.iter().any(is_rival)
    }

    /// Returns the name under which this member last met somebody, or else the one in the list of guests.
    fn known_as(&self, known: &Known) -> Option<&Name> {
        let met = self.people.find(&known.id.to_string()).map(|met| &met.name);
        met.or_else(|| self.guests().own_name(self.guests().current(Person::of(known.id))))
    }

    fn was_met(&self, known: &Known) -> bool {
        self.people.all().any(|met| met.id == known.id && met.role == known.role)
    }

    fn has_other_name(&self, author: &Known) -> bool {
        self.known_as(author).is_some_and(|name| name.key() != author.name.key())
    }

    /// Users are matched by name, unless the history shows that a guest has followed a client.
    fn is_same_person(&self, earlier: &Known, later: &Known) -> bool {
        let was_client = earlier.role == Role::User && is_client_id(earlier.id);
        // The id alone is no proof, as 0.1.3 does not mark its clients. The page sends keys, and gateways never do.
        let is_from_page = !is_client_id(later.id) && self.authors.uses_keys(later.id);
        earlier.is(later) && (!was_client || !is_from_page || self.is_recognisable(later))
    }

    fn is_recognisable(&self, known: &Known) -> bool {
        match known.role {
            Role::Member => !self.is_former_member(known),
            Role::User => self.was_met(known) || !self.may_have_been_guest(known),
            Role::Diskless | Role::Guest => true,
        }
    }

    /// Returns true if somebody cannot return, or could not be recognised, and so leaves their name to a successor.
    fn is_gone(&self, known: &Known) -> bool {
        match known.role {
            Role::Member | Role::Diskless => self.people.is_removed(known.id),
            Role::Guest => self.guests().get(Person::of(known.id)).is_none(),
            Role::User => !self.is_recognisable(known),
        }
    }

    /// A message does not say whether a user is a guest, whose mail no namesake may get. Only the member that the user
    /// wrote through is sure to pass on the record of that, and only until a new guest URL wipes it out.
    fn may_have_been_guest(&self, user: &Known) -> bool {
        let (number, _) = user.id.uuid().as_u64_pair();
        let is_home_here = self.people.present().any(|home| group::user_id(home.id, number) == user.id);
        !is_home_here || self.guests().generation() > 0
    }

    /// Returns true for a member that is known only from the time before a restore.
    fn is_former_member(&self, known: &Known) -> bool {
        let predates_restore = self.guests().accounts.last_restore.is_some_and(|restore| known.seen < restore);
        known.role == Role::Member && predates_restore && !self.was_met(known)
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
