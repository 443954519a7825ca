//! The machines' IP addresses, and what happens when they change.

use std::net::SocketAddr;

use group::Condition;
use overlay::Address;

use super::Place;
use super::world::World;

impl World {
    /// Gives a machine another IP address. Its connections end, and nothing answers at the old one.
    pub fn change_address(&mut self, place: Place) {
        self.act(format_args!("{place} gets another address"));
        self.sites[place.index()].moves += 1;
        let connections = self.peer(place).map(|peer| peer.connections.clone()).unwrap_or_default();
        connections.into_iter().for_each(|id| self.sever(id));
    }

    pub(super) fn socket_address(&self, place: Place) -> SocketAddr {
        ([10, 0, self.sites[place.index()].moves, 1], place.address().host_and_port().1).into()
    }

    pub(super) fn resolve(&self, address: &Address) -> SocketAddr {
        address.as_str().parse().unwrap_or_else(|_| self.socket_address(Place::of(address)))
    }

    /// Returns true if an address still leads to its machine.
    pub(super) fn is_valid(&self, address: &Address) -> bool {
        self.resolve(address) == self.socket_address(Place::of(address))
    }

    /// Does what the program's driver does every second: it passes on addresses and voters.
    pub(super) fn monitor(&mut self, place: Place) {
        let (now, has_moved) = (self.now(), self.sites[place.index()].moves > 0);
        let Some(peer) = self.peer_mut(place).filter(|peer| !peer.paused) else { return };
        peer.peering.set_voters(peer.group.history().log().voters().into_iter().collect());
        for (other, theirs) in peer.group.conditions() {
            peer.peering.set_alternates(*other, &theirs.addresses, now);
        }
        if has_moved {
            let mut own = Condition::default();
            own.addresses = vec![self.socket_address(place).into()];
            self.hand(place, |group, now| group.handle_condition(own, now));
        }
    }
}
