//! Says what state an account is in, and which account a name means.
//!
//! An account consists of a fact that reserves its name, and of an ordinary guest's registration, which makes its token
//! work. A registration ends with the guest URL under which it was made. The fact outlasts the registration, so Ana's
//! account is in one of these states:
//!
//! | state | meaning |
//! | --- | --- |
//! | valid | She can sign in, and her name is reserved |
//! | lapsed | Her registration ended with its guest URL, but her name stays reserved. A member can *confirm* her |
//! | restored | It has lapsed and comes from a backup. She may have been removed since, so nobody can confirm her |
//! | renewed | She has got a new token, and so a new [`Person`]. That *successor* inherits her private messages |
//! | removed | It has ended for good |
//!
//! A renewed or removed account is *revoked*. Members change accounts without a quorum, so two sides of a partition can
//! each add an Ana. Those accounts are *duplicates*, and every member must pick the same one for the name.

use group::Name;
use overlay::PeerId;

use super::{Guest, Guests, nowhere};
use crate::access::accounts::Account;
use crate::id::Person;

/// How good an account's claim to its name is, from the best to the worst. A restored account comes last, because its
/// link may have been replaced since the backup.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum AccountState {
    Valid,
    Lapsed,
    Restored,
}

impl Guests {
    // The state of one account.

    /// Returns a guest's account, if it can sign in.
    pub fn account(&self, person: Person) -> Option<&Account> {
        self.accounts.get(person).filter(|account| self.is_valid(account))
    }

    /// Returns true for anybody with an account, even one that has lapsed or was removed.
    pub fn has_had_account(&self, person: Person) -> bool {
        // The table `accounts` drops the record of a removed or renewed account, and its `is_removed` is true for both.
        self.accounts.get(person).is_some() || self.accounts.is_removed(person)
    }

    /// Returns the name under which a guest moderates, if they may.
    pub fn moderator(&self, person: Person) -> Option<&Name> {
        self.account(person).filter(|account| account.is_moderator).map(|account| &account.name)
    }

    /// Returns a lapsed account as a guest whom no member serves.
    pub fn lapsed(&self, person: Person) -> Option<Guest> {
        let account = self.accounts.get(person)?;
        if self.is_valid(account) || self.is_revoked(person) {
            return None;
        }
        Some(Guest { person, name: account.name.clone(), home: nowhere(), version: 0 })
    }

    /// Returns true for a lapsed account from before a restore, whose link cannot be confirmed.
    #[doc(hidden)]
    pub fn is_restored(&self, person: Person) -> bool {
        // Only an account that can sign in is exempt. A registration alone proves nothing, because a member that had
        // missed the account's removal may have brought it back.
        self.accounts.predates_restore(person) && self.account(person).is_none()
    }

    // Lists of accounts.

    /// Returns the accounts that can sign in.
    pub fn accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().filter(|account| self.is_valid(account))
    }

    /// Returns the accounts that can sign in, and one lapsed account for each other name.
    #[doc(hidden)]
    pub fn all_accounts(&self) -> impl Iterator<Item = &Account> {
        let is_meant_by_name = |account: &Account| self.reserved(account.name.as_str()) == Some(account);
        self.accounts.iter().filter(move |account| self.is_valid(account) || is_meant_by_name(account))
    }

    /// Returns the accounts whose tokens have ended with their URL, and that nobody has removed or renewed.
    pub fn lapsed_accounts(&self) -> impl Iterator<Item = &Account> {
        self.all_accounts().filter(|account| !self.is_valid(account))
    }

    /// Returns the accounts that can sign in, but will lapse when the group drops the secret that it is replacing. The
    /// secret is the key that members share, and the guest URLs that were issued under it end with it.
    #[doc(hidden)]
    pub fn unconfirmed_accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts().filter(|account| self.lasting_registration(account.person()).is_none())
    }

    /// Returns every account that was neither removed nor renewed, including duplicates.
    #[doc(hidden)]
    pub fn unrevoked_accounts(&self) -> impl Iterator<Item = &Account> {
        self.accounts.iter().filter(|account| !self.is_revoked(account.person()))
    }

    // Renewals and removals.

    /// Returns the account that has replaced a renewed one, and inherits its private messages.
    pub fn successor(&self, person: Person) -> Option<Person> {
        // Facts arrive in any order, so the renewal may be known before the account that it names.
        self.accounts.successor(person).filter(|successor| self.has_had_account(*successor))
    }

    /// Returns who somebody is today, after any renewals of their account.
    #[doc(hidden)]
    pub fn current(&self, person: Person) -> Person {
        self.successor(person).unwrap_or(person)
    }

    /// Returns a user id, at the member `me`, of the account that has replaced a user's. Without one, returns `user`. A
    /// user id stands for one visit of a guest at one member, and begins with their `Person`.
    pub(crate) fn current_id(&self, user: PeerId, me: PeerId) -> PeerId {
        self.successor(Person::of(user)).map_or(user, |successor| successor.user_id(me, 0))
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
        // A renewal revokes the former identity too, so only the latest one tells.
        self.is_revoked(self.accounts.successor(person).unwrap_or(person))
    }

    /// Returns true if nobody can ever read a guest's private messages. A lapsed account can still be renewed.
    pub fn is_gone(&self, person: Person) -> bool {
        match self.accounts.successor(person) {
            // Only the account's removal is final. A revoked token alone may belong to a renewal that has yet to
            // arrive.
            Some(successor) => self.accounts.is_removed(successor),
            // The guest cannot sign in again, and has no account that a renewal could pass on.
            None => self.has_ended(person) && self.accounts.get(person).is_none(),
        }
    }

    /// Returns a number that changes when somebody is removed or renewed.
    #[doc(hidden)]
    pub fn removal_count(&self) -> usize {
        self.parts.values().map(|part| part.revoked.len()).sum::<usize>() + self.successors().count()
    }

    // Names.

    /// Returns the account for which a name is reserved, even if it has lapsed.
    pub fn reserved(&self, name: &str) -> Option<&Account> {
        // Accounts are ordered by their creation, so among equal duplicates all members pick the oldest.
        self.unrevoked(name).min_by_key(|account| (self.state(account), *account))
    }

    /// Returns the name that is reserved for a guest who can sign in. Of two accounts with one name, only one has it
    /// reserved.
    pub fn reserved_for(&self, person: Person) -> Option<&Name> {
        let owner = self.reserved(self.account(person)?.name.as_str())?;
        if owner.person() == person { Some(&owner.name) } else { None }
    }

    /// Returns the name of a person's account, or else the last one that they had as a guest.
    #[doc(hidden)]
    pub fn own_name(&self, person: Person) -> Option<&Name> {
        let account = self.accounts.get(self.current(person));
        account
            .map(|account| &account.name)
            .or_else(|| self.registration(person).map(|registration| &registration.name))
    }

    /// Returns the other accounts with this one's name, which members have added or renewed without knowing of it.
    /// Lapsed ones count, because private messages and replies may still go to them.
    #[doc(hidden)]
    pub fn duplicates<'a>(&'a self, account: &'a Account) -> impl Iterator<Item = &'a Account> {
        self.unrevoked(account.name.as_str()).filter(move |other| *other != account)
    }

    /// Returns the duplicates with as good a claim to the name, whose links the person is as likely to use.
    #[doc(hidden)]
    pub fn rivals<'a>(&'a self, account: &'a Account) -> impl Iterator<Item = &'a Account> {
        self.duplicates(account).filter(|other| self.state(other) == self.state(account))
    }

    /// Returns true if a name has had accounts, and all of them were removed.
    #[doc(hidden)]
    pub fn is_name_removed(&self, name: &str) -> bool {
        self.accounts.ever_named(name).is_some_and(|people| people.iter().all(|person| self.is_removed(*person)))
    }

    /// Returns the accounts with a name that were neither removed nor renewed.
    fn unrevoked<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Account> + use<'a> {
        self.accounts.named(name).filter(|account| !self.is_revoked(account.person()))
    }

    fn state(&self, account: &Account) -> AccountState {
        if self.is_valid(account) {
            AccountState::Valid
        } else if self.is_restored(account.person()) {
            AccountState::Restored
        } else {
            AccountState::Lapsed
        }
    }

    /// Returns true if an account can sign in, which takes a valid registration for the same token.
    fn is_valid(&self, account: &Account) -> bool {
        self.valid_registration(account.person()).is_some_and(|registration| registration.digest == account.digest)
    }
}
