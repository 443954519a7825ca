//! The peers that may not be linked, although they have proved the group's secret.
//!
//! The secret alone does not settle who may come in. If the group removes Eve's member, that still has the secret, and
//! is barred by its id. An operator can also list the only ids that are allowed. And a peer whose history cannot be
//! mixed with this one's is foreign, and gets only one link in each run, over which it learns why.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::Unreachable;
use crate::peer::{Incarnation, PeerId};
use crate::refusal::Refusal;

/// The rules about single peers. Without any, everybody may be linked.
#[derive(Debug, Default)]
pub(super) struct Access {
    /// The peers that the group has removed, each with the number of that decision.
    barred: BTreeMap<PeerId, u64>,
    /// The only peers that may be linked, if there is a list.
    allowed: Option<BTreeSet<PeerId>>,
    /// The peers whose history cannot be mixed with this one's, each with its last run that had a link.
    foreign: BTreeMap<PeerId, Option<Incarnation>>,
}

impl Access {
    pub(super) fn set_barred(&mut self, barred: BTreeMap<PeerId, u64>) {
        self.barred = barred;
    }

    pub(super) fn set_allowed(&mut self, allowed: Option<BTreeSet<PeerId>>) {
        self.allowed = allowed;
    }

    pub(super) fn set_foreign(
        &mut self,
        foreign: BTreeSet<PeerId>,
        linked_run: impl Fn(PeerId) -> Option<Incarnation>,
    ) {
        let last_run = |peer| linked_run(peer).or_else(|| *self.foreign.get(&peer)?);
        self.foreign = foreign.into_iter().map(|peer| (peer, last_run(peer))).collect();
    }

    /// Gives each run of a foreign peer one link, over which it learns why it is refused.
    pub(super) fn handle_hello(&mut self, peer: PeerId, run: Incarnation) {
        if self.foreign.get(&peer).is_some_and(|told| *told != Some(run)) {
            self.foreign.remove(&peer);
        }
    }

    /// Returns the reason why a peer may not be linked, if there is one.
    pub(super) fn refusal(&self, peer: PeerId) -> Option<Refusal> {
        if self.barred.contains_key(&peer) {
            return Some(Refusal::Barred);
        }
        let is_listed = self.allowed.as_ref().is_none_or(|allowed| allowed.contains(&peer));
        (!is_listed || self.foreign.contains_key(&peer)).then_some(Refusal::NotAllowed)
    }

    /// Returns the number of the decision that has removed a peer, if one has.
    pub(super) fn ban_of(&self, peer: PeerId) -> Option<u64> {
        self.barred.get(&peer).copied()
    }

    /// Returns the reason to end the link to a peer, if there is one.
    pub(super) fn end_of(&self, peer: PeerId) -> Option<Unreachable> {
        self.refusal(peer).map(|refusal| match refusal {
            Refusal::Barred => Unreachable::Barred,
            _ => Unreachable::NotAllowed,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_is_barred_stays_out_even_if_a_list_has_it() {
        let [bob, carol, eve] = [(); 3].map(|()| PeerId::random());
        let mut access = Access::default();
        assert_eq!(access.refusal(eve), None);
        access.set_allowed(Some(BTreeSet::from([bob, eve])));
        access.set_barred(BTreeMap::from([(eve, 1)]));
        let refusals = [bob, carol, eve].map(|peer| access.refusal(peer));
        assert_eq!(refusals, [None, Some(Refusal::NotAllowed), Some(Refusal::Barred)]);
        access.set_allowed(None);
        access.set_barred(BTreeMap::new());
        assert_eq!([carol, eve].map(|peer| access.end_of(peer)), [None, None]);
    }
}
