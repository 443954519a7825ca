//! Replacements of the guest URL, which win against everything that was issued without knowing of them.
//!
//! Each replacement is a fact of its own, and members derive the generation of all facts about guests from the *set* of
//! those that they know. So a generation stands for exactly what its URLs were issued in knowledge of. When two sides of a
//! partition meet, the union of their sets yields a generation above both, which voids both sides' URLs. Fresh URLs in that
//! generation are valid side by side.
//!
//! A generation has 24 bits for the sum of the set's weights, 24 for a hash of the set, and 16 in which members of version
//! 0.1.1 count their own replacements. The first two parts are its *epoch*.
//!
//! Members of version 0.1.1 must pass replacements on, or a member that meets only them could not judge a generation. So a
//! replacement has the form of a [`Fact::Repeated`] that concerns no message, which they keep and which has no effect there.

use std::collections::BTreeSet;

use history::{MessageId, Session};

use crate::fact::Fact;
use crate::id::{MessageKey, Person};

/// The author in the key of a replacement. The key itself is random, and the number of the message is the weight.
const NOBODY: Person = Person([u8::MAX; 6]);

const HASH_BITS: u32 = 24;
const COUNTER_BITS: u32 = 16;

/// The greatest sum of weights. Only a faulty member can reach it, and generations then count as in version 0.1.1.
const MAX_WEIGHT: u64 = (1 << (u64::BITS - HASH_BITS - COUNTER_BITS)) - 1;

/// The replacements that this member knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Revocations {
    known: BTreeSet<Fact>,
    weight: u64,
    hash: u64,
    /// The highest generation that this member has heard of.
    highest: u64,
}

impl Revocations {
    /// Adds a fact, if it is a replacement. Returns false for any other.
    pub(crate) fn add(&mut self, fact: &Fact) -> bool {
        let Fact::Repeated((NOBODY, key), MessageId { number: weight, .. }) = *fact else { return false };
        if self.known.insert(fact.clone()) {
            self.weight = self.weight.saturating_add(weight.max(1)).min(MAX_WEIGHT);
            self.hash ^= u128::from_be_bytes(key.0) as u64;
        }
        true
    }

    /// Adds another one, and returns it. Its weight also makes up for those that the highest generation has and this
    /// member lacks.
    pub(crate) fn create(&mut self, key: MessageKey) -> Fact {
        let weight = 1 + (self.highest >> (HASH_BITS + COUNTER_BITS)).saturating_sub(self.weight);
        let fact =
            Fact::Repeated((NOBODY, key), MessageId { session: Session::new(Default::default()), number: weight });
        self.add(&fact);
        fact
    }

    pub(crate) fn facts(&self) -> impl Iterator<Item = Fact> {
        self.known.iter().cloned()
    }

    /// Returns the first generation of this set's epoch. All lower ones are void.
    pub(crate) fn generation(&self) -> u64 {
        ((self.weight << HASH_BITS) | (self.hash % (1 << HASH_BITS))) << COUNTER_BITS
    }

    /// Returns true if a generation may be adopted. A later epoch must wait until this member has its set, since it may have
    /// missed a replacement in this one. The comparison of facts brings it again.
    pub(crate) fn accepts(&mut self, generation: u64) -> bool {
        self.highest = self.highest.max(generation);
        self.weight == MAX_WEIGHT || generation >> COUNTER_BITS <= self.generation() >> COUNTER_BITS
    }
}
