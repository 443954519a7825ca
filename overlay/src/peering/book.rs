//! The address book: the seeds and known members that this peer dials, and where.
//!
//! An address does not identify a member. Ben's laptop may have several, and after his process has ended, a member of
//! another group may listen on its port. So the book remembers whom it expects at each address, and what it has seen
//! there. From that it tells whether a member is probably gone, and whether a stranger who answers may be linked.
//!
//! The book is bounded, and a long-lived group has many members that will never return. So it also keeps track of the
//! missing ones that matter most, the voters and those that were lost last, which are dialled more often.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::peer::{Address, PeerId, PeerInfo};

/// The most members' addresses in the book. Beyond it the book forgets the oldest one that is not linked.
const MAX_ADDRESSES: usize = 4096;

/// The number of latest peers that are dialled every few seconds for as long as they are missing.
const LATEST: usize = 16;

/// The number of missing peers whose order is kept, since those that are linked again make room for earlier ones.
const MAX_LATEST: usize = 256;

/// The most addresses of a member beside its main one.
const MAX_ALTERNATES: usize = 4;

/// A target to dial.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Target {
    /// An address at which some member is expected.
    Seed(Address),
    /// A member, at the address that the book has for it.
    Member(PeerId),
    /// A member, at another address that it may have.
    Alternate(PeerId, Address),
    /// A linked member, only to find out whether it can be dialled at this address.
    Probe(PeerId, Address),
}

impl Target {
    /// Returns the member that must answer. At a seed, any will do.
    pub(super) fn expected(&self) -> Option<PeerId> {
        match self {
            Self::Seed(_) => None,
            Self::Member(peer) | Self::Alternate(peer, _) | Self::Probe(peer, _) => Some(*peer),
        }
    }
}

/// A member with its address.
#[derive(Debug)]
struct Member {
    address: Address,
    /// The place in the order in which the members came.
    number: u64,
    alternates: Vec<Address>,
    /// The address at which it last answered.
    answered_at: Option<Address>,
    /// True if it is known only from an earlier run.
    is_remembered: bool,
    /// Its name and the adaptive timeout on its last link.
    name: Option<String>,
    adaptive_timeout: Duration,
}

impl Member {
    fn new(address: Address, number: u64) -> Self {
        Self {
            address,
            number,
            alternates: Vec::new(),
            answered_at: None,
            is_remembered: false,
            name: None,
            adaptive_timeout: Duration::ZERO,
        }
    }

    /// Drops one of several addresses.
    fn give_up(&mut self, address: &Address) {
        self.alternates.retain(|other| other != address);
        if self.address == *address
            && let Some(next) = self.alternates.first()
        {
            self.address = next.clone();
        }
    }
}

/// The targets of one peer. The caller says which of them are linked.
#[derive(Debug, Default)]
pub(super) struct Book {
    members: BTreeMap<PeerId, Member>,
    /// The number of the next member.
    next: u64,
    /// Each seed with the peer to which it led. The seed is dialled again when that peer is lost.
    seeds: BTreeMap<Address, Option<PeerId>>,
    /// The seeds that have led to this peer itself, even if they also lead to others.
    own_seeds: BTreeSet<Address>,
    /// Members that closed or reset their connection. If their address now refuses, they are probably gone.
    ended: BTreeSet<PeerId>,
    /// The members that were last lost or heard of and are not linked, the latest first.
    latest: VecDeque<PeerId>,
    voters: BTreeSet<PeerId>,
    /// Members that were still reachable when another peer answered at their address: nobody had noticed their end yet.
    vacated: BTreeSet<PeerId>,
}

impl Book {
    pub(super) fn add_seed(&mut self, address: Address) {
        self.seeds.entry(address).or_default();
    }

    pub(super) fn remove_seed(&mut self, address: &Address) {
        self.seeds.remove(address);
    }

    /// Records the peer to which a seed led.
    pub(super) fn note_found(&mut self, address: &Address, peer: PeerId) {
        if let Some(found) = self.seeds.get_mut(address) {
            *found = Some(peer);
        }
    }

    /// Returns the peer to which a seed last led.
    pub(super) fn found_at(&self, seed: &Address) -> Option<PeerId> {
        *self.seeds.get(seed)?
    }

    pub(super) fn note_own_seed(&mut self, seed: Address) {
        self.own_seeds.insert(seed);
    }

    pub(super) fn is_own_seed(&self, seed: &Address) -> bool {
        self.own_seeds.contains(seed)
    }

    /// Returns the seeds that led to a peer.
    pub(super) fn led_to(&self, peer: PeerId) -> impl Iterator<Item = Target> {
        let seeds = self.seeds.iter().filter(move |(_, found)| **found == Some(peer));
        seeds.map(|(address, _)| Target::Seed(address.clone()))
    }

    /// Adds a member. Returns true if the book had another address for it.
    pub(super) fn add_member(&mut self, peer: PeerId, address: Address, is_linked: impl Fn(PeerId) -> bool) -> bool {
        if let Some(known) = self.members.get_mut(&peer) {
            return std::mem::replace(&mut known.address, address) != known.address;
        }
        self.members.insert(peer, Member::new(address, self.next));
        self.next += 1;
        if !is_linked(peer) {
            self.note_missing(peer);
        }
        if self.members.len() > MAX_ADDRESSES {
            let unlinked = self.members.iter().filter(|(peer, _)| !is_linked(**peer) && !self.voters.contains(peer));
            let oldest = unlinked.min_by_key(|(_, member)| member.number).map(|(peer, _)| *peer);
            oldest.map(|peer| self.members.remove(&peer));
        }
        false
    }

    /// Replaces the other addresses of a member.
    pub(super) fn set_alternates(&mut self, peer: PeerId, addresses: &[Address]) {
        self.update(peer, |member| member.alternates = addresses.iter().take(MAX_ALTERNATES + 1).cloned().collect());
    }

    /// Returns the addresses of a member, the main one first.
    pub(super) fn addresses(&self, peer: PeerId) -> impl Iterator<Item = &Address> {
        self.members.get(&peer).into_iter().flat_map(|Member { address, alternates, .. }| {
            [address].into_iter().chain(alternates.iter().filter(move |other| *other != address).take(MAX_ALTERNATES))
        })
    }

    pub(super) fn alternates(&self, peer: PeerId) -> impl Iterator<Item = Target> {
        self.addresses(peer).skip(1).map(move |address| Target::Alternate(peer, address.clone()))
    }

    pub(super) fn note_remembered(&mut self, peer: PeerId) {
        self.update(peer, |member| member.is_remembered = true);
    }

    pub(super) fn is_remembered(&self, peer: PeerId) -> bool {
        self.members.get(&peer).is_some_and(|member| member.is_remembered)
    }

    pub(super) fn note_answer(&mut self, peer: PeerId, address: &Address) {
        self.update(peer, |member| member.answered_at = Some(address.clone()));
    }

    pub(super) fn note_last_link(&mut self, peer: &PeerInfo, adaptive_timeout: Duration) {
        self.update(peer.id, |member| {
            member.name = Some(peer.name.clone());
            member.adaptive_timeout = adaptive_timeout;
        });
    }

    pub(super) fn adaptive_timeout(&self, peer: PeerId) -> Duration {
        self.members.get(&peer).map_or(Duration::ZERO, |member| member.adaptive_timeout)
    }

    /// Returns true if a stranger answers in the place of a member. One with the member's name is no stranger: that is
    /// how a member without a data directory comes back.
    pub(super) fn is_stranger(&self, answering: &PeerInfo, expected: PeerId) -> bool {
        let differs = |member: &Member| member.is_remembered || member.name.iter().any(|name| *name != answering.name);
        !self.members.contains_key(&answering.id) && self.members.get(&expected).is_some_and(differs)
    }

    fn update(&mut self, peer: PeerId, change: impl FnOnce(&mut Member)) {
        self.members.get_mut(&peer).map(change);
    }

    /// Returns true if a peer may be linked although it expected another member at this address. Either it is a known
    /// member, or this peer has no link and looks for a group itself. Without this rule two groups would merge because
    /// one took a port of the other.
    pub(super) fn is_open_to(&self, peer: PeerId, is_alone: bool) -> bool {
        self.members.contains_key(&peer) || is_alone && !self.seeds.is_empty()
    }

    pub(super) fn forget_member(&mut self, peer: PeerId) {
        self.members.remove(&peer);
        self.ended.remove(&peer);
        self.vacated.remove(&peer);
    }

    /// Returns all seeds and members.
    pub(super) fn targets(&self) -> impl Iterator<Item = Target> {
        let seeds = self.seeds.keys().cloned().map(Target::Seed);
        seeds.chain(self.members.keys().flat_map(|peer| self.alternates(*peer).chain([Target::Member(*peer)])))
    }

    /// Returns the address to dial for a target, or `None` if the target needs no dial.
    pub(super) fn wanted(&self, target: &Target, is_linked: impl Fn(PeerId) -> bool) -> Option<&Address> {
        match target {
            Target::Member(peer) => {
                let member = self.members.get(peer)?;
                if is_linked(*peer) { None } else { Some(&member.address) }
            }
            Target::Alternate(peer, at) => {
                self.addresses(*peer).skip(1).find(|other| *other == at && !is_linked(*peer))
            }
            Target::Probe(peer, at) => self.addresses(*peer).find(|other| *other == at && is_linked(*peer)),
            Target::Seed(address) => {
                let (address, found) = self.seeds.get_key_value(address)?;
                (!found.is_some_and(is_linked)).then_some(address)
            }
        }
    }

    /// Notes that a member is linked, and forgets everything about the end of its earlier run.
    pub(super) fn note_linked(&mut self, peer: PeerId) {
        self.update(peer, |member| member.is_remembered = false);
        self.latest.retain(|other| *other != peer);
        self.ended.remove(&peer);
        self.vacated.remove(&peer);
    }

    /// Makes a member the latest of the missing ones.
    pub(super) fn note_missing(&mut self, peer: PeerId) {
        self.latest.retain(|other| *other != peer);
        self.latest.push_front(peer);
        self.latest.retain(|other| self.members.contains_key(other));
        self.latest.truncate(MAX_LATEST);
    }

    pub(super) fn set_voters(&mut self, voters: BTreeSet<PeerId>) {
        self.voters = voters;
    }

    /// Returns true for the likely addresses of a voter, and of one of the latest missing members.
    pub(super) fn is_missed(&self, target: &Target) -> bool {
        let answered_at = |peer| self.members.get(peer)?.answered_at.as_ref();
        let peer = match target {
            Target::Member(peer) => peer,
            Target::Alternate(peer, address) if answered_at(peer) == Some(address) => peer,
            _ => return false,
        };
        self.voters.contains(peer) || self.latest.iter().take(LATEST).any(|other| other == peer)
    }

    /// Notes that a member closed or reset its connection.
    pub(super) fn note_ended(&mut self, peer: PeerId) {
        self.ended.insert(peer);
        if self.ended.len() > MAX_ADDRESSES {
            self.ended.pop_first();
        }
    }

    /// Returns true, once, if a member whose address refuses had ended its connection: then its process is probably gone.
    /// It stays in the book, because a firewall that sends resets looks just the same.
    pub(super) fn take_ended(&mut self, peer: PeerId) -> bool {
        self.ended.remove(&peer)
    }

    /// Notes that another peer answers at a member's address. Returns true if that was its only address: then
    /// its process is gone. If the member is reachable all the same, the others have not noticed its end yet.
    pub(super) fn vacate(&mut self, peer: PeerId, address: &Address, is_reachable: bool) -> bool {
        if !self.addresses(peer).eq([address]) {
            self.update(peer, |member| member.give_up(address));
            return false;
        }
        self.members.remove(&peer);
        self.ended.remove(&peer);
        if is_reachable {
            self.vacated.insert(peer);
        }
        true
    }

    /// Returns true, once, if a lost peer had left its address to another.
    pub(super) fn take_vacated(&mut self, peer: PeerId) -> bool {
        self.vacated.remove(&peer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(id: u128) -> PeerId {
        PeerId::new(uuid::Uuid::from_u128(id))
    }

    fn address(port: u16) -> Address {
        format!("h:{port}").parse().unwrap()
    }

    #[test]
    fn a_seed_is_dialled_until_it_led_to_a_peer_and_again_when_that_is_lost() {
        let (mut book, peer, seed) = (Book::default(), PeerId::random(), Target::Seed(address(1)));
        assert_eq!(book.wanted(&seed, |_| false), None);
        book.add_seed(address(1));
        book.note_found(&address(1), peer);
        assert_eq!((book.wanted(&seed, |_| true), book.wanted(&seed, |_| false)), (None, Some(&address(1))));
        assert!(book.led_to(peer).eq([seed]));
    }

    #[test]
    fn a_member_whose_process_seems_gone_stays_in_the_book() {
        let (mut book, peer) = (Book::default(), PeerId::random());
        book.add_member(peer, address(1), |_| false);
        assert!(!book.take_ended(peer), "it never had a link");
        book.note_ended(peer);
        assert!(book.take_ended(peer) && !book.take_ended(peer));
        assert!(book.wanted(&Target::Member(peer), |_| false).is_some());
    }

    #[test]
    fn the_member_that_came_first_is_forgotten_whatever_its_id() {
        let (mut book, first, last) = (Book::default(), peer(u128::MAX), peer(0));
        book.add_member(first, address(1), |_| false);
        for n in 1..=MAX_ADDRESSES as u128 - 1 {
            book.add_member(peer(n), address(1), |_| false);
        }
        book.add_member(last, address(1), |_| false);
        let is_known = |peer| book.wanted(&Target::Member(peer), |_| false).is_some();
        assert!(is_known(last) && !is_known(first));
    }

    #[test]
    fn whoever_answers_at_the_old_address_of_a_member_says_nothing_of_it() {
        let (mut book, peer) = (Book::default(), PeerId::random());
        book.add_member(peer, address(2), |_| false);
        assert!(!book.vacate(peer, &address(1), true) && !book.take_vacated(peer));
        assert!(book.vacate(peer, &address(2), true) && book.take_vacated(peer));
        assert_eq!(book.wanted(&Target::Member(peer), |_| false), None);
    }
}
