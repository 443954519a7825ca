//! With fixed voters, hides a peer from the other parts until it shows the same initial configuration ([`Charter`]),
//! and understands the level to which this member is bound.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use overlay::{Address, DialError, PeerId, PeerInfo, Refusal};
use tracing::warn;

use super::context::Context;
use super::membership::Membership;
use super::outbox::Outbox;
use super::resize::Resize;
use super::settings::Settings;
use super::upgrade::Upgrade;
use super::witness::Witness;
use crate::envelope::{Envelope, Hello, OBSERVER};
use crate::message::Message;
use crate::service::bootstrap::{Bootstrap, Stance};
use crate::service::foreigners::Foreigners;
use crate::service::{Charter, Duty, Foreigner, Level, Obstacle, Relation, Service};

/// The interval at which a blocked peer is asked for its bootstrap state.
const ASK_INTERVAL: Duration = Duration::from_millis(250);

/// The number of unanswered questions after which a neighbour that sends other messages is taken for version 0.1.0.
const MAX_UNANSWERED: u32 = 6;

/// How long a peer with another history gets no link. Then it is asked again, in case it was misjudged.
const REFUSAL: Duration = Duration::from_secs(30);

/// How long an older peer that already had a link gets none. After that the handshake refuses it, which it can report.
const OLDER_REFUSAL: Duration = Duration::from_secs(1);

/// The most peers that are refused at once. Further ones keep their links, and still get no further.
const MAX_REFUSED: usize = 1_024;

#[derive(Clone, Debug)]
pub(super) struct Gate {
    pub(super) bootstrap: Bootstrap,
    pub(super) upgrade: Upgrade,
    pub(super) resize: Resize,
    pub(super) witness: Witness,
    /// The reachable peers that the other parts do not see.
    blocked: BTreeMap<PeerId, BlockedPeer>,
    /// The peers with another history, each with the end of its refusal.
    foreign: BTreeMap<PeerId, Instant>,
    has_new_foreigner: bool,
    pub(super) foreigners: Foreigners,
    /// The addresses that have refused this restored member without showing their charter.
    refusing: BTreeSet<Address>,
    /// A refusal at one of these comes from this member's own group.
    member_addresses: Vec<Address>,
    /// True for an observer that is somebody's laptop.
    pub(super) is_laptop: bool,
    /// How long a blank member waits for its listed addresses after the first offer of a charter, and until when.
    patience: Duration,
    choose_by: Option<Instant>,
    ask_at: Option<Instant>,
    duties: VecDeque<Duty>,
    /// How long the application's work may go on after its lease, once the voters are fixed.
    pub(super) stopping: Duration,
}

#[derive(Clone, Debug)]
struct BlockedPeer {
    info: PeerInfo,
    is_direct: bool,
    /// The number of questions over its present link.
    asked: u32,
}

impl Gate {
    /// Creates the gate. A driver that passes no [`Service`] could not store a charter.
    pub(super) fn new(settings: &Settings, service: Option<&Service>) -> Self {
        let is_blank = settings.disk.as_ref().is_none_or(|disk| disk.log.is_empty());
        let stance = match service {
            Some(Service { charter: Some(charter), .. }) => Stance::Bound(charter.clone()),
            Some(Service { voters, .. }) if is_blank => voters.map_or(Stance::Open, Stance::Blank),
            _ => Stance::Unfixed,
        };
        let level = service.map(|service| service.level).unwrap_or_default();
        let upgrade = Upgrade::new(level, matches!(stance, Stance::Blank(_)));
        let resize = Resize::new(service.and_then(|service| service.voters), matches!(stance, Stance::Blank(_)));
        let mut bootstrap = Bootstrap::new(settings.me.id, stance);
        if is_blank && service.is_some_and(|service| service.joins_only) {
            bootstrap.join_only();
        }
        let stopping = service.map(|service| service.stopping).unwrap_or_default();
        let witness = Witness::new(settings);
        Self {
            bootstrap,
            upgrade,
            resize,
            witness,
            blocked: BTreeMap::new(),
            foreign: BTreeMap::new(),
            has_new_foreigner: false,
            foreigners: Foreigners::default(),
            refusing: BTreeSet::new(),
            member_addresses: service.map(|service| service.member_addresses.clone()).unwrap_or_default(),
            is_laptop: service.is_some_and(|service| service.is_observer && !service.is_application_host),
            patience: settings.timeout,
            choose_by: None,
            ask_at: None,
            duties: VecDeque::new(),
            stopping,
        }
    }

    pub(super) fn charter(&self) -> Option<&Charter> {
        self.bootstrap.stance().sealed()
    }

    /// Returns true while this member requires fixed voters and has no sealed initial configuration with its number.
    pub(super) fn is_closed(&self) -> bool {
        self.bootstrap.is_strict() && self.charter().is_none() || self.resize.mismatch().is_some()
    }

    /// Returns true if the other parts may see a peer.
    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bootstrap.accepts(peer) && self.upgrade.accepts(peer)
    }

    /// Acts on a higher level to which this member is bound, and tells the `admitted` peers. Returns true if there is one.
    pub(super) fn poll_bound(&mut self, admitted: impl Iterator<Item = PeerId>, outbox: &mut Outbox) -> bool {
        let has_risen = self.upgrade.poll_bound();
        if has_risen {
            self.duties.push_back(Duty::RefuseOlder);
            self.duties.extend((Level::THREE <= self.upgrade.own().bound).then_some(Duty::RequireLevel3));
            self.send_levels(admitted.collect(), outbox);
        }
        has_risen
    }

    pub(super) fn is_blocked(&self, peer: PeerId) -> bool {
        self.blocked.contains_key(&peer)
    }

    /// Blocks a peer until it has shown the same initial configuration.
    pub(super) fn block(&mut self, info: PeerInfo, is_direct: bool, cx: &mut Context) {
        self.foreigners.handle_reachable(&info);
        self.send_state(vec![info.id], true, &mut cx.outbox);
        self.ask_at.get_or_insert(cx.now.instant + ASK_INTERVAL);
        self.blocked.insert(info.id, BlockedPeer { info, is_direct, asked: 0 });
    }

    pub(super) fn handle_path(&mut self, peer: PeerId, is_direct: bool) {
        self.blocked.entry(peer).and_modify(|peer| (peer.is_direct, peer.asked) = (is_direct, 0));
    }

    /// Returns true if the other parts have never heard of this peer's arrival.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) -> bool {
        self.bootstrap.handle_unreachable(peer);
        self.upgrade.handle_unreachable(peer);
        self.blocked.remove(&peer).is_some()
    }

    /// Handles the bootstrap state of a reachable peer.
    pub(super) fn handle_bootstrap_state(&mut self, from: &PeerInfo, stance: Stance, asks: bool, cx: &mut Context) {
        self.send_state(asks.then_some(from.id).into_iter().collect(), false, &mut cx.outbox);
        if self.bootstrap.is_foreign(&stance) {
            self.handle_foreigner(from, &stance, cx);
        } else if !self.upgrade.accepts(from.id)
            && let Some(blocked) = self.blocked.get(&from.id)
            && blocked.asked >= MAX_UNANSWERED
        {
            // Since 0.1.2, a member reports its levels just before its state. Only a relay can lose or delay that report.
            let is_version_known = blocked.is_direct || self.upgrade.has_report_of(from.id);
            let why = if self.upgrade.own().bound < Level::THREE {
                "runs version 0.1.1, which a group at level 2 refuses: upgrade it"
            } else {
                "runs version 0.1.2 or older, which a group at level 3 refuses: upgrade it"
            };
            if self.refuse(from.id, OLDER_REFUSAL, cx.now.instant) && is_version_known {
                warn!("{} {why}", Foreigner::from(from));
            }
        }
        self.bootstrap.handle_report(from.id, stance);
    }

    /// Notes that an address to join through has failed, and returns what that means for this member's join.
    pub(super) fn handle_seed_failed(&mut self, address: &Address, error: DialError) -> DialError {
        self.bootstrap.handle_failed(address);
        if error != DialError::Refused(Refusal::NotAllowed) {
            return error;
        }
        // A peer with another history refuses this one, which says nothing about its own group.
        if !self.foreign.is_empty() {
            return other_history();
        }
        // The original may have met an earlier run of this member, or have a list of allowed ids.
        if self.charter().is_some_and(Charter::is_restored) && !self.member_addresses.contains(address) {
            let why = "it is from before the restore, or its list of allowed members lacks this id";
            if self.refusing.len() < MAX_REFUSED && self.refusing.insert(address.clone()) {
                warn!("the member at {address} refuses this one: {why}");
            }
            return DialError::Connect(why.into());
        }
        error
    }

    /// Handles any other message from a blocked peer. Only version 0.1.0 talks without ever answering.
    pub(super) fn handle_other(&mut self, from: PeerId, cx: &mut Context) {
        let Some(BlockedPeer { info, is_direct: true, asked: MAX_UNANSWERED.. }) = self.blocked.get(&from).cloned()
        else {
            return;
        };
        if self.bootstrap.report_of(from).is_none() {
            self.handle_bootstrap_state(&info, Stance::Unfixed, false, cx);
        }
    }

    pub(super) fn handle_stored(&mut self, outbox: &mut Outbox) {
        self.bootstrap.handle_stored();
        self.send_state(self.blocked.keys().copied().collect(), true, outbox);
    }

    /// Does the work that is due, and returns the next unblocked peer, with true if it is a neighbour.
    pub(super) fn poll_unblocked(&mut self, cx: &mut Context) -> Option<(PeerInfo, bool)> {
        let (outbox, now) = (&mut cx.outbox, cx.now.instant);
        self.advance_bootstrap(now);
        let (is_due, known) = (self.ask_at.is_some_and(|at| at <= now), self.foreign.len());
        self.foreign.retain(|_, until| now < *until);
        if self.bootstrap.is_strict() && (self.foreign.len() < known || is_due && self.has_new_foreigner) {
            self.has_new_foreigner = false;
            self.duties.push_back(Duty::Refuse(self.foreign.keys().copied().collect()));
        }
        if is_due {
            self.ask_at = (!self.blocked.is_empty()).then_some(now + ASK_INTERVAL);
            self.blocked.values_mut().for_each(|peer| peer.asked = peer.asked.saturating_add(1));
            self.send_state(self.blocked.keys().copied().collect(), true, outbox);
        }
        let accepted = self.blocked.keys().copied().find(|peer| self.accepts(*peer))?;
        self.blocked.remove(&accepted).map(|peer| (peer.info, peer.is_direct))
    }

    /// Returns false while this member may not join a group. A newcomer then waits, or gives up.
    pub(super) fn allows_join(&mut self, membership: &mut Membership, cx: &mut Context) -> bool {
        if !membership.is_joining() {
            return true;
        }
        // A returning member need not wait for the addresses at which another group has answered.
        for (peer, advertised) in self.foreigners.addresses().filter(|(peer, _)| !self.shuts_out(*peer)) {
            for address in self.bootstrap.addresses_of(peer).chain([advertised]) {
                membership.handle_seed_failed(address.clone(), other_history());
            }
        }
        let is_deserted = self.bootstrap.is_deserted() && !self.bootstrap.joins_only();
        let is_hopeless = is_deserted || self.obstacle().is_some_and(|(_, is_hopeless)| is_hopeless);
        let is_held_up = is_hopeless || self.is_closed();
        // A group that this member could join may still answer, but another history will not turn into its own.
        if is_hopeless && (!self.is_closed() || membership.is_overdue(cx.now.instant))
            || self.resize.is_overdue(cx.now.instant)
        {
            membership.give_up(cx);
        } else if is_held_up {
            membership.wait(cx.now.instant);
        }
        !is_held_up
    }

    pub(super) fn poll_duty(&mut self) -> Option<Duty> {
        self.duties.pop_front().or_else(|| self.witness.poll_duty())
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.ask_at
    }

    pub(super) fn blocked_peer(&self, peer: PeerId) -> Option<&PeerInfo> {
        self.blocked.get(&peer).map(|peer| &peer.info)
    }

    /// Returns what keeps this member out of its group, and true if waiting will not help.
    pub(super) fn obstacle(&self) -> Option<(Obstacle, bool)> {
        if let Some(current) = self.resize.mismatch() {
            return Some((Obstacle::OwnVoters(current), true));
        }
        if self.bootstrap.is_torn() {
            return Some((Obstacle::SeveralGroups(self.describe_offers()), false));
        }
        let Some(addresses) = self.bootstrap.leads_only_to(|peer| self.shuts_out(peer)) else {
            return self.bootstrap.obstacle();
        };
        let is_restored = |peer| self.relation_of(peer) == Some(Relation::Restored);
        Some((self.bootstrap.leads_only_to(is_restored).map_or(Obstacle::Foreign(addresses), Obstacle::Restored), true))
    }

    /// Returns true if this member should give up when its addresses lead only to peers like this one.
    fn shuts_out(&self, peer: PeerId) -> bool {
        self.foreign.contains_key(&peer)
            && match self.relation_of(peer) {
                // A laptop goes on, so that its owner can read the advice and export the chat.
                Some(Relation::Restored) => !self.is_laptop,
                // A restored member may have the only copy of the history.
                _ => !self.charter().is_some_and(Charter::is_restored),
            }
    }

    fn relation_of(&self, peer: PeerId) -> Option<Relation> {
        Some(self.charter()?.relation_of(self.foreigners.charter_of(peer)?))
    }

    fn advance_bootstrap(&mut self, now: Instant) {
        if self.bootstrap.is_choosing() && *self.choose_by.get_or_insert(now + self.patience) <= now {
            self.bootstrap.stop_waiting();
        }
        let Some(charter) = self.bootstrap.poll_store() else { return };
        let groups = self.bootstrap.groups_on_offer();
        if let Some((_, peers)) = groups.iter().find(|(offered, _)| groups.len() > 1 && **offered == charter) {
            warn!("several groups answer, and this new member joins {}", self.describe_offer(&charter, peers));
        }
        self.duties.push_back(Duty::Store(charter));
    }

    fn describe_offers(&self) -> Vec<String> {
        self.bootstrap.groups_on_offer().iter().map(|(charter, peers)| self.describe_offer(charter, peers)).collect()
    }

    fn describe_offer(&self, charter: &Charter, peers: &[PeerId]) -> String {
        let known = peers.iter().filter_map(|peer| self.blocked_peer(*peer));
        let mut members: Vec<_> = known.map(|peer| Foreigner::from(peer).to_string()).collect();
        members.sort();
        format!("the {} of {}", if charter.is_restored() { "restored group" } else { "group" }, members.join(", "))
    }

    fn handle_foreigner(&mut self, peer: &PeerInfo, stance: &Stance, cx: &mut Context) {
        let is_newly_refused = self.refuse(peer.id, REFUSAL, cx.now.instant);
        // A peer that has restarted during its refusal has got a link again.
        self.has_new_foreigner |= self.blocked.get(&peer.id).is_some_and(|blocked| blocked.is_direct);
        let who = Foreigner::from(peer);
        let Some((own, theirs)) = self.bootstrap.stance().sealed().zip(stance.sealed()) else {
            if is_newly_refused {
                warn!("{who} has another history or version 0.1.0, which a group with --voters refuses");
            }
            return;
        };
        let voters = self.bootstrap.counts_of(peer.id).map_or(theirs.founders().len(), |counts| counts.current.get());
        if self.foreigners.meet(peer, theirs, voters, cx.now.instant) && is_newly_refused {
            warn!("{who} is kept out, because it belongs to {}", own.relation_of(theirs));
        }
        // The peer counts this group's voters, to tell whether both groups may be running the job.
        let log = cx.timeline.history().log();
        let features = if log.voters().contains(&log.me()) { 0 } else { OBSERVER };
        let hello = Hello { version: env!("CARGO_PKG_VERSION").into(), features };
        cx.outbox.send(peer.id, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Denies a peer its links for a time. Returns true if they were not denied already.
    fn refuse(&mut self, peer: PeerId, time: Duration, now: Instant) -> bool {
        let is_new = self.foreign.len() < MAX_REFUSED && self.foreign.insert(peer, now + time).is_none();
        if is_new {
            self.blocked.entry(peer).and_modify(|peer| peer.asked = 0);
            // The link ends a moment later, so that the peer hears why.
            self.has_new_foreigner = true;
            self.ask_at = Some(now + ASK_INTERVAL);
        }
        is_new
    }

    pub(super) fn send_levels(&self, to: Vec<PeerId>, outbox: &mut Outbox) {
        self.send_counts(to.clone(), outbox);
        outbox.multicast(to, Message::Envelope(Envelope::Levels(self.upgrade.own())));
    }

    pub(super) fn send_counts(&self, to: Vec<PeerId>, outbox: &mut Outbox) {
        if let Some(counts) = self.resize.announcement() {
            outbox.multicast(to, Message::Envelope(Envelope::Counts(counts)));
        }
    }

    fn send_state(&self, to: Vec<PeerId>, asks: bool, outbox: &mut Outbox) {
        // A reverted peer must hear of that before it admits this member, and forms a quorum with it.
        to.iter().for_each(|peer| self.witness.testify(*peer, outbox));
        self.send_levels(to.clone(), outbox);
        outbox.multicast(to, Message::Envelope(Envelope::Stance(self.bootstrap.stance().clone(), asks)));
    }
}

fn other_history() -> DialError {
    DialError::Connect("it has another history".into())
}
