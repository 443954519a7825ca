//! This peer's way through a group: it joins or founds one, takes part, maybe leads, and leaves.

mod applicants;
mod clearance;
mod exchange;
mod joining;

use std::time::{Duration, Instant};

use election::{Epoch, Rank};
use overlay::{Address, DialError, FANOUT, PeerId, PeerInfo};
use tracing::info;

use self::applicants::Applicants;
use self::exchange::Exchange;
use self::joining::{Joining, Step};
use super::admission;
use super::context::Context;
use super::members::{Members, MembersEvent};
use super::output::Output;
use super::settings::Settings;
use crate::error::NameRefusal;
use crate::event::{Event, Via};
use crate::message::{Join, Message, Welcome};
use crate::roster::{Change, Roster, RosterVersion};

/// The longest wait of a leaving leader for its successor, in answer timeouts: the yield, the claim, and as much again.
const SUCCESSION: u32 = 2;

/// The longest wait for the log to go on without a leaving voter, unless the voters are fixed. With the rest, a departure
/// takes less than two seconds.
const VOTER_REMOVAL_TIMEOUT: Duration = Duration::from_millis(500);

/// The stages of a membership.
#[derive(Clone, Debug)]
enum Stage {
    Joining(Box<Joining>),
    Member,
    /// The log may take until this moment to go on without this voter.
    Leaving(Instant),
    /// The member waits for a successor until this moment.
    HandingOver(Instant),
    Gone,
}

/// The membership of this peer.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    heartbeat: Duration,
    timeout: Duration,
    stage: Stage,
    exchange: Exchange,
    applicants: Applicants,
    /// The next time at which a member that its leader's roster lacks asks for admission.
    rejoin_at: Option<Instant>,
    /// True if this peer leaves because somebody removes it.
    is_unwanted: bool,
}

impl Membership {
    pub(super) fn new(settings: &Settings, joins_only: bool, now: Instant) -> Self {
        Self {
            heartbeat: settings.heartbeat,
            timeout: settings.timeout,
            stage: Stage::Joining(Box::new(Joining::new(settings, joins_only, now))),
            exchange: Exchange::new(settings, now),
            applicants: Applicants::default(),
            rejoin_at: None,
            is_unwanted: false,
        }
    }

    /// Returns true if the group has admitted this peer, and it has not left.
    pub(super) fn is_member(&self) -> bool {
        matches!(self.stage, Stage::Member) || self.is_leaving()
    }

    pub(super) fn is_leaving(&self) -> bool {
        matches!(self.stage, Stage::Leaving(_) | Stage::HandingOver(_))
    }

    /// Returns the next moment at which work is due; none once the peer is out of the group.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let stage = match &self.stage {
            Stage::Joining(joining) => Some(joining.poll_timeout()),
            Stage::Leaving(until) | Stage::HandingOver(until) => Some(*until),
            Stage::Member => self.rejoin_at.into_iter().chain(self.applicants.poll_timeout()).min(),
            Stage::Gone => return None,
        };
        stage.into_iter().chain([self.exchange.poll_timeout()]).min()
    }

    // The exchange of rosters.

    /// Greets a peer that is reachable now. A newcomer asks its leader at once.
    pub(super) fn handle_reachable(&mut self, peer: PeerId, members: &mut Members, cx: &mut Context) {
        self.send_version(peer, members, cx);
        if let Stage::Joining(joining) = &mut self.stage {
            joining.handle_reachable(peer, cx.now.instant);
        }
    }

    /// Handles the version of a peer's roster; a newcomer has none.
    pub(super) fn handle_version(
        &mut self,
        from: PeerId,
        theirs: Option<RosterVersion>,
        members: &mut Members,
        cx: &mut Context,
    ) {
        if let Some(version) = theirs {
            self.exchange.clearance.handle_version(from, version);
        }
        let Stage::Joining(joining) = &mut self.stage else {
            return self.exchange.handle_version(from, theirs, members, cx);
        };
        // It sends no version. Its own says none even if it has heard of a roster, so each answer would bring another.
        joining.handle_peer(
            from,
            members.peers().info(from).map_or(0, |info| info.priority),
            theirs.is_some(),
            cx.now.instant,
        );
        if let Some(theirs) = theirs.filter(|_| theirs > joining.version()) {
            self.exchange.pull_newer(from, theirs, members, cx);
        }
    }

    /// Handles a whole roster.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: Roster, members: &mut Members, cx: &mut Context) {
        self.exchange.end_pull(from);
        if !roster.is_sound() {
            return;
        }
        let lacks_any = admission::compare_decisions(from, &roster, members);
        self.exchange.clearance.handle_roster(from, &roster, members.known_register());
        if members.leads() {
            admission::recall_decisions(members, cx);
            if lacks_any && roster.leader() != from {
                // The followers of another leader learn the rest from this one.
                self.exchange.send_roster(from);
            }
        }
        match &mut self.stage {
            Stage::Joining(joining) => {
                if joining.handle_roster(roster, cx.now.instant) {
                    joining.roster().into_iter().for_each(|roster| members.reach_leader(roster, &mut cx.outbox));
                }
            }
            _ => self.exchange.handle_roster(from, roster, members, cx),
        }
    }

    /// Handles a change of the roster from the leader.
    pub(super) fn handle_change(&mut self, from: PeerId, change: &Change, members: &mut Members, cx: &mut Context) {
        if change.to.epoch.leader != from {
            return;
        }
        self.exchange.clearance.handle_version(from, change.to);
        let Stage::Joining(joining) = &mut self.stage else {
            return self.exchange.handle_change(from, change, members, cx);
        };
        if joining.handle_change(change, cx.now.instant) {
            joining.roster().into_iter().for_each(|roster| members.reach_leader(roster, &mut cx.outbox));
        } else if Some(change.to) > joining.version() {
            self.exchange.pull(from, cx);
        }
    }

    /// Sends the version of this peer's roster to a peer in reach.
    pub(super) fn send_version(&mut self, to: PeerId, members: &mut Members, cx: &mut Context) {
        self.exchange.send_version(to, members, cx);
    }

    /// Sends that version to all peers in reach.
    pub(super) fn send_versions(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.send_versions(members, cx);
    }

    /// Sends that version to all peers in reach, or to one of them in a large mesh.
    pub(super) fn gossip_version(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.gossip_version(members, cx);
    }

    /// Sends a peer the whole roster.
    pub(super) fn send_roster(&mut self, to: PeerId) {
        self.exchange.send_roster(to);
    }

    /// Sends the leader's edits to everybody, and whatever a new ban calls for.
    pub(super) fn publish(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.publish(members, cx);
        if self.is_member() {
            self.exchange.spread_bans(members, cx);
        }
    }

    /// Returns true if a peer is not removed, and has shown that it knows who is.
    pub(super) fn is_cleared(&self, peer: PeerId, members: &Members) -> bool {
        let known = members.known_register();
        !known.is_surely_barred(peer) && self.exchange.clearance.is_cleared(peer, known)
    }

    /// Compares rosters and histories with random peers, if it is time.
    pub(super) fn compare(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.compare(members, cx);
        self.exchange.inquire(members, cx);
    }

    pub(super) fn reschedule_comparison(&mut self, to: impl FnOnce(Instant) -> Instant) {
        self.exchange.reschedule(to);
    }

    /// Notes that a peer is out of reach.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, now: Instant) {
        self.exchange.handle_unreachable(peer);
        self.applicants.remove(peer);
        if let Stage::Joining(joining) = &mut self.stage {
            joining.handle_lost(peer, now);
        }
    }

    // Joining, and staying a member.

    /// Notes that an address to join through failed. Returns false if that no longer matters.
    pub(super) fn handle_seed_failed(&mut self, address: Address, error: DialError) -> bool {
        let Stage::Joining(joining) = &mut self.stage else { return false };
        joining.handle_failure(address, error);
        true
    }

    /// Takes the step that is due. A newcomer asks to join, founds a group or gives up. A member that its leader's
    /// roster lacks asks for admission again. Returns true if this peer founds a group.
    pub(super) fn pursue(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        let step = match &mut self.stage {
            Stage::Joining(joining) => joining.next_step(cx.now.instant),
            Stage::Member => {
                for applicant in self.applicants.take_due(cx.now.instant) {
                    self.exchange.answer_join(applicant.peer, applicant.join, members, cx);
                }
                self.pursue_readmission(members, cx);
                None
            }
            _ => None,
        };
        let founds = matches!(step, Some(Step::Found));
        match step {
            Some(Step::Found) => found(members, cx),
            Some(Step::GiveUp) => self.give_up(cx),
            Some(Step::Ask(leader, as_member)) => {
                if let Some(leader) = leader.filter(|leader| members.peers().reaches(*leader)) {
                    if let Stage::Joining(joining) = &self.stage
                        && let Some(heard) = joining.roster()
                    {
                        exchange::show_bans(heard, leader, members, cx);
                    }
                    cx.outbox.send(leader, Message::Join(request(members, as_member)));
                }
                self.exchange.gossip_version(members, cx);
            }
            None => {}
        }
        founds
    }

    pub(super) fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Joining(_))
    }

    /// Returns true if this peer is a newcomer, and reaches no member of a group.
    pub(super) fn seeks_a_group(&self) -> bool {
        matches!(&self.stage, Stage::Joining(joining) if !joining.reaches_a_member())
    }

    /// Returns true if a newcomer's time to join is over.
    pub(super) fn is_overdue(&self, now: Instant) -> bool {
        matches!(&self.stage, Stage::Joining(joining) if joining.is_overdue(now))
    }

    /// Lets a newcomer wait, in place of [`pursue`](Self::pursue), while it may not join.
    pub(super) fn wait(&mut self, now: Instant) {
        if let Stage::Joining(joining) = &mut self.stage {
            joining.wait(now);
        }
    }

    /// Gives a newcomer that has waited its whole time again. Returns true if it has no address to join through.
    pub(super) fn begin_anew(&mut self, has_history: bool, now: Instant) -> bool {
        let Stage::Joining(joining) = &mut self.stage else { return false };
        joining.begin_anew(has_history, now) && has_history
    }

    /// Ends a newcomer's attempt to join.
    pub(super) fn give_up(&mut self, cx: &mut Context) {
        if let Stage::Joining(joining) = &self.stage {
            cx.outbox.push(Output::NotJoined(joining.attempts()));
            self.stage = Stage::Gone;
        }
    }

    fn pursue_readmission(&mut self, members: &mut Members, cx: &mut Context) {
        let is_lacking = members.roster().is_some() && !members.lists_run_of(members.me().id);
        let leader = members.election().leader().filter(|leader| {
            *leader != members.me().id && members.roster().is_some_and(|roster| roster.leader() == *leader)
        });
        let (true, Some(leader)) = (is_lacking, leader) else {
            if self.rejoin_at.take().is_some() && !is_lacking {
                members.report(MembersEvent::Readmitted);
            }
            return;
        };
        // A leader that takes in a whole roster keeps the order of its members, so it gets a moment for that.
        let next = cx.now.instant + self.heartbeat;
        if *self.rejoin_at.get_or_insert(next) <= cx.now.instant {
            self.rejoin_at = Some(next);
            cx.outbox.send(leader, Message::Join(request(members, true)));
        }
    }

    /// Handles the leader's refusal of a newcomer. `can_rename` is false for a leader of version 0.1.1 or before.
    pub(super) fn handle_refused(
        &mut self,
        refusal: NameRefusal,
        can_rename: bool,
        members: &Members,
        cx: &mut Context,
    ) {
        if let Stage::Joining(joining) = &mut self.stage
            && !(refusal == NameRefusal::InUse && joining.insists_on(members.name(), can_rename, cx.now.instant))
        {
            self.stage = Stage::Gone;
            cx.outbox.push(Output::Refused(refusal));
        }
    }

    /// Handles the leader's welcome. Returns true if this peer is a member because of it.
    pub(super) fn handle_welcome(
        &mut self,
        from: PeerId,
        welcome: Welcome,
        members: &mut Members,
        cx: &mut Context,
    ) -> bool {
        let Welcome { roster, absent, baseline, decided, recent } = welcome;
        let Stage::Joining(_) = self.stage else {
            self.handle_roster(from, roster, members, cx);
            return false;
        };
        let me = members.me().id;
        let Some(home) = roster.home(me).filter(|_| roster.is_sound()) else { return false };
        let rank = Rank { priority: home.priority, seniority: home.own.seniority, peer: me };
        let epoch = roster.version.epoch;
        self.exchange.clearance.handle_version(from, roster.version);
        cx.timeline.handle_welcome(baseline, decided, recent, &mut cx.outbox, cx.now.instant);
        self.become_member(members, cx);
        members.replace_roster(roster);
        members.refresh(&absent, cx);
        announce(members, cx);
        members.election_mut().handle_admitted(rank, Some(epoch), cx.now.instant);
        true
    }

    fn become_member(&mut self, members: &mut Members, cx: &Context) {
        self.stage = Stage::Member;
        self.exchange.compare_later(cx.now.instant);
        // A leader learns from the others' promises what its own log lacks. So any member of the history that should
        // stand may lead.
        let stands = cx.timeline.history().log().stands();
        members.election_mut().handle_caught_up(stands, cx.now.instant);
    }

    // Leading.

    /// Handles the next outcome of the election. Returns false if there is none.
    pub(super) fn follow_election(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        let Some(election::Event::Leader { leader, epoch, reason }) = members.election_mut().poll_event() else {
            return false;
        };
        // To the election, a member that returns and finds nobody is a founder too.
        let returns = reason == election::Reason::Founded && epoch.is_some_and(|epoch| epoch.counter > 1);
        let reason = if returns { election::Reason::Leaderless } else { reason };
        let cause = reason.display_with(|peer| members.peers().name_of(peer)).to_string();
        info!(?leader, ?epoch, cause, "leader changed");
        cx.timeline.history_mut().handle_leader(leader, cx.now.instant);
        let (Some(id), Some(epoch)) = (leader, epoch) else {
            members.announce_no_leader(&mut cx.outbox);
            return true;
        };
        let mut since = cx.now.wall;
        if id == members.me().id {
            self.begin_epoch(epoch, members, cx);
        } else if let Some(roster) = members.roster() {
            if roster.version.epoch == epoch {
                since = roster.led_since;
            }
            if roster.leader() == members.me().id && members.peers().reaches(id) {
                // A former leader hands over its roster, so that nobody in it is lost.
                self.exchange.send_roster(id);
            } else {
                self.exchange.send_version(id, members, cx);
            }
        }
        members.announce_leader(id, epoch, &cause, since, &mut cx.outbox);
        true
    }

    /// Takes over the roster as the leader. A founder creates it, and is a member from then on.
    fn begin_epoch(&mut self, epoch: Epoch<PeerId>, members: &mut Members, cx: &mut Context) {
        self.exchange.begin_epoch(epoch, members, cx);
        if !members.lists_run_of(members.me().id) {
            let founds = matches!(self.stage, Stage::Joining(_));
            admission::admit_oneself(members, cx);
            if founds {
                self.become_member(members, cx);
                // Otherwise the log begins by itself, once it knows that none of those disks has a history.
                if !members.peers().reaches_a_disk() {
                    cx.timeline.history_mut().begin(cx.now.instant);
                }
            }
            members.refresh(&[], cx);
            if founds {
                announce(members, cx);
                begin(members, cx);
            }
        }
        admission::recall_decisions(members, cx);
        // From now on it is this leader's task to drop members that were away for too long.
        admission::drop_overdue(members, cx);
    }

    /// Handles a request to join.
    pub(super) fn handle_join(&mut self, from: PeerId, join: Join, members: &mut Members, cx: &mut Context) {
        if members.leads() && members.peers().reachable().len() > FANOUT && !members.lists_run_of(from) {
            self.applicants.add(from, join, cx.now.instant);
        } else {
            self.exchange.answer_join(from, join, members, cx);
        }
    }

    // Leaving.

    /// Begins to leave. Returns false if this peer is no member, or leaves already.
    pub(super) fn leave(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        let is_member = matches!(self.stage, Stage::Member);
        if is_member {
            let patience = if cx.timeline.history().log().fixed_voters().is_some() {
                // The log knows whether a spare is worth waiting for, and ends the wait itself.
                history::SEAT_TIMEOUT + self.timeout
            } else if self.is_unwanted {
                // A removed member cannot come back, so a vote that it takes along is lost for good.
                history::LEAVE_TIMEOUT
            } else {
                VOTER_REMOVAL_TIMEOUT
            };
            cx.timeline.history_mut().leave(cx.now.instant);
            self.stage = Stage::Leaving(cx.now.instant + patience);
        } else if let Stage::Joining(_) = self.stage {
            self.end(Output::Depart, members, cx);
        }
        is_member
    }

    /// Begins to leave as the leader that somebody removes. The others are to lose neither their log nor time, so the
    /// next leader bars this peer.
    pub(super) fn give_way(&mut self, members: &mut Members, cx: &mut Context) {
        self.is_unwanted = true;
        self.leave(members, cx);
    }

    /// Leaves the election once the log can go on without this voter, or time is up. Returns true if that is now: a
    /// leader then hands over.
    pub(super) fn hand_over(&mut self, has_left_log: bool, members: &mut Members, now: Instant) -> bool {
        let is_alone = members.partners().is_empty();
        let is_late = matches!(self.stage, Stage::Leaving(until) if until <= now);
        let is_due = is_late || matches!(self.stage, Stage::Leaving(_) if has_left_log || is_alone);
        if is_due {
            let is_awaited = members.election().is_leader() && !is_alone;
            members.election_mut().handle_leave(now);
            let patience = if is_awaited { self.timeout / 5 * SUCCESSION } else { Duration::ZERO };
            self.stage = Stage::HandingOver(now + patience);
        }
        is_due
    }

    /// Ends the departure once another member leads.
    pub(super) fn finish_departure(&mut self, members: &mut Members, cx: &mut Context) {
        let has_successor = !members.election().is_leader() && members.election().leader().is_some();
        if let Stage::HandingOver(until) = self.stage
            && (until <= cx.now.instant || members.partners().is_empty() || has_successor)
        {
            self.end(if self.is_unwanted { Output::Expelled } else { Output::Depart }, members, cx);
        }
    }

    /// Ends the membership at once.
    pub(super) fn end(&mut self, how: Output, members: &mut Members, cx: &mut Context) {
        self.publish(members, cx);
        self.stage = Stage::Gone;
        cx.outbox.end(how);
    }
}

/// Makes this peer the founder of a group. The election names it as the leader at once.
pub(super) fn found(members: &mut Members, cx: &Context) {
    let PeerInfo { id, priority, .. } = *members.me();
    members.election_mut().handle_founded(Rank { priority, seniority: 1, peer: id }, cx.now.instant);
}

/// Notifies the application that this peer is a member, and has joined.
fn announce(members: &Members, cx: &mut Context) {
    // The event of the election follows later. The roster already says who leads.
    cx.outbox.admit(members.list(members.roster().map(Roster::leader)));
    let PeerInfo { id, address, .. } = members.me().clone();
    let known = members.roster().and_then(|roster| roster.home(id)).is_none_or(|home| home.own.is_known);
    cx.outbox.emit(Event::Joined { id, name: members.name().clone(), address, via: Via::Peer, known });
    cx.timeline.report_quorum(members.peers(), &mut cx.outbox);
}

/// Delivers the lines from before this peer was a member.
pub(super) fn begin(members: &mut Members, cx: &mut Context) {
    cx.timeline.deliver_earlier(&mut cx.outbox);
    members.report(MembersEvent::Begun);
}

/// Returns this peer's request for admission. `member` is true if it was a member before.
fn request(members: &Members, member: bool) -> Join {
    Join { name: members.name().clone(), member }
}
