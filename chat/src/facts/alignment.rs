//! Makes sure that somebody whose account was removed stays out, even in a group with members of version 0.1.2.
//!
//! Every version understands the basic set of facts, while older versions only pass on the extended set. Shutting
//! out Ben, who has an account, takes a fact in each:
//!
//! - The revocation (released) ends his registration, without which his token does not work. All versions obey it, but
//!   it is wiped, with all registrations, when the guest URL is replaced.
//! - The removal (extended) ends his account for good. Version 0.1.2 neither publishes nor obeys it.
//!
//! If Ben is shut out at a member of 0.1.2 and the URL is then replaced, his account would look merely lapsed, like any
//! whose registration has ended with the URL, and `person confirm` would let him back in. So this module reviews each
//! person about whom there is news, and supplies the fact that is missing.
//!
//! A member that has not heard of Ben's removal may renew his account, which gives it a new token and a new identity.
//! The first member that knows of both removes the new identity too, with facts that every version obeys.
//!
//! A revocation alone never leads to a removal. A renewal also revokes the old token, and this member may have yet to
//! hear of it. A removal would then delete the person's private messages.

use std::collections::BTreeSet;

use crate::access::accounts::Accounts;
use crate::fact::{Access, ExtendedFact, Fact};
use crate::guests::Guests;
use crate::id::Person;

/// The people whose facts may disagree.
#[derive(Clone, Debug, Default)]
pub(crate) struct Alignment {
    to_review: BTreeSet<Person>,
    /// The people in `to_review` whose revocation was wiped by a replacement of the guest URL.
    wiped: BTreeSet<Person>,
}

/// A fact that follows from the others. Publishing one that is known changes nothing.
pub(crate) enum Missing {
    Released(Fact),
    ExtendedFact(ExtendedFact),
}

impl Alignment {
    /// Notes that there is a new fact about a person.
    pub(crate) fn review(&mut self, person: Person) {
        self.to_review.insert(person);
    }

    /// Takes the facts that have just become obsolete, as all of a URL's do when it is replaced, and remembers whose
    /// revocations are among them.
    pub(crate) fn note_obsolete(&mut self, facts: &[Fact]) {
        for fact in facts {
            if let Fact::Access(_, Access::GuestRevoked(person)) = *fact {
                self.wiped.insert(person);
                self.review(person);
            }
        }
    }

    /// Returns the next fact to publish. `is_removed_guest` says whom the command `remove` has removed, which a member
    /// of 0.1.2 also records in a lasting fact. The caller publishes each result, and polls until there is none.
    pub(crate) fn poll(&mut self, guests: &Guests, is_removed_guest: impl Fn(Person) -> bool) -> Option<Missing> {
        while let Some(person) = self.to_review.pop_first() {
            if let Some(missing) = rest_of_removal(person, &guests.accounts) {
                self.review(person);
                return Some(Missing::ExtendedFact(missing));
            }
            let was_wiped = self.wiped.remove(&person);
            let has_account = guests.accounts.get(person).is_some();
            // The command `remove` leaves no doubt that the person is meant to go, so their account goes too.
            if has_account && is_removed_guest(person) {
                return Some(Missing::ExtendedFact(ExtendedFact::AccountRemoved(person)));
            }
            // A member that had not heard of the removal may have confirmed the account, and 0.1.2 honours that
            // registration.
            let has_stray_registration = guests.accounts.is_removed(person) && guests.registration(person).is_some();
            // The revocation was all that kept this account from being confirmed, so it is repeated for the new URL.
            let has_lost_revocation = has_account && was_wiped;
            if has_stray_registration || has_lost_revocation {
                // The generation says which replacement of the guest URL a fact belongs to.
                return Some(Missing::Released(Fact::Access(guests.generation(), Access::GuestRevoked(person))));
            }
        }
        None
    }
}

/// Returns the next fact that must follow if somebody was removed for good.
fn rest_of_removal(person: Person, accounts: &Accounts) -> Option<ExtendedFact> {
    if !accounts.removed_for_good.contains(&person) {
        return None;
    }
    if !accounts.is_removed(person) {
        return Some(ExtendedFact::AccountRemoved(person));
    }
    let survivor = accounts.renewals_of(person).find(|renewal| !accounts.removed_for_good.contains(renewal))?;
    Some(ExtendedFact::RemovedForGood(survivor))
}
