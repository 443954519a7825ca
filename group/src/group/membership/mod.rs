//! Takes this peer through a group: it joins or founds one, takes part, perhaps leads, and leaves.
//!
//! The leader keeps the roster of everybody in the group. Suppose that host a leads, and host c starts with the address
//! of b:
//!
//! 1. As a newcomer, c gets the roster from b, learns from it that a leads, and sends `Join` to a (`joining`).
//! 2. Host a enters c into the roster, sends the change to b, and sends c a `Welcome` with the whole roster and the
//!    latest messages (`exchange`). In a large group it first waits for more newcomers (`applicants`).
//! 3. As a member, c keeps its copy of the roster up to date. If it is elected, it takes the roster over for its own
//!    epoch.
//! 4. When c is stopped, it gives up its vote and the lead before it goes (`departure`).
//!
//! The roster also carries the decisions to ban a removed peer or to let it back in, and a peer gets no content until
//! it is cleared by showing that it knows all bans (`clearance`). This file holds the stage that this peer is in, and
//! passes each input to the part that handles it in that stage.
//!
//! The highest priority leads, and among equals the one that joined first (`seniority`). Groups that were founded or
//! continued apart have logs of different histories, and one gives way when they meet.

mod applicants;
mod clearance;
mod departure;
mod exchange;
mod joining;

use std::time::{Duration, Instant};

use election::{Epoch, Rank};
use overlay::{Address, DialError, FANOUT, PeerId, PeerInfo};
use tracing::info;

use self::applicants::Applicants;
pub(super) use self::departure::Vote;
use self::exchange::Exchange;
use self::joining::{Joining, Step};
use super::admission;
use super::context::Context;
use super::members::{Members, MembersEvent};
use super::output::Output;
use super::settings::Settings;
use super::timeline::WelcomedHistory;
use crate::error::NameRefusal;
use crate::event::{Event, Via};
use crate::message::{Join, Message, Welcome};
use crate::roster::{Change, Roster, RosterVersion};

/// How far this peer is on its way through the group.
#[derive(Clone, Debug)]
enum Stage {
    Joining(Box<Joining>),
    Member,
    /// It waits for the log to go on without its vote, at most until this time.
    Leaving(Instant),
    /// It has left the election, and a former leader waits for its successor, at most until this time.
    HandingOver(Instant),
    /// It has left, was removed, or never got in.
    Gone,
}

/// This peer's stage in the group, and its part in the protocols that keep the roster.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    heartbeat: Duration,
    timeout: Duration,
    stage: Stage,
    exchange: Exchange,
    /// The requests to join that this peer, as the leader of a large group, has yet to answer.
    applicants: Applicants,
    /// The next time at which this member asks for admission again, while its leader's roster lacks it.
    rejoin_at: Option<Instant>,
    /// True if this peer is leaving because somebody removes it.
    is_unwanted: bool,
}

impl Membership {
    /// Begins as a newcomer. With `joins_only`, it never founds a group, and waits for one however long that takes.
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

    /// Returns true if the group has admitted this peer, and it has not finished leaving.
    pub(super) fn is_member(&self) -> bool {
        matches!(self.stage, Stage::Member) || self.is_leaving()
    }

    pub(super) fn is_leaving(&self) -> bool {
        matches!(self.stage, Stage::Leaving(_) | Stage::HandingOver(_))
    }

    /// Returns the next moment at which work is due, or `None` once the peer is out of the group.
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

    /// Shows a newly reachable peer the version of this peer's roster. A newcomer that has been waiting for a link to
    /// the leader asks for admission at once.
    pub(super) fn handle_reachable(&mut self, peer: PeerId, members: &mut Members, cx: &mut Context) {
        self.send_version(peer, members, cx);
        if let Stage::Joining(joining) = &mut self.stage {
            joining.handle_reachable(peer, cx.now.instant);
        }
    }

    /// Handles the version of a peer's roster, which is `None` if that peer is a newcomer.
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
        // Unlike a member, a newcomer never answers with its own version. That is `None` even if it has heard of a
        // roster, so a member would answer in turn, and the two would never stop.
        let Some(theirs) = theirs else {
            if let Some(newcomer) = members.peers().info(from) {
                joining.handle_newcomer(newcomer, cx.now.instant);
            }
            return;
        };
        joining.handle_member(from, cx.now.instant);
        if Some(theirs) > joining.version() {
            self.exchange.pull_newer(from, theirs, members, cx);
        }
    }

    /// Handles a whole roster, which may come from this group or from another.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: Roster, members: &mut Members, cx: &mut Context) {
        self.exchange.end_pull(from);
        // A roster beyond the limits might not fit into the welcome that this peer would send as a leader.
        if !roster.is_sound() {
            return;
        }
        // The decisions in a roster count even if its version is old, because this peer's leader may have missed them.
        let lacks_decisions = admission::compare_decisions(from, &roster, members);
        self.exchange.clearance.handle_roster(from, &roster, members.known_register());
        if members.leads() {
            admission::recall_decisions(members, cx);
            // The sender may follow a leader that this group has removed, and with which this peer will never link. The
            // two groups can become one only if that leader's followers learn of the removal.
            if lacks_decisions && roster.leader() != from {
                self.exchange.send_roster(from);
            }
        }
        let Stage::Joining(joining) = &mut self.stage else {
            return self.exchange.handle_roster(from, roster, members, cx);
        };
        let is_adopted = joining.handle_roster(roster, cx.now.instant);
        if is_adopted && let Some(roster) = joining.roster() {
            members.reach_leader(roster, &mut cx.outbox);
        }
    }

    /// Handles a change of the roster from the leader.
    pub(super) fn handle_change(&mut self, from: PeerId, change: &Change, members: &mut Members, cx: &mut Context) {
        // Only the leader of an epoch may make versions in it. Otherwise one version could stand for two rosters.
        if change.to.epoch.leader != from {
            return;
        }
        self.exchange.clearance.handle_version(from, change.to);
        let Stage::Joining(joining) = &mut self.stage else {
            return self.exchange.handle_change(from, change, members, cx);
        };
        let is_applied = joining.handle_change(change, cx.now.instant);
        if is_applied && let Some(roster) = joining.roster() {
            members.reach_leader(roster, &mut cx.outbox);
        } else if Some(change.to) > joining.version() {
            // This newcomer lacks the version that the change starts from, so it needs the whole roster.
            self.exchange.pull(from, cx);
        }
    }

    /// Sends the version of this peer's roster to a peer in reach.
    pub(super) fn send_version(&mut self, to: PeerId, members: &mut Members, cx: &mut Context) {
        self.exchange.send_version(to, members, cx);
    }

    /// Sends the version of this peer's roster to all peers in reach.
    pub(super) fn send_versions(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.send_versions(members, cx);
    }

    /// Sends the version of this peer's roster to all peers in reach, or to a random one if there are many.
    pub(super) fn gossip_version(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.gossip_version(members, cx);
    }

    /// Sends a peer the whole roster.
    pub(super) fn send_roster(&mut self, to: PeerId) {
        self.exchange.send_roster(to);
    }

    /// Sends the pending edits, rosters and welcomes, and then whatever it takes to get everybody cleared after a ban.
    /// Returns true if the roster had edits, which change this member even if there is nobody to send them to.
    pub(super) fn publish(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        let had_edits = members.has_edits();
        self.exchange.publish(members, cx);
        if self.is_member() {
            self.exchange.spread_bans(members, cx);
        }
        had_edits
    }

    /// Returns true if a peer may be sent content: it is not removed, and has shown that it knows who is. Otherwise it
    /// could pass what people write on to a removed peer.
    pub(super) fn is_cleared(&self, peer: PeerId, members: &Members) -> bool {
        let known = members.known_register();
        !known.is_surely_barred(peer) && self.exchange.clearance.is_cleared(peer, known)
    }

    /// Does the periodic work that is due: it compares the roster and the history with random peers, and asks members
    /// that are not cleared for their rosters.
    pub(super) fn compare(&mut self, members: &mut Members, cx: &mut Context) {
        self.exchange.compare(members, cx);
        self.exchange.inquire(members, cx);
    }

    /// Moves the next comparison, so that it can coincide with a heartbeat and needs no wake-up of its own.
    pub(super) fn reschedule_comparison(&mut self, to: impl FnOnce(Instant) -> Instant) {
        self.exchange.compare_at = to(self.exchange.compare_at);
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

    /// Notes that an address to join through failed. Returns false if this peer is not joining any more.
    pub(super) fn handle_seed_failed(&mut self, address: Address, error: DialError) -> bool {
        let Stage::Joining(joining) = &mut self.stage else { return false };
        joining.handle_failure(address, error);
        true
    }

    /// Notes that a reachable peer never founds a group.
    pub(super) fn handle_joins_only(&mut self, peer: PeerId) {
        if let Stage::Joining(joining) = &mut self.stage {
            joining.handle_joins_only(peer);
        }
    }

    /// Takes the step that is due. A newcomer asks to join, founds a group or gives up. A member answers the requests
    /// that it has held back, and asks for admission again if necessary. Returns true if this peer founds a group.
    pub(super) fn pursue(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        match &mut self.stage {
            Stage::Joining(joining) => match joining.next_step(cx.now.instant) {
                Some(Step::Found) => {
                    found(members, cx);
                    return true;
                }
                Some(Step::GiveUp) => self.give_up(cx),
                Some(Step::Seek(fallbacks)) => {
                    for (peer, address) in fallbacks {
                        cx.outbox.push(Output::Seek(peer, address));
                    }
                }
                Some(Step::Ask { leader, as_former_member }) => {
                    if let Some(leader) = leader.filter(|leader| members.peers().reaches(*leader)) {
                        // Showing the bans first gets this newcomer cleared without a round trip after its welcome.
                        if let Some(heard) = joining.roster() {
                            exchange::show_bans(heard, leader, members, cx);
                        }
                        let join = Join { name: members.name().clone(), member: as_former_member };
                        cx.outbox.send(leader, Message::Join(join));
                    }
                    // The leader may be unknown, or may have changed. Members answer with their roster's version.
                    self.exchange.gossip_version(members, cx);
                }
                None => {}
            },
            Stage::Member => {
                for applicant in self.applicants.take_due(cx.now.instant) {
                    self.exchange.answer_join(applicant.peer, applicant.join, members, cx);
                }
                self.pursue_readmission(members, cx);
            }
            Stage::Leaving(_) | Stage::HandingOver(_) | Stage::Gone => {}
        }
        false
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

    /// Keeps a newcomer waiting while it may not join, as before all founders of a group with a fixed number of voters
    /// have agreed to found it. Call it in place of [`pursue`](Self::pursue).
    pub(super) fn wait(&mut self, now: Instant) {
        if let Stage::Joining(joining) = &mut self.stage {
            joining.wait(now);
        }
    }

    /// Gives a newcomer its whole time to join again, after it was kept waiting. Returns true if it should found the
    /// group at once, because it has a history and no address to join through.
    pub(super) fn begin_anew(&mut self, has_history: bool, now: Instant) -> bool {
        let Stage::Joining(joining) = &mut self.stage else { return false };
        joining.begin_anew(has_history, now);
        has_history && joining.attempts().is_empty()
    }

    /// Ends a newcomer's attempt to join.
    pub(super) fn give_up(&mut self, cx: &mut Context) {
        if let Stage::Joining(joining) = &self.stage {
            cx.outbox.push(Output::NotJoined(joining.attempts()));
            self.stage = Stage::Gone;
        }
    }

    /// Asks for admission again while the leader's roster lacks this member. That happens if the leader has dropped it
    /// during a silence, or if its group has met another and follows that one's leader.
    fn pursue_readmission(&mut self, members: &mut Members, cx: &mut Context) {
        let me = members.me().id;
        // The roster must have this very run. An entry from before a restart does not make this peer admitted.
        let is_unlisted = members.roster().is_some() && !members.lists_run_of(me);
        if !is_unlisted {
            if self.rejoin_at.is_some() {
                self.rejoin_at = None;
                members.report(MembersEvent::Readmitted);
            }
            return;
        }
        // A former leader's roster does not tell whether the present leader lists this member.
        let rosters_leader = members.roster().map(Roster::leader);
        let leader = members.election().leader().filter(|leader| *leader != me && Some(*leader) == rosters_leader);
        let Some(leader) = leader else {
            self.rejoin_at = None;
            return;
        };
        // The first request waits for a heartbeat too. The leader may be about to take in this member's whole former
        // group, which keeps their order of joining, whereas single requests would not.
        let next = cx.now.instant + self.heartbeat;
        let due = *self.rejoin_at.get_or_insert(next);
        if due <= cx.now.instant {
            self.rejoin_at = Some(next);
            // With `member` set, a leader that finds the name taken gives this peer another instead of refusing it.
            cx.outbox.send(leader, Message::Join(Join { name: members.name().clone(), member: true }));
        }
    }

    /// Handles the leader's refusal of this newcomer's name, which ends the attempt unless the name is rightly its own.
    /// That is so if this peer has been a member before, and no other member has the name. The name may be held by a
    /// user, who chats through a member's gateway without being a member, and must not be able to keep a host out.
    pub(super) fn handle_refused(&mut self, refusal: NameRefusal, members: &Members, cx: &mut Context) {
        let Stage::Joining(joining) = &mut self.stage else { return };
        if refusal == NameRefusal::InUse && joining.insists_on(members.name()) {
            return joining.handle_name_in_use(members.name(), cx.now.instant);
        }
        self.stage = Stage::Gone;
        cx.outbox.push(Output::Refused(refusal));
    }

    /// Handles the leader's welcome. Returns true if this peer is a member because of it. The caller must then handle
    /// the pending events, and call `begin`.
    pub(super) fn handle_welcome(
        &mut self,
        from: PeerId,
        welcome: Welcome,
        members: &mut Members,
        cx: &mut Context,
    ) -> bool {
        let Welcome { roster, absent, baseline, decided: (lineage, decided), recent } = welcome;
        // A member gets a welcome when it is readmitted, or when its first one is repeated. It needs only the roster.
        if !self.is_joining() {
            self.handle_roster(from, roster, members, cx);
            return false;
        }
        let me = members.me().id;
        // A welcome whose roster has no entry for this peer does not admit it.
        let Some(home) = roster.home(me) else { return false };
        if !roster.is_sound() {
            return false;
        }
        let rank = Rank { priority: home.priority, seniority: home.own.seniority, peer: me };
        let epoch = roster.version.epoch;
        self.exchange.clearance.handle_version(from, roster.version);
        let history = WelcomedHistory { baseline, lineage, decided, recent };
        cx.timeline.handle_welcome(history, &mut cx.outbox, cx.now.instant);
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
        // A member need not have the whole log to lead, because in Paxos a new leader learns what it lacks from the
        // voters' promises. It must only not know of another history that the group prefers to its own.
        let may_lead = cx.timeline.history().log().stands();
        members.election_mut().handle_caught_up(may_lead, cx.now.instant);
    }

    // Leading.

    /// Handles the next outcome of the election. Returns false if there is none.
    pub(super) fn follow_election(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        let Some(election::Event::Leader { leader, epoch, reason }) = members.election_mut().poll_event() else {
            return false;
        };
        // To the election, a member that returns and finds nobody is a founder too. But an epoch above the first shows
        // that the group existed before, so people are not told that it was founded.
        let returns = reason == election::Reason::Founded && epoch.is_some_and(|epoch| epoch.counter > 1);
        let reason = if returns { election::Reason::Leaderless } else { reason };
        let cause = reason.display_with(|peer| members.peers().name_of(peer)).to_string();
        info!(?leader, ?epoch, cause, "leader changed");
        cx.timeline.history_mut().handle_leader(leader, cx.now.instant);
        let Some((id, epoch)) = leader.zip(epoch) else {
            members.announce_no_leader(&mut cx.outbox);
            return true;
        };
        let mut since = cx.now.wall;
        if id == members.me().id {
            self.begin_epoch(epoch, members, cx);
        } else if let Some(roster) = members.roster() {
            // The leader may have led for long, as when this peer has just joined. Its roster says since when.
            if roster.version.epoch == epoch {
                since = roster.led_since;
            }
            if roster.leader() == members.me().id && members.peers().reaches(id) {
                // This peer led before, perhaps another group. The new leader takes in the members that it lacks.
                self.exchange.send_roster(id);
            } else {
                self.exchange.send_version(id, members, cx);
            }
        }
        members.announce_leader(id, epoch, &cause, since, &mut cx.outbox);
        // The election takes any handover to a member of higher rank for an outranking.
        if id == members.me().id
            && let election::Reason::Yielded(yielder) | election::Reason::Outranked(yielder) = reason
        {
            members.handle_yielded(yielder);
        }
        true
    }

    /// Takes over the roster as the leader. A founder creates it, and is a member from then on.
    fn begin_epoch(&mut self, epoch: Epoch<PeerId>, members: &mut Members, cx: &mut Context) {
        self.exchange.begin_epoch(epoch, members, cx);
        if !members.lists_run_of(members.me().id) {
            let founds = self.is_joining();
            admission::admit_oneself(members, cx);
            if founds {
                self.become_member(members, cx);
                // A reachable peer with a disk may have a history, which a new, empty one could displace. In that case
                // the log begins by itself, once it knows that none of those disks has one.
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
        // The former leader may have missed a removal, or may have ended before it dropped an absent member.
        admission::recall_decisions(members, cx);
        admission::drop_overdue(members, cx);
    }

    /// Handles a request to join. The leader of a large group holds it back, to admit several newcomers at once.
    pub(super) fn handle_join(&mut self, from: PeerId, join: Join, members: &mut Members, cx: &mut Context) {
        // A group with more than `FANOUT` peers counts as large. A peer that is listed already only needs its welcome
        // again, which costs the others nothing.
        if members.leads() && members.peers().reachable().len() > FANOUT && !members.lists_run_of(from) {
            self.applicants.add(from, join, cx.now.instant);
        } else {
            self.exchange.answer_join(from, join, members, cx);
        }
    }
}

/// Makes this peer the founder of a group. The election names it as the leader at once.
pub(super) fn found(members: &mut Members, cx: &Context) {
    let PeerInfo { id, priority, .. } = *members.me();
    members.election_mut().handle_founded(Rank { priority, seniority: 1, peer: id }, cx.now.instant);
}

/// Notifies the application that this peer is a member, and has joined.
fn announce(members: &Members, cx: &mut Context) {
    // The election reports the leader only later, so the list takes it from the roster.
    cx.outbox.admit(members.list(members.roster().map(Roster::leader)));
    let PeerInfo { id, address, .. } = members.me().clone();
    // This is false if the name last belonged to another peer.
    let known = members.roster().and_then(|roster| roster.home(id)).is_none_or(|home| home.own.is_known);
    cx.outbox.emit(Event::Joined { id, name: members.name().clone(), address, via: Via::Peer, known });
    cx.timeline.report_quorum(members.peers(), &mut cx.outbox);
}

/// Gives the application the messages from before this peer joined, and then tells the other parts that it has.
pub(super) fn begin(members: &mut Members, cx: &mut Context) {
    cx.timeline.deliver_earlier(&mut cx.outbox);
    members.report(MembersEvent::Begun);
}
