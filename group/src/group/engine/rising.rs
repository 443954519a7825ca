//! Takes a group without fixed voters to level 4.
//!
//! In such a group the level changes no rule of the log. It only says that no member of 0.1.6 can take part any more.
//! So it needs neither an entry nor a quorum: a member is at level 4 once it is bound to it, which means that it
//! refuses older peers, and it binds itself when it meets a member that is. Ana can therefore have a text erased while
//! all other laptops are closed, and no takeover or merge of two histories can undo the level.
//!
//! [`AutoUpgrade`](crate::service::auto_upgrade::AutoUpgrade) decides when the first member rises. This module gives it
//! what the other parts know, and sends its reports.

use std::time::Instant;

use overlay::{Incarnation, PeerId, Unreachable};
use tracing::info;

use super::Engine;
use crate::envelope::Envelope;
use crate::message::Message;
use crate::name::Name;
use crate::service::auto_upgrade::{KnownMember, Sighting, UpgradeReport};
use crate::service::{Level, LevelObstacles};

impl Engine {
    /// Returns true unless the voters are fixed, or this member is at level 4 already.
    fn may_rise(&self) -> bool {
        self.gate.initial_config().is_none() && self.gate.upgrade.own().bound < Level::FOUR
    }

    /// Notes that this member has founded a group, or goes on alone with its stored one.
    pub(super) fn handle_founded(&mut self) {
        if !self.may_rise() {
            return;
        }
        if !self.has_disk {
            self.auto_upgrade.handle_founded_without_disk(self.cx.now.instant);
        }
        // A peer in reach has started together with this member, and may run 0.1.6.
        if self.creates_group && self.members.peers().reachable().len() == 0 {
            self.gate.upgrade.bind(Level::FOUR);
        }
    }

    /// Has the group rise as soon as nobody is in the way.
    pub(crate) fn want_level_4(&mut self) {
        if !self.may_rise() {
            return;
        }
        let is_news = self.auto_upgrade.want(self.cx.now.instant);
        self.rise_if_due();
        if is_news {
            self.send_upgrade_report(self.members.peers().reachable().collect(), |_| false);
        }
    }

    /// Notes that the leader has removed a member, which then holds nothing back.
    pub(crate) fn handle_removal(&mut self, peer: PeerId) {
        self.auto_upgrade.forget(peer);
        if self.is_known_as_older(peer) {
            self.auto_upgrade.handle_cut_off(peer, self.cx.now.instant);
        }
    }

    /// Rises if that is wanted, and nothing is in the way.
    pub(super) fn rise_if_due(&mut self) {
        // A newcomer does not know yet who belongs to its group.
        if !self.auto_upgrade.is_wanted() || !self.may_rise() || !self.membership.is_member() {
            return;
        }
        let LevelObstacles { older, unheard, wait, .. } = self.obstacles_to_rising(self.cx.now.instant);
        if older.is_empty() && unheard.is_empty() && wait.is_zero() {
            info!("the group rises to level 4, so version 0.1.6 can no longer take part");
            self.gate.upgrade.bind(Level::FOUR);
        }
    }

    /// Rises if another member of the group has. A mere peer does not count, because it may belong to another group.
    pub(super) fn follow_partners_level(&mut self) {
        let is_at_level_4 = |peer: &PeerId| Level::FOUR <= self.gate.upgrade.bound_of(*peer);
        if self.may_rise() && self.members.partners().iter().any(is_at_level_4) {
            info!("the group is at level 4, so version 0.1.6 cannot take part");
            self.gate.upgrade.bind(Level::FOUR);
        }
    }

    /// Tells a peer of the level again if it has not followed. A relay may have lost the first message.
    pub(super) fn remind_of_level(&mut self, peer: PeerId) {
        if self.gate.is_unfixed() && self.gate.upgrade.bound_of(peer) < self.gate.upgrade.own().bound {
            self.gate.send_levels(vec![peer], &mut self.cx.outbox);
        }
    }

    /// Notes the version in a peer's first hello, and tells that peer what it cannot see for itself.
    pub(super) fn handle_first_hello(&mut self, peer: PeerId) {
        if !self.may_rise() {
            return;
        }
        self.auto_upgrade.handle_reachable(peer);
        self.note_sighting(peer);
        let absent: Vec<_> = self.auto_upgrade.members().filter(|id| !self.members.is_reached(*id)).collect();
        self.send_upgrade_report(vec![peer], |member| absent.contains(&member));
    }

    /// Takes a peer's report about the absent members, and about whether the rise is wanted.
    pub(super) fn handle_upgrade_report(&mut self, report: UpgradeReport) {
        if self.may_rise() {
            let me = self.members.me().id;
            self.auto_upgrade.handle_report(report, me, self.cx.now.instant);
            self.auto_upgrade.handle_register(self.members.register(), me);
        }
    }

    /// Notes the members with a disk after a change of the roster.
    pub(super) fn review_known_members(&mut self) {
        if !self.may_rise() {
            return;
        }
        for peer in self.members.partners().clone() {
            self.note_sighting(peer);
        }
        self.auto_upgrade.handle_register(self.members.register(), self.members.me().id);
        self.follow_partners_level();
    }

    /// Notes that a peer is about to become unreachable. Its hello must still be known.
    pub(super) fn handle_losing(&mut self, peer: PeerId, why: Unreachable) {
        if !self.may_rise() {
            return;
        }
        if self.is_known_as_older(peer) {
            self.auto_upgrade.handle_cut_off(peer, self.cx.now.instant);
        }
        self.auto_upgrade.handle_unreachable(peer, why);
        // A member that has just joined may never have had a link to that peer.
        let has_disk = self.members.peers().run(peer).is_some_and(|run| has_disk(peer, run));
        if has_disk && self.members.leads() {
            let others = self.members.partners().iter().copied().filter(|other| *other != peer);
            self.send_upgrade_report(others.collect(), |member| member == peer);
        }
    }

    /// Returns what keeps a group without fixed voters below level 4, once the rise is wanted.
    pub(crate) fn obstacles_to_rising(&self, now: Instant) -> LevelObstacles {
        let peers = self.members.peers();
        let mut obstacles = LevelObstacles {
            wait: self.auto_upgrade.wait(now),
            is_wanted: self.auto_upgrade.is_wanted(),
            ..LevelObstacles::default()
        };
        // A peer that the roster lacks counts too, because it is about to join, or its group to merge with this one.
        for peer in peers.reachable() {
            if self.is_known_as_older(peer) && !self.auto_upgrade.is_cut_off(peer) {
                obstacles.older.push(peers.name_of(peer));
            }
        }
        // The hello of a member that has just been admitted is still on its way.
        let me = self.members.me().id;
        let listed = self.members.roster().into_iter().flat_map(|roster| roster.members());
        for (peer, home) in listed {
            let is_here = peers.reaches(peer) || self.members.presence().is_here(peer);
            if peer != me && is_here && !self.layers.versions.has_hello(peer) {
                obstacles.unheard.push(home.own.name.to_string());
            }
        }
        // The members from before a restore are locked out in any case, and 0.1.6 cannot join a restored group.
        if self.gate.group().is_some_and(|group| group.is_restored()) {
            return obstacles;
        }
        for (peer, name) in self.auto_upgrade.doubtful() {
            // A member that returns is in reach before its hello shows its version, and is not in the roster until then.
            let is_here = peers.reaches(peer) || self.members.presence().is_here(peer);
            if !is_here || !self.layers.versions.has_hello(peer) {
                obstacles.unheard.push(self.name_to_remove(peer, name));
            }
        }
        obstacles.unheard.sort();
        obstacles.unheard.dedup();
        obstacles
    }

    /// Names an absent member so that a person can remove it. That takes its id if the leader would not find it by name.
    fn name_to_remove(&self, peer: PeerId, name: Option<&Name>) -> String {
        let Some(name) = name.cloned().or_else(|| self.members.peers().known_name(peer)) else {
            return peer.to_string();
        };
        let is_found = self.members.roster().is_some_and(|roster| roster.member_called(&name) == Ok(peer));
        if is_found { name.to_string() } else { format!("{name} ({peer})") }
    }

    /// Returns true if the hello of a reachable peer shows that it cannot follow to level 4.
    pub(in crate::group) fn is_known_as_older(&self, peer: PeerId) -> bool {
        self.layers.versions.understood_by(peer).is_some_and(|level| level < Level::FOUR)
    }

    /// Records the version of a reachable peer, if it is a member with a disk.
    fn note_sighting(&mut self, peer: PeerId) {
        let Some(home) = self.members.roster().and_then(|roster| roster.home(peer)) else { return };
        let Some(run) = self.members.peers().run(peer) else { return };
        let Some(understood) = self.layers.versions.understood_by(peer) else { return };
        if has_disk(peer, run) {
            let sighting = Sighting { run, understands_level_4: Level::FOUR <= understood };
            self.auto_upgrade.learn(peer, KnownMember { name: Some(home.own.name.clone()), sighting: Some(sighting) });
        }
    }

    fn send_upgrade_report(&mut self, to: Vec<PeerId>, is_included: impl Fn(PeerId) -> bool) {
        if self.may_rise()
            && let Some(report) = self.auto_upgrade.report(is_included, self.cx.now.instant)
        {
            self.cx.outbox.multicast(to, Message::Envelope(Envelope::Upgrade(report)));
        }
    }
}

/// A peer without a disk has only one run, whose number derives from its id.
fn has_disk(peer: PeerId, run: Incarnation) -> bool {
    run != Incarnation::only(peer)
}
