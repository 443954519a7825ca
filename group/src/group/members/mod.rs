//! The group as this peer knows it: the roster, who of it is here, and who leads.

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
use super::peers::Peers;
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
    name: Name,
    /// The roster, once this peer is a member.
    roster: Option<Roster>,
    /// The leader's edits that it has not published yet: those of one moment travel together.
    edits: Vec<Edit>,
    /// The reasons why the leader dropped users, until this peer has announced that.
    dropped: BTreeMap<PeerId, Unreachable>,
    peers: Peers,
    presence: Presence,
    /// The reachable members.
    partners: BTreeSet<PeerId>,
    links: Links,
    barring: Barring,
    refusals: Refusals,
    election: Bully<PeerId>,
    leader: Option<Leader>,
    /// The leader before the present one, or before nobody led.
    former_leader: Option<Leader>,
    events: VecDeque<MembersEvent>,
}

impl Members {
    pub(super) fn new(settings: &Settings, now: Instant) -> Self {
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
            barring: Barring::new(
                settings.me.id,
                settings.disk.as_ref().map(|disk| disk.register.clone()).unwrap_or_default(),
            ),
            refusals: Refusals::default(),
            election: leadership::election(settings, now),
            leader: None,
            former_leader: None,
            events: VecDeque::new(),
        }
    }

    /// Returns this peer, as its hello describes it.
    pub(super) fn me(&self) -> &PeerInfo {
        &self.me
    }

    pub(super) fn name(&self) -> &Name {
        &self.name
    }

    pub(super) fn roster(&self) -> Option<&Roster> {
        self.roster.as_ref()
    }

    pub(super) fn version(&self) -> Option<RosterVersion> {
        self.roster.as_ref().map(|roster| roster.version)
    }

    pub(super) fn is_listed(&self, peer: PeerId) -> bool {
        self.roster.as_ref().is_some_and(|roster| roster.contains(peer))
    }

    /// Returns the register that is in force.
    pub(super) fn register(&self) -> &Register {
        self.barring.in_force(self.roster.as_ref().map(Roster::register))
    }

    /// Returns the register with all decisions that this peer knows. The leader's may lack some for a moment.
    pub(super) fn known_register(&self) -> &Register {
        &self.barring.known
    }

    /// Notes decisions of which another peer reminds this one.
    pub(super) fn learn_decisions(&mut self, decisions: &[Decision]) {
        self.barring.known.learn(decisions);
    }

    /// Returns true if the group has removed this peer itself.
    pub(super) fn is_unwanted(&self) -> bool {
        self.roster.as_ref().is_some_and(|roster| roster.register().is_barred(self.me.id))
    }

    /// Returns true if a member has refused this one before.
    pub(super) fn is_refused_by(&self, member: PeerId) -> bool {
        self.refusals.is_known(member)
    }

    /// Notes that a member refuses this one as removed.
    pub(super) fn note_refusal(&mut self, by: PeerId, now: Instant) {
        self.refusals.note(by, now);
    }

    /// Returns the members that have lately refused this one as removed.
    pub(super) fn refusing(&self, now: Instant) -> impl Iterator<Item = PeerId> {
        self.refusals.standing(now)
    }

    /// Returns true if the group has most likely removed this peer. Call it after a refusal.
    pub(super) fn is_shut_out(&self) -> bool {
        self.refusals.outweigh(self.partners.len())
    }

    /// Reports the barred peers to the mesh, if they have changed.
    pub(super) fn report_barred(&mut self, outbox: &mut Outbox) {
        self.barring.report(self.roster.as_ref().map(Roster::register), outbox);
    }

    /// Returns true if the roster has this run of a reachable peer, or of this one.
    pub(super) fn lists_run_of(&self, peer: PeerId) -> bool {
        let run = if peer == self.me.id { Some(self.me.incarnation) } else { self.peers.run(peer) };
        run.is_some() && self.roster.as_ref().and_then(|roster| roster.run(peer)) == run
    }

    /// Returns true if this peer can reach another, or is it.
    pub(super) fn is_reached(&self, peer: PeerId) -> bool {
        peer == self.me.id || self.peers.reaches(peer)
    }

    pub(super) fn remember_names(&mut self, names: Vec<(PeerId, Name)>) {
        self.peers.remember(names);
    }

    /// Notes that a reachable peer, or this one, has another address than in its hello.
    pub(super) fn note_address(&mut self, peer: PeerId, address: Address) {
        if let Some(info) = if peer == self.me.id { Some(&mut self.me) } else { self.peers.info_mut(peer) } {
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

    /// Returns true if a peer is in reach that is no member.
    pub(super) fn meets_strangers(&self) -> bool {
        self.peers.reachable().len() > self.partners.len()
    }

    pub(super) fn election(&self) -> &Bully<PeerId> {
        &self.election
    }

    /// Returns the election for its inputs. Its outputs come from [`Members`] alone.
    pub(super) fn election_mut(&mut self) -> &mut Bully<PeerId> {
        &mut self.election
    }

    pub(super) fn leader(&self) -> Option<&Leader> {
        self.leader.as_ref()
    }

    pub(super) fn former_leader(&self) -> Option<&Leader> {
        self.former_leader.as_ref()
    }

    /// Returns true if this peer leads and may change the roster.
    pub(super) fn leads(&self) -> bool {
        let epoch = self.version().map(|version| version.epoch);
        self.election.is_leader() && epoch == self.election.epoch()
    }

    /// Returns everybody who is here, the oldest first.
    pub(super) fn list(&self, leader: Option<PeerId>) -> Vec<Member> {
        self.present().map(|roster| roster.list(leader)).unwrap_or_default()
    }

    /// Returns the roster with only those that are here.
    pub(super) fn present(&self) -> Option<Roster> {
        let mut roster = self.roster.clone()?;
        roster.keep(|id| self.presence.name(id).is_some());
        Some(roster)
    }

    /// Returns the name of a user that talks through a home, which may be this peer.
    pub(super) fn name_of(&self, id: UserId) -> Option<&Name> {
        if id.home == self.me.id {
            // The roster may lack a user of this peer for a moment.
            return self.presence.name(id);
        }
        self.roster.as_ref()?.user(id).map(|user| &user.name)
    }

    /// Returns the holder of a name, if it is here.
    pub(super) fn find(&self, name: &str) -> Option<UserId> {
        let roster = self.roster.as_ref()?;
        let by_id = |wanted| roster.everybody().map(|(id, _)| id).find(|id| id.user == wanted);
        Name::id_in(name).map_or_else(|| roster.holder(name), by_id).filter(|id| self.presence.name(*id).is_some())
    }

    // The users of this peer's gateway.

    /// Adds a user that wants to be in the roster.
    pub(super) fn host(&mut self, user: PeerId) {
        self.presence.host(user);
    }

    /// Removes a user that is gone, and announces that.
    pub(super) fn dismiss(&mut self, user: PeerId, why: Unreachable, outbox: &mut Outbox) {
        let left = self.presence.dismiss(user, why);
        self.announce(left.into_iter().collect(), outbox);
    }

    // Edits of the roster.

    /// Makes an edit as the leader. [`commit`](Self::commit) returns it for the others.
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

    /// Admits a peer as the leader, under a name that may differ from the one for which it asked. A peer that comes
    /// back keeps its seniority while the roster has its former run.
    pub(super) fn admit(&mut self, peer: &PeerInfo, name: Name, asked: &Name, cx: &Context) {
        let Some(roster) = &self.roster else { return };
        let mut own = roster.next_user(name, asked, cx.now.wall);
        own.is_known = roster.is_known(&own.name, peer.id);
        if let Some(former) = roster.home(peer.id) {
            own.seniority = former.own.seniority;
        }
        let PeerInfo { id, address, priority, incarnation, .. } = peer.clone();
        self.edit(Edit::Member(id, Home { address, priority, incarnation, own, users: BTreeMap::new() }));
    }

    /// Admits a user of a gateway as the leader. `asked` is the name for which the user asked.
    pub(super) fn admit_user(&mut self, id: UserId, name: Name, asked: &Name, cx: &Context) {
        let Some(roster) = &self.roster else { return };
        let mut user = roster.next_user(name, asked, cx.now.wall);
        user.is_known = roster.is_known(&user.name, id.user);
        self.edit(Edit::User(id, user));
    }

    pub(super) fn has_edits(&self) -> bool {
        !self.edits.is_empty()
    }

    /// Turns the edits since the last call into a new version of the roster. Returns `None` if there are none.
    pub(super) fn commit(&mut self) -> Option<Change> {
        if self.edits.is_empty() {
            return None;
        }
        let edits = std::mem::take(&mut self.edits);
        self.roster.as_mut().map(|roster| roster.commit(edits))
    }

    /// Applies a change from the leader. Returns false if it starts from another version.
    pub(super) fn follow(&mut self, change: &Change) -> bool {
        let follows = self.roster.as_mut().is_some_and(|roster| roster.follow(change));
        if follows {
            self.dropped.extend(change.edits.iter().filter_map(|edit| match edit {
                Edit::Drop(id, why) => Some((id.user, *why)),
                _ => None,
            }));
        }
        follows
    }

    pub(super) fn replace_roster(&mut self, roster: Roster) {
        self.roster = Some(roster);
    }

    /// Takes over the roster as the leader of a new epoch. Returns `None` for a founder, which creates the roster.
    pub(super) fn begin_epoch(&mut self, epoch: Epoch<PeerId>, cx: &Context) -> Option<Change> {
        if let Some(roster) = &mut self.roster {
            return Some(roster.begin_epoch(epoch, cx.now.wall));
        }
        self.roster = Some(Roster::new(epoch, cx.now.wall, self.barring.known.clone()));
        None
    }

    // Changes.

    /// Updates everything that depends on the roster. `absent` are the members that the roster's sender could not
    /// reach.
    pub(super) fn refresh(&mut self, absent: &[PeerId], cx: &mut Context) {
        let Some(roster) = &self.roster else { return };
        let now = cx.now.instant;
        self.barring.known.follow(roster.register());
        self.links.keep(roster, self.me.id, &mut cx.outbox);
        let mut ranks = roster.ranks();
        self.election.handle_members(&ranks, now);
        ranks.sort_unstable_by(|a, b| b.cmp(a));
        let ranked: Vec<_> = ranks.into_iter().map(|rank| rank.peer).collect();
        cx.timeline.history_mut().handle_members(&ranked, now);
        self.peers.note_names(roster, &cx.timeline.history().log().voters());
        let notes = Notes::new(absent, std::mem::take(&mut self.dropped));
        let view = View { roster, reached: &|peer| self.peers.run(peer), now };
        let events = self.presence.handle_roster(notes, &view);
        if let Some(leader) = self.leader.as_mut().filter(|leader| leader.id == roster.leader()) {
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

    /// Notes that a peer is reachable. `direct` is true if the two have a link of their own.
    pub(super) fn handle_reachable(&mut self, peer: PeerInfo, direct: bool, cx: &mut Context) {
        let (id, now) = (peer.id, cx.now.instant);
        self.peers.handle_reachable(peer, now);
        self.refusals.forget(id);
        self.observe(cx, |presence, view| presence.handle_reachable(id, view));
        self.election.handle_reachable(id, now);
        if !direct {
            self.election.handle_link_lost(id, now);
        }
        if self.is_listed(id) && self.partners.insert(id) {
            cx.timeline.history_mut().handle_reachable(id, now);
        }
    }

    /// Notes that a reachable peer is reached another way.
    pub(super) fn handle_path(&mut self, peer: PeerId, direct: bool, cx: &mut Context) {
        let now = cx.now.instant;
        if direct {
            return self.election.handle_link_restored(peer, now);
        }
        self.election.handle_link_lost(peer, now);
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
        if self.partners.remove(&peer) {
            cx.timeline.history_mut().handle_unreachable(peer, Loss::Silent, now);
        }
        cx.timeline.history_mut().handle_unreachable(peer, loss(why), now);
    }

    /// Notes that this process was paused until now.
    pub(super) fn handle_resumed(&mut self, now: Instant) {
        self.presence.handle_resumed(now);
    }

    /// Gives up on members whose links never came up, and on those that no leader added to its roster.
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

    /// Adds an event for the parts above.
    pub(super) fn report(&mut self, event: MembersEvent) {
        self.events.push_back(event);
    }

    /// Returns the next change that concerns other parts.
    pub(super) fn poll_event(&mut self) -> Option<MembersEvent> {
        self.events.pop_front()
    }

    /// Announces another leader. `cause` says what became of the former one.
    pub(super) fn announce_leader(
        &mut self,
        id: PeerId,
        epoch: Epoch<PeerId>,
        cause: &str,
        since: Timestamp,
        outbox: &mut Outbox,
    ) {
        let reason = format!("{cause}; {}", leadership::merit(id, self.list(None)));
        let (name, me) = (self.peers.name_of(id), id == self.me.id);
        let leader = Leader { id, name, epoch: epoch.counter, me, reason, since };
        self.former_leader = self.leader.replace(leader).or(self.former_leader.take());
        outbox.emit(Event::Leader(self.leader.clone()));
    }

    pub(super) fn announce_no_leader(&mut self, outbox: &mut Outbox) {
        self.former_leader = self.leader.take().or(self.former_leader.take());
        outbox.emit(Event::Leader(None));
    }

    /// Sends the messages of the election.
    pub(super) fn send_election(&mut self, outbox: &mut Outbox) {
        while let Some(transmit) = self.election.poll_transmit() {
            outbox.send(transmit.to, Message::Election(transmit.message));
        }
    }

    /// Asks for a link to the leader of a group that this newcomer has heard of.
    pub(super) fn reach_leader(&mut self, roster: &Roster, outbox: &mut Outbox) {
        self.barring.heard = Some(roster.register().clone());
        self.links.reach_leader(roster, outbox);
    }

    /// Dials the members of another group that are out of reach.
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

    /// Announces who came, went or got another name in one moment.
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

/// Returns what the loss of a peer says about its vote.
fn loss(why: Unreachable) -> Loss {
    match why {
        Unreachable::Left => Loss::Left,
        Unreachable::Gone | Unreachable::Restarted | Unreachable::Barred => Loss::Gone,
        _ => Loss::Silent,
    }
}
