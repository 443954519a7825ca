//! Keeps a removed person out of a group whose secret they still have.
//!
//! Ana removes Cy from a group of laptops. Cy could delete his identity, and join again with the old invitation. So from
//! now on the group's secret admits only the identities that Ana knew, which are the *roll*. Anybody else must prove the
//! *pass*, a new secret that invitations carry, and is then added to the roll.
//!
//! Linked members exchange their rolls. Ben, whose laptop was closed, is on the roll, so he gets in with the old secret
//! and learns the rest. If Cy has meanwhile joined through Ben under a new identity, Ben's member now cuts him off.
//!
//! Each removal adds a random *share*, and the pass is derived from all shares. Cy lacks the share of his own removal. So
//! he can neither work out the pass, nor forge a roll that seems to be later than Ana's. See decision 48 in
//! `docs/decisions`.

use std::collections::BTreeSet;
use std::fmt;

use overlay::PeerId;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::crypto::{derive, random};
use crate::secret::Secret;

/// The most identities on a roll. A further one gets in for as long as it has the pass.
const MAX_MEMBERS: usize = 256;

/// The most removals under one secret.
const MAX_REMOVALS: usize = 100;

type Share = [u8; 32];

/// The identities that a group's secret still admits, and the pass for all others.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roll {
    /// The group's secret. A newcomer, who has joined with the pass, needs it to reach members that have missed a removal.
    secret: [u8; 32],
    shares: BTreeSet<Share>,
    /// Another part of the pass, which is drawn anew when two removals have raced.
    salt: Share,
    members: BTreeSet<PeerId>,
}

impl Roll {
    /// The longest valid roll, in bytes.
    pub const MAX_BYTES: usize = 13_000;

    /// Returns the roll of a group that is about to [remove](Self::remove) somebody for the first time.
    pub fn new(secret: &Secret, members: BTreeSet<PeerId>) -> Self {
        Self { secret: *secret.bytes(), shares: BTreeSet::new(), salt: [0; 32], members }
    }

    /// Returns the secret that admits only those who are on the roll.
    pub fn secret(&self) -> Secret {
        Secret::new(Zeroizing::new(self.secret))
    }

    /// Returns the secret that admits anybody.
    pub fn pass(&self) -> Secret {
        let mut parts = Zeroizing::new([self.secret, self.salt].concat());
        parts.extend(self.shares.iter().flatten());
        Secret::new(derive(&parts, b"folkmoot roll v1", b"pass"))
    }

    /// Returns the identities that need no pass.
    pub fn members(&self) -> &BTreeSet<PeerId> {
        &self.members
    }

    /// Returns false for a roll that no member can have made.
    pub fn is_valid(&self) -> bool {
        // Two full rolls may have met.
        (1..=2 * MAX_REMOVALS).contains(&self.shares.len()) && self.members.len() <= MAX_MEMBERS
    }

    /// Takes somebody off the roll, and changes the pass. Returns false if the roll has no room for that.
    #[must_use]
    pub fn remove(&mut self, peer: PeerId) -> bool {
        if self.shares.len() >= MAX_REMOVALS || self.members.len() > MAX_MEMBERS {
            return false;
        }
        self.members.remove(&peer);
        self.shares.insert(*random());
        true
    }

    /// Puts somebody on the roll, if there is room.
    pub fn add(&mut self, peer: PeerId) {
        if self.members.len() < MAX_MEMBERS {
            self.members.insert(peer);
        }
    }

    /// Takes what another member's roll has that this one lacks.
    pub fn merge(&mut self, other: &Self) {
        if self.secret != other.secret {
            return;
        }
        let knows_theirs = self.shares.is_superset(&other.shares);
        let they_know_ours = other.shares.is_superset(&self.shares);
        match (knows_theirs, they_know_ours) {
            (true, true) => {
                self.salt = self.salt.max(other.salt);
                other.members.iter().for_each(|member| self.add(*member));
            }
            // Whoever the other member has admitted meanwhile may be a person whose removal it has missed.
            (true, false) => {}
            (false, true) => self.clone_from(other),
            (false, false) => {
                self.shares.extend(&other.shares);
                self.members.retain(|member| other.members.contains(member));
                // Each of the two removed people may know the other one's share.
                self.salt = *random();
            }
        }
    }
}

/// No log shows a share.
impl fmt::Debug for Roll {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Roll({} members, {} removals)", self.members.len(), self.shares.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANA: u128 = 1;
    const BEN: u128 = 2;
    const CY: u128 = 3;
    const DAN: u128 = 4;
    const STRANGER: u128 = 9;

    fn id(number: u128) -> PeerId {
        PeerId::new(uuid::Uuid::from_u128(number))
    }

    fn ids(numbers: &[u128]) -> BTreeSet<PeerId> {
        numbers.iter().copied().map(id).collect()
    }

    fn without(roll: &Roll, removed: u128) -> Roll {
        let mut roll = roll.clone();
        assert!(roll.remove(id(removed)));
        roll
    }

    fn crew() -> Roll {
        Roll::new(&Secret::random(), ids(&[ANA, BEN, CY, DAN]))
    }

    /// Lets two linked members exchange their rolls until they agree.
    fn meet(one: &mut Roll, other: &mut Roll) {
        for _ in 0..2 {
            let sent = one.clone();
            one.merge(other);
            other.merge(&sent);
        }
        assert_eq!(one, other);
    }

    #[test]
    fn who_joins_with_the_present_pass_stays_and_who_joins_with_a_former_one_does_not() {
        let first = without(&crew(), CY);
        let mut at_ana = first.clone();
        let mut at_ben = first.clone();
        at_ben.add(id(5));
        meet(&mut at_ana, &mut at_ben);
        assert_eq!(at_ana.members, ids(&[ANA, BEN, DAN, 5]));
        assert_eq!(at_ana.pass().id(), first.pass().id());

        at_ana = without(&at_ana, DAN);
        at_ben.add(id(STRANGER));
        meet(&mut at_ana, &mut at_ben);
        assert_eq!(at_ben.members, ids(&[ANA, BEN, 5]));
        assert_ne!(at_ben.pass().id(), first.pass().id());
    }

    #[test]
    fn two_removals_that_race_both_hold_even_if_the_removed_pool_what_they_know() {
        let before = crew();
        let known_to_dan = without(&before, CY);
        let known_to_cy = without(&before, DAN);
        let mut at_ana = known_to_dan.clone();
        let mut at_ben = known_to_cy.clone();
        meet(&mut at_ana, &mut at_ben);
        assert_eq!(at_ana.members, ids(&[ANA, BEN]));

        let pooled = Roll { shares: &known_to_cy.shares | &known_to_dan.shares, ..before };
        for former in [known_to_cy, known_to_dan, pooled] {
            assert_ne!(at_ana.pass().id(), former.pass().id());
        }
    }

    #[test]
    fn a_removed_person_cannot_forge_a_later_roll_at_a_member_that_has_not_heard() {
        let before = crew();
        let mut at_ana = without(&before, CY);
        let mut forged = Roll { salt: [u8::MAX; 32], members: ids(&[ANA, BEN, CY, DAN, STRANGER]), ..before };
        (0..5).for_each(|_| assert!(forged.remove(id(0))));
        let mut at_ben = forged.clone();
        meet(&mut at_ana, &mut at_ben);
        assert_eq!(at_ben.members, ids(&[ANA, BEN, DAN]));
        assert_ne!(at_ben.pass().id(), forged.pass().id());
    }

    #[test]
    fn the_pass_is_what_another_implementation_of_hkdf_derives() {
        let roll = Roll { secret: [1; 32], shares: [[2; 32]].into(), salt: [3; 32], members: ids(&[ANA]) };
        let expected = "191f89d0dabc05f633d1fc422a02e939f60b8bb745d28879bffbbddcaa771628";
        assert_eq!(roll.pass().bytes().map(|byte| format!("{byte:02x}")).concat(), expected);
    }

    #[test]
    fn the_roll_of_another_secret_changes_nothing() {
        let own = without(&crew(), CY);
        let mut merged = own.clone();
        merged.merge(&without(&crew(), ANA));
        assert_eq!(merged, own);
    }

    #[test]
    fn a_full_roll_refuses_a_removal_and_two_full_ones_still_merge() {
        let mut one = Roll::new(&Secret::random(), (0..MAX_MEMBERS as u128).map(id).collect());
        let mut other = one.clone();
        for roll in [&mut one, &mut other] {
            (0..MAX_REMOVALS).for_each(|_| assert!(roll.remove(id(1000))));
            assert!(!roll.remove(id(ANA)));
        }
        meet(&mut one, &mut other);
        assert!(one.is_valid() && overlay::encode(&one).unwrap().len() < Roll::MAX_BYTES);
    }
}
