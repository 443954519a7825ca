//! Recovery from the members' disks after outages, merges and upgrades.
//!
//! Members tell each other what their disks hold. From that the log knows when not to found a history, and the leader
//! knows which lines it must not skip. This layer also carries the offers of a [`Salvage`] to the leader.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use history::{DiskState, DisplacedRead, Holes, Limits, Regime, Salvage, Say, Session};
use overlay::{Address, PeerId};
use tracing::info;

use super::versions::Versions;
use crate::envelope::{DiskReport, Envelope, RECOVERY};
use crate::extension;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;
use crate::name::Name;
use crate::service::{Lineage, WitnessRecord};

/// The pause between attempts to pass the votes of former ids on. It is longer than a takeover waits for answers.
const SUCCESSION_RETRY: Duration = Duration::from_secs(5);

/// The time after which the hello and the report are sent again, because a relay may lose or reorder them.
const REFRESH: Duration = Duration::from_secs(10);

/// How long nothing is skipped after a disk has vanished in the middle of a merge: enough for a reboot. Later lines of
/// the displaced authors wait meanwhile.
const DISK_GRACE: Duration = Duration::from_secs(60);

/// What a disk kept beside the [`Restored`](crate::Restored) state.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Recovered {
    /// The last [`Group::names`](crate::Group::names).
    pub names: Vec<(PeerId, Name)>,
    /// The addresses of earlier members, the latest last. The driver dials each for that member only.
    pub absent: Vec<(PeerId, Address)>,
    /// The numbers of each session's displaced lines, which the application saw in an earlier run.
    pub displaced: BTreeMap<Session, Range<u64>>,
    /// The id that this member had before members had keys.
    pub former_id: Option<PeerId>,
    /// The last [stored](crate::service::Duty::StoreWitness) record, or the default. `None` if the driver keeps none.
    pub witness: Option<WitnessRecord>,
    /// The number of commits that the disk has synced in all its life.
    pub commits: u64,
    /// The earlier runs on this disk. `None` if the driver does not record them.
    #[doc(hidden)]
    pub lineage: Option<Lineage>,
    /// True if the disk has set a damaged store aside. The member may then join fixed voters, but founds none.
    pub has_damaged_store: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Recovery {
    /// `None` unless the driver reads displaced lines.
    salvage: Option<Salvage<PeerId>>,
    former_id: Option<PeerId>,
    /// The reports of the reachable peers and of this one.
    reports: BTreeMap<PeerId, DiskReport>,
    /// The peers that vanished while they may have had more to offer, each with the end of its [`DISK_GRACE`].
    awaited: BTreeMap<PeerId, Instant>,
    next_succession: Option<Instant>,
    refreshed: Option<Instant>,
}

impl Recovery {
    pub(crate) fn start(&mut self, former_id: Option<PeerId>, now: Instant) {
        (self.salvage, self.former_id) = (Some(Salvage::new(now)), former_id);
    }

    /// Sends what follows a hello.
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        if let Some(report) = self.reports.get(&members.me().id) {
            cx.outbox.send(peer, Message::Envelope(Envelope::Disk(report.clone())));
        }
        let voters = cx.timeline.history().log().voters().into_iter();
        let names: Vec<_> = voters.filter_map(|voter| Some((voter, members.peers().known_name(voter)?))).collect();
        if !names.is_empty() {
            cx.outbox.send(peer, Message::Envelope(Envelope::Voters(names)));
        }
    }

    pub(super) fn handle_report(&mut self, from: PeerId, report: DiskReport, cx: &mut Context) {
        if report.salvaged.as_ref().is_none_or(|(_, holes)| holes.len() <= Limits::default().sessions) {
            cx.timeline.history_mut().handle_disk(from, report.state, cx.now.instant);
            self.reports.insert(from, report);
            self.awaited.remove(&from);
        }
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, cx: &mut Context) {
        let Some(report) = self.reports.remove(&peer) else { return };
        if report.state.is_used && report.holes_in(cx.timeline.history().log().regime()).is_none() {
            self.awaited.insert(peer, cx.now.instant + DISK_GRACE);
        }
        cx.timeline.history_mut().handle_disk(peer, DiskState::default(), cx.now.instant);
    }

    pub(crate) fn handle_read(&mut self, read: DisplacedRead, page: Option<Vec<Say>>, now: Instant) {
        if let Some(salvage) = &mut self.salvage {
            salvage.handle_read(read, page, now);
        }
    }

    /// Does what follows from the last input.
    pub(super) fn review(&mut self, versions: &Versions, members: &Members, cx: &mut Context) {
        self.offer(versions, members, cx);
        let interval = overlay::stretch(REFRESH, members.peers().reachable().len());
        if *self.refreshed.get_or_insert(cx.now.instant) + interval <= cx.now.instant {
            self.refreshed = Some(cx.now.instant);
            members.peers().reachable().for_each(|peer| versions.greet(peer, &mut cx.outbox));
            self.reports.remove(&members.me().id);
        }
        self.report(members, cx);
        // A removed member will not bring its disk back.
        self.awaited.retain(|peer, until| cx.now.instant < *until && !members.known_register().is_barred(*peer));
        if members.leads() {
            let holes = self.holes(cx.timeline.history().log().regime(), members).filter(|_| self.awaited.is_empty());
            cx.timeline.history_mut().limit_skips(holes);
        }
        self.succeed_former_ids(members, cx);
    }

    pub(crate) fn poll_read(&mut self) -> Option<DisplacedRead> {
        self.salvage.as_mut()?.poll_read()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.salvage.as_ref()?.poll_timeout()
    }

    pub(crate) fn is_salvaging(&self) -> bool {
        self.salvage.as_ref().is_some_and(|salvage| salvage.finished().is_none_or(|(_, holes)| !holes.is_empty()))
    }

    fn offer(&mut self, versions: &Versions, members: &Members, cx: &mut Context) {
        let Some(salvage) = &mut self.salvage else { return };
        let (history, now) = (cx.timeline.history(), cx.now.instant);
        salvage.review(history.log(), now);
        if history.is_behind() {
            // The log cannot show yet which lines the leader has, and would have to fetch back those that it takes.
            return salvage.postpone(now);
        }
        let offers = salvage.poll_offers(history.pool(), extension::is_chat, now);
        match members.election().leader().filter(|_| !offers.is_empty() && cx.timeline.has_quorum()) {
            Some(leader) if leader == members.me().id => cx.timeline.history_mut().handle_offers(offers, now),
            Some(leader) if versions.supports(leader, RECOVERY) && !history.log().is_elsewhere(leader) => {
                cx.outbox.send(leader, Message::Envelope(Envelope::Offers(offers)));
            }
            _ => {}
        }
    }

    fn report(&mut self, members: &Members, cx: &mut Context) {
        let Some(salvage) = &self.salvage else { return };
        let salvaged = salvage.finished().map(|(regime, holes)| (regime, holes.clone()));
        let report =
            DiskReport { state: cx.timeline.history().log().disk_state(), salvaged, former_id: self.former_id };
        if self.reports.get(&members.me().id) != Some(&report) {
            self.reports.insert(members.me().id, report.clone());
            cx.outbox.multicast(members.peers().reachable().collect(), Message::Envelope(Envelope::Disk(report)));
        }
    }

    /// Returns the holes of all reachable disks, or `None` while one of them may have more to offer to this history.
    fn holes(&self, history: Option<Regime<PeerId>>, members: &Members) -> Option<Holes> {
        let mut all = Holes::new();
        // An observer, or a member that is rebuilding its state, reports no history but may have displaced chat.
        let is_member = |peer: &PeerId| members.partners().contains(peer) || *peer == members.me().id;
        let may_offer = |peer, disk: DiskState| disk.has_history || is_member(peer) && !disk.has_failed;
        for (_, report) in self.reports.iter().filter(|&(peer, report)| may_offer(peer, report.state)) {
            for (session, first) in report.holes_in(history)? {
                all.entry(*session).and_modify(|least| *least = *first.min(least)).or_insert(*first);
            }
        }
        Some(all)
    }

    /// Takes over once every missing voter is back under a new id. All their logs are here, so nothing can be lost.
    fn succeed_former_ids(&mut self, members: &Members, cx: &mut Context) {
        let (log, now) = (cx.timeline.history().log(), cx.now.instant);
        let is_back = |peer: PeerId, report: &DiskReport| {
            !report.state.has_failed && (peer == log.me() || !log.may_be_elsewhere(peer))
        };
        let back = self.reports.iter().filter_map(|(peer, report)| report.former_id.filter(|_| is_back(*peer, report)));
        let back = if cx.timeline.has_quorum() { Vec::new() } else { back.collect() };
        let is_due = !back.is_empty() && members.leads() && self.next_succession.is_none_or(|at| at <= now);
        cx.timeline.excuse(back, members.peers(), &mut cx.outbox);
        if is_due && cx.timeline.missing_voters().is_empty() {
            let former = cx.timeline.history().log().missing_voters();
            if cx.timeline.history_mut().takeover(&former, now) {
                info!(?former, "taking over from voters that are back under other ids");
            }
            self.next_succession = Some(now + SUCCESSION_RETRY);
        }
    }
}
