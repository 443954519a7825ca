//! Decodes the frames that peers send, checks who may say what, and gives each message to the part that it is for.
//!
//! Being reachable does not make a peer a member. Host c may be a newcomer that waits for admission, a member of
//! another group, or a member that was removed. So a frame from c passes these checks in turn:
//!
//! 1. If the group was founded with a fixed number of voters, the gate blocks c until it has shown the same initial
//!    configuration, and so the same founders. Until then only the messages by which it shows that are handled.
//! 2. If c is unreachable, or the group has removed it, the frame is dropped.
//! 3. If c is not in the leader's roster of members, it may ask to join and compare rosters. It may not chat, take part
//!    in the log or send requests. Its messages for the layers above the group do get through, so each layer checks the
//!    sender itself.
//!
//! A frame holds a [`Message`] of the group, a message for a layer above the group, or a cast, a program's broadcast
//! that bypasses the history. Messages that have a tag of their own travel in an [`Envelope`]. One of them is the
//! hello, in which a peer tells its version and its features.

use bytes::Bytes;
use overlay::PeerId;
use tracing::{debug, trace};

use super::Engine;
use crate::envelope::{Envelope, Hello, JOINS_ONLY};
use crate::group::gate::Reply;
use crate::group::layers::is_outdated;
use crate::group::{admission, membership};
use crate::layer::LayerInput;
use crate::message::{self, Incoming, Message};
use crate::news::News;
use crate::register::Decision;

impl Engine {
    /// Handles frames that have arrived together from one peer, in their order. The engine must
    /// [settle](Self::settle) afterwards.
    pub(crate) fn handle_frames(&mut self, from: PeerId, frames: Vec<Bytes>) {
        // Casts in a row go to the application as one batch, which is cheaper in a flood than an event for each.
        let mut casts = Vec::new();
        for frame in frames {
            match message::read_frame(frame) {
                // This arm comes first, because these messages are how a blocked peer gets unblocked.
                Ok(Incoming::Message(message)) if matches!(&*message, Message::Envelope(it) if it.is_for_gate()) => {
                    self.handle_gate_message(from, *message);
                }
                read if self.gate.is_blocked(from) => self.handle_blocked(from, read.ok()),
                Ok(Incoming::Cast(bytes)) => casts.push(bytes),
                Ok(Incoming::LayerInput(tag, content)) => {
                    if self.members.peers().reaches(from) && !self.members.register().is_barred(from) {
                        self.cx.outbox.extend(LayerInput::Envelope(from, tag, content));
                    }
                }
                Ok(Incoming::Message(message)) => {
                    // The casts so far were sent before this message, and must not be overtaken by it.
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
    }

    /// Handles what peers tell each other before they know that they have the same fixed voters. The sender may be
    /// blocked.
    fn handle_gate_message(&mut self, from: PeerId, message: Message) {
        let Some(peer) = self.gate.blocked_peer(from).or(self.members.peers().info(from)).cloned() else { return };
        let Message::Envelope(envelope) = message else { return };
        match envelope {
            // A bootstrap state says which initial configuration its sender has, if any. A peer asks for one in return
            // while it blocks this one.
            Envelope::BootstrapState(bootstrap_state, asks) => {
                self.update_gate();
                let reply = if asks { Reply::Wanted } else { Reply::Unwanted };
                self.gate.handle_bootstrap_state(&peer, bootstrap_state, reply, &mut self.cx);
                // After a long pause, the peer may have lost this member while this member never lost the peer. It has
                // dropped any hello while it was blocking.
                if asks && self.members.peers().reaches(from) {
                    self.layers.greet(from, &self.members, &mut self.cx);
                }
                // The peer's next messages may be among the same frames, and would be dropped if it were still blocked.
                self.update_gate();
            }
            // These tell which levels of the group's rules the sender understands, and its number of voters.
            Envelope::Levels(levels) => {
                self.gate.upgrade.handle_report(from, levels);
                self.follow_partners_level();
            }
            Envelope::Counts(counts) => self.gate.bootstrap.handle_counts(from, counts),
            // A testimony has counts of disk commits, by which voters notice a disk that was replaced by an old copy.
            Envelope::Testimony(testimony) => self.gate.witness.handle_testimony(from, testimony, &mut self.cx),
            _ => {}
        }
    }

    /// Handles any other frame from a blocked peer. It reaches no part but the gate, unless it opens that.
    fn handle_blocked(&mut self, from: PeerId, incoming: Option<Incoming>) {
        if let Some(Incoming::Message(message)) = incoming
            && let Message::Envelope(Envelope::Hello(hello)) = *message
        {
            self.gate.handle_hello(from, &hello);
            if self.gate.is_unfixed() && self.gate.blocked_peer(from).is_some() {
                // A peer that does not know the level yet blocks nobody, and so will not repeat what follows its hello.
                self.gate.handle_version(from, &hello.version);
                self.update_gate();
                self.handle_message(from, Message::Envelope(Envelope::Hello(hello)));
            }
        }
    }

    /// Gives the collected casts to the application, or drops them if their sender is not in the roster.
    fn deliver_casts(&mut self, from: PeerId, casts: &mut Vec<Bytes>) {
        if !casts.is_empty() && self.members.is_listed(from) {
            self.cx.outbox.emit_all(News::casts(from, std::mem::take(casts)));
        }
        casts.clear();
    }

    /// Dispatches a message from a peer that the gate has let through, if that peer may send it.
    fn handle_message(&mut self, from: PeerId, message: Message) {
        let Self { cx, members, membership, .. } = self;
        let is_stranger = message.is_for_members() && !members.is_listed(from);
        if !members.peers().reaches(from) || is_stranger || members.register().is_barred(from) {
            return;
        }
        // The pre-vote, in which a new leader waits to hear from a quorum before it raises a ballot, has no message of
        // its own. Any message shows a new leader that its sender is there.
        self.layers.pre_vote.handle_contact(from);
        // A long queue to the peer most likely holds what it asks for, and an answer would only add a second copy. The
        // peer asks again if it still lacks anything afterwards.
        if message.asks_for_data() && self.layers.checkup.links.is_backed_up(from) {
            return;
        }
        match message {
            Message::Have(version) => {
                // Peers compare the versions of their rosters regularly, so this is the occasion to repeat a lost
                // hello.
                self.layers.versions.remind(from, &mut cx.outbox);
                membership.handle_version(from, version, members, cx);
                self.drop_if_hello_is_overdue(from);
                self.remind_of_level(from);
            }
            Message::Pull => membership.send_roster(from),
            // A newcomer joins nobody whose version is unknown. It asks for the roster again.
            Message::Roster(_) if membership.is_joining() && !self.layers.versions.has_hello(from) => {}
            Message::Roster(roster) => membership.handle_roster(from, roster, members, cx),
            Message::Change(change) => membership.handle_change(from, &change, members, cx),
            // Nobody is admitted whose version is unknown. A newcomer repeats its request.
            Message::Join(_) if !self.layers.versions.has_hello(from) => {
                self.layers.versions.remind(from, &mut cx.outbox)
            }
            Message::Join(join) => membership.handle_join(from, join, members, cx),
            // A welcome is the leader's admission of this peer, with the state from which it begins.
            Message::Welcome(welcome) => {
                let is_admitted = membership.handle_welcome(from, welcome, members, cx);
                if is_admitted {
                    self.drain();
                    membership::begin(&mut self.members, &mut self.cx);
                }
            }
            Message::Refused { user, refusal, .. } if user == members.me().id => {
                membership.handle_refused(refusal, members, cx)
            }
            // Only the leader may refuse the name of a gateway's user, or any member could turn that user away.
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
            Message::Envelope(Envelope::Hello(hello)) if is_outdated(&hello.version) => {
                self.refuse_outdated(from, &hello.version);
            }
            Message::Envelope(Envelope::Hello(hello)) => self.handle_hello(from, hello),
            Message::Envelope(Envelope::Upgrade(report)) => self.handle_upgrade_report(report),
            Message::Envelope(envelope) => self.layers.handle_envelope(from, envelope, members, cx),
            Message::Claims(claims) => self.apply_claims(from, claims),
            Message::Decisions(decisions) => self.handle_decisions(from, &decisions),
        }
    }

    /// Handles the hello of a peer that the gate has let through, and whose release is not outdated.
    fn handle_hello(&mut self, from: PeerId, hello: Hello) {
        if hello.features & JOINS_ONLY != 0 {
            self.membership.handle_joins_only(from);
        }
        self.gate.handle_version(from, &hello.version);
        // Hellos are repeated, so this repairs a report of the levels or a testimony that a relay has lost.
        if self.gate.initial_config().is_some() {
            self.gate.send_levels(vec![from], &mut self.cx.outbox);
        } else {
            self.gate.witness.testify(from, &mut self.cx.outbox);
            self.remind_of_level(from);
        }
        let is_first = !self.layers.versions.has_hello(from);
        self.layers.handle_envelope(from, Envelope::Hello(hello), &mut self.members, &mut self.cx);
        if is_first {
            self.handle_first_hello(from);
        }
    }

    /// Handles a reminder of removals and readmissions that this member may have missed.
    fn handle_decisions(&mut self, from: PeerId, decisions: &[Decision]) {
        let Self { cx, members, .. } = self;
        // Without this check, any linked peer could remove a member. But a member that has removed the leader cannot
        // get onto that leader's roster, and must still tell the others. So it is enough that it was admitted at some
        // time, which shows in its being the last member to have held some name.
        if !members.is_listed(from) && !members.known_register().is_last_holder(from) {
            return;
        }
        members.learn_decisions(decisions);
        if members.leads() {
            admission::recall_decisions(members, cx);
        }
    }

    fn handle_election(&mut self, from: PeerId, message: election::Message<PeerId>) {
        let is_heartbeat = matches!(message, election::Message::Heartbeat { .. });
        self.layers.handle_election(from, message, &mut self.members, self.cx.now.instant);
        if is_heartbeat {
            self.align_gossip();
        }
        // The next frames may depend on a new leader, so all parts must hear of it first.
        self.drain();
    }

    /// Passes on a private message, or a part of the history: the replicated log, or the pool of unconfirmed messages.
    fn handle_content(&mut self, from: PeerId, message: Message) {
        let Self { cx, members, .. } = self;
        let now = cx.now.instant;
        match message {
            Message::Pool(message) => cx.timeline.history_mut().handle_pool_message(from, message, now),
            Message::Log(message) => {
                self.layers.observe(from, &message, members, cx);
                cx.timeline.history_mut().handle_log_message(from, *message, now);
            }
            Message::Compact(accept) => cx.timeline.history_mut().handle_compact(from, *accept, now),
            Message::Envelope(Envelope::CompactLearn(catch_up_batch)) => {
                cx.timeline.history_mut().handle_catch_up_batch(from, *catch_up_batch, now)
            }
            // The id of a private message must be one of its sender's. The receiver shows each id only once, so a
            // forged id could suppress the message that somebody else sends under it.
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
}
