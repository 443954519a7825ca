//! Makes a replacement of the guest URL win against everything that was issued without knowing of it.
//!
//! `web new` replaces the guest URL if it has leaked. That must work without a quorum, so it spreads as a fact, and
//! members learn of replacements in any order. Every fact about URLs and guests has a *generation*, and a higher
//! generation voids the lower ones.
//!
//! Counting the replacements would not do. Suppose that in a partition Ana replaces the URL twice, and Ben once on the
//! other side. Ana's generation 2 would win, and her URL would survive Ben's replacement, of which she never heard.
//!
//! So each replacement is a fact of its own, and members derive the generation from the *set* of those that they know.
//! When the two sides meet, the union of their sets yields a generation above both, which voids both sides' URLs. Fresh
//! URLs in that generation are valid side by side. See decision 25 in `docs/decisions`.
//!
//! | bits of a generation | contents |
//! | --- | --- |
//! | highest 24 | the sum of the replacements' *weights*, usually 1 each, so that a larger set ranks higher |
//! | next 24 | a hash of the set, which tells different sets of equal weight apart |
//! | lowest 16 | a counter for members of version 0.1.1, which add one for each replacement of their own |
//!
//! The first two parts are the generation's *epoch*.
//!
//! Members of version 0.1.1 must pass replacements on, or a member that meets only them could not judge a generation.
//! So a replacement is disguised as a [`Fact::Repeated`] about no real message, which they keep and which has no effect
//! there.

use std::collections::BTreeSet;

use history::{MessageId, Session};

use crate::fact::Fact;
use crate::id::{MessageKey, Person};

/// The author that marks a [`Fact::Repeated`] as a replacement. The rest of its key is random, and the number of its
/// message is the weight.
const NOBODY: Person = Person([u8::MAX; 6]);

/// The width of the set's hash in a generation.
const HASH_BITS: u32 = 24;
/// The width of the counter of version 0.1.1, below the hash.
const COUNTER_BITS: u32 = 16;

/// The greatest sum of weights that fits a generation. Only a faulty member can reach it, and generations are then
/// simply counted, as in version 0.1.1.
const MAX_WEIGHT: u64 = (1 << (u64::BITS - HASH_BITS - COUNTER_BITS)) - 1;

/// The replacements that this member knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Revocations {
    known: BTreeSet<Fact>,
    /// The sum of their weights.
    weight: u64,
    /// The XOR of their random keys, which does not depend on the order in which they arrived.
    hash: u64,
    /// The highest generation that this member has heard of, even if it did not accept it.
    highest: u64,
}

impl Revocations {
    /// Adds a fact to the set if it is a replacement. Returns true if it is one, even if it was known.
    pub(crate) fn add(&mut self, fact: &Fact) -> bool {
        let Fact::Repeated((NOBODY, key), MessageId { number: weight, .. }) = *fact else { return false };
        let is_new = self.known.insert(fact.clone());
        if is_new {
            // Each counts for at least 1, or a larger set could have a lower generation.
            self.weight = self.weight.saturating_add(weight.max(1)).min(MAX_WEIGHT);
            self.hash ^= u128::from_be_bytes(key.0) as u64;
        }
        true
    }

    /// Makes a replacement with a random key, adds it, and returns it for publishing.
    pub(crate) fn create(&mut self, key: MessageKey) -> Fact {
        // This member may have heard of a generation without getting all its replacements. The weight makes up for
        // those, so that the result outranks that generation too.
        let highest_weight = self.highest >> (HASH_BITS + COUNTER_BITS);
        let weight = 1 + highest_weight.saturating_sub(self.weight);
        let no_message = MessageId { session: Session::new(Default::default()), number: weight };
        let fact = Fact::Repeated((NOBODY, key), no_message);
        self.add(&fact);
        fact
    }

    /// Returns all known replacements.
    pub(crate) fn facts(&self) -> impl Iterator<Item = Fact> {
        self.known.iter().cloned()
    }

    /// Returns the first generation of this set's epoch. All lower ones are void.
    pub(crate) fn generation(&self) -> u64 {
        let epoch = (self.weight << HASH_BITS) | (self.hash % (1 << HASH_BITS));
        epoch << COUNTER_BITS
    }

    /// Notes that a fact has this generation, and returns true if that fact may be applied. It holds back only
    /// generations that are too high. Dropping the void ones is up to the caller.
    pub(crate) fn accepts(&mut self, generation: u64) -> bool {
        self.highest = self.highest.max(generation);
        // A later epoch may have been made without knowing of a replacement in this set, so its URLs cannot be trusted
        // until its own set has arrived. Nothing is lost, because members keep comparing their facts.
        let is_later_epoch = generation >> COUNTER_BITS > self.generation() >> COUNTER_BITS;
        // At the greatest weight no set can yield a higher one, so waiting would not help.
        !is_later_epoch || self.weight == MAX_WEIGHT
    }
}
