//! The parts of one member, and the routing of events between them.
//!
//! Each part owns its fields, takes the lower parts that it needs as arguments, and queues events for higher parts.
//! [`Group`](super::Group) gives an input to the parts that it concerns, and [`Engine::settle`] routes their events.

mod receive;
mod saved_state;

use std::time::Instant;

use history::Earliest as _;
use overlay::{PeerId, PeerInfo, Unreachable};
use tracing::{info, warn};

use self::saved_state::SavedState;
use super::admission;
use super::context::Context;
use super::direct::DirectMessages;
use super::forgers::Forgers;
use super::gate::Gate;
use super::layers::{Cause, Layers};
use super::members::{Members, MembersEvent};
use super::membership::{self, Membership};
use super::now::Now;
use super::output::Output;
use super::peers::run_of;
use super::requests::{Replies, Requests};
use super::rhythm::Rhythm;
use super::settings::Settings;
use super::timeline::{Timeline, TimelineEvent};
use super::users::Users;
use super::voting::Voting;
use crate::envelope::OBSERVER;
use crate::extension;
use crate::message::Message;
use crate::service::{Level, Service};

/// The parts of one member, the lowest first.
#[derive(Clone, Debug)]
pub(super) struct Engine {
    /// The current time, the history, and the output queue.
    pub(super) cx: Context,
    /// The peer view: the roster, which members are reachable, and who leads.
    pub(super) members: Members,
    /// The join and leave protocol.
    pub(super) membership: Membership,
    /// This peer's requests to the leader.
    pub(super) requests: Requests,
    /// The responses that this peer has cached as the leader.
    pub(super) replies: Replies,
    /// Pending roster changes for the users of this peer's gateway.
    pub(super) users: Users,
    /// Private messages.
    pub(super) direct: DirectMessages,
    /// Proposals and votes.
    pub(super) voting: Voting,
    pub(super) forgers: Forgers,
    pub(super) layers: Layers,
    /// Hides peers with other fixed voters from the other parts.
    pub(super) gate: Gate,
    pub(super) saved: SavedState,
    rhythm: Rhythm,
}

impl Engine {
    pub(super) fn new(settings: Settings, service: Option<Service>, now: Now) -> Self {
        let gate = Gate::new(&settings, service.as_ref());
        let joins_only = gate.bootstrap.joins_only();
        let founds = settings.seeds.is_empty() && !gate.is_closed() && !joins_only;
        let members = Members::new(&settings, now.instant);
        let membership = Membership::new(&settings, joins_only, now.instant);
        let direct = DirectMessages::new(run_of(&settings.me).private_session());
        let Service { tags, has_keyspace, is_observer, remembered, .. } = service.unwrap_or_default();
        let mut layers = Layers::new(&settings, tags, now.instant);
        layers.versions.is_observer = is_observer;
        layers.suspension.remember(remembered);
        let saved = SavedState::new(has_keyspace);
        let (requests, replies, users, forgers, rhythm, mut outbox) = Default::default();
        let (timeline, fold) = Timeline::new(settings, gate.charter().is_some(), &mut outbox, now.instant);
        let (cx, voting) = (Context { now, timeline, outbox }, Voting::new(fold));
        let mut engine = Self {
            cx,
            members,
            membership,
            requests,
            replies,
            users,
            direct,
            voting,
            forgers,
            layers,
            gate,
            saved,
            rhythm,
        };
        engine.cx.timeline.history_mut().log_mut().hold_back(true, now.instant);
        engine.apply_fixed_voters();
        engine.review_counts();
        if founds && engine.gate.is_closed() {
            // There is nobody to ask whether the number of voters has changed.
            engine.membership.give_up(&mut engine.cx);
        } else if founds {
            membership::found(&mut engine.members, &engine.cx);
            engine.advance();
        }
        engine
    }

    pub(super) fn handle_timeout(&mut self) {
        let now = self.cx.now.instant;
        // A timer that is this late shows that the process was stopped or starved.
        if self.poll_timeout().is_some_and(|due| due + self.layers.timeout / 2 < now) {
            self.members.handle_resumed(now);
            self.layers.handle_resumed(now);
        }
        let is_heartbeat = self.members.election().poll_timeout().is_some_and(|due| due <= now);
        if is_heartbeat && self.members.election().is_leader() {
            self.align_gossip();
        }
        self.members.election_mut().handle_timeout(now);
        self.advance();
        self.layers.handle_timeout(self.voting.lease(), is_heartbeat, &self.members, &mut self.cx);
        self.cx.timeline.handle_timeout(now);
        self.direct.handle_timeout(&self.members, &mut self.cx);
        self.requests.handle_timeout(&mut self.cx);
        self.voting.handle_timeout(&mut self.cx.outbox, now);
        self.members.handle_timeout(&mut self.cx);
        self.drain_members();
        if self.advance_join() {
            self.drain();
        }
        admission::drop_overdue(&mut self.members, &mut self.cx);
        self.membership.compare(&mut self.members, &mut self.cx);
        self.settle();
    }

    fn align_gossip(&mut self) {
        let align = self.rhythm.handle_heartbeat(self.cx.now.instant);
        self.cx.timeline.history_mut().reschedule_exchange(align);
        self.membership.reschedule_comparison(align);
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        Some(self.membership.poll_timeout()?)
            .earliest(self.cx.timeline.poll_timeout())
            .earliest(self.members.poll_timeout())
            .earliest(self.requests.poll_timeout())
            .earliest(self.users.poll_timeout())
            .earliest(self.direct.poll_timeout())
            .earliest(self.voting.poll_timeout())
            .earliest(self.layers.poll_timeout())
            .earliest(self.gate.poll_timeout())
    }

    /// Returns the next output. Chat messages, roster edits and the log's I/O wait until the queue is empty, so that
    /// they are batched.
    pub(super) fn poll_output(&mut self) -> Option<Output> {
        if self.cx.outbox.is_empty() {
            self.drain();
            self.membership.publish(&mut self.members, &mut self.cx);
            self.members.report_barred(&mut self.cx.outbox);
        }
        if self.cx.outbox.is_empty() {
            let mut has_more = true;
            while has_more {
                has_more = self.cx.flush_log();
                // The log's events may cause more writes: a leader's notes, a snapshot.
                self.advance();
            }
            self.advance_departure(false);
        }
        let output = self.cx.outbox.pop();
        if let Some(Output::Write(write)) = &output {
            write.ops.iter().for_each(|op| self.gate.upgrade.bind(Level::needed_for(op)));
        }
        output
    }

    pub(super) fn leave(&mut self) {
        // Unless the voters are fixed, the lease's release must be logged before the configuration without this member.
        self.drain();
        let is_fixed = self.cx.timeline.history().log().fixed_voters().is_some();
        let has_work = self.layers.leasing.is_guarded() || self.replies.is_any_running();
        if self.membership.is_member() && (is_fixed || has_work) {
            self.give_up_seat();
            self.layers.begin_handover(Cause::Leave, self.cx.now.instant);
            return self.settle();
        }
        self.update_leadership(true);
        if self.membership.leave(&mut self.members, &mut self.cx) {
            self.settle();
        }
    }

    /// Lets a spare take this member's seat while its work is still stopping. A leader needs no seat to go on leading.
    pub(super) fn give_up_seat(&mut self) {
        if self.membership.is_member() && self.cx.timeline.history().log().fixed_voters().is_some() {
            self.cx.timeline.history_mut().announce_departure(self.cx.now.instant);
        }
    }

    pub(super) fn is_observer(&self, peer: PeerId) -> bool {
        let versions = &self.layers.versions;
        let says_so =
            if peer == self.members.me().id { versions.is_observer } else { versions.supports(peer, OBSERVER) };
        says_so && self.gate.charter().is_some() && !self.cx.timeline.history().log().voters().contains(&peer)
    }

    // Peer visibility.

    pub(super) fn add_peer(&mut self, peer: PeerInfo, direct: bool) {
        let id = peer.id;
        self.layers.handle_reachable(&peer, &self.members, &mut self.cx);
        self.members.handle_reachable(peer, direct, &mut self.cx);
        self.drain_members();
        self.direct.handle_path(id, &self.members, &mut self.cx);
        self.membership.handle_reachable(id, &mut self.members, &mut self.cx);
    }

    pub(super) fn remove_peer(&mut self, peer: PeerId, why: Unreachable) {
        self.membership.handle_unreachable(peer, self.cx.now.instant);
        self.forgers.handle_unreachable(peer);
        self.members.handle_unreachable(peer, why, &mut self.cx);
        self.layers.handle_unreachable(peer, why, &mut self.cx);
        self.drain_members();
        self.requests.handle_lost(peer);
    }

    /// Switches all parts to fixed voters if the initial configuration is sealed, and returns true if it is.
    pub(super) fn apply_fixed_voters(&mut self) -> bool {
        let Some(charter) = self.gate.charter() else { return false };
        let (history, me, now) = (self.cx.timeline.history_mut(), self.members.me(), self.cx.now.instant);
        history.log_mut().fix_voters(charter.founders(), now);
        history.repeat_only(extension::is_chat);
        if charter.founders().contains(&me.id) {
            history.begin(now);
        }
        self.voting.fix_voters();
        self.layers.leasing.fix_voters(PeerId::new(run_of(me).session().uuid()), self.gate.stopping);
        self.layers.handover.allow_for_stopping(self.gate.stopping);
        true
    }

    /// Adds the peers whose initial configuration matches. Returns false while this member may not join a group.
    fn update_gate(&mut self) -> bool {
        let was_strict = self.gate.bootstrap.is_strict();
        if self.members.roster().is_some() {
            self.gate.bootstrap.handle_joined();
        }
        while let Some((peer, is_direct)) = self.gate.poll_unblocked(&mut self.cx) {
            self.add_peer(peer, is_direct);
        }
        let is_stricter = self.review_bound() || !was_strict && self.gate.bootstrap.is_strict();
        if is_stricter {
            let unproved = self.members.peers().reachable().filter(|peer| !was_strict || !self.gate.accepts(*peer));
            for peer in unproved.collect::<Vec<_>>() {
                let info = self.members.peers().info(peer).cloned();
                self.remove_peer(peer, Unreachable::Silent);
                if let Some(info) = info {
                    self.gate.block(info, true, &mut self.cx);
                }
            }
        }
        self.review_counts();
        self.gate.allows_join(&mut self.membership, &mut self.cx)
    }

    fn review_counts(&mut self) {
        self.gate.resize.review(self.voting.fold().resizes(), self.cx.timeline.history().log(), &self.gate.bootstrap);
    }

    /// Binds this member to the level of its log or of its fellow founders. Returns true if that is a higher one.
    fn review_bound(&mut self) -> bool {
        let (Gate { bootstrap, upgrade, .. }, peers) = (&mut self.gate, self.members.peers());
        let Some(charter) = bootstrap.stance().sealed() else { return false };
        upgrade.bind(self.voting.fold().level());
        upgrade.review_founding(self.members.me().id, charter.founders(), |peer| peers.reaches(peer));
        self.gate.poll_bound(peers.reachable(), &mut self.cx.outbox)
    }

    // Event routing.

    /// Propagates the effects of an input to all parts. The order of the steps decides the order of the outputs.
    pub(super) fn settle(&mut self) {
        if self.membership.is_member() && self.members.is_unwanted() {
            return self.membership.end(Output::Expelled, &mut self.members, &mut self.cx);
        }
        self.advance_join();
        self.drain();
        self.saved.handle_origin(self.voting.fold().keyspace_origin());
        self.saved.update_log(self.is_observer(self.members.me().id), &mut self.cx);
        self.layers.review(&mut self.members, &mut self.cx);
        self.gate.witness.review(&self.members, &mut self.cx);
        self.voting.review(&self.members, &mut self.cx);
        self.voting.put_notes(&self.members, &mut self.cx);
        self.advance();
        self.send_to_leader();
        self.cx.timeline.name_missing(self.members.peers(), &mut self.cx.outbox);
        self.advance_departure(false);
    }

    /// Routes queued events, then updates the ballot and the lease.
    fn advance(&mut self) {
        self.drain();
        self.update_leadership(self.membership.is_leaving());
    }

    /// Updates the ballot and the lease from the log, and completes a handover that is ready. Call `drain` first.
    fn update_leadership(&mut self, is_leaving: bool) {
        let level = self.voting.fold().level();
        self.gate.upgrade.put_note(level, self.members.partners().iter().copied(), &mut self.cx);
        if !is_leaving {
            self.gate.resize.advance(self.voting.fold().resizes(), &mut self.cx);
        }
        self.layers.leasing.handle_level(level);
        self.layers.handover.handle_requests(self.replies.is_any_running());
        if let Some(cause) = self.layers.update_leadership(self.voting.lease(), is_leaving, &self.members, &mut self.cx)
        {
            cause.hand_over(&mut self.membership, &mut self.members, &mut self.cx);
            self.drain();
        }
        self.layers.update_willingness(&mut self.members, self.cx.now.instant);
    }

    /// Takes the next step of the join protocol. Returns true if this peer founds one.
    fn advance_join(&mut self) -> bool {
        if !self.update_gate() {
            return false;
        }
        if !self.membership.is_member() {
            // Events that are still queued predate the membership, so they must be handled before it begins.
            self.drain();
        }
        self.membership.pursue(&mut self.members, &mut self.cx)
    }

    /// Routes the events of the lower parts, and sends election messages and pending chat messages.
    pub(super) fn drain(&mut self) {
        self.drain_members();
        while self.membership.follow_election(&mut self.members, &mut self.cx) {
            self.requests.ask_again();
            self.users.ask_again(self.cx.now.instant);
            self.drain_members();
        }
        self.members.send_election(&mut self.cx.outbox);
        self.cx.timeline.send_lines(self.members.partners(), &mut self.cx.outbox);
        while let Some(event) = self.cx.poll_timeline(self.members.peers()) {
            self.handle_timeline(event);
        }
    }

    /// Routes the events of the peer view.
    fn drain_members(&mut self) {
        while let Some(event) = self.members.poll_event() {
            match event {
                MembersEvent::Changed => self.users.handle_roster(&self.members, &mut self.cx),
                MembersEvent::Left(user) => self.direct.handle_left(user, &mut self.cx.outbox),
                MembersEvent::Dropped(peer, why) => self.voting.handle_dropped(peer, why),
                MembersEvent::Begun => {
                    self.voting.announce_open(&mut self.cx);
                    // Reachable peers of other groups hear of this one.
                    self.membership.send_versions(&mut self.members, &mut self.cx);
                }
                // Followers of the former leader may not reach this one yet, or not know of it.
                MembersEvent::Replaced => {
                    self.membership.gossip_version(&mut self.members, &mut self.cx);
                    self.requests.ask_again();
                }
                MembersEvent::Readmitted => self.requests.ask_again(),
                MembersEvent::Unwanted => self.membership.give_way(&mut self.members, &mut self.cx),
            }
        }
    }

    // Most calls of `drain` find no event, and should not pay for this function's stack frame.
    #[inline(never)]
    fn handle_timeline(&mut self, event: TimelineEvent) {
        let Self { cx, members, voting, .. } = self;
        match event {
            TimelineEvent::Leads => {
                voting.put_notes(members, cx);
                cx.timeline.history_mut().lead(cx.now.instant);
            }
            TimelineEvent::Forged(peer) => self.forgers.report(peer, members.peers()),
            TimelineEvent::Decided(decided) => {
                voting.handle_decided(&decided, members, cx);
                cx.timeline.confirm(&decided, &mut cx.outbox);
            }
            TimelineEvent::Undecided(index) => voting.handle_undecided(index),
            TimelineEvent::Skipped { index, state } => voting.handle_skipped(index, &state, members, cx),
            TimelineEvent::SnapshotDue(index) => {
                self.layers.leasing.handle_snapshot(index.number());
                if !cx.timeline.history_mut().keep_state(index, voting.kept()) {
                    warn!(%index, "there is no snapshot here");
                }
            }
            TimelineEvent::Stands(stands) => members.election_mut().handle_caught_up(stands, cx.now.instant),
            TimelineEvent::HandOver(to) => {
                info!(to = %members.peers().name_of(to), "a member of another history should lead: its history stays");
                members.election_mut().hand_over(to, cx.now.instant);
            }
            TimelineEvent::Left => self.advance_departure(true),
        }
    }

    /// Sends the leader the claims that are due, and the requests that it has not received yet.
    pub(super) fn send_to_leader(&mut self) {
        let leader = self.members.election().leader().filter(|_| self.membership.is_member());
        let claims = self.users.poll_claims(leader.is_some(), &mut self.members, &mut self.cx);
        let Some(leader) = leader else { return };
        if !claims.is_empty() {
            if leader == self.members.me().id {
                self.apply_claims(leader, claims);
            } else {
                self.cx.outbox.send(leader, Message::Claims(claims));
            }
        }
        for (id, request) in self.requests.for_leader(leader, self.cx.now.instant) {
            if leader == self.members.me().id {
                self.serve(leader, id, &request);
            } else {
                self.cx.outbox.send(leader, Message::Request(id, request));
            }
        }
    }

    /// Takes the next step of a departure, if any. `has_left_log` is true if the log can commit without this peer.
    fn advance_departure(&mut self, has_left_log: bool) {
        if self.membership.hand_over(has_left_log, &mut self.members, self.cx.now.instant) {
            self.drain();
            // The next leader needs the users' claims again.
            self.send_to_leader();
        }
        self.membership.finish_departure(&mut self.members, &mut self.cx);
    }
}
