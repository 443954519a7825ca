//! Keeps the two sets of facts in agreement about who is removed, so that no confirmation lets them back in.
//!
//! Version 0.1.2 neither publishes nor obeys the removal of an account. It knows only revocations, which end with the
//! guest URL. A revocation never leads to a removal here: it may belong to a renewal of which this member has yet to
//! hear, and a removal would delete the person's private messages.

use std::collections::BTreeSet;

use crate::fact::{Access, Fact, Later};
use crate::guests::Guests;
use crate::id::Person;

#[derive(Clone, Debug, Default)]
pub(crate) struct Alignment {
    to_review: BTreeSet<Person>,
    /// Those of them whose revocation a new guest URL has just wiped.
    wiped: BTreeSet<Person>,
}

/// A fact that follows from the others. Publishing one that is known changes nothing.
pub(crate) enum Missing {
    Released(Fact),
    Later(Later),
}

impl Alignment {
    /// Notes a new fact about a person.
    pub(crate) fn review(&mut self, person: Person) {
        self.to_review.insert(person);
    }

    pub(crate) fn note_obsolete(&mut self, facts: &[Fact]) {
        for fact in facts {
            if let Fact::Access(_, Access::GuestRevoked(person)) = *fact {
                self.wiped.insert(person);
                self.review(person);
            }
        }
    }

    /// Returns the next fact to publish. `is_removed_guest` says whom the command `remove` has removed.
    pub(crate) fn poll(&mut self, guests: &Guests, is_removed_guest: impl Fn(Person) -> bool) -> Option<Missing> {
        loop {
            let person = self.to_review.pop_first()?;
            let was_revoked = self.wiped.remove(&person);
            let has_account = guests.accounts.get(person).is_some();
            if has_account && is_removed_guest(person) {
                return Some(Missing::Later(Later::AccountRemoved(person)));
            }
            let has_stray_seat = guests.accounts.is_removed(person) && guests.seat(person).is_some();
            if has_stray_seat || has_account && was_revoked {
                return Some(Missing::Released(Fact::Access(guests.generation(), Access::GuestRevoked(person))));
            }
        }
    }
}
