//! Holds the parts of one member, and carries what happens in one part to the others.
//!
//! A member is a state machine, whose driver does the I/O and passes in one input at a time. One input often concerns
//! many parts. Suppose that the leader a dies, and the driver tells b that a is unreachable:
//!
//! 1. The peer view ([`Members`]) tells the election, in which b is next in rank and takes the lead.
//! 2. [`Membership`] follows the election. It tells the log, and takes over the roster of members.
//! 3. [`Requests`] and [`Users`] send the new leader whatever a has left unanswered.
//! 4. Once a quorum has answered, the log has a ballot for b's term. Then [`Layers`] takes the lease, under which the
//!    application may work.
//!
//! A part owns its fields, and takes the lower parts that it needs as arguments. It never calls a higher part, but
//! queues an event instead. [`Group`](super::Group) gives each input to the parts that it concerns, and then calls one
//! of three methods, of which each includes the one before:
//!
//! - [`Engine::drain`] routes the queued events.
//! - [`Engine::advance`] also updates the ballot and the lease.
//! - [`Engine::settle`] also lets each part review its state, and moves a join or a departure on.
//!
//! When the driver then polls for outputs, [`Engine::flush`] adds those that wait in order to be batched.
//!
//! The submodules hold the rest of the engine. [`receive`] dispatches messages from peers, [`to_leader`] carries
//! requests to the leader and serves them there, and [`visibility`] decides which peers the parts see. [`saved_state`]
//! tracks the application's own state, and [`removals`] holds back the removals that need a quorum. [`rising`] takes a
//! group without fixed voters to level 4 of the rules, which shuts version 0.1.6 out.

mod receive;
mod removals;
mod rising;
mod saved_state;
mod to_leader;
mod visibility;

use std::time::Instant;

use history::Earliest as _;
use overlay::PeerId;
use tracing::{info, warn};

use self::removals::RemovalBarriers;
use self::saved_state::SavedState;
use super::admission;
use super::context::Context;
use super::direct::DirectMessages;
use super::forgers::Forgers;
use super::gate::Gate;
use super::layers::{Cause, Intent, Layers};
use super::members::{Members, MembersEvent};
use super::membership::{self, Membership, Vote};
use super::now::Now;
use super::outbox::Outbox;
use super::output::Output;
use super::peers::run_of;
use super::requests::{Replies, Requests};
use super::rhythm::Rhythm;
use super::settings::Settings;
use super::timeline::{Timeline, TimelineEvent};
use super::users::Users;
use super::voting::Voting;
use crate::envelope::OBSERVER;
use crate::service::Service;
use crate::service::auto_upgrade::AutoUpgrade;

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
    /// The barriers for which this peer, as the leader, makes requests for removals wait.
    removal_barriers: RemovalBarriers,
    /// Pending roster changes, or claims, for the users of this peer's gateway, who chat through it without being
    /// members.
    pub(super) users: Users,
    /// Private messages.
    pub(super) direct: DirectMessages,
    /// Proposals and votes, and the fold, which is the state that follows from the confirmed log.
    pub(super) voting: Voting,
    /// The peers that have sent something in the name of another.
    pub(super) forgers: Forgers,
    /// The lease, handovers, checks of health, and the other features that build on the roster and the history.
    pub(super) layers: Layers,
    /// Hides peers with other fixed voters from the other parts.
    pub(super) gate: Gate,
    /// Decides when a group without fixed voters rises to level 4.
    pub(super) auto_upgrade: AutoUpgrade,
    /// True if a person has asked for a new group.
    creates_group: bool,
    has_disk: bool,
    /// How far the application's saved state reaches.
    pub(super) saved: SavedState,
    rhythm: Rhythm,
}

/// How much of the work that follows from the engine's last change is done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Progress {
    /// Any of it may be left.
    Changed,
    /// The ballot and the lease are up to date, so another [`Engine::advance`] would do nothing.
    Advanced,
    /// All outputs are in the queue too, so another [`Engine::flush`] would do nothing.
    Flushed,
}

impl Engine {
    /// Creates the parts. A peer without an address to join through founds a group at once, if it may. It may not if it
    /// was told only to join, or while the gate is *closed*: it lacks an initial configuration that it needs, or its
    /// number of voters is in doubt.
    pub(super) fn new(settings: Settings, service: Option<Service>, now: Now) -> Self {
        let gate = Gate::new(&settings, service.as_ref(), now.instant);
        let joins_only = gate.bootstrap.joins_only();
        let knows_nobody = settings.seeds.is_empty() && settings.fallbacks.is_empty();
        let wants_to_found = knows_nobody && !gate.is_closed() && !joins_only;
        let members = Members::new(&settings, now.instant);
        let membership = Membership::new(&settings, joins_only, now.instant);
        let direct = DirectMessages::new(run_of(&settings.me).private_session());
        let Service { tags, has_keyspace, is_observer, remembered, creates_group, .. } = service.unwrap_or_default();
        let mut layers = Layers::new(&settings, tags, now.instant);
        layers.versions.is_observer = is_observer;
        layers.versions.joins_only = joins_only;
        layers.suspension.remember(remembered);
        let has_disk = settings.disk.is_some();
        let mut outbox = Outbox::default();
        let (timeline, fold) = Timeline::new(settings, gate.initial_config().is_some(), &mut outbox, now.instant);
        let mut engine = Self {
            cx: Context { now, timeline, outbox },
            members,
            membership,
            requests: Requests::default(),
            replies: Replies::default(),
            removal_barriers: RemovalBarriers::default(),
            users: Users::default(),
            direct,
            voting: Voting::new(fold),
            forgers: Forgers::default(),
            layers,
            gate,
            auto_upgrade: AutoUpgrade::default(),
            creates_group,
            has_disk,
            saved: SavedState::new(has_keyspace),
            rhythm: Rhythm::default(),
        };

        // The log may raise no ballot until the pre-vote has heard from a quorum. A ballot that a member raises while
        // it is cut off would unseat the healthy leader later.
        engine.cx.timeline.history_mut().log_mut().hold_back(true, now.instant);
        engine.apply_fixed_voters();
        // This closes the gate if the member was started with a number of voters that its log does not know.
        engine.review_counts();
        if wants_to_found && engine.gate.is_closed() {
            // There is nobody to ask whether the number of voters has changed.
            engine.membership.give_up(&mut engine.cx);
        } else if wants_to_found {
            membership::found(&mut engine.members, &engine.cx);
            engine.handle_founded();
            engine.advance();
        }
        engine
    }

    /// Lets every part do the work that is due. The engine must [settle](Self::settle) afterwards.
    pub(super) fn handle_timeout(&mut self) {
        let now = self.cx.now.instant;
        // A timer that is this late shows that the process was stopped or starved. The parts must hear of that first,
        // or they would blame this member's own pause on its peers or its disk.
        let was_paused = self.poll_timeout().is_some_and(|due| due + self.layers.timeout / 2 < now);
        if was_paused {
            self.members.handle_resumed(now);
            self.layers.handle_resumed(now);
        }

        // At a leader, the election's timer is the heartbeat. Gossip and the renewal of the lease share its wake-up.
        let is_heartbeat = self.members.election().poll_timeout().is_some_and(|due| due <= now);
        if is_heartbeat && self.members.election().is_leader() {
            self.align_gossip();
        }
        self.members.election_mut().handle_timeout(now);
        // The election may have changed the leader, and the timers below must act on the result.
        self.advance();

        self.layers.handle_timeout(self.voting.lease(), is_heartbeat, &self.members, &mut self.cx);
        self.cx.timeline.handle_timeout(now);
        self.direct.handle_timeout(&self.members, &mut self.cx);
        self.requests.handle_timeout(&mut self.cx);
        self.voting.handle_timeout(&mut self.cx.outbox, now);
        self.members.handle_timeout(&mut self.cx);
        self.drain_members();
        let has_founded = self.advance_join();
        if has_founded {
            self.drain();
        }
        admission::drop_overdue(&mut self.members, &mut self.cx);
        self.membership.compare(&mut self.members, &mut self.cx);
        // This needs no timer of its own, because the comparison is due every second.
        self.rise_if_due();
    }

    /// Notes a heartbeat, and moves the periodic comparisons of messages and rosters so that they share its wake-up.
    fn align_gossip(&mut self) {
        let align = self.rhythm.handle_heartbeat(self.cx.now.instant);
        self.cx.timeline.history_mut().reschedule_exchange(align);
        self.membership.reschedule_comparison(align);
    }

    /// Returns the earliest deadline of any part, or `None` once this peer is out of the group.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let membership_due = self.membership.poll_timeout()?;
        Some(membership_due)
            .earliest(self.cx.timeline.poll_timeout())
            .earliest(self.members.poll_timeout())
            .earliest(self.requests.poll_timeout())
            .earliest(self.users.poll_timeout())
            .earliest(self.direct.poll_timeout())
            .earliest(self.voting.poll_timeout())
            .earliest(self.layers.poll_timeout())
            .earliest(self.gate.poll_timeout())
    }

    /// Queues the outputs that wait in order to be batched: chat messages, roster edits and the log's I/O. The queue
    /// must be empty. Leaves out what `progress` says is done, and returns how far the engine is afterwards.
    pub(super) fn flush(&mut self, mut progress: Progress) -> Progress {
        let had_events = self.drain();
        let had_edits = self.membership.publish(&mut self.members, &mut self.cx);
        self.members.report_barred(&mut self.cx.outbox);
        if !self.cx.outbox.is_empty() {
            return Progress::Changed;
        }
        if had_events || had_edits {
            progress = Progress::Changed;
        }
        // The engine is at rest only if all of this finds nothing to do, because an advance may edit the roster again.
        let mut is_at_rest = progress != Progress::Changed;
        while self.cx.flush_log() {
            is_at_rest = false;
            // The log's events may cause more writes, such as a leader's notes or a snapshot.
            progress = self.advance();
        }
        if progress == Progress::Changed {
            progress = self.advance();
        }
        if self.membership.is_leaving() {
            self.advance_departure(Vote::MayBeNeeded);
            return Progress::Changed;
        }
        if is_at_rest { Progress::Flushed } else { progress }
    }

    /// Runs all steps of [`flush`](Self::flush), and returns true if one of them does anything. The queue must be empty.
    pub(super) fn has_skipped_work(&mut self) -> bool {
        let state = |engine: &Self| {
            let log = engine.cx.timeline.history().log();
            (engine.poll_timeout(), engine.layers.leasing.clone(), log.promised(), log.accepted_len())
        };
        let before = state(self);
        let progress = self.flush(Progress::Changed);
        let has_events = self.drain();
        let has_output = self.cx.flush_log() || !self.cx.outbox.is_empty();
        progress == Progress::Changed || has_events || has_output || state(self) != before
    }

    // Leaving.

    /// Begins to leave the group.
    pub(super) fn leave(&mut self) {
        self.drain();
        let has_fixed_voters = self.cx.timeline.history().log().fixed_voters().is_some();
        let has_work = self.layers.leasing.is_guarded() || self.replies.is_any_running();
        if self.membership.is_member() && (has_fixed_voters || has_work) {
            // A handover waits for guards, for running requests and for the release of the lease, and only then begins
            // the departure. Otherwise the successor would run those requests again, and wait for the lease to expire.
            self.give_up_seat();
            self.layers.begin_handover(Cause::Leave, self.cx.now.instant);
            self.settle();
            return;
        }
        // The release of the lease must be in the log before the configuration of voters that lacks this member.
        self.update_leadership(Intent::Leave);
        let has_begun = self.membership.leave(&mut self.members, &mut self.cx);
        if has_begun {
            self.settle();
        }
    }

    /// Lets a spare take this member's seat while its work is still stopping. A leader needs no seat to go on leading.
    pub(super) fn give_up_seat(&mut self) {
        if self.membership.is_member() && self.cx.timeline.history().log().fixed_voters().is_some() {
            self.cx.timeline.history_mut().announce_departure(self.cx.now.instant);
        }
    }

    /// Takes the next step of a departure, if there is one. The member leaves the log first, and then the election.
    /// `vote` says whether the log may still need this member to confirm entries.
    fn advance_departure(&mut self, vote: Vote) {
        let has_left_election = self.membership.hand_over(vote, &mut self.members, self.cx.now.instant);
        if has_left_election {
            self.drain();
            // The next leader needs the users' claims again.
            self.send_to_leader();
        }
        self.membership.finish_departure(&mut self.members, &mut self.cx);
    }

    /// Returns true if this peer or a reachable one is an observer, which keeps the history but takes no seat.
    pub(super) fn is_observer(&self, peer: PeerId) -> bool {
        let versions = &self.layers.versions;
        let says_so =
            if peer == self.members.me().id { versions.is_observer } else { versions.has_role(peer, OBSERVER) };
        // Without fixed voters everybody may vote. And a voter that restarts as an observer stays a full voter until it
        // has handed its seat over, or the group could lose its quorum (decision 30).
        says_so && self.gate.initial_config().is_some() && !self.cx.timeline.history().log().voters().contains(&peer)
    }

    // Event routing.

    /// Propagates the effects of an input to all parts. The order of the steps decides the order of the outputs.
    pub(super) fn settle(&mut self) -> Progress {
        // A member whose own roster lists it as removed does nothing more.
        if self.membership.is_member() && self.members.is_unwanted() {
            self.membership.end(Output::Expelled, &mut self.members, &mut self.cx);
            return Progress::Changed;
        }
        self.advance_join();
        self.drain();

        self.saved.handle_origin(self.voting.fold().keyspace_origin());
        self.saved.update_log(self.is_observer(self.members.me().id), &mut self.cx);
        self.layers.review(&mut self.members, &mut self.cx);
        self.gate.witness.review(&self.members, &mut self.cx);
        self.voting.review(&self.members, &mut self.cx);
        self.voting.put_notes(&self.members, &mut self.cx);
        // The reviews may have changed the log, and so queued further events.
        let progress = self.advance();

        // A leader serves its own requests at once, which may change anything.
        let has_sent = self.send_to_leader();
        self.cx.timeline.name_missing(self.members.peers(), &mut self.cx.outbox);
        let is_leaving = self.membership.is_leaving();
        self.advance_departure(Vote::MayBeNeeded);
        if has_sent || is_leaving { Progress::Changed } else { progress }
    }

    /// Routes the queued events, and then updates the ballot and the lease.
    fn advance(&mut self) -> Progress {
        self.drain();
        let intent = if self.membership.is_leaving() { Intent::Leave } else { Intent::Stay };
        self.update_leadership(intent)
    }

    /// Updates the ballot and the lease from the log, and completes a handover that is ready.
    ///
    /// Call [`drain`](Self::drain) first, or the fold would lack the entries that the log has just confirmed.
    fn update_leadership(&mut self, intent: Intent) -> Progress {
        // Whoever leads carries on a change of the level or of the number of voters, so that both outlast their leader.
        // One that is leaving lets its successor change the voters.
        let level = self.voting.fold().level();
        if self.gate.initial_config().is_some() {
            self.gate.upgrade.put_note(level, self.members.partners().iter().copied(), &mut self.cx);
        }
        if intent == Intent::Stay {
            self.gate.resize.advance(self.voting.fold().resizes(), &mut self.cx);
        }

        self.layers.leasing.handle_level(level);
        self.layers.handover.handle_requests(self.replies.is_any_running());
        let had_reads = !self.layers.barriers.is_idle();
        let ready = self.layers.update_leadership(self.voting.lease(), intent, &self.members, &mut self.cx);
        // Three things follow the review of the lease, and call for another: giving up the ballot, a renewal for a read,
        // and a handover.
        let has_resigned = self.layers.leasing.ballot() != self.cx.timeline.history().log().established();
        let is_final = !has_resigned && !had_reads && ready.is_none();
        if let Some(cause) = ready {
            cause.hand_over(&mut self.membership, &mut self.members, &mut self.cx);
            self.drain();
        }
        self.layers.update_willingness(&mut self.members, self.cx.now.instant);
        if is_final { Progress::Advanced } else { Progress::Changed }
    }

    /// Takes the next step of the join protocol. Returns true if this peer founds a group.
    fn advance_join(&mut self) -> bool {
        let may_join = self.update_gate();
        if !may_join {
            return false;
        }
        if !self.membership.is_member() {
            // Events that are still queued predate the membership, so they must be handled before it begins. Otherwise
            // the application could get a message twice: among the earlier ones, and again as a new one.
            self.drain();
        }
        let has_founded = self.membership.pursue(&mut self.members, &mut self.cx);
        if has_founded {
            self.handle_founded();
        }
        has_founded
    }

    /// Routes the events of the lower parts, and sends election messages and pending chat messages. Returns true if
    /// there was any event.
    pub(super) fn drain(&mut self) -> bool {
        let mut had_events = self.drain_members();
        while self.membership.follow_election(&mut self.members, &mut self.cx) {
            had_events = true;
            // A new leader knows nothing of what its predecessor was asked.
            self.requests.ask_again();
            self.users.ask_again(self.cx.now.instant);
            self.drain_members();
        }
        self.members.send_election(&mut self.cx.outbox);
        self.cx.timeline.send_lines(self.members.partners(), &mut self.cx.outbox);
        while let Some(event) = self.cx.poll_timeline(self.members.peers()) {
            had_events = true;
            self.handle_timeline(event);
        }
        had_events
    }

    /// Routes the events of the peer view, and returns true if there was any.
    fn drain_members(&mut self) -> bool {
        let mut had_events = false;
        while let Some(event) = self.members.poll_event() {
            had_events = true;
            match event {
                MembersEvent::Changed => {
                    self.users.handle_roster(&self.members, &mut self.cx);
                    self.review_known_members();
                }
                MembersEvent::Left(user) => self.direct.handle_left(user, &mut self.cx.outbox),
                MembersEvent::Dropped(peer, why) => self.voting.handle_dropped(peer, why),
                MembersEvent::Begun => {
                    self.voting.announce_open(&mut self.cx);
                    // This is how reachable peers of other groups hear of this group.
                    self.membership.send_versions(&mut self.members, &mut self.cx);
                }
                // Followers of the former leader may not reach the new one yet, or not know of it.
                MembersEvent::Replaced => {
                    self.membership.gossip_version(&mut self.members, &mut self.cx);
                    self.requests.ask_again();
                }
                // The leader has ignored this peer's requests while its roster lacked this peer.
                MembersEvent::Readmitted => self.requests.ask_again(),
                MembersEvent::Unwanted => self.membership.give_way(&mut self.members, &mut self.cx),
            }
        }
        had_events
    }

    /// Routes an event of the history.
    // Most calls of `drain` find no event, and should not pay for this function's stack frame.
    #[inline(never)]
    fn handle_timeline(&mut self, event: TimelineEvent) {
        let Self { cx, members, voting, .. } = self;
        match event {
            TimelineEvent::Leads => {
                // The new leader's notes, such as those on who is present, go into the log before any waiting message.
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
                let is_taken = cx.timeline.history_mut().keep_state(index, voting.kept());
                if !is_taken {
                    warn!(%index, "there is no snapshot here");
                }
            }
            // Where two histories meet, a member of the one that will be replaced must not take the lead from anybody.
            TimelineEvent::Stands(stands) => members.election_mut().handle_caught_up(stands, cx.now.instant),
            TimelineEvent::HandOver(to) => {
                info!(to = %members.peers().name_of(to), "a member of another history should lead: its history stays");
                members.election_mut().hand_over(to, cx.now.instant);
            }
            TimelineEvent::Left => self.advance_departure(Vote::NotNeeded),
        }
    }
}
