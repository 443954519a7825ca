//! The other peers, as this one knows them: who is reachable, who leads, and the state of their logs.

pub(super) mod disks;
pub(super) mod members;
pub(super) mod pacing;
pub(super) mod statuses;

use std::collections::BTreeMap;
use std::time::Instant;

use crate::log::clock::Clock;
use crate::log::effects::{Effects, Review};
use crate::log::entry::{Config, Peer};
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::message::{LogMessage, Standing};
use crate::log::peers::disks::DiskState;
use crate::log::peers::members::{Loss, Members};
use crate::log::peers::pacing::Pacing;
use crate::log::peers::statuses::Statuses;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;
use crate::{Ballot, Regime};

/// The other peers, as this one knows them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Peers<P> {
    me: P,
    /// The start of this run.
    started: Instant,
    members: Members<P>,
    /// The statuses of the reachable peers.
    statuses: Statuses<P>,
    /// The disks of this peer and of those in reach, members or not.
    disks: BTreeMap<P, DiskState>,
    pub(crate) pacing: Pacing<P>,
    /// The first configuration, if the number of voters is fixed.
    pub(crate) founders: Option<Config<P>>,
    /// True if this peer has a disk with everything that a voter must hold.
    pub(crate) is_state_durable: bool,
    /// The elected leader.
    leader: Option<P>,
    /// The content of the elected leader's last heartbeat.
    view: Option<LeaderView<P>>,
}

/// The state that the elected leader showed last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct LeaderView<P> {
    pub(crate) ballot: Ballot<P>,
    /// The history of the leader's decided entries.
    pub(crate) regime: Option<Regime<P>>,
    /// True if members of other histories are to give theirs up for it.
    pub(crate) sure: bool,
}

impl<P: Peer> Peers<P> {
    pub(crate) fn new(me: P, now: Instant) -> Self {
        Self {
            me,
            started: now,
            members: Members::new(now),
            statuses: Statuses::new(),
            disks: BTreeMap::new(),
            pacing: Pacing::new(),
            founders: None,
            is_state_durable: false,
            leader: None,
            view: None,
        }
    }

    pub(crate) fn me(&self) -> P {
        self.me
    }

    pub(crate) fn members(&self) -> &Members<P> {
        &self.members
    }

    pub(crate) fn statuses(&self) -> &Statuses<P> {
        &self.statuses
    }

    pub(crate) fn leader(&self) -> Option<P> {
        self.leader
    }

    /// Returns true if the election names this peer.
    pub(crate) fn is_elected(&self) -> bool {
        self.leader == Some(self.me)
    }

    /// Returns the history that the elected leader showed last.
    pub(crate) fn leader_history(&self) -> Option<Regime<P>> {
        self.view.and_then(|view| view.regime)
    }

    /// Returns the ballot that the elected leader showed last.
    pub(crate) fn leader_ballot(&self) -> Option<Ballot<P>> {
        self.view.map(|view| view.ballot)
    }

    /// Notes the elected leader. Returns true if it is another than before.
    pub(crate) fn elect(&mut self, leader: Option<P>) -> bool {
        let is_new = self.leader != leader;
        if is_new {
            (self.leader, self.view) = (leader, None);
        }
        is_new
    }

    /// Notes the state that the elected leader shows.
    pub(crate) fn note_view(&mut self, view: LeaderView<P>, effects: &mut Effects<P>) {
        if self.view.map(|before| before.regime) != Some(view.regime) {
            effects.review(Review::Preference);
        }
        if self.view != Some(view) {
            effects.review(Review::Quorum);
        }
        self.view = Some(view);
    }

    pub(crate) fn reach(&mut self, peer: P, now: Instant) {
        self.members.reach(peer, now);
    }

    pub(crate) fn lose(&mut self, peer: P, loss: Loss, now: Instant) {
        self.members.lose(peer, loss, now);
        self.statuses.forget(peer);
        self.pacing.forget(peer);
    }

    pub(crate) fn note_disk(&mut self, peer: P, disk: DiskState) {
        self.disks.insert(peer, disk);
        self.disks.retain(|_, disk| *disk != DiskState::default());
    }

    pub(crate) fn has_failed_disk(&self, peer: P) -> bool {
        self.disks.get(&peer).is_some_and(|disk| disk.has_failed)
    }

    /// Returns true if a peer has a working disk with everything that a voter must hold.
    pub(crate) fn has_durable_state(&self, peer: P) -> bool {
        let has_history = self.disks.get(&peer).is_some_and(|disk| disk.has_history);
        (if peer == self.me { self.is_state_durable } else { has_history }) && !self.has_failed_disk(peer)
    }

    /// Returns the first configuration of a log that this peer begins.
    pub(crate) fn foundation(&self) -> Config<P> {
        self.founders.clone().unwrap_or_else(|| Config { voters: vec![self.me], tie_breaker: self.me, fork: None })
    }

    /// Returns true if a peer in reach has a log on its disk, even if it is not a member yet.
    pub(crate) fn reaches_stored_history(&self) -> bool {
        self.disks.values().any(|disk| disk.has_history)
    }

    /// Returns true if this peer has founded a log that nobody has used, and a peer in reach has a used one on its disk.
    /// It then leads nothing until it has adopted that history, which would otherwise lose for want of a quorum.
    pub(crate) fn must_adopt(&self, replica: &Replica<P>) -> bool {
        self.founders.is_none()
            && replica.is_unused_foundation_of(self.me)
            && self.disks.values().any(|disk| disk.is_used)
    }

    /// Returns the history that this peer [must adopt](Self::must_adopt) and a member to get it from, once one is known.
    pub(crate) fn to_adopt(&self, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
        if !self.must_adopt(replica) {
            return None;
        }
        let used = self
            .disks
            .iter()
            .filter(|(peer, disk)| disk.is_used && self.statuses.is_elsewhere(**peer, replica.decided_history()));
        let histories = used.filter_map(|(peer, _)| Some((*peer, self.statuses.get(*peer)?.regime()?)));
        histories.max_by_key(|(peer, regime)| (self.leader == Some(*peer), self.statuses.members(*regime).count()))
    }

    /// Returns the peer whose history may replace this one: the elected leader, unless there is one to adopt.
    pub(crate) fn guide(&self, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
        self.to_adopt(replica).or(self.leader.zip(self.leader_history()))
    }

    /// Returns true if a voter is present and can write.
    pub(crate) fn can_vote(&self, voter: P, replica: &Replica<P>) -> bool {
        self.is_present(voter, replica) && !self.has_failed_disk(voter)
    }

    /// Notes that a reachable peer wants to leave.
    pub(crate) fn leave(&mut self, peer: P, effects: &mut Effects<P>) {
        if self.members.leave(peer) {
            effects.review(Review::Voters);
        }
    }

    /// Notes the members, the highest-ranked first.
    pub(crate) fn rank(&mut self, ranked: &[P], replica: &Replica<P>) {
        self.members.rank(ranked, &replica.live_voters());
    }

    /// Notes the status of a reachable peer.
    pub(crate) fn note(&mut self, peer: P, status: Standing<P>, effects: &mut Effects<P>) {
        self.statuses.note(peer, status);
        effects.review(Review::Preference);
    }

    /// Returns true if this peer should answer a peer with its status: see [`Statuses::answers`].
    pub(crate) fn answers(&mut self, peer: P, clock: Clock) -> bool {
        self.statuses.answers(peer, clock.now, clock.heartbeat / 2)
    }

    /// Sends the status of this log to a peer, and asks for its own if that is unknown.
    pub(crate) fn report(&self, to: P, replica: &Replica<P>, effects: &mut Effects<P>) {
        let reply = self.statuses.get(to).is_none();
        effects.send(to, LogMessage::Status { standing: replica.status(), reply });
    }

    /// Sends the status of this log to all reachable peers.
    pub(crate) fn report_to_all(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let everybody = self.members.reachable().collect();
        effects.send_all(everybody, LogMessage::Status { standing: replica.status(), reply: false });
    }

    /// Sends this log's status after a change of leader. A new leader sends it to everybody, since earlier messages
    /// may be lost. A follower of another history sends it to the leader, which may not know of that history.
    pub(crate) fn report_to_leader(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let Some(leader) = self.leader else {
            return;
        };
        if leader == self.me {
            self.report_to_all(replica, effects);
        } else if self.statuses.is_elsewhere(leader, replica.history()) {
            self.report(leader, replica, effects);
        } else if self.statuses.get(leader).is_some_and(|theirs| theirs.seen < replica.acceptor().seen()) {
            // The leader needs a ballot above all that any member here has seen.
            replica.acceptor().refusal().into_iter().for_each(|refusal| effects.send(leader, refusal));
        }
    }

    /// Returns true if a voter is reachable, not known to be of another history, and its promise counts here.
    pub(crate) fn is_present(&self, voter: P, replica: &Replica<P>) -> bool {
        let is_here = self.members.is_reachable(voter) && !self.statuses.is_elsewhere(voter, replica.history());
        (voter == self.me || is_here) && self.counts(voter, replica)
    }

    /// Returns true if a voter's promise counts: see [`Standing::counts`].
    fn counts(&self, voter: P, replica: &Replica<P>) -> bool {
        let (accepted, left) = match self.statuses.get(voter) {
            _ if voter == self.me => (replica.accepted_here(), replica.acceptor().abandoned()),
            Some(status) => (status.accepted, status.left),
            None => return true,
        };
        if accepted.is_some() || left.is_none() {
            return true;
        }
        let history = replica.history();
        let view = self.view.filter(|view| view.regime == history).map(|view| view.ballot);
        left < view.max(replica.accepted_here()).max(self.statuses.greatest_accepted(history))
    }

    /// Returns true if this log may learn entries of another history without giving up any decided entry.
    ///
    /// It may if it has accepted the beginning of that history. Otherwise the elected leader must be of that history,
    /// and be sure of it unless this log has no vote on record. If no leader has shown a history, this log must have no
    /// decided entry, or neither a vote nor a promise.
    pub(crate) fn may_enter(&self, regime: Regime<P>, replica: &Replica<P>) -> bool {
        let acceptor = replica.acceptor();
        let votes = acceptor.accepted().is_some() || acceptor.abandoned().is_some();
        match self.view {
            _ if replica.accepted_history() == Some(regime) => true,
            Some(view) if view.regime.is_some() => view.regime == Some(regime) && (view.sure || !votes),
            _ => replica.decided_history().is_none() || !votes && acceptor.promised().is_none(),
        }
    }

    /// Returns true if this peer may give up its history for `regime`. The elected leader must have shown that it is
    /// sure of that one, unless this peer has only an unused log to lose.
    pub(crate) fn may_switch(&self, regime: Regime<P>, replica: &Replica<P>, now: Instant) -> bool {
        self.view.is_some_and(|view| view.sure && view.regime == Some(regime)) && self.may_leave(replica, now)
            || self.to_adopt(replica).is_some_and(|(_, stored)| stored == regime)
    }

    /// Returns true if this peer may give up its history at all, for one of three reasons. The history confirms no
    /// line. Its quorum is reachable, and the group prefers another all the same. Too many of its voters have been away
    /// for too long.
    fn may_leave(&self, replica: &Replica<P>, now: Instant) -> bool {
        let Some((_, config)) = replica.prefix().config() else {
            return true;
        };
        let may_return = |voter: P| {
            let back_by = self.members.remove_at(voter, config.voters.len(), self.started);
            self.is_present(voter, replica) || back_by.is_some_and(|at| now < at)
        };
        replica.prefix().applied().is_empty()
            || self.statuses.has_quorum(self.me, &replica.status())
            || !config.is_quorum(QuorumRule::TieBroken, may_return)
    }

    /// Returns true once every reachable peer has sent its status and its greatest ballot, or had 2 s for that.
    pub(crate) fn has_heard_everybody(&self, now: Instant) -> bool {
        self.statuses.len() >= self.members.reachable().count() || self.members.changed_at() + TAKEOVER_TIMEOUT <= now
    }

    /// Returns the time from which this peer prefers one history to another without waiting for more statuses.
    pub(crate) fn view_settles_at(&self, replica: &Replica<P>, clock: Clock) -> Instant {
        let all_known = self.statuses.len() >= self.members.reachable().count() && !self.awaits_voters(replica);
        self.members.changed_at() + if all_known { clock.heartbeat } else { TAKEOVER_TIMEOUT }
    }

    /// Returns true if several histories have met, and a voter of one may still come: networks meet link by link.
    fn awaits_voters(&self, replica: &Replica<P>) -> bool {
        let own = replica.prefix().config().map(|(_, config)| config);
        let mut voters = self.statuses.configs().chain(own).flat_map(|config| &config.voters);
        self.statuses.any_elsewhere(replica.history())
            && voters.any(|voter| *voter != self.me && self.members.may_come(*voter))
    }
}
