//! With fixed voters, hides a peer from the other parts until it shows the same initial configuration ([`Charter`]),
//! and understands the level to which this member is bound.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use overlay::{Address, PeerId, PeerInfo};
use tracing::warn;

use super::context::Context;
use super::membership::Membership;
use super::outbox::Outbox;
use super::resize::Resize;
use super::settings::Settings;
use super::upgrade::Upgrade;
use super::witness::Witness;
use crate::envelope::Envelope;
use crate::message::Message;
use crate::service::bootstrap::{Bootstrap, Stance};
use crate::service::{Charter, Duty, Level, Obstacle, Service};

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
        let (blocked, foreign, has_new_foreigner, ask_at, duties) = Default::default();
        let level = service.map(|service| service.level).unwrap_or_default();
        let upgrade = Upgrade::new(level, matches!(stance, Stance::Blank(_)));
        let resize = Resize::new(service.and_then(|service| service.voters), matches!(stance, Stance::Blank(_)));
        let bootstrap = Bootstrap::new(settings.me.id, stance);
        let stopping = service.map(|service| service.stopping).unwrap_or_default();
        let witness = Witness::new(settings);
        Self { bootstrap, upgrade, resize, witness, blocked, foreign, has_new_foreigner, ask_at, duties, stopping }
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
            let why = "has another history or version 0.1.0, which a group with --voters refuses";
            self.refuse(from, why, REFUSAL, cx.now.instant);
        } else if !self.upgrade.accepts(from.id)
            && self.blocked.get(&from.id).is_some_and(|it| it.asked >= MAX_UNANSWERED)
        {
            let why = if self.upgrade.own().bound < Level::THREE {
                "runs version 0.1.1, which a group at level 2 refuses: upgrade it"
            } else {
                "runs version 0.1.2 or older, which a group at level 3 refuses: upgrade it"
            };
            self.refuse(from, why, OLDER_REFUSAL, cx.now.instant);
        }
        self.bootstrap.handle_report(from.id, stance);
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
        self.duties.extend(self.bootstrap.poll_store().map(Duty::Store));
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
        let is_hopeless = self.obstacle().is_some_and(|(_, is_hopeless)| is_hopeless);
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

    pub(super) fn meets_foreigners(&self) -> bool {
        !self.foreign.is_empty()
    }

    /// Returns what keeps this member out of its group, and true if waiting will not help.
    pub(super) fn obstacle(&self) -> Option<(Obstacle, bool)> {
        if let Some(current) = self.resize.mismatch() {
            return Some((Obstacle::OwnVoters(current), true));
        }
        let foreign: Option<Vec<Address>> = self.bootstrap.leads_only_to(|peer| self.foreign.contains_key(&peer));
        foreign.map(|addresses| (Obstacle::Foreign(addresses), true)).or_else(|| self.bootstrap.obstacle())
    }

    fn refuse(&mut self, peer: &PeerInfo, why: &str, time: Duration, now: Instant) {
        if self.foreign.len() < MAX_REFUSED && self.foreign.insert(peer.id, now + time).is_none() {
            warn!("{} at {} {why}", crate::text::quote(&peer.name), peer.address);
            self.blocked.entry(peer.id).and_modify(|peer| peer.asked = 0);
            // The link ends a moment later, so that the peer hears why.
            self.has_new_foreigner = true;
            self.ask_at = Some(now + ASK_INTERVAL);
        }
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
