//! Says whose token a caller has shown.
//!
//! A person has one first link, from whose hash their [`Person`] comes. Their browsers' tokens and their later links
//! are [grants](crate::access::sign_ins). All of them work only while the person may sign in at all.

use super::{EndedLink, Guests};
use crate::access::sign_ins::{BrowserKind, Holder, SignInFact};
use crate::id::{Person, Token};

impl Guests {
    /// Returns the person whom a token belongs to, unless a sign-out has ended it. They may have lapsed or been
    /// removed.
    pub(crate) fn holder(&self, token: Token) -> Option<Person> {
        self.owner(token).filter(|person| !self.is_signed_out(token, *person))
    }

    /// Explains a token that is refused, if its person was not removed.
    #[doc(hidden)]
    pub fn ended_link(&self, token: Token) -> Option<EndedLink> {
        let person = self.sign_ins.grant(token).map_or(token.person(), |grant| grant.slot.person);
        if self.accounts.successor(person).is_some() {
            return if self.is_removed(person) { None } else { Some(EndedLink::Replaced) };
        }
        let person = self.owner(token).filter(|person| !self.is_revoked(*person))?;
        if self.is_signed_out(token, person) {
            Some(EndedLink::SignedOut)
        } else {
            self.lapsed(person).map(|_| EndedLink::Lapsed)
        }
    }

    /// Returns true if a token was issued to a browser, and so is no link.
    #[doc(hidden)]
    pub fn is_browser_token(&self, token: Token) -> bool {
        self.sign_ins.grant(token).is_some_and(|grant| grant.holder != Holder::Link)
    }

    /// Returns true if a browser of another kind is signed in as a person, apart from the one with this token.
    #[doc(hidden)]
    pub fn has_other_device(&self, token: Token, browser: BrowserKind) -> bool {
        let Some(person) = self.holder(token) else { return false };
        let own = self.sign_ins.grant(token).map(|grant| grant.holder);
        let is_other = |holder| ![Some(Holder::Link), Some(Holder::Browser(browser)), own].contains(&Some(holder));
        self.sign_ins.grants_of(person).any(|grant| is_other(grant.holder) && self.sign_ins.is_valid(grant))
    }

    /// Returns true for a grant or a sweep whose person can never sign in again, so that it can be dropped.
    pub(crate) fn is_spent(&self, fact: &SignInFact) -> bool {
        let (person, generation) = match fact {
            SignInFact::Granted(grant) => (grant.slot.person, grant.generation),
            SignInFact::Swept(sweep) => (sweep.person, sweep.generation),
        };
        // The browsers of a renewed account must still learn why they are refused, so their grants stay.
        if self.has_had_account(person) {
            let current = self.accounts.successor(person).unwrap_or(person);
            return self.accounts.removed_for_good.contains(&current);
        }
        generation < self.generation
    }

    /// Returns the person whom a token was issued to.
    fn owner(&self, token: Token) -> Option<Person> {
        if let Some(grant) = self.sign_ins.grant(token) {
            return Some(grant.slot.person);
        }
        // A `Person` is public and has only six bytes, so it takes the whole hash to prove that the token is theirs.
        let person = token.person();
        let registered = self.registration(person).map(|registration| registration.digest);
        let digest = registered.or(self.accounts.get(person).map(|account| account.digest))?;
        if digest == token.digest() { Some(person) } else { None }
    }

    fn is_signed_out(&self, token: Token, owner: Person) -> bool {
        match self.sign_ins.grant(token) {
            Some(grant) => !self.sign_ins.is_valid(grant),
            // Below level 4, browsers still need the first link, because members of 0.1.6 know no other token.
            None => self.is_at_level_4 && self.sign_ins.round(owner) > 0,
        }
    }
}
