//! Remembers the members that a restore has locked out, until they are let in or removed.
//!
//! Suppose that Ana restores her server from a backup. That founds a new group, which refuses her application host
//! `app`, so none of the cron jobs there runs. If `app` then gives up and exits, it is no longer met, but it is still
//! locked out. So it stays on this list, for which `doctor --cluster` fails.
//!
//! A member is let in with an empty data directory, and so with a new id. Only its name or its address tells that it
//! is back.

use std::collections::BTreeMap;
use std::time::Instant;

use overlay::{Incarnation, PeerId, PeerInfo};

use super::foreigners::{Foreigner, MAX_FOREIGNERS, MEMORY};
use crate::name::Name;

/// The refused members of the group from before the restore.
#[derive(Clone, Debug, Default)]
pub(crate) struct LockedOut(BTreeMap<PeerId, Refusal>);

#[derive(Clone, Debug)]
struct Refusal {
    who: Foreigner,
    has_disk: bool,
    last_at: Instant,
}

impl LockedOut {
    /// Notes that a member of the group from before the restore was refused.
    pub(crate) fn handle_refused(&mut self, peer: &PeerInfo, now: Instant) {
        if self.0.len() < MAX_FOREIGNERS || self.0.contains_key(&peer.id) {
            // A peer whose id ends with its process has just one incarnation, which derives from that id.
            let has_disk = peer.incarnation != Incarnation::only(peer.id);
            self.0.insert(peer.id, Refusal { who: peer.into(), has_disk, last_at: now });
        }
    }

    /// Forgets the members that an accepted peer replaces. One that still runs is soon refused again.
    pub(crate) fn handle_accepted(&mut self, peer: &PeerInfo) {
        self.0.retain(|id, Refusal { who, .. }| {
            let is_namesake = Name::key_of(&who.name) == Name::key_of(&peer.name);
            *id != peer.id && !is_namesake && who.address != peer.address
        });
    }

    /// Returns the members that wait to be let in. `is_taken` says whether a member of this group has a name.
    pub(crate) fn waiting(&self, is_taken: impl Fn(&str) -> bool, now: Instant) -> BTreeMap<PeerId, Foreigner> {
        let mut waiting = BTreeMap::new();
        for (id, refusal) in &self.0 {
            let is_running = now < refusal.last_at + MEMORY;
            // A member without a data directory joins at its next start, and one whose name is taken has a successor.
            // So nothing is left to do for them once they have stopped.
            let is_still_needed = refusal.has_disk && !is_taken(&refusal.who.name);
            if is_running || is_still_needed {
                waiting.insert(*id, refusal.who.clone());
            }
        }
        waiting
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_member_that_has_stopped_is_still_locked_out() {
        let (list, now) = refused(&peer(1, "app", 8001));
        assert_eq!(list.waiting(|_| false, now + MEMORY * 100).len(), 1);
    }

    #[test]
    fn a_member_is_back_under_its_name_or_at_its_address() {
        for (newcomer, left) in [(peer(2, "App", 8002), 0), (peer(2, "web", 8001), 0), (peer(2, "web", 8002), 1)] {
            let (mut list, now) = refused(&peer(1, "app", 8001));
            list.handle_accepted(&newcomer);
            assert_eq!(list.waiting(|_| false, now).len(), left, "{newcomer:?}");
        }
    }

    #[test]
    fn a_member_with_a_successor_or_without_a_disk_counts_only_while_it_runs() {
        let with_disk = peer(1, "app", 8001);
        let diskless = PeerInfo { incarnation: Incarnation::only(with_disk.id), ..with_disk.clone() };
        for (old, has_successor) in [(with_disk, true), (diskless, false)] {
            let (list, now) = refused(&old);
            assert_eq!(list.waiting(|_| has_successor, now).len(), 1);
            assert!(list.waiting(|_| has_successor, now + MEMORY).is_empty());
        }
    }

    #[expect(clippy::disallowed_methods, reason = "an `Instant` has no other constructor")]
    fn refused(peer: &PeerInfo) -> (LockedOut, Instant) {
        let now = Instant::now();
        let mut list = LockedOut::default();
        list.handle_refused(peer, now);
        (list, now)
    }

    /// Returns a peer with a data directory.
    fn peer(number: u128, name: &str, port: u16) -> PeerInfo {
        let id = PeerId::new(Uuid::from_u128(number));
        let incarnation = Incarnation::only(PeerId::new(Uuid::max()));
        let address = format!("localhost:{port}").parse().unwrap();
        PeerInfo { id, incarnation, name: name.into(), address, priority: 0 }
    }
}
