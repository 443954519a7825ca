//! A simulated network: the overlays of several peers, and links that keep their messages in order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use uuid::Uuid;

use super::super::*;
use crate::peer::Address;

pub(super) fn id(n: u128) -> PeerId {
    PeerId::new(Uuid::from_u128(n))
}

pub(super) fn info(n: u128, incarnation: u64) -> PeerInfo {
    let address: Address = format!("h:{n}").parse().unwrap();
    PeerInfo { id: id(n), incarnation: Incarnation(incarnation), name: format!("p{n}"), address, priority: 0 }
}

/// An item under way over a link in one direction.
#[derive(Clone, Debug)]
pub(super) enum Sent {
    Up(PeerInfo),
    Links(Message),
    Farewell(u64),
    Down(Unreachable),
}

pub(super) struct Net {
    pub(super) now: Instant,
    pub(super) peers: BTreeMap<PeerId, Overlay>,
    pub(super) queues: BTreeMap<(PeerId, PeerId), VecDeque<Sent>>,
    pub(super) links: BTreeSet<(PeerId, PeerId)>,
    pub(super) events: BTreeMap<PeerId, Vec<Event>>,
    /// The number of messages sent to living peers.
    pub(super) count: usize,
}

impl Net {
    pub(super) fn new(size: u128) -> Self {
        let mut net = Self {
            now: testkit::start(),
            peers: BTreeMap::new(),
            queues: BTreeMap::new(),
            links: BTreeSet::new(),
            events: BTreeMap::new(),
            count: 0,
        };
        (1..=size).for_each(|n| net.start(n, 1));
        net
    }

    /// Creates a net with a link between every two peers.
    pub(super) fn full(size: u128) -> Self {
        let mut net = Self::new(size);
        for a in 1..=size {
            (1..a).for_each(|b| net.link(a, b));
        }
        net.settle();
        net
    }

    pub(super) fn start(&mut self, n: u128, incarnation: u64) {
        self.peers.insert(id(n), Overlay::new(info(n, incarnation)));
    }

    pub(super) fn peer(&mut self, n: u128) -> &mut Overlay {
        self.peers.get_mut(&id(n)).unwrap()
    }

    pub(super) fn link(&mut self, a: u128, b: u128) {
        self.links.insert((id(a.min(b)), id(a.max(b))));
        for (at, of) in [(a, b), (b, a)] {
            let incarnation = self.peers[&id(of)].incarnation.0;
            self.queues.entry((id(of), id(at))).or_default().push_back(Sent::Up(info(of, incarnation)));
        }
    }

    /// Breaks a link. Messages on their way over it are lost, and each end notices in its own time.
    pub(super) fn cut(&mut self, a: u128, b: u128, reason: Unreachable) {
        self.links.remove(&(id(a.min(b)), id(a.max(b))));
        for (at, of) in [(a, b), (b, a)] {
            let queue = self.queues.entry((id(of), id(at))).or_default();
            queue.retain(|sent| matches!(sent, Sent::Up(_) | Sent::Down(_)));
            queue.push_back(Sent::Down(reason));
        }
    }

    /// Ends a peer without a goodbye. What it has sent still arrives.
    pub(super) fn kill(&mut self, n: u128) {
        self.peers.remove(&id(n));
        self.links.retain(|(a, b)| *a != id(n) && *b != id(n));
        for (_, queue) in self.queues.iter_mut().filter(|((from, _), _)| *from == id(n)) {
            queue.push_back(Sent::Down(Unreachable::Ended));
        }
    }

    /// Makes a peer say goodbye to all, and ends it.
    pub(super) fn leave(&mut self, n: u128) {
        let version = self.peer(n).leave();
        self.drain(id(n));
        let links: Vec<_> = self.links.iter().copied().filter(|(a, b)| *a == id(n) || *b == id(n)).collect();
        for (a, b) in links {
            self.links.remove(&(a, b));
            let to = if a == id(n) { b } else { a };
            let queue = self.queues.entry((id(n), to)).or_default();
            queue.extend([Sent::Farewell(version), Sent::Down(Unreachable::Left)]);
        }
        self.peers.remove(&id(n));
    }

    /// Delivers the first item on its way from one peer to another.
    pub(super) fn deliver(&mut self, from: PeerId, to: PeerId) {
        let Some(sent) = self.queues.get_mut(&(from, to)).and_then(VecDeque::pop_front) else { return };
        let (now, Some(peer)) = (self.now, self.peers.get_mut(&to)) else { return };
        match sent {
            Sent::Up(info) => peer.handle_link_up(&info, now),
            // The message goes through the codec, as over a real link.
            Sent::Links(message) => {
                let bytes = crate::codec::encode(&message).unwrap();
                peer.handle_message(from, crate::codec::decode(&bytes).unwrap(), now);
            }
            Sent::Farewell(version) => peer.handle_farewell(from, Farewell::Left, version, now),
            Sent::Down(reason) => peer.handle_link_down(from, reason, now),
        }
        self.drain(to);
    }

    fn drain(&mut self, at: PeerId) {
        let Some(peer) = self.peers.get_mut(&at) else { return };
        let transmits: Vec<_> = std::iter::from_fn(|| peer.poll_transmit()).collect();
        self.events.entry(at).or_default().extend(std::iter::from_fn(|| peer.poll_event()));
        for (to, message) in transmits {
            for to in to {
                self.count += usize::from(self.peers.contains_key(&to));
                // If the sender has not noticed that a link broke, the message is lost.
                if self.links.contains(&(at.min(to), at.max(to))) {
                    self.queues.entry((at, to)).or_default().push_back(Sent::Links(message.clone()));
                }
            }
        }
    }

    pub(super) fn busy(&self) -> Vec<(PeerId, PeerId)> {
        self.queues.iter().filter(|(_, queue)| !queue.is_empty()).map(|(pair, _)| *pair).collect()
    }

    /// Lets time pass, and makes the peers do what is due.
    pub(super) fn pass(&mut self, time: Duration) {
        self.now += time;
        for peer in self.peers.keys().copied().collect::<Vec<_>>() {
            self.peers.get_mut(&peer).unwrap().handle_timeout(self.now);
            self.drain(peer);
        }
    }

    /// Shows both ends of every link the table hash of the other.
    pub(super) fn ping(&mut self) {
        for (a, b) in self.links.clone() {
            for (from, to) in [(a, b), (b, a)] {
                let Some(hash) = self.peers.get_mut(&from).map(Overlay::table_hash) else { continue };
                if let Some(peer) = self.peers.get_mut(&to) {
                    peer.handle_hash(from, hash, self.now);
                    self.drain(to);
                }
            }
        }
    }

    /// Delivers all messages, and those that follow from them.
    pub(super) fn settle(&mut self) {
        for _ in 0..5 {
            while let Some((&(from, to), _)) = self.queues.iter().find(|(_, queue)| !queue.is_empty()) {
                self.deliver(from, to);
            }
            self.pass(Duration::from_secs(1));
        }
    }

    /// Compares the tables until they agree.
    pub(super) fn repair(&mut self) {
        for _ in 0..6 {
            self.ping();
            self.settle();
        }
    }

    pub(super) fn events(&mut self, n: u128) -> Vec<Event> {
        self.events.remove(&id(n)).unwrap_or_default()
    }

    /// Returns the peers that `n` can reach, each with the first step of its path, as numbers.
    pub(super) fn ways(&self, n: u128) -> Vec<(u128, u128)> {
        let peer = &self.peers[&id(n)];
        let way = |to: &PeerInfo| match peer.route(to.id).unwrap() {
            Route::Direct => (to.id.uuid().as_u128(), to.id.uuid().as_u128()),
            Route::Through(next, _) => (to.id.uuid().as_u128(), next.uuid().as_u128()),
        };
        let mut ways: Vec<_> = peer.reachable().map(way).collect();
        ways.sort_unstable();
        ways
    }
}
