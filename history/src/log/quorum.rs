//! The quorums of a configuration: a majority, or the half that has the tie-breaker.
//!
//! With majorities alone, a group of two could never go on after losing one, because the survivor could not even decide
//! to vote alone. So each configuration names one voter as its tie-breaker. If a and b vote and a is the tie-breaker, a
//! alone can become the leader and decide a configuration without b. The voter b alone cannot, so the two sides of a
//! partition never both go on. Ordinary entries always need a majority.
//!
//! This is dynamic-linear voting (Jajodia and Mutchler, 1990). See decision 6 in `docs/decisions`.

use super::entry::{Config, Peer};
use super::limits::MAX_VOTERS;

/// The kinds of quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QuorumRule {
    /// More than half of the voters, for a record or a note.
    Strict,
    /// Half of the voters with the tie-breaker, or more than half, for a configuration or a prepare. Any two such
    /// halves share the tie-breaker, and each shares a voter with any majority. So no quorum misses the decision of
    /// another.
    TieBroken,
}

impl<P: Peer> Config<P> {
    /// Returns a configuration of these voters, the highest-ranked first, or `None` if there are none.
    pub(crate) fn of(ranked: &[P]) -> Option<Self> {
        let tie_breaker = *ranked.first()?;
        let mut voters = ranked.to_vec();
        voters.sort_unstable();
        voters.dedup();
        Some(Self { voters, tie_breaker, fork: None })
    }

    /// Returns true if the voters for which `agrees` holds are a quorum.
    pub(crate) fn is_quorum(&self, rule: QuorumRule, agrees: impl Fn(P) -> bool) -> bool {
        let agreed = self.voters.iter().filter(|voter| agrees(**voter)).count();
        self.suffices(rule, agreed, || agrees(self.tie_breaker))
    }

    /// Returns the greatest length that a quorum has acknowledged. `acked` is the length that each voter acknowledged.
    pub(crate) fn quorum_index(&self, rule: QuorumRule, acked: impl Fn(P) -> u64) -> u64 {
        let lengths: Vec<u64> = self.voters.iter().map(|voter| acked(*voter)).collect();
        let is_carried = |len: &u64| {
            let agreed = lengths.iter().filter(|other| *other >= len).count();
            self.suffices(rule, agreed, || acked(self.tie_breaker) >= *len)
        };
        lengths.iter().copied().filter(is_carried).max().unwrap_or(0)
    }

    fn suffices(&self, rule: QuorumRule, agreed: usize, has_tie_breaker: impl FnOnce() -> bool) -> bool {
        match rule {
            _ if 2 * agreed > self.voters.len() => true,
            QuorumRule::TieBroken => 2 * agreed == self.voters.len() && has_tie_breaker(),
            QuorumRule::Strict => false,
        }
    }

    pub(crate) fn has(&self, peer: P) -> bool {
        self.voters.binary_search(&peer).is_ok()
    }

    /// Returns true if an honest leader could have made this configuration.
    pub(crate) fn is_sound(&self) -> bool {
        (1..=MAX_VOTERS).contains(&self.voters.len())
            && self.voters.is_sorted_by(|a, b| a < b)
            && self.has(self.tie_breaker)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn four() -> Config<u8> {
        Config::of(&[3, 1, 2, 4]).expect("four voters")
    }

    #[test]
    fn a_record_needs_more_than_half() {
        assert!(!four().is_quorum(QuorumRule::Strict, |voter| voter == 3 || voter == 1));
        assert!(four().is_quorum(QuorumRule::Strict, |voter| voter != 3));
    }

    #[test]
    fn half_with_the_tie_breaker_carries_a_configuration_and_the_other_half_does_not() {
        assert!(four().is_quorum(QuorumRule::TieBroken, |voter| voter == 3 || voter == 1));
        assert!(!four().is_quorum(QuorumRule::TieBroken, |voter| voter == 2 || voter == 4));
    }

    #[test]
    fn an_acknowledgement_of_somebody_else_counts_for_nothing() {
        assert!(!four().is_quorum(QuorumRule::TieBroken, |voter| voter > 4));
    }

    #[test]
    fn carried_is_the_greatest_length_that_enough_have() {
        let acked = |voter: u8| [0, 9, 7, 5, 3][usize::from(voter)];
        assert_eq!(four().quorum_index(QuorumRule::Strict, acked), 5);
        assert_eq!(four().quorum_index(QuorumRule::TieBroken, acked), 5);
        assert_eq!(four().quorum_index(QuorumRule::TieBroken, |voter| if voter == 3 { 9 } else { acked(voter) }), 9);
    }

    #[test]
    fn what_no_leader_makes_is_not_sound() {
        let config = |voters: &[u8], tie_breaker| Config { voters: voters.to_vec(), tie_breaker, fork: None };
        assert!(config(&[1, 2], 2).is_sound());
        for unsound in [config(&[], 1), config(&[2, 1], 1), config(&[1, 1], 1), config(&[1, 2], 3)] {
            assert!(!unsound.is_sound(), "{unsound:?}");
        }
        assert!(!config(&[1, 2, 3, 4, 5, 6, 7, 8], 1).is_sound());
    }
}
