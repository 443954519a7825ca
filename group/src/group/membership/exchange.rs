//! Spreads the roster, the leader's list of everybody in the group, until every member has the newest one.
//!
//! A roster's *version* is the leader's epoch, and the count of its changes in that epoch. Suppose that host a leads,
//! and admits d. It sends d a `Welcome` with the whole roster, and b and c only the `Change`. If c misses that, the
//! periodic comparison repairs it:
//!
//! ```text
//! c -> b   Have(4)   Once a second, each peer shows its version to a random other.
//! b -> c   Have(5)   A lower version is answered with the higher one.
//! c -> b   Pull      A higher version is answered with a request for the whole roster.
//! b -> c   Roster
//! ```
//!
//! The same messages let two groups find each other after a partition. They also get peers cleared: a peer is sent no
//! content until it has shown a roster with all decisions to ban a member (see `clearance`). Each roster has a register
//! of such decisions, and each peer also keeps a *known* register with all that it has heard of.
//!
//! A group is *large* if this peer reaches more than [`FANOUT`] others. Whatever each member sends to all others costs
//! the square of the group's size, so several rules here are more sparing then.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use election::Epoch;
use overlay::{FANOUT, PeerId, stretch};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tracing::{debug, info};

use super::clearance::{Clearance, OwnRoster};
use crate::group::admission::{self, Arrival, Verdict};
use crate::group::context::Context;
use crate::group::members::{Members, MembersEvent};
use crate::group::settings::Settings;
use crate::group::timeline::WelcomedHistory;
use crate::message::{Join, Message, Welcome};
use crate::roster::{Change, Roster, RosterVersion};

/// The interval at which a peer compares its roster and its history with those of random peers. This repairs lost
/// messages and finds other groups. Both are rare, and an idle member pays for it too, so once a second is enough.
const COMPARE_INTERVAL: Duration = Duration::from_secs(1);

/// The speed, in bytes a second, at which a welcome is assumed to travel before it is sent again. That is a quarter of
/// a slow link of 256 kbit/s, because the welcome shares it with live messages and log entries.
const WELCOME_RATE: f64 = 8_000.0;

/// What this peer has yet to send about the roster, and what it is waiting for.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    heartbeat: Duration,
    timeout: Duration,
    /// The version of the roster that this peer took over when it last became the leader.
    inherited: Option<RosterVersion>,
    /// The admitted newcomers that get a welcome at the next `publish`.
    to_welcome: BTreeSet<PeerId>,
    /// For each welcomed newcomer, the time until which its welcome may still be on its way.
    welcome_arrives_by: BTreeMap<PeerId, Instant>,
    /// The peers that get the whole roster at the next `publish`, once each however often they have asked.
    to_send_roster: BTreeSet<PeerId>,
    /// The peers that have not answered a request for their roster, each with the time of that request.
    pulled_at: BTreeMap<PeerId, Instant>,
    /// The earliest time at which a follower may be asked for its roster, if the group is large.
    next_pull_at: Instant,
    /// The time of the next comparison with random peers.
    pub(super) compare_at: Instant,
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
            inherited: None,
            to_welcome: BTreeSet::new(),
            welcome_arrives_by: BTreeMap::new(),
            to_send_roster: BTreeSet::new(),
            pulled_at: BTreeMap::new(),
            next_pull_at: now,
            compare_at: now + COMPARE_INTERVAL,
            clearance: Clearance::new(settings.me.id),
            inquire_at: None,
            random: SmallRng::seed_from_u64(settings.seed),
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
        let mine = members.version();
        if let Some(theirs) = theirs {
            if members.election().is_leader() {
                // A version that is neither this leader's nor its predecessor's may belong to another group of the same
                // name. Whether it is newer or not, that group's roster tells how to reach its leader.
                let is_own = theirs.epoch.leader == members.me().id;
                let is_predecessors = self.inherited.is_some_and(|inherited| inherited.epoch == theirs.epoch);
                if !is_own && !is_predecessors {
                    self.pull(from, cx);
                }
            } else if Some(theirs) > mine {
                self.pull_newer(from, theirs, members, cx);
            }
        }
        // A peer that is behind learns so from the answer, and asks for the roster itself.
        if theirs < mine {
            self.send_version(from, members, cx);
        }
    }

    /// Handles a whole roster. A follower adopts a newer one, whereas a leader always keeps its own.
    pub(super) fn handle_roster(&mut self, from: PeerId, roster: Roster, members: &mut Members, cx: &mut Context) {
        let is_newer = Some(roster.version) > members.version();
        if members.election().is_leader() {
            // If the roster is another group's, this links the two leaders, and the election leaves only one of them.
            members.dial_strangers(&roster, &mut cx.outbox);
            // The sender leads or led the group with the lower version. It will follow this peer, and its members come
            // along.
            if !is_newer && roster.leader() == from {
                let has_admitted = admission::take_in(members, &roster, cx);
                if has_admitted {
                    members.refresh(&[], cx);
                }
            }
        } else if is_newer && is_ahead_of_election(roster.version, members) {
            // The roster's leader announces itself once it is linked. Until then the roster only says whom to dial.
            members.dial_strangers(&roster, &mut cx.outbox);
        } else if is_newer {
            debug!(%from, version = ?roster.version, "roster");
            let is_another_epoch = members.version().is_some_and(|mine| mine.epoch != roster.version.epoch);
            // This peer may have led a moment ago. Its unpublished edits must not end up in the next leader's roster.
            self.publish(members, cx);
            members.replace_roster(roster);
            members.refresh(&[], cx);
            if is_another_epoch {
                members.report(MembersEvent::Replaced);
            }
        }
    }

    /// Handles a change of the roster from its leader. The caller has checked that the sender leads the change's epoch.
    /// Asks for the whole roster if the change cannot be applied.
    pub(super) fn handle_change(&mut self, from: PeerId, change: &Change, members: &mut Members, cx: &mut Context) {
        if members.election().is_leader() {
            return;
        }
        // This peer may have led a moment ago. With unpublished edits, its roster is not what its version says, and the
        // change would be applied to the wrong content.
        self.publish(members, cx);
        let is_applied = if is_ahead_of_election(change.to, members) { false } else { members.follow(change) };
        if is_applied {
            members.refresh(&[], cx);
        } else if Some(change.to) > members.version() {
            self.pull(from, cx);
        }
    }

    /// Takes over the roster as the leader of a new epoch, and tells everybody. A peer that founds a group creates the
    /// roster.
    pub(super) fn begin_epoch(&mut self, epoch: Epoch<PeerId>, members: &mut Members, cx: &mut Context) {
        // Edits from an earlier term of this peer are published under that term's epoch.
        self.publish(members, cx);
        if let Some(change) = members.begin_epoch(epoch, cx) {
            self.inherited = Some(change.from);
            cx.outbox.multicast(members.peers().reachable().collect(), Message::Change(change));
        }
    }

    /// Answers a request to join. An admitted newcomer gets its welcome at the next [`publish`](Self::publish).
    pub(super) fn answer_join(&mut self, from: PeerId, join: Join, members: &mut Members, cx: &mut Context) {
        // The newcomer's roster is outdated. A newer version makes it ask for the one that names the present leader.
        if !members.leads() {
            return self.send_version(from, members, cx);
        }
        let Some(peer) = members.peers().info(from).cloned() else { return };
        if members.lists_run_of(from) {
            // A newcomer asks every heartbeat until its welcome arrives. A copy for each request would clog a slow
            // link, so the welcome is repeated only once the last one must have been lost.
            if self.welcome_arrives_by.get(&from).is_none_or(|by| *by <= cx.now.instant) {
                self.to_welcome.insert(from);
            }
            return;
        }
        // The newcomer may be replacing a member whose silent death this leader has not noticed yet. So a recent one
        // with that member's name and address is left to wait instead of being refused.
        let time_to_notice = self.timeout + self.heartbeat * 2;
        let is_recent = members.peers().since(from).is_some_and(|since| cx.now.instant < since + time_to_notice);
        let arrival = if is_recent { Arrival::Recent } else { Arrival::Earlier };
        match admission::judge(members, &peer, &join, arrival) {
            Verdict::Admit(grant) => {
                info!(peer = %from, name = %grant.name, "admitted");
                admission::admit(members, &peer, grant, &join.name, cx);
                self.to_welcome.insert(from);
                members.refresh(&[], cx);
            }
            Verdict::Refuse(refusal) => {
                info!(peer = %from, name = %join.name, %refusal, "refused");
                cx.outbox.send(from, Message::Refused { user: from, name: join.name, refusal });
            }
            Verdict::Wait => debug!(peer = %from, name = %join.name, "its name may become free"),
        }
    }

    /// Forgets what was on its way to or from a peer.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.end_pull(peer);
        self.welcome_arrives_by.remove(&peer);
        self.clearance.handle_unreachable(peer);
    }

    /// Sends a peer the whole roster at the next [`publish`](Self::publish).
    pub(super) fn send_roster(&mut self, to: PeerId) {
        self.to_send_roster.insert(to);
    }

    /// Sends this leader's pending edits to everybody as one change, and then the pending rosters and welcomes.
    ///
    /// Whole rosters are sent only here, right after the edits have been given a version. Otherwise one version could
    /// stand for two different rosters.
    pub(super) fn publish(&mut self, members: &mut Members, cx: &mut Context) {
        if self.to_welcome.is_empty() && self.to_send_roster.is_empty() && !members.has_edits() {
            return;
        }
        let mut newcomers = std::mem::take(&mut self.to_welcome);
        // A welcome carries chat messages. So it must not go to a removed peer, and its roster must have all known
        // bans, or the newcomer could pass those messages on to one. A newcomer that gets no welcome asks again.
        let known = members.known_register();
        newcomers.retain(|peer| members.register().covers(known, members.me().id) && !known.is_surely_barred(*peer));
        if let Some(change) = members.commit() {
            let others = members.peers().reachable().filter(|peer| !newcomers.contains(peer));
            cx.outbox.multicast(others.collect(), Message::Change(change));
        }

        let newcomers = in_reach(newcomers, members);
        let receivers = in_reach(std::mem::take(&mut self.to_send_roster), members);
        let Some(roster) = members.roster() else { return };
        if !receivers.is_empty() {
            cx.outbox.multicast(receivers, Message::Roster(roster.clone()));
        }
        if !newcomers.is_empty() {
            self.send_welcome(newcomers, roster.clone(), members, cx);
        }
    }

    /// Sends newcomers the roster and the latest messages, and estimates how long that takes to arrive.
    fn send_welcome(&mut self, newcomers: Vec<PeerId>, roster: Roster, members: &Members, cx: &mut Context) {
        let WelcomedHistory { baseline, lineage, decided, recent } = cx.timeline.welcome(cx.now.instant);
        let bytes: usize = recent.iter().map(|(_, record)| record.body.len()).sum();
        let transfer_time = Duration::from_secs_f64(bytes as f64 / WELCOME_RATE);
        // A crowd's earlier requests are still on their way here, and do not mean that the welcome was lost.
        let backlog_time = stretch(self.heartbeat, newcomers.len()) - self.heartbeat;
        let arrives_by = cx.now.instant + backlog_time + transfer_time;
        self.welcome_arrives_by.extend(newcomers.iter().map(|peer| (*peer, arrives_by)));
        let absent = members.presence().absent();
        let welcome = Welcome { roster, absent, baseline, decided: (lineage, decided), recent };
        cx.outbox.multicast(newcomers, Message::Welcome(welcome));
    }

    /// Sends the version of this peer's roster to a peer in reach. A newcomer sends `None` as its version.
    pub(super) fn send_version(&mut self, to: PeerId, members: &mut Members, cx: &mut Context) {
        if members.peers().reaches(to) {
            // Pending edits get their version first, so that the one that is shown is this roster's.
            self.publish(members, cx);
            cx.outbox.send(to, Message::Have(members.version()));
        }
    }

    /// Sends the version of this peer's roster to all peers in reach.
    pub(super) fn send_versions(&mut self, members: &mut Members, cx: &mut Context) {
        for peer in members.peers().reachable().collect::<Vec<_>>() {
            self.send_version(peer, members, cx);
        }
    }

    /// Sends this peer's version to the others, who answer if theirs is newer. In a large group it goes to only one
    /// of them, because many peers may have a reason to do this at the same moment, such as a new leader.
    pub(super) fn gossip_version(&mut self, members: &mut Members, cx: &mut Context) {
        if members.peers().reachable().len() <= FANOUT {
            self.send_versions(members, cx);
        } else if let Some(peer) = self.choose(members.peers().reachable()) {
            self.send_version(peer, members, cx);
        }
    }

    /// Asks a peer for its whole roster, unless it was asked less than a heartbeat ago and has yet to answer. That
    /// answer will include every change that the peer sends ahead of it, so a second request would bring nothing more.
    pub(super) fn pull(&mut self, from: PeerId, cx: &mut Context) {
        let now = cx.now.instant;
        let is_answer_pending = self.pulled_at.get(&from).is_some_and(|asked| now < *asked + self.heartbeat);
        if !is_answer_pending {
            self.pulled_at.insert(from, now);
            cx.outbox.send(from, Message::Pull);
        }
    }

    /// Asks a peer for its roster, which has the newer version `theirs`.
    pub(super) fn pull_newer(&mut self, from: PeerId, theirs: RosterVersion, members: &Members, cx: &mut Context) {
        // While a large group grows, nearly every follower is a change ahead at times. Only one of them is asked in
        // each interval, since the leader's own change usually arrives first anyway. The leader itself is always asked.
        if members.peers().reachable().len() > FANOUT && from != theirs.epoch.leader {
            if cx.now.instant < self.next_pull_at {
                return;
            }
            self.next_pull_at = cx.now.instant + COMPARE_INTERVAL;
        }
        self.pull(from, cx);
    }

    /// Stops waiting for a peer's roster, because it has arrived or the peer is out of reach.
    pub(super) fn end_pull(&mut self, from: PeerId) {
        self.pulled_at.remove(&from);
    }

    /// Does the periodic repairs, if it is time. It reminds the leader of removals that its roster lacks, compares the
    /// roster with that of a random peer, and compares the history with that of a random member.
    pub(super) fn compare(&mut self, members: &mut Members, cx: &mut Context) {
        if cx.now.instant < self.compare_at {
            return;
        }
        self.compare_later(cx.now.instant);
        admission::recall_decisions(members, cx);
        // Any reachable peer may be chosen, not only a member, so that another group hears of this one.
        if let Some(peer) = self.choose(members.peers().reachable()) {
            self.send_version(peer, members, cx);
        }
        if let Some(partner) = self.choose(members.partners().iter().copied()) {
            cx.timeline.history_mut().compare(partner, cx.now.instant);
        }
    }

    /// Takes the next steps towards all members having cleared each other. Call it after [`publish`](Self::publish),
    /// because a roster with unpublished edits proves nothing about its version.
    pub(super) fn spread_bans(&mut self, members: &mut Members, cx: &mut Context) {
        // Most groups have never removed anybody, and should not pay for this.
        if members.known_register().is_blank() {
            return;
        }
        match self.clearance.review(members.roster(), members.known_register()) {
            // The others hold back their content until they see this version, so it goes to all, even in a large group.
            Some(OwnRoster::GainedBans) => self.send_versions(members, cx),
            Some(OwnRoster::LacksBans) if !members.leads() => admission::recall_decisions(members, cx),
            _ => {}
        }
        if self.uncleared(members).next().is_none() {
            self.inquire_at = None;
        } else {
            // The others normally show their new versions unasked, so they get a moment for that.
            self.inquire_at.get_or_insert(cx.now.instant + stretch(self.heartbeat, members.partners().len()));
        }
    }

    /// Asks the members that are still not cleared for their rosters, if it is time. Their announcement that they
    /// have learnt of a ban may be lost.
    pub(super) fn inquire(&mut self, members: &Members, cx: &mut Context) {
        if self.inquire_at.is_some_and(|due| due <= cx.now.instant) {
            self.inquire_at = Some(cx.now.instant + stretch(COMPARE_INTERVAL, members.partners().len()));
            for peer in self.uncleared(members).collect::<Vec<_>>() {
                self.pull(peer, cx);
            }
        }
    }

    /// Returns the reachable members that have not shown all bans.
    fn uncleared(&self, members: &Members) -> impl Iterator<Item = PeerId> {
        members.partners().iter().copied().filter(|peer| !self.clearance.is_cleared(*peer, members.known_register()))
    }

    /// Schedules the next comparison for a whole interval from now.
    pub(super) fn compare_later(&mut self, now: Instant) {
        self.compare_at = now + COMPARE_INTERVAL;
    }

    pub(super) fn poll_timeout(&self) -> Instant {
        self.inquire_at.map_or(self.compare_at, |due| due.min(self.compare_at))
    }

    /// Returns one of the peers at random.
    fn choose(&mut self, mut peers: impl ExactSizeIterator<Item = PeerId>) -> Option<PeerId> {
        if peers.len() == 0 { None } else { peers.nth(self.random.random_range(0..peers.len())) }
    }
}

/// Gets this newcomer cleared ahead of its welcome, by showing the leader the roster that it has heard of.
///
/// Otherwise the leader would hold back its gossiped records, such as which messages their authors have taken back,
/// until a round trip after the welcome. The messages from before joining cannot be shown without them, and might be
/// omitted.
pub(super) fn show_bans(heard: &Roster, leader: PeerId, members: &mut Members, cx: &mut Context) {
    if !heard.register().is_blank() {
        members.learn_decisions(&heard.register().news_for(members.known_register()));
        cx.outbox.send(leader, Message::Roster(heard.clone()));
    }
}

/// Returns true if a roster is from a later epoch than any that this member has followed. It must not be adopted yet,
/// because the rosters of this member's own leader have lower versions, and would be ignored from then on.
fn is_ahead_of_election(version: RosterVersion, members: &Members) -> bool {
    Some(version.epoch) > members.election().epoch()
}

fn in_reach(peers: BTreeSet<PeerId>, members: &Members) -> Vec<PeerId> {
    peers.into_iter().filter(|peer| members.peers().reaches(*peer)).collect()
}
