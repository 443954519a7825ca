//! Brings back chat messages and votes from the members' disks, after outages, merges and upgrades.
//!
//! Each member with a disk sends all peers a [`DiskReport`], which says what that disk holds. The reports serve three
//! purposes.
//!
//! **Founding.** The log hears of each disk, so that a blank member, one without a log, founds no new history while a
//! stored one is in reach.
//!
//! **Salvage.** Suppose that Ana and Ben were apart, and each side confirmed messages in a log, or history, of its own.
//! When they meet, the histories *merge*, and Ben's loses. The messages that it had confirmed are *displaced*: they are
//! cut from his log, but stay on his disk. A [`Salvage`] reads them, and this module offers them to the leader, which
//! confirms them again. An author's messages are numbered and confirmed in order, so the leader has to *skip* those
//! that nobody offers, and cannot undo that. It must not do so while a disk may still have them. So a report says
//! whether the salvage has finished, and then lists its *holes*: for each author whose messages wait behind a gap, the
//! first number that the disk holds.
//!
//! **Former ids.** The upgrade from random ids to ids that are derived from keys gives every voter another id, so the
//! log misses all its voters. A report therefore names its sender's former id. Once every missing voter is back in this
//! way, the leader takes over, which replaces the voters without their quorum (`docs/decisions/011-ids-from-keys.md`).

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use history::{DiskState, DisplacedRead, HistoryId, Holes, Limits, LogRecord, Salvage, Session};
use overlay::{Address, PeerId};
use tracing::info;

use super::versions::Versions;
use crate::envelope::{DiskReport, Envelope};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::layer;
use crate::message::Message;
use crate::name::Name;
use crate::service::{Lineage, Origin, UpgradeRecord, WitnessRecord};

/// The pause between attempts to take over from former ids. It is longer than a takeover waits for answers, so that the
/// next attempt does not interrupt the last.
const SUCCESSION_RETRY: Duration = Duration::from_secs(5);

/// The time after which the report and the hello with this member's version are sent again. A member that relays them
/// may lose or reorder them.
const REFRESH: Duration = Duration::from_secs(10);

/// How long nothing is skipped after a disk has vanished in the middle of a merge. It is enough for a reboot, and no
/// longer, because the later messages of the displaced authors wait meanwhile.
const DISK_GRACE: Duration = Duration::from_secs(60);

/// What a disk kept beside the [`Restored`](crate::Restored) state.
#[derive(Clone, Debug, Default)]
pub struct Recovered {
    /// The last [`Group::names`](crate::Group::names).
    pub names: Vec<(PeerId, Name)>,
    /// The last [stored](crate::service::DriverAction::StoreObservers) list of observers.
    pub observers: Vec<PeerId>,
    /// The last [stored](crate::service::DriverAction::StoreUpgrade) record of the way to level 4, or the default.
    pub upgrade: UpgradeRecord,
    /// The addresses of earlier members, the latest last. The driver dials each for that member only.
    pub absent: Vec<(PeerId, Address)>,
    /// The numbers of each session's displaced records, which the application saw in an earlier run.
    pub displaced: BTreeMap<Session, Range<u64>>,
    /// The id that this member had before members had keys.
    pub former_id: Option<PeerId>,
    /// The last [stored](crate::service::DriverAction::StoreWitness) record of whether this disk and the voters' disks
    /// may have lost writes, or the default. `None` if the driver keeps none.
    pub witness: Option<WitnessRecord>,
    /// The number of commits that the disk has synced in all its life.
    pub commits: u64,
    /// The earlier runs on this disk. `None` if the driver does not record them.
    pub lineage: Option<Lineage>,
    /// The origin that a restore has given the group, or that the member has
    /// [adopted](crate::service::DriverAction::StoreOrigin).
    pub origin: Option<Origin>,
    /// True if the disk has set a damaged store aside. The member may then join a group with a fixed number of voters,
    /// but founds none.
    pub has_damaged_store: bool,
}

/// What this member knows about the disks in its reach, and the salvage of its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recovery {
    /// `None` unless the driver has a disk from which it reads displaced messages.
    salvage: Option<Salvage<PeerId>>,
    /// The id that this member had before ids were derived from keys.
    former_id: Option<PeerId>,
    /// The reports of the reachable peers and of this one.
    reports: BTreeMap<PeerId, DiskReport>,
    /// The peers that vanished while they may have had more to offer, each with the end of its [`DISK_GRACE`].
    awaited: BTreeMap<PeerId, Instant>,
    /// The earliest time for another attempt to take over from former ids.
    next_succession: Option<Instant>,
    /// When the hello and the report were last repeated.
    refreshed: Option<Instant>,
}

impl Recovery {
    /// Begins to salvage and to report this member's disk. A member without a disk never calls this.
    pub(crate) fn start(&mut self, former_id: Option<PeerId>, now: Instant) {
        self.salvage = Some(Salvage::new(now));
        self.former_id = former_id;
    }

    /// Sends a new contact this member's report, and the names of the voters. The peer may never meet a missing voter,
    /// but has to tell a person who that is.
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

    /// Takes a peer's report about its disk.
    pub(super) fn handle_report(&mut self, from: PeerId, report: DiskReport, cx: &mut Context) {
        // The report is kept, so its size must be bounded. It has at most one hole for each session of an author.
        if report.salvaged.as_ref().is_some_and(|(_, holes)| holes.len() > Limits::default().sessions) {
            return;
        }
        cx.timeline.history_mut().handle_disk(from, report.state, cx.now.instant);
        self.reports.insert(from, report);
        self.awaited.remove(&from);
    }

    /// Forgets the disk of a peer that is out of reach, but waits for it if its salvage had not finished.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, cx: &mut Context) {
        let Some(report) = self.reports.remove(&peer) else { return };
        let has_finished = report.holes_in(cx.timeline.history().log().history_id()).is_some();
        // A log is *used* once it has had a user's entry or a second voter. An unused one has no messages to lose.
        if report.state.is_used && !has_finished {
            self.awaited.insert(peer, cx.now.instant + DISK_GRACE);
        }
        cx.timeline.history_mut().handle_disk(peer, DiskState::default(), cx.now.instant);
    }

    /// Takes the displaced messages that [`poll_read`](Self::poll_read) asked for, or `None` if the read has failed.
    pub(crate) fn handle_read(&mut self, read: DisplacedRead, page: Option<Vec<LogRecord>>, now: Instant) {
        if let Some(salvage) = &mut self.salvage {
            salvage.handle_read(read, page, now);
        }
    }

    /// Does what follows from the last input.
    pub(super) fn review(&mut self, versions: &Versions, members: &Members, cx: &mut Context) {
        self.offer(members, cx);
        let now = cx.now.instant;
        let interval = overlay::stretch(REFRESH, members.peers().reachable().len());
        let refreshed = *self.refreshed.get_or_insert(now);
        if refreshed + interval <= now {
            self.refreshed = Some(now);
            members.peers().reachable().for_each(|peer| versions.greet(peer, &mut cx.outbox));
            // Without its last report, this member takes the next one for a change, and sends it.
            self.reports.remove(&members.me().id);
        }
        self.report(members, cx);

        // A removed member will not bring its disk back.
        self.awaited.retain(|peer, until| now < *until && !members.known_register().is_barred(*peer));
        if members.leads() {
            // `None` forbids all skips, because an awaited disk may have any of the missing messages.
            let history = cx.timeline.history().log().history_id();
            let holes = if self.awaited.is_empty() { self.holes(history, members) } else { None };
            cx.timeline.history_mut().limit_skips(holes);
        }
        self.succeed_former_ids(members, cx);
    }

    /// Returns the next read of displaced messages that the driver should carry out.
    pub(crate) fn poll_read(&mut self) -> Option<DisplacedRead> {
        self.salvage.as_mut()?.poll_read()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.salvage.as_ref()?.poll_timeout()
    }

    /// Returns true while this member's disk may have displaced messages that the group has not confirmed again.
    pub(crate) fn is_salvaging(&self) -> bool {
        self.salvage.as_ref().is_some_and(|salvage| salvage.finished().is_none_or(|(_, holes)| !holes.is_empty()))
    }

    /// Offers the leader the displaced messages that are due.
    fn offer(&mut self, members: &Members, cx: &mut Context) {
        let Some(salvage) = &mut self.salvage else { return };
        let now = cx.now.instant;
        let history = cx.timeline.history();
        salvage.review(history.log(), now);
        if salvage.finished().is_some() {
            return;
        }
        if history.is_behind() {
            // This member's log cannot show yet which messages the leader has. And it would have to fetch back all
            // that the leader takes, which would leave it further behind.
            return salvage.postpone(now);
        }
        // Only chat is offered in full. A program's old write would overwrite newer ones, so it is offered as a number
        // to skip. Offers that cannot be sent below, or that no quorum could confirm, are not lost: the salvage repeats
        // them until the log has them.
        let offers = history.erase_offers(salvage.poll_offers(history.pool(), layer::is_chat, now));
        if offers.is_empty() || !cx.timeline.has_quorum() {
            return;
        }
        let Some(leader) = members.election().leader() else { return };
        if leader == members.me().id {
            cx.timeline.history_mut().handle_offers(offers, now);
        } else if !history.log().is_elsewhere(leader) {
            // The offers are what this member's history lacks, so they are not for a leader that has another history.
            cx.outbox.send(leader, Message::Envelope(Envelope::Offers(offers)));
        }
    }

    /// Sends this member's report to all reachable peers, if it has changed.
    fn report(&mut self, members: &Members, cx: &mut Context) {
        let Some(salvage) = &self.salvage else { return };
        let salvaged = salvage.finished().map(|(history_id, holes)| (history_id, holes.clone()));
        let report =
            DiskReport { state: cx.timeline.history().log().disk_state(), salvaged, former_id: self.former_id };
        if self.reports.get(&members.me().id) != Some(&report) {
            self.reports.insert(members.me().id, report.clone());
            cx.outbox.multicast(members.peers().reachable().collect(), Message::Envelope(Envelope::Disk(report)));
        }
    }

    /// Returns for each author the least hole of all reachable disks, up to which the leader may skip. Returns `None`
    /// while one of the disks has not finished its salvage for this history.
    fn holes(&self, history: Option<HistoryId<PeerId>>, members: &Members) -> Option<Holes> {
        let mut all = Holes::new();
        for (peer, report) in &self.reports {
            // An observer, or a member that is rebuilding its state, reports no history, but may have displaced chat.
            // So every member in reach counts, unless its disk has failed.
            let is_member = || members.partners().contains(peer) || *peer == members.me().id;
            let may_offer = report.state.has_history || (is_member() && !report.state.has_failed);
            if may_offer {
                for (session, first) in report.holes_in(history)? {
                    all.entry(*session).and_modify(|least| *least = *first.min(least)).or_insert(*first);
                }
            }
        }
        Some(all)
    }

    /// Takes over once every missing voter is back under another id.
    fn succeed_former_ids(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let log = cx.timeline.history().log();
        // A voter is back only together with its log: on a disk that works, and in the same history.
        let is_in_this_history = |peer: PeerId| peer == log.me() || !log.may_be_elsewhere(peer);
        let with_logs = self.reports.iter().filter(|(peer, it)| !it.state.has_failed && is_in_this_history(**peer));
        let former_ids = with_logs.filter_map(|(_, report)| report.former_id);
        // With a quorum, the log can change its voters in the ordinary way, and needs no takeover.
        let back = if cx.timeline.has_quorum() { Vec::new() } else { former_ids.collect() };
        let is_due = !back.is_empty() && members.leads() && self.next_succession.is_none_or(|at| at <= now);
        // This takes the former ids off the timeline's list of missing voters, which people see. The log's list stays.
        cx.timeline.excuse(back, members.peers(), &mut cx.outbox);

        // A takeover usually needs a person's consent, because it loses what only the missing voters had. With all
        // their logs present, nothing can be lost. The first voters to come back might lack confirmed messages.
        if is_due && cx.timeline.missing_voters().is_empty() {
            let former = cx.timeline.history().log().missing_voters();
            let has_begun = cx.timeline.history_mut().takeover(&former, now).is_ok();
            if has_begun {
                info!(?former, "taking over from voters that are back under other ids");
            }
            self.next_succession = Some(now + SUCCESSION_RETRY);
        }
    }
}
