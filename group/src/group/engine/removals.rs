//! Keeps a host that is cut off from removing the servers of a group with fixed voters.
//!
//! Suppose that a, b and c are the voters, and that c's network fails. From c, the others look dead, and c leads
//! itself. If it removed a, then a would exit when the network is back, although it has been working all along. So a
//! leader removes a voter only with a quorum. The same goes for a spare member that could take a voter's seat, because
//! it may have done so on the other side.
//!
//! A leader that was cut off a moment ago still believes in its quorum. So it asks for a barrier, which passes only
//! once a majority has answered a heartbeat that began after the request:
//!
//! ```text
//! sender                      leader                       voters
//!   | -- Remove -------------> | -- heartbeat ------------> |
//!   | <----------- NoQuorum -- | <---------------- grant -- |  the barrier passes
//!   | -- Remove, once more --> |                               the leader removes the member
//! ```
//!
//! The leader does not keep the request, and acts only when it is repeated. So a removal whose sender has given up is
//! not carried out when the quorum returns. See `docs/decisions/018-removals-that-members-missed.md`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::Engine;
use crate::group::requests::Asked;
use crate::name::Name;

/// How long the leader remembers a request's barrier. This is longer than the five seconds for which it is repeated.
const KEEP_BARRIERS: Duration = Duration::from_secs(10);

/// The most requests whose barriers are remembered. Further ones are refused until there is room.
const MAX_BARRIERS: usize = 1_024;

/// The barrier of each recent request for a removal.
#[derive(Clone, Debug, Default)]
pub(super) struct RemovalBarriers(BTreeMap<Asked, Barrier>);

#[derive(Clone, Copy, Debug)]
struct Barrier {
    number: u64,
    requested_at: Instant,
}

impl Engine {
    /// Returns false if this leader must not act on a request for a removal yet. The name may also be an encoded id
    /// (see `Name::for_id`).
    pub(super) fn may_remove(&mut self, asked: Asked, name: &Name) -> bool {
        // A request that names nobody, or its own sender, gets its refusal at once.
        let Some(peer) = self.member_meant_by(name) else { return true };
        if peer == asked.from || !self.is_voter_or_spare(peer) {
            return true;
        }
        // Two removals at once may both pass their barriers, although the quorum can do without only one of the two.
        self.has_passed_barrier(asked) && self.has_quorum_without(peer)
    }

    /// Returns the member that a name means, if the voters are fixed, and the group has a quorum only with its vote.
    pub(crate) fn needed_voter(&self, name: &Name) -> Option<PeerId> {
        let peer = self.member_meant_by(name)?;
        let log = self.cx.timeline.history().log();
        if log.fixed_voters().is_none() || !log.voters().contains(&peer) || peer == log.me() {
            return None;
        }
        let has_quorum = self.cx.timeline.has_quorum() && log.has_majorities(|voter| self.is_available(voter));
        if has_quorum && !self.has_quorum_without(peer) { Some(peer) } else { None }
    }

    fn member_meant_by(&self, name: &Name) -> Option<PeerId> {
        name.as_id().or_else(|| self.members.roster()?.member_called(name).ok())
    }

    /// Returns true if the voters are fixed, and a peer is one of them or could have become one.
    pub(in crate::group) fn is_voter_or_spare(&self, peer: PeerId) -> bool {
        let log = self.cx.timeline.history().log();
        if log.fixed_voters().is_none() {
            return false;
        }
        // The register records the last holder of each name, but only among the members with a data directory.
        let has_disk = self.members.register().is_last_holder(peer);
        // A member that this one has never met counts as a spare, since only its own hello says that it observes.
        log.voters().contains(&peer) || (has_disk && !self.layers.observers.contains(peer))
    }

    /// Returns true once a majority has followed this leader since a request first arrived. The first call for a
    /// request asks for that proof.
    fn has_passed_barrier(&mut self, asked: Asked) -> bool {
        let now = self.cx.now.instant;
        let waiting = &mut self.removal_barriers.0;
        waiting.retain(|_, barrier| now < barrier.requested_at + KEEP_BARRIERS);
        if let Some(barrier) = waiting.get(&asked) {
            return self.layers.barriers.passed.is_some_and(|passed| barrier.number <= passed.number);
        }
        if waiting.len() < MAX_BARRIERS {
            waiting.insert(asked, Barrier { number: self.layers.barriers.request(now), requested_at: now });
        }
        false
    }

    fn has_quorum_without(&self, peer: PeerId) -> bool {
        self.cx.timeline.history().log().has_majorities(|voter| voter != peer && self.is_available(voter))
    }

    /// Returns true if a voter can vote, and will stay. Being in reach is not enough, because its disk may have failed,
    /// or it may still be in the history that a takeover has given up. A removed voter votes until its links close.
    fn is_available(&self, voter: PeerId) -> bool {
        let is_missing = self.cx.timeline.history().log().missing_voters().contains(&voter);
        !is_missing && !self.members.known_register().is_barred(voter)
    }
}
