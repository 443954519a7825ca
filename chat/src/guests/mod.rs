//! Decides who may chat in a browser.
//!
//! Such a *guest* runs no member of the group, and shows a *token* instead. Take Ana:
//!
//! 1. She opens the *guest URL*, called a *link* in the code. Its token is shared, and admits her as a newcomer.
//! 2. She picks a name and gets a token of her own. The start of its hash is her [`Person`]. Her *registration* records
//!    the whole hash, her name, the member that serves her and the link by which she came.
//! 3. With that token, any member lets her in again, until she is *revoked* or her link ends. So ending a leaked link
//!    also shuts out everybody who came by it.
//!
//! Ben has an *account*, which is a registration and a reserved name. When his link ends, the account has *lapsed*. A
//! member can *confirm* it, which keeps his token, or *renew* it, which gives him another.
//!
//! Revoking must work without a quorum, so none of this is in the log. It follows from facts, which members take in any
//! order. Each fact about links and registrations belongs to a *generation*. The command `web new` begins a higher one,
//! which voids all of them at once.
//!
//! This file has the registrations and takes the facts. `urls` has the questions about links, `accounts` those
//! about accounts, and `tokens` those about the further tokens that a person's browsers have.

mod accounts;
mod tokens;
mod urls;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use group::Name;
use overlay::PeerId;

use crate::access::accounts::Accounts;
use crate::access::sign_ins::SignIns;
use crate::fact::{Access, Fact, Registration};
use crate::id::{Person, Token};

/// The id of one of the group's secrets. A member accepts several while the group changes from one to the next.
pub type SecretTag = [u8; 5];

/// Returns the id that stands for no member, as the home of an account that nobody serves.
pub(crate) fn nowhere() -> PeerId {
    PeerId::new(Default::default())
}

/// Why a token is refused, although the person was not removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EndedLink {
    /// It has ended with its guest URL, and a member can confirm it.
    Lapsed,
    /// The account has a newer one.
    Replaced,
    /// Its person has signed out, here or in another browser.
    SignedOut,
}

/// The guests of a group, as far as one member knows.
#[derive(Clone, Debug, Default)]
pub struct Guests {
    /// The highest generation of any fact that was applied. The links and registrations are all of this one.
    generation: u64,
    /// The token of each guest URL, with the secret under which it was issued.
    links: BTreeSet<(Token, SecretTag)>,
    revoked_links: BTreeSet<Token>,
    /// The guests, divided by the first byte of their `Person`. This whole value is shared with its readers, so a
    /// change is made to a copy. That has to clone only the part that changes.
    parts: BTreeMap<u8, Arc<Part>>,
    registration_count: usize,
    /// The secrets that this member accepts, the one in use first. It honours no URL that was issued under another.
    secrets: Vec<SecretTag>,
    /// The facts about accounts, which belong to no generation.
    pub(crate) accounts: Arc<Accounts>,
    /// The tokens of browsers. Those of accounts outlast a generation too.
    pub(crate) sign_ins: Arc<SignIns>,
    /// Retiring a guest URL and ending a first link wait for this, because members of 0.1.6 would do neither.
    pub(crate) is_at_level_4: bool,
}

/// The guests whose `Person` begins with one byte.
#[derive(Clone, Debug, Default)]
struct Part {
    registrations: BTreeMap<Person, Registration>,
    /// These are kept apart from the registrations, so that a revocation wins whether it arrives before or after a
    /// registration.
    revoked: BTreeSet<Person>,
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
    /// Returns who has a token, unless it is unknown, revoked, or that of a closed or retired URL. Such a URL keeps
    /// newcomers out, but not those who are guests already.
    pub fn admit(&self, token: Token) -> Option<Bearer> {
        if self.is_link(token) {
            let is_shut = self.is_closed() || self.is_retired(token);
            return if is_shut { None } else { Some(Bearer::Newcomer) };
        }
        self.get(self.holder(token)?).map(Bearer::Guest)
    }

    /// Returns a guest, unless they are revoked or their guest URL has ended.
    pub fn get(&self, person: Person) -> Option<Guest> {
        let registration = self.valid_registration(person)?;
        Some(Guest { person, name: registration.name.clone(), home: registration.home, version: registration.version })
    }

    /// Returns all guests whose tokens are valid.
    pub fn iter(&self) -> impl Iterator<Item = Guest> {
        self.parts.values().flat_map(|part| part.registrations.keys()).filter_map(|person| self.get(*person))
    }

    /// Returns true if a former guest's access has ended for good, and not only while this member lacks a secret.
    pub fn has_ended(&self, person: Person) -> bool {
        // A former guest without a registration has lost it to a higher generation. A link whose secret this member
        // does not accept is not counted, because that secret may still arrive.
        self.is_revoked(person)
            || self.registration(person).is_none_or(|registration| self.revoked_links.contains(&registration.link))
    }

    /// Returns true if this identity was revoked. The removal or renewal of an account counts too, and unlike a plain
    /// revocation it outlasts the generation.
    pub(crate) fn is_revoked(&self, person: Person) -> bool {
        self.accounts.is_removed(person)
            || self.parts.get(&person.0[0]).is_some_and(|part| part.revoked.contains(&person))
    }

    /// Returns a guest's registration, even if it admits them no more.
    pub(crate) fn registration(&self, person: Person) -> Option<&Registration> {
        self.parts.get(&person.0[0])?.registrations.get(&person)
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    /// Returns the number of links and registrations, which share one limit.
    pub(crate) fn len(&self) -> usize {
        self.links.len() + self.registration_count
    }

    /// Returns true if a known fact makes this one obsolete, so that it must not be applied.
    pub(crate) fn supersedes(&self, generation: u64, access: &Access) -> bool {
        // Of two registrations of one guest the greater wins, so members agree in whatever order they hear of them. For
        // one token they compare by `version` first, so a move or a new name wins over the state before it.
        let is_older_registration =
            matches!(access, Access::Guest(offered) if self.registration(offered.person()) > Some(offered));
        generation < self.generation || (generation == self.generation && is_older_registration)
    }

    /// Applies a fact. The caller has checked with `supersedes` that it is not obsolete, and has accepted its
    /// generation. Returns the facts that it makes obsolete, for the caller to delete.
    pub(crate) fn apply(&mut self, generation: u64, access: Access) -> Vec<Fact> {
        let mut obsolete = if generation > self.generation { self.begin_generation(generation) } else { Vec::new() };
        match access {
            Access::Link(token, secret) => _ = self.links.insert((token, secret)),
            Access::LinkRevoked(token) => _ = self.revoked_links.insert(token),
            Access::GuestRevoked(person) => _ = self.part(person).revoked.insert(person),
            Access::Guest(registration) => {
                match self.part(registration.person()).registrations.insert(registration.person(), registration) {
                    Some(former) => obsolete.push(Fact::Access(generation, Access::Guest(former))),
                    None => self.registration_count += 1,
                }
            }
        }
        obsolete
    }

    /// Forgets all links, registrations and revocations, and returns their facts. Accounts and secrets stay.
    fn begin_generation(&mut self, generation: u64) -> Vec<Fact> {
        let next = Self {
            generation,
            secrets: self.secrets.clone(),
            accounts: self.accounts.clone(),
            sign_ins: self.sign_ins.clone(),
            is_at_level_4: self.is_at_level_4,
            ..Self::default()
        };
        let former = std::mem::replace(self, next);
        let mut obsolete: Vec<Fact> = former.link_facts().collect();
        for Part { registrations, revoked } in former.parts.into_values().map(Arc::unwrap_or_clone) {
            let guests =
                registrations.into_values().map(Access::Guest).chain(revoked.into_iter().map(Access::GuestRevoked));
            obsolete.extend(guests.map(|access| Fact::Access(former.generation, access)));
        }
        obsolete
    }

    /// Returns a guest's registration, if it admits them.
    fn valid_registration(&self, person: Person) -> Option<&Registration> {
        let registration = self.registration(person)?;
        let admits = !self.is_revoked(person) && self.is_valid_link(registration.link);
        if admits { Some(registration) } else { None }
    }

    /// Returns the part of a guest for a change, after cloning it if it is shared.
    fn part(&mut self, person: Person) -> &mut Part {
        Arc::make_mut(self.parts.entry(person.0[0]).or_default())
    }
}
