//! The hosts that have vanished without a goodbye. A hung member soon leaves the roster, and must not leave `doctor` too.
//!
//! Suppose that the host `db2` freezes. The leader drops it from its list of members, so a check of the listed hosts
//! would find nothing wrong. This record keeps `db2`, so that `doctor` can name it, until it returns, is replaced or is
//! removed. Laptops that come and go are left out.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::{Event, Group, LeftReason, Name};
use overlay::{Incarnation, PeerId};

/// The most hosts on record, present ones included.
const MAX_HOSTS: usize = 1_024;

/// How long a host without a data directory is missed. One that has a directory is missed until it is removed.
const MISSED_FOR: Duration = Duration::from_secs(600);

#[derive(Clone, Debug, Default)]
pub(super) struct Absentees(BTreeMap<PeerId, Host>);

#[derive(Clone, Debug)]
struct Host {
    name: Name,
    has_disk: bool,
    lost_at: Option<Instant>,
}

impl Absentees {
    pub(super) fn handle_event(&mut self, event: &Event, now: Instant) {
        match event {
            Event::Left { id, reason: LeftReason::Left, .. } => _ = self.0.remove(id),
            Event::Left { id, .. } => {
                if let Some(host) = self.0.get_mut(id) {
                    host.lost_at = Some(now);
                }
            }
            _ => {}
        }
    }

    /// Notes the members that `is_here`, and forgets those that they replace.
    pub(super) fn review(&mut self, group: &Group, is_here: impl Fn(PeerId) -> bool, now: Instant) {
        self.0.retain(|peer, host| {
            let Some(lost_at) = host.lost_at else { return true };
            let is_replaced = group.roster().any(|it| *it.name == host.name && is_here(it.rank.peer));
            !is_replaced && !group.register().is_barred(*peer) && (host.has_disk || now < lost_at + MISSED_FOR)
        });
        for member in group.roster().filter(|member| is_here(member.rank.peer)) {
            let peer = member.rank.peer;
            self.0.remove(&peer);
            if !group.peer_view().is_roaming(peer) && self.0.len() < MAX_HOSTS {
                let has_disk = member.incarnation != Incarnation::only(peer);
                self.0.insert(peer, Host { name: member.name.clone(), has_disk, lost_at: None });
            }
        }
    }

    /// Returns the hosts that are out of reach. Without a leader, no event may have said so yet.
    pub(super) fn names(&self, group: &Group) -> impl Iterator<Item = Name> {
        let is_listed = |peer| group.roster().any(|member| member.rank.peer == peer);
        let absent = self.0.iter().filter(|(peer, _)| !group.is_in_reach(**peer));
        absent
            .filter(move |(peer, host)| host.lost_at.is_some() || is_listed(**peer))
            .map(|(_, host)| host.name.clone())
    }
}
