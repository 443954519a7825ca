//! What the application does with accounts, and whom their names mean.
//!
//! An account reserves a name for somebody who chats in a browser. Once Ben has one, `ben` means him even while he is
//! away, so no stranger gets his private messages by taking the name. This file adds accounts, removes people, and
//! closes the shared guest URL to newcomers. Each change is a fact that the members gossip.

use std::time::Instant;

use group::{Name, Now};
use overlay::PeerId;

use super::Chat;
use crate::access::accounts::{Account, AccountError, MAX_ACCOUNTS};
use crate::access::hooks::Hook;
use crate::fact::{ExtendedFact, Receipt, Registration};
use crate::guests::nowhere;
use crate::id::{Person, Token};
use crate::mention::EVERYONE;
use crate::names::directory::{Known, Role};
use crate::private::mailbox::KeepError;

impl Chat {
    /// Makes a random token that of a new account, which lasts as long as the guest URL with the token `link`.
    ///
    /// # Errors
    ///
    /// The name is not free, or there is no room.
    pub fn add_account(
        &mut self,
        token: Token,
        link: Token,
        name: Name,
        is_moderator: bool,
        now: Now,
    ) -> Result<Receipt, AccountError> {
        self.check_new_account(&name)?;
        // Private messages follow the home, so a member that cannot serve the person must not become that.
        let home = if self.pages.contains_key(&self.me) || self.pages.is_empty() { self.me } else { nowhere() };
        let digest = token.digest();
        let registration =
            self.checked_registration(Registration { digest, version: 0, link, name: name.clone(), home })?;
        let receipts = self.publish_account(Account { created: now.wall, digest, name, is_moderator }, now.instant);
        Ok(Receipt { extended: receipts[0].extended, ..self.publish(registration, now.instant) })
    }

    /// Revokes everybody with the name of an account, or else the one guest with a name or id, and retires the guest
    /// URL.
    ///
    /// # Errors
    ///
    /// There is no such person, or the name is that of several guests.
    pub fn remove_person(&mut self, given: &str, now: Instant) -> Result<Vec<Receipt>, AccountError> {
        let guests = self.guests().clone();
        let mut people: Vec<_> = guests.accounts.named(given).map(Account::person).collect();
        if let Some(account) = guests.reserved(given) {
            people.extend(self.earlier_visits(account.person()));
        } else {
            let id = given.parse().ok().or(Name::id_in(given).map(Person::of)).map(|id| guests.current(id));
            let key = Name::key_of(given);
            let mut meant = guests.iter().filter(|guest| Some(guest.person) == id || guest.name.key() == key);
            people
                .extend(meant.next().map(|guest| guest.person).or(id.filter(|id| guests.accounts.get(*id).is_some())));
            if meant.next().is_some() {
                return Err(AccountError::Ambiguous(given.into()));
            }
        }
        let Some(&first) = people.first() else { return Err(AccountError::Unknown(given.into())) };
        let mut receipts = self.forbid_renewals(&people, now);
        receipts.extend(people.into_iter().map(|person| self.revoke(person, now)));
        receipts.push(self.retire_links_of_guest(first, now));
        Ok(receipts)
    }

    /// Makes the removal of some people outrank the renewals that other members make without knowing of it.
    pub(super) fn forbid_renewals(&mut self, people: &[Person], now: Instant) -> Vec<Receipt> {
        let guests = self.guests().clone();
        let mut receipts = Vec::new();
        for account in people.iter().filter_map(|person| guests.accounts.get(*person)) {
            // A member that has missed the latest renewal renews an earlier identity, so those are named too. But a
            // duplicate that is meant to stay may have come from one of them.
            let spares_duplicate = guests.duplicates(account).any(|other| !people.contains(&other.person()));
            let identities =
                if spares_duplicate { vec![account.person()] } else { guests.identities(account.person()) };
            for identity in identities {
                receipts.push(self.publish_extended(&ExtendedFact::RemovedForGood(identity), now));
            }
        }
        receipts
    }

    /// Stops all present and future guest URLs from admitting anybody new. The number must be random.
    pub fn close_links(&mut self, number: u64, now: Instant) -> Receipt {
        self.publish_extended(&ExtendedFact::Closed(number), now)
    }

    /// Undoes each closing that this member knows, and returns a receipt for each.
    pub fn open_links(&mut self, now: Instant) -> Vec<Receipt> {
        let closings: Vec<_> = self.guests().accounts.closings_in_force().collect();
        closings.into_iter().map(|number| self.publish_extended(&ExtendedFact::Reopened(number), now)).collect()
    }

    /// Returns true if a guest was removed in a way that retracts their waiting messages.
    pub fn is_removed(&self, person: Person) -> bool {
        self.facts.is_removed(person)
    }

    /// Returns an id of the account that has inherited a user's private messages, or else the user's own.
    pub fn current_id(&self, user: PeerId) -> PeerId {
        self.guests().current_id(user, self.me)
    }

    /// Refuses a reserved name for a private message if somebody else has it too, since a guess could hit the wrong
    /// one.
    ///
    /// # Errors
    ///
    /// A member or a second account has the name.
    pub fn check_sole_holder(&self, name: &str) -> Result<(), KeepError> {
        let guests = self.guests();
        let Some(account) = guests.reserved(name) else { return Ok(()) };
        if self.is_ambiguous(name) {
            Err(KeepError::Ambiguous(name.into()))
        } else if guests.duplicates(account).next().is_some() {
            Err(KeepError::Duplicated(account.name.clone()))
        } else {
            Ok(())
        }
    }

    /// Returns true if a name is an account's and also a member's.
    pub(super) fn is_ambiguous(&self, name: &str) -> bool {
        let is_members = || {
            let holder = self.people.find(name).and_then(|known| self.people.get(known.id));
            holder.is_some_and(Known::is_member) || self.people.owner(name).is_some()
        };
        self.guests().reserved(name).is_some() && is_members()
    }

    /// Returns true if a user who is about to join takes a name that last belonged to another guest.
    pub fn is_namesake(&self, user: PeerId, name: &Name) -> bool {
        let last = self.people.away_as(name.as_str()).max_by_key(|known| known.seen);
        last.is_some_and(|last| last.role == Role::Guest && Person::of(last.id) != Person::of(user))
    }

    /// Returns the plain guests with the name of an account. They are most likely its owner, from before it was added,
    /// and could return under that name once it is removed.
    pub(super) fn earlier_visits(&self, person: Person) -> Vec<Person> {
        let guests = self.guests();
        let owner = guests.accounts.get(person).and_then(|account| guests.reserved(account.name.as_str()));
        let Some(owner) = owner.filter(|owner| owner.person() == person) else { return Vec::new() };
        let name = owner.name.key();
        let namesakes = guests.iter().filter(|guest| guest.name.key() == name).map(|guest| guest.person);
        namesakes.filter(|namesake| guests.account(*namesake).is_none()).collect()
    }

    /// Returns whom a name or an id means. A reserved name means its account, even before the first sign-in or after
    /// a lapse.
    pub(super) fn resolve(&self, name: &str) -> Option<Known> {
        let guests = self.guests();
        let account = match Name::id_in(name).map(Person::of) {
            Some(person) => guests.account(guests.current(person)),
            None => guests.reserved(name),
        };
        let Some(account) = account else { return self.find_person(name) };
        let home = guests.get(account.person()).map_or_else(nowhere, |guest| guest.home);
        let id = account.person().user_id(home, 0);
        let absent =
            Known { id, name: account.name.clone(), role: Role::Guest, seen: account.created, said_goodbye: false };
        Some(self.people.here(&absent).cloned().unwrap_or(absent))
    }

    fn check_new_account(&self, name: &Name) -> Result<(), AccountError> {
        let guests = self.guests();
        // A guest who has just been removed may still be on the way out.
        let stays = |known: &&Known| known.role != Role::Guest || guests.get(Person::of(known.id)).is_some();
        if guests.reserved(name.as_str()).is_some() {
            Err(AccountError::Exists(name.clone()))
        } else if Hook::is_author(name) || EVERYONE.contains(&name.key().as_str()) {
            Err(AccountError::Special(name.clone()))
        } else if let Some(holder) = self.people.present().filter(stays).find(|known| known.name.key() == name.key()) {
            Err(match guests.account(Person::of(holder.id)) {
                Some(account) => AccountError::TakenAsNick(name.clone(), account.name.clone()),
                None => AccountError::Taken(name.clone()),
            })
        } else if let Some(other) = self.look_alike(name, None) {
            Err(AccountError::LookAlike(name.clone(), other))
        } else if guests.accounts().count() >= MAX_ACCOUNTS {
            Err(AccountError::TooMany)
        } else {
            Ok(())
        }
    }
}
