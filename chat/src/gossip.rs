//! Anti-entropy: members compare digests of their facts until they are equal.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

use crate::fact::{Fact, Receipt};
use crate::facts::{BUCKETS, Digest, Facts};
use crate::message::Message;

/// The pause before a member asks a peer again whose digest differed. A group that agrees sends nothing.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);

/// The number of facts at which a message takes no further bucket, so that the chat never waits long behind one.
const FACTS_AT_ONCE: usize = 256;

#[derive(Clone, Debug, Default)]
pub(crate) struct Gossip {
    peers: BTreeMap<PeerId, Peer>,
    due: Option<Instant>,
}

#[derive(Clone, Debug, Default)]
struct Peer {
    /// Its last digest, or nothing.
    digest: Digest,
    /// The bucket to look at first, so that each gets its turn.
    next: usize,
}

impl Gossip {
    /// Forgets what a peer had, since it may have restarted.
    pub(crate) fn handle_contact(&mut self, peer: PeerId, now: Instant) {
        self.peers.entry(peer).or_default().digest.clear();
        self.schedule(now);
    }

    pub(crate) fn handle_lost(&mut self, peer: PeerId) {
        self.peers.remove(&peer);
    }

    /// Notes a peer's digest, and returns facts that it may lack.
    pub(crate) fn handle_digest(&mut self, from: PeerId, digest: Digest, facts: &Facts, now: Instant) -> Vec<Fact> {
        let peer = self.peers.entry(from).or_default();
        let mut wanted = Vec::new();
        for number in (peer.next..peer.next + BUCKETS).map(|number| number % BUCKETS) {
            if wanted.len() < FACTS_AT_ONCE && digest.get(number) != Some(&facts.digest()[number]) {
                wanted.extend(facts.bucket(number).iter().cloned());
                peer.next = number + 1;
            }
        }
        peer.digest = digest;
        self.schedule(now);
        wanted
    }

    /// Plans a comparison, because somebody's facts have changed.
    pub(crate) fn schedule(&mut self, now: Instant) {
        self.due.get_or_insert(now + COMPARE_INTERVAL);
    }

    /// Returns the peers to compare with now.
    pub(crate) fn handle_timeout(&mut self, facts: &Facts, now: Instant) -> Vec<PeerId> {
        if self.due.take_if(|due| *due <= now).is_none() {
            return Vec::new();
        }
        let differing: Vec<_> = self.peers().filter(|peer| self.peers[peer].digest != *facts.digest()).collect();
        if !differing.is_empty() {
            self.schedule(now);
        }
        differing
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = PeerId> {
        self.peers.keys().copied()
    }

    pub(crate) fn has_reached(&self, peer: PeerId, Receipt(bucket): Receipt, facts: &Facts) -> bool {
        self.peers.get(&peer).is_some_and(|peer| peer.digest.get(bucket) == Some(&facts.digest()[bucket]))
    }

    pub(crate) fn digest(facts: &Facts, asks: bool) -> Message {
        Message::Digest { digest: facts.digest().clone(), asks }
    }
}
