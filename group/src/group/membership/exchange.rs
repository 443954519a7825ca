//! The exchange of rosters, after which every member has the newest one.
//!
//! The leader sends each change to everybody. Now and then, every peer compares versions with a random other, and asks
//! for the whole roster if the other has a newer one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use election::Epoch;
use overlay::{FANOUT, PeerId, stretch};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tracing::{debug, info};

use super::clearance::{Clearance, OwnRoster};
use crate::group::admission::{self, Verdict};
use crate::group::context::Context;
use crate::group::members::{Members, MembersEvent};
use crate::group::settings::Settings;
use crate::message::{Join, Message, Welcome};
use crate::roster::{Change, Roster, RosterVersion};

/// The interval at which a peer compares its roster and its history with those of random peers.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);

/// The bytes a second at which a welcome is assumed to travel before it is sent again. That is a quarter of
/// 256 kbit/s, because it shares the link with live messages and log entries.
const WELCOME_RATE: f64 = 8_000.0;

/// The state of the exchange.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    heartbeat: Duration,
    timeout: Duration,
    /// The roster version that this peer took over when it became the leader.
    preceding: Option<RosterVersion>,
    /// The newcomers to welcome with the next change.
    welcomes: BTreeSet<PeerId>,
    /// The time until which each welcome may still be on its way. A newcomer asks every heartbeat meanwhile.
    welcomed: BTreeMap<PeerId, Instant>,
    /// The peers that get the whole roster next, once each however often they ask.
    receivers: BTreeSet<PeerId>,
    /// The peers that have not answered a request for their roster, each with the time of that request.
    pulled: BTreeMap<PeerId, Instant>,
    /// The earliest time to ask a follower in a large group for its roster.
    next_pull_at: Instant,
    compare_at: Instant,
    pub(super) clearance: Clearance,
    /// The time to ask for the rosters of the members that are not cleared, while there are any.
    inquire_at: Option<Instant>,
    random: SmallRng,
}

impl Exchange {
    pub(super) fn new(settings: &Settings, now: Instant) -> Self {
        Self {
            heartbeat: settings.heartbeat,
            timeout: settings.timeout,
            preceding: None,
            welcomes: BTreeSet::new(),
            welcomed: BTreeMap::new(),
            receivers: BTreeSet::new(),
            pulled: BTreeMap::new(),
            next_pull_at: now,
            compare_at: now + COMPARE_INTERVAL,
            clearance: Clearance::new(settings.me.id),
            inquire_at: None,
            random: SmallRng::seed_from_u64(settings.seed),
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
        let (mine, leads) = (members.version(), members.election().is_leader());
        // Another group of the same name may exist: its roster tells how to reach its leader.
        let is_foreign = theirs.is_some_and(|version| {
            version.epoch.leader != members.me().id
                && Some(version.epoch) != self.preceding.map(|preceding| preceding.epoch)
        });
        if is_foreign && leads {
            self.pull(from, cx);
        } else if let Some(theirs) = theirs.filter(|_| theirs > mine && !leads) {
            self.pull_newer(from, theirs, members, cx);
        }
        if theirs < mine {
            self.send_version(from, members, cx);
        }
    }

    /// Handles a whole roster.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: Roster, members: &mut Members, cx: &mut Context) {
        let is_newer = Some(roster.version) > members.version();
        if members.election().is_leader() {
            members.dial_strangers(&roster, &mut cx.outbox);
            // The sender leads or led a group with the lesser roster. It follows this peer, and its members come along.
            if !is_newer && roster.leader() == from && admission::take_in(members, &roster, cx) {
                members.refresh(&[], cx);
            }
        } else if is_newer && is_ahead(roster.version, members) {
            // The roster's leader announces itself once it is linked. Until then the roster only says which peers to
            // dial.
            members.dial_strangers(&roster, &mut cx.outbox);
        } else if is_newer {
            debug!(%from, version = ?roster.version, "roster");
            let is_another = members.version().is_some_and(|mine| mine.epoch != roster.version.epoch);
            // The edits that this peer made as a leader belong to its own roster.
            self.publish(members, cx);
            members.replace_roster(roster);
            members.refresh(&[], cx);
            if is_another {
                members.report(MembersEvent::Replaced);
            }
        }
    }

    /// Handles a change of the roster from the leader.
    pub(super) fn handle_change(&mut self, from: PeerId, change: &Change, members: &mut Members, cx: &mut Context) {
        if members.election().is_leader() {
            return;
        }
        self.publish(members, cx);
        if !is_ahead(change.to, members) && members.follow(change) {
            members.refresh(&[], cx);
        } else if Some(change.to) > members.version() {
            self.pull(from, cx);
        }
    }

    /// Takes over the roster as the leader of a new epoch, and sends the change to everybody. A founder creates the
    /// roster.
    pub(super) fn begin_epoch(&mut self, epoch: Epoch<PeerId>, members: &mut Members, cx: &mut Context) {
        self.publish(members, cx);
        if let Some(change) = members.begin_epoch(epoch, cx) {
            self.preceding = Some(change.from);
            cx.outbox.multicast(members.peers().reachable().collect(), Message::Change(change));
        }
    }

    /// Admits a newcomer, which is welcomed with the next change of the roster, or refuses it.
    pub(super) fn answer_join(&mut self, from: PeerId, join: Join, members: &mut Members, cx: &mut Context) {
        if !members.leads() {
            return self.send_version(from, members, cx);
        }
        let Some(peer) = members.peers().info(from).cloned() else { return };
        if members.lists_run_of(from) {
            return self.welcome_again(from, cx.now.instant);
        }
        // A newcomer that has been reachable for less time than it takes to notice the end of a member.
        let noticed = self.timeout + self.heartbeat * 2;
        let is_new = members.peers().since(from).is_some_and(|since| cx.now.instant < since + noticed);
        match admission::judge(members, &peer, &join, is_new) {
            Verdict::Admit(name, replaced) => {
                info!(peer = %from, %name, "admitted");
                admission::admit(members, &peer, (name, replaced), &join.name, cx);
                self.welcomes.insert(from);
                members.refresh(&[], cx);
            }
            Verdict::Refuse(refusal) => {
                info!(peer = %from, name = %join.name, %refusal, "refused");
                cx.outbox.send(from, Message::Refused { user: from, name: join.name, refusal });
            }
            Verdict::Wait => debug!(peer = %from, name = %join.name, "its name may become free"),
        }
    }

    /// Repeats a welcome, unless the last one may still be on its way.
    fn welcome_again(&mut self, newcomer: PeerId, now: Instant) {
        if self.welcomed.get(&newcomer).is_none_or(|until| *until <= now) {
            self.welcomes.insert(newcomer);
        }
    }

    /// Forgets what was on its way to or from a peer.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.end_pull(peer);
        self.welcomed.remove(&peer);
        self.clearance.handle_unreachable(peer);
    }

    /// Sends a peer the whole roster, with the next outputs.
    pub(super) fn send_roster(&mut self, to: PeerId) {
        self.receivers.insert(to);
    }

    /// Sends the leader's edits to everybody, and the whole roster to the newcomers and other receivers.
    pub(super) fn publish(&mut self, members: &mut Members, cx: &mut Context) {
        if self.welcomes.is_empty() && self.receivers.is_empty() && !members.has_edits() {
            return;
        }
        let mut welcomes = std::mem::take(&mut self.welcomes);
        // A welcome carries messages, so its roster must carry the bans. A newcomer that gets none asks again.
        let known = members.known_register();
        welcomes.retain(|peer| members.register().covers(known, members.me().id) && !known.is_surely_barred(*peer));
        if let Some(change) = members.commit() {
            let others = members.peers().reachable().filter(|peer| !welcomes.contains(peer));
            cx.outbox.multicast(others.collect(), Message::Change(change));
        }
        let in_reach = |peers: BTreeSet<PeerId>| -> Vec<_> {
            peers.into_iter().filter(|peer| members.peers().reaches(*peer)).collect()
        };
        let (welcomes, receivers) = (in_reach(welcomes), in_reach(std::mem::take(&mut self.receivers)));
        if let Some(roster) = members.roster().filter(|_| !receivers.is_empty()) {
            cx.outbox.multicast(receivers, Message::Roster(roster.clone()));
        }
        if let Some(roster) = members.roster().filter(|_| !welcomes.is_empty()) {
            let (baseline, decided, recent) = cx.timeline.welcome(cx.now.instant);
            let bytes: usize = recent.iter().map(|(_, say)| say.body.len()).sum();
            // A crowd's earlier requests are still on their way here.
            let backlog = stretch(self.heartbeat, welcomes.len()) - self.heartbeat;
            let until = cx.now.instant + backlog + Duration::from_secs_f64(bytes as f64 / WELCOME_RATE);
            self.welcomed.extend(welcomes.iter().map(|peer| (*peer, until)));
            let (roster, absent) = (roster.clone(), members.presence().absent());
            cx.outbox.multicast(welcomes, Message::Welcome(Welcome { roster, absent, baseline, decided, recent }));
        }
    }

    /// Sends the version of this peer's roster to a peer in reach. A newcomer sends none.
    pub(super) fn send_version(&mut self, to: PeerId, members: &mut Members, cx: &mut Context) {
        if members.peers().reaches(to) {
            self.publish(members, cx);
            cx.outbox.send(to, Message::Have(members.version()));
        }
    }

    /// Sends that version to all peers in reach.
    pub(super) fn send_versions(&mut self, members: &mut Members, cx: &mut Context) {
        for peer in members.peers().reachable().collect::<Vec<_>>() {
            self.send_version(peer, members, cx);
        }
    }

    /// Sends this peer's version to the others, who answer if theirs is newer. In a large mesh, one at random has to do,
    /// because many peers may have a reason at the same moment.
    pub(super) fn gossip_version(&mut self, members: &mut Members, cx: &mut Context) {
        if members.peers().reachable().len() <= FANOUT {
            self.send_versions(members, cx);
        } else if let Some(peer) = self.choose(members.peers().reachable()) {
            self.send_version(peer, members, cx);
        }
    }

    /// Asks a peer for its whole roster, unless one is on its way. That one will hold all that the peer published
    /// before.
    pub(super) fn pull(&mut self, from: PeerId, cx: &mut Context) {
        let now = cx.now.instant;
        let is_asked = self.pulled.get(&from).is_some_and(|asked| now < *asked + self.heartbeat);
        if !is_asked {
            self.pulled.insert(from, now);
            cx.outbox.send(from, Message::Pull);
        }
    }

    /// Asks for a newer roster that a peer has. While a large group grows, nearly every peer is a change ahead at times,
    /// so only one of them is asked in each interval. The leader's changes usually arrive first anyway.
    pub(super) fn pull_newer(&mut self, from: PeerId, theirs: RosterVersion, members: &Members, cx: &mut Context) {
        if members.peers().reachable().len() > FANOUT && from != theirs.epoch.leader {
            if cx.now.instant < self.next_pull_at {
                return;
            }
            self.next_pull_at = cx.now.instant + COMPARE_INTERVAL;
        }
        self.pull(from, cx);
    }

    /// Notes that no roster of this peer is on its way: it has come, or the peer is out of reach.
    pub(super) fn end_pull(&mut self, from: PeerId) {
        self.pulled.remove(&from);
    }

    /// Compares versions with a random peer, and the history with that of a random member, if it is time.
    pub(super) fn compare(&mut self, members: &mut Members, cx: &mut Context) {
        if cx.now.instant < self.compare_at {
            return;
        }
        self.compare_later(cx.now.instant);
        admission::recall_decisions(members, cx);
        if let Some(peer) = self.choose(members.peers().reachable()) {
            self.send_version(peer, members, cx);
        }
        if let Some(partner) = self.choose(members.partners().iter().copied()) {
            cx.timeline.history_mut().compare(partner, cx.now.instant);
        }
    }

    /// Does what it takes to get every member cleared. Call it after [`publish`](Self::publish).
    pub(super) fn spread_bans(&mut self, members: &mut Members, cx: &mut Context) {
        if members.known_register().is_blank() {
            return;
        }
        match self.clearance.review(members.roster(), members.known_register()) {
            Some(OwnRoster::GainedBans) => self.send_versions(members, cx),
            Some(OwnRoster::LacksBans) if !members.leads() => admission::recall_decisions(members, cx),
            _ => {}
        }
        if self.uncleared(members).next().is_none() {
            self.inquire_at = None;
        } else {
            self.inquire_at.get_or_insert(cx.now.instant + stretch(self.heartbeat, members.partners().len()));
        }
    }

    /// Asks the members that are still not cleared for their rosters, if it is time. Those before version 0.1.4 do not
    /// announce that they have learnt of a ban, and another's announcement may be lost.
    pub(super) fn inquire(&mut self, members: &Members, cx: &mut Context) {
        if self.inquire_at.is_some_and(|due| due <= cx.now.instant) {
            self.inquire_at = Some(cx.now.instant + stretch(COMPARE_INTERVAL, members.partners().len()));
            for peer in self.uncleared(members).collect::<Vec<_>>() {
                self.pull(peer, cx);
            }
        }
    }

    fn uncleared(&self, members: &Members) -> impl Iterator<Item = PeerId> {
        members.partners().iter().copied().filter(|peer| !self.clearance.is_cleared(*peer, members.known_register()))
    }

    /// Puts off the next comparison.
    pub(super) fn compare_later(&mut self, now: Instant) {
        self.compare_at = now + COMPARE_INTERVAL;
    }

    pub(super) fn reschedule(&mut self, to: impl FnOnce(Instant) -> Instant) {
        self.compare_at = to(self.compare_at);
    }

    pub(super) fn poll_timeout(&self) -> Instant {
        self.inquire_at.map_or(self.compare_at, |due| due.min(self.compare_at))
    }

    fn choose(&mut self, mut from: impl ExactSizeIterator<Item = PeerId>) -> Option<PeerId> {
        if from.len() == 0 { None } else { from.nth(self.random.random_range(0..from.len())) }
    }
}

/// Gets a newcomer cleared before its welcome, with the roster that it has heard of. Otherwise the leader's facts would
/// arrive after the earlier messages, which cannot be shown without them.
pub(super) fn show_bans(heard: &Roster, leader: PeerId, members: &mut Members, cx: &mut Context) {
    if !heard.register().is_blank() {
        members.learn_decisions(&heard.register().news_for(members.known_register()));
        cx.outbox.send(leader, Message::Roster(heard.clone()));
    }
}

/// Returns true if a roster's epoch is newer than that of the leader that this member follows. That roster would block
/// those of the leader, which are lesser.
fn is_ahead(version: RosterVersion, members: &Members) -> bool {
    Some(version.epoch) > members.election().epoch()
}
