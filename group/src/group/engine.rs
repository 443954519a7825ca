//! The parts of one member, and the ways between them.
//!
//! Each part owns its fields. It gets the lower parts that it needs as arguments. It returns the changes that concern
//! higher parts, and the [`Engine`] passes them on.

mod admittance;
mod receive;

use std::time::{Duration, Instant};

use history::{Author, Ballot, History, MessageId};
use overlay::{Address, DialError, PeerId, PeerInfo, Refusal, Unreachable};
use tracing::{info, warn};

use super::context::Context;
use super::direct::DirectMessages;
use super::forgers::Forgers;
use super::gate::Gate;
use super::layers::{Cause, Layers, Recovered};
use super::members::{Members, MembersEvent};
use super::membership::{self, Membership};
use super::now::Now;
use super::outbox::Outbox;
use super::output::Output;
use super::peers::run_of;
use super::requests::{self, Done, Replies, Requests};
use super::settings::Settings;
use super::timeline::{Timeline, TimelineEvent};
use super::users::Users;
use super::voting::Voting;
use super::{admission, takeover};
use crate::body::Body;
use crate::envelope::Envelope;
use crate::error::{BacklogFull, MsgError, TakeoverError};
use crate::message::{Claim, Message, Request, Response};
use crate::name::Name;
use crate::service::Service;
use crate::service::bootstrap::Bootstrap;

/// The parts of one member, the lowest first.
#[derive(Clone, Debug)]
pub(super) struct Engine {
    /// The present moment, the history, and the outputs.
    pub(super) cx: Context,
    /// The roster, who of it is here, and who leads.
    pub(super) members: Members,
    /// This peer's way through the group.
    pub(super) membership: Membership,
    /// This peer's requests to the leader.
    pub(super) requests: Requests,
    /// The answers that this peer gives as the leader.
    pub(super) replies: Replies,
    /// The claims about the users of this peer's gateway.
    pub(super) users: Users,
    /// Private messages.
    pub(super) direct: DirectMessages,
    /// Proposals and votes.
    pub(super) voting: Voting,
    pub(super) forgers: Forgers,
    pub(super) layers: Layers,
    /// The peers that the other parts do not see.
    pub(super) gate: Gate,
    pub(super) timeout: Duration,
    /// How long the application's work may go on after its lease.
    stopping: Duration,
    /// The index that the saved state of the application covers, and true if the disk has all entries after it.
    pub(super) state: Option<(u64, bool)>,
    /// The number of jumps that the log has made in this run, and the index of the last.
    leap: (u64, u64),
}

impl Engine {
    pub(super) fn new(settings: Settings, service: Option<Service>, now: Now) -> Self {
        let gate = Gate::new(Bootstrap::new(settings.me.id, admittance::stance(&settings, service.as_ref())));
        let Service { stopping, tags, .. } = service.unwrap_or_default();
        let members = Members::new(&settings, now.instant);
        let membership = Membership::new(&settings, now.instant);
        let direct = DirectMessages::new(run_of(&settings.me).private_session());
        let (forgers, layers, timeout) = (Forgers::default(), Layers::new(&settings, tags), settings.timeout);
        let (founds, is_sealed) =
            (settings.seeds.is_empty() && !gate.is_shut(), gate.bootstrap.stance().sealed().is_some());
        let mut outbox = Outbox::default();
        let (timeline, fold) = Timeline::new(settings, is_sealed, &mut outbox, now.instant);
        let cx = Context { now, timeline, outbox };
        let (requests, replies) = (Requests::default(), Replies::default());
        let (users, voting) = (Users::default(), Voting::new(fold));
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
            timeout,
            stopping,
            state: None,
            leap: (0, 0),
        };
        engine.cx.timeline.history_mut().log_mut().hold_back(true, now.instant);
        engine.adopt_charter();
        if founds {
            membership::found(&mut engine.members, &engine.cx);
            engine.drain();
            engine.review_lead(false);
        }
        engine
    }

    // Inputs of the driver.

    pub(super) fn recover(&mut self, recovered: Recovered) {
        self.members.remember_names(recovered.names);
        self.cx.timeline.note_shown(recovered.displaced);
        self.layers.recovery.start(recovered.former_id, self.cx.now.instant);
        self.settle();
    }

    pub(super) fn handle_reachable(&mut self, peer: PeerInfo, direct: bool) {
        if self.gate.bootstrap.accepts(peer.id) {
            self.meet(peer, direct);
        } else {
            self.gate.hold(peer, direct, &mut self.cx.outbox, self.cx.now.instant);
        }
        self.settle();
    }

    fn meet(&mut self, peer: PeerInfo, direct: bool) {
        let id = peer.id;
        self.layers.handle_reachable(&peer, &self.members, &mut self.cx);
        self.members.handle_reachable(peer, direct, &mut self.cx);
        self.follow_members();
        self.direct.handle_path(id, &self.members, &mut self.cx);
        self.membership.handle_reachable(id, &mut self.members, &mut self.cx);
    }

    pub(super) fn handle_path(&mut self, peer: PeerId, direct: bool) {
        if self.gate.keeps_out(peer) {
            return self.gate.handle_path(peer, direct);
        }
        self.layers.greet(peer, &self.members, &mut self.cx);
        self.members.handle_path(peer, direct, &mut self.cx);
        if !direct {
            // Messages on the link that ended may be lost.
            self.requests.handle_lost(peer);
            self.direct.handle_path(peer, &self.members, &mut self.cx);
            self.membership.send_version(peer, &mut self.members, &mut self.cx);
        }
        self.settle();
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable) {
        if !self.gate.handle_unreachable(peer) {
            self.part(peer, why);
        }
        self.settle();
    }

    fn part(&mut self, peer: PeerId, why: Unreachable) {
        self.membership.handle_unreachable(peer, self.cx.now.instant);
        self.forgers.handle_unreachable(peer);
        self.members.handle_unreachable(peer, why, &mut self.cx);
        self.layers.handle_unreachable(peer, why, &mut self.cx);
        self.follow_members();
        self.requests.handle_lost(peer);
    }

    pub(super) fn handle_barred(&mut self, by: Option<PeerId>) {
        // A member that is away is soon no longer on the roster, but it still votes if this side has no quorum.
        let voters = self.cx.timeline.history().log().voters();
        let by = by.filter(|by| self.members.is_listed(*by) || voters.contains(by) || self.members.is_refused_by(*by));
        if by.is_none() && self.members.known_register().has_allowed(self.members.me().id) {
            // A stranger may have missed that the group let this peer back in.
            return;
        }
        if self.membership.is_member() && self.members.is_shut_out(by, self.cx.now.instant) {
            self.membership.end(Output::Expelled, &mut self.members, &mut self.cx);
        }
    }

    pub(super) fn handle_seed_failed(&mut self, address: Address, error: DialError) {
        // A peer with another history refuses this one, which says nothing about its own group.
        let is_foreign = error == DialError::Refused(Refusal::NotAllowed) && self.gate.meets_foreigners();
        let error = if is_foreign { DialError::Connect("it has another history".into()) } else { error };
        if self.membership.handle_seed_failed(address, error) {
            self.settle();
        }
    }

    pub(super) fn handle_history(&mut self, input: impl FnOnce(&mut History<PeerId>)) {
        input(self.cx.timeline.history_mut());
        self.settle();
    }

    pub(super) fn handle_disk(&mut self, fit: bool) {
        self.members.election_mut().handle_fit(fit, self.cx.now.instant);
        self.settle();
    }

    pub(super) fn handle_done(&mut self, from: PeerId, id: u64, done: Done) {
        let response = self.replies.give((from, id), requests::answer(done), self.cx.now.instant);
        self.respond(from, id, response);
        self.settle();
    }

    pub(super) fn handle_handed(&mut self, sender: PeerId, id: MessageId, taken: bool) {
        self.direct.handle_handed(sender, id, taken, &self.members, &mut self.cx);
    }

    pub(super) fn handle_timeout(&mut self) {
        let now = self.cx.now.instant;
        let beats = self.members.election().poll_timeout().is_some_and(|due| due <= now);
        self.members.election_mut().handle_timeout(now);
        self.drain();
        self.review_lead(false);
        self.layers.handle_timeout(self.voting.lease(), beats, &self.members, &mut self.cx);
        self.cx.timeline.handle_timeout(now);
        self.direct.handle_timeout(&self.members, &mut self.cx);
        self.requests.handle_timeout(&mut self.cx);
        self.voting.handle_timeout(&mut self.cx.outbox, now);
        self.members.handle_timeout(&mut self.cx);
        self.follow_members();
        if self.pursue_membership() {
            self.drain();
        }
        admission::drop_overdue(&mut self.members, &mut self.cx);
        self.membership.compare(&mut self.members, &mut self.cx);
        self.settle();
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let parts = [
            Some(self.membership.poll_timeout()?),
            self.cx.timeline.poll_timeout(),
            self.members.poll_timeout(),
            self.requests.poll_timeout(),
            self.users.poll_timeout(),
            self.direct.poll_timeout(),
            self.voting.poll_timeout(),
            self.layers.poll_timeout(),
            self.gate.poll_timeout(),
        ];
        parts.into_iter().flatten().min()
    }

    /// Returns the next output. New lines, edits of the roster and what the log wants wait until nothing else is left,
    /// so those of one moment travel together.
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
                self.drain();
                self.review_lead(false);
            }
            self.pursue_departure(false);
        }
        self.cx.outbox.pop()
    }

    // Commands of the application.

    pub(super) fn say(&mut self, author: Author, body: &Body) -> Result<MessageId, BacklogFull> {
        self.cx.timeline.say(author, body, self.cx.now.instant)
    }

    pub(super) fn msg(&mut self, from: PeerId, to: &str, text: String) -> Result<MessageId, MsgError> {
        self.direct.say(from, to, text, &self.members, &mut self.cx)
    }

    pub(super) fn ask(&mut self, id: u64, request: Request) {
        self.requests.ask(id, request, &mut self.cx);
        self.ask_leader();
    }

    pub(super) fn propose(&mut self, request: u64, text: String) {
        self.voting.propose(request, text, &self.members, &mut self.cx);
        self.drain();
    }

    pub(super) fn vote(&mut self, request: u64, proposal: MessageId, consent: bool) {
        self.voting.vote(request, proposal, consent, &self.members, &mut self.cx);
        self.drain();
    }

    pub(super) fn admit_user(&mut self, user: PeerId, name: Name) {
        self.users.admit(user, name, &mut self.members, &mut self.cx);
        self.settle();
    }

    pub(super) fn drop_user(&mut self, user: PeerId, why: Unreachable) {
        self.users.remove(user, why, &mut self.members, &mut self.cx);
        self.settle();
    }

    pub(super) fn take_over(&mut self, lost: &[String]) -> Result<(), TakeoverError> {
        takeover::take_over(lost, &self.members, &mut self.cx)?;
        self.settle();
        Ok(())
    }

    pub(super) fn leave(&mut self) {
        // The release goes into the log before the configuration that lets this member go.
        self.drain();
        let is_fixed = self.cx.timeline.history().log().fixed_voters().is_some();
        if self.membership.is_member() && (is_fixed || self.layers.leasing.is_guarded()) {
            return self.hand_over(Cause::Leave);
        }
        self.review_lead(true);
        if self.membership.leave(&mut self.members, &mut self.cx) {
            self.settle();
        }
    }

    /// Gives up the lead, if this peer has it, once its lease is released.
    pub(super) fn hand_over(&mut self, cause: Cause) {
        self.layers.handover.begin(cause, self.cx.now.instant + self.layers.patience);
        self.settle();
    }

    // The ways between the parts.

    /// Carries the effects of an input from one part to the others. Runs after every input.
    pub(super) fn settle(&mut self) {
        if self.membership.is_member() && self.members.is_unwanted() {
            return self.membership.end(Output::Expelled, &mut self.members, &mut self.cx);
        }
        self.pursue_membership();
        self.drain();
        self.review_state();
        self.layers.review(&self.members, &mut self.cx);
        self.voting.review(&self.members, &mut self.cx);
        self.voting.put_notes(&self.members, &mut self.cx);
        self.drain();
        self.review_lead(false);
        self.ask_leader();
        self.cx.timeline.name_missing(self.members.peers(), &mut self.cx.outbox);
        self.pursue_departure(false);
    }

    /// Lets the ballot and the lease follow the log, all of whose events must have been handled.
    fn review_lead(&mut self, leaves: bool) {
        let leaves = leaves || self.membership.is_leaving();
        let Self { layers, voting, members, membership, cx, .. } = self;
        match layers.review_lead(voting.lease(), leaves, members, cx) {
            Some(Cause::Outranked(from, request)) => {
                members.election_mut().handle_message(from, request, cx.now.instant)
            }
            Some(Cause::StepDown(heir, is_chosen)) => {
                cx.outbox
                    .multicast(Vec::from_iter(is_chosen.then_some(heir)), Message::Envelope(Envelope::Appointment));
                members.election_mut().step_down(heir, cx.now.instant);
            }
            Some(Cause::Leave) => _ = membership.leave(members, cx),
            None => return,
        }
        self.drain();
    }

    /// Tells the log whether the disk has all that the application's state needs.
    fn review_state(&mut self) {
        if let Some((saved, is_complete)) = self.state {
            let log = self.cx.timeline.history().log();
            if self.leap.0 != log.leaps() {
                self.leap = (log.leaps(), log.first_in_memory() - 1);
            }
            self.cx.timeline.history_mut().handle_restoring(saved < self.leap.1 || !is_complete, self.cx.now.instant);
        }
    }

    /// Takes the next step into a group. Returns true if this peer founds one.
    fn pursue_membership(&mut self) -> bool {
        if !self.review_gate() {
            return false;
        }
        if !self.membership.is_member() {
            // What the history has shown by now is from before this peer was a member.
            self.drain();
        }
        self.membership.pursue(&mut self.members, &mut self.cx)
    }

    /// Handles the events of the lower parts, and sends the messages of the election and the pool.
    fn drain(&mut self) {
        self.follow_members();
        while self.membership.follow_election(&mut self.members, &mut self.cx) {
            self.requests.ask_again();
            self.users.ask_again(self.cx.now.instant);
            self.follow_members();
        }
        self.members.send_election(&mut self.cx.outbox);
        self.cx.timeline.send_lines(self.members.partners(), &mut self.cx.outbox);
        while let Some(event) = self.cx.poll_timeline(self.members.peers()) {
            self.handle_timeline(event);
        }
    }

    /// Passes on the changes among the members.
    fn follow_members(&mut self) {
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
                    self.membership.send_versions(&mut self.members, &mut self.cx);
                    self.requests.ask_again();
                }
                MembersEvent::Readmitted => self.requests.ask_again(),
                MembersEvent::Unwanted => self.membership.give_way(&mut self.members, &mut self.cx),
            }
        }
    }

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
            TimelineEvent::Left => self.pursue_departure(true),
        }
    }

    /// Sends the leader the claims that are due, and the requests that it has not received yet.
    fn ask_leader(&mut self) {
        let leader = self.members.election().leader().filter(|_| self.membership.is_member());
        let claims = self.users.poll_claims(leader.is_some(), &mut self.members, &mut self.cx);
        let Some(leader) = leader else { return };
        if !claims.is_empty() {
            if leader == self.members.me().id {
                self.follow_claims(leader, claims);
            } else {
                self.cx.outbox.send(leader, Message::Claims(claims));
            }
        }
        for (id, request) in self.requests.for_leader(leader) {
            if leader == self.members.me().id {
                self.serve(leader, id, &request);
            } else {
                self.cx.outbox.send(leader, Message::Request(id, request));
            }
        }
    }

    /// Follows the claims of a home about its users, if this peer leads.
    fn follow_claims(&mut self, home: PeerId, claims: Vec<(PeerId, Claim)>) {
        let refused = admission::follow_claims(&mut self.members, home, claims, &mut self.cx);
        self.follow_members();
        for (user, name, refusal) in refused {
            if home == self.members.me().id {
                self.users.handle_refused(user, &name, refusal, &mut self.members, &mut self.cx);
            } else {
                self.cx.outbox.send(home, Message::Refused { user, name, refusal });
            }
        }
    }

    /// Serves a request, if this peer leads.
    fn serve(&mut self, from: PeerId, id: u64, request: &Request) {
        if self.members.election().is_leader()
            && let Some(response) =
                requests::serve((from, id), request, self.fence(), &mut self.replies, &mut self.members, &mut self.cx)
        {
            self.follow_members();
            self.respond(from, id, response);
        }
    }

    /// Returns the fencing token for a program's request. A leader without a quorum may have a successor and not know it,
    /// and with fixed voters it needs the lease as well.
    fn fence(&self) -> Option<Ballot<PeerId>> {
        let log = self.cx.timeline.history().log();
        match log.fixed_voters() {
            Some(_) => self.layers.leasing.lease(log, self.cx.now.instant).map(|lease| lease.ballot),
            None => self.cx.timeline.fence(self.members.meets_strangers()),
        }
    }

    /// Sends an answer to the peer that asked, which may be this one. The edits behind the answer go first.
    fn respond(&mut self, to: PeerId, id: u64, response: Response) {
        if to == self.members.me().id {
            self.requests.handle_response(to, id, response, &mut self.cx);
        } else if self.members.peers().reaches(to) {
            self.membership.publish(&mut self.members, &mut self.cx);
            self.cx.outbox.send(to, Message::Response(id, response));
        }
    }

    /// Goes on with the departure, if this peer leaves. `has_left_log` is true if the log can go on without it.
    fn pursue_departure(&mut self, has_left_log: bool) {
        if self.membership.hand_over(has_left_log, &mut self.members, self.cx.now.instant) {
            self.drain();
            // The claims of users are due again, since another peer leads.
            self.ask_leader();
        }
        self.membership.finish_departure(&mut self.members, &mut self.cx);
    }
}
