//! Random removals and invitations among laptops that meet only in pairs, so that each misses much of the rest.
//!
//! A model follows who has heard of which removal. Removed people go on meeting whoever lets them, and try every secret
//! that they learn.

use std::collections::BTreeSet;

use overlay::PeerId;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use secure::{Roll, Secret, SecretId, Secrets};

use super::Keys;

const FOUNDERS: usize = 5;
const STEPS: usize = 40;

struct Laptop {
    id: PeerId,
    keys: Keys,
    /// The numbers of the removals that it has heard of.
    heard: BTreeSet<usize>,
    /// True if somebody has made a removal without knowing this laptop, so that it needs a new invitation.
    is_unconfirmed: bool,
}

struct World {
    laptops: Vec<Laptop>,
    /// The laptop that each removal has removed.
    removals: Vec<usize>,
    dice: SmallRng,
}

#[test]
fn a_laptop_refuses_whom_it_has_heard_to_be_removed_and_locks_nobody_else_out() {
    let mut refusals = 0;
    for seed in testkit::seeds("ROLL", 2000, 500) {
        let mut world = World::new(seed);
        for _ in 0..STEPS {
            world.step();
            refusals += world.check_removals().unwrap_or_else(|why| panic!("ROLL_SEED={seed}: {why}"));
        }
        assert!(world.comes_together(), "ROLL_SEED={seed}: somebody is locked out");
    }
    assert!(refusals > 0, "nobody was removed, so the runs show nothing");
}

impl World {
    fn new(seed: u64) -> Self {
        let secret = Secret::random();
        let laptops = (0..FOUNDERS).map(|_| Laptop::new(secret.clone())).collect();
        Self { laptops, removals: Vec::new(), dice: SmallRng::seed_from_u64(seed) }
    }

    fn step(&mut self) {
        let [one, other] = [(); 2].map(|()| self.dice.random_range(0..self.laptops.len()));
        match self.dice.random_range(0..10) {
            // The first founder stays, so that there is a group at the end.
            0 if one != other && other != 0 && !self.removals.contains(&one) => self.remove(one, other),
            1 if !self.removals.contains(&one) => self.invite(one),
            _ if one != other => _ = self.meet(one, other),
            _ => {}
        }
    }

    fn remove(&mut self, remover: usize, removed: usize) {
        let keys = &self.laptops[remover].keys;
        let founders = self.laptops[..FOUNDERS].iter().map(|laptop| laptop.id).collect();
        let mut roll = keys.kept().map_or_else(|| Roll::new(keys.own().first(), founders), |kept| kept.roll.clone());
        assert!(roll.remove(self.laptops[removed].id));
        for laptop in &mut self.laptops {
            laptop.is_unconfirmed |= !roll.members().contains(&laptop.id);
        }
        self.laptops[remover].take(&roll);
        self.laptops[remover].heard.insert(self.removals.len());
        self.removals.push(removed);
    }

    fn invite(&mut self, inviter: usize) {
        let host = &self.laptops[inviter];
        let mut newcomer = Laptop::new(host.keys.open().first().clone());
        newcomer.is_unconfirmed = host.is_unconfirmed || host.heard.len() < self.removals.len();
        self.laptops.push(newcomer);
        assert!(self.meet(self.laptops.len() - 1, inviter), "a new invitation is refused");
    }

    /// Lets one laptop dial another, and exchange rolls with it. Returns true if their link lasts.
    fn meet(&mut self, dialler: usize, acceptor: usize) -> bool {
        let [one, other] = self.laptops.get_disjoint_mut([dialler, acceptor]).expect("they are two");
        let mut proofs = one.keys.for_dialling().into_iter().map(|secret| secret.id());
        let Some(proof) = proofs.find(|proof| other.knows(*proof)) else { return false };
        if !(one.keys.admits(other.id, proof) && other.keys.admits(one.id, proof)) {
            return false;
        }
        one.enrol(other.id);
        other.enrol(one.id);
        (0..2).all(|_| one.tell(other, proof) && other.tell(one, proof))
    }

    /// Checks that no secret helps a removed person, under any identity, at a laptop that has heard of their removal.
    /// Returns the number of refusals.
    fn check_removals(&self) -> Result<usize, String> {
        let stranger = PeerId::random();
        let mut refusals = 0;
        for (number, laptop) in self.laptops.iter().enumerate() {
            for removed in laptop.heard.iter().map(|removal| self.removals[*removal]).filter(|it| *it != number) {
                let Laptop { id, keys, .. } = &self.laptops[removed];
                for proof in keys.all().map(Secret::id).filter(|proof| laptop.knows(*proof)) {
                    if laptop.keys.admits(*id, proof) || laptop.keys.admits(stranger, proof) {
                        return Err(format!("laptop {number} admits {removed}, of whose removal it has heard"));
                    }
                    refusals += 1;
                }
            }
        }
        Ok(refusals)
    }

    /// Lets all who should still be in the group meet. Returns true if each then has a link to each.
    fn comes_together(&mut self) -> bool {
        let staying =
            (0..self.laptops.len()).filter(|it| !self.removals.contains(it) && !self.laptops[*it].is_unconfirmed);
        let staying: Vec<usize> = staying.collect();
        (0..5).any(|_| {
            let mut are_linked = true;
            for one in &staying {
                for other in staying.iter().filter(|other| *other != one) {
                    are_linked &= self.meet(*one, *other);
                }
            }
            are_linked
        })
    }
}

impl Laptop {
    fn new(secret: Secret) -> Self {
        let keys = Keys::new(Secrets::new(secret), None);
        Self { id: PeerId::random(), keys, heard: BTreeSet::new(), is_unconfirmed: false }
    }

    fn knows(&self, proof: SecretId) -> bool {
        self.keys.all().any(|secret| secret.id() == proof)
    }

    fn take(&mut self, roll: &Roll) {
        if let Some(keys) = self.keys.with_roll(roll) {
            self.keys = keys;
        }
    }

    fn enrol(&mut self, peer: PeerId) {
        if let Some(mut roll) = self.keys.kept().map(|kept| kept.roll.clone()) {
            roll.add(peer);
            self.take(&roll);
        }
    }

    /// Sends the roll over a link. Returns false if either end has ended that link.
    fn tell(&self, other: &mut Self, proof: SecretId) -> bool {
        if !(self.keys.admits(other.id, proof) && other.keys.admits(self.id, proof)) {
            return false;
        }
        if let Some(kept) = self.keys.kept() {
            other.take(&kept.roll);
            other.heard.extend(&self.heard);
        }
        true
    }
}
