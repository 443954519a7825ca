//! Connections from the dial to the link, and to the end: what the transport's sockets do. All decisions are those of
//! the processes' [`Peering`](overlay::Peering).

use overlay::{Action, Class, Connection, DialError, DialFailure, DialId, PeerId, Refusal, Unreachable};

use super::Place;
use super::link::{Link, LinkId, Payload};
use super::peer::{Input, Peer};
use super::trace::Entry;
use super::world::{Happening, World};

impl World {
    /// Looks up an address, or connects to one, as a process asks.
    pub(super) fn dial(&mut self, place: Place, action: Action) {
        let now = self.now();
        let Some(peer) = self.peer_mut(place) else { return };
        match action {
            Action::Resolve(address) => {
                let found = self.resolve(&address);
                self.peer_mut(place)
                    .into_iter()
                    .for_each(|peer| peer.peering.handle_resolved(&address, Ok(vec![found]), now));
            }
            Action::Connect(connection) => {
                let (run, to) = (peer.run, Place::of(&connection.to.into()));
                // There and back, and there again with the hello.
                let delay = self.latency(place, to) + self.latency(to, place) + self.latency(place, to);
                self.at(now + delay, Happening::Connect(place, run, connection));
                self.at(connection.deadline, Happening::Input(place, run, Input::DialExpired(connection.dial)));
            }
        }
    }

    /// A connection and its hello have come to the other end.
    pub(super) fn connect(&mut self, from: Place, run: u32, connection: &Connection) {
        let Connection { dial, to, expected, .. } = *connection;
        let to = Place::of(&to.into());
        let Some(dialler) = self.peer(from).filter(|peer| peer.run == run) else { return };
        let dialler = (from, run, dialler.info.clone());
        let back = self.latency(to, from);
        if to == from {
            let oneself = (DialError::Refused(Refusal::Oneself), Some(dialler.2.id));
            return self.input_later(from, back, Input::Dialled(dial, Err(oneself)));
        }
        if self.resets(from, to) {
            return self.input_later(from, back, Input::Dialled(dial, Err((DialError::NobodyThere, None))));
        }
        if !self.sites[to.index()].powered || !self.can_dial(from, to) || connection.to != self.socket_address(to) {
            return;
        }
        let Some(acceptor) = self.peer(to) else {
            return self.input_later(from, back, Input::Dialled(dial, Err((DialError::NobodyThere, None))));
        };
        let id = self.links.len();
        self.links.push(Link::new(connection, dialler, (to, acceptor.run, acceptor.info.clone()), self.now()));
        for place in [from, to] {
            if let Some(peer) = self.peer_mut(place) {
                peer.connections.insert(id);
            }
        }
        self.measure(id);
        self.look_after(id);
        self.input(to, Input::Arrival(id, 1, Payload::Hello(expected)));
    }

    /// The acceptor reads the hello.
    pub(super) fn greeted(&mut self, id: LinkId, expected: Option<PeerId>) {
        let (now, [dialler, acceptor]) = (self.now(), &self.links[id].ends);
        let (place, dialler) = (acceptor.place, dialler.info.clone());
        let Some(peer) = self.peer_mut(place) else { return };
        let answer = peer.peering.handle_hello(&dialler, expected, id as u64, now);
        self.transmit(id, 1, Class::Urgent, Payload::Answer(answer));
    }

    /// The dialler reads the answer.
    pub(super) fn answered(&mut self, id: LinkId, answer: Result<(), Refusal>) {
        let (now, [dialler, acceptor]) = (self.now(), &self.links[id].ends);
        let (place, acceptor, expected) = (dialler.place, acceptor.info.clone(), self.links[id].expected);
        let Some(peer) = self.peer_mut(place) else { return };
        let answer =
            answer.and(if peer.peering.is_stranger(&acceptor, expected) { Err(Refusal::Unexpected) } else { Ok(()) });
        let is_link = answer.is_ok() && peer.peering.handle_consent(&acceptor, now);
        if is_link {
            self.transmit(id, 0, Class::Urgent, Payload::Up);
            self.link_up(id, 0);
        }
        let refused = |refusal| (DialError::Refused(refusal), Some(acceptor.id));
        self.dialled_over(id, answer.map(|()| acceptor.id).map_err(refused));
        if !is_link {
            self.take_down(id, 0, Unreachable::Replaced);
        }
    }

    /// The acceptor reads the dialler's decision.
    pub(super) fn decided(&mut self, id: LinkId) {
        let (now, [dialler, acceptor]) = (self.now(), &self.links[id].ends);
        let (place, dialler) = (acceptor.place, dialler.info.clone());
        let Some(peer) = self.peer_mut(place) else { return };
        if peer.peering.handle_up(&dialler, id as u64, now) {
            self.link_up(id, 1);
        } else {
            self.take_down(id, 1, Unreachable::Replaced);
        }
    }

    /// A connection is the link at one end, in place of an older one.
    fn link_up(&mut self, id: LinkId, end: usize) {
        let (now, other) = (self.now(), self.links[id].ends[1 - end].info.clone());
        let place = self.links[id].ends[end].place;
        let Some(peer) = self.peer_mut(place) else { return };
        if let Some(old) = peer.links.insert(other.id, id) {
            self.take_down(old, self.end_at(old, place), Unreachable::Replaced);
        }
        self.links[id].ends[end].is_up = true;
        self.note(Entry::Up(place, other.id));
        let Some(peer) = self.peer_mut(place) else { return };
        peer.overlay.handle_link_up(&other, now);
        self.carry_out(place);
    }

    /// A link has ended at one end.
    pub(super) fn link_down(&mut self, id: LinkId, end: usize, why: Unreachable) {
        let now = self.now();
        let (place, other) = (self.links[id].ends[end].place, self.links[id].ends[1 - end].info.id);
        let (info, patience) = (self.links[id].ends[1 - end].info.clone(), self.patience(id));
        self.note(Entry::Down(place, other, why));
        let Some(peer) = self.peer_mut(place) else { return };
        peer.overlay.handle_link_down(other, why, now);
        if peer.links.get(&other) == Some(&id) {
            peer.links.remove(&other);
            peer.peering.note_last_link(&info, patience);
            peer.peering.handle_link_down(other, why, now);
        }
        self.carry_out(place);
    }

    /// A connection has ended at one end before it was a link there.
    pub(super) fn ended_early(&mut self, id: LinkId, end: usize, why: Unreachable) {
        let [dialler, acceptor] = &self.links[id].ends;
        let (place, dialler) = (acceptor.place, dialler.info.id);
        if end == 0 {
            let error =
                if why == Unreachable::Silent { DialError::TimedOut } else { DialError::NoPeer("ended".into()) };
            self.dialled_over(id, Err((error, None)));
        } else if let Some(peer) = self.peer_mut(place) {
            peer.peering.handle_withdrawal(dialler, id as u64);
        }
    }

    /// A process learns what became of a connection that it dialled, unless it knows already.
    fn dialled_over(&mut self, id: LinkId, reached: Result<PeerId, DialFailure>) {
        if let Some(dial) = self.links[id].dial.take() {
            self.dialled(self.links[id].ends[0].place, dial, reached);
        }
    }

    /// A connection that is no link by now is closed.
    pub(super) fn dial_expired(&mut self, place: Place, dial: DialId) {
        let Some(peer) = self.peer(place) else { return };
        let is_it = |id: &&LinkId| self.links[**id].dial == Some(dial) && self.links[**id].ends[0].place == place;
        match peer.connections.iter().find(is_it).copied() {
            Some(id) => self.take_down(id, 0, Unreachable::Silent),
            None => self.dialled(place, dial, Err((DialError::TimedOut, None))),
        }
    }

    /// A process learns what became of a connection. Word of one that it knows of already changes nothing.
    pub(super) fn dialled(&mut self, place: Place, dial: DialId, reached: Result<PeerId, DialFailure>) {
        let now = self.now();
        let Some(Peer { peering, overlay, .. }) = self.peer_mut(place) else { return };
        peering.handle_dialled(dial, reached, |peer| overlay.is_reachable(peer), now);
        self.carry_out(place);
    }
}
