//! Accounts: guests whose names are reserved.
//!
//! An account is an ordinary registration, whose token older members honour, and an extended fact that is bound to it.
//! That fact outlasts the registration, so an account whose guest URL has ended is still paged, and a member can
//! confirm or renew its link.

use std::collections::{BTreeMap, BTreeSet};

use group::text::quote;
use group::{Ended, Name, Timestamp};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::access::retirements::Retirements;
use crate::disk::DiskError;
use crate::id::Person;
use crate::limits::Full;

/// The most accounts that can sign in.
pub(crate) const MAX_ACCOUNTS: usize = 500;

/// The reservation of a name. If a partition has made two for one name, the lesser wins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Account {
    /// When it was added.
    pub created: Timestamp,
    /// The hash of its token.
    pub(crate) digest: [u8; 32],
    /// The name by which it is called, whatever its nick.
    pub name: Name,
    /// True if it may set the topic, take messages down and remove plain guests.
    pub is_moderator: bool,
}

/// The reasons why a command about people has failed. Only after [`Disk`](Self::Disk) may anything have changed.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum AccountError {
    /// An account has that name.
    #[error("{0} has an account already: add a device on the page, or run `person renew {0}` for a new link or role")]
    Exists(Name),
    /// A member has that name, or somebody who is here.
    #[error("the name {0} is in use: choose another, or if a guest has it, run `person remove {0}` first")]
    Taken(Name),
    /// The second name is somebody else's, and the first could be mistaken for it.
    #[error("the name {0} looks like that of {1}, although its letters differ: choose another")]
    LookAlike(Name, Name),
    /// The name calls everyone, or looks like a hook's.
    #[error("the name {0} means everyone or a hook: choose another")]
    Special(Name),
    /// There is no room for another account.
    #[error("the group has {MAX_ACCOUNTS} accounts already: remove one first")]
    TooMany,
    /// There is no room for another guest.
    #[error(transparent)]
    Full(#[from] Full),
    /// No account or guest has that name or id.
    #[error("there is no account or guest `{}`: `person list` shows them", quote(.0))]
    Unknown(String),
    /// Several plain guests have that name.
    #[error("several guests are called `{}`: give the id that `person list` shows", quote(.0))]
    Ambiguous(String),
    /// The guest who asked is not a moderator.
    #[error("only members and moderators do that")]
    NotModerator,
    /// A moderator asked to remove somebody other than a plain guest.
    #[error("nobody was removed: moderators can remove only guests without accounts")]
    Protected,
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
    /// No account has that name. It may have been removed, or belong to a plain guest.
    #[error("there is no account `{}`, or it was removed: `person list` shows the accounts", quote(.0))]
    NoAccount(String),
    /// The account has come from a backup.
    #[error("{0}'s account comes from a backup, and may have been removed since: `person renew {0}` gives a new link")]
    Restored(Name),
    /// The guest URL is open while the member accepts several secrets.
    #[error(
        "run `web close` first: confirming makes a guest URL that outlasts the old secret, and whoever has that \
         secret or is a guest can learn it"
    )]
    StillOpen,
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The first name is in use as the nick of the account with the second.
    #[error("the name {0} is in use as the nick of the account {1}: choose another, or ask {1} to change it")]
    TakenAsNick(Name, Name),
    /// The account has several lapsed links, and only one of them may work again.
    #[error("nothing was confirmed, because {0} has two accounts: if they are one person, run `person renew {0}`")]
    Duplicated(Name),
    /// The caller's token has ended during the request.
    #[error("nothing was done: this sign-in has ended")]
    SignedOut,
}

/// The facts about accounts, and about closing and retiring the guest URL. Replacing that URL voids none of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Accounts {
    all: BTreeMap<Person, Account>,
    /// The people by the keys of their reserved names, including those who were removed.
    names: BTreeMap<String, BTreeSet<Person>>,
    /// The identities that have ended, by a removal or by a renewal.
    removed: BTreeSet<Person>,
    /// Those that a member has removed on purpose, so that no renewal of theirs counts.
    pub(crate) removed_for_good: BTreeSet<Person>,
    /// The account that has replaced each renewed one. If a partition has made two, the lesser counts.
    successors: BTreeMap<Person, Person>,
    /// The reverse, including the renewals that do not count.
    predecessors: BTreeMap<Person, BTreeSet<Person>>,
    pub(crate) restored: BTreeSet<Person>,
    pub(crate) last_restore: Option<Timestamp>,
    /// True if any account has ever been paged.
    pub(crate) has_paged: bool,
    /// The accounts that got their links after a restore, with its time.
    pub(crate) issued_after: BTreeSet<(Person, Timestamp)>,
    /// The secrets from and to which links were confirmed.
    pub(crate) rotations: BTreeSet<([u8; 5], [u8; 5])>,
    /// Each `web close` has a random number, and `web open` undoes only those that it knows. So a concurrent close
    /// wins.
    pub(crate) closings: BTreeSet<u64>,
    pub(crate) undone_closings: BTreeSet<u64>,
    pub(crate) retirements: Retirements,
}

impl Account {
    /// Returns whose account it is.
    pub fn person(&self) -> Person {
        Person(*self.digest.first_chunk().expect("a hash has 32 bytes"))
    }
}

impl Accounts {
    pub(crate) fn add(&mut self, account: Account) {
        self.names.entry(account.name.key()).or_default().insert(account.person());
        if !self.is_removed(account.person()) {
            self.all.insert(account.person(), account);
        }
    }

    pub(crate) fn remove(&mut self, person: Person) {
        self.all.remove(&person);
        self.removed.insert(person);
    }

    pub(crate) fn renew(&mut self, old: Person, new: Person) {
        self.remove(old);
        self.predecessors.entry(new).or_default().insert(old);
        self.successors.entry(old).and_modify(|known| *known = new.min(*known)).or_insert(new);
    }

    pub(crate) fn note_restore_time(&mut self, time: Timestamp) {
        self.last_restore = self.last_restore.max(Some(time));
    }

    /// Returns true if an account got its link before the latest restore.
    pub(crate) fn predates_restore(&self, person: Person) -> bool {
        let predates = |restore| {
            self.get(person).is_some_and(|account| account.created < restore)
                && !self.issued_after.contains(&(person, restore))
        };
        self.restored.contains(&person) || self.last_restore.is_some_and(predates)
    }

    /// Follows an account through all its renewals. A cycle, which only a faulty member can make, leads to nobody.
    pub(crate) fn successor(&self, person: Person) -> Option<Person> {
        let next = |person: &Person| self.successors.get(person).copied();
        std::iter::successors(next(&person), next).take(self.successors.len()).find(|last| next(last).is_none())
    }

    /// Returns a person, followed by all the accounts that were renewed to become them.
    pub(crate) fn with_predecessors(&self, person: Person) -> Vec<Person> {
        let mut found = vec![person];
        let mut next = 0;
        while let Some(&later) = found.get(next) {
            let earlier = self.predecessors.get(&later).into_iter().flatten();
            found.extend(earlier.filter(|old| **old != person && self.successors.get(old) == Some(&later)));
            next += 1;
        }
        found
    }

    /// Returns the accounts that were made by renewing this very identity. A partition can leave several.
    pub(crate) fn renewals_of(&self, person: Person) -> impl Iterator<Item = Person> {
        self.predecessors.iter().filter(move |(_, earlier)| earlier.contains(&person)).map(|(later, _)| *later)
    }

    pub(crate) fn renewed(&self) -> impl Iterator<Item = Person> {
        self.successors.keys().copied()
    }

    pub(crate) fn get(&self, person: Person) -> Option<&Account> {
        self.all.get(&person)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Account> {
        self.all.values()
    }

    pub(crate) fn named<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Account> + use<'a> {
        self.names.get(&Name::key_of(name)).into_iter().flatten().filter_map(|person| self.get(*person))
    }

    pub(crate) fn ever_named(&self, name: &str) -> Option<&BTreeSet<Person>> {
        self.names.get(&Name::key_of(name))
    }

    pub(crate) fn is_removed(&self, person: Person) -> bool {
        self.removed.contains(&person)
    }

    pub(crate) fn closings_in_force(&self) -> impl Iterator<Item = u64> {
        self.closings.difference(&self.undone_closings).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_of_renewals_leads_to_its_end_and_a_cycle_to_nobody() {
        let [first, second, third] = [1, 2, 3].map(|byte| Person([byte; 6]));
        let mut accounts = Accounts::default();
        accounts.renew(first, second);
        accounts.renew(second, third);
        assert_eq!(accounts.successor(first), Some(third));
        accounts.renew(third, first);
        assert_eq!(accounts.successor(first), None);
    }
}
