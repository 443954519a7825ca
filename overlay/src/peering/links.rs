//! The links of one peer, and the choice of one where a pair of peers has two connections.
//!
//! A connection becomes a link in three steps: the dialler's hello, the acceptor's hello, the dialler's `Up`. Only the
//! dialler decides, and only with the acceptor's consent. So both ends always agree on the connection that stays:
//!
//! - Both dial at the same time: each acceptor consents. Before its `Up`, each dialler checks if it has itself
//!   consented to a dial of the other. If so, the lower id's connection stays.
//! - One connection is up already: the acceptor refuses the second as a duplicate while the first is younger than
//!   `timeout`. A later dial, or one from a higher run of the peer, means that the other end lost the link unseen. Then
//!   the newer connection replaces the older.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::peer::{Incarnation, PeerId, PeerInfo};
use crate::refusal::Refusal;

/// The most links. Each takes a descriptor, two tasks and 24 KiB. Further peers are reached through others.
const MAX_LINKS: usize = 1024;

/// The links of one peer.
#[derive(Debug, Default)]
pub(super) struct Links {
    up: BTreeMap<PeerId, Link>,
    /// Dials of others to which this peer has consented, but which are not decided, each with its token.
    consented: BTreeSet<(PeerId, u64)>,
}

/// The link to one peer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    /// The run of the other end to which the link belongs.
    pub(super) incarnation: Incarnation,
    /// The time at which the link came up.
    pub(super) since: Instant,
    /// True if another connection should take the place of the link.
    is_expired: bool,
}

impl Link {
    /// Returns true if a connection to this run of the peer may replace the link.
    fn gives_way_to(&self, incarnation: Incarnation) -> bool {
        incarnation > self.incarnation || incarnation == self.incarnation && self.is_expired
    }
}

impl Links {
    /// Consents to a connection that another peer dialled, or returns the reason to refuse it.
    pub(super) fn consent(
        &mut self,
        peer: &PeerInfo,
        token: u64,
        timeout: Duration,
        now: Instant,
    ) -> Result<(), Refusal> {
        match self.up.get(&peer.id) {
            None if self.is_full() => return Err(Refusal::Full),
            Some(link) if peer.incarnation < link.incarnation => return Err(Refusal::Outdated),
            Some(link)
                if !link.gives_way_to(peer.incarnation) && now.saturating_duration_since(link.since) < timeout =>
            {
                return Err(Refusal::Duplicate);
            }
            _ => {}
        }
        self.consented.insert((peer.id, token));
        Ok(())
    }

    /// Returns the run of a peer to which there is a link.
    pub(super) fn run_of(&self, peer: PeerId) -> Option<Incarnation> {
        self.up.get(&peer).map(|link| link.incarnation)
    }

    /// Ends the consent to a connection.
    pub(super) fn withdraw(&mut self, peer: PeerId, token: u64) {
        self.consented.remove(&(peer, token));
    }

    /// Decides as the dialler, `me`, with the acceptor's consent. Returns true if the connection is the link now.
    pub(super) fn decide(&mut self, me: PeerId, peer: &PeerInfo, now: Instant) -> bool {
        let stays = match self.up.get(&peer.id) {
            None if self.is_full() => false,
            Some(link) if !link.gives_way_to(peer.incarnation) => false,
            _ => !self.has_consented(peer.id) || me < peer.id,
        };
        if stays {
            self.add(peer, now);
        }
        stays
    }

    /// Follows the dialler's decision as the acceptor, unless the consent has ended or a later run of the peer was
    /// quicker. Returns true if the connection is the link now.
    pub(super) fn follow(&mut self, peer: &PeerInfo, token: u64, now: Instant) -> bool {
        let is_outdated = self.up.get(&peer.id).is_some_and(|link| link.incarnation > peer.incarnation);
        let stays = self.consented.remove(&(peer.id, token)) && !is_outdated;
        if stays {
            self.add(peer, now);
        }
        stays
    }

    /// Takes a suspected link back, unless another connection has replaced it or is about to.
    pub(super) fn resume(&mut self, peer: &PeerInfo, now: Instant) -> bool {
        let stays = !self.contains(peer.id) && !self.has_consented(peer.id) && !self.is_full();
        if stays {
            self.add(peer, now);
        }
        stays
    }

    fn has_consented(&self, peer: PeerId) -> bool {
        self.consented.range((peer, 0)..=(peer, u64::MAX)).next().is_some()
    }

    pub(super) fn remove(&mut self, peer: PeerId) -> Option<Link> {
        self.up.remove(&peer)
    }

    pub(super) fn contains(&self, peer: PeerId) -> bool {
        self.up.contains_key(&peer)
    }

    /// Returns true if a peer has a link that no other connection should replace.
    pub(super) fn stands(&self, peer: PeerId) -> bool {
        self.up.get(&peer).is_some_and(|link| !link.is_expired)
    }

    /// Lets another connection of the same two runs replace a link. Returns false without a link.
    pub(super) fn expire(&mut self, peer: PeerId) -> bool {
        self.up.get_mut(&peer).map(|link| link.is_expired = true).is_some()
    }

    pub(super) fn is_full(&self) -> bool {
        self.up.len() >= MAX_LINKS
    }

    pub(super) fn count(&self) -> usize {
        self.up.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.up.is_empty()
    }

    fn add(&mut self, peer: &PeerInfo, now: Instant) {
        self.up.insert(peer.id, Link { incarnation: peer.incarnation, since: now, is_expired: false });
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(1);

    /// Returns the peer of a number, in a run.
    fn peer(number: u128, run: u64) -> PeerInfo {
        PeerInfo {
            id: PeerId::new(Uuid::from_u128(number)),
            incarnation: Incarnation(run),
            name: "al".into(),
            address: "h:1".parse().unwrap(),
            priority: 0,
        }
    }

    /// Returns the links of a peer that is linked to the fifth run of peer 2.
    fn linked(now: Instant) -> Links {
        let mut links = Links::default();
        assert!(links.decide(peer(1, 1).id, &peer(2, 5), now));
        links
    }

    #[test]
    fn of_two_simultaneous_dials_exactly_the_lower_ids_stays() {
        let now = testkit::start();
        let (low, high) = (peer(1, 1), peer(2, 1));
        let [mut lows, mut highs] = [&high, &low].map(|dialler| {
            let mut links = Links::default();
            links.consent(dialler, 7, TIMEOUT, now).unwrap();
            links
        });
        assert!(!highs.decide(high.id, &low, now) && lows.decide(low.id, &high, now));
        assert!(highs.follow(&low, 7, now));
    }

    #[test]
    fn a_single_dial_stays_whoever_dialled() {
        let now = testkit::start();
        for (me, other) in [(peer(1, 1), peer(2, 1)), (peer(2, 1), peer(1, 1))] {
            assert!(Links::default().decide(me.id, &other, now));
        }
    }

    #[test]
    fn a_dial_beside_a_young_link_is_a_duplicate_and_beside_an_old_one_replaces_it() {
        let since = testkit::start();
        let mut links = linked(since);
        assert_eq!(links.consent(&peer(2, 5), 7, TIMEOUT, since + TIMEOUT / 2), Err(Refusal::Duplicate));
        assert_eq!(links.consent(&peer(2, 5), 7, TIMEOUT, since + TIMEOUT), Ok(()));
        assert!(links.follow(&peer(2, 5), 7, since + TIMEOUT));
    }

    #[test]
    fn an_expired_link_is_replaced_whoever_dials_and_however_young_it_is() {
        let now = testkit::start();
        let (me, mut dialler, mut acceptor) = (peer(1, 1).id, linked(now), linked(now));
        assert!(dialler.expire(peer(2, 5).id) && acceptor.expire(peer(2, 5).id) && !acceptor.expire(peer(3, 1).id));
        assert!(!dialler.stands(peer(2, 5).id) && dialler.contains(peer(2, 5).id));
        assert!(dialler.decide(me, &peer(2, 5), now) && dialler.stands(peer(2, 5).id));
        assert_eq!(acceptor.consent(&peer(2, 5), 7, TIMEOUT, now), Ok(()));
        assert!(acceptor.follow(&peer(2, 5), 7, now) && acceptor.stands(peer(2, 5).id));
        assert!(!dialler.decide(me, &peer(2, 5), now), "once is enough");
    }

    #[test]
    fn a_higher_run_evicts_at_once_and_a_lower_one_is_refused() {
        let since = testkit::start();
        let (me, mut links) = (peer(1, 1).id, linked(since));
        assert_eq!(links.consent(&peer(2, 6), 7, TIMEOUT, since), Ok(()));
        assert_eq!(links.consent(&peer(2, 4), 8, TIMEOUT, since + TIMEOUT), Err(Refusal::Outdated));
        assert!(!linked(since).decide(me, &peer(2, 5), since) && linked(since).decide(me, &peer(2, 6), since));
    }

    #[test]
    fn a_decision_counts_only_while_the_consent_stands_and_no_later_run_is_linked() {
        let now = testkit::start();
        let mut links = Links::default();
        for (run, token) in [(4, 7), (5, 8), (5, 9)] {
            links.consent(&peer(2, run), token, TIMEOUT, now).unwrap();
        }
        links.withdraw(peer(2, 5).id, 9);
        assert!(!links.follow(&peer(2, 5), 9, now));
        assert!(links.follow(&peer(2, 5), 8, now) && !links.follow(&peer(2, 4), 7, now));
    }

    #[test]
    fn a_peer_with_1024_links_refuses_one_more_and_still_replaces_old_ones() {
        let now = testkit::start();
        let mut links = Links::default();
        for number in 2..2 + MAX_LINKS as u128 {
            assert!(links.decide(peer(1, 1).id, &peer(number, 1), now));
        }
        assert_eq!(links.consent(&peer(9999, 1), 7, TIMEOUT, now), Err(Refusal::Full));
        assert_eq!(links.consent(&peer(2, 2), 7, TIMEOUT, now), Ok(()));
    }
}
