//! Gives each browser a token of its own, so that signing out can revoke it.
//!
//! Ana opens her *link* on a borrowed computer. The browser exchanges it for a token, and the member publishes a
//! [`Grant`] with that token's hash. When she signs out, the grant is marked as ended.
//!
//! That is not enough, because her link is in the browser's history, and the browser may have another token for another
//! member's address. So the sign-out also publishes a [`Sweep`]. It begins a new *round*, and ends all links of earlier
//! rounds, and the tokens that they gave to this kind of browser. Her phone stays signed in, and can show a link of the
//! new round, which is a grant too. Her first link belongs to round 0.
//!
//! These facts must not grow with each sign-in. So a member has a few *slots* for each person, and a new grant replaces
//! an ended one. Only that member fills its slots, so two sign-ins on both sides of a partition never replace each
//! other. See decision 47 in `docs/decisions`.

use std::collections::{BTreeMap, BTreeSet};

use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::{Person, Token};

/// The most tokens and links that one member has issued to one person. A further one replaces the oldest.
pub(crate) const MAX_SLOTS: u8 = 32;

/// A browser's make and operating system, as a number. Two installations of one kind cannot be told apart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct BrowserKind(pub u8);

/// What a token was issued as.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Holder {
    /// A link, for which any browser can get a token.
    Link,
    Browser(BrowserKind),
}

/// The place of a grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Slot {
    pub(crate) person: Person,
    pub(crate) issuer: PeerId,
    pub(crate) number: u8,
}

/// A further token of a person. Of two grants in one slot the greater counts, so the order of the fields matters.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Grant {
    pub(crate) slot: Slot,
    /// It is greater than that of the slot's former grant, and is usually the time of issue in milliseconds.
    pub(crate) version: u64,
    pub(crate) is_ended: bool,
    /// The hash of the token.
    pub(crate) digest: [u8; 32],
    pub(crate) holder: Holder,
    pub(crate) round: u64,
    /// The generation of the guest URL at the time. A plain guest ends with it, and then this fact can go.
    pub(crate) generation: u64,
}

/// A sign-out on somebody else's computer. Of two for one person and kind of browser, the greater counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Sweep {
    pub(crate) person: Person,
    pub(crate) browser: BrowserKind,
    /// The round that it begins.
    pub(crate) round: u64,
    /// As in a [`Grant`].
    pub(crate) generation: u64,
}

/// A fact about a person's tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum SignInFact {
    Granted(Grant),
    Swept(Sweep),
}

/// The grants and sweeps that count, as far as one member knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct SignIns {
    grants: BTreeMap<Slot, Grant>,
    /// The slots by the hashes of their tokens. Two members may have granted the same link.
    slots: BTreeSet<([u8; 32], Slot)>,
    sweeps: BTreeMap<(Person, BrowserKind), Sweep>,
}

impl Slot {
    /// Returns the least slot of a person, at which a search begins.
    fn first(person: Person) -> Self {
        Self { person, issuer: PeerId::new(Default::default()), number: 0 }
    }
}

impl SignIns {
    // Questions.

    /// Returns the grant of a token, even if it admits nobody any more.
    pub(crate) fn grant(&self, token: Token) -> Option<&Grant> {
        let digest = token.digest();
        let (found, slot) = self.slots.range((digest, Slot::first(Person([0; 6])))..).next()?;
        if *found == digest { self.grants.get(slot) } else { None }
    }

    /// Returns true unless a sign-out has ended a grant.
    pub(crate) fn is_valid(&self, grant: &Grant) -> bool {
        let person = grant.slot.person;
        let first_valid_round = match grant.holder {
            Holder::Link => self.round(person),
            Holder::Browser(kind) => self.sweeps.get(&(person, kind)).map_or(0, |sweep| sweep.round),
        };
        !grant.is_ended && first_valid_round <= grant.round
    }

    /// Returns a person's present round.
    pub(crate) fn round(&self, person: Person) -> u64 {
        let sweeps = self.sweeps.range((person, BrowserKind(0))..=(person, BrowserKind(u8::MAX)));
        sweeps.map(|(_, sweep)| sweep.round).max().unwrap_or(0)
    }

    /// Returns a person's grants, at all members.
    pub(crate) fn grants_of(&self, person: Person) -> impl Iterator<Item = &Grant> {
        self.grants.range(Slot::first(person)..).map(|(_, grant)| grant).take_while(move |it| it.slot.person == person)
    }

    /// Returns the slot for a member's next grant, and the least version that this must have.
    pub(crate) fn free_slot(&self, person: Person, issuer: PeerId, holder: Holder) -> (Slot, u64) {
        let own: Vec<&Grant> = self.grants_of(person).filter(|grant| grant.slot.issuer == issuer).collect();
        let mut replaced = own.iter().find(|grant| !self.is_valid(grant));
        if replaced.is_none() {
            let mut slots = (0..MAX_SLOTS).map(|number| Slot { person, issuer, number });
            if let Some(unused) = slots.find(|slot| !self.grants.contains_key(slot)) {
                return (unused, 0);
            }
            // Slots fill up when somebody keeps closing private windows without signing out. That must not cost them
            // the sign-in of their phone, so a token of the same kind goes first.
            replaced = own.iter().min_by_key(|grant| (grant.holder != holder, grant.version));
        }
        let replaced = replaced.expect("all slots are in use");
        (replaced.slot, replaced.version.saturating_add(1))
    }

    // Facts.

    /// Returns true if a known fact has replaced this one.
    pub(crate) fn supersedes(&self, fact: &SignInFact) -> bool {
        match fact {
            SignInFact::Granted(grant) => self.grants.get(&grant.slot) > Some(grant),
            SignInFact::Swept(sweep) => self.sweeps.get(&(sweep.person, sweep.browser)) > Some(sweep),
        }
    }

    /// Takes a fact that is not superseded, and returns the one that it replaces.
    pub(crate) fn add(&mut self, fact: SignInFact) -> Option<SignInFact> {
        let former = self.remove(&fact);
        match fact {
            SignInFact::Granted(grant) => {
                self.grants.insert(grant.slot, grant);
                self.slots.insert((grant.digest, grant.slot));
            }
            SignInFact::Swept(sweep) => _ = self.sweeps.insert((sweep.person, sweep.browser), sweep),
        }
        former
    }

    /// Empties the place of a fact, and returns what was there.
    pub(crate) fn remove(&mut self, fact: &SignInFact) -> Option<SignInFact> {
        match fact {
            SignInFact::Granted(grant) => {
                let former = self.grants.remove(&grant.slot)?;
                self.slots.remove(&(former.digest, former.slot));
                Some(SignInFact::Granted(former))
            }
            SignInFact::Swept(sweep) => self.sweeps.remove(&(sweep.person, sweep.browser)).map(SignInFact::Swept),
        }
    }

    /// Returns all facts that count.
    pub(crate) fn facts(&self) -> impl Iterator<Item = SignInFact> {
        let grants = self.grants.values().copied().map(SignInFact::Granted);
        grants.chain(self.sweeps.values().copied().map(SignInFact::Swept))
    }
}
