//! Dispatches messages from peers to the parts, and serves those addressed to the leader.

use bytes::Bytes;
use overlay::PeerId;
use tracing::{debug, trace};

use super::Engine;
use crate::envelope::{Envelope, IDENTITIES, OBSERVER};
use crate::extension::Extension;
use crate::group::{admission, membership, requests};
use crate::message::{self, Claim, Incoming, Message, Request, Response};
use crate::news::News;

impl Engine {
    pub(crate) fn handle_frames(&mut self, from: PeerId, frames: Vec<Bytes>) {
        let mut casts = Vec::new();
        for frame in frames {
            match message::read_frame(frame) {
                Ok(Incoming::Message(message)) if matches!(&*message, Message::Envelope(it) if it.is_for_gate()) => {
                    self.handle_bootstrap_state(from, *message);
                }
                read if self.gate.is_blocked(from) => self.handle_blocked(from, read.ok()),
                Ok(Incoming::Cast(bytes)) => casts.push(bytes),
                Ok(Incoming::Extension(tag, content)) => {
                    if self.members.peers().reaches(from) && !self.members.register().is_barred(from) {
                        self.cx.outbox.extend(Extension::Envelope(from, tag, content));
                    }
                }
                Ok(Incoming::Message(message)) => {
                    self.deliver_casts(from, &mut casts);
                    trace!(%from, ?message, "received");
                    self.handle_message(from, *message);
                    self.drain_members();
                }
                // A peer's bad input is not our error.
                Err(error) => debug!(%from, %error, "not a message"),
            }
        }
        self.deliver_casts(from, &mut casts);
        self.settle();
    }

    fn handle_bootstrap_state(&mut self, from: PeerId, message: Message) {
        let peer = self.gate.blocked_peer(from).or(self.members.peers().info(from)).cloned();
        match (peer, message) {
            (Some(peer), Message::Envelope(Envelope::Stance(stance, asks))) => {
                self.update_gate();
                self.gate.handle_bootstrap_state(&peer, stance, asks, &mut self.cx);
                // The peer has lost this one without the reverse, and has dropped any hello while its gate was shut.
                if asks && self.members.peers().reaches(from) {
                    self.layers.greet(from, &self.members, &mut self.cx);
                }
                // The peer's next messages may be in the same read.
                self.update_gate();
            }
            (Some(_), Message::Envelope(Envelope::Levels(levels))) => self.gate.upgrade.handle_report(from, levels),
            (Some(_), Message::Envelope(Envelope::Counts(counts))) => self.gate.bootstrap.handle_counts(from, counts),
            (Some(_), Message::Envelope(Envelope::Testimony(testimony))) if self.gate.charter().is_some() => {
                self.gate.witness.handle_testimony(from, testimony, &mut self.cx);
            }
            _ => {}
        }
    }

    fn handle_blocked(&mut self, from: PeerId, incoming: Option<Incoming>) {
        if let Some(Incoming::Message(message)) = incoming
            && let Message::Envelope(Envelope::Hello(hello)) = *message
        {
            self.gate.foreigners.handle_role(from, hello.features & OBSERVER == 0);
        }
        self.gate.handle_other(from, &mut self.cx);
    }

    fn deliver_casts(&mut self, from: PeerId, casts: &mut Vec<Bytes>) {
        if !casts.is_empty() && self.members.is_listed(from) {
            self.cx.outbox.emit_all(News::casts(from, std::mem::take(casts)));
        }
        casts.clear();
    }

    fn handle_message(&mut self, from: PeerId, message: Message) {
        let Self { cx, members, membership, .. } = self;
        let is_stranger = message.is_for_members() && !members.is_listed(from);
        if !members.peers().reaches(from) || is_stranger || members.register().is_barred(from) {
            return;
        }
        self.layers.pre_vote.handle_contact(from);
        // The queue most likely holds what the peer asks for. It asks again if it still lacks anything afterwards.
        if message.asks_for_data() && self.layers.checkup.links.is_backed_up(from) {
            return;
        }
        match message {
            Message::Have(version) => {
                self.layers.versions.remind(from, &mut cx.outbox);
                membership.handle_version(from, version, members, cx);
            }
            Message::Pull => membership.send_roster(from),
            Message::Roster(roster) => membership.handle_roster(from, roster, members, cx),
            Message::Change(change) => membership.handle_change(from, &change, members, cx),
            Message::Join(join) => membership.handle_join(from, join, members, cx),
            Message::Welcome(welcome) => {
                if membership.handle_welcome(from, welcome, members, cx) {
                    self.drain();
                    membership::begin(&mut self.members, &mut self.cx);
                }
            }
            Message::Refused { user, refusal, .. } if user == members.me().id => {
                membership.handle_refused(refusal, self.layers.versions.supports(from, IDENTITIES), members, cx);
            }
            Message::Refused { user, name, refusal } if members.election().leader() == Some(from) => {
                self.users.handle_refused(user, &name, refusal, members, cx);
            }
            Message::Refused { .. } => {}
            Message::Election(message) => self.handle_election(from, message),
            // A non-member delivers nothing, so it must not acknowledge a private message either.
            Message::Pool(_)
            | Message::Log(_)
            | Message::Compact(_)
            | Message::Private(_)
            | Message::Envelope(Envelope::Private(..) | Envelope::CompactLearn(_)) => {
                if membership.is_member() {
                    self.handle_content(from, message);
                }
            }
            Message::PrivateAck(id) => self.direct.handle_ack(from, id, &mut cx.outbox),
            Message::Request(id, request) => self.serve(from, id, &request),
            Message::Response(id, response) => self.requests.handle_response(from, id, response, cx),
            Message::Envelope(envelope) => {
                // Hellos are repeated, so this repairs a report that a relay has lost.
                if matches!(envelope, Envelope::Hello(_)) && self.gate.charter().is_some() {
                    self.gate.send_levels(vec![from], &mut cx.outbox);
                }
                self.layers.handle_envelope(from, envelope, members, cx);
            }
            Message::Claims(claims) => self.apply_claims(from, claims),
            Message::Decisions(decisions) => {
                // A member that has removed the leader cannot get onto that leader's roster, and must still tell the
                // others. So it is enough that the group has admitted the sender before.
                if !members.is_listed(from) && !members.known_register().is_last_holder(from) {
                    return;
                }
                members.learn_decisions(&decisions);
                if members.leads() {
                    admission::recall_decisions(members, cx);
                }
            }
        }
    }

    fn handle_election(&mut self, from: PeerId, message: election::Message<PeerId>) {
        let is_heartbeat = matches!(message, election::Message::Heartbeat { .. });
        self.layers.handle_election(from, message, &mut self.members, self.cx.now.instant);
        if is_heartbeat {
            self.align_gossip();
        }
        // Later messages may depend on the new leader.
        self.drain();
    }

    /// Passes on a part of the history, or a private message.
    fn handle_content(&mut self, from: PeerId, message: Message) {
        let Self { cx, members, .. } = self;
        let now = cx.now.instant;
        match message {
            Message::Pool(message) => cx.timeline.handle_pool_message(from, message, now),
            Message::Log(message) => {
                self.layers.observe(from, &message, members, cx);
                cx.timeline.history_mut().handle_log_message(from, *message, now);
            }
            Message::Compact(accept) => cx.timeline.history_mut().handle_compact(from, *accept, now),
            Message::Envelope(Envelope::CompactLearn(lesson)) => {
                cx.timeline.history_mut().handle_lesson(from, *lesson, now)
            }
            Message::Private(line) | Message::Envelope(Envelope::Private(_, line))
                if !members.peers().is_private_session(from, line.id.session) =>
            {
                self.forgers.report(from, members.peers());
            }
            Message::Private(line) => self.direct.handle_private(from, line, None, members, cx),
            Message::Envelope(Envelope::Private(name, line)) => {
                self.direct.handle_private(from, line, Some(name), members, cx);
            }
            _ => {}
        }
    }

    /// Applies a gateway's claims about its users to the roster, if this peer leads.
    pub(super) fn apply_claims(&mut self, home: PeerId, claims: Vec<(PeerId, Claim)>) {
        let refused = admission::follow_claims(&mut self.members, home, claims, &mut self.cx);
        self.drain_members();
        for (user, name, refusal) in refused {
            if home == self.members.me().id {
                self.users.handle_refused(user, &name, refusal, &mut self.members, &mut self.cx);
            } else {
                self.cx.outbox.send(home, Message::Refused { user, name, refusal });
            }
        }
    }

    /// Serves a request, if this peer leads.
    pub(super) fn serve(&mut self, from: PeerId, id: u64, request: &Request) {
        if !self.members.election().is_leader() {
            return;
        }
        // A leader that is handing over starts no request of a program. Its sender asks the successor instead.
        let is_handing_over = self.layers.handover.is_pending() || self.membership.is_leaving();
        let fence = if is_handing_over { None } else { self.layers.fence(&self.members, &self.cx) };
        let response = requests::serve((from, id), request, fence, &mut self.replies, &mut self.members, &mut self.cx);
        if let Some(response) = response {
            self.drain_members();
            self.respond(from, id, response);
        }
    }

    /// Sends a response to the requester, which may be this peer. Roster edits that it depends on are sent first.
    pub(crate) fn respond(&mut self, to: PeerId, id: u64, response: Response) {
        if to == self.members.me().id {
            self.requests.handle_response(to, id, response, &mut self.cx);
        } else if self.members.peers().reaches(to) {
            self.membership.publish(&mut self.members, &mut self.cx);
            self.cx.outbox.send(to, Message::Response(id, response));
        }
    }
}
