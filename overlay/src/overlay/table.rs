//! The table of all link states, and the edges that follow from them.
//!
//! A link state is one peer's list of its neighbours. If host a lists b, but b does not list a, the link may work in
//! one direction only, or one of the two states is out of date. So it counts as an *edge*, over which paths may lead,
//! only if both list it.
//!
//! A full mesh of n peers has about n² such items. The table therefore gives each peer a small number, and keeps the
//! lists as bit sets.

use std::collections::{BTreeMap, BTreeSet};

use fixedbitset::FixedBitSet;

use super::message::{LinkState, MAX_PEERS, Version};
use crate::event::Farewell;
use crate::peer::{PeerId, PeerInfo};

/// The most peers that are only named. So nobody can keep out peers with a state by naming peers that do not exist.
const MAX_NAMED_PEERS: usize = MAX_PEERS / 2;

/// The number of this peer in its own table.
pub(super) const ME: usize = 0;

/// All known peers by number, so that a set of them is a few words.
#[derive(Clone, Debug)]
pub(super) struct Table {
    places: Vec<Place>,
    numbers: BTreeMap<PeerId, usize>,
    /// The peers whose state is known, and is not their last.
    live: FixedBitSet,
    /// The number of peers whose state is known.
    stated: usize,
}

#[derive(Clone, Debug)]
struct Place {
    id: PeerId,
    state: Option<Known>,
    /// The peers that it lists as its neighbours.
    listed: FixedBitSet,
    /// The listed peers that list it as well.
    edges: FixedBitSet,
    /// The listed peers that have reported the end of their edge to it.
    dropped_by: FixedBitSet,
}

/// The parts of a link state other than the links.
#[derive(Clone, Debug)]
pub(super) struct Known {
    pub(super) info: PeerInfo,
    pub(super) version: u64,
    pub(super) farewell: Option<Farewell>,
}

impl Table {
    /// Creates a table that holds only this peer.
    pub(super) fn new(me: PeerInfo) -> Self {
        let mut table = Self { places: Vec::new(), numbers: BTreeMap::new(), live: FixedBitSet::new(), stated: 0 };
        let place = table.place(me.id);
        debug_assert_eq!(place, Some(ME), "the first place is one's own");
        table.set_known(ME, Known { info: me, version: 0, farewell: None });
        table
    }

    /// Returns the number of a peer. A new peer gets one if there is room.
    pub(super) fn place(&mut self, id: PeerId) -> Option<usize> {
        if let Some(number) = self.numbers.get(&id) {
            return Some(*number);
        }
        let number = self.places.len();
        if number == MAX_PEERS {
            return None;
        }
        self.places.push(Place {
            id,
            state: None,
            listed: FixedBitSet::new(),
            edges: FixedBitSet::new(),
            dropped_by: FixedBitSet::new(),
        });
        self.numbers.insert(id, number);
        Some(number)
    }

    /// Returns the number of a peer that another one names as its neighbour. It gets one if there is room for such.
    pub(super) fn place_named(&mut self, id: PeerId) -> Option<usize> {
        let has_room = self.places.len() - self.stated < MAX_NAMED_PEERS;
        self.number(id).or_else(|| has_room.then(|| self.place(id))?)
    }

    pub(super) fn number(&self, id: PeerId) -> Option<usize> {
        self.numbers.get(&id).copied()
    }

    pub(super) fn id(&self, number: usize) -> PeerId {
        self.places[number].id
    }

    pub(super) fn len(&self) -> usize {
        self.places.len()
    }

    pub(super) fn known(&self, number: usize) -> Option<&Known> {
        self.places[number].state.as_ref()
    }

    pub(super) fn known_mut(&mut self, number: usize) -> Option<&mut Known> {
        self.places[number].state.as_mut()
    }

    /// Returns the peers whose state is known, and is not their last.
    pub(super) fn live(&self) -> &FixedBitSet {
        &self.live
    }

    pub(super) fn set_known(&mut self, number: usize, known: Known) {
        self.live.grow(number + 1);
        self.live.set(number, known.farewell.is_none());
        self.stated += usize::from(self.places[number].state.is_none());
        self.places[number].state = Some(known);
    }

    /// Drops the state of a peer, because the peer has ended.
    pub(super) fn unknow(&mut self, number: usize) {
        for other in self.places[number].listed.clone().ones() {
            self.list(number, other, false);
        }
        // It has reported nothing, and its neighbours may rightly go on listing it.
        for place in &mut self.places {
            set(&mut place.dropped_by, number, false);
        }
        self.stated -= usize::from(self.places[number].state.is_some());
        self.places[number].state = None;
        self.live.grow(number + 1);
        self.live.set(number, false);
    }

    /// Records that `a` lists `b` as its neighbour, or no longer does.
    pub(super) fn list(&mut self, a: usize, b: usize, listed: bool) {
        if self.lists(a, b) == listed {
            return;
        }
        let ends_edge = self.places[a].edges.contains(b);
        set(&mut self.places[b].dropped_by, a, ends_edge);
        set(&mut self.places[a].dropped_by, b, false);
        set(&mut self.places[a].listed, b, listed);
        let edge = listed && self.places[b].listed.contains(a);
        set(&mut self.places[a].edges, b, edge);
        set(&mut self.places[b].edges, a, edge);
    }

    /// Replaces all neighbours that `a` lists.
    pub(super) fn list_exactly(&mut self, a: usize, neighbours: &FixedBitSet) {
        let before = self.places[a].listed.clone();
        for gone in before.difference(neighbours) {
            self.list(a, gone, false);
        }
        for come in neighbours.difference(&before) {
            self.list(a, come, true);
        }
    }

    pub(super) fn lists(&self, a: usize, b: usize) -> bool {
        self.places[a].listed.contains(b)
    }

    /// Returns true if a peer still lists a link that the other end has given up.
    pub(super) fn is_outdated(&self, number: usize) -> bool {
        !self.places[number].dropped_by.is_clear()
    }

    /// Returns the peers that a peer lists.
    pub(super) fn listed(&self, number: usize) -> &FixedBitSet {
        &self.places[number].listed
    }

    /// Returns the listed peers that list the peer as well.
    pub(super) fn edges(&self, number: usize) -> &FixedBitSet {
        &self.places[number].edges
    }

    /// Returns the same by their ids. They are visited in order, so that the set needs no sorting.
    pub(super) fn neighbours(&self, number: usize) -> BTreeSet<PeerId> {
        let edges = self.edges(number);
        self.numbers.iter().filter(|(_, other)| edges.contains(**other)).map(|(id, _)| *id).collect()
    }

    /// Returns a peer's whole state, in the form for other peers.
    pub(super) fn state(&self, number: usize) -> Option<LinkState> {
        let Known { info, version, farewell } = self.known(number)?.clone();
        let neighbours = self.listed(number).ones().map(|neighbour| self.id(neighbour)).collect();
        Some(LinkState { peer: info, version, neighbours, farewell })
    }

    pub(super) fn version(&self, number: usize) -> Option<Version> {
        let Known { info, version, .. } = self.known(number)?;
        Some(Version { peer: info.id, incarnation: info.incarnation, version: *version })
    }

    /// Returns the table without the states of some peers. The numbers of the others may change.
    pub(super) fn without(&self, forgotten: &FixedBitSet) -> Option<Self> {
        let mut table = Self::new(self.known(ME)?.info.clone());
        for number in (0..self.len()).filter(|number| !forgotten.contains(*number)) {
            let Some(known) = self.known(number) else { continue };
            let to = table.place(self.id(number))?;
            table.set_known(to, known.clone());
            for neighbour in self.listed(number).ones() {
                let neighbour = table.place(self.id(neighbour))?;
                table.list(to, neighbour, true);
            }
            for neighbour in self.places[number].dropped_by.ones() {
                let neighbour = table.place(self.id(neighbour))?;
                table.places[to].dropped_by.grow_and_insert(neighbour);
            }
        }
        Some(table)
    }
}

/// Sets or clears a bit. The set grows if it must.
fn set(bits: &mut FixedBitSet, bit: usize, value: bool) {
    if value {
        bits.grow_and_insert(bit);
    } else if bits.contains(bit) {
        bits.remove(bit);
    }
}
