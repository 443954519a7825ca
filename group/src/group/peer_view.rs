//! What a member knows about the peers that it reaches, and what they may be sent.
//!
//! Removals spread one member at a time. If Ana has removed Ben's laptop and host c has missed that, c would pass her
//! later messages on to the laptop. So c gets none until it is cleared, by showing that it knows of the removal
//! (decision 18 in `docs/decisions`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::Group;
use crate::envelope::OBSERVER;
use crate::name::Name;
use crate::service::Foreigner;

/// The reachable peers as one member sees them.
#[derive(Clone, Copy, Debug)]
pub struct PeerView<'a> {
    group: &'a Group,
}

impl Group {
    /// Returns what this member knows about its peers.
    pub fn peer_view(&self) -> PeerView<'_> {
        PeerView { group: self }
    }
}

impl PeerView<'_> {
    /// Returns true if the leader's roster has a reachable peer's present process, and not only one from before its
    /// restart.
    pub fn is_admitted(self, peer: PeerId) -> bool {
        self.group.engine.members.lists_run_of(peer)
    }

    /// Returns true for a reachable peer that was started with `open` or `--observer`, and so may come and go. Such a
    /// peer is typically a laptop or an application's host.
    pub fn is_roaming(self, peer: PeerId) -> bool {
        self.group.engine.layers.versions.has_role(peer, OBSERVER)
    }

    /// Returns true if a peer may be given [content](crate::Outgoing::is_content): it is not removed, and has shown
    /// that it knows of every removal that this member knows of.
    pub fn is_cleared(self, peer: PeerId) -> bool {
        self.group.engine.membership.is_cleared(peer, &self.group.engine.members)
    }

    /// Returns the reachable members that are not known to be removed. They get a program's casts, which bypass the
    /// history. Nobody passes a cast on, so its receivers need not be [cleared](Self::is_cleared).
    pub fn cast_receivers(self) -> impl Iterator<Item = PeerId> {
        let partners = self.group.engine.members.partners().iter().copied();
        partners.filter(|peer| !self.group.register().is_surely_barred(*peer))
    }

    /// Returns the other members that are known to have a data directory and are not removed, even if they are away.
    pub fn others_with_disks(self) -> BTreeSet<PeerId> {
        let register = self.group.register();
        let mut members: BTreeSet<PeerId> = register.holders().collect();
        // After two groups have merged, the register may lack a voter. A fixed one always has a data directory.
        let log = self.group.history().log();
        if log.fixed_voters().is_some() {
            members.extend(log.voters());
        }
        members.retain(|member| *member != self.group.me().id && !register.is_barred(*member));
        members
    }

    /// Returns the members from before a restore that this one has refused, and that are neither let in nor removed.
    pub fn locked_out(self, now: Instant) -> BTreeMap<PeerId, Foreigner> {
        let is_taken = |name: &str| self.group.roster().any(|member| member.name.key() == Name::key_of(name));
        let mut waiting = self.group.engine.gate.locked_out.waiting(is_taken, now);
        waiting.retain(|peer, _| !self.group.register().is_barred(*peer));
        waiting
    }

    /// Returns the peers whose greetings may still be on their way: those that this one has reached for less than
    /// `time`, and the members that it still expects to reach. A caller waits for these before it makes a choice that
    /// all members should make alike, such as who posts an alert.
    pub fn arrivals(self, time: Duration, now: Instant) -> impl Iterator<Item = PeerId> {
        let members = &self.group.engine.members;
        let listed = members.roster().into_iter().flat_map(|roster| roster.members().map(|(peer, _)| peer));
        // A member that is "here" without being reached has only just been admitted, and its link is yet to come.
        let expected = listed.filter(|peer| members.presence().is_here(*peer) && !members.is_reached(*peer));
        let is_new = move |peer: &PeerId| members.peers().since(*peer).is_some_and(|since| now < since + time);
        expected.chain(members.peers().reachable().filter(is_new))
    }
}
