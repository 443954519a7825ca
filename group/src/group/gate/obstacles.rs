//! Decides whether a member that cannot get into a group with fixed voters waits, gives up, or goes on alone.
//!
//! Such a group is identified by its initial configuration, the ids of its founders, and a member's gate refuses
//! foreigners, whose replicated log is of another group. Suppose that host a starts, and its seed addresses lead to b
//! and c. What stands in its way is an [`Obstacle`], which is shown to the operator:
//!
//! - If b and c are not up yet, and the three are to found a group, waiting helps.
//! - If b and c are foreigners, it does not, so a gives up and says why.
//! - But if a was restored from a backup, which gives it a new initial configuration, b and c may just be hosts of the
//!   old group. Then a may have the only good copy of the history, and goes on without them.

use overlay::{Address, DialError, PeerId, Refusal};
use tracing::warn;

use super::{Gate, LOG_TARGET};
use crate::group::context::Context;
use crate::group::membership::Membership;
use crate::service::{Diagnosis, InitialConfig, Obstacle, Relation};

impl Gate {
    /// Returns false while this member may not join a group. It is then made to wait, or to give up.
    pub(crate) fn allows_join(&mut self, membership: &mut Membership, cx: &mut Context) -> bool {
        if !membership.is_joining() {
            return true;
        }
        // A returning member goes on alone soon after all its seeds have failed. A seed at which another group answers
        // counts as failed, or the member would wait for it until its whole time to join is over. Foreigners that shut
        // this member out are left out here, because it must give up instead of going on alone.
        for (peer, advertised) in self.foreigners.addresses().filter(|(peer, _)| !self.shuts_out(*peer)) {
            for address in self.bootstrap.addresses_of(peer).chain([advertised]) {
                membership.handle_seed_failed(address.clone(), other_history());
            }
        }

        // A member is deserted if it cannot found a group, and all that offered it an initial configuration have gone.
        // With `--join-only` it is meant to wait however long that takes.
        let is_deserted = self.bootstrap.is_deserted() && !self.bootstrap.joins_only();
        let is_hopeless = is_deserted || self.obstacle().is_some_and(|diagnosis| diagnosis.is_hopeless);
        // A closed gate lacks an initial configuration, or a peer's word for the number of voters. Some peer may still
        // supply that, so the member waits out its time to join. Otherwise it faces another history, which will never
        // become its own.
        let is_closed = self.is_closed();
        let is_shut_out = is_hopeless && (!is_closed || membership.is_overdue(cx.now.instant));
        // A peer's word is needed if this member was started with a number of voters that its own log does not know.
        // That wait has a limit of its own, which starts when `is_overdue` is first called.
        let gives_up = is_shut_out || self.resize.is_overdue(cx.now.instant);
        if gives_up {
            membership.give_up(cx);
        } else if is_closed {
            membership.wait(cx.now.instant);
        }
        !is_hopeless && !is_closed
    }

    /// Notes that a dial to a seed has failed. Returns the error by which the attempt to join should judge that seed.
    ///
    /// `NotAllowed` normally means that the group does not want this member, which then gives up. But foreigners answer
    /// with it too, and their refusal must not end a member whose own group would have it.
    pub(crate) fn handle_seed_failed(&mut self, address: &Address, error: DialError) -> DialError {
        self.bootstrap.handle_failed(address);
        if error != DialError::Refused(Refusal::NotAllowed) {
            return error;
        }
        if self.may_be_mutual(address) {
            return other_history();
        }
        // A host of the old group may refuse a restored member without ever showing its initial configuration: it may
        // have met an earlier run, or have a list of allowed ids. Only a refusal from the restored group itself counts,
        // which is known by the addresses of its members.
        let is_restored = self.group().is_some_and(InitialConfig::is_restored);
        if !is_restored || self.member_addresses.contains(address) {
            return error;
        }
        let why = "it is from before the restore, or its list of allowed members lacks this id";
        if self.is_first_warning_of(address) {
            warn!(target: LOG_TARGET, "the member at {address} refuses this one: {why}");
        }
        DialError::Connect(why.into())
    }

    /// Returns what keeps this member out of its group, and whether waiting can help.
    pub(crate) fn obstacle(&self) -> Option<Diagnosis> {
        if let Some(current) = self.resize.mismatch() {
            return Some(Diagnosis::hopeless(Obstacle::OwnVoters(current)));
        }
        // Several groups offer an initial configuration. Waiting helps, because the operator can stop the wrong one.
        if self.bootstrap.is_torn() {
            let groups = self.bootstrap.groups_on_offer();
            let descriptions = groups.iter().map(|group| self.describe_offer(group));
            return Some(Diagnosis::worth_waiting(Obstacle::SeveralGroups(descriptions.collect())));
        }
        let Some(addresses) = self.bootstrap.leads_only_to(|peer| self.shuts_out(peer)) else {
            return self.bootstrap.obstacle();
        };
        // All seeds lead to foreigners. If they were restored from this group's backup, the advice is more specific.
        let restored = self.bootstrap.leads_only_to(|peer| self.relation_of(peer) == Some(Relation::Restored));
        Some(Diagnosis::hopeless(restored.map_or(Obstacle::Foreign(addresses), Obstacle::Restored)))
    }

    /// Returns true if the peer that refuses this member at an address may be one that this member refuses too.
    fn may_be_mutual(&self, address: &Address) -> bool {
        let is_refused = |peer| self.refused_until.contains_key(&peer);
        let is_advertised = self.foreigners.addresses().any(|(peer, its)| is_refused(peer) && its == address);
        let is_seed =
            self.refused_until.keys().any(|peer| self.bootstrap.addresses_of(*peer).any(|its| its == address));
        // A refusal does not say who sent it, and a foreigner may listen at addresses that it does not advertise. But
        // a foreigner elsewhere is no excuse for a refusal by this member's own group.
        let may_be_unadvertised = !self.refused_until.is_empty() && !self.member_addresses.contains(address);
        is_advertised || is_seed || may_be_unadvertised
    }

    /// Returns true if this member should give up when all its seeds lead to peers like this one.
    fn shuts_out(&self, peer: PeerId) -> bool {
        if !self.refused_until.contains_key(&peer) {
            return false;
        }
        if self.relation_of(peer) == Some(Relation::Restored) {
            // This member was left behind by a restore. A laptop goes on, so that its owner can
            // read the advice and export the chat.
            return !self.is_laptop;
        }
        // A restored member goes on, because it may have the only copy of the history.
        !self.group().is_some_and(InitialConfig::is_restored)
    }

    /// Returns what a foreigner's group is to this member's, if both are of the same kind.
    fn relation_of(&self, peer: PeerId) -> Option<Relation> {
        Some(self.group()?.relation_of(self.foreigners.initial_config_of(peer)?))
    }
}

/// Returns the error for a seed at which a foreigner answers. Unlike a refusal, it does not end the attempt to join.
fn other_history() -> DialError {
    DialError::Connect("it has another history".into())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use overlay::{Incarnation, PeerInfo};
    use uuid::Uuid;

    use super::*;
    use crate::service::Service;
    use crate::{Memory, Settings};

    const NOT_ALLOWED: DialError = DialError::Refused(Refusal::NotAllowed);

    #[test]
    fn a_foreigner_excuses_a_refusal_at_its_own_address_but_none_by_the_members_own_group() {
        let [own_group, replaced, unknown] = ["b:1", "c:1", "d:1"].map(|text| text.parse::<Address>().unwrap());
        let service = Service { member_addresses: vec![own_group.clone(), replaced.clone()], ..Service::default() };
        let now = crate::clock::start();
        let mut gate = Gate::new(&settings(), Some(&service), now);
        assert_eq!(gate.handle_seed_failed(&unknown, NOT_ALLOWED), NOT_ALLOWED);

        let foreigner = PeerId::new(Uuid::from_u128(9));
        gate.bootstrap.handle_listed(vec![(replaced.clone(), Some(foreigner))]);
        gate.refuse(foreigner, Duration::from_secs(30), now);

        assert_eq!(gate.handle_seed_failed(&own_group, NOT_ALLOWED), NOT_ALLOWED);
        assert_eq!(gate.handle_seed_failed(&replaced, NOT_ALLOWED), other_history());
        assert_eq!(gate.handle_seed_failed(&unknown, NOT_ALLOWED), other_history());
    }

    fn settings() -> Settings {
        let id = PeerId::new(Uuid::from_u128(1));
        let address = "a:1".parse().unwrap();
        Settings {
            me: PeerInfo { id, incarnation: Incarnation(1), name: "a".into(), address, priority: 0 },
            name: "a".parse().unwrap(),
            seeds: Vec::new(),
            fallbacks: Vec::new(),
            join_timeout: Duration::from_secs(10),
            heartbeat: Duration::from_millis(250),
            timeout: Duration::from_secs(1),
            seed: 1,
            memory: Memory::default(),
            disk: None,
        }
    }
}
