//! What the layers need to know of missing voters, so that a person can give them up.

use overlay::PeerId;

use super::{Group, Now, admission};
use crate::awaited::{Awaited, AwaitedVoter};
use crate::envelope::{FIXED_TAKEOVERS, TAKEOVER_REQUESTS};
use crate::name::Name;

impl Group {
    /// Like [`remove_peer`](Self::remove_peer), but names a voter by its id, because a namesake may join at any moment.
    #[doc(hidden)]
    pub fn remove_absent(&mut self, request: u64, peer: PeerId, name: Name, now: Now) -> bool {
        let has_old_leader = self.leader().is_some_and(|leader| self.predates_identities(leader.id));
        // For any other id, the leader may know no name to put on record.
        if has_old_leader || !self.history().log().voters().contains(&peer) {
            return self.remove_peer(request, peer, name, now);
        }
        self.remove(request, Name::for_id(peer), now);
        true
    }

    /// Returns true if the leader would refuse a removal, because it would leave no majority of the fixed voters
    /// allowed in. The name may [stand for an id](Name::for_id).
    #[doc(hidden)]
    pub fn would_bar_majority(&self, name: &Name) -> bool {
        admission::would_bar_majority(&self.engine.members, name, &self.engine.cx)
    }

    /// Returns a fixed voter that refuses this member as removed. This member does no work meanwhile.
    #[doc(hidden)]
    pub fn refused_by(&self) -> Option<PeerId> {
        self.engine.layers.suspension.refused_by()
    }

    /// Returns the voters that the group lacks for a quorum.
    #[doc(hidden)]
    pub fn awaited(&self) -> Awaited {
        if self.has_quorum() {
            return Awaited::default();
        }
        let missing = self.engine.cx.timeline.missing_voters().into_iter();
        let mut voters: Vec<_> = missing.map(|id| self.describe_voter(id, self.name_of(id))).collect();
        voters.sort_by_key(|voter| voter.name.key());
        let seats = self.history().log().config().map_or(0, |(_, config)| config.voters.len());
        let dispensable = seats.saturating_sub(1) / 2;
        Awaited { needed: voters.len().saturating_sub(dispensable).max(1), voters }
    }

    /// Returns the voters of a later history that a reachable peer has entered. A takeover here would overrule them.
    #[doc(hidden)]
    pub fn voters_ahead(&self, peer: PeerId) -> Vec<AwaitedVoter> {
        let log = self.history().log();
        let later = log.standing_of(peer).filter(|theirs| log.regime() < theirs.lineage.regime());
        let voters = later.and_then(|theirs| theirs.config.as_ref()).into_iter().flat_map(|config| &config.voters);
        voters.map(|&id| self.describe_voter(id, self.name_of(id))).collect()
    }

    /// Returns what this member knows about a missing voter.
    #[doc(hidden)]
    pub fn describe_voter(&self, id: PeerId, name: Name) -> AwaitedVoter {
        let members = &self.engine.members;
        let is_here = |peer: PeerId| peer == self.me().id || members.peers().reaches(peer);
        let mut others = self.roster().filter(|listed| listed.rank.peer != id && is_here(listed.rank.peer));
        let has_namesake = others.any(|listed| listed.name.key() == name.key());
        AwaitedVoter { id, name, is_reachable: is_here(id), is_removed: self.register().is_barred(id), has_namesake }
    }

    /// Returns true for a reachable peer that takes over only if it is told so directly. Those are the versions before
    /// 0.1.4, and with fixed voters that one too.
    #[doc(hidden)]
    pub fn predates_takeover_requests(&self, peer: PeerId) -> bool {
        let feature = if self.charter().is_some() { FIXED_TAKEOVERS } else { TAKEOVER_REQUESTS };
        self.engine.members.peers().reaches(peer) && !self.engine.layers.versions.supports(peer, feature)
    }

    /// Returns true for the member of `folkmoot open` in a group without fixed voters, where people come and go.
    #[doc(hidden)]
    pub fn is_among_laptops(&self) -> bool {
        self.engine.layers.versions.is_observer && self.charter().is_none()
    }
}
