//! Anti-entropy: members compare digests of a set of facts until they are equal.
//!
//! A broadcast misses the members that are away, so each member must be able to find out what a peer lacks. The set is
//! divided into buckets, and its digest has the XOR of the facts' hashes for each. For example, Ben's member returns
//! and has missed one retraction. Its digest differs from Ana's in one bucket, so her member sends only the facts of
//! that bucket. A group that agrees sends nothing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use group::record::encode;
use overlay::{PeerId, decode};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::action::Actions;
use crate::facts::message::{Digest, Message};

/// The pause before a member asks a peer again whose digest differed. A group that agrees sends nothing.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);

/// The number of facts at which a message takes no further bucket, so that the chat never waits long behind one.
const FACTS_AT_ONCE: usize = 256;

/// The number of latest facts that go with each greeting. They usually spare a newcomer the wait for the rest.
const LATEST: usize = 256;

/// A set of facts, and what the peers are known to have of it.
#[derive(Clone, Debug)]
pub(crate) struct Gossip<T> {
    tag: u16,
    /// The parts that members compare, so that a small difference does not cost the whole set. The facts are
    /// encoded, because they last for good, and each would otherwise take as much memory as the largest kind.
    buckets: Vec<BTreeSet<Box<[u8]>>>,
    digest: Digest,
    latest: VecDeque<T>,
    peers: BTreeMap<PeerId, Peer>,
    due: Option<Instant>,
}

#[derive(Clone, Debug, Default)]
struct Peer {
    /// Its last digest, or nothing.
    digest: Digest,
    /// The bucket to look at first, so that each gets its turn.
    next: usize,
    /// The buckets in which it may have had facts at the last contact that this member still lacks. `None` before its
    /// first digest.
    awaited: Option<Vec<usize>>,
}

impl<T: Clone + PartialEq + Serialize + DeserializeOwned> Gossip<T> {
    pub(crate) fn new(tag: u16, buckets: usize) -> Self {
        Self {
            tag,
            buckets: vec![BTreeSet::new(); buckets],
            digest: vec![0; buckets],
            latest: VecDeque::new(),
            peers: BTreeMap::new(),
            due: None,
        }
    }

    /// Adds a fact. Returns true if it is news.
    pub(crate) fn insert(&mut self, fact: &T, now: Instant) -> bool {
        let encoded = encode(fact);
        let (bucket, hash) = self.locate(&encoded);
        let is_news = self.buckets[bucket].insert(encoded.as_slice().into());
        if is_news {
            self.digest[bucket] ^= hash;
            self.latest.push_back(fact.clone());
            if self.latest.len() > LATEST {
                self.latest.pop_front();
            }
            self.schedule(now);
        }
        is_news
    }

    pub(crate) fn remove(&mut self, fact: &T) {
        let encoded = encode(fact);
        let (bucket, hash) = self.locate(&encoded);
        if self.buckets[bucket].remove(encoded.as_slice()) {
            self.digest[bucket] ^= hash;
            // A greeting would otherwise still tell a newcomer a topic that has been replaced.
            self.latest.retain(|other| other != fact);
        }
    }

    /// Sends facts to all peers.
    pub(crate) fn broadcast(&self, facts: &[T], actions: &mut Actions) {
        self.send_facts(self.peers().collect(), facts, actions);
    }

    /// Greets a peer with the `urgent` facts and the latest. Forgets what it had, since it may have restarted.
    pub(crate) fn handle_contact(
        &mut self,
        peer: PeerId,
        urgent: impl Iterator<Item = T>,
        actions: &mut Actions,
        now: Instant,
    ) {
        let known = self.peers.entry(peer).or_default();
        known.digest = Vec::new();
        known.awaited = None;
        self.schedule(now);
        let greeting: Vec<_> = urgent.chain(self.latest.iter().cloned()).collect();
        self.send_facts(vec![peer], &greeting, actions);
        self.send_digest(vec![peer], true, actions);
    }

    pub(crate) fn handle_lost(&mut self, peer: PeerId) {
        self.peers.remove(&peer);
    }

    /// Answers facts from a peer, which the caller has inserted.
    pub(crate) fn handle_facts(&mut self, from: PeerId, facts: &[T], is_news: bool, actions: &mut Actions) {
        let mut has_advanced = false;
        if self.lacks_facts_of(from) {
            // A bucket that has arrived whole is complete here, even if this member has more in it than the peer.
            let mut arrived = vec![0; self.digest.len()];
            facts.iter().map(|fact| self.locate(&encode(fact))).for_each(|(bucket, hash)| arrived[bucket] ^= hash);
            has_advanced = self.peers.get_mut(&from).is_some_and(|peer| peer.tick_off(&self.digest, &arrived));
        }
        let asks = self.lacks_facts_of(from) && self.peers[&from].awaited.is_some();
        if is_news || has_advanced && asks {
            self.send_digest(vec![from], asks, actions);
        }
    }

    /// Notes a peer's digest, and sends it facts that it may lack.
    pub(crate) fn handle_digest(
        &mut self,
        from: PeerId,
        (digest, asks): (Digest, bool),
        actions: &mut Actions,
        now: Instant,
    ) {
        let count = self.buckets.len();
        if digest.len() != count {
            return;
        }
        let peer = self.peers.entry(from).or_default();
        let mut wanted = Vec::new();
        for number in (peer.next..peer.next + count).map(|number| number % count) {
            if wanted.len() < FACTS_AT_ONCE && digest[number] != self.digest[number] {
                wanted.extend(self.buckets[number].iter().filter_map(|encoded| decode::<T>(encoded).ok()));
                peer.next = number + 1;
            }
        }
        peer.digest = digest;
        peer.awaited.get_or_insert_with(|| (0..count).collect());
        peer.tick_off(&self.digest, &vec![0; count]);
        self.schedule(now);
        self.send_facts(vec![from], &wanted, actions);
        if asks {
            self.send_digest(vec![from], false, actions);
        }
    }

    /// Compares with the peers that differ, if it is time.
    pub(crate) fn handle_timeout(&mut self, actions: &mut Actions, now: Instant) {
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        for peer in self.peers.values_mut() {
            // Facts from a third member may have completed a bucket.
            peer.tick_off(&self.digest, &self.digest);
        }
        let differing: Vec<_> = self.peers().filter(|peer| self.peers[peer].digest != self.digest).collect();
        if !differing.is_empty() {
            self.schedule(now);
        }
        self.send_digest(differing, true, actions);
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = PeerId> {
        self.peers.keys().copied()
    }

    pub(crate) fn has_peer(&self, peer: PeerId) -> bool {
        self.peers.contains_key(&peer)
    }

    /// Returns true if a peer may have had facts at the last contact that have not arrived yet.
    pub(crate) fn lacks_facts_of(&self, peer: PeerId) -> bool {
        self.peers.get(&peer).is_some_and(|peer| peer.awaited.as_ref().is_none_or(|awaited| !awaited.is_empty()))
    }

    /// Returns true if a peer has the same facts in a bucket.
    pub(crate) fn has_reached(&self, peer: PeerId, bucket: usize) -> bool {
        self.peers.get(&peer).is_some_and(|peer| peer.digest.get(bucket) == Some(&self.digest[bucket]))
    }

    pub(crate) fn bucket_of(&self, fact: &T) -> usize {
        self.locate(&encode(fact)).0
    }

    pub(crate) fn len(&self) -> usize {
        self.buckets.iter().map(BTreeSet::len).sum()
    }

    /// Returns the bucket and the hash of an encoded fact.
    fn locate(&self, encoded: &[u8]) -> (usize, u64) {
        let hash = blake3::hash(encoded);
        let hash = u64::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        ((hash % self.buckets.len() as u64) as usize, hash)
    }

    fn schedule(&mut self, now: Instant) {
        self.due.get_or_insert(now + overlay::stretch(COMPARE_INTERVAL, self.peers.len()));
    }

    fn send_digest(&self, to: Vec<PeerId>, asks: bool, actions: &mut Actions) {
        actions.send(to, self.tag, &Message::<T>::Digest { digest: self.digest.clone(), asks });
    }

    fn send_facts(&self, to: Vec<PeerId>, facts: &[T], actions: &mut Actions) {
        // Even a bucket that a peer has filled on purpose must fit into messages.
        facts.chunks(2048).for_each(|facts| actions.send(to.clone(), self.tag, &Message::Facts(facts.to_vec())));
    }
}

impl Peer {
    /// Stops awaiting the buckets that the peer has as in either digest. Returns true if there were any.
    fn tick_off(&mut self, own: &Digest, arrived: &Digest) -> bool {
        let Some(awaited) = &mut self.awaited else { return false };
        let before = awaited.len();
        awaited.retain(|bucket| ![own[*bucket], arrived[*bucket]].contains(&self.digest[*bucket]));
        awaited.len() < before
    }
}
