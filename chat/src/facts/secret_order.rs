//! The order in which a group has used its secrets, which tells even a newcomer that an invitation is outdated.
//!
//! A secret's generation is one more than the greatest that its first user knew. Going back to a secret does not raise
//! its generation, so a rotation can be abandoned and repeated.

use std::collections::BTreeMap;

use crate::guests::SecretTag;

#[derive(Clone, Debug, Default)]
pub(crate) struct SecretOrder(BTreeMap<SecretTag, u64>);

impl SecretOrder {
    /// Keeps a secret's greatest generation, because a new host counts from zero until it has the group's facts.
    pub(crate) fn add(&mut self, secret: SecretTag, generation: u64) {
        let known = self.0.entry(secret).or_default();
        *known = generation.max(*known);
    }

    /// Returns the generation for a secret that has none yet.
    pub(crate) fn generation_for(&self, secret: SecretTag) -> Option<u64> {
        let next = self.0.values().max().map_or(0, |latest| latest.saturating_add(1));
        (!self.0.contains_key(&secret)).then_some(next)
    }

    /// Returns false if either secret is unknown.
    pub(crate) fn is_older(&self, secret: SecretTag, than: SecretTag) -> bool {
        self.0.get(&secret).zip(self.0.get(&than)).is_some_and(|(one, other)| one < other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: SecretTag = [2; 5];
    const NEW: SecretTag = [1; 5];

    fn after_using(secrets: &[SecretTag]) -> SecretOrder {
        let mut order = SecretOrder::default();
        for secret in secrets {
            if let Some(generation) = order.generation_for(*secret) {
                order.add(*secret, generation);
            }
        }
        order
    }

    #[test]
    fn neither_an_abandoned_rotation_nor_a_new_host_changes_the_order() {
        let mut order = after_using(&[OLD, NEW, OLD]);
        order.add(NEW, 0);
        assert!(order.is_older(OLD, NEW));
        assert!(!order.is_older(NEW, OLD));
    }

    #[test]
    fn an_unknown_secret_is_neither_older_nor_newer() {
        let order = after_using(&[OLD]);
        assert!(!order.is_older(OLD, NEW));
        assert!(!order.is_older(NEW, OLD));
    }
}
