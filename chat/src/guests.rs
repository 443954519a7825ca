//! The guests of a group and the tokens that admit them, as they follow from the facts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use group::Name;
use overlay::PeerId;

use crate::accounts::{Account, Accounts};
use crate::fact::{Access, Fact, Seat};
use crate::id::{Person, Token};

/// The id of one of the group's secrets.
pub type SecretTag = [u8; 5];

/// The home of an account that no member serves.
pub(crate) fn nowhere() -> PeerId {
    PeerId::new(Default::default())
}

/// Why an account's link is refused, although the person was not removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EndedLink {
    /// It has ended with its guest URL, and a member can confirm it.
    Lapsed,
    /// The account has a newer one.
    Replaced,
}

/// The guests of a group, as far as one member knows.
#[derive(Clone, Debug, Default)]
pub struct Guests {
    generation: u64,
    links: BTreeSet<(Token, SecretTag)>,
    revoked_links: BTreeSet<Token>,
    /// The guests by their first byte. Each change is made to a copy, which shares all other parts with the original.
    parts: BTreeMap<u8, Arc<Part>>,
    seat_count: usize,
    /// The secrets that this member accepts, the one in use first. It honours no URL that was issued under another.
    secrets: Vec<SecretTag>,
    pub(crate) accounts: Arc<Accounts>,
}

#[derive(Clone, Debug, Default)]
struct Part {
    seats: BTreeMap<Person, Seat>,
    revoked: BTreeSet<Person>,
}

/// How good an account's claim to its name is, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Standing {
    Valid,
    Lapsed,
    Restored,
}

/// Somebody with a valid token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Bearer {
    /// Somebody with the guest URL, who has no name yet.
    Newcomer,
    /// A guest with their own token.
    Guest(Guest),
}

/// A person who takes part in a browser, through any member that serves a page.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Guest {
    /// Who it is.
    pub person: Person,
    /// The name that they last chose.
    pub name: Name,
    /// The member that last served them.
    pub home: PeerId,
    /// The number of times that they have moved or changed name.
    pub version: u64,
}

impl Guests {
    /// Returns who has a token, unless it is unknown, revoked or that of a closed URL.
    pub fn admit(&self, token: Token) -> Option<Bearer> {
        if self.is_link(token) {
            return (!self.is_closed()).then_some(Bearer::Newcomer);
        }
        let seat = self.seat(token.person()).filter(|seat| seat.digest == token.digest())?;
        self.get(seat.person()).map(Bearer::Guest)
    }

    /// Returns a guest, unless their access is revoked.
    pub fn get(&self, person: Person) -> Option<Guest> {
        let Seat { link, name, home, version, .. } = self.seat(person).filter(|_| !self.is_revoked(person))?;
        let is_honoured = self.valid_links().any(|valid| valid == *link);
        is_honoured.then(|| Guest { person, name: name.clone(), home: *home, version: *version })
    }

    /// Returns all guests whose tokens are valid.
    pub fn iter(&self) -> impl Iterator<Item = Guest> {
        self.parts.values().flat_map(|part| part.seats.keys()).filter_map(|person| self.get(*person))
    }

    /// Returns true if a former guest's access has ended for good, and not only while this member lacks a secret.
    pub fn has_ended(&self, person: Person) -> bool {
        self.is_revoked(person) || self.seat(person).is_none_or(|seat| self.revoked_links.contains(&seat.link))
    }

    /// Returns true if nobody can ever read a guest's private messages. A lapsed account can still be renewed.
    pub fn is_gone(&self, person: Person) -> bool {
        match self.accounts.successor(person) {
            Some(successor) => self.accounts.is_removed(successor),
            None => self.has_ended(person) && self.accounts.get(person).is_none(),
        }
    }

    /// Returns a lapsed account as a guest whom no member serves.
    pub fn lapsed(&self, person: Person) -> Option<Guest> {
        let account =
            self.accounts.get(person).filter(|account| !self.is_valid(account) && !self.is_revoked(person))?;
        Some(Guest { person, name: account.name.clone(), home: nowhere(), version: 0 })
    }

    /// Returns the account that inherits a lapsed account's private messages, once this member knows enough about it.
    pub fn successor(&self, person: Person) -> Option<Person> {
        self.accounts.successor(person).filter(|successor| self.has_had_account(*successor))
    }

    /// Returns who somebody is today, after any renewals of their account.
    #[doc(hidden)]
    pub fn current(&self, person: Person) -> Person {
        self.successor(person).unwrap_or(person)
    }

    /// Returns every identity of a person, from the current one to the first.
    #[doc(hidden)]
    pub fn identities(&self, person: Person) -> Vec<Person> {
        self.accounts.with_predecessors(self.current(person))
    }

    /// Returns the former identities of all who still have an account, each with the current one.
    #[doc(hidden)]
    pub fn successors(&self) -> impl Iterator<Item = (Person, Person)> {
        let all = self.accounts.renewed().filter_map(|former| Some((former, self.successor(former)?)));
        all.filter(|(_, current)| !self.is_revoked(*current))
    }

    /// Returns true if somebody was removed or has left for good. A lapse or a renewal is neither.
    #[doc(hidden)]
    pub fn is_removed(&self, person: Person) -> bool {
        self.is_revoked(self.accounts.successor(person).unwrap_or(person))
    }

    /// Returns a number that changes when somebody is removed or renewed.
    #[doc(hidden)]
    pub fn removal_count(&self) -> usize {
        self.parts.values().map(|part| part.revoked.len()).sum::<usize>() + self.successors().count()
    }

    /// Explains a token that is refused, if its account lives on.
    #[doc(hidden)]
    pub fn ended_link(&self, token: Token) -> Option<EndedLink> {
        let person = token.person();
        if self.accounts.successor(person).is_some() {
            return (!self.is_removed(person)).then_some(EndedLink::Replaced);
        }
        self.accounts.get(person).filter(|account| account.digest == token.digest())?;
        self.lapsed(person).map(|_| EndedLink::Lapsed)
    }

    /// Returns the account that a name means: the one for which it is reserved, or else a lapsed one.
    #[doc(hidden)]
    pub fn account_named(&self, name: &str) -> Option<&Account> {
        self.unrevoked(name).min_by_key(|account| (self.standing(account), *account))
    }

    /// Returns the other accounts with this one's name, which members have added or renewed without knowing of it. Even
    /// a lapsed one keeps its private messages, and the replies to its public ones.
    #[doc(hidden)]
    pub fn duplicates<'a>(&'a self, account: &'a Account) -> impl Iterator<Item = &'a Account> {
        self.unrevoked(account.name.as_str()).filter(move |other| *other != account)
    }

    /// Returns the duplicates with as good a claim to the name, whose links the person is as likely to use.
    #[doc(hidden)]
    pub fn rivals<'a>(&'a self, account: &'a Account) -> impl Iterator<Item = &'a Account> {
        self.duplicates(account).filter(|other| self.standing(other) == self.standing(account))
    }

    /// Returns every account that was neither removed nor renewed, including duplicates.
    #[doc(hidden)]
    pub fn unrevoked_accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().filter(|account| !self.is_revoked(account.person()))
    }

    /// Returns true if a name has had accounts, and all of them were removed.
    #[doc(hidden)]
    pub fn is_name_removed(&self, name: &str) -> bool {
        self.accounts.ever_named(name).is_some_and(|people| people.iter().all(|person| self.is_removed(*person)))
    }

    /// Returns the accounts that can sign in, and one lapsed account for each other name.
    #[doc(hidden)]
    pub fn all_accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().filter(|it| self.is_valid(it) || self.account_named(it.name.as_str()) == Some(it))
    }

    /// Returns the accounts that can sign in only until a secret is dropped that is no longer in use.
    #[doc(hidden)]
    pub fn unconfirmed_accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts().filter(|account| self.lasting_seat(account.person()).is_none())
    }

    /// Returns true for a lapsed account from before a restore, whose link cannot be confirmed.
    #[doc(hidden)]
    pub fn is_restored(&self, person: Person) -> bool {
        // A seat alone proves nothing, because a member that had missed the removal may have brought it back.
        self.accounts.predates_restore(person) && self.account(person).is_none()
    }

    /// Returns the token of a guest URL that was issued under the secret that will remain.
    #[doc(hidden)]
    pub fn lasting_link(&self) -> Option<Token> {
        self.valid_links().find(|link| self.is_lasting(*link))
    }

    /// Returns a guest's account, unless their access is revoked.
    pub fn account(&self, person: Person) -> Option<&Account> {
        self.accounts.get(person).filter(|account| self.is_valid(account))
    }

    /// Returns true for anybody with an account, even one that has lapsed or was removed.
    pub fn has_had_account(&self, person: Person) -> bool {
        self.accounts.get(person).is_some() || self.accounts.is_removed(person)
    }

    /// Returns the accounts that can sign in.
    pub fn accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().filter(|account| self.is_valid(account))
    }

    /// Returns the account for which a name is reserved.
    pub fn reserved(&self, name: &str) -> Option<&Account> {
        self.accounts.named(name).filter(|account| self.is_valid(account)).min()
    }

    /// Returns the name of a person's account, or else the last one that they had as a guest.
    #[doc(hidden)]
    pub fn own_name(&self, person: Person) -> Option<&Name> {
        let account = self.accounts.get(self.current(person));
        account.map(|account| &account.name).or_else(|| self.seat(person).map(|seat| &seat.name))
    }

    /// Returns the name that is reserved for a guest.
    pub fn reserved_for(&self, person: Person) -> Option<&Name> {
        let owner = self.reserved(self.account(person)?.name.as_str())?;
        (owner.person() == person).then_some(&owner.name)
    }

    /// Returns the accounts whose tokens have ended with their URL, and that nobody has removed or added again.
    pub fn lapsed_accounts(&self) -> impl Iterator<Item = &Account> {
        self.all_accounts().filter(|account| !self.is_valid(account))
    }

    /// Returns the name under which a guest moderates, if they may.
    pub fn moderator(&self, person: Person) -> Option<&Name> {
        self.account(person).filter(|account| account.is_moderator).map(|account| &account.name)
    }

    /// Returns true while no guest URL admits anybody new.
    pub fn is_closed(&self) -> bool {
        self.accounts.closings_in_force().next().is_some()
    }

    /// Returns true for the token of a guest URL, even a closed one.
    pub fn is_link(&self, token: Token) -> bool {
        self.valid_links().any(|link| link.matches(token))
    }

    /// Returns the token of the guest URL. If several are valid, all members name the same.
    pub fn link(&self) -> Option<Token> {
        self.valid_links().next()
    }

    /// Returns the secret that will remain after a rotation: the one in use, unless accounts have already left that.
    pub(crate) fn lasting_secret(&self) -> SecretTag {
        let succeeds = |other: &SecretTag| self.accounts.rotations.contains(&(self.secret(), *other));
        self.secrets.iter().copied().find(succeeds).unwrap_or_else(|| self.secret())
    }

    /// Returns the secret under which a guest can sign in.
    pub(crate) fn secret_of(&self, person: Person) -> Option<SecretTag> {
        let seat = self.get(person).and(self.seat(person))?;
        self.links.iter().find(|(link, _)| *link == seat.link).map(|(_, secret)| *secret)
    }

    /// Returns a guest's seat, if it belongs to a URL of the secret that will remain.
    pub(crate) fn lasting_seat(&self, person: Person) -> Option<&Seat> {
        self.seat(person).filter(|seat| self.is_lasting(seat.link))
    }

    fn is_lasting(&self, link: Token) -> bool {
        self.links.contains(&(link, self.lasting_secret())) && !self.revoked_links.contains(&link)
    }

    pub(crate) fn is_rotating(&self) -> bool {
        self.secrets.len() > 1
    }

    fn unrevoked<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Account> + use<'a> {
        self.accounts.named(name).filter(|account| !self.is_revoked(account.person()))
    }

    fn standing(&self, account: &Account) -> Standing {
        if self.is_valid(account) {
            Standing::Valid
        } else if self.is_restored(account.person()) {
            Standing::Restored
        } else {
            Standing::Lapsed
        }
    }

    fn is_valid(&self, account: &Account) -> bool {
        let person = account.person();
        self.seat(person).is_some_and(|seat| seat.digest == account.digest) && self.get(person).is_some()
    }

    pub(crate) fn is_revoked(&self, person: Person) -> bool {
        self.accounts.is_removed(person)
            || self.parts.get(&person.0[0]).is_some_and(|part| part.revoked.contains(&person))
    }

    fn valid_links(&self) -> impl Iterator<Item = Token> {
        let honoured = self.links.iter().filter(|(_, secret)| self.secrets.contains(secret));
        honoured.map(|(token, _)| *token).filter(|token| !self.revoked_links.contains(token))
    }

    pub(crate) fn current_id(&self, user: PeerId, me: PeerId) -> PeerId {
        self.successor(Person::of(user)).map_or(user, |successor| successor.user_id(me, 0))
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    pub(crate) fn len(&self) -> usize {
        self.links.len() + self.seat_count
    }

    pub(crate) fn seat(&self, person: Person) -> Option<&Seat> {
        self.parts.get(&person.0[0])?.seats.get(&person)
    }

    pub(crate) fn secret(&self) -> SecretTag {
        self.secrets.first().copied().unwrap_or_default()
    }

    pub(crate) fn knows_link(&self, token: Token) -> bool {
        self.links.iter().any(|(known, _)| *known == token)
    }

    /// Returns the facts about URLs, without those about single guests.
    pub(crate) fn link_facts(&self) -> impl Iterator<Item = Fact> {
        let links = self.links.iter().map(|(token, secret)| Access::Link(*token, *secret));
        let all = links.chain(self.revoked_links.iter().copied().map(Access::LinkRevoked));
        all.map(|access| Fact::Access(self.generation, access))
    }

    /// Replaces the accepted secrets. Returns the revocations of the URLs whose secret was dropped.
    pub(crate) fn set_secrets(&mut self, secrets: Vec<SecretTag>) -> Vec<Fact> {
        let before = std::mem::replace(&mut self.secrets, secrets);
        let dropped = self.links.iter().filter(|(_, secret)| before.contains(secret) && !self.secrets.contains(secret));
        dropped.map(|(token, _)| Fact::Access(self.generation, Access::LinkRevoked(*token))).collect()
    }

    /// Returns true if a later fact has made this one obsolete.
    pub(crate) fn supersedes(&self, generation: u64, access: &Access) -> bool {
        let is_earlier = matches!(access, Access::Guest(seat) if self.seat(seat.person()) > Some(seat));
        generation < self.generation || generation == self.generation && is_earlier
    }

    /// Takes a fact that is not obsolete. Returns those that it makes so.
    pub(crate) fn apply(&mut self, generation: u64, access: Access) -> Vec<Fact> {
        let mut obsolete = Vec::new();
        if generation > self.generation {
            let next =
                Self { generation, secrets: self.secrets.clone(), accounts: self.accounts.clone(), ..Self::default() };
            let former = std::mem::replace(self, next);
            obsolete.extend(former.link_facts());
            for Part { seats, revoked } in former.parts.into_values().map(Arc::unwrap_or_clone) {
                let guests =
                    seats.into_values().map(Access::Guest).chain(revoked.into_iter().map(Access::GuestRevoked));
                obsolete.extend(guests.map(|access| Fact::Access(former.generation, access)));
            }
        }
        match access {
            Access::Link(token, secret) => _ = self.links.insert((token, secret)),
            Access::LinkRevoked(token) => _ = self.revoked_links.insert(token),
            Access::GuestRevoked(person) => _ = self.part(person).revoked.insert(person),
            Access::Guest(seat) => {
                let former = self.part(seat.person()).seats.insert(seat.person(), seat);
                self.seat_count += usize::from(former.is_none());
                obsolete.extend(former.map(|seat| Fact::Access(generation, Access::Guest(seat))));
            }
        }
        obsolete
    }

    fn part(&mut self, person: Person) -> &mut Part {
        Arc::make_mut(self.parts.entry(person.0[0]).or_default())
    }
}
