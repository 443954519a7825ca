//! A process's sockets: handshakes, sending and receiving. Its [`Peering`](overlay::Peering) makes all decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use group::Outgoing;
use overlay::{
    Action, Class, DialError, DialFailure, DialId, Farewell, PeerId, Refusal, Relay, Route, Unreachable, Verdict,
};

use super::Driver;
use crate::invariants::durable;
use crate::sim::event::Event;
use crate::sim::ids::{LinkEnd, Side};
use crate::sim::observer::Entry;
use crate::sim::payload::{Frame, Payload, gossip_kind, gossip_size};
use crate::sim::processes::Process;

/// Link-state messages of more bytes than this travel as bulk.
const LARGEST_URGENT: usize = 16 << 10;

/// The tag of the envelope by which members show which levels they understand.
const TAG_LEVELS: u16 = 13;

impl Driver<'_> {
    // Sending.

    /// Sends a message of the group, directly where there is a link and through a relay elsewhere.
    pub(super) fn send(&mut self, to: &[PeerId], outgoing: &Outgoing) {
        let (kind, class) = (outgoing.kind(), outgoing.class());
        if let Some(message) = outgoing.log()
            && let Some(disk) = self.disks.contents(self.process.info.id)
        {
            self.check(durable::check(&disk.log, message));
        }
        if let Some((newcomer, _)) = outgoing.refusal()
            && let Some(wanted) = self.others.iter().find(|other| other.info.id == newcomer).map(|it| it.group().name())
        {
            let is_for_a_user = self.group().roster_users().any(|(_, name, _)| name.key() == wanted.key());
            self.invariants().names.note_refusal(newcomer, is_for_a_user);
        }
        self.observer.trace().echo_message(outgoing);
        let bytes = outgoing.to_frame().unwrap_or_else(|error| self.fail(&format!("{kind} cannot be sent: {error}")));
        let kind = if bytes.starts_with(&group::layer::header(TAG_LEVELS)) { "Levels" } else { kind };
        self.send_frame(to, Frame { kind, class, bytes: bytes.into() });
    }

    /// Sends an envelope of a layer above the group.
    pub(super) fn send_envelope(&mut self, to: &[PeerId], tag: u16, content: &[u8]) {
        let kind = match tag {
            group::tags::TAG_CHAT | group::tags::TAG_EXTENDED_FACTS => "Chat",
            group::tags::TAG_WORK => "Candidacy",
            group::tags::TAG_CLOCK => "Clock",
            group::tags::TAG_RENEWAL => "Session",
            group::tags::TAG_DEVICES => "Devices",
            group::tags::TAG_DEPOSITS => "Deposits",
            group::tags::TAG_PAGING => "Paging",
            group::tags::TAG_TAKEOVER => "Takeover",
            group::tags::TAG_ROLL_CALL => "RollCall",
            group::tags::TAG_HEALED => "Healed",
            group::tags::TAG_INQUIRY | group::tags::TAG_FLUSH => "Inquiry",
            group::tags::TAG_BACKFILL => "Backfill",
            group::tags::TAG_ALERT => "Alert",
            group::tags::TAG_FILE_REQUEST => "FileRequest",
            group::tags::TAG_ANSWER => "Response",
            _ => "Offer",
        };
        let bytes = [&group::layer::header(tag)[..], content].concat().into();
        self.send_frame(to, Frame { kind, class: group::tags::envelope_class(tag), bytes });
    }

    fn send_frame(&mut self, to: &[PeerId], frame: Frame) {
        let kind = frame.kind;
        let to = to.repeat(self.mutations.copies(kind));
        let Some(first) = to.first() else { return };
        if let Some(digest) = &mut self.observer.digest {
            digest.add_frame(self.process.info.id, &to, &frame.bytes, self.scheduler.now());
        }
        self.watch_frame(&to, &frame);
        self.check_sent_secrets(&frame);
        self.network.count(kind, to.len());
        self.invariants().coverage.compact += u64::from(kind == "Compact");
        self.record(Entry::Sent(self.host(), *first, to.len(), kind));
        self.network.count_bytes(frame.bytes.len() * to.len());
        for to in to {
            for frame in self.mutations.outgoing(self.process.pid.host, frame.clone()) {
                if self.process.links.contains_key(&to) {
                    self.send_over_link(to, frame.class, Payload::Frame(frame));
                } else if let Some(Route::Through(next, relay)) = self.process.overlay.route(to) {
                    self.send_over_link(next, frame.class, Payload::Relayed(relay, frame));
                }
            }
        }
    }

    /// Sends the overlay's pending link-state messages.
    pub(crate) fn send_gossip(&mut self) {
        while let Some((to, message)) = self.process.overlay.poll_transmit() {
            let class = if gossip_size(&message) > LARGEST_URGENT { Class::Bulk } else { Class::Urgent };
            self.network.count(gossip_kind(&message), to.len());
            let message = Rc::new(message);
            to.iter().for_each(|peer| self.send_over_link(*peer, class, Payload::Links(message.clone())));
        }
    }

    pub(super) fn say_goodbye(&mut self) {
        let version = self.process.overlay.leave();
        for end in self.process.links.values() {
            self.network.send(self.scheduler, *end, Class::Urgent, Payload::Bye(Farewell::Left, version));
        }
    }

    fn send_over_link(&mut self, to: PeerId, class: Class, payload: Payload) {
        if let Some(end) = self.process.links.get(&to) {
            self.network.send(self.scheduler, *end, class, payload);
        }
    }

    // Receiving.

    pub(super) fn receive(&mut self, end: LinkEnd, payload: Payload) {
        let (from, now) = (self.network.remote(end).id, self.scheduler.now());
        if !self.network.receive(end, &payload, now) {
            return;
        }
        match payload {
            Payload::Hello(expected) => {
                let answer =
                    self.process.peering.handle_hello(self.network.remote(end), expected, end.link as u64, now);
                let answer = answer.map_err(|refusal| match refusal {
                    Refusal::Barred => DialError::Barred { ban: self.process.peering.ban_of(from) },
                    _ => DialError::Refused(refusal),
                });
                self.network.send(self.scheduler, end, Class::Urgent, Payload::Answer(answer));
            }
            Payload::Answer(answer) => self.handle_answer(end, answer),
            Payload::Up => {
                if self.process.peering.handle_up(self.network.remote(end), end.link as u64, now) {
                    self.link_up(end);
                } else {
                    self.close(end, Unreachable::Replaced);
                }
            }
            Payload::Frame(frame) => {
                let frames = self.read_burst(end, frame.bytes);
                frames[1..].iter().for_each(|further| self.network.count_arrival(end, further.len()));
                self.deliver(from, frame.kind, frames);
            }
            Payload::Relayed(relay, frame) => self.handle_relayed(relay, frame),
            Payload::Links(_) if self.is_leftover(end, from) => {}
            Payload::Links(message) => {
                let message = self.mutations.incoming(self.host(), Rc::unwrap_or_clone(message));
                self.process.overlay.handle_message(from, message, now);
                self.flush();
            }
            Payload::Bye(farewell, version) => {
                self.process.overlay.handle_farewell(from, farewell, version, now);
                self.flush();
                self.close(end, Unreachable::Left);
            }
            Payload::End => self.close(end, Unreachable::Ended),
        }
    }

    /// Returns true if a lost peer has closed this link already. The real transport ignores such a link too.
    fn is_leftover(&self, end: LinkEnd, peer: PeerId) -> bool {
        self.network.is_read_closed(end) && self.process.overlay.knows(peer) && !self.process.overlay.is_reachable(peer)
    }

    /// Returns `first` and the frames that arrive over the same link at the same instant, as one read would.
    fn read_burst(&mut self, end: LinkEnd, first: Bytes) -> Vec<Bytes> {
        let same_link = |event: &Event| match event {
            Event::Arrive(to, _, Payload::Frame(frame)) if *to == end => Some(frame.bytes.clone()),
            _ => None,
        };
        std::iter::successors(Some(first), |_| self.scheduler.take_simultaneous(same_link)).collect()
    }

    fn handle_relayed(&mut self, relay: Relay, frame: Frame) {
        match self.process.overlay.judge(relay) {
            Verdict::Deliver(from) => self.deliver(from, frame.kind, vec![frame.bytes]),
            Verdict::Forward(next, relay) => {
                self.invariants().coverage.relayed += u64::from(self.process.links.contains_key(&next));
                self.send_over_link(next, frame.class, Payload::Relayed(relay, frame));
            }
            Verdict::Drop => self.network.count("(dropped on the way)", 1),
        }
    }

    fn deliver(&mut self, from: PeerId, kind: &'static str, frames: Vec<Bytes>) {
        self.record(Entry::Got(self.host(), from, kind, frames.len()));
        self.note_renewal_answers(from, &frames);
        self.observer.invariants_mut().erasure.note_received(self.process.pid.run, kind);
        self.step(|group, now| group.handle_frames(from, frames, now));
    }

    // Opening links.

    pub(super) fn dial(&mut self, action: Action) {
        match action {
            Action::Resolve(address) => {
                let found = self.network.routes().resolve(&address);
                self.process.peering.handle_resolved(&address, Ok(vec![found]), self.scheduler.now());
            }
            Action::Connect(connection) => self.network.dial(self.scheduler, self.process.pid, connection),
        }
    }

    /// Decides, as the dialler, whether a connection becomes the link.
    fn handle_answer(&mut self, end: LinkEnd, answer: Result<(), DialError>) {
        let (acceptor, peering) = (self.network.remote(end).clone(), &mut self.process.peering);
        let is_stranger = peering.is_stranger(&acceptor, self.network.expected(end));
        let answer = answer.and(if is_stranger { Err(DialError::Refused(Refusal::Unexpected)) } else { Ok(()) });
        let is_link = answer.is_ok() && peering.handle_consent(&acceptor, self.scheduler.now());
        if is_link {
            self.network.send(self.scheduler, end, Class::Urgent, Payload::Up);
            self.link_up(end);
        }
        let refused = |error| (error, Some(acceptor.id));
        self.finish_dial(end, answer.map(|()| acceptor.id).map_err(refused));
        if !is_link {
            self.close(end, Unreachable::Replaced);
        }
    }

    /// Makes a connection the link to its peer, replacing any older one.
    fn link_up(&mut self, end: LinkEnd) {
        let remote = self.network.remote(end).clone();
        if let Some(old) = self.process.links.insert(remote.id, end) {
            self.close(old, Unreachable::Replaced);
        }
        self.network.set_up(end);
        self.record(Entry::Up(self.host(), remote.id));
        if !self.is_leftover(end, remote.id) {
            self.process.overlay.handle_link_up(&remote, self.scheduler.now());
        }
        self.flush();
    }

    /// Reports the outcome of the dial that opened a connection, unless that has been done.
    fn finish_dial(&mut self, end: LinkEnd, outcome: Result<PeerId, DialFailure>) {
        if let Some(dial) = self.network.take_dial(end) {
            self.handle_dialled(dial, outcome);
        }
    }

    pub(super) fn handle_dial_expired(&mut self, dial: DialId) {
        match self.process.connections.iter().find(|end| self.network.awaits(**end, dial)) {
            Some(end) => self.close(*end, Unreachable::Silent),
            None => self.handle_dialled(dial, Err((DialError::TimedOut, None))),
        }
    }

    /// Tells the dialler an outcome. It ignores a second one for the same dial.
    pub(super) fn handle_dialled(&mut self, dial: DialId, outcome: Result<PeerId, DialFailure>) {
        let Process { peering, overlay, .. } = &mut *self.process;
        peering.handle_dialled(dial, outcome, |peer| overlay.is_reachable(peer), self.scheduler.now());
        self.flush();
    }

    // Closing links.

    /// Closes a connection at this end. The other end finds out if packets get through.
    pub(crate) fn close(&mut self, end: LinkEnd, why: Unreachable) {
        if !self.process.connections.remove(&end) {
            return;
        }
        self.network.send(self.scheduler, end, Class::Urgent, Payload::End);
        if self.network.close(end) {
            self.link_down(end, why);
        } else if end.side == Side::Dialler {
            let error =
                if why == Unreachable::Silent { DialError::TimedOut } else { DialError::NoPeer("ended".into()) };
            self.finish_dial(end, Err((error, None)));
        } else {
            self.process.peering.handle_withdrawal(self.network.remote(end).id, end.link as u64);
        }
    }

    fn link_down(&mut self, end: LinkEnd, why: Unreachable) {
        let (remote, now) = (self.network.remote(end).clone(), self.scheduler.now());
        self.record(Entry::Down(self.host(), remote.id, why));
        self.process.overlay.handle_link_down(remote.id, why, now);
        if self.process.links.get(&remote.id) == Some(&end) {
            self.process.links.remove(&remote.id);
            self.process.peering.note_last_link(&remote, self.network.adaptive_timeout(end, now));
            self.process.peering.handle_link_down(remote.id, why, now);
        }
        self.flush();
    }

    /// Bans peers from the mesh, and closes the links to them.
    pub(super) fn bar(&mut self, peers: BTreeMap<PeerId, u64>) {
        let (now, Process { peering, overlay, .. }) = (self.scheduler.now(), &mut *self.process);
        // The other members hear of it a moment later, and can reach the banned peers until then.
        self.network.note_topology_change(now);
        peering.set_barred(peers.clone(), now);
        overlay.set_barred(peers.into_keys().collect(), now);
        self.close_refused_links();
    }

    /// Refuses the peers of other groups, and closes the links to them.
    pub(super) fn refuse(&mut self, peers: BTreeSet<PeerId>) {
        self.process.peering.set_foreign(peers, self.scheduler.now());
        self.close_refused_links();
    }

    pub(super) fn disconnect(&mut self, peer: PeerId) {
        if let Some(&end) = self.process.links.get(&peer) {
            self.close(end, Unreachable::Silent);
        }
    }

    fn close_refused_links(&mut self) {
        let Process { peering, links, .. } = &*self.process;
        let refused: Vec<_> = links.iter().filter_map(|(id, end)| Some((*end, peering.end_of(*id)?))).collect();
        refused.into_iter().for_each(|(end, why)| self.close(end, why));
    }

    /// Closes all connections of a process that has exited.
    pub(super) fn abandon_connections(&mut self, tells_peers: bool) {
        for end in std::mem::take(&mut self.process.connections) {
            if tells_peers {
                self.network.send(self.scheduler, end, Class::Urgent, Payload::End);
            }
            self.network.close(end);
            self.network.update_health(self.scheduler, self.others, end);
        }
    }
}
