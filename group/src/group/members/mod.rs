//! This peer's view of the group: who belongs to it, who of them is here, and who leads.
//!
//! Two sources say who is in the group, and they often disagree. Every member has a copy of the leader's roster, which
//! lists the members and the users who chat through each, their home. The mesh, the layer that keeps connections,
//! reports which peers are *reachable* from here. Suppose that host c crashes. Host a loses its link at once, and tells
//! Ana that c's users have left, but the roster lists c until the leader drops it. A newcomer, in turn, is reachable
//! before it is listed.
//!
//! [`Members`] takes both kinds of input, and keeps everything that depends on them in step: the *presence*, which is
//! who the application is told is here, the links, the election, and the history's partners, which are the peers that
//! are both listed and reachable. `admission` decides how the leader edits the roster, and `membership` sends it.
//!
//! The roster also carries the register of the decisions to bar removed peers or to let them back in. The election
//! ranks members by priority, and then by who joined first.

mod barring;
mod event;
mod leadership;
mod links;
mod refusals;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use election::{Bully, Epoch};
use history::Loss;
use overlay::{Address, PeerId, PeerInfo, Unreachable};

use self::barring::Barring;
pub(super) use self::event::MembersEvent;
use self::links::Links;
use self::refusals::Refusals;
use super::context::Context;
use super::outbox::Outbox;
use super::output::Output;
use super::peers::{Path, Peers};
use super::settings::Settings;
use crate::event::{Event, Leader, Member};
use crate::message::Message;
use crate::name::Name;
use crate::presence::{Notes, Presence, View};
use crate::register::{Decision, Register};
use crate::roster::{Change, Edit, Home, Roster, RosterVersion, UserId};
use crate::timestamp::Timestamp;

/// The roster, and what this peer sees of its members.
#[derive(Clone, Debug)]
pub(super) struct Members {
    me: PeerInfo,
    /// This peer's name in the chat. It starts as the configured one, and follows the roster if that renames it.
    name: Name,
    /// The roster, once this peer is a member.
    roster: Option<Roster>,
    /// The edits that this leader has applied to the roster but not yet published. They are sent as one change.
    edits: Vec<Edit>,
    /// Why the leader has dropped each user since the last refresh, so that every member gives the same reason.
    dropped: BTreeMap<PeerId, Unreachable>,
    /// The reachable peers, whether or not they are members.
    peers: Peers,
    presence: Presence,
    /// The reachable peers that the roster lists.
    partners: BTreeSet<PeerId>,
    links: Links,
    barring: Barring,
    refusals: Refusals,
    election: Bully<PeerId>,
    /// The leader, as it was last announced to the application.
    leader: Option<Leader>,
    /// The last leader before the present one, or before the present time without one.
    former_leader: Option<Leader>,
    /// The member that has handed the lead to this one, until a higher layer has had its chance to say why.
    yielder: Option<PeerId>,
    events: VecDeque<MembersEvent>,
}

impl Members {
    pub(super) fn new(settings: &Settings, now: Instant) -> Self {
        let stored_register = settings.disk.as_ref().map(|disk| disk.register.clone()).unwrap_or_default();
        Self {
            me: settings.me.clone(),
            name: settings.name.clone(),
            roster: None,
            edits: Vec::new(),
            dropped: BTreeMap::new(),
            peers: Peers::default(),
            presence: Presence::new(&settings.me, &settings.name, settings.timeout),
            partners: BTreeSet::new(),
            links: Links::default(),
            barring: Barring::new(settings.me.id, stored_register),
            refusals: Refusals::default(),
            election: leadership::election(settings, now),
            leader: None,
            former_leader: None,
            yielder: None,
            events: VecDeque::new(),
        }
    }

    /// Returns this peer, as it introduces itself on a new link.
    pub(super) fn me(&self) -> &PeerInfo {
        &self.me
    }

    pub(super) fn name(&self) -> &Name {
        &self.name
    }

    pub(super) fn roster(&self) -> Option<&Roster> {
        self.roster.as_ref()
    }

    /// Returns the roster if this peer leads, and so may edit it.
    pub(super) fn roster_as_leader(&self) -> Option<&Roster> {
        if self.leads() { self.roster.as_ref() } else { None }
    }

    pub(super) fn version(&self) -> Option<RosterVersion> {
        self.roster.as_ref().map(|roster| roster.version)
    }

    /// Returns true if the roster has a member with this id, in whichever run.
    pub(super) fn is_listed(&self, peer: PeerId) -> bool {
        self.roster.as_ref().is_some_and(|roster| roster.contains(peer))
    }

    /// Returns the register by which peers are barred. For a member, that is the leader's.
    pub(super) fn register(&self) -> &Register {
        self.barring.in_force(self.roster.as_ref().map(Roster::register))
    }

    /// Returns the register with all decisions that this peer knows. The leader's may lack some until it is
    /// reminded of them.
    pub(super) fn known_register(&self) -> &Register {
        &self.barring.known
    }

    /// Adds another peer's decisions to the known ones. They come into force only once the leader's roster has them.
    pub(super) fn learn_decisions(&mut self, decisions: &[Decision]) {
        self.barring.known.learn(decisions);
    }

    /// Returns true if the roster says that this peer itself is removed.
    pub(super) fn is_unwanted(&self) -> bool {
        self.roster.as_ref().is_some_and(|roster| roster.register().is_barred(self.me.id))
    }

    /// Returns true if this peer knows of a decision that has let it back in after the ban with this number. Of two
    /// decisions with one number, the ban counts.
    pub(super) fn is_readmitted_after(&self, ban: u64) -> bool {
        self.known_register().readmission_of(self.me.id).is_some_and(|readmission| ban < readmission)
    }

    /// Returns true if a member has refused this one as removed, and has not been reachable since.
    pub(super) fn is_refused_by(&self, member: PeerId) -> bool {
        self.refusals.is_known(member)
    }

    /// Notes that a member refuses this one as removed.
    pub(super) fn note_refusal(&mut self, by: PeerId, now: Instant) {
        self.refusals.note(by, now);
    }

    /// Returns the members that have lately refused this one as removed.
    pub(super) fn refusing(&self, now: Instant) -> impl Iterator<Item = PeerId> {
        self.refusals.recent(now)
    }

    /// Returns true if the refusals show that the group has removed this peer: at least as many members have kept
    /// refusing it as it has partners. Call it only right after a refusal, because it is always true for a member
    /// without partners.
    pub(super) fn is_shut_out(&self) -> bool {
        self.refusals.outweigh(self.partners.len())
    }

    /// Reports the barred peers to the mesh, if they have changed.
    pub(super) fn report_barred(&mut self, outbox: &mut Outbox) {
        self.barring.report(self.roster.as_ref().map(Roster::register), outbox);
    }

    /// Returns true if the roster lists the present run of a reachable peer, or of this one. A member that has
    /// restarted is still listed under its id, but must be admitted again.
    pub(super) fn lists_run_of(&self, peer: PeerId) -> bool {
        let run = if peer == self.me.id { Some(self.me.incarnation) } else { self.peers.run(peer) };
        run.is_some() && self.roster.as_ref().and_then(|roster| roster.run(peer)) == run
    }

    /// Returns true if a peer is reachable, or is this peer itself.
    pub(super) fn is_reached(&self, peer: PeerId) -> bool {
        peer == self.me.id || self.peers.reaches(peer)
    }

    /// Notes names from the disk or from other members, so that voters which this run has never met can be named.
    pub(super) fn remember_names(&mut self, names: Vec<(PeerId, Name)>) {
        self.peers.remember(names);
    }

    /// Notes that a reachable peer, or this one, has another address than it introduced itself with.
    pub(super) fn note_address(&mut self, peer: PeerId, address: Address) {
        if peer == self.me.id {
            self.me.address = address;
        } else if let Some(info) = self.peers.info_mut(peer) {
            info.address = address;
        }
    }

    pub(super) fn peers(&self) -> &Peers {
        &self.peers
    }

    pub(super) fn presence(&self) -> &Presence {
        &self.presence
    }

    pub(super) fn partners(&self) -> &BTreeSet<PeerId> {
        &self.partners
    }

    /// Returns true if some reachable peer is not in the roster, such as a newcomer or a member of another group.
    pub(super) fn meets_strangers(&self) -> bool {
        self.peers.reachable().len() > self.partners.len()
    }

    pub(super) fn election(&self) -> &Bully<PeerId> {
        &self.election
    }

    /// Returns the election, to give it inputs or take its events. Only `send_election` may take its messages.
    pub(super) fn election_mut(&mut self) -> &mut Bully<PeerId> {
        &mut self.election
    }

    pub(super) fn leader(&self) -> Option<&Leader> {
        self.leader.as_ref()
    }

    pub(super) fn former_leader(&self) -> Option<&Leader> {
        self.former_leader.as_ref()
    }

    /// Returns true if this peer leads and may edit the roster. Winning the election is not enough: until
    /// `begin_epoch`, an edit would be published under the former leader's epoch.
    pub(super) fn leads(&self) -> bool {
        let epoch = self.version().map(|version| version.epoch);
        self.election.is_leader() && epoch == self.election.epoch()
    }

    /// Returns all users who are here, in the order of joining, with `leader` marked as the leader.
    pub(super) fn list(&self, leader: Option<PeerId>) -> Vec<Member> {
        self.present().map(|roster| roster.list(leader)).unwrap_or_default()
    }

    /// Returns the roster with only those that are here.
    pub(super) fn present(&self) -> Option<Roster> {
        let mut roster = self.roster.clone()?;
        roster.keep(|id| self.presence.name(id).is_some());
        Some(roster)
    }

    /// Returns the name of a user at any home, including this peer.
    pub(super) fn name_of(&self, id: UserId) -> Option<&Name> {
        if id.home == self.me.id {
            // The roster may lack this peer's users for a moment, as when two groups meet. They keep their names.
            return self.presence.name(id);
        }
        self.roster.as_ref()?.user(id).map(|user| &user.name)
    }

    /// Returns the user with this name, or with the id that the text spells, if they are here.
    pub(super) fn find(&self, name: &str) -> Option<UserId> {
        let roster = self.roster.as_ref()?;
        let found = match Name::id_in(name) {
            Some(wanted) => roster.everybody().map(|(id, _)| id).find(|id| id.user == wanted),
            None => roster.holder(name),
        };
        found.filter(|id| self.presence.name(*id).is_some())
    }

    // The users of this peer's gateway.

    /// Adds a user of this peer's gateway. The application hears of them once the roster lists them.
    pub(super) fn host(&mut self, user: PeerId) {
        self.presence.host(user);
    }

    /// Removes a user of this peer's gateway, and tells the application without waiting for the leader.
    pub(super) fn dismiss(&mut self, user: PeerId, why: Unreachable, outbox: &mut Outbox) {
        let left = self.presence.dismiss(user, why);
        self.announce(left.into_iter().collect(), outbox);
    }

    // Edits of the roster.

    /// Applies an edit as the leader, and keeps it for [`commit`](Self::commit). Call [`refresh`](Self::refresh) after
    /// the last edit.
    pub(super) fn edit(&mut self, edit: Edit) {
        let Some(roster) = &mut self.roster else { return };
        if let Edit::Drop(id, why) = &edit {
            self.dropped.insert(id.user, *why);
            if id.is_member() {
                self.events.push_back(MembersEvent::Dropped(id.user, (*why).into()));
            }
        }
        if let Edit::Decide(decision) = &edit {
            self.barring.known.add(decision);
        }
        roster.make(&edit);
        self.edits.push(edit);
    }

    /// Enters a member into the roster as the leader. Its `name` may differ from the one that it `asked` for.
    pub(super) fn admit(&mut self, peer: &PeerInfo, name: Name, asked: &Name, cx: &Context) {
        let Some(roster) = &self.roster else { return };
        let mut own = roster.next_user(name, asked, cx.now.wall);
        // Everybody is told if the name last belonged to another peer, so that nobody takes the one for the other.
        own.is_known = roster.is_known(&own.name, peer.id);
        // A member that restarts before it is dropped keeps its place in the order of joining, and with it its rank.
        if let Some(former) = roster.home(peer.id) {
            own.seniority = former.own.seniority;
        }
        let PeerInfo { id, address, priority, incarnation, .. } = peer.clone();
        self.edit(Edit::Member(id, Home { address, priority, incarnation, own, users: BTreeMap::new() }));
    }

    /// Enters a gateway's user into the roster as the leader. Their `name` may differ from the one they `asked` for.
    pub(super) fn admit_user(&mut self, id: UserId, name: Name, asked: &Name, cx: &Context) {
        let Some(roster) = &self.roster else { return };
        let mut user = roster.next_user(name, asked, cx.now.wall);
        user.is_known = roster.is_known(&user.name, id.user);
        self.edit(Edit::User(id, user));
    }

    pub(super) fn has_edits(&self) -> bool {
        !self.edits.is_empty()
    }

    /// Turns the edits since the last call, if any, into a new version of the roster. Returns the change to publish.
    pub(super) fn commit(&mut self) -> Option<Change> {
        if self.edits.is_empty() {
            return None;
        }
        let edits = std::mem::take(&mut self.edits);
        self.roster.as_mut().map(|roster| roster.commit(edits))
    }

    /// Applies a change from the leader. Returns false, and does nothing, if the change does not fit this peer's
    /// version of the roster.
    pub(super) fn follow(&mut self, change: &Change) -> bool {
        let is_applied = self.roster.as_mut().is_some_and(|roster| roster.follow(change));
        if is_applied {
            for edit in &change.edits {
                if let Edit::Drop(id, why) = edit {
                    self.dropped.insert(id.user, *why);
                }
            }
        }
        is_applied
    }

    pub(super) fn replace_roster(&mut self, roster: Roster) {
        self.roster = Some(roster);
    }

    /// Takes over the roster as the leader of a new epoch, and returns the change that tells the others. The founder of
    /// a group has no roster, so it creates one and returns `None`.
    pub(super) fn begin_epoch(&mut self, epoch: Epoch<PeerId>, cx: &Context) -> Option<Change> {
        if let Some(roster) = &mut self.roster {
            return Some(roster.begin_epoch(epoch, cx.now.wall));
        }
        // A founder may be a returning member. It keeps its register, so that removals outlast a restart of everybody.
        self.roster = Some(Roster::new(epoch, cx.now.wall, self.barring.known.clone()));
        None
    }

    // Following the roster and the mesh.

    /// Updates everything that depends on the roster. Call it after each change.
    ///
    /// A newcomer passes as `absent` the members that the leader could not reach when it admitted it. Otherwise it
    /// would show them as here while it waited for their links.
    pub(super) fn refresh(&mut self, absent: &[PeerId], cx: &mut Context) {
        let Some(roster) = &self.roster else { return };
        let now = cx.now.instant;
        self.barring.known.follow(roster.register());
        self.links.keep(roster, self.me.id, &mut cx.outbox);

        // The election and the history both choose among the members by rank. The history wants the highest first.
        let mut ranks = roster.ranks();
        self.election.handle_members(&ranks, now);
        ranks.sort_unstable_by(|a, b| b.cmp(a));
        let ranked: Vec<_> = ranks.into_iter().map(|rank| rank.peer).collect();
        cx.timeline.history_mut().handle_members(&ranked, now);

        self.peers.note_names(roster, &cx.timeline.history().log().voters());
        let notes = Notes::new(absent, std::mem::take(&mut self.dropped));
        let view = View { roster, reached: &|peer| self.peers.run(peer), now };
        let events = self.presence.handle_roster(notes, &view);

        // The election may name a leader before its roster arrives, and the leader may be renamed later. The roster
        // has its true name and starting time.
        if let Some(leader) = self.leader.as_mut().filter(|leader| leader.id == roster.leader()) {
            // A roster from an earlier term of the same leader has that term's starting time.
            if leader.epoch == roster.version.epoch.counter {
                leader.since = roster.led_since;
            }
            if let Some(home) = roster.home(leader.id) {
                leader.name = home.own.name.clone();
            }
        }
        self.announce(events, &mut cx.outbox);
        self.events.push_back(MembersEvent::Changed);
        self.match_partners(cx);
    }

    /// Notes that a peer is reachable.
    pub(super) fn handle_reachable(&mut self, peer: PeerInfo, path: Path, cx: &mut Context) {
        let id = peer.id;
        let now = cx.now.instant;
        self.peers.handle_reachable(peer, now);
        // A peer that is reachable has stopped refusing this one as removed.
        self.refusals.forget(id);
        self.observe(cx, |presence, view| presence.handle_reachable(id, view));
        self.election.handle_reachable(id, now);
        // The election doubts a silent leader sooner if it has no direct link to it.
        if path == Path::Relayed {
            self.election.handle_link_lost(id, now);
        }
        // The history deals only with members. A newcomer becomes a partner in `refresh`, once the roster lists it.
        if self.is_listed(id) && !self.partners.contains(&id) {
            self.partners.insert(id);
            cx.timeline.history_mut().handle_reachable(id, now);
        }
    }

    /// Notes that a reachable peer has gained a direct link, or is now reached through a relay.
    pub(super) fn handle_path(&mut self, peer: PeerId, path: Path, cx: &mut Context) {
        let now = cx.now.instant;
        if path == Path::Direct {
            return self.election.handle_link_restored(peer, now);
        }
        self.election.handle_link_lost(peer, now);
        // Messages on the link that ended may be lost. This makes the two compare their histories again.
        if self.partners.contains(&peer) {
            cx.timeline.history_mut().handle_reachable(peer, now);
        }
    }

    /// Notes that a peer is unreachable, or that more is known of the reason.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, cx: &mut Context) {
        let now = cx.now.instant;
        let run = self.peers.handle_unreachable(peer);
        self.observe(cx, |presence, view| presence.handle_unreachable(peer, run, why, view));
        self.election.handle_unreachable(peer, now);
        let was_partner = self.partners.remove(&peer);
        if was_partner {
            cx.timeline.history_mut().handle_unreachable(peer, Loss::Silent, now);
        }
        // The history gets the reason even if the peer is no partner any more. It may still be a voter, and that its
        // process is gone is often learnt only after its link has ended.
        cx.timeline.history_mut().handle_unreachable(peer, loss(why), now);
    }

    /// Notes that this process was paused until now, so that the links that it has lost are not held against its peers.
    pub(super) fn handle_resumed(&mut self, now: Instant) {
        self.presence.handle_resumed(now);
    }

    /// Gives up on members whose links never came up, and on users that no leader has added to its roster.
    pub(super) fn handle_timeout(&mut self, cx: &mut Context) {
        self.observe(cx, Presence::handle_timeout);
    }

    /// Passes a change to the presence, once there is a roster, and announces what follows from it.
    fn observe(&mut self, cx: &mut Context, change: impl FnOnce(&mut Presence, &View<'_>) -> Vec<Event>) {
        let Some(roster) = &self.roster else { return };
        let view = View { roster, reached: &|peer| self.peers.run(peer), now: cx.now.instant };
        let events = change(&mut self.presence, &view);
        self.announce(events, &mut cx.outbox);
    }

    /// Returns the next moment at which work is due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.election.poll_timeout().into_iter().chain(self.presence.poll_timeout(self.leads())).min()
    }

    /// Queues an event for the other parts of this member.
    pub(super) fn report(&mut self, event: MembersEvent) {
        self.events.push_back(event);
    }

    /// Returns the next change that concerns other parts.
    pub(super) fn poll_event(&mut self) -> Option<MembersEvent> {
        self.events.pop_front()
    }

    /// Tells the application of a new leader, which has led `since` then. `cause` says what became of the former one.
    pub(super) fn announce_leader(
        &mut self,
        id: PeerId,
        epoch: Epoch<PeerId>,
        cause: &str,
        since: Timestamp,
        outbox: &mut Outbox,
    ) {
        let reason = format!("{cause}; {}", leadership::merit(id, self.list(None)));
        let name = self.peers.name_of(id);
        let leader = Leader { id, name, epoch: epoch.counter, me: id == self.me.id, reason, since };
        self.change_leader(Some(leader), outbox);
    }

    /// Notes that this member has just been handed the lead by that one.
    pub(super) fn handle_yielded(&mut self, yielder: PeerId) {
        self.yielder = Some(yielder);
    }

    /// Adds to this leader's reason why its predecessor has handed over. `why` is asked once for each handover.
    pub(super) fn explain_handover(&mut self, why: impl FnOnce(PeerId) -> Option<String>) {
        let Some(yielder) = self.yielder.take() else { return };
        if let Some(leader) = &mut self.leader
            && let Some(why) = why(yielder)
        {
            leader.reason = leadership::explained(&leader.reason, self.peers.name_of(yielder).as_str(), &why);
        }
    }

    /// Returns true if [`explain_handover`](Self::explain_handover) would ask for a reason.
    pub(super) fn has_unexplained_handover(&self) -> bool {
        self.yielder.is_some()
    }

    pub(super) fn announce_no_leader(&mut self, outbox: &mut Outbox) {
        self.change_leader(None, outbox);
    }

    fn change_leader(&mut self, leader: Option<Leader>, outbox: &mut Outbox) {
        // The next leader records its predecessor in the log, so a time without a leader must not erase that.
        if self.leader.is_some() {
            self.former_leader = self.leader.take();
        }
        self.leader = leader;
        self.yielder = None;
        outbox.emit(Event::Leader(self.leader.clone()));
    }

    /// Sends the messages of the election.
    pub(super) fn send_election(&mut self, outbox: &mut Outbox) {
        while let Some(transmit) = self.election.poll_transmit() {
            outbox.send(transmit.to, Message::Election(transmit.message));
        }
    }

    /// Asks for a link to the leader of a group that this newcomer has heard of, and goes by that group's register.
    pub(super) fn reach_leader(&mut self, roster: &Roster, outbox: &mut Outbox) {
        self.barring.heard = Some(roster.register().clone());
        self.links.reach_leader(roster, outbox);
    }

    /// Dials the unreachable members of another leader's roster, so that the two groups meet and can become one.
    pub(super) fn dial_strangers(&self, theirs: &Roster, outbox: &mut Outbox) {
        for (peer, home) in theirs.members().filter(|(peer, _)| !self.is_reached(*peer)) {
            outbox.push(Output::Dial { peer, address: home.address.clone(), eager: true });
        }
    }

    /// Updates the partners, and notifies the history of each change.
    fn match_partners(&mut self, cx: &mut Context) {
        let partners: BTreeSet<_> = self.peers.reachable().filter(|peer| self.is_listed(*peer)).collect();
        for peer in self.partners.difference(&partners) {
            cx.timeline.history_mut().handle_unreachable(*peer, Loss::Silent, cx.now.instant);
        }
        for peer in partners.difference(&self.partners) {
            cx.timeline.history_mut().handle_reachable(*peer, cx.now.instant);
        }
        self.partners = partners;
    }

    /// Tells the application who came, went or got another name, and notes what that means for this peer.
    fn announce(&mut self, events: Vec<Event>, outbox: &mut Outbox) {
        for event in events {
            match &event {
                Event::Left { id, .. } => self.events.push_back(MembersEvent::Left(*id)),
                Event::Renamed { id, to, .. } if *id == self.me.id => self.name = to.clone(),
                _ => {}
            }
            outbox.emit(event);
        }
    }
}

/// Tells the log whether a lost peer has said goodbye, has ended, or may come back with its vote.
fn loss(why: Unreachable) -> Loss {
    match why {
        Unreachable::Left => Loss::Left,
        Unreachable::Gone | Unreachable::Restarted | Unreachable::Barred => Loss::Gone,
        _ => Loss::Silent,
    }
}
