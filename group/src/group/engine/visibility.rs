//! Decides which reachable peers the parts of a member get to see, and switches the parts to fixed voters.
//!
//! A group that was founded with a fixed number of voters must never mix with another group, or two leaders could hold
//! the same lock. Suppose that host c loses its disk and is set up again as part of a new group, while a and b still
//! dial its address. The gate then blocks c: the election, the roster and the log never hear that it is reachable. A
//! peer is unblocked once it has shown the same initial configuration, which all founders have sealed by storing it,
//! and understands the level of the group's rules to which this member is bound.
//!
//! The [`Gate`] makes those decisions, and this module carries them out in the other parts. Decisions 21 and 24 in
//! `docs/decisions` explain initial configurations and levels.

use std::time::Duration;

use overlay::{DialError, PeerId, PeerInfo, Unreachable};
use tracing::warn;

use super::Engine;
use crate::group::layers::UPGRADE_ADVICE;
use crate::group::peers::{Path, run_of};
use crate::layer;
use crate::service::{Foreigner, Level};
use crate::text;

/// How long a peer may talk without a hello before its link is closed. It has been asked several times by then.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

/// The same between a newcomer and a group, which talk every heartbeat. It ends before the newcomer gives up, so that
/// the log has the reason.
const NEWCOMER_HELLO_TIMEOUT: Duration = Duration::from_secs(5);

impl Engine {
    /// Tells all parts that a peer is reachable.
    pub(crate) fn add_peer(&mut self, peer: PeerInfo, path: Path) {
        let id = peer.id;
        // A strict gate has sent this with its bootstrap state. It must come before the hello, on which an admission
        // waits.
        if !self.gate.bootstrap.is_strict() {
            self.gate.witness.testify(id, &mut self.cx.outbox);
        }
        self.gate.locked_out.handle_accepted(&peer);
        self.layers.handle_reachable(&peer, &self.members, &mut self.cx);
        self.members.handle_reachable(peer, path, &mut self.cx);
        self.drain_members();
        self.direct.handle_path(id, &self.members, &mut self.cx);
        self.membership.handle_reachable(id, &mut self.members, &mut self.cx);
    }

    /// Tells all parts that a peer is unreachable.
    pub(crate) fn remove_peer(&mut self, peer: PeerId, why: Unreachable) {
        self.handle_losing(peer, why);
        self.membership.handle_unreachable(peer, self.cx.now.instant);
        self.forgers.handle_unreachable(peer);
        self.members.handle_unreachable(peer, why, &mut self.cx);
        self.layers.handle_unreachable(peer, why, &mut self.cx);
        self.drain_members();
        self.requests.handle_lost(peer);
    }

    /// Switches all parts to fixed voters if the initial configuration is sealed.
    pub(crate) fn apply_fixed_voters(&mut self) {
        let Some(initial_config) = self.gate.initial_config() else { return };
        let history = self.cx.timeline.history_mut();
        let me = self.members.me();
        let now = self.cx.now.instant;
        history.log_mut().fix_voters(initial_config.founders(), now);
        // If this log is replaced by that of another history, only its chat messages are offered again. An old write of
        // a service could otherwise be confirmed on top of a newer value.
        history.repeat_only(layer::is_chat);
        // Each founder may begin the log, because all of them derive the same first configuration from the initial
        // configuration. This does nothing if the disk already has a log.
        if initial_config.founders().contains(&me.id) {
            history.begin(now);
        }
        self.voting.fix_voters();
        // The lease, the leader's permission to run the job, belongs to this process and not to the member's id,
        // because the job of a member that was killed may still be stopping when that member is back.
        let lease_holder = PeerId::new(run_of(me).session().uuid());
        self.layers.leasing.fix_voters(lease_holder, self.gate.stopping);
        self.layers.handover.allow_for_stopping(self.gate.stopping);
    }

    /// Adds the peers that the gate lets through, and blocks those that must prove themselves again. Returns false
    /// while this member may not join a group.
    pub(super) fn update_gate(&mut self) -> bool {
        // The gate is *strict* if this member deals only with peers that have its sealed initial configuration or its
        // origin.
        let was_strict = self.gate.bootstrap.is_strict();
        // A member that has a roster without being strict is in a group without fixed voters, which the gate records.
        if self.members.roster().is_some() {
            self.gate.bootstrap.handle_joined();
        }
        while let Some(unblocked) = self.gate.poll_unblocked(&mut self.cx) {
            self.add_peer(unblocked.info, unblocked.path);
        }

        let has_level_risen = self.review_bound();
        let has_become_strict = !was_strict && self.gate.bootstrap.is_strict();
        if has_level_risen || has_become_strict {
            // The parts may be seeing peers that passed under the looser rules. If the gate has become strict, nobody
            // has had to show an initial configuration, so all are blocked. Otherwise only those are that it would now
            // keep out.
            let is_unproved = |peer: &PeerId| has_become_strict || !self.gate.accepts(*peer);
            let unproved = self.members.peers().reachable().filter(is_unproved);
            for peer in unproved.collect::<Vec<_>>() {
                self.block_visible_peer(peer);
            }
        }
        self.review_counts();
        self.gate.allows_join(&mut self.membership, &mut self.cx)
    }

    /// Blocks a peer that the parts already see. To them it looks as if the peer had fallen silent.
    fn block_visible_peer(&mut self, peer: PeerId) {
        let info = self.members.peers().info(peer).cloned();
        self.remove_peer(peer, Unreachable::Silent);
        if let Some(info) = info {
            self.gate.block(info, Path::Direct, &mut self.cx);
        }
    }

    /// Hides a peer of an older release from all parts, for as long as it stays in reach.
    pub(super) fn refuse_outdated(&mut self, peer: PeerId, version: &str) {
        let Some(info) = self.members.peers().info(peer) else { return };
        let version = text::quote(version);
        let who = Foreigner::from(info);
        warn!("{who} is refused, because it runs version {version}, and {UPGRADE_ADVICE}");
        let why = DialError::Connect(format!("it runs version {version}, and {UPGRADE_ADVICE}"));
        self.membership.handle_seed_failed(info.address.clone(), why);
        self.remove_peer(peer, Unreachable::Silent);
        self.gate.block_outdated(peer, who);
    }

    /// Closes the link to a peer that talks but sends no hello. It is dialled again, because it may only be slow.
    pub(super) fn drop_if_hello_is_overdue(&mut self, peer: PeerId) {
        let peers = self.members.peers();
        let timeout = if self.members.lists_run_of(peer) { HELLO_TIMEOUT } else { NEWCOMER_HELLO_TIMEOUT };
        let is_overdue = peers.since(peer).is_some_and(|since| since + timeout <= self.cx.now.instant);
        if is_overdue
            && !self.layers.versions.has_hello(peer)
            && let Some(info) = peers.info(peer)
            && self.gate.drop_link(peer, timeout, self.cx.now.instant)
        {
            let who = Foreigner::from(info);
            warn!("{who} does not say its version, so it is dialled again; if it runs 0.1.0, {UPGRADE_ADVICE}");
        }
    }

    /// Checks the number of voters that this member was started with against those that its log and its peers know.
    pub(super) fn review_counts(&mut self) {
        self.gate.resize.review(self.voting.fold().resizes(), self.cx.timeline.history().log(), &self.gate.bootstrap);
    }

    /// With fixed voters, binds this member to the level of its log, and at least to level 3, to which the leader then
    /// raises the group. Returns true if the bound has risen since the last call. A bound member refuses peers that do
    /// not understand that level.
    fn review_bound(&mut self) -> bool {
        if self.gate.initial_config().is_some() {
            self.gate.upgrade.bind(self.voting.fold().level().max(Level::THREE));
        } else if !self.gate.is_unfixed() {
            // A member without a group has no level yet.
            return false;
        }
        self.gate.poll_bound(self.members.peers().reachable(), &mut self.cx.outbox)
    }
}
